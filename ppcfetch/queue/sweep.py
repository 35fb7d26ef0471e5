"""Sweep: publish jobs that should have a message and have none, and clean up.

Redis knows exactly which jobs have a message, and the database which are due; how long a job has
waited proves nothing. Chores are independent: an error ends one of them, not the round, and is
stored until the chore succeeds again.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass
from datetime import timedelta
from functools import partial

import structlog

from ppcfetch.errors import PpcFetchError
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Holder
from ppcfetch.queue.ports import Due, Publisher, StreamMaintenance

BATCH = 200
RANKS = {Pool.INTERACTIVE: 0, Pool.BULK: 1}
TURN_IN_ROUNDS = 2
JITTER = 0.1
"""By which part the time between two rounds varies, so that processes do not sweep in step."""

Schedule = Callable[[], int]
"""Queues what is due by the time, such as fetches of outdated domains; returns how much."""


@dataclass(frozen=True, slots=True)
class SweepReport:
    """How much each chore did. On a healthy system, those that repair something did nothing."""

    rebuilt: int = 0
    admitted: int = 0
    published: int = 0
    orphans: int = 0
    forgotten: int = 0
    scheduled: int = 0
    messages: int = 0
    pruned: int = 0
    alerts: int = 0
    wordings: int = 0


def nothing_scheduled() -> int:
    """Request nothing: the schedule is off."""
    return 0


def longest_gap(every: timedelta) -> timedelta:
    """Return how long it can take until the next sweep, even if the process that sweeps dies.

    Its turn must expire, and after that another process must begin a round.
    """
    return every * (TURN_IN_ROUNDS + 1 + JITTER)


def sweep(  # noqa: PLR0913 - one for each chore
    holder: Holder,
    *,
    due: Due,
    publisher: Publisher,
    maintenance: StreamMaintenance,
    turn: timedelta,
    schedule: Schedule = nothing_scheduled,
    queue_messages: Schedule = nothing_scheduled,
    update_alerts: Schedule = nothing_scheduled,
    judge_wordings: Schedule = nothing_scheduled,
    idle_chores: Callable[[], Collection[str]] = tuple,
) -> SweepReport | None:
    """Do all chores, or return None if another process has the turn.

    The turn passes to another process if this one is silent for that long. `idle_chores` names
    those that have nothing to do, and none while the error of any chore is stored.
    Raises: DatabaseUnavailable when the database cannot even say whose turn it is.
    """
    if not due.take_turn(holder, turn):
        return None
    chores: dict[str, Callable[[], int]] = {
        "rebuilt": partial(
            rebuild_after_loss, due=due, publisher=publisher, maintenance=maintenance
        ),
        "admitted": partial(admit, due=due, publisher=publisher),
        "published": partial(publish_due, due, publisher),
        "orphans": maintenance.delete_orphans,
        "forgotten": lambda: len(maintenance.forget_consumers()),
        "alerts": update_alerts,
        "wordings": judge_wordings,
        "scheduled": schedule,
        "messages": queue_messages,
        "pruned": partial(due.prune, turn / 4),
    }
    idle = idle_chores()
    results = {name: attempt(name, chore) for name, chore in chores.items() if name not in idle}
    errors = {name: one for name, one in results.items() if isinstance(one, str)}
    if errors or not idle:
        due.note_errors(errors)
    return SweepReport(**{name: one for name, one in results.items() if isinstance(one, int)})


def attempt(chore: str, do: Callable[[], int | None]) -> int | str:
    """Do a chore and return how much it did; if it fails, log the error and return it."""
    try:
        return do() or 0
    except PpcFetchError as error:
        structlog.get_logger().warning("sweep.failed", chore=chore, error=str(error))
        return str(error)
    except Exception as error:  # noqa: BLE001 - a fault in one chore must stop nothing else
        structlog.get_logger().exception("sweep.failed", chore=chore)
        return f"unexpected {type(error).__name__}; a worker's log has the details"


def admit(*, due: Due, publisher: Publisher, again: Collection[int] = ()) -> int:
    """Admit waiting jobs and publish them; return how many messages were added.

    `again` are jobs that were requeued a moment ago. They could not be published before their old
    messages were settled, so those that are already admitted are published now.
    Raises: DatabaseUnavailable, StreamUnavailable: the next sweep publishes what was admitted.
    """
    admitted = due.admit(again)
    return publisher.publish(admitted) if admitted else 0


def rebuild_after_loss(*, due: Due, publisher: Publisher, maintenance: StreamMaintenance) -> bool:
    """Publish all due jobs if Redis has lost the database's epoch; return whether it had.

    Any number of processes may do this at once: publishing is idempotent, nothing is deleted, and
    the epoch is restored last, always to the database's value.
    """
    epoch = due.epoch()
    if maintenance.epoch() == epoch:
        return False
    maintenance.ensure_groups()
    publish_due(due, publisher)
    maintenance.restore(epoch)
    return True


def publish_due(due: Due, publisher: Publisher) -> int:
    """Publish the jobs that should have a message; return how many had none."""
    return sum(publisher.publish(batch) for batch in _batches(due))


def _batches(due: Due) -> Iterator[Sequence[tuple[int, Pool]]]:
    after: tuple[int, int] | None = None
    while batch := due.due_without_message(after, BATCH):
        yield batch
        last_job, last_pool = batch[-1]
        after = (RANKS[last_pool], last_job)
