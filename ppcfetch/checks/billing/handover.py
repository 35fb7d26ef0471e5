"""Divide the pages of a shared check between the daily allowances of two users.

Say Ada starts a check, and Ben joins it. Ada withdraws after 12 pages, and the check goes on for
Ben. The first 12 pages then count against Ada's allowance, and the rest against Ben's.
(With a provider, allowances count billed searches instead, and these pages do not matter.)

This module records such a change, and `charges` works out the pages. It finds a user's checks
through two indexed columns, `fetches.asked_by` and `fetches.promoted_by`. The second normally names
the user who made a background check urgent, but here it holds the other user who pays.

There are two kinds of change, each with a key in the job's task:

- A *handover* happens when the charged user withdraws, or somebody presses *Read all*. Ada stays
  in `asked_by`, and her *successor* Ben (user 7) is put in `promoted_by`.
  The task gets `"handover": {"pages": 12, "to": "7"}`.
- A *resumption* happens when the schedule continues Ada's stopped check for Ben, who watches the
  domain. Ben becomes `asked_by`. Ada moves to `promoted_by`, and `promoted_at` keeps the time of
  her charge. The task gets `"resumed": {"pages": 12, "charge": 12}`, which means that Ben is spared
  12 pages, and that Ada is charged 12.

There is no column for a third user. After a second handover, the new successor pays for all pages
since the first handover. After any other second change, the oldest charge is dropped.
"""

from collections.abc import Collection, Sequence

from sqlalchemy import Connection

from ppcfetch.checks.billing.user_limits import checks_left
from ppcfetch.checks.lifecycle.shared_check import COMMAND, SharedCheck, account_of
from ppcfetch.infrastructure.database.sql import run_sql


def record_allowance(connection: Connection, check_ids: Sequence[int], per_day: int | None) -> None:
    """Store a new requester's daily allowance on the checks' jobs, for a later handover."""
    if per_day is None:
        return
    store_allowance = t"""
        WITH locked_jobs AS (
            SELECT id FROM jobs
            WHERE id = ANY(ARRAY(
                    SELECT job_id FROM fetches WHERE id = ANY(CAST({check_ids} AS bigint[]))
                ))
                -- With a provider (a row in `quota`), `meter` enforces the allowances instead.
                AND NOT EXISTS (SELECT FROM quota)
            ORDER BY id
            FOR UPDATE
        )
        UPDATE jobs
        SET task = task || jsonb_build_object('pages_per_day', CAST({per_day} AS bigint))
        WHERE id = ANY(ARRAY(SELECT id FROM locked_jobs))
    """
    run_sql(connection, store_allowance)


def unable_to_take_over(
    connection: Connection, check: SharedCheck, leaving: Collection[str]
) -> list[str]:
    """Return the remaining requesters that could be charged next, but have no pages left."""
    if check.page_account == COMMAND:  # `hand_over` charges nobody for an import or a command.
        return []
    unable = []
    for requester in check.without(leaving).successors():
        account = account_of(requester)
        if account != COMMAND and checks_left(connection, int(account), check.pages_per_day) == 0:
            unable.append(requester)
    return unable


def hand_over(connection: Connection, check: SharedCheck) -> None:
    """Charge a successor for the rest of a locked check, if the charged user has withdrawn."""
    successors = check.successors()
    if not successors or check.page_account == COMMAND:
        return
    successor = successors[0]
    account = account_of(successor)
    user_id = None
    if account != COMMAND:
        user_id = int(account)

    if successor.startswith("lists:"):
        # A list's check that has read nothing yet passes wholly to the owner of the other list.
        reassign_unstarted_check = t"""
            UPDATE fetches SET asked_by = users.id
            FROM users
            WHERE fetches.id = {check.check_id} AND users.id = {user_id}
                AND fetches.reason = 'import' AND fetches.pages = 0
        """
        run_sql(connection, reassign_unstarted_check)
    charge_remaining_pages(connection, check.check_id, user_id)


def charge_remaining_pages(connection: Connection, check_id: int, user_id: int | None) -> None:
    """Charge a user for the pages that a locked check reads from now on; None charges nobody."""
    if user_id is None:
        _record_handover(connection, check_id, COMMAND)
        return

    # The successor of an earlier handover passes on their pages. If they stayed in `promoted_by`,
    # they would be charged for having made the check urgent.
    release_earlier_successor = t"""
        UPDATE fetches SET promoted_by = NULL, promoted_at = NULL
        FROM jobs
        WHERE fetches.id = {check_id} AND jobs.id = fetches.job_id
            AND jobs.task -> 'handover' ->> 'to' = CAST(fetches.promoted_by AS text)
    """
    run_sql(connection, release_earlier_successor)

    is_divided = _record_handover(connection, check_id, str(user_id))
    if not is_divided:
        return

    name_successor = t"""
        WITH removed_visitor AS (
            -- A user who has merely opened the domain's page is in `followers`, like a requester.
            -- Only `promoted_by` and `promoted_from` mark them as a visitor who never pays. Those
            -- columns are overwritten below, so the visitor has to leave `followers`.
            DELETE FROM followers USING fetches
            WHERE fetches.id = {check_id} AND followers.fetch_id = {check_id}
                AND followers.user_id = fetches.promoted_by AND fetches.promoted_from IS NOT NULL
        )
        UPDATE fetches
        SET promoted_by = users.id, promoted_at = clock_timestamp(), promoted_from = NULL
        FROM users
        WHERE fetches.id = {check_id} AND users.id = {user_id}
    """
    run_sql(connection, name_successor)


def _record_handover(connection: Connection, check_id: int, account: str) -> bool:
    """Write the task's `handover`; return whether the check is now divided into two charges."""
    # A check that returns to the user who started it counts as if they had never withdrawn. After a
    # day that charge has expired, so the rest needs a new one.
    returns_to_starter = t"""
        CAST(fetches.asked_by AS text) = {account} AND fetches.asked_at > now() - interval '1 day'
    """
    # A second handover keeps the page of the first.
    page = t"coalesce(task -> 'handover' -> 'pages', to_jsonb(fetches.pages))"
    handover = t"jsonb_build_object('pages', {page}, 'to', CAST({account} AS text))"
    update_task = t"""
        UPDATE jobs SET task = CASE
            WHEN {returns_to_starter} THEN task - 'handover'
            ELSE task || jsonb_build_object('handover', {handover})
        END
        FROM fetches
        WHERE fetches.id = {check_id} AND jobs.id = fetches.job_id
        RETURNING task ? 'handover'
    """
    return bool(run_sql(connection, update_task).scalar())


def record_resumption(connection: Connection, check_id: int, watcher_id: int) -> None:
    """Record a resumption: the pages read so far stay with the user who paid last.

    Call this before the watcher replaces that user in `asked_by`.
    """
    # The watcher's own background check of today simply goes on as one charge.
    is_watchers_own_charge = t"""(
        asked_by = {watcher_id} AND reason <> 'person' AND NOT task ? 'handover'
        AND asked_at > now() - interval '1 day'
    )"""
    update_check_and_job = t"""
        WITH stopped_check AS (
            -- The check with any earlier division of its pages. Without a row, nothing changes.
            SELECT job_id, fetches.pages, reason, asked_by, asked_at, promoted_by, promoted_at,
                (task -> 'handover' ->> 'to' = CAST(promoted_by AS text)) IS true AS has_successor,
                CAST(task -> 'handover' ->> 'pages' AS bigint) AS handover_page,
                coalesce(CAST(task -> 'resumed' ->> 'pages' AS bigint), 0) AS resume_page
            FROM fetches
            JOIN jobs ON jobs.id = fetches.job_id
            WHERE fetches.id = {check_id}
                AND {is_watchers_own_charge} IS NOT true  -- It is null without a user.
        ), last_charge AS (
            -- At most one row, and none if no user has paid for a page, as in an import.
            -- After a handover to a user, that successor has paid last.
            SELECT promoted_by AS user_id, promoted_at AS charged_at,
                pages - handover_page AS charge, true AS was_look_up
            FROM stopped_check
            WHERE has_successor AND pages > 0
            UNION ALL
            -- Otherwise the user who started the check has. They pay for all pages, or for those up
            -- to any handover (`least` ignores a null), less those that they were spared.
            SELECT asked_by AS user_id, asked_at AS charged_at,
                least(pages, handover_page) - resume_page AS charge,
                reason = 'person' AS was_look_up
            FROM stopped_check
            WHERE NOT has_successor AND pages > 0 AND asked_by IS NOT NULL
        ), updated_job AS (
            -- The watcher is spared the pages so far, even if no user has paid for them.
            UPDATE jobs
            SET task = (task - 'handover') || jsonb_build_object('resumed', jsonb_build_object(
                'pages', stopped_check.pages,
                'charge', last_charge.charge,
                'was_look_up', last_charge.was_look_up  -- `charges` caps such a charge.
            ))
            FROM stopped_check
            LEFT JOIN last_charge ON true
            WHERE jobs.id = stopped_check.job_id
        )
        UPDATE fetches
        SET promoted_by = last_charge.user_id, promoted_at = last_charge.charged_at,
            promoted_from = NULL
        FROM last_charge
        WHERE fetches.id = {check_id}
    """
    run_sql(connection, update_check_and_job)
