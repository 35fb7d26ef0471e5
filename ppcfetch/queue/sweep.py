"""The sweep: a periodic maintenance round, run by one worker at a time.

A sweep consists of independent maintenance tasks, such as publishing due jobs to Redis or pruning
old rows. If a task fails, the others still run, and its error is stored until it succeeds.

Lost messages are found by comparing the due jobs in PostgreSQL with the messages in Redis. A long
wait alone never causes a job to be published again.
"""

from collections.abc import Callable, Collection
from dataclasses import dataclass
from datetime import timedelta
from functools import partial

import structlog

from ppcfetch.errors import PpcFetchError
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import LeaseHolder
from ppcfetch.queue.ports import Publisher, StreamMaintenance, SweepStore

PUBLISH_BATCH_SIZE = 200
POOL_RANKS = {Pool.INTERACTIVE: 0, Pool.BULK: 1}
SWEEP_LOCK_ROUNDS = 2
"""The sweep lock expires after this many sweep intervals without renewal."""
SWEEP_JITTER = 0.1
"""The sweep interval varies by this fraction, so that workers do not sweep in lockstep."""
PRUNE_FRACTION = 0.25
"""The part of the sweep lock's lifetime that deleting old rows may take."""

type SweepTask = Callable[[], int]
"""A task that handles work that has become due, such as checks, and returns a count."""


@dataclass(frozen=True, slots=True)
class TaskResult:
    """How many items a maintenance task handled, or its error message if it failed."""

    count: int = 0
    error: str | None = None


@dataclass(frozen=True, slots=True)
class SweepReport:
    """How many items each task handled. On a healthy system, the repair tasks report 0."""

    rebuilt: int = 0
    """1 if Redis had lost its data and was refilled."""
    admitted: int = 0
    published: int = 0
    orphans: int = 0
    forgotten: int = 0
    """Unused Redis consumers that were removed."""
    scheduled: int = 0
    messages: int = 0
    """Notifications that were queued."""
    pruned: int = 0
    alerts: int = 0
    wordings: int = 0
    """The work done in deriving events, such as changed offers, from saved ads."""


def nothing_scheduled() -> int:
    """Do nothing; the default for optional tasks."""
    return 0


def max_sweep_gap(every: timedelta) -> timedelta:
    """Return the longest time between two sweeps, given the sweep interval `every`.

    In the worst case the sweeping worker dies: its sweep lock must expire, and then another
    worker must begin a round.
    """
    return every * (SWEEP_LOCK_ROUNDS + 1 + SWEEP_JITTER)


def sweep(  # noqa: PLR0913 - one for each task
    holder: LeaseHolder,
    *,
    store: SweepStore,
    publisher: Publisher,
    maintenance: StreamMaintenance,
    lock_ttl: timedelta,
    schedule: SweepTask = nothing_scheduled,
    queue_messages: SweepTask = nothing_scheduled,
    update_alerts: SweepTask = nothing_scheduled,
    judge_wordings: SweepTask = nothing_scheduled,
    idle_tasks: Callable[[], Collection[str]] = tuple,
) -> SweepReport | None:
    """Take or renew the sweep lock and run all tasks; return None if another worker has the lock.

    `schedule` starts due checks of domains, `queue_messages` queues notifications, `update_alerts`
    updates brand alerts, and `judge_wordings` finds changes in saved ads. `idle_tasks` names the
    tasks to skip for lack of work; it must name none while any task's error is stored.

    Raises: DatabaseUnavailable if the lock cannot be requested.
    """
    if not store.acquire_lock(holder, lock_ttl):
        return None
    # The keys are the fields of `SweepReport`.
    tasks: dict[str, Callable[[], int]] = {
        "rebuilt": partial(
            rebuild_after_loss, store=store, publisher=publisher, maintenance=maintenance
        ),
        "admitted": partial(admit_and_publish, store=store, publisher=publisher),
        "published": partial(publish_due, store, publisher),
        "orphans": maintenance.delete_orphans,
        "forgotten": lambda: len(maintenance.forget_consumers()),
        "alerts": update_alerts,
        "wordings": judge_wordings,
        "scheduled": schedule,
        "messages": queue_messages,
        "pruned": partial(store.prune, lock_ttl * PRUNE_FRACTION),
    }
    skipped = idle_tasks()
    counts: dict[str, int] = {}
    errors: dict[str, str] = {}
    for name, task in tasks.items():
        if name in skipped:
            continue
        result = try_task(name, task)
        if result.error is None:
            counts[name] = result.count
        else:
            errors[name] = result.error
    # If any task was skipped, there are no stored errors to clear.
    if errors or not skipped:
        store.replace_errors(errors)
    return SweepReport(**counts)


def try_task(name: str, task: Callable[[], int | None]) -> TaskResult:
    """Run a maintenance task. An exception is logged and returned, never raised."""
    try:
        return TaskResult(count=task() or 0)
    except PpcFetchError as error:
        structlog.get_logger().warning("sweep.failed", chore=name, error=str(error))
        return TaskResult(error=str(error))
    except Exception as error:  # noqa: BLE001 - a fault in one task must stop nothing else
        structlog.get_logger().exception("sweep.failed", chore=name)
        message = f"unexpected {type(error).__name__}; a worker's log has the details"
        return TaskResult(error=message)


def admit_and_publish(
    *, store: SweepStore, publisher: Publisher, requeued_ids: Collection[int] = ()
) -> int:
    """Release the next waiting jobs to the streams; return how many messages were added.

    `requeued_ids` are jobs that were just requeued. They could not be published while their old
    messages existed, so any that are already admitted are published now.
    Raises: DatabaseUnavailable, StreamUnavailable. The next sweep then publishes admitted jobs.
    """
    admitted = store.admit(requeued_ids)
    return publisher.publish(admitted) if admitted else 0


def rebuild_after_loss(
    *, store: SweepStore, publisher: Publisher, maintenance: StreamMaintenance
) -> bool:
    """Republish all due jobs if Redis has lost its data; return whether it had.

    Both servers store the same random value, the epoch, so a mismatch reveals the loss. Concurrent
    calls are safe: publishing is idempotent, nothing is deleted, and the epoch is restored last,
    always to the database's value.
    """
    epoch = store.epoch()
    if maintenance.epoch() == epoch:
        return False
    maintenance.ensure_groups()
    publish_due(store, publisher)
    maintenance.restore(epoch)
    return True


def publish_due(store: SweepStore, publisher: Publisher) -> int:
    """Publish the jobs that should have a message; return how many had none."""
    published = 0
    after: tuple[int, int] | None = None
    while batch := store.list_due_jobs(after, PUBLISH_BATCH_SIZE):
        published += publisher.publish(batch)
        last_job_id, last_pool = batch[-1]
        after = (POOL_RANKS[last_pool], last_job_id)
    return published
