"""The people who request a fetch: one row each, until they withdraw."""

from collections.abc import Sequence

from sqlalchemy import Connection, Engine, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.parties import COMMAND
from ppcfetch.fetching.refresh.postgres.ends import cancel_fetch, stop_check
from ppcfetch.fetching.refresh.postgres.parties import add_party, leave_checks, lock_parties
from ppcfetch.infrastructure.database.engine import translated

# Requests for the same fetch and withdrawals wait for each other, so that nobody is added to what
# is just being ended. It comes before any row is locked, so the order of locks is not touched.
_ONE_BY_ONE = text("SELECT pg_advisory_xact_lock(hashtextextended('ppcfetch.follow', :fetch))")

_KEEP_FROM_JOINING = text("""
SELECT pg_advisory_xact_lock(hashtextextended('ppcfetch.follow', id))
FROM unnest(CAST(:ids AS bigint[])) AS asked (id)
""")

_IS_ACTIVE = text("SELECT true FROM fetches WHERE id = :fetch AND state = 'active'")

# The requester may be someone whose account is gone: then nobody is noted.
_ADD = text("""
INSERT INTO followers (fetch_id, user_id, joined_at)
SELECT :fetch, id, clock_timestamp() FROM users WHERE id = :user
ON CONFLICT (fetch_id, user_id) DO NOTHING
""")

_INCLUDES = text("""
SELECT EXISTS (SELECT FROM followers WHERE fetch_id = :fetch AND user_id = :user)
""")

_REQUESTED_BY = text("""
SELECT fetches.domain FROM followers JOIN fetches ON fetches.id = followers.fetch_id
WHERE followers.user_id = :user AND fetches.state = 'active'
ORDER BY fetches.id LIMIT :count
""")

_REMOVE = text("DELETE FROM followers WHERE fetch_id = :fetch AND user_id = :user")

# `confirmed_by` names those who have chosen to read all: a user's number, or "command".
_ADD_CONSENT = text("""
UPDATE jobs SET task = (task - 'unconfirmed') || jsonb_build_object(
    'confirmed_by',
    (coalesce(task -> 'confirmed_by', '[]') - CAST(:who AS text)) || to_jsonb(CAST(:who AS text))
)
WHERE id = :job AND task ? 'confirmed_by'
""")

# `withdrawn_at` tells the schedule to end the person's agreement for their watch of the domain.
_REMOVE_CONSENT = text("""
UPDATE jobs SET task = task || jsonb_build_object(
    'confirmed_by', (task -> 'confirmed_by') - CAST(:who AS text),
    'withdrawn_at', coalesce(task -> 'withdrawn_at', '{}')
        || jsonb_build_object(CAST(:who AS text), clock_timestamp())
)
WHERE id = :job AND task ? 'confirmed_by'
""")

# Otherwise the schedule would at once continue what the person has stopped.
_HOLD_BACK = text("""
UPDATE domains SET continued_at = now()
WHERE domain = (SELECT domain FROM fetches WHERE id = :fetch)
""")


def keep_active(connection: Connection, fetch_id: int) -> bool:
    """Delay withdrawals until the transaction ends; return False if the fetch has ended."""
    connection.execute(_ONE_BY_ONE, {"fetch": fetch_id})
    return connection.scalar(_IS_ACTIVE, {"fetch": fetch_id}) is not None


def keep_from_joining(connection: Connection, fetch_ids: Sequence[int]) -> None:
    """Delay requests for some fetches, given in rising order, until the transaction ends."""
    connection.execute(_KEEP_FROM_JOINING, {"ids": fetch_ids})


def add_requester(connection: Connection, fetch_id: int, user_id: int | None) -> None:
    """Add a person to those who request a fetch, or note that a command requests it.

    Either locks the fetch, so its job has to be locked before.
    """
    if user_id is None:
        add_party(connection, [fetch_id], COMMAND)
    else:
        connection.execute(_ADD, {"fetch": fetch_id, "user": user_id})


def is_requester(connection: Connection, fetch_id: int, user_id: int | None) -> bool:
    """Return whether a person has requested a fetch, and has not withdrawn."""
    return bool(connection.scalar(_INCLUDES, {"fetch": fetch_id, "user": user_id}))


def add_consent(connection: Connection, job_id: int, user_id: int | None) -> None:
    """Note that a person or a command wants all of a check that somebody has agreed to."""
    who = "command" if user_id is None else str(user_id)
    connection.execute(_ADD_CONSENT, {"job": job_id, "who": who})


def _withdraw(connection: Connection, fetch_id: int, user_id: int) -> bool:
    connection.execute(_ONE_BY_ONE, {"fetch": fetch_id})
    person = f"user:{user_id}"
    check = next(iter(lock_parties(connection, [fetch_id])), None)
    if check is None or person not in check:
        return False
    if not check.is_wanted_by_others([person]):
        cancel_fetch(connection, fetch_id)
        return False
    connection.execute(_REMOVE_CONSENT, {"job": check.job_id, "who": str(user_id)})
    if check.agreed == (str(user_id),):  # None of the others has agreed to pay for the rest.
        why = "it was stopped: the rest is read when somebody asks for it"
        stop_check(connection, check.job_id, why)
        connection.execute(_HOLD_BACK, {"fetch": fetch_id})
    elif leave_checks(connection, [check], [person]):  # The others have no pages left.
        cancel_fetch(connection, fetch_id)
        return False
    connection.execute(_REMOVE, {"fetch": fetch_id, "user": user_id})
    return True


class PostgresRequesters:
    """Who requests a fetch; reads go to an engine that may be unable to write."""

    def __init__(self, reading: Engine, writing: Engine) -> None:
        self._reading = reading
        self._writing = writing

    def include(self, fetch_id: int, user_id: int) -> bool:
        """Return whether a person requests a fetch."""
        with translated(), self._reading.begin() as connection:
            return is_requester(connection, fetch_id, user_id)

    def active_of(self, user_id: int, count: int) -> Sequence[DomainName]:
        """Return the domains of active fetches that a person requests, oldest first."""
        with translated(), self._reading.begin() as connection:
            asked = {"user": user_id, "count": count}
            return [DomainName(name) for name in connection.scalars(_REQUESTED_BY, asked)]

    def withdraw(self, fetch_id: int, user_id: int) -> bool:
        """Withdraw a person's request; without any request left, the fetch ends.

        Their consent to read all goes with it, and somebody who remains pays for the rest.
        Return whether somebody else wants the fetch.
        """
        with translated(), self._writing.begin() as connection:
            return _withdraw(connection, fetch_id, user_id)
