"""Find out what a check of a domain's ads is waiting for, so that the domain's page can say so.

A user looks up oak.example, and no ads arrive yet. The page explains why: for example, three jobs
are ahead in the queue, or the archive has failed and the check will be retried at 14:05.

A check runs as a job in one of two pools of workers, interactive or bulk. `lease` is how long a
worker may go without a heartbeat (`beat_at`) before it counts as gone.
"""

from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.archive.pace import read_pace
from ppcfetch.catalogue.views import WaitStatus
from ppcfetch.checks.billing.price import is_cancelled_midway
from ppcfetch.checks.lifecycle.check import Check, CheckReason, CheckState
from ppcfetch.checks.lifecycle.postgres.auto_pause import read_any_pause
from ppcfetch.checks.lifecycle.postgres.promotion import awaits_visit
from ppcfetch.checks.permits.forecast import read_forecast
from ppcfetch.errors import WaitReason
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool

_MAX_COUNTED_JOBS = 1000


def read_wait_status(
    connection: Connection, check: Check, now: datetime, lease: timedelta
) -> WaitStatus:
    """Return what a check waits for: a user's agreement, the rate limit, a retry or a worker."""
    if check.needs_consent or is_cancelled_midway(check, now):
        # The check has stopped. The page needs the pace to estimate how long continuing would take.
        pace = read_pace(connection, pool=Pool.INTERACTIVE)
        return WaitStatus(
            for_agreement=check.needs_consent, last_page_at=check.finished_at, pace=pace
        )
    if check.state is not CheckState.ACTIVE:
        return WaitStatus()

    job = _read_job_without_worker(connection, check, lease)
    if job is None:  # A worker has the job, so only the rate limit can delay it.
        forecast = None
        if check.job_id:
            forecast = read_forecast(connection, check.job_id)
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

    # The job is due, and waits for a free worker.
    load = _read_pool_load(connection, job.pool, lease)
    return replace(
        status,
        due_since=job.due_at,
        ahead=_count_jobs_ahead(connection, job),
        running=load.running_jobs,
        workers=load.live_workers,
        is_blocked=load.is_blocked,
        typical_duration=_read_median_check_duration(connection, job.pool),
        forecast=read_forecast(connection, job.id),
    )


def _read_job_without_worker(
    connection: Connection, check: Check, lease: timedelta
) -> Row[Any] | None:
    query = t"""
        SELECT id, pool, requester, admitted, turn, error, wait_reason,
            progressed_at AS last_page_at,
            -- A job whose worker is gone became due again when the lease expired.
            CASE state WHEN 'queued' THEN due_at ELSE beat_at + CAST({lease} AS interval) END
                AS due_at
        FROM jobs
        WHERE id = {check.job_id} AND (
            state = 'queued'
            OR (state = 'running' AND beat_at <= clock_timestamp() - CAST({lease} AS interval))
        )
    """
    return run_sql(connection, query).one_or_none()


def _read_pool_load(connection: Connection, pool: str, lease: timedelta) -> Row[Any]:
    """Return a pool's numbers of running jobs and live workers, and whether it is blocked."""
    query = t"""
        WITH running_jobs AS (
            SELECT holder AS worker FROM jobs
            WHERE pool = {pool} AND state = 'running'
                AND beat_at > clock_timestamp() - CAST({lease} AS interval)
        ), live_workers AS (
            SELECT consumer FROM workers
            WHERE consumer LIKE {pool} || '.%' AND expires_at > clock_timestamp()
            UNION
            -- A worker that has just started may not have registered yet.
            SELECT worker FROM running_jobs
        )
        SELECT (SELECT count(*) FROM running_jobs) AS running_jobs,
            (SELECT count(*) FROM live_workers) AS live_workers,
            EXISTS (
                -- These alarms mean that the pool cannot start jobs, even before anybody is told.
                SELECT FROM alarms
                WHERE name IN ('redis_away', 'stuck_' || {pool}) AND ended_at IS NULL
            ) AS is_blocked
    """
    return run_sql(connection, query).one()


def _read_median_check_duration(connection: Connection, pool: str) -> timedelta | None:
    query = t"""
        WITH recent_jobs AS (
            SELECT id, finished_at, pool FROM jobs
            WHERE state = 'done'
            ORDER BY finished_at DESC
            LIMIT 400  -- Bounds the cost if few of the jobs are checks.
        ), recent_checks AS (
            SELECT recent_jobs.finished_at - fetches.started_at AS duration
            FROM recent_jobs
            JOIN fetches ON fetches.job_id = recent_jobs.id
            WHERE recent_jobs.pool = {pool} AND fetches.started_at IS NOT NULL
            ORDER BY recent_jobs.finished_at DESC
            LIMIT 50
        )
        SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY duration) FROM recent_checks
    """
    duration: timedelta | None = run_sql(connection, query).scalar()
    return duration


def _count_jobs_ahead(connection: Connection, job: Row[Any]) -> int:
    """Count the queued jobs that workers will take before this one. The limits bound the cost.

    A few jobs at a time are *admitted*: released to the workers, who take them by due time. All
    other jobs come later, by `turn`, which is their place in the round-robin among requesters.
    """
    admitted_jobs = t"""
        SELECT id, due_at, state FROM jobs
        WHERE pool = {job.pool} AND state IN ('queued', 'running') AND admitted
        ORDER BY id
        LIMIT {_MAX_COUNTED_JOBS}
    """
    if job.admitted:
        query = t"""
            SELECT count(*) FROM ({admitted_jobs}) admitted_jobs
            WHERE state = 'queued' AND (due_at, id) < ({job.due_at}, {job.id})
        """
    else:
        query = t"""
            WITH admitted_jobs AS ({admitted_jobs}), earlier_turns AS (
                SELECT FROM jobs
                WHERE pool = {job.pool} AND state = 'queued' AND NOT admitted
                    AND (turn, id) < ({job.turn}, {job.id})
                    AND NOT needs_permit  -- Such a job waits for the rate limiter, not a worker.
                LIMIT {_MAX_COUNTED_JOBS}
            )
            SELECT count(*) + (SELECT count(*) FROM earlier_turns)
            FROM admitted_jobs
            WHERE state = 'queued'
        """
    return int(run_sql(connection, query).scalar_one())
