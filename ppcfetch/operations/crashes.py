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

from sqlalchemy import Connection, text

from ppcfetch.operations.jobs import describe_kind
from ppcfetch.pool import Pool

_MIN_CRASH_FREE_LEASES = 20
"""The shortest crash-free period, in lease durations. A death is only recorded when the next worker
starts, which Kubernetes may delay by five minutes."""
_MIN_LISTED_JOBS = 10

# One row per pool in a crash loop. `runs` has a row per dead worker, and `earlier_death` is the
# pool's first death in the hour up to that worker's. HAVING looks for a worker that started after
# that death, and whose crash-free period (at least `:calm`) has not passed. For example, a worker
# that died after running for 10 minutes keeps the alarm on for 30 minutes.
_SELECT_CRASHING_POOLS = text("""
SELECT pool, count(*) AS deaths, min(died_at) AS first_at, max(died_at) AS last_at,
    (array_agg(process ORDER BY died_at DESC))[1] AS last_process
FROM (
    SELECT pool, process, started_at, died_at, min(died_at) OVER (
        PARTITION BY pool ORDER BY died_at RANGE interval '1 hour' PRECEDING
    ) AS earlier_death
    FROM worker_runs WHERE died_at > now() - interval '2 hours'
) runs
GROUP BY pool
HAVING bool_or(earlier_death <= started_at AND now() - died_at < least(
    greatest(3 * (died_at - started_at), CAST(:calm AS interval)), interval '1 hour'
))
ORDER BY pool
""")

# One row per active job with several recoveries in the last hour and no crash-free period since.
_SELECT_REPEATEDLY_RECOVERED_JOBS = text("""
SELECT id, kind, subject, times, (SELECT coalesce(max(threads), 0) FROM workers) AS most_threads
FROM (
    SELECT job_id AS id, count(*) AS times, min(recovered_at) AS first_at,
        max(recovered_at) AS last_at
    FROM recoveries
    WHERE pool = ANY(CAST(:pools AS text[])) AND recovered_at > now() - interval '1 hour'
    GROUP BY job_id HAVING count(*) > 1
) recovered JOIN jobs USING (id)
WHERE state IN ('queued', 'running') AND now() - last_at < greatest(
    3 * (last_at - first_at) / greatest(times - 1, 1), CAST(:calm AS interval)
)
ORDER BY times DESC, id
""")
_MIN_LOOP_RECOVERIES = 3
"""Two recoveries are not yet a loop: a deploy may also kill the old worker that took a job over."""


def describe_crash_loop(connection: Connection, lease: timedelta) -> str | None:
    """Return which workers keep dying and what to do about it; None if no worker does."""
    parameters = {"pools": list(map(str, Pool)), "calm": lease * _MIN_CRASH_FREE_LEASES}
    pools = connection.execute(_SELECT_CRASHING_POOLS, parameters).all()
    jobs = connection.execute(_SELECT_REPEATEDLY_RECOVERED_JOBS, parameters).all()
    if not pools and all(job.times < _MIN_LOOP_RECOVERIES for job in jobs):
        return None
    clauses = list(map(_describe_deaths, pools)) or ["jobs keep losing their workers"]
    clauses.append("look for crashes or a lack of memory in the workers' logs")
    if jobs:
        clauses.append(_describe_jobs(jobs))
    return "; ".join(clauses)


def _describe_deaths(pool: Any) -> str:
    return (
        f"workers of the pool {pool.pool} keep dying: {pool.deaths:,} since"
        f" {pool.first_at:%H:%M} UTC, the last at {pool.last_at:%H:%M}"
        f" ({pool.last_process.rpartition(' ')[0]})"  # Drops the trailing UUID.
    )


def _describe_jobs(jobs: Sequence[Any]) -> str:
    """List at least as many jobs as one worker runs, since its crash implicates them all."""
    listed_jobs = jobs[: max(_MIN_LISTED_JOBS, jobs[0].most_threads)]
    labels = [
        f"job {job.id} ({describe_kind(job.kind)} {job.subject}) {job.times:,} times"
        for job in listed_jobs
    ]
    if omitted := len(jobs) - len(listed_jobs):
        labels.append(f"and {omitted:,} more")
    return (
        f"recovered within an hour: {', '.join(labels)}; these may only have shared a worker, so"
        " stop a job (ppcfetch cancel JOB) only if its count alone keeps rising in ppcfetch status"
    )
