"""Create, read and change users' domain lists, for the site, the API and the command line.

An agency may keep a list "Oak" with its client oak.example and the rivals elm.example and
ash.example. A list has one owner. If it is `shared`, every signed-in user can see it. If it is
`for_team`, colleagues and operators are its *editors* too, besides the owner.

`Lists` checks the user's permission and makes a change in one transaction. After a change that can
leave checks unwanted, such as removing a domain, it cancels those checks. `watching` explains what
it means to watch a list.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from string.templatelib import Template
from typing import Any, TypedDict, Unpack

from sqlalchemy import Connection, Engine, Row, exc

from ppcfetch.checks.lifecycle.postgres.forgotten import lock_against_forgetting
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.followed import editable_lists_sql, list_domains_sql, visible_lists_sql
from ppcfetch.formatting import _, number
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.infrastructure.database.user_limits import lock_user_limits
from ppcfetch.lists.cancelling import cancel_list, cancel_unwanted
from ppcfetch.lists.domain_settings import (
    attach_alerts,
    detach_alerts,
    revoke_client_tables,
    untick_in_reports,
)
from ppcfetch.lists.editing import log_edit, require_editor, require_owner, require_visible
from ppcfetch.lists.losses import refusing_losses
from ppcfetch.lists.rivalries import set_shows_mentions
from ppcfetch.lists.roles import Role, set_watch_role
from ppcfetch.lists.team import is_member, keeping_team_verdicts, revoke_team_access
from ppcfetch.lists.watching import is_watched_sql, unwatch_list, watch_list

MAX_DOMAINS = 10_000
MAX_LISTS = 200
MAX_SHOWN = 500
"""A user is shown at most this many lists, own and shared together."""
MAX_NAME_LENGTH = 100
_MAX_NAMED = 10
"""An audit log entry or a message names at most this many domains."""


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
    """True to watch the list, False to stop watching it, and None to leave that as it is."""
    clients: Sequence[DomainName] = ()
    """The clients to add. A domain that the list already has keeps its role."""
    rivals: Sequence[DomainName] = ()
    """The rivals to add."""
    removed: Sequence[DomainName] = ()

    @property
    def needs_editor(self) -> bool:
        """Whether it changes the list itself. Everybody who sees a list may watch it."""
        return self.name is not None or bool(self.clients or self.rivals or self.removed)


class ListSettings(TypedDict, total=False):
    """New settings for a list. Those that are left out stay as they are."""

    name: str
    shared: bool
    refresh_every: timedelta | None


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
        # A disabled account's shared list is offered only to its team, and to those who follow it.
        query = t"""
            SELECT * FROM ({_lists_sql(user_id)}) lists
            WHERE can_edit OR watched
                OR EXISTS (SELECT FROM users WHERE users.id = lists.user_id AND disabled_at IS NULL)
                OR EXISTS (
                    SELECT FROM subscriptions WHERE list_id = lists.id AND user_id = {user_id}
                )
            ORDER BY lists.user_id = {user_id} DESC, can_edit DESC,
                lists.created_at DESC, lists.id DESC
            LIMIT {MAX_SHOWN}
        """
        with translate_db_errors(), self._reading.begin() as connection:
            rows = run_sql(connection, query)
            return [UserDomainList(**row._asdict()) for row in rows]

    def get(self, list_id: int, user_id: int) -> UserDomainList:
        """Return a list that the user may see."""
        query = t"{_lists_sql(user_id)} WHERE lists.id = {list_id}"
        with translate_db_errors(), self._reading.begin() as connection:
            row = run_sql(connection, query, plan_once=True).one_or_none()
        if row is None:
            raise NotFound(f"there is no list {list_id}")
        return UserDomainList(**row._asdict())

    def named(self, user_id: int, name: str) -> int | None:
        """Return the ID of the user's own list with this name, or None."""
        with translate_db_errors(), self._reading.begin() as connection:
            return _find_own_list(connection, user_id, _clean_name(name))

    def containing(self, domain: DomainName) -> list[tuple[int, int]]:
        """Return the ID and the owner of each list that has a domain."""
        query = t"""
            SELECT id, user_id FROM lists JOIN list_domains ON list_id = id
            WHERE domain = {domain.name}
        """
        with translate_db_errors(), self._reading.begin() as connection:
            rows = run_sql(connection, query)
            return [(row.id, row.user_id) for row in rows]

    def is_unused(self, list_id: int) -> bool:
        """Return whether a list has no domain, saved ad, secret URL or subscription."""
        query = t"""
            SELECT NOT EXISTS (
                SELECT FROM list_domains WHERE list_id = {list_id}
                UNION ALL SELECT FROM saved_ads WHERE list_id = {list_id}
                UNION ALL SELECT FROM offer_links WHERE list_id = {list_id}
                UNION ALL SELECT FROM subscriptions WHERE list_id = {list_id}
            )
        """
        with translate_db_errors(), self._writing.begin() as connection:
            return bool(run_sql(connection, query).scalar())

    def create(
        self,
        user_id: int,
        name: str,
        domains: Sequence[DomainName] = (),
        rivals: Sequence[DomainName] = (),
    ) -> int:
        """Create a list and return its ID. Raises: NotAllowedNow, which says why it is refused."""
        clean_name = _clean_name(name)
        insert = t"""
            INSERT INTO lists (user_id, name)
            SELECT {user_id}, {clean_name}
            WHERE (SELECT count(*) FROM lists WHERE user_id = {user_id}) < {MAX_LISTS}
            ON CONFLICT (user_id, name) DO NOTHING
            RETURNING id
        """
        with translate_db_errors(), self._writing.begin() as connection:
            lock_user_limits(connection, user_id)  # Locks the user, so that `MAX_LISTS` holds.
            list_id: int | None = run_sql(connection, insert).scalar()
            if list_id is None:
                if _find_own_list(connection, user_id, clean_name) is not None:
                    raise _name_taken(name)
                raise _too_many_lists()
            _add_domains(connection, list_id, domains, rivals)
        return list_id

    def change(
        self,
        list_id: int,
        user_id: int,
        *,
        accepts_losses: bool = True,
        **settings: Unpack[ListSettings],
    ) -> None:
        """Rename a list, share it or not, and set how often it is checked, which watches it.

        Only its owner can change whether it is shared.
        """
        with translate_db_errors(), self._writing.begin() as connection:
            before = require_editor(connection, list_id, user_id)
            shared = settings.get("shared", before.shared)
            if shared != before.shared:
                require_owner(connection, list_id, user_id)
            with refusing_losses(connection, list_id, user_id, accepts_losses=accepts_losses):
                _update_list(connection, list_id, user_id, before, changes=settings)
                if settings.get("refresh_every", before.refresh_every) != before.refresh_every:
                    watch_list(connection, list_id, user_id)
                if not shared:
                    _delete_non_editor_reports(connection, list_id)
            maybe_unwanted: Sequence[str] = ()
            if before.shared and not shared:
                # Those who can no longer see the list no longer watch it.
                maybe_unwanted = _read_domains(connection, list_id)
        cancel_unwanted(self._writing, maybe_unwanted)

    def edit(self, list_id: int, user_id: int, edit: ListEdit, *, accepts_losses: bool) -> None:
        """Make all of the changes or none. UnacceptedLosses names the losses of all of them."""
        maybe_unwanted = [domain.name for domain in edit.removed]
        with translate_db_errors(), self._writing.begin() as connection:
            if edit.needs_editor:
                before = require_editor(connection, list_id, user_id)
            else:
                before = require_visible(connection, list_id, user_id)
            with refusing_losses(connection, list_id, user_id, accepts_losses=accepts_losses):
                if edit.name is not None:
                    _update_list(connection, list_id, user_id, before, changes={"name": edit.name})
                # Removing comes first, because it makes room in a full list.
                if edit.removed:
                    _remove_domains(connection, list_id, user_id, edit.removed)
                if edit.clients or edit.rivals:
                    _extend_list(connection, list_id, user_id, edit.clients, rivals=edit.rivals)
                if edit.is_watched:
                    watch_list(connection, list_id, user_id)
                elif edit.is_watched is False:
                    unwatch_list(connection, list_id, user_id)
                    maybe_unwanted += _read_domains(connection, list_id)
        cancel_unwanted(self._writing, maybe_unwanted)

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
            # `log_edit` logs only changes to team lists, so closing must be logged beforehand.
            if not for_team:
                log_edit(connection, list_id, user_id, "closed it to the team")
            with (
                refusing_losses(connection, list_id, user_id, accepts_losses=accepts_losses),
                keeping_team_verdicts(connection, list_id),
            ):
                run_sql(connection, t"UPDATE lists SET for_team = {for_team} WHERE id = {list_id}")
                if not for_team:
                    revoke_team_access(connection, list_id)
            if for_team:
                log_edit(connection, list_id, user_id, "opened it to the team")
                return
            maybe_unwanted = _read_domains(connection, list_id)
        cancel_unwanted(self._writing, maybe_unwanted)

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
                names.update(_read_domains(connection, list_id))
            elif _count_own_lists(connection, user_id) >= MAX_LISTS:
                raise _too_many_lists()
        if len(names) > MAX_DOMAINS:
            raise _too_many_domains()

    def delete(self, list_id: int, user_id: int, *, accepts_losses: bool = True) -> None:
        """Delete a list, and cancel the checks that only it needed. Stored ads stay."""
        with translate_db_errors(), self._writing.begin() as connection:
            require_owner(connection, list_id, user_id)
            names = _read_domains(connection, list_id)
            log_edit(connection, list_id, user_id, "deleted it")
            with (
                refusing_losses(connection, list_id, user_id, accepts_losses=accepts_losses),
                keeping_team_verdicts(connection, list_id),
            ):
                run_sql(connection, t"DELETE FROM lists WHERE id = {list_id}")
        cancel_unwanted(self._writing, names)

    def add(
        self,
        list_id: int,
        user_id: int,
        domains: Sequence[DomainName],
        rivals: Sequence[DomainName] = (),
    ) -> int:
        """Add `domains` as clients and `rivals` as rivals; return how many are new in the list.

        Rows that the list already has keep their role: only `set_role` changes one.
        """
        with translate_db_errors(), self._writing.begin() as connection:
            require_editor(connection, list_id, user_id)
            return _extend_list(connection, list_id, user_id, domains, rivals=rivals)

    def set_role(
        self,
        list_id: int,
        user_id: int,
        domains: Sequence[DomainName],
        role: Role,
        *,
        accepts_losses: bool = True,
    ) -> int:
        """Make domains clients or rivals; return how many of them are in the list."""
        names = [domain.name for domain in domains]
        is_rival = role is Role.RIVAL
        with translate_db_errors(), self._writing.begin() as connection:
            require_editor(connection, list_id, user_id)
            if role is Role.CLIENT:
                rivals = t"""
                    SELECT domain FROM list_domains
                    WHERE list_id = {list_id} AND is_rival AND domain = ANY(CAST({names} AS text[]))
                """
                new_clients = run_sql(connection, rivals).scalars().all()
                untick_in_reports(connection, list_id, new_clients)
            else:
                with refusing_losses(connection, list_id, user_id, accepts_losses=accepts_losses):
                    revoke_client_tables(connection, list_id, names)
            update = t"""
                UPDATE list_domains SET is_rival = {is_rival}
                WHERE list_id = {list_id} AND domain = ANY(CAST({names} AS text[]))
            """
            if updated := run_sql(connection, update).rowcount:
                description = f"set the role of {format_domains(domains)} to {role}"
                log_edit(connection, list_id, user_id, description)
        return updated

    def set_role_everywhere(self, user_id: int, domain: DomainName, role: Role) -> None:
        """Set a domain's role in the user's own watch. Despite the name, no list is changed."""
        with translate_db_errors(), self._writing.begin() as connection:
            set_watch_role(connection, user_id, domain, role)

    def show_mentions(self, list_id: int, user_id: int, *, shows: bool) -> None:
        """Set whether a list's editors are notified when a rival's ad names a client."""
        with translate_db_errors(), self._writing.begin() as connection:
            require_editor(connection, list_id, user_id)
            set_shows_mentions(connection, list_id, shows=shows)
            state = "on" if shows else "off"
            log_edit(connection, list_id, user_id, f"turned mentions {state}")

    def set_attached(
        self, list_id: int, user_id: int, domain: DomainName, *, is_attached: bool
    ) -> None:
        """Set whether the list's editors see the user's brand alert for one of its domains."""
        names = [domain.name]
        with translate_db_errors(), self._writing.begin() as connection:
            require_editor(connection, list_id, user_id)
            if is_attached:
                verb = "attached"
                changed = attach_alerts(connection, list_id, user_id, names)
            else:
                verb = "detached"
                changed = detach_alerts(connection, list_id, user_id, names)
            if changed:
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
            require_editor(connection, list_id, user_id)
            with refusing_losses(connection, list_id, user_id, accepts_losses=accepts_losses):
                removed = _remove_domains(connection, list_id, user_id, domains)
        cancel_unwanted(self._writing, [domain.name for domain in domains])
        return removed

    def watch(self, list_id: int, user_id: int) -> None:
        """Watch all present and future domains of a list. A team shares one watch per list."""
        self.edit(list_id, user_id, ListEdit(is_watched=True), accepts_losses=True)

    def unwatch(self, list_id: int, user_id: int, *, accepts_losses: bool = True) -> None:
        """Stop watching a list, even one that the user may no longer see."""
        with translate_db_errors(), self._writing.begin() as connection:
            run_sql(connection, t"SELECT FROM lists WHERE id = {list_id} FOR UPDATE")
            with refusing_losses(connection, list_id, user_id, accepts_losses=accepts_losses):
                unwatch_list(connection, list_id, user_id)
            maybe_unwanted = _read_domains(connection, list_id)
        cancel_unwanted(self._writing, maybe_unwanted)

    def cancel(self, list_id: int, user_id: int) -> int:
        """Cancel the checks that any editor requested for a list; return how many.

        Checks that somebody else has also requested continue, and stored ads stay.
        """
        with translate_db_errors(), self._writing.begin() as connection:
            owner_id = require_editor(connection, list_id, user_id).user_id
        return cancel_list(self._writing, list_id, owner_id)


def _clean_name(typed: str) -> str:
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
    if len(domains) > _MAX_NAMED:
        return f"{names} and {len(domains) - _MAX_NAMED} more"
    return names


def _lists_sql(user_id: int) -> Template:
    return t"""
        SELECT lists.id, lists.name, lists.user_id, lists.shared, lists.refresh_every,
            lists.created_at, counted.domains, counted.running, counted.rivals, lists.for_team,
            lists.id IN (SELECT id FROM ({editable_lists_sql(user_id)}) editable_lists) AS can_edit,
            {is_watched_sql(user_id)} AS watched
        FROM ({visible_lists_sql(user_id)}) lists
        CROSS JOIN LATERAL (
            SELECT count(*) AS domains, count(fetches.id) AS running,
                count(*) FILTER (WHERE is_rival) AS rivals
            FROM list_domains
            LEFT JOIN fetches ON fetches.domain = list_domains.domain AND fetches.state = 'active'
            WHERE list_id = lists.id
        ) counted
    """


def _find_own_list(connection: Connection, user_id: int, name: str) -> int | None:
    query = t"SELECT id FROM lists WHERE user_id = {user_id} AND name = {name}"
    list_id: int | None = run_sql(connection, query).scalar()
    return list_id


def _count_own_lists(connection: Connection, user_id: int) -> int:
    query = t"SELECT count(*) FROM lists WHERE user_id = {user_id}"
    count: int = run_sql(connection, query).scalar_one()
    return count


def _read_domains(connection: Connection, list_id: int) -> Sequence[str]:
    return run_sql(connection, list_domains_sql(list_id)).scalars().all()


def _delete_non_editor_reports(connection: Connection, list_id: int) -> None:
    # The reports are deleted, not hidden: sharing the list again must not revive their links.
    delete = t"""
        DELETE FROM reports
        WHERE list_id = {list_id}
            AND list_id NOT IN (SELECT id FROM ({editable_lists_sql(t"reports.user_id")}) editable)
    """
    run_sql(connection, delete)


def _update_list(
    connection: Connection,
    list_id: int,
    user_id: int,
    before: Row[Any],
    *,
    changes: ListSettings,
) -> None:
    """Change a list's name, sharing or check interval. `before` is the row of `require_editor`."""
    old_values = {key: getattr(before, key) for key in ("name", "shared", "refresh_every")}
    new_values: dict[str, Any] = {**old_values, **changes}
    new_values["name"] = _clean_name(new_values["name"])
    refresh_every = new_values["refresh_every"]
    update = t"""
        UPDATE lists SET name = {new_values["name"]}, shared = {new_values["shared"]},
            refresh_every = {refresh_every},
            scheduled_at = CASE
                WHEN refresh_every IS DISTINCT FROM CAST({refresh_every} AS interval)
                THEN now() ELSE scheduled_at END
        WHERE id = {list_id}
    """
    try:
        run_sql(connection, update)
    except exc.IntegrityError:
        if before.user_id == user_id:
            raise _name_taken(new_values["name"]) from None
        # The owner's other list of that name may be private.
        raise NotAllowedNow(_("This list cannot have that name. Choose another.")) from None
    for key, value in new_values.items():
        if value != old_values[key]:
            log_edit(connection, list_id, user_id, f"set {key} to {value}")


def _remove_domains(
    connection: Connection, list_id: int, user_id: int, domains: Sequence[DomainName]
) -> int:
    """Remove domains, and return how many were there. Call `cancel_unwanted` after the commit."""
    names = [domain.name for domain in domains]
    detach_alerts(connection, list_id, None, names)
    untick_in_reports(connection, list_id, names)
    revoke_client_tables(connection, list_id, names)
    # Client reports go on hiding these domains: see `reports.hidden_domains`.
    record_removals = t"""
        INSERT INTO removed_list_domains (list_id, domain)
        SELECT list_id, domain FROM list_domains
        WHERE list_id = {list_id} AND domain = ANY(CAST({names} AS text[]))
        ON CONFLICT DO NOTHING
    """
    run_sql(connection, record_removals)
    remove = t"""
        DELETE FROM list_domains WHERE list_id = {list_id} AND domain = ANY(CAST({names} AS text[]))
    """
    with keeping_team_verdicts(connection, list_id):
        removed = run_sql(connection, remove).rowcount
    if removed:
        log_edit(connection, list_id, user_id, f"removed {format_domains(domains)}")
    return removed


def _extend_list(
    connection: Connection,
    list_id: int,
    user_id: int,
    clients: Sequence[DomainName],
    *,
    rivals: Sequence[DomainName],
) -> int:
    all_domains = list(dict.fromkeys([*clients, *rivals]))
    log_edit(connection, list_id, user_id, f"added {format_domains(all_domains)}")
    return _add_domains(connection, list_id, clients, rivals)


def _add_domains(
    connection: Connection,
    list_id: int,
    clients: Sequence[DomainName],
    rivals: Sequence[DomainName],
) -> int:
    names = [domain.name for domain in (*clients, *rivals)]
    rival_names = [rival.name for rival in rivals]
    lock_against_forgetting(connection, names)
    insert = t"""
        INSERT INTO list_domains (list_id, domain, is_rival)
        SELECT {list_id}, domain, domain IN (SELECT unnest(CAST({rival_names} AS text[])))
        FROM unnest(CAST({names} AS text[])) AS added (domain) ORDER BY domain
        ON CONFLICT DO NOTHING
    """
    added = run_sql(connection, insert).rowcount
    count = t"SELECT count(*) FROM list_domains WHERE list_id = {list_id}"
    if run_sql(connection, count).scalar_one() > MAX_DOMAINS:
        raise _too_many_domains()
    return added
