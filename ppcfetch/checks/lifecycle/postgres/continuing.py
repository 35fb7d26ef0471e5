"""Continue a check that stopped at its ceiling (its spending limit), or was cancelled.

Say a check of a large shop has stopped after 20 pages, and Ada presses *Read all*. A new job then
resumes at page 21, from the old job's *checkpoint*. That holds a *cursor*, the archive's link to
the next page; if the cursor has expired, the job restarts from the first page. The check keeps its
ID, so the ads found so far still count.

A short check (newest ads only) of a domain that has never had a complete check is *widened* to a
full check. Only a person can continue a cancelled check. Watches, lists and imports start a new
one.
"""

from datetime import timedelta
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.checks.billing.allowance import PAYER_LIMIT_CODES
from ppcfetch.checks.billing.handover import record_resumption
from ppcfetch.checks.billing.steps import Extension
from ppcfetch.checks.lifecycle.check import (
    CHECK_JOB,
    Check,
    CheckState,
    CheckTask,
    recently_stopped_sql,
)
from ppcfetch.checks.lifecycle.postgres.ends import stop_check
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.postgres.kinds import enqueue_jobs

# The keys of a stopped job's task that its successor keeps. Absent keys are left out.
_INHERITED_TASK_SQL = t"""
    jsonb_strip_nulls(jsonb_build_object(
        -- These two say which pages are charged to which user; see `billing.handover`.
        'handover', task -> 'handover',
        'resumed', task -> 'resumed',
        -- The lists and schedules that want the check are kept only if all have withdrawn. Without
        -- the key, the one that queued the check would be assumed to want it again.
        'wanted_by', CASE WHEN task -> 'wanted_by' = '[]' THEN task -> 'wanted_by' END
    ))
"""


def is_recently_stopped(connection: Connection, check_id: int, window: timedelta) -> bool:
    """Return whether a check stopped within `window`, and is reused instead of a new one."""
    query = t"""
        SELECT EXISTS (SELECT FROM ({recently_stopped_sql(window)}) stopped WHERE id = {check_id})
    """
    return bool(run_sql(connection, query).scalar())


def continue_check(
    connection: Connection, check: Check, extension: Extension, *, pool: Pool, requester: str
) -> bool:
    """Reactivate a stopped check with a new job; return False if it cannot be continued."""
    # Adding a check takes a shared lock on this row, so none is added until the transaction ends.
    run_sql(connection, t"SELECT FROM domains WHERE domain = {check.domain.name} FOR UPDATE")

    old_job = _read_stopped_job(connection, check)
    if old_job is None:
        return False

    inherited_task = old_job.inherited_task
    if check.state is CheckState.CANCELLED:
        # Those who wanted the check have withdrawn or were dismissed. Forget them, so that the cost
        # cannot pass to one of them later.
        run_sql(connection, t"DELETE FROM followers WHERE fetch_id = {check.id}")
        inherited_task = inherited_task | {"wanted_by": []}

    is_widened = old_job.is_first and check.began_short
    reactivate_check = t"""
        UPDATE fetches SET
            state = 'active',
            job_id = nextval('jobs_id_seq'),
            -- Forget that the check has stopped,
            needs_consent = false, finished_at = NULL, error = NULL,
            -- and whether it was delayed, missed running ads or met an early end of the listing.
            as_of = NULL, has_recent_gap = false, broke_off = false,
            -- A domain's first check reads all ads, so it no longer puts off a full check.
            kind = CASE WHEN {is_widened} THEN 'full' ELSE kind END,
            until = CASE WHEN {is_widened} THEN NULL ELSE until END,
            postpones_full = postpones_full AND NOT {old_job.is_first}
        WHERE id = {check.id}
        RETURNING job_id
    """
    job_id: int = run_sql(connection, reactivate_check).scalar_one()

    checkpoint = old_job.checkpoint
    if is_widened:
        checkpoint = _widen_checkpoint(checkpoint)
    if "cursor" in checkpoint:
        checkpoint = checkpoint | {"is_old": True}  # The cursor may have expired.

    max_pages = _extend_limit(old_job.pages, extension.pages)
    task = CheckTask(check.id, check.domain, max_pages=max_pages)
    job = NewJob(
        kind=CHECK_JOB,
        task=task.to_json() | inherited_task,
        subject=check.domain.name,
        requester=requester,
        pool=pool,
        checkpoint=checkpoint,
        id=job_id,
        max_searches=_extend_limit(old_job.searches, extension.searches),
    )
    enqueue_jobs(connection, [job])

    # The new job counts on from the old one. Otherwise its first searches would seem to be within
    # the default ceiling, and would escape the allowance for searches beyond it.
    inherit_counts = t"""
        UPDATE jobs SET pages = {old_job.pages}, searches = {old_job.searches} WHERE id = {job_id}
    """
    run_sql(connection, inherit_counts)
    return True


def _read_stopped_job(connection: Connection, check: Check) -> Row[Any] | None:
    """Return what a new job inherits; None unless the check is stopped, and its domain's latest."""
    # A cancelled check is continued only if it was already cancelled when the caller read it. So
    # the schedule does not revive a check that a user has cancelled since the schedule chose it.
    expects_cancelled = check.state is CheckState.CANCELLED
    select_job = t"""
        SELECT jobs.pages, jobs.searches, jobs.checkpoint,
            {_INHERITED_TASK_SQL} AS inherited_task,
            (SELECT checked_at IS NULL FROM domains WHERE domain = stopped.domain) AS is_first
        FROM fetches AS stopped
        JOIN jobs ON jobs.id = stopped.job_id
        WHERE stopped.id = {check.id}
            AND (
                stopped.needs_consent  -- It stopped at its ceiling.
                OR ({expects_cancelled} AND stopped.state = 'cancelled')
            )
            AND NOT EXISTS (
                SELECT FROM fetches newer WHERE domain = stopped.domain AND newer.id > stopped.id
            )
    """
    return run_sql(connection, select_job).one_or_none()


def _extend_limit(used: int, more: int | None) -> int | None:
    """Return the limit of a job that inherits `used` pages or searches, and may use `more`."""
    if not more:  # None sets no limit of its own, and 0 is passed on unchanged.
        return more
    return used + more


def continue_for_watcher(
    connection: Connection,
    check: Check,
    extension: Extension,
    user_id: int,
    *,
    requester: str,
    is_paced: bool,
) -> bool:
    """Continue a check as a scheduled check of a user who watches the domain, and pays the rest.

    Return False unless the check is stopped, or is blocked by the paying user's limit.
    """
    stop_if_waiting(connection, check)
    if not continue_check(connection, check, extension, pool=Pool.BULK, requester=requester):
        return False
    record_resumption(connection, check.id, user_id)
    # Turns the check into a scheduled check of the user, without other requesters.
    make_scheduled = t"""
        WITH updated_domain AS (
            UPDATE domains SET continued_at = now() WHERE domain = {check.domain.name}
        ), updated_job AS (
            UPDATE jobs SET task = task - 'wanted_by'
            WHERE id = (SELECT job_id FROM fetches WHERE id = {check.id})
        ), withdrawn AS (
            DELETE FROM followers WHERE fetch_id = {check.id}
        )
        UPDATE fetches SET reason = 'schedule', asked_by = {user_id}, asked_at = now(),
            is_paced = {is_paced}, also_wanted = false
        WHERE id = {check.id}
    """
    run_sql(connection, make_scheduled)
    return True


def stop_if_waiting(connection: Connection, check: Check) -> None:
    """Stop a check as if at its ceiling, if it is blocked by the paying user's limit."""
    if not check.job_id:
        return
    lock_if_waiting = t"""
        SELECT true FROM jobs
        WHERE id = {check.job_id} AND state = 'queued'
            AND wait_reason = ANY(CAST({PAYER_LIMIT_CODES} AS text[]))
        FOR UPDATE
    """
    if run_sql(connection, lock_if_waiting).scalar():
        stop_check(connection, check.job_id, "its payer has no searches left")


def _widen_checkpoint(checkpoint: dict[str, Any]) -> dict[str, Any]:
    """Remove the cut-off time from a short check's checkpoint, so that it reads to the end.

    A job without a cursor of its first pass, such as one in a later pass (`lap`), starts over.
    """
    if "lap" in checkpoint or "cursor" not in checkpoint:
        return {}
    return {name: value for name, value in checkpoint.items() if name not in {"until", "ended"}}
