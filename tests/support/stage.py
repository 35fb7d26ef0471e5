"""Workers, an archive and servers in memory, on one virtual clock.

Nothing runs on its own: a test decides which worker takes which step, and when time passes.
"""

import threading
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from datetime import timedelta
from queue import SimpleQueue

from ppcfetch.archive.ad import Ad, ArchivePage, Query
from ppcfetch.archive.egress import DIRECT, Permit
from ppcfetch.archive.ports import Archive
from ppcfetch.checks.lifecycle.check import CHECK_JOB, CheckReason
from ppcfetch.checks.lifecycle.request import (
    CheckLimits,
    CheckRequest,
    RequestedCheck,
    request_check,
)
from ppcfetch.checks.paging.billing import CheckHistory
from ppcfetch.checks.paging.run_job import Progress, run_job
from ppcfetch.errors import ArchiveUnreadable, Retryable
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import LeaseLimits, RunBudget
from ppcfetch.queue.outcome import Outcome
from ppcfetch.queue.ports import Deliveries
from ppcfetch.queue.settle import EndedRun
from ppcfetch.queue.sweep import SweepReport, SweepTask, nothing_scheduled, sweep
from ppcfetch.queue.worker_ports import JobRun, WorkerPorts
from tests.support.builders import BLUEBIRD, a_limits, a_page, an_ad
from tests.support.fakes.consumer import FakeDeliveries, FakeName
from tests.support.fakes.database import FakeDatabase
from tests.support.fakes.redis import FakeRedis
from workers.active_leases import ActiveLease, ActiveLeases
from workers.admitter import Admitter
from workers.heartbeat import Heartbeat
from workers.job_runner import JobRunner
from workers.leasing import Leasing
from workers.receiver import Receiver
from workers.settler import Settler

PAGE_SIZE = 2
MINUTE = timedelta(minutes=1)


class StageClock:
    """A clock that moves only when a test moves it or somebody sleeps."""

    def __init__(self) -> None:
        self.now = 1_000.0
        self.on_sleep: Callable[[], None] = lambda: None

    def monotonic(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds
        self.on_sleep()

    def random(self) -> float:
        return 0.5


class StageArchive:
    """An archive with this many pages; `answers` are returned or raised before them."""

    def __init__(self, pages: int) -> None:
        self.pages = pages
        self.asked: list[str | None] = []
        self.answers: list[ArchivePage | Exception] = []
        self.ways: list[str] = []
        self.advertisers = {}

    def advertiser(self, advertiser_id, *, via=DIRECT):
        self.ways.append(via)
        return self.advertisers.get(advertiser_id)

    def page(self, _query: Query, cursor: str | None, *, via: str = DIRECT) -> ArchivePage:
        self.asked.append(cursor)
        self.ways.append(via)
        if self.answers:
            answer = self.answers.pop(0)
            if isinstance(answer, Exception):
                raise answer
            return answer
        number = int(cursor or 0)
        is_last = number + 1 >= self.pages
        return a_page(*self.ads_of(number), next_cursor=None if is_last else str(number + 1))

    def ads_of(self, page: int) -> list[Ad]:
        """Return the ads of a page, counted from zero."""
        return [an_ad(page * PAGE_SIZE + n + 1) for n in range(PAGE_SIZE)]

    def creatives(self) -> set[str]:
        """Return the IDs of all ads."""
        return {ad.creative_id for n in range(self.pages) for ad in self.ads_of(n)}


class StageRateLimiter:
    """A rate limiter that returns the given waits before it allows calls."""

    def __init__(self) -> None:
        self.waits: list[timedelta] = []
        self.rest: timedelta | None = None
        self.told: list[str] = []

    def acquire(self, _pool: Pool) -> Permit | timedelta:
        return self.waits.pop(0) if self.waits else Permit(DIRECT)

    def succeeded(self, _permit: Permit) -> None:
        self.told.append("well")

    def failed(self, _permit: Permit, error: Retryable) -> timedelta | None:
        self.told.append(type(error).__name__)
        return self.rest

    def suspect(self, permit: Permit, _error: ArchiveUnreadable) -> None:
        self.succeeded(permit)


@dataclass
class Seat:
    """One worker process, step by step."""

    ports: WorkerPorts
    pool: Pool
    limits: LeaseLimits
    budget: RunBudget | None = None
    leases: ActiveLeases = field(default_factory=ActiveLeases)
    stopping: threading.Event = field(default_factory=threading.Event)
    paused: threading.Event = field(default_factory=threading.Event)

    def __post_init__(self) -> None:
        """Create the parts as a worker process does."""
        self.receiver = Receiver(self.ports, leases=self.leases, limits=self.limits)
        self.woken = threading.Event()
        self.admitter = Admitter(self.ports, woken=self.woken)
        self.leasing = Leasing(
            self.ports,
            leases=self.leases,
            pool=self.pool,
            limits=self.limits,
            admitter=self.admitter,
        )
        self.heartbeat = Heartbeat(self.ports, leases=self.leases, limits=self.limits)
        self.settler = Settler(
            self.ports, leases=self.leases, admitter=self.admitter, ended=SimpleQueue()
        )
        self.consumer = JobRunner(
            handlers=self.ports.handlers,
            clock=self.ports.clock,
            stopping=self.stopping,
            budget=self.budget,
            max_attempts=self.limits.max_attempts,
            paused=self.paused,
            has_waiting_suspects=lambda: bool(self.leases.suspects),
        )

    def lease(self, free: int = 1) -> Sequence[ActiveLease]:
        """Look for jobs once, and lease them."""
        return self.leasing.lease(self.receiver.receive(free)) or self.leasing.lease_suspect()

    def begin(self, held: ActiveLease) -> Iterator[Progress | None]:
        """Start a handler that the test runs page by page."""
        return self.ports.handlers[CHECK_JOB](held)  # type: ignore[return-value] # it is a walk

    def finish(self, held: ActiveLease) -> Outcome:
        """Run a leased job as a worker thread does, and settle its outcome."""
        outcome = self.consumer.run(held)
        self.settler.settle([(held, EndedRun(held.lease, held.delivery, outcome))])
        self.admitter.poll()
        return outcome

    def work(self) -> list[Outcome]:
        """Lease and run jobs until none is left."""
        outcomes = []
        while held := self.lease():
            outcomes += [self.finish(one) for one in held]
        return outcomes


class Stage:
    """The servers, the archive, and any number of workers."""

    def __init__(self, *, pages: int = 3, limits: LeaseLimits | None = None) -> None:
        self.limits = limits or a_limits()
        self.clock = StageClock()
        self.database = FakeDatabase(limits=self.limits, now=self.clock.monotonic)
        self.redis = FakeRedis(self.clock.monotonic, on_block=self._block)
        self.redis.ensure_groups()
        self.archive = StageArchive(pages)
        self.walked: Archive = self.archive
        self.first_check_limit: int | None = None
        self._processes = 0
        self.rate_limiter = StageRateLimiter()

    def request(self, reason: CheckReason = CheckReason.PERSON, *, who: int = 1) -> RequestedCheck:
        """Request a refresh of the domain, as the site does."""
        request = CheckRequest(
            BLUEBIRD, reason, asked_by=who, limits=CheckLimits(max_age=timedelta(days=1))
        )
        return request_check(request, checks=self.database, publisher=self.redis)

    def worker(
        self,
        pool: Pool = Pool.INTERACTIVE,
        *,
        budget: RunBudget | None = None,
        deliveries: Deliveries | None = None,
    ) -> Seat:
        """Start a worker process; each takes the lowest free name of its pool."""
        self._processes += 1
        name = self.redis.take_name(pool, f"process {self._processes}", self.limits.lease)
        ports = self.ports(name, pool)
        if deliveries is not None:
            ports = replace(ports, deliveries=deliveries)
        return Seat(ports, pool, self.limits, budget)

    def ports(self, name: FakeName, pool: Pool) -> WorkerPorts:
        """Return the ports of a worker."""
        deliveries: FakeDeliveries = self.redis.deliveries(
            pool, name.holder.consumer, self.limits.lease
        )
        acks = self.redis.acks(pool)
        return WorkerPorts(
            holder=name.holder,
            name_lock=name,
            jobs=self.database,
            heartbeat_jobs=self.database,
            deliveries=deliveries,
            acks=acks,
            renewing_acks=acks,
            sweep_store=self.database,
            publisher=self.redis,
            maintenance=self.redis,
            pauses=self.database,
            handlers={CHECK_JOB: self.walk},
            clock=self.clock,
            presence=self.database,
            signs_of_life=self.redis,
        )

    def walk(self, run: JobRun) -> Iterator[Progress | None]:
        """Read the archive for a job."""
        return run_job(
            run,
            archive=self.walked,
            pages=self.database,
            rate_limiter=self.rate_limiter,
            clock=self.clock,
            max_wait=self.limits.lease,
            first_check_limit=self.first_check_limit,
            read_history=lambda task: CheckHistory(found=self.database.get(task.check_id).found),
        )

    def sweep(
        self, seat: Seat, *, turn: timedelta = MINUTE, schedule: SweepTask = nothing_scheduled
    ) -> SweepReport | None:
        """Run one round of the sweeper in a worker."""
        return sweep(
            seat.ports.holder,
            store=self.database,
            publisher=self.redis,
            maintenance=self.redis,
            lock_ttl=turn,
            schedule=schedule,
        )

    def pass_time(self, length: timedelta) -> None:
        """Let time pass for everyone."""
        self.clock.now += length.total_seconds()

    def pass_lease(self) -> None:
        """Let a little more than a lease pass."""
        self.pass_time(self.limits.lease * 1.01)

    def messages(self) -> int:
        """Return the number of waiting and pending messages in both pools."""
        counts = [self.redis.counts(pool) for pool in Pool]
        return sum(one.undelivered + one.held for one in counts)

    def stored(self) -> set[str]:
        """Return the IDs of all stored ads."""
        return {creative for _, _, creative in self.database.ads}

    def _block(self, length: timedelta) -> None:
        self.clock.now += min(length.total_seconds(), 0.001)
