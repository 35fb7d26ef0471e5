"""One domain's events: its headline, the most important recent ones, and all of a period."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date

from sqlalchemy import Connection

from ppcfetch.catalogue.domain_page import as_of_page
from ppcfetch.catalogue.figures import read_as_of, read_figures
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.tracking.events.kinds import SHOWN
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.history import (
    Entry,
    by_day,
    first_of_month_to,
    headline_among,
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
from ppcfetch.tracking.news.rows.ranking import merge

_SHORT = 3
"""Rows of *History* on the domain's page."""
_PAGE = 100


@dataclass(frozen=True, slots=True)
class Recent:
    """What happened in the 30 days that a domain's page is about."""

    headline: Event | None = None
    entries: Sequence[Entry] = ()
    """The most important ones."""
    more: int = 0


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


def read_recent(
    connection: Connection, page: DomainPage, on: date | None, viewer: int | None
) -> Recent:
    """Return the events up to the page's last check, or up to a day in the past."""
    last = as_of_page(page, on).day
    first = first_of_month_to(last)
    span = Span(first_day=first, last_day=on) if on else Span(warned_from=first)
    events = read_events(connection, [page.domain], span, viewer)
    is_down = page.as_of is not None and page.as_of.taken_down_on is not None
    takedowns = read_takedowns(connection, [page.domain]) if is_down else []
    headline = None if on else headline_among(events, takedowns, last)
    ranked = merge({one.id: one for one in (*events, *takedowns)}.values())
    return Recent(
        headline=headline and with_details(connection, [headline], ads=SHOWN)[0],
        entries=read_entries(connection, by_day(ranked[:_SHORT])),
        more=len(ranked[_SHORT:]),
    )


def read_timeline(
    connection: Connection, domain: DomainName, period: Period, viewer: int | None, *, page: int
) -> Timeline:
    """Return a page of events, or the nearest page that there is."""
    span = Span(first_day=period.first, last_day=period.last)
    events = by_day(merge(read_events(connection, [domain], span, viewer), folds_moves=False))
    pages = max(-(-len(events) // _PAGE), 1)
    page = min(max(page, 1), pages)
    ends = period.first or date.min, period.last or date.max
    earlier, later = read_neighbours(connection, domain, *ends)
    figures = read_figures(connection, domain, read_as_of(connection, domain))
    return Timeline(
        entries=read_entries(connection, events[(page - 1) * _PAGE : page * _PAGE]),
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
