"""Store who has requested a shared check, and pass on its cost when they withdraw.

`lifecycle.shared_check` has the rules. Users are rows of `followers`. Background requesters, such
as a user's lists (`lists:7`) or an import, are listed under `wanted_by` in the job's task. Until
one of them joins or withdraws, that key is absent and the requester that queued the check is
implied.
"""

import json
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.checks.billing.handover import unable_to_take_over
from ppcfetch.checks.billing.steps import bill_successor
from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.postgres.ends import stop_check
from ppcfetch.checks.lifecycle.shared_check import (
    COMMAND,
    IMPORT,
    UNKNOWN,
    SharedCheck,
    background_requester,
)

STOPPED_BY_USER = "it was stopped: the rest is read when somebody asks for it"
"""The error of a job that stopped because none of its remaining requesters wants all its pages."""

_LOCK_JOBS = text("""
SELECT FROM jobs
WHERE id = ANY(ARRAY(SELECT job_id FROM fetches WHERE id = ANY(CAST(:ids AS bigint[]))))
ORDER BY id FOR UPDATE
""")

# One row per check, with the fields of `SharedCheck`. OFFSET 0 forces one lookup per job, so that
# no batch of an import scans the whole table.
_SELECT_SHARED_CHECKS = text("""
SELECT id, job_id, reason, asked_by, also_wanted, payer,
    task -> 'wanted_by' AS wanted_by,
    task -> 'confirmed_by' AS confirmed_by,  -- who has accepted the cost
    task #>> '{handover,to}' AS handed_to, task -> 'pages_per_day' AS pages_per_day,
    -- If a mere visit to the page promoted the check, promoted_from has the original requester.
    coalesce(promoted_from, requester, '') AS requester,
    CASE WHEN promoted_from IS NOT NULL THEN promoted_by END AS visitor,
    promoted_at IS NOT NULL AND promoted_by IS NULL AS is_promoted_by_command,
    (task ? 'was_newest_page') IS true AS was_newest_page,
    ARRAY(
        SELECT user_id FROM followers JOIN users ON users.id = user_id
        WHERE fetch_id = fetches.id AND disabled_at IS NULL ORDER BY joined_at
    ) AS user_ids
FROM fetches
LEFT JOIN LATERAL (
    SELECT task, payer, requester FROM jobs WHERE jobs.id = fetches.job_id OFFSET 0
) job ON true
WHERE id = ANY(CAST(:ids AS bigint[])) AND (finished_at IS NULL OR :with_ended)
ORDER BY id
""")

_STORE_WANTED_BY = text("""
UPDATE jobs
SET task = task || jsonb_build_object('wanted_by', CAST(:parties AS jsonb) -> CAST(id AS text))
WHERE id = ANY(CAST(:jobs AS bigint[]))
""")

# Unlike `wanted_by`, this flag outlives the job.
_MARK_ALSO_WANTED = text("""
WITH wanted AS (
    SELECT id FROM fetches WHERE id = ANY(CAST(:ids AS bigint[])) AND NOT also_wanted
    ORDER BY id FOR UPDATE
)
UPDATE fetches SET also_wanted = true WHERE id = ANY(ARRAY(SELECT id FROM wanted))
""")

_LIMIT_TO_NEWEST_PAGE = text("""
UPDATE jobs SET task = (task - 'was_newest_page') || '{"newest_page": true}' WHERE id = :job
RETURNING state = 'running' OR pages > 0 AS has_begun
""")


def read_shared_checks(
    connection: Connection, check_ids: Sequence[int], *, with_ended: bool = False
) -> list[SharedCheck]:
    """Return who wants each of the checks, by default only of the active ones."""
    rows = connection.execute(_SELECT_SHARED_CHECKS, {"ids": check_ids, "with_ended": with_ended})
    return [_parse_shared_check(row) for row in rows]


def lock_shared_checks(
    connection: Connection, check_ids: Sequence[int], *, with_ended: bool = False
) -> list[SharedCheck]:
    """Lock the jobs of the checks, so that their requesters can be changed, and read those."""
    connection.execute(_LOCK_JOBS, {"ids": check_ids})
    return read_shared_checks(connection, check_ids, with_ended=with_ended)


def add_background_requester(
    connection: Connection, check_ids: Sequence[int], requester: str
) -> None:
    """Add a background requester to the given active or stopped checks."""
    checks = lock_shared_checks(connection, check_ids, with_ended=True)
    joined = [check for check in checks if requester not in check]
    background_by_job = {check.job_id: (*check.background, requester) for check in joined}
    _store_wanted_by(connection, background_by_job)
    connection.execute(_MARK_ALSO_WANTED, {"ids": [check.check_id for check in joined]})


def leave_checks(
    connection: Connection, checks: Sequence[SharedCheck], leaving: Collection[str]
) -> list[SharedCheck]:
    """Withdraw the `leaving` requesters from locked checks, and charge the others instead.

    Return the checks that nobody else wants, or only requesters that cannot take them over. These
    are left unchanged, for the caller to end.
    """
    unwanted, background_by_job = [], {}
    for check in checks:
        excluded = [*leaving, *check.joined_schedules()]
        excluded += unable_to_take_over(connection, check, excluded)
        if not check.is_wanted_by_others(excluded):
            unwanted.append(check)
            continue
        background = check.without(leaving).background
        if background != check.background:
            background_by_job[check.job_id] = background
        payer = check.next_payer(excluded)
        if payer and payer.account is None and check.was_newest_page:
            _limit_to_newest_page(connection, check.job_id)
        bill_successor(connection, check.without(excluded), payer)
    _store_wanted_by(connection, background_by_job)
    return unwanted


def _limit_to_newest_page(connection: Connection, job_id: int) -> None:
    """Limit a job to one page again, and stop it if a worker has begun it without that limit."""
    if connection.scalar(_LIMIT_TO_NEWEST_PAGE, {"job": job_id}):
        stop_check(connection, job_id, STOPPED_BY_USER)


def _store_wanted_by(connection: Connection, by_job: Mapping[int, Sequence[str]]) -> None:
    if by_job:
        connection.execute(_STORE_WANTED_BY, {"jobs": list(by_job), "parties": json.dumps(by_job)})


def _parse_shared_check(row: Row[Any]) -> SharedCheck:
    # An agreement stays in the task after its account has been disabled or deleted.
    accounts = {COMMAND, *map(str, row.user_ids)}
    return SharedCheck(
        check_id=row.id,
        job_id=row.job_id,
        queued_by=_queued_by(row),
        users=tuple(f"user:{user_id}" for user_id in row.user_ids if user_id != row.visitor),
        background=_background_requesters(row),
        visitor=f"user:{row.visitor}" if row.visitor in row.user_ids else None,
        payer=row.payer or str(row.asked_by or COMMAND),
        agreed=tuple(account for account in row.confirmed_by or () if account in accounts),
        charged=row.handed_to or str(row.asked_by or COMMAND),
        pages_per_day=row.pages_per_day,
        was_newest_page=row.was_newest_page,
    )


def _queued_by(row: Row[Any]) -> str | None:
    """Return the background requester that queued a check, or None if a user did."""
    reason = CheckReason(row.reason)
    if reason is CheckReason.PERSON:
        return None
    if reason is CheckReason.COMMAND:
        return COMMAND
    if row.asked_by is None:  # An import, perhaps into a list, or the check of a deleted account.
        return background_requester(row.requester)
    return f"lists:{row.asked_by}" if reason is CheckReason.IMPORT else f"schedule:{row.asked_by}"


def _background_requesters(row: Row[Any]) -> tuple[str, ...]:
    if row.wanted_by is not None:
        return tuple(row.wanted_by)
    # Some stored jobs have no `wanted_by`, and `also_wanted` says only that others had joined.
    queued_by = _queued_by(row)
    # Stored imports may have `also_wanted` from a repeated import, which is the same requester.
    has_others = row.is_promoted_by_command if queued_by == IMPORT else row.also_wanted
    requesters = (queued_by,) if queued_by else ()
    return (*requesters, UNKNOWN) if has_others else requesters
