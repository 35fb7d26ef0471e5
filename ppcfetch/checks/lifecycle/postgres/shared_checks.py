"""Store who has requested a shared check, and pass on its cost when they withdraw.

Say Ada's list has queued a check of shop.example, and Ben has joined it on the shop's page. If Ada
removes the shop from her list, the check goes on for Ben, who pays for the rest.
`lifecycle.shared_check` has these rules. A check has two costs, which are passed on separately: the
searches that a paid provider bills, and the pages that count against a user's daily allowance.

A check is a row of `fetches`, and the users who want it, like Ben, are rows of `followers`.
*Background requesters*, such as a user's lists (`lists:7`) or an import, are listed under
`wanted_by` in the job's task. Until one of them joins or withdraws, that key is absent and the
requester that queued the check is implied.
"""

import json
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.checks.billing.handover import unable_to_take_over
from ppcfetch.checks.billing.steps import bill_successor
from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.postgres.ends import stop_check
from ppcfetch.checks.lifecycle.shared_check import (
    BACK_TO_SCHEDULE,
    COMMAND,
    IMPORT,
    UNKNOWN,
    SharedCheck,
    background_requester,
)
from ppcfetch.infrastructure.database.sql import run_sql

STOPPED_BY_USER = "it was stopped: the rest is read when somebody asks for it"
"""The error of a job that stopped because none of its remaining requesters wants all its pages."""


def read_shared_checks(
    connection: Connection, check_ids: Sequence[int], *, with_ended: bool = False
) -> list[SharedCheck]:
    """Return who wants each of the checks, by default only of the active ones."""
    # One row per check, for `_parse_shared_check`.
    select_checks = t"""
        SELECT id, job_id, reason,
            asked_by,  -- who has started the check
            payer,  -- who has taken over the billed searches
            also_wanted,  -- whether any other background requester has joined
            task -> 'wanted_by' AS wanted_by,
            task -> 'confirmed_by' AS confirmed_by,  -- who has accepted the cost
            task -> 'handover' ->> 'to' AS page_account,  -- who has taken over the pages
            task -> 'pages_per_day' AS pages_per_day,
            (task ? 'was_newest_page') IS true AS was_newest_page,
            -- If a mere visit to the page made the check urgent, `promoted_by` is the visitor, and
            -- `promoted_from` is the job's original requester.
            coalesce(promoted_from, requester, '') AS requester,
            CASE WHEN promoted_from IS NOT NULL THEN promoted_by END AS visitor_id,
            (promoted_at IS NOT NULL AND promoted_by IS NULL) AS is_promoted_by_command,
            ARRAY(
                SELECT user_id FROM followers JOIN users ON users.id = user_id
                WHERE fetch_id = fetches.id AND disabled_at IS NULL
                ORDER BY joined_at
            ) AS user_ids
        FROM fetches
        LEFT JOIN LATERAL (
            -- OFFSET 0 forces one lookup per job, so that no batch of an import scans the table.
            SELECT task, payer, requester FROM jobs WHERE jobs.id = fetches.job_id OFFSET 0
        ) job ON true
        WHERE id = ANY(CAST({check_ids} AS bigint[])) AND (finished_at IS NULL OR {with_ended})
        ORDER BY id
    """
    return [_parse_shared_check(row) for row in run_sql(connection, select_checks)]


def lock_shared_checks(
    connection: Connection, check_ids: Sequence[int], *, with_ended: bool = False
) -> list[SharedCheck]:
    """Lock the jobs of the checks, so that their requesters can be changed, and read those."""
    lock_jobs = t"""
        SELECT FROM jobs
        WHERE id = ANY(ARRAY(
            SELECT job_id FROM fetches WHERE id = ANY(CAST({check_ids} AS bigint[]))
        ))
        ORDER BY id
        FOR UPDATE
    """
    run_sql(connection, lock_jobs)
    return read_shared_checks(connection, check_ids, with_ended=with_ended)


def add_background_requester(
    connection: Connection, check_ids: Sequence[int], requester: str
) -> None:
    """Add a background requester to the given active or stopped checks."""
    joined_ids = []
    background_by_job = {}
    for check in lock_shared_checks(connection, check_ids, with_ended=True):
        if requester not in check:
            joined_ids.append(check.check_id)
            background_by_job[check.job_id] = (*check.background, requester)
    _store_wanted_by(connection, background_by_job)

    # Unlike `wanted_by`, this flag outlives the job.
    mark_also_wanted = t"""
        WITH locked_checks AS (
            SELECT id FROM fetches
            WHERE id = ANY(CAST({joined_ids} AS bigint[])) AND NOT also_wanted
            ORDER BY id
            FOR UPDATE
        )
        UPDATE fetches SET also_wanted = true WHERE id = ANY(ARRAY(SELECT id FROM locked_checks))
    """
    run_sql(connection, mark_also_wanted)


def leave_checks(
    connection: Connection, checks: Sequence[SharedCheck], leaving: Collection[str]
) -> list[SharedCheck]:
    """Withdraw the `leaving` requesters from locked checks, and charge the others instead.

    Return the checks that nobody else wants, or only requesters that cannot take them over. These
    are left unchanged, for the caller to end.
    """
    unwanted = []
    background_by_job = {}
    for check in checks:
        cannot_pay = _requesters_that_cannot_pay(connection, check, leaving)
        if not check.is_wanted_by_others(cannot_pay):
            unwanted.append(check)
            continue

        background = check.without(leaving).background
        if background != check.background:
            background_by_job[check.job_id] = background

        payer = check.next_payer(cannot_pay)
        if payer == BACK_TO_SCHEDULE and check.was_newest_page:
            # The schedule had asked for only one page, until a user took the check over.
            _limit_to_newest_page(connection, check.job_id)
        bill_successor(connection, check.without(cannot_pay), payer)
    _store_wanted_by(connection, background_by_job)
    return unwanted


def _requesters_that_cannot_pay(
    connection: Connection, check: SharedCheck, leaving: Collection[str]
) -> list[str]:
    ruled_out = [*leaving, *check.schedules_that_cannot_pay()]
    out_of_pages = unable_to_take_over(connection, check, ruled_out)
    return ruled_out + out_of_pages


def _limit_to_newest_page(connection: Connection, job_id: int) -> None:
    """Limit a job to one page again, and stop it if a worker has begun it without that limit."""
    restore_limit = t"""
        UPDATE jobs
        SET task = (task - 'was_newest_page') || jsonb_build_object('newest_page', true)
        WHERE id = {job_id}
        RETURNING state = 'running' OR pages > 0
    """
    has_begun = run_sql(connection, restore_limit).scalar()
    if has_begun:
        stop_check(connection, job_id, STOPPED_BY_USER)


def _store_wanted_by(connection: Connection, by_job: Mapping[int, Sequence[str]]) -> None:
    if not by_job:
        return
    # The mapping is sent as one JSON object, in which each job looks up its own ID.
    requesters = t"CAST({json.dumps(by_job)} AS jsonb) -> CAST(jobs.id AS text)"
    update_jobs = t"""
        UPDATE jobs SET task = task || jsonb_build_object('wanted_by', {requesters})
        WHERE id = ANY(CAST({list(by_job)} AS bigint[]))
    """
    run_sql(connection, update_jobs)


def _parse_shared_check(row: Row[Any]) -> SharedCheck:
    users = []
    visitor = None
    for user_id in row.user_ids:
        if user_id == row.visitor_id:
            visitor = f"user:{user_id}"
        else:
            users.append(f"user:{user_id}")

    # An agreement stays in the task after its account has been disabled or deleted.
    valid_accounts = {str(user_id) for user_id in row.user_ids} | {COMMAND}
    confirmed_by = row.confirmed_by or []
    agreed = [account for account in confirmed_by if account in valid_accounts]

    # Searches and pages are charged to whoever started the check, until somebody takes them over.
    first_account = str(row.asked_by or COMMAND)
    return SharedCheck(
        check_id=row.id,
        job_id=row.job_id,
        queued_by=_queued_by(row),
        users=tuple(users),
        background=_background_requesters(row),
        visitor=visitor,
        payer=row.payer or first_account,
        agreed_accounts=tuple(agreed),
        page_account=row.page_account or first_account,
        pages_per_day=row.pages_per_day,
        was_newest_page=row.was_newest_page,
    )


def _queued_by(row: Row[Any]) -> str | None:
    reason = CheckReason(row.reason)
    if reason is CheckReason.PERSON:
        return None
    if reason is CheckReason.COMMAND:
        return COMMAND
    if row.asked_by is None:  # An import, perhaps into a list, or the check of a deleted account.
        return background_requester(row.requester)
    if reason is CheckReason.IMPORT:
        return f"lists:{row.asked_by}"
    return f"schedule:{row.asked_by}"


def _background_requesters(row: Row[Any]) -> tuple[str, ...]:
    if row.wanted_by is not None:
        return tuple(row.wanted_by)

    requesters = []
    queued_by = _queued_by(row)
    if queued_by:
        requesters.append(queued_by)

    # Without `wanted_by`, the check's row says at most that others have joined, but not who.
    if queued_by == IMPORT:
        # `also_wanted` may come from a repeated import, which is the same requester.
        has_others = row.is_promoted_by_command
    else:
        has_others = row.also_wanted
    if has_others:
        requesters.append(UNKNOWN)
    return tuple(requesters)
