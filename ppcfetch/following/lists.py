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
from ppcfetch.following.cancelling import cancel_list, cancel_orphans
from ppcfetch.following.scope import visible_to
from ppcfetch.words import _, number

MAX_DOMAINS = 10_000
"""In a list."""
MAX_LISTS = 200
"""Of a person."""
MAX_SHOWN = 500
"""Own and shared lists that a person sees at once."""
MAX_NAME_LENGTH = 100

_VISIBLE = f"({visible_to(':user')}) lists"

_LISTS = f"""
SELECT lists.id, lists.name, lists.user_id, lists.shared, lists.refresh_every,
    lists.created_at, counted.domains, counted.running,
    EXISTS (SELECT FROM list_watches WHERE list_id = lists.id AND user_id = :user) AS watched
FROM {_VISIBLE}
CROSS JOIN LATERAL (
    SELECT count(*) AS domains, count(fetches.id) AS running
    FROM list_domains
    LEFT JOIN fetches ON fetches.domain = list_domains.domain AND fetches.state = 'active'
    WHERE list_id = lists.id
) counted
"""
_ALL = text(f"""
{_LISTS} ORDER BY lists.user_id = :user DESC, lists.created_at DESC, lists.id DESC LIMIT :count
""")
_ONE = text(f"{_LISTS} WHERE lists.id = :list")

_OWNER = text(f"""
SELECT user_id FROM {_VISIBLE} WHERE id = :list FOR UPDATE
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
# For good: sharing the list again must not revive the links.
_END_REPORTS = text("DELETE FROM reports WHERE list_id = :list AND user_id <> :user")
_NAMES = text("SELECT domain FROM list_domains WHERE list_id = :list")
_DELETE = text("DELETE FROM lists WHERE id = :list")
_OWNED = text("SELECT count(*) FROM lists WHERE user_id = :user")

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
SELECT :user, id FROM {_VISIBLE} WHERE id = :list
ON CONFLICT DO NOTHING
""")
_UNWATCH = text("DELETE FROM list_watches WHERE user_id = :user AND list_id = :list")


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
                raise _too_many()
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
                if not shared:
                    connection.execute(_END_REPORTS, {"list": list_id, "user": user_id})
        except exc.IntegrityError:
            raise _taken(name) from None

    def require_owner(self, list_id: int, user_id: int) -> None:
        """Return if a list is the person's own."""
        with translated(), self._writing.begin() as connection:
            _require_owner(connection, list_id, user_id)

    def require_room(
        self, list_id: int | None, user_id: int, domains: Sequence[DomainName]
    ) -> None:
        """Return if the domains would fit into a list, or into a new one. Nothing is stored."""
        names = {domain.name for domain in domains}
        with translated(), self._writing.begin() as connection:
            if list_id is not None:
                _require_owner(connection, list_id, user_id)
                names.update(connection.scalars(_NAMES, {"list": list_id}))
            elif connection.scalar(_OWNED, {"user": user_id}) >= MAX_LISTS:
                raise _too_many()
        if len(names) > MAX_DOMAINS:
            raise _too_long()

    def delete(self, list_id: int, user_id: int) -> None:
        """Delete a list, and cancel the checks that only it needed. What was read stays."""
        with translated(), self._writing.begin() as connection:
            _require_owner(connection, list_id, user_id)
            names = connection.scalars(_NAMES, {"list": list_id}).all()
            connection.execute(_DELETE, {"list": list_id})
        cancel_orphans(self._writing, user_id, names)

    def add(self, list_id: int, user_id: int, domains: Sequence[DomainName]) -> int:
        """Add domains to a list; return how many are new there."""
        with translated(), self._writing.begin() as connection:
            _require_owner(connection, list_id, user_id)
            return _add(connection, list_id, domains)

    def remove(self, list_id: int, user_id: int, domains: Sequence[DomainName]) -> int:
        """Remove domains from a list; return how many were there."""
        names = [domain.name for domain in domains]
        with translated(), self._writing.begin() as connection:
            _require_owner(connection, list_id, user_id)
            removed = connection.execute(_REMOVE, {"list": list_id, "domains": names}).rowcount
        cancel_orphans(self._writing, user_id, names)
        return removed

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
        self.require_owner(list_id, user_id)
        return cancel_list(self._writing, list_id, user_id)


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


def _too_many() -> NotAllowedNow:
    return NotAllowedNow(_("You already have {} lists, the maximum.").format(number(MAX_LISTS)))


def _too_long() -> NotAllowedNow:
    return NotAllowedNow(_("A list can have at most {} domains.").format(number(MAX_DOMAINS)))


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
        raise _too_long()
    return added
