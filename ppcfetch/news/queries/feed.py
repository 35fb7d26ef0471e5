"""Group events into the entries and pages of a news feed.

Feed readers show an entry only once, so an event never joins an existing entry.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import DetailedRow, Event
from ppcfetch.news.grouping.ranking import group_events, is_warning, merge, rank, weigh
from ppcfetch.news.queries.details import with_details
from ppcfetch.news_kinds import Weight

FEED_PAGE_SIZE = 50
_MAX_ROWS = 20


@dataclass(frozen=True, slots=True)
class FeedEntry:
    """What became known of one domain at one moment."""

    events: Sequence[DetailedRow]
    """The news rows: merged events with their details."""
    more: int
    """How many further events did not fit."""


@dataclass(frozen=True, slots=True)
class FeedPage:
    """One page of a feed."""

    entries: Sequence[FeedEntry]
    rest: Sequence[Event]
    """The events of later pages."""


def into_entries(events: Iterable[Event]) -> list[list[Event]]:
    """Return the ranked events of each entry: the urgent entries first, then the latest."""
    ranked = rank(event for event in events if not event.is_side_effect)
    entries = group_events(
        ranked, lambda event: (event.domain.name, event.check_id, event.known_at)
    )
    latest_first = sorted(entries.values(), key=lambda entry: entry[0].known_at, reverse=True)

    def urgency(event: Event) -> tuple[bool, Weight]:
        weight = Weight.ROUTINE
        if event.concerns_client or is_warning(event):
            weight = weigh(event)
        return not event.concerns_client, weight

    return sorted(latest_first, key=lambda entry: urgency(entry[0]))


def read_feed_page(
    connection: Connection, events: Iterable[Event], page: int = 1, *, ads: int = 1
) -> FeedPage:
    """Return one page of the events' feed, with up to `ads` example ads per row."""
    entries = into_entries(events)
    start, end = (page - 1) * FEED_PAGE_SIZE, page * FEED_PAGE_SIZE
    rows_by_entry = [merge(entry) for entry in entries[start:end]]
    # Load the details of all entries in one batch, then split it by entry again.
    shown = [row for rows in rows_by_entry for row in rows[:_MAX_ROWS]]
    detailed = iter(with_details(connection, shown, ads))
    page_entries = []
    for rows in rows_by_entry:
        omitted = sum(row.count for row in rows[_MAX_ROWS:])
        page_entries.append(FeedEntry([next(detailed) for _ in rows[:_MAX_ROWS]], omitted))
    return FeedPage(page_entries, rest=[event for entry in entries[end:] for event in entry])


def read_url_id_cutoff(connection: Connection) -> datetime | None:
    """Return the time of the last entry that a release up to 0.3 sent with its URL as ID."""
    statement = t"SELECT CAST(value AS timestamptz) FROM facts WHERE name = 'feed addresses until'"
    until: datetime | None = run_sql(connection, statement).scalar()
    return until
