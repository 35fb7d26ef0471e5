"""Continue a check that stopped at its ceiling, or spending limit.

A new job resumes from the old job's checkpoint. The check keeps its ID, so the ads found so far
still count. If the page cursor has expired, the job restarts from the first page. A short check
(newest ads only) of a domain that has never had a complete check is widened to a full check.
"""

from datetime import timedelta
from typing import Any

from sqlalchemy import Connection, text

from ppcfetch.checks.billing.allowance import PAYER_LIMIT_CODES
from ppcfetch.checks.billing.handover import close_charge
from ppcfetch.checks.billing.steps import Extension
from ppcfetch.checks.lifecycle.check import CHECK_JOB, RECENTLY_STOPPED_SQL, Check, CheckTask
from ppcfetch.checks.lifecycle.postgres.ends import stop_check
from ppcfetch.pool import Pool
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.postgres.kinds import enqueue_jobs

_SELECT_IS_RECENTLY_STOPPED = text(f"""
SELECT EXISTS (SELECT FROM ({RECENTLY_STOPPED_SQL}) stopped WHERE id = :fetch)
""")  # noqa: S608 -- our own text

# Adding a check takes a shared lock on this row, so none is added until the transaction ends.
_LOCK_DOMAIN = text("SELECT FROM domains WHERE domain = :domain FOR UPDATE")

# What the new job inherits. `handover` and `resumed` divide the cost. An empty `wanted_by` is
# inherited, or the list or schedule that has withdrawn would count as a requester again.
_SELECT_STOPPED_JOB = text("""
SELECT jobs.pages, jobs.searches,
    jsonb_strip_nulls(jsonb_build_object(
        'handover', task -> 'handover',
        'resumed', task -> 'resumed',
        'wanted_by', CASE WHEN task -> 'wanted_by' = '[]' THEN task -> 'wanted_by' END
    )) AS inherited_task,
    checkpoint,
    (SELECT checked_at IS NULL FROM domains WHERE domain = stopped.domain) AS is_first
FROM stopped_checks stopped JOIN jobs ON jobs.id = stopped.job_id WHERE stopped.id = :fetch
""")

_REOPEN_CHECK = text("""
UPDATE fetches SET state = 'active', needs_consent = false, finished_at = NULL, error = NULL,
    as_of = NULL, has_recent_gap = false, broke_off = false,
    job_id = nextval('jobs_id_seq'), kind = CASE WHEN :is_widened THEN 'full' ELSE kind END,
    until = CASE WHEN NOT :is_widened THEN until END,
    postpones_full = postpones_full AND NOT :is_first
WHERE id = :fetch RETURNING job_id
""")

# Searches beyond the default ceiling count against an allowance, summed over all jobs of the check.
_COPY_COUNTS = text("UPDATE jobs SET pages = :pages, searches = :searches WHERE id = :job")

_LOCK_JOB_AT_LIMIT = text("""
SELECT true FROM jobs
WHERE id = :job AND state = 'queued' AND wait_reason = ANY(CAST(:limits AS text[])) FOR UPDATE
""")

# Turns the check into a scheduled check of :user, without other requesters.
_CHARGE_WATCHER = text("""
WITH updated_domain AS (
    UPDATE domains SET continued_at = now() WHERE domain = :domain
), updated_job AS (
    UPDATE jobs SET task = task - 'wanted_by'
    WHERE id = (SELECT job_id FROM fetches WHERE id = :fetch)
), withdrawn AS (
    DELETE FROM followers WHERE fetch_id = :fetch
)
UPDATE fetches SET reason = 'schedule', asked_by = :user, asked_at = now(), is_paced = :is_paced,
    also_wanted = false
WHERE id = :fetch
""")


def is_recently_stopped(connection: Connection, check_id: int, window: timedelta) -> bool:
    """Return whether a check stopped within `window`, and is reused instead of a new one."""
    parameters = {"fetch": check_id, "window": window}
    return bool(connection.scalar(_SELECT_IS_RECENTLY_STOPPED, parameters))


def continue_check(
    connection: Connection, check: Check, extension: Extension, *, pool: Pool, requester: str
) -> bool:
    """Reactivate a stopped check with a new job; return False if it cannot be continued."""
    connection.execute(_LOCK_DOMAIN, {"domain": check.domain.name})
    old_job = connection.execute(_SELECT_STOPPED_JOB, {"fetch": check.id}).one_or_none()
    if old_job is None:
        return False
    is_widened = old_job.is_first and check.until is not None
    parameters = {"fetch": check.id, "is_first": old_job.is_first, "is_widened": is_widened}
    job_id: int = connection.execute(_REOPEN_CHECK, parameters).scalar_one()

    checkpoint = _widen_checkpoint(old_job.checkpoint) if is_widened else old_job.checkpoint
    if "cursor" in checkpoint:
        checkpoint = checkpoint | {"is_old": True}  # The cursor may have expired.
    # The new job inherits the old job's counts, so its limits include them.
    max_pages = extension.pages and old_job.pages + extension.pages
    max_searches = extension.searches and old_job.searches + extension.searches
    task = CheckTask(check.id, check.domain, max_pages=max_pages)
    job = NewJob(
        kind=CHECK_JOB,
        task={**task.to_json(), **old_job.inherited_task},
        subject=check.domain.name,
        requester=requester,
        pool=pool,
        checkpoint=checkpoint,
        id=job_id,
        max_searches=max_searches,
    )
    enqueue_jobs(connection, [job])
    counts = {"pages": old_job.pages, "searches": old_job.searches}
    connection.execute(_COPY_COUNTS, {"job": job_id, **counts})
    return True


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
    values = {"fetch": check.id, "domain": check.domain.name, "user": user_id, "is_paced": is_paced}
    close_charge(connection, check.id, user_id)
    connection.execute(_CHARGE_WATCHER, values)
    return True


def stop_if_waiting(connection: Connection, check: Check) -> None:
    """Stop a check as if at its ceiling, if it is blocked by the paying user's limit."""
    parameters = {"job": check.job_id, "limits": PAYER_LIMIT_CODES}
    if check.job_id and connection.scalar(_LOCK_JOB_AT_LIMIT, parameters):
        stop_check(connection, check.job_id, "its payer has no searches left")


def _widen_checkpoint(checkpoint: dict[str, Any]) -> dict[str, Any]:
    """Remove the cut-off time from a short check's checkpoint, so that it reads to the end.

    A job without a cursor of its first pass, such as one in a later pass (`lap`), starts over.
    """
    if "lap" in checkpoint or "cursor" not in checkpoint:
        return {}
    return {name: value for name, value in checkpoint.items() if name not in {"until", "ended"}}
