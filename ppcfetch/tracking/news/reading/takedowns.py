"""Takedowns that still last. They stay a domain's headline, however old they are.

One new ad ends that warning, but brings no removed ad back. So counts ask `read_removal_days`.
"""

from collections.abc import Iterable
from datetime import date

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.news.event import Event

_TAKEDOWNS = planned_once("""
SELECT domain, day, known_at, id, position, fetch_id, ads FROM takedowns
WHERE domain = ANY(CAST(:domains AS text[]))
""")

_REMOVALS = planned_once("""
SELECT domain, day FROM removals WHERE domain = ANY(CAST(:domains AS text[]))
""")


def read_removal_days(
    connection: Connection, domains: Iterable[DomainName | str]
) -> dict[str, date]:
    """Return the day of each takedown whose ads are still gone. Only ads shown later count."""
    rows = connection.execute(_REMOVALS, {"domains": list(map(str, domains))})
    return {row.domain: row.day for row in rows}


def read_takedowns(connection: Connection, domains: Iterable[DomainName | str]) -> list[Event]:
    """Return the event of each of these domains whose ads were taken down and are not back."""
    rows = connection.execute(_TAKEDOWNS, {"domains": list(map(str, domains))})
    return [
        Event(
            Kind.TAKEN_DOWN,
            DomainName(row.domain),
            row.day,
            row.known_at,
            id=row.id,
            position=row.position,
            fetch_id=row.fetch_id,
            ads=row.ads,
        )
        for row in rows
    ]
