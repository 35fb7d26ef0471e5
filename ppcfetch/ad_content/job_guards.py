"""Keep the jobs that `request` queues free of duplicates, and within each user's limits.

If two users open shop.example at the same moment, only one job should download its previews. A job
is identified by its kind and its subject, here `previews` and `shop.example`.
"""

from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.checks.billing.user_limits import (
    ALLOWANCE_RESERVED,
    BudgetUsed,
    checks_left,
    require_allowance,
    require_outsiders_left,
)
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import plural
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.postgres.kinds import enqueue_jobs

MAX_JOBS_PER_USER = 10
"""How many active content jobs a user may have in each pool, interactive or bulk."""

IS_ACTIVE_JOB = t"state IN ('queued', 'running') AND kind <> 'walk'"
"""SQL for a queued or running content job.

Leaving out the jobs of checks, whose kind is 'walk', lets Postgres use a partial index on `jobs`.
"""


def user_requester(user_id: int) -> str:
    """Return the name under which a user's content jobs are queued, such as `previews:7`.

    The job queue serves requesters round-robin. The same user's checks have another requester, so
    content jobs and checks take turns.
    """
    return f"previews:{user_id}"


def enqueue_once(connection: Connection, job: NewJob) -> int:
    """Return the active job of this kind for the same subject; queue this one if there is none."""
    lock_subject(connection, job.kind, job.subject)
    job_id = find_active_job(connection, job.kind, job.subject)
    if job_id is None:
        [job_id] = enqueue_jobs(connection, [job])
    return job_id


def find_active_job(connection: Connection, kind: str, subject: str) -> int | None:
    """Return the ID of a queued or running job, if there is one."""
    active_job_query = t"""
        SELECT id FROM jobs WHERE kind = {kind} AND subject = {subject} AND {IS_ACTIVE_JOB}
    """
    job_id: int | None = run_sql(connection, active_job_query).scalar()
    return job_id


def lock_subject(connection: Connection, kind: str, subject: str) -> None:
    """Prevent duplicate jobs: lock from looking for an active job until a new one commits."""
    run_sql(connection, t"SELECT pg_advisory_xact_lock({_lock_key_sql(kind, subject)})")


def try_lock_subject(connection: Connection, kind: str, subject: str) -> bool:
    """Take the lock of `lock_subject` without waiting; return False if somebody else holds it."""
    try_lock = t"SELECT pg_try_advisory_xact_lock({_lock_key_sql(kind, subject)})"
    return bool(run_sql(connection, try_lock).scalar())


def _lock_key_sql(kind: str, subject: str) -> Template:
    return t"""
        hashtextextended('ppcfetch.' || CAST({kind} AS text) || ' ' || CAST({subject} AS text), 0)
    """


def enforce_job_limit(connection: Connection, user_id: int, pool: Pool = Pool.INTERACTIVE) -> None:
    """Raise NotAllowedNow if a user already has `MAX_JOBS_PER_USER` active jobs in the pool."""
    count_user_jobs = t"""
        SELECT count(*) FROM jobs
        WHERE pool = {pool} AND requester = {user_requester(user_id)}
            AND state IN ('queued', 'running')
    """
    job_count = run_sql(connection, count_user_jobs).scalar_one()
    if job_count >= MAX_JOBS_PER_USER:
        raise NotAllowedNow(
            plural(
                job_count,
                "{} of your requests is still being worked on. Please try again in a minute.",
                "{} of your requests are still being worked on. Please try again in a minute.",
            )
        )


def require_pages(connection: Connection, user_id: int, daily_limit: int | None) -> int | None:
    """Return the pages of a user's daily allowance that no job has reserved; None if unlimited.

    Raises: BudgetUsed if there are none.
    """
    require_outsiders_left(connection, user_id, daily_limit)
    require_allowance(connection, user_id, daily_limit)
    remaining = checks_left(connection, user_id, daily_limit)
    if remaining is None:
        return None
    # A job for details needs one page for each of its ads. The daily allowance has already been
    # charged for the pages read, and for at least one per job.
    count_reserved_pages = t"""
        SELECT coalesce(
            sum(jsonb_array_length(task -> 'creatives') - CAST(greatest(pages, 1) AS int)), 0
        )
        FROM jobs
        WHERE pool = 'bulk' AND requester = {user_requester(user_id)}
            AND state IN ('queued', 'running')
    """
    reserved: int = run_sql(connection, count_reserved_pages).scalar_one()
    if remaining <= reserved:
        raise BudgetUsed(ALLOWANCE_RESERVED)
    return remaining - reserved
