"""Detect workers that keep crashing, for the `crash_loop` alarm and `ppcfetch doctor`.

Suppose that one job makes its worker run out of memory. Another worker *recovers* the job (takes it
over) and dies as well. The operator should learn of this loop, and which job to cancel.

A machine crash or a forced deploy also kills many workers, but none that started afterwards. So
only two things count as a loop:

- A worker died that had started after another death in its pool.
- One job was recovered three times within an hour.

A loop ends after a *crash-free period*. That is three times the dead worker's lifetime, or three
times the mean interval between the job's recoveries, but at least twenty lease durations and at
most an hour. For example, a worker that died after 10 minutes keeps the alarm on for 30 minutes.
"""

from collections.abc import Sequence
from datetime import timedelta
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.operations.jobs import describe_kind
from ppcfetch.operations.worker_liveness import process_label
from ppcfetch.pool import Pool

_CRASH_FREE_FACTOR = 3
_MIN_CRASH_FREE_LEASES = 20
"""The shortest crash-free period, in lease durations. A death is only recorded when the next worker
starts, which Kubernetes may delay by five minutes."""
_MIN_LOOP_RECOVERIES = 3
"""Two recoveries are not yet a loop: a deploy may also kill the old worker that took a job over."""


def describe_crash_loop(connection: Connection, lease: timedelta) -> str | None:
    """Return which workers keep dying and what to do about it; None if no worker does."""
    min_crash_free = lease * _MIN_CRASH_FREE_LEASES
    pools = _read_crashing_pools(connection, min_crash_free)
    jobs = _read_recovered_jobs(connection, min_crash_free)
    if not pools and not any(_is_looping(job) for job in jobs):
        return None

    if pools:
        clauses = [_describe_deaths(pool) for pool in pools]
    else:
        clauses = ["jobs keep losing their workers"]
    clauses.append("look for crashes or a lack of memory in the workers' logs")
    if suspect := _find_suspect(jobs):
        clauses.append(_describe_suspect(suspect))
    elif jobs:
        clauses.append("if one job stands out as the cause later, ppcfetch status will name it")
    return "; ".join(clauses)


def _read_crashing_pools(connection: Connection, min_crash_free: timedelta) -> Sequence[Row[Any]]:
    """Return one row per pool in a crash loop, which sums up its deaths of the last two hours."""
    dead_workers = t"""
        SELECT pool, process, started_at, died_at,
            -- Look back an hour from this death, and take the earliest death in the same pool.
            min(died_at) OVER (
                PARTITION BY pool ORDER BY died_at RANGE interval '1 hour' PRECEDING
            ) AS earlier_death
        FROM worker_runs
        WHERE died_at > now() - interval '2 hours'
    """
    started_after_a_death = t"earlier_death <= started_at"
    crash_free_period = t"""
        least(
            greatest(
                {_CRASH_FREE_FACTOR:literal} * (died_at - started_at),
                CAST({min_crash_free} AS interval)
            ),
            interval '1 hour'
        )
    """
    crashing_pools_query = t"""
        SELECT pool, count(*) AS deaths, min(died_at) AS first_at, max(died_at) AS last_at,
            (array_agg(process ORDER BY died_at DESC))[1] AS last_process
        FROM ({dead_workers}) dead_workers
        GROUP BY pool
        -- One such worker is enough.
        HAVING bool_or({started_after_a_death} AND now() - died_at < {crash_free_period})
        ORDER BY pool
    """
    return run_sql(connection, crashing_pools_query).all()


def _read_recovered_jobs(connection: Connection, min_crash_free: timedelta) -> Sequence[Row[Any]]:
    """Return one row per job that was recovered in the last hour, most often recovered first."""
    pools = [str(pool) for pool in Pool]
    crash_free_period = t"""
        greatest(
            {_CRASH_FREE_FACTOR:literal} * (last_at - first_at) / greatest(recovery_count - 1, 1),
            CAST({min_crash_free} AS interval)
        )
    """
    recovered_jobs_query = t"""
        SELECT id, kind, subject, recovery_count,
            -- The job has not ended, and its crash-free period is not yet over.
            state IN ('queued', 'running') AND now() - last_at < {crash_free_period} AS is_current
        FROM (
            SELECT job_id AS id, count(*) AS recovery_count, min(recovered_at) AS first_at,
                max(recovered_at) AS last_at
            FROM recoveries
            WHERE pool = ANY(CAST({pools} AS text[])) AND recovered_at > now() - interval '1 hour'
            GROUP BY job_id
        ) recovered
        JOIN jobs USING (id)
        ORDER BY recovery_count DESC, id
    """
    return run_sql(connection, recovered_jobs_query).all()


def _describe_deaths(pool: Row[Any]) -> str:
    return (
        f"workers of the pool {pool.pool} keep dying: {pool.deaths:,} since"
        f" {pool.first_at:%H:%M} UTC, the last at {pool.last_at:%H:%M}"
        f" ({process_label(pool.last_process)})"
    )


def _is_looping(job: Row[Any]) -> bool:
    return bool(job.is_current and job.recovery_count >= _MIN_LOOP_RECOVERIES)


def _find_suspect(jobs: Sequence[Row[Any]]) -> Row[Any] | None:
    """Return the looping job that was recovered more often than every other, if there is one.

    Finished jobs count in the comparison, so that cancelling the faulty job does not put the blame
    on the next.
    """
    if not jobs:
        return None
    leader, *others = jobs
    if not _is_looping(leader):
        # A job that leads by two recoveries to one may be harmless, and have been taken over first.
        return None
    if any(job.recovery_count >= leader.recovery_count for job in others):
        return None  # A crash interrupts all jobs of a worker, so a tie proves nothing either.
    return leader


def _describe_suspect(job: Row[Any]) -> str:
    return (
        f"job {job.id} ({describe_kind(job.kind)} {job.subject}) has lost its worker"
        f" {job.recovery_count:,} times within an hour, more often than any other; if that count"
        f" keeps rising in ppcfetch status, stop the job: ppcfetch cancel {job.id}"
    )
