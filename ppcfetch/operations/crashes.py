"""Whether workers keep dying, for the alarm `crash_loop` and for `doctor`.

A crash of a whole machine, or a deploy that kills, ends many workers, but none that started
afterwards. So a loop needs the death of a worker that started after another death in its pool, or a
job that has lost three workers. A loop is over after a calm of three times the dead worker's life,
or the time between the job's recoveries, but at least twenty leases and at most an hour.
"""

from collections.abc import Sequence
from datetime import timedelta
from typing import Any

from sqlalchemy import Connection, text

from ppcfetch.operations.jobs import describe_kind
from ppcfetch.pool import Pool

_CALM_LEASES = 20
"""Kubernetes waits up to five minutes before each start, and only a start reveals a death."""
_MIN_LISTED = 10

_DYING_POOLS = text("""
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

_RECOVERED_OFTEN = text("""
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
_LOOPING_RECOVERIES = 3
"""A deploy that kills can cost a job two workers, if an old worker has taken the job over."""


def describe_crash_loop(connection: Connection, lease: timedelta) -> str | None:
    """Return which workers keep dying and what to do about it; None if no worker does."""
    values = {"pools": list(map(str, Pool)), "calm": lease * _CALM_LEASES}
    pools = connection.execute(_DYING_POOLS, values).all()
    jobs = connection.execute(_RECOVERED_OFTEN, values).all()
    if not pools and all(job.times < _LOOPING_RECOVERIES for job in jobs):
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
        f" ({pool.last_process.rpartition(' ')[0]})"
    )


def _describe_jobs(jobs: Sequence[Any]) -> str:
    """List at least one worker's jobs, since a crash raises the counts of all those jobs alike."""
    shown = jobs[: max(_MIN_LISTED, jobs[0].most_threads)]
    listed = [
        f"job {job.id} ({describe_kind(job.kind)} {job.subject}) {job.times:,} times"
        for job in shown
    ]
    if others := len(jobs) - len(shown):
        listed.append(f"and {others:,} more")
    return (
        f"recovered within an hour: {', '.join(listed)}; these may only have shared a worker, so"
        " stop a job (ppcfetch cancel JOB) only if its count alone keeps rising in ppcfetch status"
    )
