"""A domain's events: its headline and *History* on its page, and the page of its whole history."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from http import HTTPStatus

from flask import Response, make_response, render_template, request, url_for
from sqlalchemy import Connection

from ppcfetch.catalogue.domain_page import as_of_page
from ppcfetch.catalogue.figures import ACTIVE, Figures, read_as_of, read_figures
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.domain_name import DomainName
from ppcfetch.errors import InvalidFilter, NotFound
from ppcfetch.events.event import Event
from ppcfetch.events.history import (
    Entry,
    by_day,
    describe_wording_limit,
    first_of_month_to,
    headline_among,
    is_unfinished,
    read_entries,
    read_neighbours,
)
from ppcfetch.events.kinds import SHOWN
from ppcfetch.events.ranking import merge
from ppcfetch.events.selection import Span, read_events, read_tracking_began, with_details
from ppcfetch.events.takedowns import read_takedowns
from ppcfetch.words import _
from web.domain_page.history import checks_of, read_check_events
from web.http.visitor import current_user, services, site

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
class _Timeline:
    entries: Sequence[Entry]
    page: int
    pages: int
    earlier: date | None
    later: date | None
    began: date | None
    gaps: Sequence[str]


def read_recent(
    connection: Connection, page: DomainPage, on: date | None, viewer: int | None
) -> Recent:
    """Return the events up to the page's last check, or up to a day in the past."""
    last = as_of_page(page, on).day
    span = Span(first_day=first_of_month_to(last), last_day=on)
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


def render_history(domain: DomainName) -> Response:
    """Return the page of all events of a period, and of the latest checks. Raises: NotFound."""
    state, read = services().catalogue.state(domain), services().catalogue.read
    if not state.known:
        raise NotFound(f"nobody has looked up {domain} yet")
    try:
        asked, problem = Period.parse(request.args.get("from"), request.args.get("to")), None
    except InvalidFilter as invalid:
        asked, problem = Period(), str(invalid)
    first = asked.first or first_of_month_to(asked.last or as_of_page(state).day)
    period, user = Period(first, asked.last), current_user()
    viewer = user.id if user else None
    page = request.args.get("page", 1, type=int)
    found = read(_read_timeline, domain, period, viewer, page=page)

    def address(first: date | None, last: date | None, page: int | None = None) -> str:
        days = {"from": first, "to": last}
        return url_for("domains.show_history", domain=domain.name, page=page, **days)  # type: ignore[arg-type]

    html = render_template(
        "domain_page/timeline.html",
        state=state,
        domain=domain.name,
        searched=domain.unicode,
        period=period,
        problem=problem,
        found=found,
        page_link=lambda page: address(period.first, period.last, page),
        earlier=found.earlier and address(None, found.earlier),
        later=found.later and address(found.later, found.later + ACTIVE - timedelta(days=1)),
        checks=checks_of(state, viewer, read(read_check_events, state)),
    )
    return make_response(html, HTTPStatus.BAD_REQUEST if problem else HTTPStatus.OK)


def _read_timeline(
    connection: Connection, domain: DomainName, period: Period, viewer: int | None, *, page: int
) -> _Timeline:
    span = Span(first_day=period.first, last_day=period.last)
    events = by_day(merge(read_events(connection, [domain], span, viewer)))
    pages = max(-(-len(events) // _PAGE), 1)
    page = min(max(page, 1), pages)
    ends = period.first or date.min, period.last or date.max
    earlier, later = read_neighbours(connection, domain, *ends)
    figures = read_figures(connection, domain, read_as_of(connection, domain))
    gaps = [describe_wording_limit(site().previews, sum(figures.values(), Figures()).active)]
    if is_unfinished(connection, [domain]):
        gaps.append(_("Its ads are still being read and compared, so more may appear here."))
    return _Timeline(
        entries=read_entries(connection, events[(page - 1) * _PAGE : page * _PAGE]),
        page=page,
        pages=pages,
        earlier=earlier,
        later=later,
        began=read_tracking_began(connection, [domain]).get(domain.name),
        gaps=list(filter(None, gaps)),
    )
