"""Record how job runs ended, and acknowledge their Redis messages. Called by workers.

To *settle* a run is to write its outcome, such as `Done`, to the job's row in PostgreSQL, and then
to acknowledge its delivery (the stream message that the worker holds for the job). If the outcome
cannot be written, the delivery stays pending, so that a worker can recover the job.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import structlog

from ppcfetch.errors import StreamUnavailable
from ppcfetch.infrastructure.counts import count_metric
from ppcfetch.infrastructure.logs import batched_logs
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.lease import Delivery, Lease, LeaseRefusal
from ppcfetch.queue.outcome import (
    REFUSAL_ACTIONS,
    Dead,
    DeliveryAction,
    Done,
    HandBack,
    Leave,
    Outcome,
    Postpone,
    RetryLater,
    Spill,
    Stopped,
    WaitForPermit,
)
from ppcfetch.queue.ports import Acknowledger, Jobs

OUTCOME_LOG_EVENTS: dict[type[Outcome], str] = {
    Done: "job.done",
    RetryLater: "job.retried",
    Postpone: "job.rested",
    Stopped: "job.stopped",
    WaitForPermit: "job.waited",
    HandBack: "job.handed_back",
    Spill: "job.spilled",
    Dead: "job.died",
    Leave: "lease.lost",
}


@dataclass(frozen=True, slots=True)
class EndedRun:
    """A finished run of a job, waiting to be settled."""

    lease: Lease
    """The lease, with the job as of its last saved step."""
    delivery: Delivery
    outcome: Outcome

    @property
    def is_done(self) -> bool:
        """Whether the last saved step already marked the job's row as done."""
        return self.lease.job.state is JobState.DONE


def settle(ended: Sequence[EndedRun], *, jobs: Jobs, acks: Acknowledger) -> bool:
    """Write the runs' outcomes, then acknowledge the deliveries of the recorded runs.

    Return False if a delivery was left pending, because its outcome was not written or Redis is
    unavailable. Recovery finds such deliveries later.
    Raises: DatabaseUnavailable. The outcomes may or may not be written; it is safe to retry.
    """
    to_write = [run for run in ended if not run.is_done and not isinstance(run.outcome, Leave)]
    written_ids: frozenset[int] = frozenset()
    if to_write:
        written_ids = jobs.settle([(run.lease, run.outcome) for run in to_write])
    recorded = [run for run in ended if run.is_done or run.lease.job.id in written_ids]
    log = structlog.get_logger().bind()
    with batched_logs():
        for run in ended:
            _log_outcome(log, run, is_recorded=run.is_done or run.lease.job.id in written_ids)
    try:
        _settle_deliveries(recorded, acks)
    except StreamUnavailable as error:
        structlog.get_logger().warning("deliveries.left", count=len(recorded), error=str(error))
        return False
    return len(recorded) == len(ended)


def handle_refusals(
    refused: Sequence[tuple[Delivery, LeaseRefusal]], *, acks: Acknowledger
) -> None:
    """Handle the deliveries whose job was not leased, according to the reason for refusal.

    Raises: StreamUnavailable. Unhandled deliveries stay pending until recovery finds them.
    """
    to_acknowledge = []
    for delivery, refusal in refused:
        match REFUSAL_ACTIONS[refusal.reason]:
            case DeliveryAction.LEAVE:
                pass
            case DeliveryAction.SETTLE:
                to_acknowledge.append(delivery)
            case DeliveryAction.MOVE:
                acks.move([delivery], refusal.pool or delivery.pool)
            case DeliveryAction.DEAD_LETTER:
                acks.dead_letter(delivery, str(refusal.reason))
    if to_acknowledge:
        acks.settle(to_acknowledge)


def _settle_deliveries(runs: Sequence[EndedRun], acks: Acknowledger) -> None:
    to_acknowledge = []
    to_republish: dict[Pool, list[Delivery]] = {}
    for run in runs:
        match run.outcome:
            case HandBack():  # The run was interrupted, so a new message offers the job again.
                to_republish.setdefault(run.delivery.pool, []).append(run.delivery)
            case Dead(error):
                acks.dead_letter(run.delivery, error)
            case _:
                to_acknowledge.append(run.delivery)
    if to_acknowledge:
        acks.settle(to_acknowledge)
    for pool, deliveries in to_republish.items():
        acks.move(deliveries, pool)


def _log_outcome(log: Any, run: EndedRun, *, is_recorded: bool) -> None:
    job = run.lease.job
    event = OUTCOME_LOG_EVENTS[type(run.outcome)]
    reason = _outcome_reason(run.outcome)
    if not is_recorded and not isinstance(run.outcome, Leave):
        event, reason = "lease.lost", "the row was leased again before the outcome was written"
    _, _, metric_label = event.partition(".")  # "done" for the event "job.done"
    count_metric("jobs", metric_label, str(job.pool))
    log.info(
        event,
        job=job.id,
        kind=job.kind,
        subject=job.subject,
        pool=str(job.pool),
        consumer=run.lease.holder.consumer,
        fence=run.lease.fence,
        pages=job.pages,
        **({"reason": reason} if reason else {}),
    )


def _outcome_reason(outcome: Outcome) -> str | None:
    match outcome:
        case Leave(reason):
            return reason
        case RetryLater() | Postpone() | Stopped() | Dead():
            return outcome.error
    return None
