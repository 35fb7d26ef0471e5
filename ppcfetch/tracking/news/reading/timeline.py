"""One domain's events: the most important recent ones, and all of a period."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import date

from sqlalchemy import Connection

from ppcfetch.activity.acts import dated_from
from ppcfetch.catalogue.domain_page import as_of_page
from ppcfetch.catalogue.figures import read_as_of, read_figures
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.tracking.events.kinds import SHOWN, Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.history import (
    Entry,
    by_day,
    first_of_month_to,
    is_unfinished,
    read_entries,
    read_neighbours,
)
from ppcfetch.tracking.news.reading.selection import (
    Span,
    read_events,
    read_tracking_began,
    with_details,
)
from ppcfetch.tracking.news.reading.takedowns import read_takedowns
from ppcfetch.tracking.news.rows.ranking import (
    is_minor,
    is_pause_or_return,
    is_update,
    is_warning,
    merge,
    with_clients,
)

_SHORT = 3
"""Events under *Latest* on the domain's page."""
_PAGE = 100


@dataclass(frozen=True, slots=True)
class Timeline:
    """One page of the events of a period."""

    entries: Sequence[Entry]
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
    pauses: Sequence[Entry] = ()
    """The page's rows about a rival's accounts that paused or returned, which are no `entries`."""


def read_latest(
    connection: Connection,
    page: DomainPage,
    on: date | None,
    viewer: int | None,
    *,
    marks: Sequence[Event] = (),
    is_rival: bool = False,
) -> tuple[Sequence[Event], int]:
    """Return the most important events of 30 days, and how many others those days have.

    The days end with the last check, or `on` a past day. A takedown stays until its ads are back.
    The biggest event is first, and the newest is among them. Routine new ads are there only if
    nothing else happened. `is_rival` says that the viewer follows the domain only as a rival.
    If there is room, the last of the chart's `marks` follows, however old it is.
    """
    first = first_of_month_to(as_of_page(page, on).day)
    span = Span(first_day=first, last_day=on) if on else Span(warned_from=first)
    events = read_events(connection, [page.domain], span, viewer)
    is_down = page.as_of is not None and page.as_of.taken_down_on is not None
    takedowns = read_takedowns(connection, [page.domain]) if is_down else []
    back_in = max((one.fetch_id for one in events if one.ends_takedown), default=0)
    events = [one for one in events if one.kind is not Kind.TAKEN_DOWN or one.fetch_id >= back_in]
    by_id = {one.id: one for one in (*events, *takedowns)}
    # The page lists its advertisers elsewhere, so for every viewer they rank as they do at a rival.
    merged = merge(with_clients(by_id.values(), [page.domain]))
    rows = [
        row if row.is_at_rival == is_rival else replace(row, is_at_rival=is_rival) for row in merged
    ]
    rows.sort(key=lambda row: not is_update(row))
    count = len(rows)
    rows = [one for one in rows if one.kind is not Kind.NEW_ADS or is_warning(one)] or rows
    more = count - len(rows[:_SHORT])
    rows = _with_newest(rows)
    last = max(marks, key=lambda one: one.day, default=None)
    if last and last.id not in by_id and last.day <= (on or date.max):
        is_old = dated_from(last.kind, last.day) < first
        place = len(rows) if is_old else sum(map(is_update, rows))
        rows.insert(place, replace(last, is_only_listed=is_old))
    rows = [*rows[:1], *by_day(rows[1:_SHORT])]
    return with_details(connection, rows, ads=SHOWN) if rows else (), more


def _with_newest(ranked: Sequence[Event]) -> list[Event]:
    """Return the first events. The newest major one takes the last place, but no warning's."""
    first = list(ranked[:_SHORT])
    major = (one for one in ranked if not is_minor(one))
    newest = max(major, key=lambda one: one.day, default=None)
    if newest and all(one.day < newest.day for one in first) and not is_warning(first[-1]):
        first[-1] = newest
    return first


def read_timeline(
    connection: Connection,
    domain: DomainName,
    period: Period,
    viewer: int | None,
    *,
    page: int,
    is_rival: bool = False,
) -> Timeline:
    """Return a page of events, or the nearest page that there is."""
    span = Span(first_day=period.first, last_day=period.last)
    events = by_day(merge(read_events(connection, [domain], span, viewer), folds_moves=False))
    pages = max(-(-len(events) // _PAGE), 1)
    page = min(max(page, 1), pages)
    ends = period.first or date.min, period.last or date.max
    earlier, later = read_neighbours(connection, domain, *ends)
    figures = read_figures(connection, domain, read_as_of(connection, domain))
    shown, entries, pauses = events[(page - 1) * _PAGE : page * _PAGE], list[Entry](), list[Entry]()
    for event, entry in zip(shown, read_entries(connection, shown), strict=True):
        (pauses if is_rival and is_pause_or_return(event) else entries).append(entry)
    return Timeline(
        entries=entries,
        pauses=pauses,
        page=page,
        pages=pages,
        earlier=earlier,
        later=later,
        began=read_tracking_began(connection, [domain]).get(domain.name),
        active=sum(one.active for one in figures.values()),
        is_unfinished=is_unfinished(connection, [domain]),
    )


def read_check_events(connection: Connection, page: DomainPage) -> Sequence[Event]:
    """Return the news since the oldest of a page's checks was requested."""
    since = min((fetch.asked_at for fetch in page.fetches), default=page.now)
    return read_events(connection, [page.domain], Span(known_after=since))
