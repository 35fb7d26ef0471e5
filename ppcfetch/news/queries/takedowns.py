"""Read takedowns, in which almost all of a domain's running ads left Google's archive.

An ongoing takedown stays the domain's headline, however old it is. One new ad ends that warning but
brings no removed ad back, so code that counts ads uses `read_removal_days` instead.
"""

from collections.abc import Iterable
from datetime import date

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import Event
from ppcfetch.news_kinds import Kind


def read_removal_days(
    connection: Connection, domains: Iterable[DomainName | str]
) -> dict[str, date]:
    """Return the day of each takedown whose ads are still gone. Only ads shown later count.

    The removed ads count again once most of them are back in the archive.
    """
    names = list(map(str, domains))
    statement = t"SELECT domain, day FROM removals WHERE domain = ANY(CAST({names} AS text[]))"
    rows = run_sql(connection, statement, plan_once=True)
    return {row.domain: row.day for row in rows}


def read_takedowns(connection: Connection, domains: Iterable[DomainName | str]) -> list[Event]:
    """Return the events of the domains' ongoing takedowns."""
    names = list(map(str, domains))
    statement = t"""
        SELECT domain, day, known_at, id, position, fetch_id, ads
        FROM takedowns
        WHERE domain = ANY(CAST({names} AS text[]))
    """
    rows = run_sql(connection, statement, plan_once=True)
    return [
        Event(
            Kind.TAKEN_DOWN,
            DomainName(row.domain),
            row.day,
            row.known_at,
            id=row.id,
            position=row.position,
            check_id=row.fetch_id,
            ads=row.ads,
        )
        for row in rows
    ]
