"""Read one page of the news in a user's inbox, grouped by the user's domain lists.

An *event* is one change in a domain's ads, and its *position* is its serial number. Events are
*updates* (such as a price cut or a warning), *routine* (merely new ads) or *minor*. All selected
events are merged into *rows* and ranked before pagination, so the most important come first.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from math import ceil
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.brand_alerts.news import read_brand_events
from ppcfetch.days import RECENT_PERIOD, archive_day
from ppcfetch.inbox.followed import read_domains
from ppcfetch.lists.grouping import read_first_list_by_domain
from ppcfetch.lists.roles import with_roles
from ppcfetch.news.event import DetailedRow, Event, NewsRow
from ppcfetch.news.grouping.ranking import (
    group_events,
    is_minor,
    is_routine,
    is_update,
    is_warning,
    split_biggest,
)
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.ranked_news import AllEvents, read_ranked_news
from ppcfetch.news.queries.selection import read_last_position, skips_more_than

_UNLISTED = (0, "")
"""The (ID, name) of the placeholder list for domains and brands that are in no list."""
_ROWS_PER_PAGE = 50
"""The page size if all news belongs to a single list."""
_LISTS_PER_PAGE = 10
# The limits for each list on a page with several lists.
_ROWS_PER_LIST = 6
_MAX_ROWS_WITH_WARNINGS = 20
_MAX_ROUTINE = 8

_LONG_ABSENCE = timedelta(days=30)
_MAX_OLD_EVENTS = 5_000


@dataclass(frozen=True, slots=True)
class ListNews[Row: NewsRow]:
    """The ranked news of one domain list, with related events merged into one row."""

    list_id: int
    name: str
    rows: Sequence[Row]
    omitted_rows: Sequence[NewsRow] = ()
    """The rows that did not fit, and appear only on the list's own news page."""
    biggest_count: int = 0
    """How many leading `rows` are among their domain's biggest. The page collapses the others."""
    minor_count: int = 0


@dataclass(frozen=True, slots=True)
class InboxNews:
    """A page of news."""

    position: int
    """The position that "Mark as read" stores. No news up to this position was missed."""
    all_rows: Sequence[NewsRow]
    lists: Sequence[ListNews[DetailedRow]]
    """The lists on this page, ordered by their most important event."""
    pages: int
    rows_on_later_pages: Sequence[NewsRow]
    tracking_starts: Sequence[Event]
    """The selected "tracking began" events. Less is known about a domain before that day."""
    opening: DetailedRow | None = None


@dataclass(frozen=True, slots=True)
class NewsSelection:
    """The news that a user requests: a range of events, optionally one list, and a page number."""

    span: EventFilter
    list_id: int | None = None
    """The selected list's ID, 0 for the domains in no list, or None for all news."""
    page: int = 1


def limit_unread(
    connection: Connection,
    user_id: int,
    followed: Sequence[str],
    selection: NewsSelection,
    *,
    since: datetime,
) -> NewsSelection:
    """Narrow a selection of unread news if it would be slow to load after a long absence.

    `since` is when the user last read the news. Somebody who returns after more than 30 days may
    have thousands of old events about new ads waiting. If there are more than `_MAX_OLD_EVENTS`,
    only the last week's new ads are counted.
    """
    now = datetime.now(UTC)
    if now - since <= _LONG_ABSENCE:
        return selection
    domains = _selected_domains(connection, user_id, followed, selection)
    last_week = replace(selection.span, skip_routine_before=archive_day(now) - RECENT_PERIOD)
    if skips_more_than(connection, domains, last_week, user_id, limit=_MAX_OLD_EVENTS):
        return replace(selection, span=last_week)
    return selection


def read_inbox_news(
    connection: Connection, user_id: int, followed: Sequence[str], selection: NewsSelection
) -> InboxNews:
    """Return a page of news about the `followed` domains and the user's brand alerts."""
    span = selection.span
    domains = _selected_domains(connection, user_id, followed, selection)
    sorter = _ListSorter(connection, user_id, selection.list_id, domains)

    def filter_and_add_roles(events: Sequence[Event]) -> Sequence[Event]:
        # Whether a domain is a client or a rival affects the ranking.
        return with_roles(connection, user_id, sorter.keep_selected(events))

    domain_events = AllEvents(domains, span, sum_new_ads=True)
    brand_events = read_brand_events(connection, user_id, span)
    news = read_ranked_news(
        connection, domain_events, user_id, extra_events=brand_events, prepare=filter_and_add_roles
    )

    list_by_domain = sorter.read_lists(news.rows)
    rows_by_list = group_events(
        news.rows, lambda row: list_by_domain.get(row.domain.name, _UNLISTED)
    )
    lists = []
    for (list_id, name), rows in rows_by_list.items():
        lists.append(_build_list_news(list_id, name, rows))
    if len(lists) == 1:
        page = _page_of_one_list(lists[0], selection.page)
    else:
        page = _page_of_several_lists(lists, selection.page)

    # Only the rows on this page get their details.
    detailed_rows = news.detailed(*(section.rows for section in page.lists))
    detailed_lists = []
    for section, details in zip(page.lists, detailed_rows, strict=True):
        detailed_lists.append(
            ListNews(
                section.list_id,
                section.name,
                details,
                section.omitted_rows,
                section.biggest_count,
                section.minor_count,
            )
        )

    position = read_last_position(connection)
    if span.until is not None:
        position = min(position, span.until)
    return InboxNews(
        position=position,
        all_rows=news.rows,
        lists=detailed_lists,
        pages=page.page_count,
        rows_on_later_pages=page.later_rows,
        opening=news.opening(news.rows),
        tracking_starts=sorted(
            news.tracking_starts, key=lambda event: (-event.day.toordinal(), event.domain.name)
        ),
    )


def _selected_domains(
    connection: Connection, user_id: int, followed: Sequence[str], selection: NewsSelection
) -> Sequence[str]:
    if selection.list_id:
        return read_domains(connection, user_id, selection.list_id)
    return followed


@dataclass(frozen=True, slots=True)
class _ListSorter:
    connection: Connection
    user_id: int
    selected_id: int | None
    """The list that the user has selected: 0 for the domains in no list, and None for all news."""
    selected_domains: Sequence[str]

    def read_lists(self, events: Sequence[Event | NewsRow]) -> Mapping[str, tuple[int, str]]:
        """Map the events' domains to the (ID, name) of their list, omitting unlisted domains."""
        if self.selected_id:
            return dict.fromkeys(self.selected_domains, (self.selected_id, ""))
        event_domains = {event.domain.name for event in events}
        return read_first_list_by_domain(self.connection, self.user_id, event_domains)

    def keep_selected(self, events: Sequence[Event]) -> Sequence[Event]:
        """Return the events that appear under the selected list."""
        if self.selected_id is None:
            return events
        list_by_domain = self.read_lists(events)
        selected_events = []
        for event in events:
            list_id, _name = list_by_domain.get(event.domain.name, _UNLISTED)
            if list_id == self.selected_id:
                selected_events.append(event)
        return selected_events


def _build_list_news(list_id: int, name: str, ranked: Sequence[NewsRow]) -> ListNews[NewsRow]:
    """Order a list's rows: each domain's biggest updates, other updates, then the remainder."""
    biggest, smaller = split_biggest(ranked)
    non_updates = [row for row in ranked if not is_update(row)]
    minor_count = sum(map(is_minor, non_updates))
    rows = [*biggest, *smaller, *non_updates]
    return ListNews(list_id, name, rows, biggest_count=len(biggest), minor_count=minor_count)


class _Page(NamedTuple):
    lists: list[ListNews[NewsRow]]
    later_rows: Sequence[NewsRow]
    page_count: int


def _page_of_one_list(news: ListNews[NewsRow], page: int) -> _Page:
    start, end = (page - 1) * _ROWS_PER_PAGE, page * _ROWS_PER_PAGE
    biggest_count = max(0, news.biggest_count - start)  # Without those on earlier pages.
    shown = replace(news, rows=news.rows[start:end], biggest_count=biggest_count)
    return _Page([shown], news.rows[end:], ceil(len(news.rows) / _ROWS_PER_PAGE))


def _page_of_several_lists(lists: Sequence[ListNews[NewsRow]], page: int) -> _Page:
    start, end = (page - 1) * _LISTS_PER_PAGE, page * _LISTS_PER_PAGE
    shown = [_truncate(news) for news in lists[start:end]]
    later_rows = [row for news in lists[end:] for row in news.rows]
    return _Page(shown, later_rows, ceil(len(lists) / _LISTS_PER_PAGE))


def _truncate(news: ListNews[NewsRow]) -> ListNews[NewsRow]:
    """Move a list's excess rows to `omitted_rows`. The limit rises to reach the last warning."""
    routine = [row for row in news.rows if is_routine(row)]
    rows = [row for row in news.rows if not is_routine(row)]
    limit = _ROWS_PER_LIST
    for number, row in enumerate(rows, start=1):
        if is_warning(row):
            limit = max(limit, number)
    limit = min(limit, _MAX_ROWS_WITH_WARNINGS)
    return replace(
        news,
        biggest_count=min(limit, news.biggest_count),
        rows=[*rows[:limit], *routine[:_MAX_ROUTINE]],
        omitted_rows=[*rows[limit:], *routine[_MAX_ROUTINE:]],
    )
