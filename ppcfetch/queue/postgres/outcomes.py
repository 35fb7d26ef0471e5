"""Write the outcomes of job runs, such as done or retry later, to the `jobs` table.

Suppose that one of a worker's jobs has finished, and another has failed with a timeout. One
statement marks the first as done, and requeues the second with a delay and one more failed attempt.
`PostgresJobs.settle` calls this module for each such batch.

The column `jobs.request` holds the ID of a job's current lease. A row changes only if that is still
the worker's lease, so a worker that has lost a job cannot overwrite it.
"""

import json
from collections.abc import Mapping, Sequence
from datetime import timedelta
from functools import partial
from typing import Any, NamedTuple

from ppcfetch.errors import WaitReason
from ppcfetch.infrastructure.database.driver import RawConnection, array, run_prepared
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.lease import Lease
from ppcfetch.queue.outcome import (
    Dead,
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

# Applies one `_RowChange` per job, and returns a row for each job whose outcome is stored.
_WRITE_OUTCOMES = b"""
WITH changes AS (
    -- Each parameter is an array with one element per job. `settle_outcomes` builds them.
    SELECT * FROM unnest(
        CAST(%(ids)s AS bigint[]),
        CAST(%(requests)s AS text[]),
        CAST(%(states)s AS text[]),
        CAST(%(pools)s AS text[]),
        CAST(%(delays)s AS interval[]),
        CAST(%(attempts)s AS integer[]),
        CAST(%(errors)s AS text[]),
        CAST(%(needs_admission)s AS boolean[]),
        CAST(%(needs_permit)s AS boolean[]),
        CAST(%(checkpoints)s AS jsonb[]),
        CAST(%(needs_consent)s AS boolean[]),
        CAST(%(reasons)s AS text[])
    ) AS changes (id, request, state, pool, delay, attempts, error, needs_admission, needs_permit,
        checkpoint, needs_consent, reason)
), leased AS (
    -- Lock the jobs that still have our lease ID.
    SELECT changes.*, jobs.kind, jobs.state AS old_state
    FROM jobs JOIN changes USING (id, request)
    ORDER BY jobs.id
    FOR UPDATE OF jobs
), updated AS (
    UPDATE jobs SET
        state = leased.state,
        pool = coalesce(leased.pool, jobs.pool),
        admitted = jobs.admitted AND NOT leased.needs_admission,
        needs_permit = leased.needs_permit,
        needs_consent = leased.needs_consent,
        checkpoint = coalesce(leased.checkpoint, jobs.checkpoint),
        due_at = CASE leased.state
            WHEN 'queued' THEN clock_timestamp() + leased.delay ELSE jobs.due_at END,
        finished_at = CASE WHEN leased.state <> 'queued' THEN clock_timestamp() END,
        attempts = jobs.attempts + leased.attempts,
        -- Taking the lease added one to `starts`, which must count only crashes and hangs. So
        -- subtract it from a requeued job, unless a stopping worker has already done so.
        starts = CASE WHEN leased.state = 'queued' AND NOT jobs.start_given_back
            THEN greatest(jobs.starts - 1, 0) ELSE jobs.starts END,
        start_given_back = jobs.start_given_back OR leased.state = 'queued',
        error = coalesce(leased.error, jobs.error),
        wait_reason = CASE WHEN leased.error IS NULL THEN jobs.wait_reason ELSE leased.reason END
    FROM leased
    WHERE jobs.id = leased.id AND leased.old_state = 'running'
)
SELECT id, kind, old_state = 'running' AND state <> 'queued' AS has_ended
FROM leased
WHERE old_state IN (
    'running',  -- This statement has written the outcome.
    state  -- An earlier try wrote the outcome, but its response was lost.
)
"""


class _RowChange(NamedTuple):
    """What an outcome changes in the job's row."""

    state: JobState
    pool: Pool | None = None
    """The new pool; None keeps the current pool."""
    delay: timedelta = timedelta(0)
    attempts: int = 0
    error: str | None = None
    needs_admission: bool = False
    """Whether the job must wait for its turn again before it is published to the workers."""
    needs_permit: bool = False
    """Whether the job waits for the rate limit, which lets it keep its queue position."""
    checkpoint: Mapping[str, object] | None = None
    needs_consent: bool = False
    """Whether the job stopped at its spending limit, so a user must agree to continue."""
    reason: WaitReason | None = None


def settle_outcomes(raw: RawConnection, outcomes: Sequence[tuple[Lease, Outcome]]) -> Sequence[Any]:
    """Write the outcomes in one statement; return a row for each job whose lease matched.

    Rows have `id`, `kind` and `has_ended`, which says whether this call ended the job.
    """
    changes = [_row_change(outcome) for _, outcome in outcomes]
    columns: dict[str, Sequence[str | int | None]] = {
        "ids": [lease.job.id for lease, _ in outcomes],
        "requests": [lease.lease_id for lease, _ in outcomes],
        "states": [change.state for change in changes],
        "pools": [change.pool for change in changes],
        "delays": [f"{change.delay // timedelta.resolution} microseconds" for change in changes],
        "attempts": [change.attempts for change in changes],
        "errors": [change.error for change in changes],
        "needs_admission": [change.needs_admission for change in changes],
        "needs_permit": [change.needs_permit for change in changes],
        "checkpoints": [_checkpoint_json(change) for change in changes],
        "needs_consent": [change.needs_consent for change in changes],
        "reasons": [change.reason for change in changes],
    }
    parameters = {name: array(column) for name, column in columns.items()}
    return run_prepared(raw, _WRITE_OUTCOMES, parameters).fetchall()


def _checkpoint_json(change: _RowChange) -> str | None:
    if change.checkpoint is None:
        return None
    return json.dumps(change.checkpoint)


def ends_job(outcome: Outcome) -> bool:
    """Return whether the outcome ends the job instead of requeuing it."""
    return _row_change(outcome).state is not JobState.QUEUED


def _row_change(outcome: Outcome) -> _RowChange:
    requeue = partial(_RowChange, JobState.QUEUED, needs_admission=True)
    match outcome:
        case RetryLater(delay, error, reason):
            return requeue(delay=delay, attempts=1, error=error, reason=reason)
        case Stopped(error) | Postpone(error=error, needs_consent=True):
            # Waiting would not help: the job may spend no more unless a user agrees.
            return _RowChange(JobState.CANCELLED, error=error, needs_consent=outcome.needs_consent)
        case Postpone(delay, error, reason=reason):
            return requeue(delay=delay, error=error, reason=reason)
        case WaitForPermit(checkpoint):
            return requeue(needs_permit=True, checkpoint=checkpoint)
        case HandBack():  # The worker stops, pauses or makes way for a suspect job.
            return requeue(needs_admission=False)  # The job keeps its place.
        case Spill():  # The job has run for long enough, and gives way to others.
            return requeue(pool=Pool.BULK)
        case Dead(error):
            return _RowChange(JobState.DEAD, error=error)
        case Done():
            return _RowChange(JobState.DONE)
        case Leave(reason):  # The lease is lost or a server is down, so nothing may be written.
            raise ValueError(f"a lease that is left has no outcome to write: {reason}")
