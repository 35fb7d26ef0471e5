"""The role of a domain in a list or watch: client or rival.

A *client* is a domain that the user works for, say Oak; a *rival* competes with it, say Elm. Users
are asked to review only the advertisers of clients. Roles also affect how news is ranked.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import editable_lists_sql, inbox_domains_sql, rival_domains_sql
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import Event
from ppcfetch.news.grouping.ranking import is_routine, with_clients
from ppcfetch.news_kinds import Kind


class Role(StrEnum):
    """Whether the user works for a domain or competes with it."""

    CLIENT = "client"
    RIVAL = "rival"


@dataclass(frozen=True, slots=True)
class Roles:
    """The domains of a list, each group in alphabetical order."""

    clients: Sequence[DomainName]
    rivals: Sequence[DomainName]


def read_roles(
    connection: Connection, list_id: int, *, start: int = 0, count: int | None = None
) -> Roles:
    """Return the clients and then the rivals of a list: all, or `count` from position `start`."""
    query = t"""
        SELECT domain, is_rival FROM list_domains WHERE list_id = {list_id}
        ORDER BY is_rival, domain
        OFFSET {start} LIMIT {count}
    """
    rows = run_sql(connection, query, plan_once=True).all()
    return Roles(
        clients=[DomainName(row.domain) for row in rows if not row.is_rival],
        rivals=[DomainName(row.domain) for row in rows if row.is_rival],
    )


def read_rivals(
    connection: Connection, user_id: int, domains: Sequence[DomainName]
) -> frozenset[DomainName]:
    """Return the given domains that a user follows only as rivals, never as clients."""
    names = [domain.name for domain in domains]
    query = t"""
        SELECT domain FROM ({inbox_domains_sql(user_id)}) own
        WHERE NOT is_client AND domain = ANY(CAST({names} AS text[]))
    """
    return frozenset(map(DomainName, run_sql(connection, query, plan_once=True).scalars()))


def set_watch_role(connection: Connection, user_id: int, domain: DomainName, role: Role) -> None:
    """Set a domain's role in a user's own watch. No list is changed."""
    is_rival = role is Role.RIVAL
    update = t"""
        UPDATE watches SET is_rival = {is_rival}
        WHERE user_id = {user_id} AND domain = {domain.name}
    """
    run_sql(connection, update)


def with_roles(connection: Connection, user_id: int, events: Sequence[Event]) -> list[Event]:
    """Set the flags by which events are ranked, according to the role of each event's domain.

    Warnings about a client come before any news of rivals. An agency that compares Oak with its
    rivals presumably knows of Oak's own launches and new offers, so those events get
    `is_known_to_viewer` and rank lower.
    """
    # Roles matter only for copy changes and events that are not routine, so only their domains are
    # looked up.
    notable = {event.domain for event in events if event.copy_change or not is_routine(event)}
    rivals = read_rivals(connection, user_id, [*notable]) if notable else frozenset()

    deliberately_changed = {event.domain for event in events if _is_deliberate(event)}
    possible_clients = [domain.name for domain in deliberately_changed - rivals]
    known_clients = _read_clients_with_rivals(connection, user_id, possible_clients)

    flagged_events = []
    for event in with_clients(events, rivals):
        if event.domain.name in known_clients and _is_deliberate(event):
            flagged_events.append(replace(event, is_known_to_viewer=True))
        else:
            flagged_events.append(event)
    return flagged_events


def _read_clients_with_rivals(connection: Connection, user_id: int, domains: list[str]) -> set[str]:
    """Return the given domains that are clients in a list with rivals, which the user can edit."""
    if not domains:
        return set()
    clients = t"""
        SELECT domain
        FROM ({editable_lists_sql(user_id)}) editable_lists
        JOIN list_domains client ON client.list_id = editable_lists.id
        WHERE domain = ANY(CAST({domains} AS text[])) AND NOT is_rival
            AND EXISTS (SELECT FROM list_domains WHERE list_id = client.list_id AND is_rival)
        -- The user wants to hear of a client's changes if it is a rival in another list or watch.
        EXCEPT {rival_domains_sql(user_id)}
    """
    return set(run_sql(connection, clients, plan_once=True).scalars())


def _is_deliberate(event: Event) -> bool:
    """Return whether the advertiser surely meant a change. Ads can also stop by accident."""
    return event.copy_change is not None or event.kind in {Kind.ADS_LAUNCHED, Kind.FORMAT_NEW}
