"""Find out what a check of a domain's ads is waiting for, so that the domain's page can say so.

A check runs as a job in one of two pools of workers, interactive or bulk. `lease` is how long a
worker may go without a heartbeat (`beat_at`) before it counts as gone.
"""

from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.pace import read_pace
from ppcfetch.catalogue.views import WaitStatus
from ppcfetch.checks.billing.price import is_cancelled_midway
from ppcfetch.checks.lifecycle.check import Check, CheckReason, CheckState
from ppcfetch.checks.lifecycle.postgres.auto_pause import read_any_pause
from ppcfetch.checks.lifecycle.postgres.promotion import awaits_visit
from ppcfetch.checks.permits.forecast import read_forecast
from ppcfetch.errors import WaitReason
from ppcfetch.pool import Pool

_MAX_COUNTED_JOBS = 1000

_SELECT_JOB_WITHOUT_WORKER = text("""
SELECT id, pool, requester, admitted, turn, error, wait_reason, progressed_at AS last_page_at,
    -- A job whose worker is gone became due again when the lease expired.
    CASE state WHEN 'queued' THEN due_at ELSE beat_at + CAST(:lease AS interval) END AS due_at
FROM jobs
WHERE id = :id AND (
    state = 'queued'
    OR (state = 'running' AND beat_at <= clock_timestamp() - CAST(:lease AS interval))
)
""")


def read_wait_status(
    connection: Connection, check: Check, now: datetime, lease: timedelta
) -> WaitStatus:
    """Return what a check waits for: a user's agreement, the rate limit, a retry or a worker."""
    if check.needs_consent or is_cancelled_midway(check, now):  # Its page estimates the rest.
        pace = read_pace(connection, pool=Pool.INTERACTIVE)
        return WaitStatus(
            for_agreement=check.needs_consent, last_page_at=check.finished_at, pace=pace
        )
    if check.state is not CheckState.ACTIVE:
        return WaitStatus()

    parameters = {"id": check.job_id, "lease": lease}
    job = connection.execute(_SELECT_JOB_WITHOUT_WORKER, parameters).one_or_none()
    if job is None:  # A worker has the job, so only the rate limit can delay it.
        forecast = read_forecast(connection, check.job_id) if check.job_id else None
        return WaitStatus(pace=read_pace(connection, pool=Pool.INTERACTIVE), forecast=forecast)

    pool = Pool(job.pool)
    # Automatic checks get only part of a provider's quota. A scheduled check stops being automatic
    # when a user gives it priority, which makes that user the job's requester.
    is_automatic = check.reason is CheckReason.SCHEDULE and job.requester.startswith("schedule")
    status = WaitStatus(
        error=job.error,
        pause=read_any_pause(connection, pool),
        pace=read_pace(connection, pool=pool, is_automatic=is_automatic),
        # Whether opening the domain's page may move the check to the interactive pool.
        awaits_visit=pool is Pool.BULK and awaits_visit(connection, check.id),
    )
    if job.due_at > now:  # The job was postponed, for example for a retry.
        reason = WaitReason.of(job.wait_reason)
        return replace(status, resumes_at=job.due_at, reason=reason, last_page_at=job.last_page_at)
    return _with_queue_status(connection, status, job, lease)


_SELECT_POOL_LOAD = text("""
WITH running_jobs AS (
    SELECT holder AS worker FROM jobs
    WHERE pool = :pool AND state = 'running'
        AND beat_at > clock_timestamp() - CAST(:lease AS interval)
), live_workers AS (
    SELECT consumer FROM workers
    WHERE consumer LIKE :pool || '.%' AND expires_at > clock_timestamp()
    UNION
    SELECT worker FROM running_jobs  -- One that has just started may not have registered yet.
)
SELECT (SELECT count(*) FROM running_jobs) AS running_jobs,
    (SELECT count(*) FROM live_workers) AS live_workers,
    EXISTS (
        -- These alarms mean that the pool cannot start jobs, even before anybody is notified.
        SELECT FROM alarms WHERE name IN ('redis_away', 'stuck_' || :pool) AND ended_at IS NULL
    ) AS is_blocked
""")

_SELECT_MEDIAN_CHECK_DURATION = text("""
WITH recent_jobs AS (
    SELECT id, finished_at, pool FROM jobs WHERE state = 'done'
    ORDER BY finished_at DESC LIMIT 400  -- Bounds the cost if few of the jobs are checks.
), recent_checks AS (
    SELECT recent_jobs.finished_at - checks.started_at AS duration
    FROM recent_jobs JOIN fetches checks ON checks.job_id = recent_jobs.id
    WHERE recent_jobs.pool = :pool AND checks.started_at IS NOT NULL
    ORDER BY recent_jobs.finished_at DESC LIMIT 50
)
SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY duration) FROM recent_checks
""")


def _with_queue_status(
    connection: Connection, status: WaitStatus, job: Row[Any], lease: timedelta
) -> WaitStatus:
    """Add a due job's position in the queue, and how busy the workers of its pool are."""
    load = connection.execute(_SELECT_POOL_LOAD, {"pool": job.pool, "lease": lease}).one()
    return replace(
        status,
        due_since=job.due_at,
        ahead=_count_jobs_ahead(connection, job),
        running=load.running_jobs,
        workers=load.live_workers,
        is_blocked=load.is_blocked,
        typical_duration=connection.scalar(_SELECT_MEDIAN_CHECK_DURATION, {"pool": job.pool}),
        forecast=read_forecast(connection, job.id),
    )


# A few jobs at a time are *admitted*: released to the workers, who take them by due time. All other
# jobs come later, by `turn`, which is their place in the round-robin among requesters.
_COUNT_AHEAD_OF_ADMITTED_JOB = text("""
SELECT count(*) FROM (
    SELECT id, due_at, state FROM jobs
    WHERE pool = :pool AND state IN ('queued', 'running') AND admitted ORDER BY id LIMIT :limit
) admitted_jobs
WHERE state = 'queued' AND (due_at, id) < (:due_at, :id)
""")
_COUNT_AHEAD_OF_UNADMITTED_JOB = text("""
WITH admitted_jobs AS (
    SELECT state FROM jobs
    WHERE pool = :pool AND state IN ('queued', 'running') AND admitted ORDER BY id LIMIT :limit
), earlier_turns AS (
    SELECT FROM jobs
    WHERE pool = :pool AND state = 'queued' AND NOT admitted AND (turn, id) < (:turn, :id)
        AND NOT needs_permit  -- Such a job waits for the rate limiter, not for a worker.
    LIMIT :limit
)
SELECT count(*) + (SELECT count(*) FROM earlier_turns) FROM admitted_jobs WHERE state = 'queued'
""")


def _count_jobs_ahead(connection: Connection, job: Row[Any]) -> int:
    key = {"pool": job.pool, "id": job.id, "limit": _MAX_COUNTED_JOBS}
    if job.admitted:
        count = connection.scalar(_COUNT_AHEAD_OF_ADMITTED_JOB, key | {"due_at": job.due_at})
    else:
        count = connection.scalar(_COUNT_AHEAD_OF_UNADMITTED_JOB, key | {"turn": job.turn})
    return int(count)
