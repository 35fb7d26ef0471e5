"""Read the headline of each domain in a list's table: its most important recent event.

For example, "Oak launched 25 video ads". The domain's own page shows the same event.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta

from sqlalchemy import Connection

from ppcfetch.days import ACTIVE_PERIOD, RECENT_PERIOD, archive_day, archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.kinds import VOLUME_CHANGE_KINDS
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.rows import ListedDomain
from ppcfetch.news.event import Event
from ppcfetch.news.grouping.ranking import group_events
from ppcfetch.news.queries.biggest_changes import read_biggest_changes
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.history import (
    MAX_HEADLINE_AGE,
    HistoryRow,
    first_day_of,
    headline_among,
    read_entries,
)
from ppcfetch.news.queries.selection import REPORTED_KINDS, read_all_volume_changes, read_events
from ppcfetch.news.queries.takedowns import read_takedowns
from ppcfetch.news.sentences.descriptions import with_period
from ppcfetch.news_kinds import Kind

_COPY_CHANGES_PER_DOMAIN = 5
"""Only this many of a domain's biggest copy changes are candidates for its headline."""


def read_headlines(
    connection: Connection, rows: Sequence[ListedDomain], viewer: int
) -> Mapping[DomainName, HistoryRow]:
    """Return headlines by domain. For a domain not checked recently, only a takedown qualifies."""
    checked_on = {row.domain: archive_day(row.checked_at) for row in rows if row.checked_at}
    recently_checked = {
        domain: day for domain, day in checked_on.items() if archive_today() - day <= RECENT_PERIOD
    }
    candidates = _read_candidates(connection, recently_checked, viewer)
    # Choose one event per domain. In a takedown, almost all running ads left the archive early.
    by_domain = group_events(candidates, lambda event: event.domain)
    takedowns = group_events(read_takedowns(connection, checked_on), lambda event: event.domain)
    headlines = []
    for domain, day in checked_on.items():
        headline = headline_among(by_domain.get(domain, ()), takedowns.get(domain, ()), day)
        if headline:
            headlines.append(headline)
    # Describe the events. A count of new ads gets the suffix "in the 14 days to <day>".
    entries = {}
    for event, entry in zip(headlines, read_entries(connection, headlines), strict=True):
        line, day = entry.line, checked_on[event.domain]
        if event.kind is Kind.NEW_ADS and day - first_day_of(event) < MAX_HEADLINE_AGE:
            line = with_period(line, MAX_HEADLINE_AGE, day)
        entries[event.domain] = replace(entry, line=line)
    return entries


def _read_candidates(
    connection: Connection, checked_on: Mapping[DomainName, date], viewer: int
) -> Sequence[Event]:
    """Return the recent events that could be headlines, given the day of each domain's check."""
    earliest = min(checked_on.values(), default=archive_today())
    # General news, such as a new advertiser.
    news_filter = EventFilter(
        first_day_except_warnings=earliest - MAX_HEADLINE_AGE, with_copy_change=False
    )
    events = read_events(
        connection,
        checked_on,
        news_filter,
        viewer,
        kinds=REPORTED_KINDS - VOLUME_CHANGE_KINDS,
        with_routine_ads=False,
    )
    # Volume changes, such as launches and stops.
    volume_changes = read_all_volume_changes(connection, checked_on, viewer)
    events += [event for event in volume_changes if event.day >= earliest - ACTIVE_PERIOD]
    # Copy changes, such as a price cut. The result includes the `extra_events`.
    first_days = {
        domain: day - MAX_HEADLINE_AGE + timedelta(days=1) for domain, day in checked_on.items()
    }
    last_day = max([archive_today(), *checked_on.values()])
    return read_biggest_changes(
        connection,
        first_days,
        last_day,
        viewer,
        max_rows_per_domain=_COPY_CHANGES_PER_DOMAIN,
        extra_events=events,
    ).events


def read_taken_down(connection: Connection, list_id: int) -> Sequence[DomainName]:
    """Return a list's domains whose ads were taken down and have not returned, the latest first."""
    query = t"""
        SELECT domain FROM takedowns JOIN list_domains USING (domain)
        WHERE list_id = {list_id} ORDER BY day DESC, domain
    """
    return [DomainName(name) for name in run_sql(connection, query, plan_once=True).scalars()]
