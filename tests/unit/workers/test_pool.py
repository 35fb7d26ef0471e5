"""A whole worker process on virtual time: how it ends, and what it keeps until then."""

import random
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from ppcfetch.errors import ArchiveUnavailable
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from tests.simulation.process import ActorMailbox, ProcessClock
from tests.simulation.scheduler import Scheduler, Signal
from tests.support.stage import Stage
from workers.heartbeat import EXIT_STUCK
from workers.pool import EXIT_OK, EXIT_THREAD_DIED, WorkerConfig, WorkerPool


class Port:
    """A port with some methods replaced."""

    def __init__(self, port: Any, **methods: Callable[..., Any]) -> None:
        self._port = port
        self.__dict__.update(methods)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._port, name)


class Worker:
    """A worker process with one thread (port `Threads`), and one job to run."""

    def __init__(self) -> None:
        self.scheduler = Scheduler(random.Random(1))
        self.codes: list[int] = []
        self.stage = Stage(pages=1)
        self.stage.database.now = lambda: self.scheduler.now
        self.stage.redis.on_block = lambda length: self.scheduler.sleep(length.total_seconds())
        self.stage.request()

    def run(self, until: Callable[[WorkerPool], bool], **ports: object) -> WorkerPool:
        """Run the process until a condition holds; for an hour at most."""
        limits = self.stage.limits
        name = self.stage.redis.take_name(Pool.INTERACTIVE, "process", limits.lease)
        clock = ProcessClock(self.scheduler, lambda: 0.5)
        own = replace(self.stage.ports(name, Pool.INTERACTIVE), clock=clock, **ports)  # type: ignore[arg-type]
        pool = WorkerPool(
            own, WorkerConfig(Pool.INTERACTIVE, 1, limits, sweep_interval=limits.renew), self
        )
        self.scheduler.spawn(lambda: self.codes.append(pool.run()))
        self.scheduler.run(lambda: until(pool), limit=3600)
        return pool

    def stop_at(self, pool: WorkerPool, seconds: float) -> bool:
        """Ask the process to stop at this time; return whether it has ended."""
        if self.scheduler.now >= seconds:
            pool.stopping.set()
        return bool(self.codes)

    def signal(self) -> Signal:
        return Signal(self.scheduler)

    def mailbox(self) -> ActorMailbox:
        return ActorMailbox(self.scheduler)

    def start(self, _name: str, body: Callable[[], object]) -> None:
        self.scheduler.spawn(body)

    def dump(self) -> None:
        pass

    def exit(self, code: int) -> None:
        self.codes.append(code)
        self.scheduler.stop_for_ever()


def test_a_lease_is_renewed_until_its_outcome_is_stored() -> None:
    worker = Worker()
    lease = worker.stage.limits.lease.total_seconds()
    worker.stage.archive.answers = [ArchiveUnavailable("503")]

    jobs = Port(worker.stage.database, settle=lambda _: worker.scheduler.sleep(9 * lease))
    worker.run(lambda _: worker.scheduler.now > 2 * lease, jobs=jobs)

    assert worker.stage.database.actively_held([1]) == {1}


def test_a_process_that_is_stopped_waits_for_the_page_under_way() -> None:
    worker = Worker()
    page = worker.stage.archive.page

    def slowly(*asked, **way):
        worker.scheduler.sleep(20)
        return page(*asked, **way)

    worker.stage.archive.page = slowly
    worker.run(lambda pool: worker.stop_at(pool, 10))

    assert (worker.codes, worker.stage.database.jobs[1].job.pages) == ([EXIT_OK], 1)


def test_a_process_that_cannot_end_ends_in_time() -> None:
    """Its last job is done, but Redis never answers."""
    worker = Worker()
    acks = Port(
        worker.stage.redis.acks(Pool.INTERACTIVE),
        settle=lambda _: worker.scheduler.stop_for_ever(),
    )

    worker.run(lambda pool: worker.stop_at(pool, 10), acks=acks)

    assert worker.codes == [EXIT_STUCK]


def test_a_process_whose_handler_never_returns_ends_unasked() -> None:
    """Otherwise the handler would keep its thread from all later jobs."""
    worker = Worker()
    worker.stage.archive.page = lambda *_asked, **_way: worker.scheduler.stop_for_ever()

    worker.run(lambda _: bool(worker.codes))

    assert worker.codes == [EXIT_STUCK]


def test_a_process_that_ends_because_a_thread_died_gives_no_starts_back() -> None:
    """Otherwise a job that makes threads die would do so forever."""
    worker = Worker()
    worker.stage.archive.answers = [ArchiveUnavailable("503")]

    def settle(_: object) -> None:
        raise ValueError

    worker.run(lambda _: bool(worker.codes), jobs=Port(worker.stage.database, settle=settle))

    job = worker.stage.database.jobs[1].job
    assert (worker.codes, job.state, job.starts) == ([EXIT_THREAD_DIED], JobState.RUNNING, 1)


def test_an_odd_error_while_receiving_does_not_end_the_process() -> None:
    worker = Worker()
    name = worker.stage.redis.take_name(Pool.INTERACTIVE, "other", worker.stage.limits.lease)
    deliveries = worker.stage.ports(name, Pool.INTERACTIVE).deliveries
    errors = [ValueError()]

    def receive(*asked: Any) -> Any:
        if errors:
            raise errors.pop()
        return deliveries.receive(*asked)

    worker.run(lambda pool: worker.stop_at(pool, 10), deliveries=Port(deliveries, receive=receive))

    assert worker.codes == [EXIT_OK]
    assert worker.stage.database.jobs[1].job.state is JobState.DONE
