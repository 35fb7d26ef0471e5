"""Take, renew and end workers' leases on job rows, timed by the database clock.

A worker that receives job 7 takes a lease on its row, renews the lease with heartbeats while the
job runs, and finally *settles* the run by writing its outcome. If the worker dies instead, the
heartbeats stop, the lease expires, and another worker can lease job 7.

Three columns of `jobs` record this:

- `request` is the random ID of the current lease. Every write must match that ID.
- `beat_at` is the time of the last heartbeat.
- `starts` goes up with each lease, and is refunded when the worker requeues the job. So a job that
  keeps crashing workers runs out of starts, and becomes dead.

To avoid deadlocks, every transaction locks job rows in ID order, and related rows after them.
"""

from collections.abc import Collection, Mapping, Sequence
from datetime import timedelta
from string.templatelib import Template

from sqlalchemy import Connection, Engine

from ppcfetch.infrastructure.database.driver import borrow_raw, driver
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Lease, LeaseHolder, LeaseLimits, LeaseRefusal, RefusalReason
from ppcfetch.queue.outcome import Outcome
from ppcfetch.queue.ports import LeaseRequest
from ppcfetch.queue.postgres.granting import LeasingWorker, take_leases, take_leases_or_mark_dead
from ppcfetch.queue.postgres.kinds import HooksByKind, run_end_hooks
from ppcfetch.queue.postgres.outcomes import ends_job, settle_outcomes
from ppcfetch.queue.postgres.presence import SERVER_START_SQL


def read_leased_jobs(
    connection: Connection, job_ids: Collection[int], lease: timedelta
) -> frozenset[int]:
    """Return those of the IDs whose jobs are running, with a heartbeat within `lease`."""
    leased_ids = t"""
        SELECT id FROM jobs
        WHERE id = ANY(CAST({list(job_ids)} AS bigint[])) AND state = 'running'
            AND beat_at > clock_timestamp() - CAST({lease} AS interval)
    """
    return frozenset(run_sql(connection, leased_ids).scalars())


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
            results = take_leases(raw, lease_requests, worker)

        # The usual case needed no transaction. A job without starts left must become dead in one
        # transaction with the `ended` hook of its kind, so such jobs are requested again.
        exhausted = [
            request for request in lease_requests if _is_exhausted(results[request.job_id])
        ]
        if exhausted:
            with translate_db_errors(), self._engine.begin() as connection:
                with driver(connection) as raw:
                    second_results, dead_jobs = take_leases_or_mark_dead(raw, exhausted, worker)
                run_end_hooks(connection, dead_jobs, self._hooks)
            results.update(second_results)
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
            ended = [(row.kind, row.id) for row in rows if row.has_ended]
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
    renew = t"""
        WITH requested AS (
            SELECT * FROM {_lease_table(leases)}
        ), leased AS (
            -- The jobs that still have our lease ID, even if another transaction has locked them.
            -- If that is our own job saving a step, the step counts as a heartbeat. If it takes
            -- the job from us, our next heartbeat notices, and our writes fail until then.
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
    return frozenset(run_sql(connection, renew).scalars())


def _refund_starts(connection: Connection, leases: Sequence[Lease]) -> None:
    refund = t"""
        WITH unrefunded AS (
            SELECT jobs.id
            FROM jobs
            JOIN {_lease_table(leases)} USING (id, request)
            WHERE jobs.state = 'running' AND NOT jobs.start_given_back
            ORDER BY jobs.id
            FOR UPDATE OF jobs
        )
        UPDATE jobs SET starts = greatest(jobs.starts - 1, 0), start_given_back = true
        FROM unrefunded WHERE jobs.id = unrefunded.id
    """
    run_sql(connection, refund)


def _lease_table(leases: Sequence[Lease]) -> Template:
    job_ids = [lease.job.id for lease in leases]
    lease_ids = [lease.lease_id for lease in leases]
    return t"""
        unnest(CAST({job_ids} AS bigint[]), CAST({lease_ids} AS text[])) AS requested (id, request)
    """
