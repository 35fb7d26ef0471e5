"""Change what users have set up for single domains of a list: reports, tables and brand alerts.

`Lists` calls these functions in its transaction, after it has checked that the user is an editor.
"""

from collections.abc import Sequence

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.sql import run_sql

CLIENT_TABLE_COUNT_SQL = t"(SELECT count(*) FROM jsonb_object_keys(client_secrets))"
"""How many clients' tables a row of `offer_links` opens."""
LINK_COUNT_SQL = t"(num_nonnulls(secret) + {CLIENT_TABLE_COUNT_SQL})"
"""How many links end with such a row. The two files for the user's own use count as one."""


def untick_in_reports(connection: Connection, list_id: int, domains: Sequence[str]) -> None:
    """Untick domains under "Rivals to name" in everybody's report forms.

    A domain that becomes a client must not stay in the reports to other clients, even if it was
    removed and added again.
    """
    for table in (t"report_choices", t"report_rivals"):
        untick = t"""
            UPDATE {table} SET rivals = ARRAY(
                SELECT unnest(rivals) EXCEPT SELECT unnest(CAST({domains} AS text[]))
            )
            WHERE list_id = {list_id} AND rivals && CAST({domains} AS text[])
        """
        run_sql(connection, untick)


def revoke_client_tables(connection: Connection, list_id: int, domains: Sequence[str]) -> None:
    """Delete everybody's secret URLs of the tables for domains that are no longer clients."""
    revoke = t"""
        UPDATE offer_links SET client_secrets = client_secrets - CAST({domains} AS text[])
        WHERE list_id = {list_id} AND client_secrets ?| CAST({domains} AS text[])
    """
    if run_sql(connection, revoke).rowcount:
        delete_empty_links(connection, list_id)


def delete_empty_links(connection: Connection, list_id: int) -> None:
    """Delete a list's rows of `offer_links` whose last secret has been revoked."""
    delete = t"""
        DELETE FROM offer_links
        WHERE list_id = {list_id} AND secret IS NULL AND client_secrets = '{{}}'
    """
    run_sql(connection, delete)


def attach_alerts(connection: Connection, list_id: int, user_id: int, domains: list[str]) -> int:
    """Attach a user's brand alerts for these domains to a list; return how many are new there."""
    attach = t"""
        INSERT INTO list_alerts (list_id, alert_id)
        SELECT list_id, id FROM brand_alerts JOIN list_domains USING (domain)
        WHERE list_id = {list_id} AND user_id = {user_id}
            AND domain = ANY(CAST({domains} AS text[]))
        ON CONFLICT DO NOTHING
    """
    return run_sql(connection, attach).rowcount


def detach_alerts(
    connection: Connection, list_id: int, user_id: int | None, domains: list[str]
) -> int:
    """Detach a user's brand alerts for these domains, or with None everybody's; return how many."""
    detach = t"""
        DELETE FROM list_alerts USING brand_alerts
        WHERE list_id = {list_id} AND id = alert_id AND domain = ANY(CAST({domains} AS text[]))
            AND user_id = coalesce(CAST({user_id} AS bigint), user_id)
    """
    return run_sql(connection, detach).rowcount
