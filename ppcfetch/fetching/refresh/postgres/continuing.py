"""Continue a check that has ended at its ceiling: a new job takes the old job's checkpoint.

The check keeps its number, so that the ads which it has found count as found. If the source no
longer accepts the cursor, the walk begins again at the top, as after any rejected cursor.
A check of the newest ads of a domain that has never been read whole becomes its full check.
"""

from dataclasses import dataclass
from typing import Any

from sqlalchemy import Connection, text

from ppcfetch.fetching.refresh.fetch import SAME_TOP, WALK, Fetch, WalkTask
from ppcfetch.fetching.refresh.postgres.ends import stop_check
from ppcfetch.fetching.refresh.postgres.spending import LIMIT_CODES
from ppcfetch.pool import Pool
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.postgres.kinds import put

# Whoever adds a fetch holds a share of this lock, so none is added until the transaction ends.
_LOCK_DOMAIN = text("SELECT FROM domains WHERE domain = :domain FOR UPDATE")

_STOPPED_JOB = text("""
SELECT jobs.pages, jobs.searches, task -> 'handover' AS handover,
    CASE WHEN stopped.finished_at > clock_timestamp() - CAST(:same_top AS interval)
        THEN checkpoint ELSE checkpoint - 'leaves_top' END AS checkpoint,
    (SELECT checked_at IS NULL FROM domains WHERE domain = stopped.domain) AS is_first
FROM stopped_checks stopped JOIN jobs ON jobs.id = stopped.job_id WHERE stopped.id = :fetch
""")

_REOPEN = text("""
UPDATE fetches SET state = 'active', needs_consent = false, finished_at = NULL, error = NULL,
    job_id = nextval('jobs_id_seq'), kind = CASE WHEN :is_widened THEN 'full' ELSE kind END,
    until = CASE WHEN NOT :is_widened THEN until END,
    postpones_full = postpones_full AND NOT :is_first
WHERE id = :fetch RETURNING job_id
""")

# Searches beyond the ordinary ones of a check count against an allowance, in whichever job.
_CARRY_OVER = text("UPDATE jobs SET pages = :pages, searches = :searches WHERE id = :job")

_AT_LIMIT = text("""
SELECT true FROM jobs
WHERE id = :job AND state = 'queued' AND wait_reason = ANY(CAST(:limits AS text[])) FOR UPDATE
""")

_CHARGE_WATCHER = text("""
WITH noted AS (
    UPDATE domains SET continued_at = now() WHERE domain = :domain
), charged_in_full AS (
    UPDATE jobs SET task = task - 'handover'
    WHERE id = (SELECT job_id FROM fetches WHERE id = :fetch)
), withdrawn AS (
    DELETE FROM followers WHERE fetch_id = :fetch
)
UPDATE fetches SET reason = 'schedule', asked_by = :user, asked_at = now(), is_paced = :is_paced
WHERE id = :fetch
""")


@dataclass(frozen=True, slots=True)
class Continuation:
    """In whose turn the rest of a check is read, and how far; None for no limit."""

    pool: Pool
    requester: str
    searches: int | None = None
    """At a provider."""
    pages: int | None = None
    """At any other source."""


def continue_check(connection: Connection, fetch: Fetch, rest: Continuation) -> int | None:
    """Make a stopped check active again; return its new job, or None if it cannot be continued."""
    connection.execute(_LOCK_DOMAIN, {"domain": fetch.domain.name})
    values = {"fetch": fetch.id, "same_top": SAME_TOP}
    if (old := connection.execute(_STOPPED_JOB, values).one_or_none()) is None:
        return None
    is_widened = old.is_first and fetch.until is not None
    values |= {"is_first": old.is_first, "is_widened": is_widened}
    checkpoint = _to_the_end(old.checkpoint) if is_widened else old.checkpoint
    job_id: int = connection.execute(_REOPEN, values).scalar_one()
    task = WalkTask(fetch.id, fetch.domain, max_pages=rest.pages and old.pages + rest.pages)
    job = NewJob(
        kind=WALK,
        task={**task.to_json(), "handover": old.handover} if old.handover else task.to_json(),
        subject=fetch.domain.name,
        requester=rest.requester,
        pool=rest.pool,
        checkpoint=checkpoint | {"is_old": True} if "cursor" in checkpoint else checkpoint,
        id=job_id,
        max_searches=rest.searches and old.searches + rest.searches,
    )
    put(connection, [job])
    connection.execute(_CARRY_OVER, {"job": job_id, "pages": old.pages, "searches": old.searches})
    return job_id


def continue_for_watcher(
    connection: Connection, fetch: Fetch, rest: Continuation, user_id: int, *, is_paced: bool
) -> bool:
    """Make a scheduled check of one that has stopped, or that waits for its payer's limit.

    Return False if the check is no longer in such a state.
    """
    stop_if_waiting(connection, fetch)
    if continue_check(connection, fetch, rest) is None:
        return False
    values = {"fetch": fetch.id, "domain": fetch.domain.name, "user": user_id, "is_paced": is_paced}
    connection.execute(_CHARGE_WATCHER, values)
    return True


def stop_if_waiting(connection: Connection, fetch: Fetch) -> None:
    """End a check as at its ceiling, if it waits for a limit of its payer."""
    at_limit = {"job": fetch.job_id, "limits": LIMIT_CODES}
    if fetch.job_id and connection.scalar(_AT_LIMIT, at_limit):
        stop_check(connection, fetch.job_id, "its payer has no searches left")


def _to_the_end(checkpoint: dict[str, Any]) -> dict[str, Any]:
    """Return a short check's checkpoint without its end. A later lap has lost its place."""
    if "lap" in checkpoint:
        return {}
    return {name: value for name, value in checkpoint.items() if name not in {"until", "ended"}}
