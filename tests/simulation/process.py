"""A worker process: the real one (`workers.pool.WorkerPool`), its threads being actors."""

import math
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from typing import TYPE_CHECKING, Any

from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.checks.paging.run_job import Progress, run_job
from ppcfetch.errors import LeaseLost, PpcFetchError, StreamUnavailable
from ppcfetch.pool import Pool
from ppcfetch.queue.worker_ports import JobRun, WorkerPorts
from tests.simulation.scheduler import Scheduler, Signal
from tests.simulation.servers import Visit
from tests.simulation.wires import Server, Wire
from workers.active_leases import ActiveLeases
from workers.pool import EXIT_THREAD_DIED, WorkerConfig, WorkerPool

if TYPE_CHECKING:
    from tests.simulation.world import World

POLL = timedelta(seconds=1.5)
"""Less often than the real one: most of these calls change nothing."""
PROMPT_SECONDS = 0.5
"""A process whose call takes longer does not reach Redis meanwhile."""
POOLED_EVERY = 5
"""One process in so many is behind a pooler, where its death leaves no evidence."""


@dataclass(frozen=True, slots=True)
class Post:
    """What a supervisor keeps running: a process on a host, for a pool, with some slots."""

    host: str
    pool: Pool
    slots: int


class ProcessClock:
    """Port Clock in virtual time."""

    def __init__(self, scheduler: Scheduler, random: Any) -> None:
        self._scheduler = scheduler
        self._random = random

    def monotonic(self) -> float:
        return self._scheduler.now

    def sleep(self, seconds: float) -> None:
        self._scheduler.sleep(seconds)

    def random(self) -> float:
        return float(self._random())


class ActorMailbox:
    """Port Mailbox between actors."""

    def __init__(self, scheduler: Scheduler) -> None:
        self._items: list[Any] = []
        self._changed = Signal(scheduler)

    def put(self, item: Any) -> None:
        self._items.append(item)
        self._changed.stir()

    def get(self) -> Any:
        while not self._items:
            self._changed.wait()
        return self._items.pop(0)

    def empty(self) -> bool:
        return not self._items


class WatchedSigns:
    """Port SignsOfLife, which notes when its process last failed to reach Redis."""

    def __init__(self, redis: Any, scheduler: Scheduler) -> None:
        self._redis = redis
        self._scheduler = scheduler
        self._failed_at = -math.inf
        self._late_at = math.inf

    def mark_alive(self, process_key: int, length: timedelta) -> None:
        self._late_at = self._scheduler.now + PROMPT_SECONDS
        is_prompt = False
        try:
            self._redis.mark_alive(process_key, length)
            is_prompt = self._scheduler.now <= self._late_at
        finally:
            self._late_at = math.inf
            if not is_prompt:
                self._failed_at = self._scheduler.now

    def missing(self, process_keys: Collection[int]) -> frozenset[int]:
        return frozenset(self._redis.missing(process_keys))

    def has_failed_since(self, moment: float) -> bool:
        return self._failed_at >= moment or self._scheduler.now > self._late_at


class Process:
    """A process from its start to its end; its threads (port Threads) are actors."""

    def __init__(self, world: World, post: Post, number: int) -> None:
        self.world = world
        self.post = post
        self.name = f"{post.host}/{post.pool}#{number}"
        self.alive = True
        self.paused_until = 0.0
        self.sessionless_until = 0.0
        self.clock = ProcessClock(world.scheduler, world.jitter)
        self.consumer = ""
        self.wires = {server: Wire(self, server, world.scheduler, world.fates) for server in Server}
        self.first_pages: dict[int, int] = {}
        """How many pages each job had when this process first read one for it."""
        self._signs = WatchedSigns(self.wires[Server.REDIS].port(world.redis), world.scheduler)
        self._began = world.scheduler.now
        self._worker: WorkerPool | None = None
        self._is_stopping = False
        if (world.seed + number) % POOLED_EVERY == 0:
            world.database.pooled.add(self.name)

    @property
    def leases(self) -> ActiveLeases:
        """The leases that it holds."""
        return self._worker.leases if self._worker else ActiveLeases()

    @property
    def holds_work(self) -> bool:
        """Whether something would be interrupted by a fault now."""
        return bool(self.leases.all())

    @property
    def has_free_slot(self) -> bool:
        """Whether it could begin a job now."""
        awake = self.paused_until <= self.world.scheduler.now
        worker = self._worker
        free = worker is not None and worker.slots.free > 0 and not worker.stopping.is_set()
        return self.alive and awake and free

    def must_keep(self, job_id: int, request: str | None) -> bool:
        """Return whether it runs this lease within its deadline, and always reached a server."""
        held = self.leases.get(job_id)
        if held is None or held.lease.lease_id != request:
            return False
        try:
            held.check()
        except LeaseLost:
            return False
        start = held.started_at
        lost_redis = self.paused_until >= start or self._signs.has_failed_since(start)
        return not (lost_redis and self.sessionless_until >= start)

    def wire_to(self, server: Server) -> Wire:
        """Return its link to a server."""
        return self.wires[server]

    def begin(self) -> None:
        """Start the main thread."""
        self.start("main", self._main)

    def stop(self) -> None:
        """Ask it to stop, as SIGTERM does."""
        self._is_stopping = True
        if self._worker is not None:
            self._worker.stopping.set()

    def die(self, why: str, *, closes_sockets: bool = True) -> None:
        """End at once, wherever its threads are."""
        if self.alive:
            self.alive = False
            if closes_sockets:
                self.world.database.dead.add(self.name)
                self.world.database.absent.add(self.name)
            self.world.ended(self, why)

    # Port Threads

    def signal(self) -> Signal:
        return Signal(self.world.scheduler)

    def mailbox(self) -> ActorMailbox:
        return ActorMailbox(self.world.scheduler)

    def start(self, _name: str, body: Callable[[], object]) -> None:
        self.world.scheduler.spawn(body, self)

    def dump(self) -> None:
        pass

    def exit(self, code: int) -> None:
        if self.alive:
            self.world.ledger.left(self.name, began=self._began)
        self.die(f"left with code {code}")
        self.world.scheduler.stop_for_ever()

    def _main(self) -> None:
        world = self.world
        try:
            ports = self._open()
        except PpcFetchError as unavailable:
            self.die(f"could not start: {unavailable}")
            return
        work = WorkerConfig(
            pool=self.post.pool,
            threads=self.post.slots,
            limits=world.limits,
            sweep_interval=world.sweep_every,
            budget=world.budgets[self.post.pool],
            pause_poll_interval=POLL,
        )
        self._worker = WorkerPool(ports, work, self)
        if self._is_stopping:
            self._worker.stopping.set()
        if self._worker.run() == EXIT_THREAD_DIED:
            world.ledger.violation(f"{self.name}: a thread died")
        with suppress(StreamUnavailable):
            ports.name_lock.release()
        self.die("stopped")

    def _open(self) -> WorkerPorts:
        world, limits = self.world, self.world.limits
        database = self.wires[Server.DATABASE].port(world.database)
        redis = self.wires[Server.REDIS]
        name = redis.port(world.redis).take_name(self.post.pool, self.name, limits.lease)
        self.consumer = name.holder.consumer
        acks = redis.port(world.redis.acks(self.post.pool), "acks", self.post.pool)
        deliveries = world.redis.deliveries(self.post.pool, self.consumer, limits.lease)
        return WorkerPorts(
            holder=name.holder,
            name_lock=redis.port(name, "name", self.post.pool, name.holder),
            jobs=database,
            heartbeat_jobs=database,
            deliveries=redis.port(deliveries, "deliveries", self.post.pool, self.consumer),
            acks=acks,
            renewing_acks=acks,
            sweep_store=database,
            publisher=redis.port(world.redis),
            maintenance=redis.port(world.redis),
            pauses=database,
            handlers={CHECK_JOB: self._walk},
            clock=self.clock,
            idle_tasks=lambda: ["wordings"],  # It does nothing here, in a real thread.
            presence=database,
            signs_of_life=self._signs,
        )

    def _walk(self, run: JobRun) -> Iterator[Progress | None]:
        visit = Visit(self.world, self, run)
        return run_job(
            run,
            archive=visit,
            pages=self.wires[Server.DATABASE].port(self.world.database),
            rate_limiter=visit,
            clock=self.clock,
            max_wait=self.world.limits.lease,
        )
