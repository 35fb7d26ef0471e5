"""Lists of domains that people keep: whose they are, who sees them, and what is in them."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Engine, Row, exc, text

from ppcfetch.database.engine import translated
from ppcfetch.database.places import count_alone
from ppcfetch.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.queue.postgres.kinds import cancel
from ppcfetch.refresh.postgres.ends import KINDS
from ppcfetch.words import _, number

MAX_DOMAINS = 10_000
"""In a list."""
MAX_LISTS = 200
"""Of a person."""
MAX_SHOWN = 500
"""Own and shared lists that a person sees at once."""
MAX_NAME_LENGTH = 100
BATCH = 500
"""Checks that are cancelled in one transaction."""

# Somebody else's list that is not shared is like one that does not exist.
_VISIBLE = "(lists.user_id = :user OR lists.shared)"

_LISTS = f"""
SELECT lists.id, lists.name, lists.user_id, lists.shared, lists.refresh_every,
    lists.created_at, counted.domains, counted.running,
    EXISTS (SELECT FROM list_watches WHERE list_id = lists.id AND user_id = :user) AS watched
FROM lists
CROSS JOIN LATERAL (
    SELECT count(*) AS domains, count(fetches.id) AS running
    FROM list_domains
    LEFT JOIN fetches ON fetches.domain = list_domains.domain AND fetches.state = 'active'
    WHERE list_id = lists.id
) counted
WHERE {_VISIBLE}
"""
_ALL = text(f"""
{_LISTS} ORDER BY lists.user_id = :user DESC, lists.created_at DESC, lists.id DESC LIMIT :count
""")
_ONE = text(f"{_LISTS} AND lists.id = :list")

_OWNER = text(f"""
SELECT user_id FROM lists WHERE id = :list AND {_VISIBLE} FOR UPDATE
""")

_CREATE = text("""
INSERT INTO lists (user_id, name)
SELECT :user, :name WHERE (SELECT count(*) FROM lists WHERE user_id = :user) < :most
ON CONFLICT (user_id, name) DO NOTHING
RETURNING id
""")
_NAMED = text("SELECT id FROM lists WHERE user_id = :user AND name = :name")

_CHANGE = text("""
UPDATE lists SET name = :name, shared = :shared, refresh_every = :refresh_every WHERE id = :list
""")
_DELETE = text("DELETE FROM lists WHERE id = :list")

_ADD = text("""
INSERT INTO list_domains (list_id, domain)
SELECT :list, domain FROM unnest(CAST(:domains AS text[])) AS added (domain) ORDER BY domain
ON CONFLICT DO NOTHING
""")
_REMOVE = text("""
DELETE FROM list_domains WHERE list_id = :list AND domain = ANY(CAST(:domains AS text[]))
""")
_COUNT = text("SELECT count(*) FROM list_domains WHERE list_id = :list")

_WATCH = text(f"""
INSERT INTO list_watches (user_id, list_id)
SELECT :user, id FROM lists WHERE id = :list AND {_VISIBLE}
ON CONFLICT DO NOTHING
""")
_UNWATCH = text("DELETE FROM list_watches WHERE user_id = :user AND list_id = :list")

# What somebody else wants as well continues.
_OWN_CHECKS = """
SELECT fetches.id, fetches.job_id FROM list_domains
JOIN fetches ON fetches.domain = list_domains.domain AND fetches.state = 'active'
JOIN jobs ON jobs.id = fetches.job_id
WHERE list_domains.list_id = :list AND jobs.requester = :requester AND NOT fetches.also_wanted
    AND NOT EXISTS (SELECT FROM followers WHERE fetch_id = fetches.id)
"""
_NEXT_CHECKS = text(f"{_OWN_CHECKS} AND fetches.id > :after ORDER BY fetches.id LIMIT :count")
_SAME_CHECKS = text(f"{_OWN_CHECKS} AND fetches.id = ANY(CAST(:ids AS bigint[]))")
_KEEP_FROM_JOINING = text("""
SELECT pg_advisory_xact_lock(hashtextextended('ppcfetch.follow', id))
FROM unnest(CAST(:ids AS bigint[])) AS asked (id)
""")


@dataclass(frozen=True, slots=True)
class KeptList:
    """A list as one of the people sees it who may."""

    id: int
    name: str
    user_id: int
    """Whose list it is."""
    shared: bool
    refresh_every: timedelta | None
    created_at: datetime
    domains: int
    running: int
    """Domains that are being checked."""
    watched: bool
    """Whether the person watches every domain of it."""


def requester_of(user_id: int) -> str:
    """Return whose turn checks of a person's lists take: not that of their single checks."""
    return f"lists:{user_id}"


class PostgresLists:
    """Lists of domains. Reads go to an engine that may be unable to write.

    Raises: NotFound from every method that names a list which the person may not see;
    NotAllowedNow from those that change one of somebody else.
    """

    def __init__(self, reading: Engine, writing: Engine) -> None:
        self._reading = reading
        self._writing = writing

    def visible_to(self, user_id: int) -> Sequence[KeptList]:
        """Return a person's own lists and then the shared ones, newest first."""
        values = {"user": user_id, "count": MAX_SHOWN}
        with translated(), self._reading.begin() as connection:
            return [_kept(row) for row in connection.execute(_ALL, values)]

    def get(self, list_id: int, user_id: int) -> KeptList:
        """Return a list."""
        with translated(), self._reading.begin() as connection:
            row = connection.execute(_ONE, {"list": list_id, "user": user_id}).one_or_none()
        if row is None:
            raise _unknown(list_id)
        return _kept(row)

    def named(self, user_id: int, name: str) -> int | None:
        """Return the person's own list of this name."""
        with translated(), self._reading.begin() as connection:
            found: int | None = connection.scalar(_NAMED, {"user": user_id, "name": _name(name)})
        return found

    def create(self, user_id: int, name: str, domains: Sequence[DomainName] = ()) -> int:
        """Create a list and return its ID. Raises: NotAllowedNow, which says why it is refused."""
        values = {"user": user_id, "name": _name(name), "most": MAX_LISTS}
        with translated(), self._writing.begin() as connection:
            count_alone(connection, user_id)
            created: int | None = connection.scalar(_CREATE, values)
            if created is None:
                if connection.scalar(_NAMED, values) is not None:
                    raise _taken(name)
                sentence = _("You already have {} lists, the maximum.")
                raise NotAllowedNow(sentence.format(number(MAX_LISTS)))
            _add(connection, created, domains)
        return created

    def change(
        self,
        list_id: int,
        user_id: int,
        *,
        name: str,
        shared: bool,
        refresh_every: timedelta | None,
    ) -> None:
        """Rename a list, share it or not, and set how often it is refreshed."""
        values = {
            "list": list_id,
            "name": _name(name),
            "shared": shared,
            "refresh_every": refresh_every,
        }
        try:
            with translated(), self._writing.begin() as connection:
                _require_owner(connection, list_id, user_id)
                connection.execute(_CHANGE, values)
        except exc.IntegrityError:
            raise _taken(name) from None

    def require_owner(self, list_id: int, user_id: int) -> None:
        """Return if a list is the person's own."""
        with translated(), self._writing.begin() as connection:
            _require_owner(connection, list_id, user_id)

    def delete(self, list_id: int, user_id: int) -> None:
        """Delete a list. What is stored of its domains stays."""
        with translated(), self._writing.begin() as connection:
            _require_owner(connection, list_id, user_id)
            connection.execute(_DELETE, {"list": list_id})

    def add(self, list_id: int, user_id: int, domains: Sequence[DomainName]) -> int:
        """Add domains to a list; return how many are new there."""
        with translated(), self._writing.begin() as connection:
            _require_owner(connection, list_id, user_id)
            return _add(connection, list_id, domains)

    def remove(self, list_id: int, user_id: int, domains: Sequence[DomainName]) -> int:
        """Remove domains from a list; return how many were there."""
        values = {"list": list_id, "domains": [domain.name for domain in domains]}
        with translated(), self._writing.begin() as connection:
            _require_owner(connection, list_id, user_id)
            return connection.execute(_REMOVE, values).rowcount

    def watch(self, list_id: int, user_id: int) -> None:
        """Watch every domain that is in a list, now and later."""
        values = {"list": list_id, "user": user_id}
        self.get(list_id, user_id)
        with translated(), self._writing.begin() as connection:
            connection.execute(_WATCH, values)

    def unwatch(self, list_id: int, user_id: int) -> None:
        """Watch a list no longer."""
        with translated(), self._writing.begin() as connection:
            connection.execute(_UNWATCH, {"list": list_id, "user": user_id})

    def cancel(self, list_id: int, user_id: int) -> int:
        """Cancel the checks that the owner requested for a list; return how many.

        Those that somebody else wants as well continue, and what was read is kept.
        """
        values = {"list": list_id, "requester": requester_of(user_id), "count": BATCH}
        cancelled, after = 0, 0
        while True:
            with translated(), self._writing.begin() as connection:
                if not after:
                    _require_owner(connection, list_id, user_id)
                ids = [
                    row.id for row in connection.execute(_NEXT_CHECKS, {**values, "after": after})
                ]
                if not ids:
                    return cancelled
                connection.execute(_KEEP_FROM_JOINING, {"ids": ids})
                jobs = [
                    row.job_id for row in connection.execute(_SAME_CHECKS, {**values, "ids": ids})
                ]
                cancel(connection, jobs, KINDS)
            cancelled, after = cancelled + len(jobs), ids[-1]


def _kept(row: Row[Any]) -> KeptList:
    return KeptList(
        id=row.id,
        name=row.name,
        user_id=row.user_id,
        shared=row.shared,
        refresh_every=row.refresh_every,
        created_at=row.created_at,
        domains=row.domains,
        running=row.running,
        watched=row.watched,
    )


def _name(typed: str) -> str:
    """Return the name of a list as it is stored. Raises: NotAllowedNow."""
    name = " ".join("".join(char if char.isprintable() else " " for char in typed).split())
    if not name:
        raise NotAllowedNow(_("Give the list a name."))
    if len(name) > MAX_NAME_LENGTH:
        sentence = _("That name is too long: at most {} characters.")
        raise NotAllowedNow(sentence.format(number(MAX_NAME_LENGTH)))
    return name


def _taken(name: str) -> NotAllowedNow:
    return NotAllowedNow(_("You already have a list named “{}”.").format(_name(name)))


def _unknown(list_id: int) -> NotFound:
    return NotFound(f"there is no list {list_id}")


def _require_owner(connection: Connection, list_id: int, user_id: int) -> None:
    """Lock a list for a change. Raises: NotFound, NotAllowedNow."""
    owner = connection.scalar(_OWNER, {"list": list_id, "user": user_id})
    if owner is None:
        raise _unknown(list_id)
    if owner != user_id:
        raise NotAllowedNow(_("Only the person who made this list can change it."))


def _add(connection: Connection, list_id: int, domains: Sequence[DomainName]) -> int:
    values = {"list": list_id, "domains": [domain.name for domain in domains]}
    added = connection.execute(_ADD, values).rowcount
    if connection.scalar(_COUNT, values) > MAX_DOMAINS:
        sentence = _("A list can have at most {} domains.")
        raise NotAllowedNow(sentence.format(number(MAX_DOMAINS)))
    return added
