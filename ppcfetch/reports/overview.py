"""A list with rivals in a period: its domains side by side, what changed, and their offers."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from sqlalchemy import Connection

from ppcfetch.brands.news import read_brand_events
from ppcfetch.domain_name import DomainName
from ppcfetch.events.event import Event
from ppcfetch.events.history import is_unfinished
from ppcfetch.events.ranking import is_routine, is_warning, merge, with_clients
from ppcfetch.events.selection import Span, read_events, with_details
from ppcfetch.following.roles import Roles, read_roles
from ppcfetch.reports.offers import Offer, read_offers
from ppcfetch.reports.period import Period
from ppcfetch.reports.report import COMPARED
from ppcfetch.reports.trends import Trend, read_trends

_SIDE_BY_SIDE = 15
"""Domains that have a chart."""
_EVENTS = 20
"""On a page."""


@dataclass(frozen=True, slots=True)
class ListOffers:
    """The offers of a list."""

    roles: Roles
    offers: Sequence[Offer]
    left_out: int
    """Domains beyond the first `COMPARED`, whose offers were not read."""


@dataclass(frozen=True, slots=True)
class Overview:
    """What the page of a list with rivals shows."""

    period: Period
    listed: ListOffers
    trends: Mapping[DomainName, Trend | None]
    """Of the first domains, clients first. None if one was not checked since the period began."""
    events: Sequence[Event]
    """One page of them, the worst first. Offers and routine new ads are shown elsewhere."""
    warnings: int
    """Among the events on all pages."""
    page: int
    pages: int
    is_unfinished: bool
    """Whether ads are still being read, or the past filled in."""


def read_list_offers(
    connection: Connection, list_id: int, period: Period, viewer: int
) -> ListOffers:
    """Return the offers of a list that the viewer is known to see."""
    roles = read_roles(connection, list_id)
    domains = _compared(roles)
    left_out = len(roles.clients) + len(roles.rivals) - len(domains)
    return ListOffers(roles, read_offers(connection, domains, period, viewer), left_out)


def read_overview(
    connection: Connection, list_id: int, period: Period, viewer: int, *, page: int = 1
) -> Overview:
    """Return the overview of a list that the viewer is known to see."""
    listed = read_list_offers(connection, list_id, period, viewer)
    every = {*listed.roles.clients, *listed.roles.rivals}
    compared = _compared(listed.roles)
    span, in_table = Span(first_day=period.first, last_day=period.last), set(compared)
    events = read_events(connection, every, span, viewer, summed=True, routine=False)
    events += [one for one in read_brand_events(connection, viewer, span) if one.domain in every]
    ranked = [
        one
        for one in merge(with_clients(events, set(listed.roles.rivals)))
        if not is_routine(one) and not (one.is_offer and one.domain in in_table)
    ]
    pages = max(1, -(-len(ranked) // _EVENTS))
    page = min(max(1, page), pages)
    trends = read_trends(connection, compared[:_SIDE_BY_SIDE], period)
    return Overview(
        period=period,
        listed=listed,
        trends={domain: trends.get(domain) for domain in compared[:_SIDE_BY_SIDE]},
        events=with_details(connection, ranked[(page - 1) * _EVENTS : page * _EVENTS]),
        warnings=sum(map(is_warning, ranked)),
        page=page,
        pages=pages,
        is_unfinished=is_unfinished(connection, compared),
    )


def is_list_unfinished(connection: Connection, list_id: int) -> bool:
    """Return `Overview.is_unfinished` alone, which is quick enough to be polled."""
    return is_unfinished(connection, _compared(read_roles(connection, list_id)))


def _compared(roles: Roles) -> Sequence[DomainName]:
    return [*roles.clients, *roles.rivals][:COMPARED]
