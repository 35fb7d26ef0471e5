"""Settle: outcomes of runs written into job rows, each under its lease."""

import json
from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Any, NamedTuple

from ppcfetch.errors import WaitReason
from ppcfetch.infrastructure.database.driver import Raw, array, ask
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.lease import Lease
from ppcfetch.queue.outcome import (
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

# `found` shows the newest versions of the rows, locked in id order. A row that has our request id
# and the state that we bring was written by us, and only the answer was lost.
_SETTLE = b"""
WITH told AS (
    SELECT * FROM unnest(
        CAST(%(ids)s AS bigint[]), CAST(%(requests)s AS text[]), CAST(%(states)s AS text[]),
        CAST(%(pools)s AS text[]), CAST(%(delays)s AS interval[]), CAST(%(attempts)s AS integer[]),
        CAST(%(errors)s AS text[]), CAST(%(waits)s AS boolean[]),
        CAST(%(needs_permit)s AS boolean[]), CAST(%(checkpoints)s AS jsonb[]),
        CAST(%(needs_consent)s AS boolean[]), CAST(%(reasons)s AS text[])
    ) AS told (id, request, state, pool, delay, attempts, error, waits, needs_permit, checkpoint,
        needs_consent, reason)
), found AS (
    SELECT told.*, jobs.kind, jobs.state AS old_state
    FROM jobs JOIN told USING (id, request)
    ORDER BY jobs.id
    FOR UPDATE OF jobs
), written AS (
    UPDATE jobs SET
        state = found.state,
        pool = coalesce(found.pool, jobs.pool),
        admitted = jobs.admitted AND NOT found.waits,
        needs_permit = found.needs_permit,
        needs_consent = found.needs_consent,
        checkpoint = coalesce(found.checkpoint, jobs.checkpoint),
        due_at = CASE found.state
            WHEN 'queued' THEN clock_timestamp() + found.delay ELSE jobs.due_at END,
        finished_at = CASE WHEN found.state <> 'queued' THEN clock_timestamp() END,
        attempts = jobs.attempts + found.attempts,
        starts = CASE WHEN found.state = 'queued' AND NOT jobs.start_given_back
            THEN greatest(jobs.starts - 1, 0) ELSE jobs.starts END,
        start_given_back = jobs.start_given_back OR found.state = 'queued',
        error = coalesce(found.error, jobs.error),
        wait_reason = CASE WHEN found.error IS NULL THEN jobs.wait_reason ELSE found.reason END
    FROM found
    WHERE jobs.id = found.id AND found.old_state = 'running'
)
SELECT id, kind, old_state = 'running' AND state <> 'queued' AS has_ended
FROM found WHERE old_state IN ('running', state)
"""


class _Change(NamedTuple):
    """What an outcome changes in the job's row."""

    state: JobState
    pool: Pool | None = None
    """None leaves it."""
    delay: timedelta = timedelta(0)
    attempts: int = 0
    """Added to the row's."""
    error: str | None = None
    waits: bool = False
    """Whether it has to be admitted again; unless it needs a permit, it draws a new turn."""
    needs_permit: bool = False
    checkpoint: Mapping[str, object] | None = None
    needs_consent: bool = False
    reason: WaitReason | None = None


def settle_outcomes(raw: Raw, outcomes: Sequence[tuple[Lease, Outcome]]) -> Sequence[Any]:
    """Write the outcomes in one statement.

    Return the rows that are still ours, with `id`, `kind` and `has_ended`. Starts are given back
    where a job is queued again.
    """
    changes = [_change(outcome) for _, outcome in outcomes]
    columns: dict[str, Sequence[str | int | None]] = {
        "ids": [lease.job.id for lease, _ in outcomes],
        "requests": [lease.request for lease, _ in outcomes],
        "states": [change.state for change in changes],
        "pools": [change.pool for change in changes],
        "delays": [f"{change.delay // timedelta.resolution} microseconds" for change in changes],
        "attempts": [change.attempts for change in changes],
        "errors": [change.error for change in changes],
        "waits": [change.waits for change in changes],
        "needs_permit": [change.needs_permit for change in changes],
        "needs_consent": [change.needs_consent for change in changes],
        "reasons": [change.reason for change in changes],
        "checkpoints": [
            None if change.checkpoint is None else json.dumps(change.checkpoint)
            for change in changes
        ],
    }
    values = {name: array(column) for name, column in columns.items()}
    return ask(raw, _SETTLE, values).fetchall()


def ends_job(outcome: Outcome) -> bool:
    """Return whether a job with this outcome is not queued again."""
    return _change(outcome).state is not JobState.QUEUED


def _change(outcome: Outcome) -> _Change:
    match outcome:
        case RetryLater(delay, error, reason):
            return _Change(
                JobState.QUEUED, delay=delay, attempts=1, error=error, waits=True, reason=reason
            )
        case Stopped(error) | Rest(error=error, needs_consent=True):
            return _Change(JobState.CANCELLED, error=error, needs_consent=True)
        case Rest(delay, error, reason=reason):
            return _Change(JobState.QUEUED, delay=delay, error=error, waits=True, reason=reason)
        case WaitForPermit(checkpoint):
            return _Change(JobState.QUEUED, waits=True, needs_permit=True, checkpoint=checkpoint)
        case HandBack():
            return _Change(JobState.QUEUED)
        case Spill():
            return _Change(JobState.QUEUED, pool=Pool.BULK, waits=True)
        case Dead(error):
            return _Change(JobState.DEAD, error=error)
        case Done():
            return _Change(JobState.DONE)
        case Leave(why):
            raise ValueError(f"a lease that is left has no outcome to write: {why}")
