"""Track the users who have requested a check, and let them withdraw.

If Ada and Ben both ask for shop.example, they share one check, and each is one of its *requesters*.
When Ada presses Stop, she only withdraws her request: the check goes on for Ben if he can take it
over. The table `followers` has a row for each user who has requested a check.
"""

from collections.abc import Sequence
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.checks.billing.agreement import remove_agreement
from ppcfetch.checks.lifecycle.postgres.ends import cancel_check, stop_check
from ppcfetch.checks.lifecycle.postgres.shared_checks import (
    STOPPED_BY_USER,
    add_background_requester,
    leave_checks,
    lock_shared_checks,
)
from ppcfetch.checks.lifecycle.shared_check import COMMAND
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql


def lock_for_joining(connection: Connection, check_id: int) -> bool:
    """Block withdrawals until the transaction ends; return False if the check has already ended."""
    _lock_requests_of(connection, check_id)
    select_active = t"SELECT true FROM fetches WHERE id = {check_id} AND state = 'active'"
    return run_sql(connection, select_active).scalar() is not None


def _lock_requests_of(connection: Connection, check_id: int) -> None:
    """Serialise a check's requests and withdrawals, so that nobody joins while it is cancelled.

    This lock is taken before any row lock, so it does not affect the lock order.
    """
    lock = t"SELECT pg_advisory_xact_lock(hashtextextended('ppcfetch.follow', {check_id}))"
    run_sql(connection, lock)


def lock_requests(connection: Connection, check_ids: Sequence[int]) -> None:
    """Block requests for these checks until the transaction ends. Pass IDs in ascending order."""
    lock = t"""
        SELECT pg_advisory_xact_lock(hashtextextended('ppcfetch.follow', id))
        FROM unnest(CAST({check_ids} AS bigint[])) AS asked (id)
    """
    run_sql(connection, lock)


def add_requester(connection: Connection, check_id: int, user_id: int | None) -> None:
    """Record that a user, or a command if `user_id` is None, has requested a check.

    This locks the check's row, so the lock order requires the caller to lock its job first.
    """
    if user_id is None:
        add_background_requester(connection, [check_id], COMMAND)
        return
    # Inserts nothing if the user's account has been deleted.
    insert_follower = t"""
        INSERT INTO followers (fetch_id, user_id, joined_at)
        SELECT {check_id}, id, clock_timestamp() FROM users WHERE id = {user_id}
        ON CONFLICT (fetch_id, user_id) DO NOTHING
    """
    run_sql(connection, insert_follower)


def is_requester(connection: Connection, check_id: int, user_id: int | None) -> bool:
    """Return whether a user has requested a check, and has not withdrawn."""
    has_follower = t"""
        SELECT EXISTS (SELECT FROM followers WHERE fetch_id = {check_id} AND user_id = {user_id})
    """
    return bool(run_sql(connection, has_follower).scalar())


def _withdraw(connection: Connection, check_id: int, user_id: int) -> bool:
    """Withdraw a user; return True only if they have left a check that is kept for others."""
    _lock_requests_of(connection, check_id)
    active_checks = lock_shared_checks(connection, [check_id])
    if not active_checks:
        return False
    [check] = active_checks
    requester = f"user:{user_id}"
    if requester not in check:
        return False

    if not check.is_wanted_by_others([requester]):
        cancel_check(connection, check_id)
        return False

    remove_agreement(connection, check.job_id, user_id)
    has_agreed_alone = check.agreed_accounts == (str(user_id),)
    if has_agreed_alone:
        # None of the others has agreed to pay for the rest, so the check waits until one does.
        stop_check(connection, check.job_id, STOPPED_BY_USER)
        # Keep the schedule from immediately continuing a check that the user has stopped.
        defer_continuation = t"""
            UPDATE domains SET continued_at = now()
            WHERE domain = (SELECT domain FROM fetches WHERE id = {check_id})
        """
        run_sql(connection, defer_continuation)
    else:
        not_taken_over = leave_checks(connection, [check], [requester])
        if not_taken_over:
            cancel_check(connection, check_id)
            return False

    delete_follower = t"DELETE FROM followers WHERE fetch_id = {check_id} AND user_id = {user_id}"
    run_sql(connection, delete_follower)
    return True


def _read_requested_checks(
    connection: Connection, user_id: int, max_count: int | None = None
) -> Sequence[Row[Any]]:
    """Return the ID and domain of each active check that a user has requested, oldest first."""
    select_checks = t"""
        SELECT fetches.domain, fetches.id
        FROM followers
        JOIN fetches ON fetches.id = followers.fetch_id
        WHERE followers.user_id = {user_id} AND fetches.state = 'active'
        ORDER BY fetches.id
        LIMIT {max_count}
    """
    return run_sql(connection, select_checks).all()


def withdraw_look_ups(engine: Engine, user_id: int) -> None:
    """Withdraw a user from every check that they have requested, as the Stop button does."""
    with translate_db_errors(), engine.begin() as connection:
        checks = _read_requested_checks(connection, user_id)
    for check in checks:
        PostgresRequesters(engine, engine).withdraw(check.id, user_id)


class PostgresRequesters:
    """Reads and withdraws users' requests. The `reading` engine may be read-only."""

    def __init__(self, reading: Engine, writing: Engine) -> None:
        self._read_engine = reading
        self._write_engine = writing

    def include(self, check_id: int, user_id: int) -> bool:
        """Return whether a user is among a check's requesters."""
        with translate_db_errors(), self._read_engine.begin() as connection:
            return is_requester(connection, check_id, user_id)

    def requested_domains(self, user_id: int, count: int) -> Sequence[DomainName]:
        """Return the domains of a user's active checks, oldest first and at most `count`."""
        with translate_db_errors(), self._read_engine.begin() as connection:
            checks = _read_requested_checks(connection, user_id, count)
            return [DomainName(check.domain) for check in checks]

    def withdraw(self, check_id: int, user_id: int) -> bool:
        """Withdraw a user's request and agreement; return whether the check is kept for others.

        The check is cancelled if nobody else can take it over. If only this user had agreed, it
        stops and can be continued later. Otherwise `leave_checks` passes the rest to the others.
        """
        with translate_db_errors(), self._write_engine.begin() as connection:
            return _withdraw(connection, check_id, user_id)
