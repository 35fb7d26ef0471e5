"""Track the users who have requested a check, and let them withdraw.

Several users can share one check. Each has a row in `followers` until they withdraw.
"""

from collections.abc import Sequence

from sqlalchemy import Connection, Engine, text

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

# Serialises the requests and withdrawals of one check, so that nobody joins a check that is being
# cancelled. It is taken before any row lock, so it does not affect the lock order.
_LOCK_REQUESTS = text("SELECT pg_advisory_xact_lock(hashtextextended('ppcfetch.follow', :fetch))")

_LOCK_REQUESTS_OF_MANY = text("""
SELECT pg_advisory_xact_lock(hashtextextended('ppcfetch.follow', id))
FROM unnest(CAST(:ids AS bigint[])) AS asked (id)
""")

_IS_ACTIVE = text("SELECT true FROM fetches WHERE id = :fetch AND state = 'active'")

# Inserts nothing if the user's account has been deleted.
_ADD_FOLLOWER = text("""
INSERT INTO followers (fetch_id, user_id, joined_at)
SELECT :fetch, id, clock_timestamp() FROM users WHERE id = :user
ON CONFLICT (fetch_id, user_id) DO NOTHING
""")

_IS_FOLLOWER = text("""
SELECT EXISTS (SELECT FROM followers WHERE fetch_id = :fetch AND user_id = :user)
""")

_SELECT_ACTIVE_CHECKS = text("""
SELECT fetches.domain, fetches.id FROM followers JOIN fetches ON fetches.id = followers.fetch_id
WHERE followers.user_id = :user AND fetches.state = 'active'
ORDER BY fetches.id LIMIT :count
""")

_REMOVE_FOLLOWER = text("DELETE FROM followers WHERE fetch_id = :fetch AND user_id = :user")

# Keeps the schedule from immediately continuing a check that the user has stopped.
_DEFER_CONTINUATION = text("""
UPDATE domains SET continued_at = now()
WHERE domain = (SELECT domain FROM fetches WHERE id = :fetch)
""")


def lock_for_joining(connection: Connection, check_id: int) -> bool:
    """Block withdrawals until the transaction ends; return False if the check has already ended."""
    connection.execute(_LOCK_REQUESTS, {"fetch": check_id})
    return connection.scalar(_IS_ACTIVE, {"fetch": check_id}) is not None


def lock_requests(connection: Connection, check_ids: Sequence[int]) -> None:
    """Block requests for these checks until the transaction ends. Pass IDs in ascending order."""
    connection.execute(_LOCK_REQUESTS_OF_MANY, {"ids": check_ids})


def add_requester(connection: Connection, check_id: int, user_id: int | None) -> None:
    """Record that a user, or a command if `user_id` is None, has requested a check.

    This locks the check's row, so the lock order requires the caller to lock its job first.
    """
    if user_id is None:
        add_background_requester(connection, [check_id], COMMAND)
    else:
        connection.execute(_ADD_FOLLOWER, {"fetch": check_id, "user": user_id})


def is_requester(connection: Connection, check_id: int, user_id: int | None) -> bool:
    """Return whether a user has requested a check, and has not withdrawn."""
    return bool(connection.scalar(_IS_FOLLOWER, {"fetch": check_id, "user": user_id}))


def _withdraw(connection: Connection, check_id: int, user_id: int) -> bool:
    connection.execute(_LOCK_REQUESTS, {"fetch": check_id})
    requester = f"user:{user_id}"
    active_checks = lock_shared_checks(connection, [check_id])
    if not active_checks or requester not in active_checks[0]:
        return False
    [check] = active_checks
    if not check.is_wanted_by_others([requester]):
        cancel_check(connection, check_id)
        return False
    remove_agreement(connection, check.job_id, user_id)
    if check.agreed == (str(user_id),):  # None of the others has agreed to pay for the rest.
        stop_check(connection, check.job_id, STOPPED_BY_USER)
        connection.execute(_DEFER_CONTINUATION, {"fetch": check_id})
    elif leave_checks(connection, [check], [requester]):  # The others cannot take it over.
        cancel_check(connection, check_id)
        return False
    connection.execute(_REMOVE_FOLLOWER, {"fetch": check_id, "user": user_id})
    return True


def withdraw_look_ups(engine: Engine, user_id: int) -> None:
    """Withdraw a user from every check that they have requested, as the Stop button does."""
    with translate_db_errors(), engine.begin() as connection:
        checks = connection.execute(_SELECT_ACTIVE_CHECKS, {"user": user_id, "count": None}).all()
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
            checks = connection.execute(_SELECT_ACTIVE_CHECKS, {"user": user_id, "count": count})
            return [DomainName(check.domain) for check in checks]

    def withdraw(self, check_id: int, user_id: int) -> bool:
        """Withdraw a user's request and agreement; return whether the check is kept for others.

        The check is cancelled if nobody else can take it over. If only this user had agreed, it
        stops and can be continued later. Otherwise `leave_checks` passes the rest to the others.
        """
        with translate_db_errors(), self._write_engine.begin() as connection:
            return _withdraw(connection, check_id, user_id)
