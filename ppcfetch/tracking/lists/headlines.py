"""What a list says first about its domains: the same events as their own pages."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import timedelta

from sqlalchemy import Connection, text

from ppcfetch.catalogue.figures import RECENT
from ppcfetch.days import ACTIVE, archive_day, archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.tracking.events.kinds import ACTS, Kind
from ppcfetch.tracking.lists.rows import ListedDomain
from ppcfetch.tracking.news.reading.biggest_moves import read_biggest_moves
from ppcfetch.tracking.news.reading.history import (
    HEADLINE_DAYS,
    Entry,
    first_day_of,
    headline_among,
    read_entries,
)
from ppcfetch.tracking.news.reading.selection import REPORTED, Span, read_events
from ppcfetch.tracking.news.reading.takedowns import read_takedowns
from ppcfetch.tracking.news.rows.ranking import group
from ppcfetch.tracking.news.words.descriptions import with_period

_MOVES = 5
"""Of a domain, among which its headline is chosen."""

_TAKEN_DOWN = text("""
SELECT domain FROM takedowns JOIN list_domains USING (domain)
WHERE list_id = :list ORDER BY day DESC, domain
""")


def read_headlines(
    connection: Connection, rows: Sequence[ListedDomain], viewer: int
) -> Mapping[DomainName, Entry]:
    """Return the headlines of those rows that have one. An old check has only its takedown."""
    checked = {row.domain: archive_day(row.checked_at) for row in rows if row.checked_at}
    fresh = {domain: day for domain, day in checked.items() if archive_today() - day <= RECENT}
    earliest = min(fresh.values(), default=archive_today())
    span = Span(warned_from=earliest - HEADLINE_DAYS, with_move=False)
    found = read_events(connection, fresh, span, viewer, kinds=REPORTED - ACTS, routine=False)
    found += read_events(connection, fresh, Span(first_day=earliest - ACTIVE), viewer, kinds=ACTS)
    first_days = {domain: day - HEADLINE_DAYS + timedelta(days=1) for domain, day in fresh.items()}
    last_day = max([archive_today(), *fresh.values()])
    found = read_biggest_moves(
        connection, first_days, last_day, viewer, of_each=_MOVES, beside=found
    ).events
    events = group(found, lambda one: one.domain)
    takedowns = group(read_takedowns(connection, checked), lambda one: one.domain)
    headlines = [
        headline
        for domain, day in checked.items()
        if (headline := headline_among(events.get(domain, ()), takedowns.get(domain, ()), day))
    ]
    entries = {}
    for one, entry in zip(headlines, read_entries(connection, headlines), strict=True):
        line = entry.line
        if one.kind is Kind.NEW_ADS and checked[one.domain] - first_day_of(one) < HEADLINE_DAYS:
            line = with_period(line, HEADLINE_DAYS, checked[one.domain])
        entries[one.domain] = replace(entry, line=line)
    return entries


def read_taken_down(connection: Connection, list_id: int) -> Sequence[DomainName]:
    """Return all domains of a list whose ads were taken down and are not back, the latest first."""
    return [DomainName(name) for name in connection.scalars(_TAKEN_DOWN, {"list": list_id})]
