"""Look up which domains are rivals of which clients, mainly to find and show mentions.

In a domain list, clients are the domains that the user works for, and every rival competes with
every client. A mention is a rival's ad that names a client (see `ppcfetch.brand_alerts`).
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.followed import editable_lists_sql
from ppcfetch.infrastructure.database.sql import run_sql

MAX_SOUGHT_CLIENTS = 50
"""A rival's ads are searched for at most this many clients per list, those added first."""


def visible_mentions(user_id: int, list_id: int | None) -> Template:
    """Return a query of the mentions in the lists that a user edits, or in one of them alone."""
    return t"""
        SELECT DISTINCT mentions.* FROM ({editable_lists_sql(user_id)}) edited
        JOIN list_domains client ON client.list_id = edited.id AND NOT client.is_rival
        JOIN mentions ON mentions.client = client.domain
        JOIN list_domains rival ON (rival.list_id, rival.domain) = (edited.id, mentions.rival)
        WHERE shows_mentions AND rival.is_rival
            AND edited.id = coalesce(CAST({list_id} AS bigint), edited.id)
    """


def read_clients_of(connection: Connection, rivals: Collection[str]) -> Mapping[str, Sequence[str]]:
    """Map rivals to their clients in all users' lists. Domains without clients are omitted."""
    query = t"""
        SELECT DISTINCT rival.domain, client.domain FROM list_domains rival
        CROSS JOIN LATERAL (
            SELECT domain FROM list_domains WHERE list_id = rival.list_id AND NOT is_rival
            ORDER BY added_at NULLS FIRST, domain LIMIT {MAX_SOUGHT_CLIENTS:literal}
        ) client
        WHERE rival.is_rival AND rival.domain = ANY(CAST({list(rivals)} AS text[]))
    """
    clients = defaultdict(list)
    for rival, client in run_sql(connection, query):
        clients[rival].append(client)
    return dict(clients)


def read_rivals_of(
    connection: Connection, user_id: int, clients: Collection[str]
) -> Mapping[str, set[str]]:
    """Map each client to its rivals in the lists that a user edits."""
    roles_by_list = t"""
        SELECT array_agg(domain) FILTER (WHERE NOT is_rival) AS clients,
            array_agg(domain) FILTER (WHERE is_rival) AS rivals
        FROM ({editable_lists_sql(user_id)}) edited JOIN list_domains ON list_id = edited.id
        GROUP BY edited.id HAVING bool_or(is_rival) AND NOT bool_and(is_rival)
    """
    rivals: dict[str, set[str]] = {client: set() for client in clients}
    for row in run_sql(connection, roles_by_list, plan_once=True):
        for client in rivals.keys() & row.clients:
            rivals[client].update(row.rivals)
    return rivals


def read_shows_mentions(connection: Connection, list_id: int) -> bool:
    """Return whether a list's editors are notified when a rival's ad names a client."""
    query = t"SELECT shows_mentions FROM lists WHERE id = {list_id}"
    return bool(run_sql(connection, query).scalar())


def set_shows_mentions(connection: Connection, list_id: int, *, shows: bool) -> None:
    """Set whether a list's editors are notified when a rival's ad names a client."""
    run_sql(connection, t"UPDATE lists SET shows_mentions = {shows} WHERE id = {list_id}")
