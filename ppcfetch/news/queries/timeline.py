"""Read the events for a domain's page: the short *Latest* section, and the paginated *History*.

Somebody who opens the page of oak.example sees up to three recent rows of news under *Latest*, such
as "Oak cut a price from $80 to $60". *History* lists all events of a period, 100 to a page.

A *takedown* is the removal of almost all ads from Google's archive. `is_rival` means that the
viewer follows the domain only as a client's rival, so that changes among its accounts matter less.
"""

from collections.abc import Iterable, Sequence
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
from ppcfetch.news.queries.details import with_details
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.history import (
    HistoryRow,
    is_unfinished,
    read_entries,
    read_neighbours,
    sort_for_history,
    start_of_30_days,
)
from ppcfetch.news.queries.selection import read_events, read_tracking_began
from ppcfetch.news.queries.takedowns import read_takedowns
from ppcfetch.news_kinds import Kind

_LATEST_ROWS = 3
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
    is_unfinished: bool
    pauses: Sequence[HistoryRow] = ()
    """The rows about a rival's accounts pausing or returning, listed apart from `entries`."""


def read_latest(
    connection: Connection,
    domain_page: DomainPage,
    on: date | None,
    viewer: int | None,
    *,
    marks: Sequence[NewsRow] = (),
    is_rival: bool = False,
) -> tuple[Sequence[DetailedRow], int]:
    """Return the rows for *Latest*, the biggest first, and how many other rows its 30 days have.

    The 30 days end with the last check, or with `on` if the user looks at a past day. `marks` are
    the events that the page's chart marks, such as launches. A takedown stays until its ads are
    back, however old it is.
    """
    first_day = start_of_30_days(as_of_page(domain_page, on).day)
    if on:
        event_filter = EventFilter(first_day=first_day, last_day=on)
    else:
        event_filter = EventFilter(first_day_except_warnings=first_day)
    events_by_id = _read_events_and_takedowns(connection, domain_page, event_filter, viewer)
    ranked = _rank_for_latest(events_by_id.values(), domain_page.domain, is_rival=is_rival)

    # Routine new ads appear only if nothing else has happened.
    candidates = [row for row in ranked if row.kind is not Kind.NEW_ADS or is_warning(row)]
    rows = _top_rows_with_newest(candidates or ranked)
    omitted_count = len(ranked) - len(rows)

    # The chart's latest mark may take a place too, however old it is.
    last_mark = max(marks, key=lambda mark: mark.day, default=None)
    if last_mark and last_mark.id not in events_by_id and last_mark.day <= (on or date.max):
        rows = _with_chart_mark(rows, last_mark, first_day)

    if not rows:
        return (), omitted_count
    biggest, *others = rows[:_LATEST_ROWS]
    shown = [biggest, *sort_for_history(others)]
    return with_details(connection, shown, ads=MAX_AD_IDS), omitted_count


def _with_chart_mark(rows: list[NewsRow], mark: NewsRow, first_day: date) -> list[NewsRow]:
    """Add a launch, stop or the like from the chart. The caller cuts off what no longer fits."""
    if effective_date(mark.kind, mark.day) < first_day:
        # It is older than the 30 days, so it only fills a free place, and is never the top story.
        return [*rows, replace(mark, cannot_lead=True)]
    # It comes after the important rows, but before minor changes and routine new ads.
    update_count = sum(is_update(row) for row in rows)
    return [*rows[:update_count], replace(mark, cannot_lead=False), *rows[update_count:]]


def _rank_for_latest(
    events: Iterable[Event], domain: DomainName, *, is_rival: bool
) -> list[NewsRow]:
    # The page lists the advertisers elsewhere, so events about them should rank low. That is how a
    # rival's events are ranked, so treat the domain as a rival, and restore the truth afterwards.
    rows = []
    for row in merge(with_clients(events, rivals=[domain])):
        if row.is_at_rival == is_rival:
            rows.append(row)
        else:
            rows.append(replace(row, is_at_rival=is_rival))
    return sorted(rows, key=is_update, reverse=True)


def _read_events_and_takedowns(
    connection: Connection, domain_page: DomainPage, event_filter: EventFilter, viewer: int | None
) -> dict[int, Event]:
    events = read_events(connection, [domain_page.domain], event_filter, viewer)
    # Drop the takedowns from before the last check that found the ads to be back.
    ads_back_check_id = max((event.check_id for event in events if event.ends_takedown), default=0)
    events = [
        event
        for event in events
        if event.kind is not Kind.TAKEN_DOWN or event.check_id >= ads_back_check_id
    ]
    if domain_page.as_of is not None and domain_page.as_of.taken_down_on is not None:
        events += read_takedowns(connection, [domain_page.domain])
    return {event.id: event for event in events}


def _top_rows_with_newest(ranked: Sequence[NewsRow]) -> list[NewsRow]:
    """Return the top rows. The newest non-minor row replaces the last, unless that is a warning."""
    top_rows = list(ranked[:_LATEST_ROWS])
    major_rows = [row for row in ranked if not is_minor(row)]
    if not major_rows:
        return top_rows
    newest = max(major_rows, key=lambda row: row.day)
    is_newer_than_top = all(row.day < newest.day for row in top_rows)
    if is_newer_than_top and not is_warning(top_rows[-1]):
        top_rows[-1] = newest
    return top_rows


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
    event_filter = EventFilter(first_day=period.first, last_day=period.last)
    rows = _history_rows(read_events(connection, [domain], event_filter, viewer))
    page_count = max(ceil(len(rows) / _PAGE_SIZE), 1)
    page = min(max(page, 1), page_count)
    bounds = period.first or date.min, period.last or date.max
    earlier, later = read_neighbours(connection, domain, *bounds)
    figures = read_figures(connection, domain, read_as_of(connection, domain))
    page_rows = rows[(page - 1) * _PAGE_SIZE : page * _PAGE_SIZE]
    entries, pauses = [], []
    for row, entry in zip(page_rows, read_entries(connection, page_rows), strict=True):
        if is_rival and is_pause_or_return(row):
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
        began=read_tracking_began(connection, [domain.name]).get(domain.name),
        active=sum(counts.active for counts in figures.values()),
        is_unfinished=is_unfinished(connection, [domain]),
    )


def _history_rows(events: Sequence[Event]) -> list[NewsRow]:
    """Give each change its own row, but list offers that ended with all ads beneath that stop."""
    stop_windows = [nesting_window(event) for event in events if event.kind is Kind.ADS_STOPPED]
    endings, others = [], []
    for event in events:
        # An ending keeps its row if its stop is unconfirmed, or lies before the period.
        ended_with_stop = any(window and window.includes(event) for window in stop_windows)
        if event.is_side_effect and ended_with_stop:
            endings.append(as_row(event))
        else:
            others.append(event)

    rows = []
    for row in merge(others, folds_changes=False):
        if row.kind is Kind.ADS_STOPPED:
            stop_with_endings, *_other_endings = nest_copy_changes([row, *endings])
            rows.append(stop_with_endings)
        else:
            rows.append(row)
    return sort_for_history(rows)


def read_check_events(connection: Connection, domain_page: DomainPage) -> Sequence[Event]:
    """Return the news since the oldest check listed on the domain's page was requested."""
    since = min((check.asked_at for check in domain_page.checks), default=domain_page.now)
    return read_events(connection, [domain_page.domain], EventFilter(known_after=since))
