"""Take, renew and end workers' leases on job rows, timed by the database clock.

A lease's random ID is stored in `jobs.request`, and every write must match that ID. `jobs.beat_at`
is its last heartbeat. Each lease also counts a *start*, which is refunded when the worker requeues
the job, so a job that keeps crashing workers runs out of starts and becomes dead.

To avoid deadlocks, every transaction locks job rows in ID order, and related rows after them.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Engine

from ppcfetch.errors import WaitReason
from ppcfetch.infrastructure.database.driver import (
    RawConnection,
    array,
    borrow_raw,
    driver,
    run_prepared,
)
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import fragment_text, run_sql
from ppcfetch.pool import Pool
from ppcfetch.queue.job import Job, JobState
from ppcfetch.queue.lease import Lease, LeaseHolder, LeaseLimits, LeaseRefusal, RefusalReason
from ppcfetch.queue.outcome import Outcome
from ppcfetch.queue.ports import LeaseRequest
from ppcfetch.queue.postgres.crash_loops import CRASHES_OFTEN
from ppcfetch.queue.postgres.kinds import HooksByKind, run_end_hooks
from ppcfetch.queue.postgres.outcomes import ends_job, settle_outcomes
from ppcfetch.queue.postgres.presence import SERVER_START_SQL

JOB_COLUMNS = (
    "id, kind, pool, subject, state, fence, starts, attempts, pages, task, checkpoint, error,"
    " wait_reason"
)
"""The columns that `job_of` needs."""
_QUALIFIED_COLUMNS = ", ".join(f"jobs.{name}" for name in JOB_COLUMNS.split(", "))

# The verdict on one lease request: one of `_GRANTING_VERDICTS`, or a key of `_REFUSALS`. The first
# matching rule applies. Only admitted jobs, whose turn in the fair order has come, may run.
_VERDICT_SQL = f"""CASE
    -- The response to this very request was lost, so repeat its result.
    WHEN jobs.request = requested.request AND jobs.holder = %(consumer)s
        AND jobs.state IN ('running', 'dead')
    THEN CASE jobs.state WHEN 'running' THEN 'already granted' ELSE 'already exhausted' END
    WHEN jobs.state NOT IN ('queued', 'running') THEN 'settled'
    WHEN jobs.state = 'queued' AND NOT jobs.admitted THEN 'not due'
    WHEN jobs.pool <> %(pool)s THEN 'other pool'
    WHEN jobs.state = 'queued' AND jobs.due_at > clock_timestamp() THEN 'not due'
    WHEN jobs.state = 'running'
        AND jobs.beat_at > clock_timestamp() - CAST(%(lease)s AS interval)
    THEN 'held'
    WHEN jobs.kind <> ALL(CAST(%(runnable_kinds)s AS text[])) THEN 'unknown kind'
    WHEN jobs.starts >= %(max_starts)s THEN 'exhausted'
    -- A suspect is a job that may have crashed its workers.
    WHEN jobs.starts > 0 AND NOT %(accepts_suspects)s THEN 'suspect'
    WHEN NOT %(accepts_suspects)s AND {fragment_text(CRASHES_OFTEN)} THEN 'suspect'
    ELSE 'granted'
END"""

# The consumer whose expired lease is taken over. A repeated request finds it in `recoveries`.
_PREVIOUS_HOLDER_SQL = """CASE
    WHEN jobs.request = requested.request THEN (
        SELECT last_holder FROM recoveries WHERE job_id = jobs.id AND request = requested.request
    )
    WHEN jobs.state = 'running' THEN jobs.holder
END"""

# Locks the requested jobs and applies the verdicts. Returns one row for each job that exists.
_TAKE_LEASES = f"""
WITH requested AS (
    SELECT id, request
    FROM unnest(CAST(%(ids)s AS bigint[]), CAST(%(requests)s AS text[])) AS requested (id, request)
), decided AS (
    SELECT {_QUALIFIED_COLUMNS}, requested.request AS new_request, jobs.taken_at,
        {fragment_text(CRASHES_OFTEN)} AS crashes_often,
        {_PREVIOUS_HOLDER_SQL} AS recovered_from,
        {_VERDICT_SQL} AS verdict
    FROM jobs JOIN requested ON requested.id = jobs.id
    ORDER BY jobs.id
    FOR UPDATE OF jobs
), postponed AS (
    -- A job of an unknown kind, perhaps from a newer release, waits for a minute. It is no longer
    -- admitted to the Redis stream, where it would displace a job that can run.
    UPDATE jobs SET state = 'queued', admitted = false,
        due_at = clock_timestamp() + interval '1 minute', wait_reason = NULL,
        error = format(
            'a worker did not know the kind %%s; a newer release or a custom worker may run it',
            jobs.kind)
    FROM decided WHERE jobs.id = decided.id AND decided.verdict = 'unknown kind'
), recovered AS (
    -- Log each takeover with its lease: a job that kills workers leaves no time to do it later.
    INSERT INTO recoveries (job_id, request, pool, last_holder)
    SELECT id, new_request, pool, recovered_from FROM decided
    WHERE verdict = 'granted' AND recovered_from IS NOT NULL
    ON CONFLICT DO NOTHING
), updated AS (
    -- Store the granted leases and, if the caller asks for it, mark exhausted jobs as dead.
    UPDATE jobs SET
        state = CASE decided.verdict WHEN 'granted' THEN 'running' ELSE 'dead' END,
        fence = jobs.fence + 1,  -- The number of leases that the job has had.
        starts = jobs.starts + CASE decided.verdict WHEN 'granted' THEN 1 ELSE 0 END,
        start_given_back = false,
        holder = %(consumer)s,
        request = decided.new_request,
        -- These three columns let other workers detect the death of this one.
        process_key = %(process_key)s,
        process_fence = jobs.fence + 1,
        server_started_at = {fragment_text(SERVER_START_SQL)},
        beat_at = clock_timestamp(),
        taken_at = CASE decided.verdict
            WHEN 'granted' THEN clock_timestamp() ELSE jobs.taken_at END,
        finished_at = CASE decided.verdict WHEN 'exhausted' THEN clock_timestamp() END,
        error = CASE decided.verdict
            WHEN 'exhausted' THEN format('started %%s times without storing anything', jobs.starts)
            ELSE jobs.error
        END
    FROM decided
    WHERE jobs.id = decided.id AND decided.verdict = ANY(CAST(%(stored_verdicts)s AS text[]))
    RETURNING {_QUALIFIED_COLUMNS}, decided.verdict, decided.recovered_from, decided.crashes_often
)
SELECT {JOB_COLUMNS}, verdict, recovered_from, crashes_often, NULL AS taken_at FROM updated
UNION ALL
SELECT {JOB_COLUMNS}, verdict, recovered_from, crashes_often, taken_at FROM decided
WHERE verdict <> ALL(CAST(%(stored_verdicts)s AS text[]))
""".encode()  # noqa: S608 -- column names of our own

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


@dataclass(frozen=True, slots=True)
class LeaseResults:
    """The lease or refusal for each job ID, and the (kind, ID) of each job that became dead."""

    by_job: dict[int, Lease | LeaseRefusal]
    died: Sequence[tuple[str, int]]


def take_leases(
    raw: RawConnection,
    lease_requests: Sequence[LeaseRequest],
    worker: LeasingWorker,
    *,
    marks_dead: bool = False,
) -> LeaseResults:
    """Grant or refuse each lease request in one statement; see `Jobs.take_lease`.

    A job without starts left is always refused, but becomes dead only if `marks_dead` is true. The
    caller then needs a transaction, in which to run the `ended` hook of the job's kind.
    """
    lease_ids = {request.job_id: request.lease_id for request in lease_requests}
    parameters = {
        "ids": array(lease_ids),
        "requests": array(lease_ids.values()),
        "consumer": worker.holder.consumer,
        "process_key": worker.holder.key,
        "pool": worker.pool.value,
        "lease": worker.limits.lease,
        "max_starts": worker.limits.max_starts,
        "runnable_kinds": array(worker.runnable_kinds),
        "accepts_suspects": worker.accepts_suspects,
        "stored_verdicts": "{granted,exhausted}" if marks_dead else "{granted}",
    }
    rows = run_prepared(raw, _TAKE_LEASES, parameters).fetchall()
    results: dict[int, Lease | LeaseRefusal] = {
        job_id: LeaseRefusal(job_id, RefusalReason.UNKNOWN) for job_id in lease_ids
    }
    for row in rows:  # A job that does not exist has no row.
        results[row.id] = _lease_or_refusal(row, worker.holder, lease_ids[row.id])
    died = [(row.kind, row.id) for row in rows if marks_dead and row.verdict == "exhausted"]
    return LeaseResults(results, died)


def _lease_or_refusal(row: Any, holder: LeaseHolder, lease_id: str) -> Lease | LeaseRefusal:
    if row.verdict in _GRANTING_VERDICTS:
        job = job_of(row)
        return Lease(job, row.fence, holder, lease_id, row.recovered_from, row.crashes_often)
    starts = row.starts if row.verdict == "suspect" else 0
    leased_at = row.taken_at.timestamp() if row.taken_at else 0.0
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


def read_leased_jobs(
    connection: Connection, job_ids: Collection[int], lease: timedelta
) -> frozenset[int]:
    """Return those of the IDs whose jobs are running, with a heartbeat within `lease`."""
    query = t"""
        SELECT id FROM jobs
        WHERE id = ANY(CAST({list(job_ids)} AS bigint[])) AND state = 'running'
            AND beat_at > clock_timestamp() - CAST({lease} AS interval)
    """
    return frozenset(run_sql(connection, query).scalars())


class PostgresJobs:
    """The port `ppcfetch.queue.ports.Jobs` on PostgreSQL."""

    def __init__(
        self,
        engine: Engine,
        limits: LeaseLimits,
        kinds: HooksByKind,
        *,
        runnable_kinds: Collection[str],
    ) -> None:
        self._engine = engine
        self._limits = limits
        self._hooks = kinds
        self._runnable_kinds = runnable_kinds

    def take_lease(
        self,
        lease_requests: Sequence[LeaseRequest],
        *,
        holder: LeaseHolder,
        pool: Pool,
        accepts_suspects: bool = False,
    ) -> Mapping[int, Lease | LeaseRefusal]:
        """Return a lease or refusal for each job ID; jobs with no starts left become dead."""
        if not lease_requests:
            return {}
        worker = LeasingWorker(holder, pool, self._limits, self._runnable_kinds, accepts_suspects)
        with translate_db_errors(), borrow_raw(self._engine) as raw:
            results = take_leases(raw, lease_requests, worker).by_job
        # Marking a job dead needs a transaction for its hook, so such jobs get a second call.
        exhausted = [
            request for request in lease_requests if _is_exhausted(results[request.job_id])
        ]
        if exhausted:
            with translate_db_errors(), self._engine.begin() as connection:
                with driver(connection) as raw:
                    final = take_leases(raw, exhausted, worker, marks_dead=True)
                run_end_hooks(connection, final.died, self._hooks)
            results |= final.by_job
        return results

    def renew_leases(self, leases: Sequence[Lease]) -> frozenset[int]:
        """Renew all leases in one statement; return the IDs of the jobs still held."""
        if not leases:
            return frozenset()
        with translate_db_errors(), self._engine.begin() as connection:
            return _renew_leases(connection, leases)

    def refund_starts(self, leases: Sequence[Lease]) -> None:
        """Refund the start of each lease. Repeated calls refund nothing more."""
        if not leases:
            return
        with translate_db_errors(), self._engine.begin() as connection:
            _refund_starts(connection, leases)

    def settle(self, outcomes: Sequence[tuple[Lease, Outcome]]) -> frozenset[int]:
        """Write the outcomes; return the IDs of the jobs written now or by an earlier try."""
        if not outcomes:
            return frozenset()
        # Without hooks to run, a single statement needs no transaction.
        if not any(self._needs_end_hook(lease, outcome) for lease, outcome in outcomes):
            with translate_db_errors(), borrow_raw(self._engine) as raw:
                return frozenset(row.id for row in settle_outcomes(raw, outcomes))
        with translate_db_errors(), self._engine.begin() as connection:
            with driver(connection) as raw:
                rows = settle_outcomes(raw, outcomes)
            ended = ((row.kind, row.id) for row in rows if row.has_ended)
            run_end_hooks(connection, ended, self._hooks)
        return frozenset(row.id for row in rows)

    def actively_held(self, job_ids: Collection[int]) -> frozenset[int]:
        """Return the IDs of the jobs that are running under an unexpired lease."""
        if not job_ids:
            return frozenset()
        with translate_db_errors(), self._engine.begin() as connection:
            return read_leased_jobs(connection, job_ids, self._limits.lease)

    def _needs_end_hook(self, lease: Lease, outcome: Outcome) -> bool:
        return lease.job.kind in self._hooks and ends_job(outcome)


def _is_exhausted(result: Lease | LeaseRefusal) -> bool:
    return isinstance(result, LeaseRefusal) and result.reason is RefusalReason.EXHAUSTED


def _renew_leases(connection: Connection, leases: Sequence[Lease]) -> frozenset[int]:
    """Record a heartbeat, and return the IDs of the jobs that are still leased."""
    query = t"""
        WITH requested AS (
            SELECT * FROM {_requested_sql(leases)}
        ), leased AS (
            -- A locked row counts as leased. Either the lock is our own page write, which counts as
            -- a heartbeat, or the next heartbeat detects the loss. Until then, the lost lease
            -- cannot write.
            SELECT jobs.id FROM jobs JOIN requested USING (id, request) WHERE jobs.state = 'running'
        ), unlocked AS (
            -- Skip locked rows, so that one stuck transaction cannot block all leases of a worker.
            SELECT jobs.id FROM jobs JOIN requested USING (id, request)
            WHERE jobs.state = 'running'
            ORDER BY jobs.id
            FOR UPDATE OF jobs SKIP LOCKED
        ), renewed AS (
            UPDATE jobs SET beat_at = clock_timestamp(),
                server_started_at = {SERVER_START_SQL}
            FROM unlocked WHERE jobs.id = unlocked.id
        )
        SELECT id FROM leased
    """
    return frozenset(run_sql(connection, query).scalars())


def _refund_starts(connection: Connection, leases: Sequence[Lease]) -> None:
    query = t"""
        WITH unrefunded AS (
            SELECT jobs.id
            FROM jobs
            JOIN {_requested_sql(leases)} USING (id, request)
            WHERE jobs.state = 'running' AND NOT jobs.start_given_back
            ORDER BY jobs.id
            FOR UPDATE OF jobs
        )
        UPDATE jobs SET starts = greatest(jobs.starts - 1, 0), start_given_back = true
        FROM unrefunded WHERE jobs.id = unrefunded.id
    """
    run_sql(connection, query)


def _requested_sql(leases: Sequence[Lease]) -> Template:
    """Return the table `requested`, with the job ID and lease ID of each lease."""
    job_ids = [lease.job.id for lease in leases]
    lease_ids = [lease.lease_id for lease in leases]
    return t"""
        unnest(CAST({job_ids} AS bigint[]), CAST({lease_ids} AS text[])) AS requested (id, request)
    """
