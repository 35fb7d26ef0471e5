"""The dependencies ("ports") of a worker process, and its interface to job handlers.

`ppcfetch.wiring.worker` builds `WorkerPorts` from real connections; tests use in-memory fakes. A
handler runs one leased job, and saves its progress in steps.
"""

from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from datetime import timedelta
from typing import Protocol

from ppcfetch.errors import DatabaseFull, DatabaseUnavailable, DatabaseUnfit, NotYet, WaitReason
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.queue.job import Job
from ppcfetch.queue.lease import Lease, LeaseHolder
from ppcfetch.queue.liveness import SignsOfLife, StartupScan
from ppcfetch.queue.pause import Pauses
from ppcfetch.queue.ports import (
    Acknowledger,
    Deliveries,
    Jobs,
    Presence,
    Publisher,
    StreamMaintenance,
    SweepStore,
)
from ppcfetch.queue.sweep import SweepTask, nothing_scheduled

FIRST_RETRY_SECONDS = 0.05
MAX_RETRY_SECONDS = 1.0
WAIT_FOR_OPERATOR = timedelta(minutes=1)


class JobRun(Protocol):
    """One execution of a leased job, as its handler sees it."""

    @property
    def lease(self) -> Lease:
        """The lease, with the job as of its last saved step."""
        ...

    def check(self) -> None:
        """Raise LeaseLost if the lease can no longer be relied on."""
        ...

    def advanced(self, job: Job) -> None:
        """Report a saved step. Only this keeps the run from counting as stalled."""
        ...


type Handler = Callable[[JobRun], Iterator[object]]
"""Runs a job to its end; yields whenever it may be stopped without losing work."""


class ConsumerNamePort(Protocol):
    """The lock on a worker's Redis consumer name, such as `bulk.1`."""

    def keep(self) -> None:
        """Renew the lock. Raises: NameLost when another process owns the name."""
        ...

    def release(self) -> None:
        """Free the name, if it is still ours."""
        ...


@dataclass(frozen=True, slots=True)
class WorkerPorts:
    """The storage interfaces, job handlers and callbacks that a worker process uses."""

    # The worker's identity, and the queue's storage.
    holder: LeaseHolder
    name_lock: ConsumerNamePort
    jobs: Jobs
    heartbeat_jobs: Jobs
    """For heartbeats. Like `renewing_acks` and `name_lock`, it uses a separate connection, so
    that neither a handler's query nor a blocking read can delay a heartbeat."""
    deliveries: Deliveries
    acks: Acknowledger
    renewing_acks: Acknowledger
    """For the heartbeats that renew this worker's Redis messages."""
    sweep_store: SweepStore
    publisher: Publisher
    maintenance: StreamMaintenance
    pauses: Pauses
    handlers: Mapping[str, Handler]  # By kind of job.
    clock: Clock

    # The application's tasks in the sweep, a periodic round of maintenance that one worker at a
    # time performs; see `ppcfetch.queue.sweep`.
    schedule: SweepTask = nothing_scheduled
    queue_messages: SweepTask = nothing_scheduled
    update_alerts: SweepTask = nothing_scheduled
    judge_wordings: SweepTask = nothing_scheduled
    """Does the work that follows finished checks, such as finding changed offers in ad texts."""
    idle_tasks: Callable[[], Collection[str]] = lambda: ()
    """Returns the names of the tasks that have no work, which the sweep then skips."""
    is_first_start: bool = False
    """No worker has swept this database yet, so an empty Redis has lost nothing."""

    # The early detection of dead workers.
    presence: Presence | None = None
    """Expires abandoned leases early. If None, leases expire only by timeout."""
    signs_of_life: SignsOfLife | None = None
    """The workers' liveness keys in Redis. If None, this worker never declares another dead."""
    startup_scan: StartupScan | None = None
    """The leases whose workers seemed dead while this process was starting."""

    # Other callbacks.
    check_alarms: Callable[[], None] | None = None
    """Runs after each sweep, in a separate thread."""
    report_database: Callable[[str | None], None] = lambda _problem: None
    """Called after each try to sweep, with the database's error message, or None on success."""
    wake_next: Callable[[], timedelta | None] | None = None
    """Wakes rate-limited jobs. Returns the delay until the next call, or None if no job waits."""
    interrupt_waits: Callable[[], object] = lambda: None
    """Tells handlers that the worker is stopping, so that they end long waits in time."""
    record_crash: Callable[[], None] = lambda: None
    """Records this process's exit as a crash, even though its connections are closed cleanly."""
    try_login: Callable[[], None] = lambda: None
    """Tries a new connection to each server, and raises Unavailable if a server refuses it."""


def retry_while_leased[T](run: JobRun, clock: Clock, write: Callable[[], T]) -> T:
    """Call `write`, retrying while the database is unavailable and the lease may be valid.

    `write` must itself verify the lease in the database.
    Raises: LeaseLost; NotYet if the database needs an operator; any other error of `write`.
    """
    delay = FIRST_RETRY_SECONDS
    while True:
        run.check()
        try:
            return write()
        except (DatabaseFull, DatabaseUnfit) as error:
            reason = None
            if isinstance(error, DatabaseFull):
                reason = WaitReason.DISK_FULL
            raise NotYet(str(error), retry_after=WAIT_FOR_OPERATOR, reason=reason) from error
        except DatabaseUnavailable:
            clock.sleep(delay)
            delay = min(delay * 2, MAX_RETRY_SECONDS)
