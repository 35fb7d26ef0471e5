"""The news in a person's inbox, by list. All of it is ranked before a page is cut."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta

from sqlalchemy import Connection

from ppcfetch.days import RECENT, archive_day
from ppcfetch.reporting.inbox.followed import read_domains
from ppcfetch.tracking.brands.news import read_brand_events
from ppcfetch.tracking.lists.grouping import read_lists_of
from ppcfetch.tracking.lists.roles import with_roles
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.ranked_news import AllEvents, read_ranked_news
from ppcfetch.tracking.news.reading.selection import (
    Span,
    leaves_out_more,
    read_last_position,
)
from ppcfetch.tracking.news.rows.ranking import (
    group,
    is_minor,
    is_routine,
    is_update,
    is_warning,
    split_biggest,
)

_UNLISTED = 0
"""Stands in place of a list's ID for the domains and brands that are in no list."""
_PAGE = 50
"""Events on a page about one list."""
_LISTS = 10
"""Lists on a page about several."""
_ROWS, _WARNINGS, _ROUTINE = 6, 20, 8
"""What each of those shows: rows, or more up to the last warning, and domains with new ads."""
_LONG_AWAY, _MOST_OLDER = timedelta(days=30), 5_000
"""After so long, unread new ads of earlier weeks are left out if they are more events than this."""


@dataclass(frozen=True, slots=True)
class ListNews:
    """The news of one list, merged and ranked."""

    list_id: int
    name: str
    events: Sequence[Event]
    """Those that are shown, with their details."""
    more: Sequence[Event] = ()
    """Those that only the list's own page of news shows."""
    biggest: int = 0
    """How many of the first `events` are among their domain's biggest. The others are folded."""
    minor: int = 0
    """The list's minor changes on all pages."""


@dataclass(frozen=True, slots=True)
class InboxNews:
    """A page of news."""

    position: int
    """What to mark as read: no news up to here was left out."""
    events: Sequence[Event]
    """Of all pages, merged and ranked."""
    lists: Sequence[ListNews]
    """The list with the worst event first."""
    pages: int
    later: Sequence[Event]
    """Those on later pages."""
    began: Sequence[Event]
    """The first checks within the span, before which less is known."""
    opening: Event | None = None
    """The biggest move, with its details."""


@dataclass(frozen=True, slots=True)
class Selection:
    """Which news a person asks for."""

    span: Span
    list_id: int | None = None
    page: int = 1


def bound_unread(
    connection: Connection,
    user_id: int,
    followed: Sequence[str],
    selection: Selection,
    *,
    since: datetime,
) -> Selection:
    """Return a selection of unread news, with `counted_from` if counting all would be slow."""
    now = datetime.now(UTC)
    if now - since <= _LONG_AWAY:
        return selection
    list_id = selection.list_id
    domains = read_domains(connection, user_id, list_id) if list_id else followed
    span = replace(selection.span, counted_from=archive_day(now) - RECENT)
    is_slow = leaves_out_more(connection, domains, span, user_id, most=_MOST_OLDER)
    return replace(selection, span=span) if is_slow else selection


def read_inbox_news(
    connection: Connection, user_id: int, followed: Sequence[str], selection: Selection
) -> InboxNews:
    """Return a page of the news of some followed domains and of the person's brand alerts."""
    span, list_id = selection.span, selection.list_id
    domains = read_domains(connection, user_id, list_id) if list_id else followed

    def read_places(events: Sequence[Event]) -> Callable[[Event], tuple[int, str]]:
        if list_id:
            places = dict.fromkeys(domains, (list_id, ""))
        else:
            places = dict(read_lists_of(connection, user_id, {one.domain.name for one in events}))
        return lambda event: places.get(event.domain.name, (_UNLISTED, ""))

    def adapt(events: Sequence[Event]) -> Sequence[Event]:
        if list_id is not None:
            place_of = read_places(events)
            events = [one for one in events if place_of(one)[0] == list_id]
        return with_roles(connection, user_id, events)

    wanted = AllEvents(domains, span, summed=True)
    findings = read_brand_events(connection, user_id, span)
    news = read_ranked_news(connection, wanted, user_id, beside=findings, adapt=adapt)
    lists = [_of_list(*one) for one in group(news.rows, read_places(news.rows)).items()]
    shown, later, pages = _page(lists, selection.page)
    sections = news.detailed(*(one.events for one in shown))
    last = read_last_position(connection)
    return InboxNews(
        position=last if span.until is None else min(last, span.until),
        events=news.rows,
        lists=[replace(one, events=own) for one, own in zip(shown, sections, strict=True)],
        pages=pages,
        later=later,
        opening=news.opening(news.rows),
        began=sorted(news.began, key=lambda one: (-one.day.toordinal(), one.domain.name)),
    )


def _of_list(place: tuple[int, str], ranked: Sequence[Event]) -> ListNews:
    first, further = split_biggest(ranked)
    lesser = [one for one in ranked if not is_update(one)]
    minor = sum(map(is_minor, lesser))
    return ListNews(*place, [*first, *further, *lesser], biggest=len(first), minor=minor)


def _page(lists: Sequence[ListNews], page: int) -> tuple[list[ListNews], Sequence[Event], int]:
    """Return what a page shows, what later ones do, and how many there are."""
    if len(lists) == 1:
        events, end = lists[0].events, page * _PAGE
        biggest = max(0, lists[0].biggest - end + _PAGE)
        shown = [replace(lists[0], events=events[end - _PAGE : end], biggest=biggest)]
        return shown, events[end:], -(-len(events) // _PAGE)
    end = page * _LISTS
    later = [event for one in lists[end:] for event in one.events]
    return list(map(_shortened, lists[end - _LISTS : end])), later, -(-len(lists) // _LISTS)


def _shortened(news: ListNews) -> ListNews:
    routine = [one for one in news.events if is_routine(one)]
    rows = [one for one in news.events if not is_routine(one)]
    last_warning = max((at for at, one in enumerate(rows, 1) if is_warning(one)), default=0)
    most = max(_ROWS, min(_WARNINGS, last_warning))
    news = replace(news, biggest=min(most, news.biggest))
    return replace(
        news, events=[*rows[:most], *routine[:_ROUTINE]], more=[*rows[most:], *routine[_ROUTINE:]]
    )
