"""Whether a followed domain is a client or a rival. Only a client's advertisers are to decide."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from sqlalchemy import Connection, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.rows.ranking import is_routine, with_clients
from ppcfetch.tracking.scope import editable_by, in_inbox_of, rivals_of

_ROLES = text("""
SELECT domain, is_rival FROM list_domains WHERE list_id = :list ORDER BY is_rival, domain
""")

_RIVALS = planned_once(f"""
SELECT domain FROM ({in_inbox_of(":user")}) own
WHERE NOT is_client AND domain = ANY(CAST(:domains AS text[]))
""")

_WITH_RIVALS = planned_once(f"""
SELECT domain FROM ({editable_by(":user")}) own JOIN list_domains listed ON list_id = own.id
WHERE domain = ANY(CAST(:domains AS text[])) AND NOT is_rival
    AND EXISTS (SELECT FROM list_domains WHERE list_id = listed.list_id AND is_rival)
EXCEPT {rivals_of(":user")}
""")

SET_WATCH_ROLE = text("""
UPDATE watches SET is_rival = :is_rival WHERE user_id = :user AND domain = :domain
""")


class Role(StrEnum):
    """What a domain is to those who follow it."""

    CLIENT = "client"
    RIVAL = "rival"


@dataclass(frozen=True, slots=True)
class Roles:
    """The domains of a list, each group in alphabetical order."""

    clients: Sequence[DomainName]
    rivals: Sequence[DomainName]


def read_roles(connection: Connection, list_id: int) -> Roles:
    """Return the clients and the rivals of a list."""
    rows = connection.execute(_ROLES, {"list": list_id}).all()
    return Roles(
        clients=[DomainName(row.domain) for row in rows if not row.is_rival],
        rivals=[DomainName(row.domain) for row in rows if row.is_rival],
    )


def read_rivals(
    connection: Connection, user_id: int, domains: Sequence[DomainName]
) -> frozenset[DomainName]:
    """Return those of some domains that a person follows only as rivals."""
    values = {"user": user_id, "domains": [domain.name for domain in domains]}
    return frozenset(map(DomainName, connection.scalars(_RIVALS, values)))


def with_roles(connection: Connection, user_id: int, events: Sequence[Event]) -> list[Event]:
    """Return events so that they are ranked with the person's clients before their rivals."""
    told = {one.domain for one in events if one.move or not is_routine(one)}
    rivals = read_rivals(connection, user_id, [*told]) if told else frozenset()
    moved = [one.name for one in {one.domain for one in events if _is_planned(one)} - rivals]
    values = {"user": user_id, "domains": moved}
    clients = set(connection.scalars(_WITH_RIVALS, values)) if moved else ()
    return [
        replace(one, is_known=True) if one.domain.name in clients and _is_planned(one) else one
        for one in with_clients(events, rivals)
    ]


def _is_planned(event: Event) -> bool:
    """Return whether a client does such a thing on purpose. A stop may be an accident."""
    return event.move is not None or event.kind in {Kind.ADS_LAUNCHED, Kind.FORMAT_NEW}
