"""Settle: the outcome into the row, then the delivery.

If the row says what happens next, the delivery is settled; if it does not, it is left.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import structlog

from ppcfetch.errors import StreamUnavailable
from ppcfetch.infrastructure.counts import count
from ppcfetch.infrastructure.logs import batched
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.lease import Delivery, Lease, LeaseRefusal
from ppcfetch.queue.outcome import (
    ANSWERS,
    Answer,
    Dead,
    Done,
    HandBack,
    Leave,
    Outcome,
    Rest,
    RetryLater,
    Spill,
    Stopped,
    WaitForPermit,
)
from ppcfetch.queue.ports import Acknowledger, Jobs

EVENTS: dict[type[Outcome], str] = {
    Done: "job.done",
    RetryLater: "job.retried",
    Rest: "job.rested",
    Stopped: "job.stopped",
    WaitForPermit: "job.waited",
    HandBack: "job.handed_back",
    Spill: "job.spilled",
    Dead: "job.died",
    Leave: "lease.lost",
}


@dataclass(frozen=True, slots=True)
class Ended:
    """A run that is over."""

    lease: Lease
    """As after the last stored step, which may have ended the row already."""
    delivery: Delivery
    outcome: Outcome

    @property
    def is_in_row(self) -> bool:
        """Whether the row says that the job is done."""
        return self.lease.job.state is JobState.DONE


def settle(ended: Sequence[Ended], *, jobs: Jobs, acks: Acknowledger) -> bool:
    """Write all outcomes, then settle all deliveries whose row says what happens next.

    Return whether that was all of them.
    Raises: DatabaseUnavailable: nothing is known to be written; the call may be repeated.
    While Redis is unavailable the deliveries stay pending; they are settled when found again.
    """
    to_write = [e for e in ended if not e.is_in_row and not isinstance(e.outcome, Leave)]
    ours = jobs.settle([(e.lease, e.outcome) for e in to_write]) if to_write else frozenset()
    known = [e for e in ended if e.is_in_row or e.lease.job.id in ours]
    log = structlog.get_logger().bind()
    with batched():
        for end in ended:
            _log_outcome(log, end, known=end.is_in_row or end.lease.job.id in ours)
    try:
        _settle_deliveries(known, acks)
    except StreamUnavailable as silent:
        structlog.get_logger().warning("deliveries.left", count=len(known), error=str(silent))
        return False
    return len(known) == len(ended)


def answer(refused: Sequence[tuple[Delivery, LeaseRefusal]], *, acks: Acknowledger) -> None:
    """Do with each delivery that got no lease what its refusal asks for.

    Raises: StreamUnavailable: what was not settled stays pending and is found again.
    """
    settled = []
    for delivery, refusal in refused:
        match ANSWERS[refusal.why]:
            case Answer.LEAVE:
                pass
            case Answer.SETTLE:
                settled.append(delivery)
            case Answer.MOVE:
                acks.move([delivery], refusal.pool or delivery.pool)
            case Answer.DEAD_LETTER:
                acks.dead_letter(delivery, str(refusal.why))
    if settled:
        acks.settle(settled)


def _settle_deliveries(ended: Sequence[Ended], acks: Acknowledger) -> None:
    settled = []
    moved: dict[Pool, list[Delivery]] = {}
    for end in ended:
        match end.outcome:
            case HandBack():
                moved.setdefault(end.delivery.pool, []).append(end.delivery)
            case Dead(error):
                acks.dead_letter(end.delivery, error)
            case _:
                settled.append(end.delivery)
    if settled:
        acks.settle(settled)
    for pool, deliveries in moved.items():
        acks.move(deliveries, pool)


def _log_outcome(log: Any, end: Ended, *, known: bool) -> None:
    job = end.lease.job
    event, reason = EVENTS[type(end.outcome)], _reason(end.outcome)
    if not known and not isinstance(end.outcome, Leave):
        event, reason = "lease.lost", "the row was leased again before the outcome was written"
    count("jobs", event.partition(".")[2], str(job.pool))
    log.info(
        event,
        job=job.id,
        kind=job.kind,
        subject=job.subject,
        pool=str(job.pool),
        consumer=end.lease.holder.consumer,
        fence=end.lease.fence,
        pages=job.pages,
        **({"reason": reason} if reason else {}),
    )


def _reason(outcome: Outcome) -> str | None:
    match outcome:
        case Leave(why):
            return why
        case RetryLater(error=error) | Rest(error=error) | Stopped(error=error) | Dead(error=error):
            return error
    return None
