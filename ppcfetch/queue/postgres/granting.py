"""Grant or refuse a worker's requests for leases, in one atomic statement.

A worker has received messages for jobs 7 and 8, and asks for a lease on each. The statement locks
both rows and gives each request a *verdict*. Job 7 is queued and due, so its verdict is "granted",
and it becomes the worker's running job. Job 8 has a recent heartbeat from another worker, so its
verdict is "held", and its row stays unchanged.

The column `jobs.request` holds the random ID of a job's current lease. `jobs.starts` counts the
leases that have neither saved a step nor requeued the job, as after a crash. A *suspect* is a job
that may have crashed its workers; a worker accepts only one at a time.

Every job passes through this statement, so it is prepared, and runs directly on the driver.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ppcfetch.errors import WaitReason
from ppcfetch.infrastructure.database.driver import RawConnection, array, run_prepared
from ppcfetch.infrastructure.database.sql import fragment_text, verbatim_sql
from ppcfetch.pool import Pool
from ppcfetch.queue.job import Job, JobState
from ppcfetch.queue.lease import Lease, LeaseHolder, LeaseLimits, LeaseRefusal, RefusalReason
from ppcfetch.queue.ports import LeaseRequest
from ppcfetch.queue.postgres.crash_loops import CRASHES_OFTEN
from ppcfetch.queue.postgres.presence import SERVER_START_SQL

JOB_COLUMNS = (
    "id, kind, pool, subject, state, fence, starts, attempts, pages, task, checkpoint, error,"
    " wait_reason"
)
_COLUMNS = verbatim_sql(JOB_COLUMNS)
_QUALIFIED_COLUMNS = verbatim_sql(", ".join(f"jobs.{name}" for name in JOB_COLUMNS.split(", ")))

# The verdict on one lease request: one of `_GRANTING_VERDICTS`, or a key of `_REFUSALS`. The first
# matching rule applies.
_VERDICT_SQL = t"""CASE
    -- The response to this very request was lost, so repeat its result.
    WHEN jobs.request = requested.lease_id AND jobs.holder = %(consumer)s
        AND jobs.state IN ('running', 'dead')
    THEN CASE jobs.state WHEN 'running' THEN 'already granted' ELSE 'already exhausted' END
    -- The job has ended.
    WHEN jobs.state NOT IN ('queued', 'running') THEN 'settled'
    -- A job may run only once it is admitted, when its turn in the fair order has come.
    WHEN jobs.state = 'queued' AND NOT jobs.admitted THEN 'not due'
    WHEN jobs.pool <> %(pool)s THEN 'other pool'
    WHEN jobs.state = 'queued' AND jobs.due_at > clock_timestamp() THEN 'not due'
    -- The job's last heartbeat is recent, so its current lease is still valid.
    WHEN jobs.state = 'running'
        AND jobs.beat_at > clock_timestamp() - CAST(%(lease)s AS interval)
    THEN 'held'
    WHEN jobs.kind <> ALL(CAST(%(runnable_kinds)s AS text[])) THEN 'unknown kind'
    WHEN jobs.starts >= %(max_starts)s THEN 'exhausted'
    -- The job lost its last worker before saving a step, or has lost several workers lately.
    WHEN jobs.starts > 0 AND NOT %(accepts_suspects)s THEN 'suspect'
    WHEN NOT %(accepts_suspects)s AND {CRASHES_OFTEN} THEN 'suspect'
    ELSE 'granted'
END"""

# The consumer whose expired lease is taken over. A repeated request finds it in `recoveries`.
_PREVIOUS_HOLDER_SQL = t"""CASE
    WHEN jobs.request = requested.lease_id THEN (
        SELECT last_holder FROM recoveries WHERE job_id = jobs.id AND request = requested.lease_id
    )
    WHEN jobs.state = 'running' THEN jobs.holder
END"""

# A job of an unknown kind, perhaps from a newer release, waits for a minute. It is no longer
# admitted to the Redis stream, where it would displace a job that can run.
_POSTPONE_UNKNOWN_KINDS_SQL = t"""
UPDATE jobs SET state = 'queued', admitted = false,
    due_at = clock_timestamp() + interval '1 minute', wait_reason = NULL,
    error = format(
        'a worker did not know the kind %%s; a newer release or a custom worker may run it',
        jobs.kind)
FROM decided WHERE jobs.id = decided.id AND decided.verdict = 'unknown kind'
"""

# Makes each job running whose verdict is 'granted'. If 'exhausted' is among `applied_verdicts`
# too, a job with that verdict becomes dead.
_APPLY_VERDICTS_SQL = t"""
UPDATE jobs SET
    state = CASE decided.verdict WHEN 'granted' THEN 'running' ELSE 'dead' END,
    fence = jobs.fence + 1,  -- The number of leases that the job has had.
    starts = jobs.starts + CASE decided.verdict WHEN 'granted' THEN 1 ELSE 0 END,
    start_given_back = false,  -- A clean stop will take the start back, but only once.
    holder = %(consumer)s,
    request = decided.new_lease_id,
    -- With these three columns, other workers can detect our death; see `presence`.
    process_key = %(process_key)s,
    process_fence = jobs.fence + 1,  -- The lease to which `process_key` belongs.
    server_started_at = {SERVER_START_SQL},
    beat_at = clock_timestamp(),
    taken_at = CASE decided.verdict
        WHEN 'granted' THEN clock_timestamp() ELSE jobs.taken_at END,
    finished_at = CASE decided.verdict WHEN 'exhausted' THEN clock_timestamp() END,
    error = CASE decided.verdict
        WHEN 'exhausted' THEN format('started %%s times without storing anything', jobs.starts)
        ELSE jobs.error
    END
FROM decided
WHERE jobs.id = decided.id AND decided.verdict = ANY(CAST(%(applied_verdicts)s AS text[]))
RETURNING {_QUALIFIED_COLUMNS}, decided.verdict, decided.recovered_from, decided.crashes_often
"""

# Locks the requested jobs and applies the verdicts. Returns one row for each job that exists.
_TAKE_LEASES = fragment_text(t"""
WITH requested AS (
    -- Each job's ID, with the ID that the worker has chosen for the new lease.
    SELECT id, lease_id
    FROM unnest(CAST(%(ids)s AS bigint[]), CAST(%(lease_ids)s AS text[]))
        AS requested (id, lease_id)
), decided AS (
    -- Lock each job, and give its request a verdict. The three writes below act on the verdicts.
    SELECT {_QUALIFIED_COLUMNS}, requested.lease_id AS new_lease_id, jobs.taken_at,
        {CRASHES_OFTEN} AS crashes_often,
        {_PREVIOUS_HOLDER_SQL} AS recovered_from,
        {_VERDICT_SQL} AS verdict
    FROM jobs JOIN requested ON requested.id = jobs.id
    ORDER BY jobs.id
    FOR UPDATE OF jobs
), postponed AS (
    {_POSTPONE_UNKNOWN_KINDS_SQL}
), recovered AS (
    -- Log each takeover with its lease: a job that kills workers leaves no time to do it later.
    INSERT INTO recoveries (job_id, request, pool, last_holder)
    SELECT id, new_lease_id, pool, recovered_from FROM decided
    WHERE verdict = 'granted' AND recovered_from IS NOT NULL
    ON CONFLICT DO NOTHING
), updated AS (
    {_APPLY_VERDICTS_SQL}
)
-- Return the new row of each job in `updated`, and the old row of every other job. `taken_at`, when
-- the job was last leased, is reported only for the others.
SELECT {_COLUMNS}, verdict, recovered_from, crashes_often, NULL AS taken_at FROM updated
UNION ALL
SELECT {_COLUMNS}, verdict, recovered_from, crashes_often, taken_at FROM decided
WHERE verdict <> ALL(CAST(%(applied_verdicts)s AS text[]))
""").encode()

_GRANTING_VERDICTS = frozenset({"granted", "already granted"})
_REFUSALS = {
    "settled": RefusalReason.SETTLED,
    "other pool": RefusalReason.OTHER_POOL,
    "not due": RefusalReason.NOT_DUE,
    "held": RefusalReason.HELD,
    "unknown kind": RefusalReason.UNKNOWN_KIND,
    "suspect": RefusalReason.SUSPECT,
    "exhausted": RefusalReason.EXHAUSTED,
    "already exhausted": RefusalReason.EXHAUSTED,
}


@dataclass(frozen=True, slots=True)
class LeasingWorker:
    """The worker that requests leases, and its limits."""

    holder: LeaseHolder
    pool: Pool
    limits: LeaseLimits
    runnable_kinds: Collection[str]
    accepts_suspects: bool


type LeaseResults = dict[int, Lease | LeaseRefusal]
"""The lease or the refusal for each job ID."""


def take_leases(
    raw: RawConnection, lease_requests: Sequence[LeaseRequest], worker: LeasingWorker
) -> LeaseResults:
    """Grant or refuse each request. A job without starts left is refused, and stays unchanged."""
    lease_ids = {request.job_id: request.lease_id for request in lease_requests}
    rows = _decide(raw, lease_ids, worker, applied_verdicts=["granted"])
    return _results_by_job(rows, lease_ids, worker.holder)


def take_leases_or_mark_dead(
    raw: RawConnection, lease_requests: Sequence[LeaseRequest], worker: LeasingWorker
) -> tuple[LeaseResults, list[tuple[str, int]]]:
    """Like `take_leases`, but a job without starts left becomes dead.

    Also return the (kind, ID) of each such job. The caller must run the `ended` hooks of these jobs
    in the same transaction.
    """
    lease_ids = {request.job_id: request.lease_id for request in lease_requests}
    rows = _decide(raw, lease_ids, worker, applied_verdicts=["granted", "exhausted"])
    dead_jobs = [(row.kind, row.id) for row in rows if row.verdict == "exhausted"]
    return _results_by_job(rows, lease_ids, worker.holder), dead_jobs


def _decide(
    raw: RawConnection,
    lease_ids: Mapping[int, str],
    worker: LeasingWorker,
    *,
    applied_verdicts: Sequence[str],
) -> Sequence[Any]:
    """Run `_TAKE_LEASES`. A job becomes running or dead only with one of `applied_verdicts`."""
    parameters = {
        "ids": array(lease_ids.keys()),
        "lease_ids": array(lease_ids.values()),
        "consumer": worker.holder.consumer,
        "process_key": worker.holder.key,
        "pool": worker.pool.value,
        "lease": worker.limits.lease,
        "max_starts": worker.limits.max_starts,
        "runnable_kinds": array(worker.runnable_kinds),
        "accepts_suspects": worker.accepts_suspects,
        "applied_verdicts": array(applied_verdicts),
    }
    return run_prepared(raw, _TAKE_LEASES, parameters).fetchall()


def _results_by_job(
    rows: Sequence[Any], lease_ids: Mapping[int, str], holder: LeaseHolder
) -> LeaseResults:
    # A job that does not exist has no row, and so keeps this refusal.
    results: LeaseResults = {
        job_id: LeaseRefusal(job_id, RefusalReason.UNKNOWN) for job_id in lease_ids
    }
    for row in rows:
        if row.verdict in _GRANTING_VERDICTS:
            lease_id = lease_ids[row.id]
            results[row.id] = Lease(
                job_of(row), row.fence, holder, lease_id, row.recovered_from, row.crashes_often
            )
        else:
            results[row.id] = _refusal(row)
    return results


def _refusal(row: Any) -> LeaseRefusal:
    starts = 0
    if row.verdict == "suspect":
        starts = row.starts
    leased_at = 0.0
    if row.taken_at:
        leased_at = row.taken_at.timestamp()
    return LeaseRefusal(row.id, _REFUSALS[row.verdict], Pool(row.pool), starts, leased_at)


def job_of(row: Any) -> Job:
    """Return the job of a row with `JOB_COLUMNS`, from SQLAlchemy or from the driver."""
    return Job(
        id=row.id,
        kind=row.kind,
        pool=Pool(row.pool),
        subject=row.subject,
        state=JobState(row.state),
        fence=row.fence,
        starts=row.starts,
        attempts=row.attempts,
        pages=row.pages,
        task=row.task,
        checkpoint=row.checkpoint,
        error=row.error,
        wait_reason=WaitReason.of(row.wait_reason),
    )
