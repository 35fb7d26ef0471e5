"""Read the events for a domain's page: the short *Latest* section, and the paginated *History*.

A *takedown* is the removal of almost all ads from Google's archive. `is_rival` means that the
viewer follows the domain only as a client's rival, so that changes among its accounts matter less.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import date
from math import ceil

from sqlalchemy import Connection

from ppcfetch.ad_volume.volume_changes import effective_date
from ppcfetch.catalogue.domain_page import as_of_page
from ppcfetch.catalogue.figures import read_as_of, read_figures
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.kinds import MAX_AD_IDS
from ppcfetch.news.event import DetailedRow, Event, NewsRow, as_row
from ppcfetch.news.grouping.ranking import (
    is_minor,
    is_pause_or_return,
    is_update,
    is_warning,
    merge,
    with_clients,
)
from ppcfetch.news.grouping.volume_rows import nest_copy_changes, nesting_window
from ppcfetch.news.queries.history import (
    HistoryRow,
    is_unfinished,
    read_entries,
    read_neighbours,
    sort_for_history,
    start_of_30_days,
)
from ppcfetch.news.queries.selection import (
    EventFilter,
    read_events,
    read_tracking_began,
    with_details,
)
from ppcfetch.news.queries.takedowns import read_takedowns
from ppcfetch.news_kinds import Kind

_LATEST_ROWS = 3
"""The number of rows in the *Latest* section."""
_PAGE_SIZE = 100


@dataclass(frozen=True, slots=True)
class Timeline:
    """One page of the events of a period."""

    entries: Sequence[HistoryRow]
    page: int
    pages: int
    earlier: date | None
    """The nearest day with events before the period."""
    later: date | None
    began: date | None
    """The day of the first complete check."""
    active: int
    """The domain's active ads."""
    is_unfinished: bool
    """Whether background work may still add events."""
    pauses: Sequence[HistoryRow] = ()
    """The rows about a rival's accounts pausing or returning, listed apart from `entries`."""


def read_latest(
    connection: Connection,
    page: DomainPage,
    on: date | None,
    viewer: int | None,
    *,
    marks: Sequence[NewsRow] = (),
    is_rival: bool = False,
) -> tuple[Sequence[DetailedRow], int]:
    """Return the rows for *Latest*, and how many other rows the same 30 days have.

    The days end with the last check, or `on` a past day. A takedown stays until its ads are back.
    The biggest event comes first, and the newest is included. Routine new ads appear only if
    nothing else happened. `marks` are the events marked on the chart, such as launches; the latest
    is added if there is space, however old it is.
    """
    first_day = start_of_30_days(as_of_page(page, on).day)
    span = (
        EventFilter(first_day=first_day, last_day=on) if on else EventFilter(warned_from=first_day)
    )
    by_id = _read_events_and_takedowns(connection, page, span, viewer)
    # The page lists advertisers elsewhere, so rank their events low, as for a rival, and then
    # restore the viewer's real `is_at_rival`.
    merged = merge(with_clients(by_id.values(), [page.domain]))
    rows = [
        row if row.is_at_rival == is_rival else replace(row, is_at_rival=is_rival) for row in merged
    ]
    # Put minor changes and routine new ads last, and choose the top rows.
    rows.sort(key=lambda row: not is_update(row))
    row_count = len(rows)
    rows = [row for row in rows if row.kind is not Kind.NEW_ADS or is_warning(row)] or rows
    omitted_count = row_count - len(rows[:_LATEST_ROWS])
    rows = _top_rows_with_newest(rows)
    # Add the chart's latest marker if it is missing: after the important rows, or last if old.
    last_marker = max(marks, key=lambda marker: marker.day, default=None)
    if last_marker and last_marker.id not in by_id and last_marker.day <= (on or date.max):
        is_old = effective_date(last_marker.kind, last_marker.day) < first_day
        index = len(rows) if is_old else sum(map(is_update, rows))
        rows.insert(index, replace(last_marker, is_only_listed=is_old))
    rows = [*rows[:1], *sort_for_history(rows[1:_LATEST_ROWS])]
    return with_details(connection, rows, ads=MAX_AD_IDS) if rows else (), omitted_count


def _read_events_and_takedowns(
    connection: Connection, page: DomainPage, span: EventFilter, viewer: int | None
) -> dict[int, Event]:
    """Return a span's events and any ongoing takedown, by ID."""
    events = read_events(connection, [page.domain], span, viewer)
    # Drop the takedowns from before the last check that found the ads to be back.
    return_check_id = max((event.check_id for event in events if event.ends_takedown), default=0)
    events = [
        event
        for event in events
        if event.kind is not Kind.TAKEN_DOWN or event.check_id >= return_check_id
    ]
    if page.as_of is not None and page.as_of.taken_down_on is not None:
        events += read_takedowns(connection, [page.domain])
    return {event.id: event for event in events}


def _top_rows_with_newest(ranked: Sequence[NewsRow]) -> list[NewsRow]:
    """Return the top rows. The newest non-minor row replaces the last, unless that is a warning."""
    top = list(ranked[:_LATEST_ROWS])
    major = (row for row in ranked if not is_minor(row))
    newest = max(major, key=lambda row: row.day, default=None)
    if newest and all(row.day < newest.day for row in top) and not is_warning(top[-1]):
        top[-1] = newest
    return top


def read_timeline(
    connection: Connection,
    domain: DomainName,
    period: Period,
    viewer: int | None,
    *,
    page: int,
    is_rival: bool = False,
) -> Timeline:
    """Return one page of *History*. A page number out of range selects the nearest page."""
    span = EventFilter(first_day=period.first, last_day=period.last)
    events = _history_rows(read_events(connection, [domain], span, viewer))
    page_count = max(ceil(len(events) / _PAGE_SIZE), 1)
    page = min(max(page, 1), page_count)
    bounds = period.first or date.min, period.last or date.max
    earlier, later = read_neighbours(connection, domain, *bounds)
    figures = read_figures(connection, domain, read_as_of(connection, domain))
    shown = events[(page - 1) * _PAGE_SIZE : page * _PAGE_SIZE]
    entries, pauses = [], []
    for event, entry in zip(shown, read_entries(connection, shown), strict=True):
        if is_rival and is_pause_or_return(event):
            pauses.append(entry)
        else:
            entries.append(entry)
    return Timeline(
        entries=entries,
        pauses=pauses,
        page=page,
        pages=page_count,
        earlier=earlier,
        later=later,
        began=read_tracking_began(connection, [domain]).get(domain.name),
        active=sum(counts.active for counts in figures.values()),
        is_unfinished=is_unfinished(connection, [domain]),
    )


def _history_rows(events: Sequence[Event]) -> list[NewsRow]:
    """Give each change its own row, except that the offers that a stop has ended go beneath it."""
    endings, others = list[NewsRow](), list[Event]()
    # The stop may be unconfirmed, or lie before the period. Its endings then keep their rows.
    stops = [nesting_window(event) for event in events if event.kind is Kind.ADS_STOPPED]
    for event in events:
        if event.is_explained and any(stop and stop.includes(event) for stop in stops):
            endings.append(as_row(event))
        else:
            others.append(event)
    rows = [
        nest_copy_changes([row, *endings])[0] if row.kind is Kind.ADS_STOPPED else row
        for row in merge(others, folds_changes=False)
    ]
    return sort_for_history(rows)


def read_check_events(connection: Connection, page: DomainPage) -> Sequence[Event]:
    """Return the news since the oldest check listed on the domain's page was requested."""
    since = min((check.asked_at for check in page.checks), default=page.now)
    return read_events(connection, [page.domain], EventFilter(known_after=since))
