"""Create, read and change users' domain lists, for the site, the API and the command line.

A list has one owner. If it is `shared`, every signed-in user can see it; if it is `for_team`,
colleagues and operators can edit it. Each domain in it is a client (whom the user works for) or a
rival. The domains of a watched list are checked for new ads regularly, and appear in the inbox.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Engine, Row, exc, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.followed import editable_lists_sql, visible_lists_sql
from ppcfetch.formatting import _, number
from ppcfetch.infrastructure.database.cached_plans import planned_once
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.user_limits import lock_user_limits
from ppcfetch.lists.cancelling import cancel_list, cancel_orphans
from ppcfetch.lists.editing import log_edit, require_editor, require_owner
from ppcfetch.lists.losses import refusing_losses
from ppcfetch.lists.rivalries import SHOW_MENTIONS
from ppcfetch.lists.roles import SET_WATCH_ROLE, Role
from ppcfetch.lists.team import is_member, keeping_team_verdicts, revoke_team_access

MAX_DOMAINS = 10_000
"""A list can contain at most this many domains."""
MAX_LISTS = 200
"""A user can own at most this many lists."""
MAX_SHOWN = 500
"""A user is shown at most this many lists, own and shared together."""
MAX_NAME_LENGTH = 100
_MAX_NAMED = 10
"""An audit log entry or a message names at most this many domains."""

_VISIBLE_SQL = f"({visible_lists_sql(':user')}) lists"
_EDITABLE_SQL = f"SELECT id FROM ({editable_lists_sql(':user')}) edited"
# The user ID under which a watch is stored. A team shares one watch, stored under the list's owner.
_WATCHER_SQL = (
    f"CASE WHEN lists.for_team AND lists.id IN ({_EDITABLE_SQL}) THEN lists.user_id ELSE :user END"
)

# One row per list that `:user` may see, with the fields of `UserDomainList`.
_LISTS_SQL = f"""
SELECT lists.id, lists.name, lists.user_id, lists.shared, lists.refresh_every,
    lists.created_at, counted.domains, counted.running, counted.rivals, lists.for_team,
    lists.id IN ({_EDITABLE_SQL}) AS can_edit,
    EXISTS (
        SELECT FROM list_watches WHERE list_id = lists.id AND user_id IN (:user, {_WATCHER_SQL})
    ) AS watched
FROM {_VISIBLE_SQL}
CROSS JOIN LATERAL (
    SELECT count(*) AS domains, count(fetches.id) AS running,
        count(*) FILTER (WHERE is_rival) AS rivals
    FROM list_domains
    LEFT JOIN fetches ON fetches.domain = list_domains.domain AND fetches.state = 'active'
    WHERE list_id = lists.id
) counted
"""
# A disabled account's shared list is offered only to its team, and to those who follow it.
_SELECT_LISTS = text(f"""
SELECT * FROM ({_LISTS_SQL}) lists
WHERE can_edit OR watched
    OR EXISTS (SELECT FROM users WHERE users.id = lists.user_id AND disabled_at IS NULL)
    OR EXISTS (SELECT FROM subscriptions WHERE list_id = lists.id AND user_id = :user)
ORDER BY lists.user_id = :user DESC, can_edit DESC, lists.created_at DESC, lists.id DESC
LIMIT :count
""")
_SELECT_LIST = planned_once(f"{_LISTS_SQL} WHERE lists.id = :list")

_INSERT_LIST = text("""
INSERT INTO lists (user_id, name)
SELECT :user, :name WHERE (SELECT count(*) FROM lists WHERE user_id = :user) < :most
ON CONFLICT (user_id, name) DO NOTHING
RETURNING id
""")
_SELECT_BY_NAME = text("SELECT id FROM lists WHERE user_id = :user AND name = :name")
_SELECT_BY_DOMAIN = text("""
SELECT id, user_id FROM lists JOIN list_domains ON list_id = id WHERE domain = :domain
""")
_IS_UNUSED = text("""
SELECT NOT EXISTS (
    SELECT FROM list_domains WHERE list_id = :list
    UNION ALL SELECT FROM saved_ads WHERE list_id = :list
    UNION ALL SELECT FROM offer_links WHERE list_id = :list
    UNION ALL SELECT FROM subscriptions WHERE list_id = :list
)
""")

_UPDATE_LIST = text("""
UPDATE lists SET name = :name, shared = :shared, refresh_every = :refresh_every,
    scheduled_at = CASE WHEN refresh_every IS DISTINCT FROM CAST(:refresh_every AS interval)
        THEN now() ELSE scheduled_at END
WHERE id = :list
""")
# The reports are deleted, not hidden: sharing the list again must not revive their links.
_DELETE_NON_EDITOR_REPORTS = text(f"""
DELETE FROM reports
WHERE list_id = :list
    AND list_id NOT IN (SELECT id FROM ({editable_lists_sql("reports.user_id")}) edited)
""")
_SET_FOR_TEAM = text("UPDATE lists SET for_team = :for_team WHERE id = :list")
_SELECT_DOMAINS = text("SELECT domain FROM list_domains WHERE list_id = :list")
_DELETE_LIST = text("DELETE FROM lists WHERE id = :list")
_COUNT_OWN_LISTS = text("SELECT count(*) FROM lists WHERE user_id = :user")

_ADD_DOMAINS = text("""
INSERT INTO list_domains (list_id, domain, is_rival)
SELECT :list, domain, domain IN (SELECT unnest(CAST(:rivals AS text[])))
FROM unnest(CAST(:domains AS text[])) AS added (domain) ORDER BY domain
ON CONFLICT DO NOTHING
""")
_SET_ROLE = text("""
UPDATE list_domains SET is_rival = :is_rival
WHERE list_id = :list AND domain = ANY(CAST(:domains AS text[]))
""")
# Unticks domains under "Rivals to name" in everybody's report forms. A domain that becomes a client
# must not stay in the reports to other clients, even if it was removed and added again.
_UNTICK_IN_REPORTS = text("""
UPDATE report_choices
SET rivals = ARRAY(SELECT unnest(rivals) EXCEPT SELECT unnest(CAST(:domains AS text[])))
WHERE list_id = :list AND rivals && CAST(:domains AS text[])
""")
_SELECT_RIVALS_AMONG = text("""
SELECT domain FROM list_domains
WHERE list_id = :list AND is_rival AND domain = ANY(CAST(:domains AS text[]))
""")
_ATTACH_ALERT = text("""
INSERT INTO list_alerts (list_id, alert_id)
SELECT list_id, id FROM brand_alerts JOIN list_domains USING (domain)
WHERE list_id = :list AND user_id = :user AND domain = ANY(CAST(:domains AS text[]))
ON CONFLICT DO NOTHING
""")
# Detaches the brand alerts of `:user` for these domains, or everybody's if `:user` is NULL.
_DETACH_ALERTS = text("""
DELETE FROM list_alerts USING brand_alerts
WHERE list_id = :list AND id = alert_id AND domain = ANY(CAST(:domains AS text[]))
    AND user_id = coalesce(CAST(:user AS bigint), user_id)
""")
_REMOVE_DOMAINS = text("""
DELETE FROM list_domains WHERE list_id = :list AND domain = ANY(CAST(:domains AS text[]))
""")
# Client reports go on hiding these domains: see `reports.hidden_domains`.
_RECORD_REMOVALS = text("""
INSERT INTO removed_list_domains (list_id, domain)
SELECT list_id, domain FROM list_domains
WHERE list_id = :list AND domain = ANY(CAST(:domains AS text[]))
ON CONFLICT DO NOTHING
""")
_COUNT_DOMAINS = text("SELECT count(*) FROM list_domains WHERE list_id = :list")

_WATCH = text(f"""
INSERT INTO list_watches (user_id, list_id)
SELECT {_WATCHER_SQL}, id FROM {_VISIBLE_SQL} WHERE id = :list
ON CONFLICT DO NOTHING
""")
_UNWATCH = text(f"""
DELETE FROM list_watches
WHERE list_id = :list AND user_id IN (:user, (SELECT {_WATCHER_SQL} FROM lists WHERE id = :list))
""")


@dataclass(frozen=True, slots=True)
class UserDomainList:
    """A domain list, with the permissions of the user who is viewing it."""

    id: int
    name: str
    user_id: int
    """The list's owner."""
    shared: bool
    refresh_every: timedelta | None
    created_at: datetime
    domains: int
    running: int
    """How many of its domains are being checked."""
    watched: bool
    """Whether the viewer, or their team, watches the list."""
    rivals: int = 0
    """How many of its domains are rivals. The others are clients."""
    for_team: bool = False
    """Whether colleagues and operators may edit it."""
    can_edit: bool = False
    """Whether the viewer may change it, and sees its notes and attached alerts."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ListEdit:
    """Several changes to a list, which `Lists.edit` makes together. The defaults change nothing."""

    name: str | None = None
    is_watched: bool | None = None
    clients: Sequence[DomainName] = ()
    """The clients to add. A domain that the list already has keeps its role."""
    rivals: Sequence[DomainName] = ()
    """The rivals to add."""
    removed: Sequence[DomainName] = ()

    @property
    def needs_editor(self) -> bool:
        """Whether it changes the list itself. Everybody who sees a list may watch it."""
        return self.name is not None or bool(self.clients or self.rivals or self.removed)


class Lists:
    """Stores domain lists. The `reading` engine may be read-only.

    Methods raise NotFound for a list that the user may not see, and NotAllowedNow for a change to a
    list that the user may not edit. If `accepts_losses` is false, a change that would lose report
    links, drafts or other users' news raises UnacceptedLosses instead.
    """

    def __init__(self, reading: Engine, writing: Engine) -> None:
        self._reading = reading
        self._writing = writing

    def visible_to(self, user_id: int) -> Sequence[UserDomainList]:
        """Return a user's own lists, the team's and then the shared ones, newest first."""
        params = {"user": user_id, "count": MAX_SHOWN}
        with translate_db_errors(), self._reading.begin() as connection:
            rows = connection.execute(_SELECT_LISTS, params)
            return [UserDomainList(**row._asdict()) for row in rows]

    def get(self, list_id: int, user_id: int) -> UserDomainList:
        """Return a list that the user may see."""
        with translate_db_errors(), self._reading.begin() as connection:
            row = connection.execute(_SELECT_LIST, {"list": list_id, "user": user_id}).one_or_none()
        if row is None:
            raise NotFound(f"there is no list {list_id}")
        return UserDomainList(**row._asdict())

    def named(self, user_id: int, name: str) -> int | None:
        """Return the ID of the user's own list with this name, or None."""
        with translate_db_errors(), self._reading.begin() as connection:
            list_id: int | None = connection.scalar(
                _SELECT_BY_NAME, {"user": user_id, "name": _clean_name(name)}
            )
        return list_id

    def containing(self, domain: DomainName) -> list[tuple[int, int]]:
        """Return the ID and the owner of each list that has a domain."""
        with translate_db_errors(), self._reading.begin() as connection:
            rows = connection.execute(_SELECT_BY_DOMAIN, {"domain": domain.name})
            return [(row.id, row.user_id) for row in rows]

    def is_unused(self, list_id: int) -> bool:
        """Return whether a list has no domain, saved ad, secret URL or subscription."""
        with translate_db_errors(), self._writing.begin() as connection:
            return bool(connection.scalar(_IS_UNUSED, {"list": list_id}))

    def create(
        self,
        user_id: int,
        name: str,
        domains: Sequence[DomainName] = (),
        rivals: Sequence[DomainName] = (),
    ) -> int:
        """Create a list and return its ID. Raises: NotAllowedNow, which says why it is refused."""
        params = {"user": user_id, "name": _clean_name(name), "most": MAX_LISTS}
        with translate_db_errors(), self._writing.begin() as connection:
            lock_user_limits(connection, user_id)  # Locks the user, so that `MAX_LISTS` holds.
            list_id: int | None = connection.scalar(_INSERT_LIST, params)
            if list_id is None:
                if connection.scalar(_SELECT_BY_NAME, params) is not None:
                    raise _name_taken(name)
                raise _too_many_lists()
            _add_domains(connection, list_id, domains, rivals)
        return list_id

    def change(
        self,
        list_id: int,
        user_id: int,
        *,
        name: str,
        shared: bool,
        refresh_every: timedelta | None,
        accepts_losses: bool = True,
    ) -> None:
        """Rename a list, share it or not, and set how often it is checked.

        Only its owner can change whether it is shared.
        """
        with translate_db_errors(), self._writing.begin() as connection:
            before = require_editor(connection, list_id, user_id)
            if shared != before.shared:
                require_owner(connection, list_id, user_id)
            settings = {"name": name, "shared": shared, "refresh_every": refresh_every}
            with refusing_losses(connection, list_id, user_id, accepts_losses=accepts_losses):
                _update_list(connection, list_id, user_id, before, changes=settings)
                if not shared:
                    connection.execute(_DELETE_NON_EDITOR_REPORTS, {"list": list_id})

    def edit(self, list_id: int, user_id: int, edit: ListEdit, *, accepts_losses: bool) -> None:
        """Make all of the changes or none. UnacceptedLosses names the losses of all of them."""
        owner_id = self.get(list_id, user_id).user_id
        with translate_db_errors(), self._writing.begin() as connection:
            before = require_editor(connection, list_id, user_id) if edit.needs_editor else None
            with refusing_losses(connection, list_id, user_id, accepts_losses=accepts_losses):
                if before and edit.name is not None:
                    _update_list(connection, list_id, user_id, before, changes={"name": edit.name})
                # Removing comes first, because it makes room in a full list.
                if edit.removed:
                    _remove_domains(connection, list_id, user_id, edit.removed)
                if edit.clients or edit.rivals:
                    _extend_list(connection, list_id, user_id, edit.clients, rivals=edit.rivals)
                if edit.is_watched is not None:
                    _set_watched(connection, list_id, user_id, is_watched=edit.is_watched)
        if edit.removed:
            cancel_orphans(self._writing, owner_id, [domain.name for domain in edit.removed])

    def set_for_team(
        self, list_id: int, user_id: int, *, for_team: bool, accepts_losses: bool = True
    ) -> None:
        """Allow or forbid colleagues and operators to edit a list. Only its owner can do this."""
        with translate_db_errors(), self._writing.begin() as connection:
            may_open = is_member(connection, user_id, lock=True)
            if require_owner(connection, list_id, user_id).for_team == for_team:
                return
            if for_team and not may_open:
                raise NotAllowedNow(_("Only colleagues and operators can open a list to the team."))
            # `log_edit` logs only while `for_team` is set, so exactly one of these two calls logs.
            log_edit(connection, list_id, user_id, "closed it to the team")
            with (
                refusing_losses(connection, list_id, user_id, accepts_losses=accepts_losses),
                keeping_team_verdicts(connection, list_id),
            ):
                connection.execute(_SET_FOR_TEAM, {"list": list_id, "for_team": for_team})
                if not for_team:
                    revoke_team_access(connection, list_id)
            log_edit(connection, list_id, user_id, "opened it to the team")

    def require_editor(self, list_id: int, user_id: int) -> None:
        """Raise unless the user may edit the list."""
        with translate_db_errors(), self._writing.begin() as connection:
            require_editor(connection, list_id, user_id)

    def require_room(
        self, list_id: int | None, user_id: int, domains: Sequence[DomainName]
    ) -> None:
        """Raise unless the domains would fit into the list, or a new one if `list_id` is None."""
        names = {domain.name for domain in domains}
        with translate_db_errors(), self._writing.begin() as connection:
            if list_id is not None:
                require_editor(connection, list_id, user_id)
                names.update(connection.scalars(_SELECT_DOMAINS, {"list": list_id}))
            elif connection.scalar(_COUNT_OWN_LISTS, {"user": user_id}) >= MAX_LISTS:
                raise _too_many_lists()
        if len(names) > MAX_DOMAINS:
            raise _too_many_domains()

    def delete(self, list_id: int, user_id: int, *, accepts_losses: bool = True) -> None:
        """Delete a list, and cancel the checks that only it needed. Stored ads stay."""
        with translate_db_errors(), self._writing.begin() as connection:
            require_owner(connection, list_id, user_id)
            names = connection.scalars(_SELECT_DOMAINS, {"list": list_id}).all()
            log_edit(connection, list_id, user_id, "deleted it")
            with (
                refusing_losses(connection, list_id, user_id, accepts_losses=accepts_losses),
                keeping_team_verdicts(connection, list_id),
            ):
                connection.execute(_DELETE_LIST, {"list": list_id})
        cancel_orphans(self._writing, user_id, names)

    def add(
        self,
        list_id: int,
        user_id: int,
        domains: Sequence[DomainName],
        rivals: Sequence[DomainName] = (),
    ) -> int:
        """Add domains and rivals to a list; return how many are new there.

        Rows that the list already has keep their role: only `set_role` changes one.
        """
        with translate_db_errors(), self._writing.begin() as connection:
            require_editor(connection, list_id, user_id)
            return _extend_list(connection, list_id, user_id, domains, rivals=rivals)

    def set_role(
        self, list_id: int, user_id: int, domains: Sequence[DomainName], role: Role
    ) -> int:
        """Make domains clients or rivals; return how many of them are in the list."""
        names = [domain.name for domain in domains]
        params = {"list": list_id, "domains": names, "is_rival": role is Role.RIVAL}
        with translate_db_errors(), self._writing.begin() as connection:
            require_editor(connection, list_id, user_id)
            if role is Role.CLIENT:
                new_clients = connection.scalars(_SELECT_RIVALS_AMONG, params).all()
                connection.execute(_UNTICK_IN_REPORTS, params | {"domains": new_clients})
            if updated := connection.execute(_SET_ROLE, params).rowcount:
                description = f"set the role of {format_domains(domains)} to {role}"
                log_edit(connection, list_id, user_id, description)
        return updated

    def set_role_everywhere(self, user_id: int, domain: DomainName, role: Role) -> None:
        """Set a domain's role in the user's own watch. Despite the name, no list is changed."""
        params = {"user": user_id, "domain": domain.name, "is_rival": role is Role.RIVAL}
        with translate_db_errors(), self._writing.begin() as connection:
            connection.execute(SET_WATCH_ROLE, params)

    def show_mentions(self, list_id: int, user_id: int, *, shows: bool) -> None:
        """Set whether a list's editors are notified when a rival's ad names a client."""
        with translate_db_errors(), self._writing.begin() as connection:
            require_editor(connection, list_id, user_id)
            connection.execute(SHOW_MENTIONS, {"list": list_id, "shows": shows})
            log_edit(connection, list_id, user_id, f"turned mentions {'on' if shows else 'off'}")

    def set_attached(
        self, list_id: int, user_id: int, domain: DomainName, *, is_attached: bool
    ) -> None:
        """Set whether the list's editors see the user's brand alert for one of its domains."""
        params = {"list": list_id, "user": user_id, "domains": [domain.name]}
        with translate_db_errors(), self._writing.begin() as connection:
            require_editor(connection, list_id, user_id)
            statement = _ATTACH_ALERT if is_attached else _DETACH_ALERTS
            if connection.execute(statement, params).rowcount:
                verb = "attached" if is_attached else "detached"
                log_edit(connection, list_id, user_id, f"{verb} the alert for {domain.name}")

    def remove(
        self,
        list_id: int,
        user_id: int,
        domains: Sequence[DomainName],
        *,
        accepts_losses: bool = True,
    ) -> int:
        """Remove domains from a list; return how many were there."""
        with translate_db_errors(), self._writing.begin() as connection:
            owner_id = require_editor(connection, list_id, user_id).user_id
            with refusing_losses(connection, list_id, user_id, accepts_losses=accepts_losses):
                removed = _remove_domains(connection, list_id, user_id, domains)
        cancel_orphans(self._writing, owner_id, [domain.name for domain in domains])
        return removed

    def watch(self, list_id: int, user_id: int) -> None:
        """Watch all present and future domains of a list. A team shares one watch per list."""
        self.edit(list_id, user_id, ListEdit(is_watched=True), accepts_losses=True)

    def unwatch(self, list_id: int, user_id: int, *, accepts_losses: bool = True) -> None:
        """Stop watching a list."""
        with (
            translate_db_errors(),
            self._writing.begin() as connection,
            refusing_losses(connection, list_id, user_id, accepts_losses=accepts_losses),
        ):
            _set_watched(connection, list_id, user_id, is_watched=False)

    def cancel(self, list_id: int, user_id: int) -> int:
        """Cancel the checks that any editor requested for a list; return how many.

        Checks that somebody else has also requested continue, and stored ads stay.
        """
        with translate_db_errors(), self._writing.begin() as connection:
            owner_id = require_editor(connection, list_id, user_id).user_id
        return cancel_list(self._writing, list_id, owner_id)


def _clean_name(typed: str) -> str:
    """Normalise the whitespace in a list's name, and validate its length. Raises: NotAllowedNow."""
    printable = "".join(char if char.isprintable() else " " for char in typed)
    name = " ".join(printable.split())
    if not name:
        raise NotAllowedNow(_("Give the list a name."))
    if len(name) > MAX_NAME_LENGTH:
        message = _("That name is too long: at most {} characters.")
        raise NotAllowedNow(message.format(number(MAX_NAME_LENGTH)))
    return name


def _name_taken(name: str) -> NotAllowedNow:
    return NotAllowedNow(_("You already have a list named “{}”.").format(_clean_name(name)))


def _too_many_lists() -> NotAllowedNow:
    return NotAllowedNow(_("You already have {} lists, the maximum.").format(number(MAX_LISTS)))


def _too_many_domains() -> NotAllowedNow:
    return NotAllowedNow(_("A list can have at most {} domains.").format(number(MAX_DOMAINS)))


def format_domains(domains: Sequence[DomainName]) -> str:
    """Name the first few domains, and count the others."""
    names = ", ".join(domain.name for domain in domains[:_MAX_NAMED])
    return f"{names} and {len(domains) - _MAX_NAMED} more" if domains[_MAX_NAMED:] else names


def _update_list(
    connection: Connection,
    list_id: int,
    user_id: int,
    before: Row[Any],
    *,
    changes: Mapping[str, Any],
) -> None:
    """Change a list's name, sharing or check interval. `before` is the row of `require_editor`."""
    old_values = {key: getattr(before, key) for key in ("name", "shared", "refresh_every")}
    new_values = {**old_values, **changes, "name": _clean_name(changes["name"])}
    try:
        connection.execute(_UPDATE_LIST, {"list": list_id, **new_values})
    except exc.IntegrityError:
        if before.user_id == user_id:
            raise _name_taken(new_values["name"]) from None
        # The owner's other list of that name may be private.
        raise NotAllowedNow(_("This list cannot have that name. Choose another.")) from None
    for key, value in new_values.items():
        if value != old_values[key]:
            log_edit(connection, list_id, user_id, f"set {key} to {value}")


def _set_watched(connection: Connection, list_id: int, user_id: int, *, is_watched: bool) -> None:
    statement = _WATCH if is_watched else _UNWATCH
    has_changed = connection.execute(statement, {"list": list_id, "user": user_id}).rowcount
    if has_changed and is_member(connection, user_id):
        change = "watched it" if is_watched else "stopped watching it"
        log_edit(connection, list_id, user_id, change)


def _remove_domains(
    connection: Connection, list_id: int, user_id: int, domains: Sequence[DomainName]
) -> int:
    """Remove domains, and return how many were there. Call `cancel_orphans` after the commit."""
    params = {"list": list_id, "domains": [domain.name for domain in domains], "user": None}
    connection.execute(_DETACH_ALERTS, params)
    connection.execute(_UNTICK_IN_REPORTS, params)
    connection.execute(_RECORD_REMOVALS, params)
    with keeping_team_verdicts(connection, list_id):
        removed = connection.execute(_REMOVE_DOMAINS, params).rowcount
    if removed:
        log_edit(connection, list_id, user_id, f"removed {format_domains(domains)}")
    return removed


def _extend_list(
    connection: Connection,
    list_id: int,
    user_id: int,
    domains: Sequence[DomainName],
    *,
    rivals: Sequence[DomainName],
) -> int:
    all_domains = list(dict.fromkeys([*domains, *rivals]))
    log_edit(connection, list_id, user_id, f"added {format_domains(all_domains)}")
    return _add_domains(connection, list_id, domains, rivals)


def _add_domains(
    connection: Connection,
    list_id: int,
    domains: Sequence[DomainName],
    rivals: Sequence[DomainName],
) -> int:
    params = {
        "list": list_id,
        "domains": [domain.name for domain in (*domains, *rivals)],
        "rivals": [rival.name for rival in rivals],
    }
    added = connection.execute(_ADD_DOMAINS, params).rowcount
    if connection.scalar(_COUNT_DOMAINS, params) > MAX_DOMAINS:
        raise _too_many_domains()
    return added
