"""Cancel checks when a user stops a domain list's checks, or no longer follows a domain.

A check can have several requesters, such as `lists:7` (the lists of user 7) and `schedule:7` (that
user's automatic checks). It ends when no remaining requester can take it over. Stored ads stay.

A user's schedule wants a domain while the user watches it. The user's lists also want it while it
is in one of them. Checks are cancelled after the change that made them unwanted has committed.
"""

from collections.abc import Iterator, Sequence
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
    wait_for_bulk_requests(engine)
    with translate_db_errors(), engine.begin() as connection:
        checks = read_shared_checks(connection, run_sql(connection, active_checks).scalars().all())
    accounts = {account_of(requester) for check in checks for requester in check.background}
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
            job_ids += _withdraw(connection, listed_ids, [schedule])
            cancel(connection, job_ids, JOB_HOOKS)
            cancelled += len(job_ids)
    return cancelled


def _read_user_checks(
    connection: Connection, user_id: int, requesters: Sequence[str], domains: Sequence[str] | None
) -> Sequence[int]:
    """Return the active checks that the user started, or that one of `requesters` has requested."""
    # A job names one requester (in `promoted_from` if a visit promoted it), and the others in
    # `wanted_by`.
    query = t"""
        SELECT id FROM fetches
        WHERE state = 'active'
            AND (CAST({domains} AS text[]) IS NULL OR domain = ANY(CAST({domains} AS text[])))
            AND (asked_by = {user_id} OR (
                SELECT coalesce(promoted_from, requester) = ANY(CAST({requesters} AS text[]))
                    OR (task -> 'wanted_by') ?| CAST({requesters} AS text[])
                FROM jobs WHERE jobs.id = fetches.job_id
            ))
        ORDER BY id
    """
    return run_sql(connection, query).scalars().all()


def _read_unwatched(
    connection: Connection, check_ids: Sequence[int], user_id: int, *, is_leaving: bool
) -> Sequence[Row[Any]]:
    """Return the checks whose domains the user no longer watches, and whether each `is_listed`."""
    query = t"""
        SELECT id, EXISTS (
            SELECT FROM list_domains
            JOIN lists ON lists.id = list_id JOIN users ON users.id = user_id
            WHERE list_domains.domain = fetches.domain AND disabled_at IS NULL AND CASE
                WHEN EXISTS (SELECT FROM users WHERE id = {user_id} AND disabled_at IS NULL)
                    -- Of an account that is leaving, only the lists that others may inherit count.
                    THEN user_id = {user_id} AND (for_team OR shared OR NOT {is_leaving})
                -- Others may have inherited such a list from the account.
                ELSE for_team OR shared END
        ) AS is_listed
        FROM fetches
        WHERE id = ANY(CAST({check_ids} AS bigint[])) AND NOT EXISTS (
            SELECT FROM ({wanted_domains_sql(user_id)}) wanted
            WHERE wanted.domain = fetches.domain AND NOT {is_leaving}
        )
    """
    return run_sql(connection, query).all()


def _batches(check_ids: Sequence[int]) -> Iterator[Sequence[int]]:
    return (check_ids[start : start + BATCH] for start in range(0, len(check_ids), BATCH))


def _withdraw(
    connection: Connection, check_ids: Sequence[int], requesters: Sequence[str]
) -> list[int]:
    """Remove requesters from checks; return the job IDs of the checks that are left without any."""
    checks = lock_shared_checks(connection, check_ids)
    requested = [check for check in checks if any(name in check for name in requesters)]
    return [check.job_id for check in leave_checks(connection, requested, requesters)]
