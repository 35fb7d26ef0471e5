"""Small queries about the domains of one list. The caller checks the user's permission."""

from collections.abc import Sequence

from sqlalchemy import Connection

from ppcfetch.catalogue.backlog import Backlog, read_backlog
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.database.sql import run_sql


def domains_of_list(connection: Connection, list_id: int) -> Sequence[DomainName]:
    """Return a list's sorted domains. Raises: NotFound."""
    if run_sql(connection, t"SELECT id FROM lists WHERE id = {list_id}").scalar() is None:
        raise NotFound(f"there is no list {list_id}")
    query = t"SELECT domain FROM list_domains WHERE list_id = {list_id} ORDER BY domain"
    return list(map(DomainName, run_sql(connection, query).scalars()))


def backlog_of_list(connection: Connection, list_id: int) -> Backlog:
    """Return the backlog of a list's ads whose text or picture is still to be read."""
    with_backlog = t"""
        SELECT domain FROM list_domains WHERE list_id = {list_id} AND domain IN (
            SELECT domain FROM preview_backlog
            UNION SELECT domain FROM ad_content WHERE to_transcribe AND picture IS NOT NULL
        )
    """
    return read_backlog(connection, run_sql(connection, with_backlog).scalars().all())


def domains_shown_in(connection: Connection, list_id: int, country: str) -> frozenset[str]:
    """Return the domains of a list with ads that were seen in a country."""
    query = t"""
        SELECT domain FROM list_domains WHERE list_id = {list_id} AND EXISTS (
            SELECT FROM ad_content
            WHERE ad_content.domain = list_domains.domain AND countries IS NOT NULL
                AND {country} = ANY(countries)
            OFFSET 0  -- Makes PostgreSQL test each domain, instead of turning this into a join.
        )
    """
    return frozenset(run_sql(connection, query).scalars())
