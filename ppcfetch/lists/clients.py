"""Name the clients of many lists at once, for an overview of a user's lists."""

from collections.abc import Sequence

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.sql import run_sql


def read_first_clients(
    connection: Connection, list_ids: Sequence[int], limit: int
) -> dict[int, list[str]]:
    """Return the first `limit` clients of each list, in alphabetical order, by the list's ID."""
    select_clients = t"""
        SELECT requested.list_id, ARRAY(
            SELECT domain FROM list_domains
            WHERE list_domains.list_id = requested.list_id AND NOT is_rival
            ORDER BY domain LIMIT {limit}
        ) AS clients
        FROM unnest(CAST({list(list_ids)} AS bigint[])) AS requested (list_id)
    """
    return {row.list_id: row.clients for row in run_sql(connection, select_clients, plan_once=True)}
