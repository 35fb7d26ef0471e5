"""Detect workers that keep crashing, for the `crash_loop` alarm and `ppcfetch doctor`.

A machine crash or a forced deploy kills many workers together, but none that started afterwards. So
a crash loop requires either the death of a worker that started after another death in its pool, or
a job that was recovered (taken over from a failed worker) three times.

A loop ends after a crash-free period of three times the dead worker's lifetime, or three times the
mean interval between the job's recoveries. That period is at least twenty lease durations and at
most an hour.
"""

from collections.abc import Sequence
from datetime import timedelta
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.operations.jobs import describe_kind
from ppcfetch.operations.worker_liveness import process_label
from ppcfetch.pool import Pool

_MIN_CRASH_FREE_LEASES = 20
"""The shortest crash-free period, in lease durations. A death is only recorded when the next worker
starts, which Kubernetes may delay by five minutes."""

# One row per pool in a crash loop.
_SELECT_CRASHING_POOLS = text("""
SELECT pool, count(*) AS deaths, min(died_at) AS first_at, max(died_at) AS last_at,
    (array_agg(process ORDER BY died_at DESC))[1] AS last_process
FROM (
    -- One row per dead worker, with the first death in its pool in the hour up to its own.
    SELECT pool, process, started_at, died_at, min(died_at) OVER (
        PARTITION BY pool ORDER BY died_at RANGE interval '1 hour' PRECEDING
    ) AS earlier_death
    FROM worker_runs WHERE died_at > now() - interval '2 hours'
) runs
GROUP BY pool
-- Some dead worker started after its earlier_death, and its crash-free period has not passed. For
-- example, a worker that died after running for 10 minutes keeps the alarm on for 30 minutes.
HAVING bool_or(earlier_death <= started_at AND now() - died_at < least(
    greatest(3 * (died_at - started_at), CAST(:min_crash_free AS interval)), interval '1 hour'
))
ORDER BY pool
""")

# One row per job that was recovered in the last hour, the most often recovered first.
_SELECT_RECOVERED_JOBS = text("""
SELECT id, kind, subject, times,
    -- The job is still active, and has had no crash-free period since its last recovery.
    state IN ('queued', 'running') AND now() - last_at < greatest(
        3 * (last_at - first_at) / greatest(times - 1, 1), CAST(:min_crash_free AS interval)
    ) AS is_current
FROM (
    SELECT job_id AS id, count(*) AS times, min(recovered_at) AS first_at,
        max(recovered_at) AS last_at
    FROM recoveries
    WHERE pool = ANY(CAST(:pools AS text[])) AND recovered_at > now() - interval '1 hour'
    GROUP BY job_id
) recovered JOIN jobs USING (id)
ORDER BY times DESC, id
""")
_MIN_LOOP_RECOVERIES = 3
"""Two recoveries are not yet a loop: a deploy may also kill the old worker that took a job over."""


def describe_crash_loop(connection: Connection, lease: timedelta) -> str | None:
    """Return which workers keep dying and what to do about it; None if no worker does."""
    parameters = {"pools": list(map(str, Pool)), "min_crash_free": lease * _MIN_CRASH_FREE_LEASES}
    pools = connection.execute(_SELECT_CRASHING_POOLS, parameters).all()
    jobs = connection.execute(_SELECT_RECOVERED_JOBS, parameters).all()
    if not pools and not any(_is_looping(job) for job in jobs):
        return None
    clauses = [_describe_deaths(pool) for pool in pools] or ["jobs keep losing their workers"]
    clauses.append("look for crashes or a lack of memory in the workers' logs")
    if suspect := _find_suspect(jobs):
        clauses.append(_describe_suspect(suspect))
    elif jobs:
        clauses.append("if one job stands out as the cause later, ppcfetch status will name it")
    return "; ".join(clauses)


def _describe_deaths(pool: Row[Any]) -> str:
    return (
        f"workers of the pool {pool.pool} keep dying: {pool.deaths:,} since"
        f" {pool.first_at:%H:%M} UTC, the last at {pool.last_at:%H:%M}"
        f" ({process_label(pool.last_process)})"
    )


def _is_looping(job: Row[Any]) -> bool:
    return bool(job.is_current and job.times >= _MIN_LOOP_RECOVERIES)


def _find_suspect(jobs: Sequence[Row[Any]]) -> Row[Any] | None:
    """Return the looping job that was recovered more often than every other, if there is one.

    A crash interrupts all jobs of a worker, so a tie proves nothing. Nor does a lead of two to one:
    the harmless jobs may simply have been taken over first. Finished jobs count in the comparison,
    so that cancelling the faulty job does not put the blame on the next.
    """
    if not jobs or not _is_looping(jobs[0]):
        return None
    leader, *others = jobs
    return leader if all(job.times < leader.times for job in others) else None


def _describe_suspect(job: Row[Any]) -> str:
    return (
        f"job {job.id} ({describe_kind(job.kind)} {job.subject}) has lost its worker"
        f" {job.times:,} times within an hour, more often than any other; if that count keeps"
        f" rising in ppcfetch status, stop the job: ppcfetch cancel {job.id}"
    )
