"""Takedowns that still last. They stay a domain's headline, however old they are."""

from collections.abc import Iterable

from sqlalchemy import Connection

from ppcfetch.database.reading import planned_once
from ppcfetch.domain_name import DomainName
from ppcfetch.events.event import Event
from ppcfetch.events.kinds import Kind

_TAKEDOWNS = planned_once("""
SELECT domain, day, known_at, id, position, fetch_id, ads FROM takedowns
WHERE domain = ANY(CAST(:domains AS text[]))
""")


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
