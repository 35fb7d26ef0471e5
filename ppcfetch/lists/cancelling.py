"""Cancel checks when a user stops a domain list's checks, or no longer follows a domain.

A user adds 500 domains to a list by mistake and removes them again. Their queued checks would cost
money, so they should end, except for those that somebody else wants too. Stored ads stay.

A check can have several *requesters*, such as `lists:7` (the lists of user 7) and `schedule:7`
(that user's automatic checks). It ends when no remaining requester can take it over. A user's
schedule wants a domain while the user watches it, and the user's lists also want it while it is in
one of them. An *orphan* is a check of a domain that its user neither watches nor lists any more.

- `cancel_list` stops a list's checks because the user asks for that.
- `cancel_orphans` cleans up for one user, and `cancel_unwanted` for all users of some domains. Call
  them after the change that made the checks unwanted has committed.
"""

from collections.abc import Iterator, Sequence
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.checks.lifecycle.postgres.bulk_request import wait_for_bulk_requests
from ppcfetch.checks.lifecycle.postgres.ends import JOB_HOOKS
from ppcfetch.checks.lifecycle.postgres.requesters import lock_requests
from ppcfetch.checks.lifecycle.postgres.shared_checks import (
    leave_checks,
    lock_shared_checks,
    read_shared_checks,
)
from ppcfetch.checks.lifecycle.shared_check import COMMAND, account_of
from ppcfetch.followed import wanted_domains_sql
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.queue.postgres.kinds import cancel

BATCH = 500
"""At most this many checks are cancelled in one transaction."""


def list_requester(user_id: int) -> str:
    """Return the requester for a user's lists, which queues apart from their single checks."""
    return f"lists:{user_id}"


def cancel_list(engine: Engine, list_id: int, user_id: int) -> int:
    """Withdraw the owner's request from the checks of a list's domains; return how many ended.

    A check continues if another requester wants it too, and can take it over.
    """
    list_checks = t"""
        SELECT id FROM fetches
        WHERE state = 'active'
            AND domain IN (SELECT domain FROM list_domains WHERE list_id = {list_id})
        ORDER BY id
    """
    with translate_db_errors(), engine.begin() as connection:
        check_ids = run_sql(connection, list_checks).scalars().all()
    cancelled = 0
    for batch in _batches(check_ids):
        with translate_db_errors(), engine.begin() as connection:
            lock_requests(connection, batch)
            job_ids = _withdraw(connection, batch, [list_requester(user_id)])
            cancel(connection, job_ids, JOB_HOOKS)
            cancelled += len(job_ids)
    return cancelled


def cancel_unwanted(engine: Engine, domains: Sequence[str]) -> None:
    """Call `cancel_orphans` for each user whose lists or schedule are checking one of the domains.

    A change to a shared list affects all of its watchers, besides its owner.
    """
    if not domains:
        return
    active_checks = t"""
        SELECT id FROM fetches WHERE state = 'active' AND domain = ANY(CAST({domains} AS text[]))
    """
    # A request that began before the change may still be queueing checks, which we would miss.
    wait_for_bulk_requests(engine)
    with translate_db_errors(), engine.begin() as connection:
        check_ids = run_sql(connection, active_checks).scalars().all()
        checks = read_shared_checks(connection, check_ids)
    accounts = set()
    for check in checks:
        for requester in check.background:  # lists, schedules and commands, but not people
            accounts.add(account_of(requester))
    for account in sorted(accounts - {COMMAND}):
        cancel_orphans(engine, int(account), domains)


def cancel_orphans(
    engine: Engine, user_id: int, domains: Sequence[str] | None = None, *, is_leaving: bool = False
) -> int:
    """Cancel a user's checks that no list or watch needs any more, and return how many ended.

    If `domains` is given, only the checks of those domains are considered. Another user's watch
    does not inherit a check: the scheduler queues a new one, within that user's limits.
    `is_leaving` means that the account is about to be deleted, with its private lists and watches.
    """
    schedule = f"schedule:{user_id}"
    requesters = [list_requester(user_id), schedule]
    wait_for_bulk_requests(engine)
    with translate_db_errors(), engine.begin() as connection:
        check_ids = _read_user_checks(connection, user_id, requesters, domains)
    cancelled = 0
    for batch in _batches(check_ids):
        with translate_db_errors(), engine.begin() as connection:
            lock_requests(connection, batch)
            lock_shared_checks(connection, batch)  # All jobs at once, to keep the lock order.
            unwatched = _read_unwatched(connection, batch, user_id, is_leaving=is_leaving)
            orphan_ids = [check.id for check in unwatched if not check.is_listed]
            listed_ids = [check.id for check in unwatched if check.is_listed]
            job_ids = _withdraw(connection, orphan_ids, requesters)
            # A list still wants these checks, so only the schedule's request ends.
            job_ids += _withdraw(connection, listed_ids, [schedule])
            cancel(connection, job_ids, JOB_HOOKS)
            cancelled += len(job_ids)
    return cancelled


def _read_user_checks(
    connection: Connection, user_id: int, requesters: Sequence[str], domains: Sequence[str] | None
) -> Sequence[int]:
    user_checks = t"""
        SELECT id FROM fetches
        WHERE state = 'active'
            AND (CAST({domains} AS text[]) IS NULL OR domain = ANY(CAST({domains} AS text[])))
            AND (asked_by = {user_id} OR (
                -- A job names one requester. That moves to `promoted_from` if a visitor raises the
                -- job's priority by opening the domain's page.
                SELECT coalesce(promoted_from, requester) = ANY(CAST({requesters} AS text[]))
                    -- The others are in `wanted_by`. `?|` tests whether it has any of ours.
                    OR (task -> 'wanted_by') ?| CAST({requesters} AS text[])
                FROM jobs
                WHERE jobs.id = fetches.job_id
            ))
        ORDER BY id
    """
    return run_sql(connection, user_checks).scalars().all()


def _read_unwatched(
    connection: Connection, check_ids: Sequence[int], user_id: int, *, is_leaving: bool
) -> Sequence[Row[Any]]:
    is_watched = t"""EXISTS (
        SELECT FROM ({wanted_domains_sql(user_id)}) watched WHERE watched.domain = fetches.domain
    )"""
    if is_leaving:
        is_watched = t"false"  # The account's watches are about to be deleted.
    unwatched_checks = t"""
        SELECT id, {_is_listed_sql(user_id, is_leaving=is_leaving)} AS is_listed
        FROM fetches
        WHERE id = ANY(CAST({check_ids} AS bigint[])) AND NOT {is_watched}
    """
    return run_sql(connection, unwatched_checks).all()


def _is_listed_sql(user_id: int, *, is_leaving: bool) -> Template:
    """Return SQL for whether a list still justifies the user's check of `fetches.domain`."""
    is_user_enabled = t"EXISTS (SELECT FROM users WHERE id = {user_id} AND disabled_at IS NULL)"
    is_inheritable = t"(lists.for_team OR lists.shared)"
    is_own_list = t"lists.user_id = {user_id}"
    if is_leaving:  # The account's private lists are about to be deleted.
        is_own_list = t"{is_own_list} AND {is_inheritable}"
    return t"""
        EXISTS (
            SELECT FROM list_domains
            JOIN lists ON lists.id = list_domains.list_id
            JOIN users list_owner ON list_owner.id = lists.user_id
            WHERE list_domains.domain = fetches.domain
                AND list_owner.disabled_at IS NULL
                AND CASE
                    WHEN {is_user_enabled} THEN {is_own_list}
                    -- The account is disabled or gone, and others may have inherited its lists.
                    ELSE {is_inheritable}
                END
        )
    """


def _batches(check_ids: Sequence[int]) -> Iterator[Sequence[int]]:
    return (check_ids[start : start + BATCH] for start in range(0, len(check_ids), BATCH))


def _withdraw(
    connection: Connection, check_ids: Sequence[int], requesters: Sequence[str]
) -> list[int]:
    """Remove requesters from checks; return the job IDs of the checks that are left without any."""
    checks = lock_shared_checks(connection, check_ids)
    requested = [check for check in checks if any(name in check for name in requesters)]
    return [check.job_id for check in leave_checks(connection, requested, requesters)]
