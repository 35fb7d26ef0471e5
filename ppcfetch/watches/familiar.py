"""Find the domains that a user knows of without browsing, for the page of an ad."""

from collections.abc import Sequence

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import visible_list_entries_sql
from ppcfetch.infrastructure.database.sql import run_sql


def read_familiar_domains(
    connection: Connection, user_id: int, domains: Sequence[DomainName]
) -> Sequence[DomainName]:
    """Return those of the domains that a user watches, sees in a list, or has had checked."""
    names = [domain.name for domain in domains]
    query = t"""
        SELECT DISTINCT domain FROM (
            SELECT domain FROM watches WHERE user_id = {user_id}
            UNION ALL
            SELECT domain FROM ({visible_list_entries_sql(user_id)}) listed
            UNION ALL
            SELECT domain FROM fetches WHERE asked_by = {user_id}
        ) familiar
        WHERE domain = ANY(CAST({names} AS text[]))
    """
    return [DomainName(name) for name in run_sql(connection, query).scalars()]
