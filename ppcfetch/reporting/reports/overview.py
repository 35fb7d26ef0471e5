"""A list with rivals in a period: its domains side by side, what changed, and their offers."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

from sqlalchemy import Connection, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.current_offers import Shop, fill_shops, read_main_offers
from ppcfetch.reporting.reports.offer_selection import OfferSelection
from ppcfetch.reporting.reports.offer_steps import OfferInAd, Steps, read_steps
from ppcfetch.reporting.reports.offers import Offer, OfferState, quote_offers, read_all_offers
from ppcfetch.reporting.reports.period import Period
from ppcfetch.reporting.reports.report import COMPARED
from ppcfetch.reporting.reports.tense import in_tense_of
from ppcfetch.reporting.reports.trends import Trend, read_trends
from ppcfetch.tracking.brands.news import read_brand_events
from ppcfetch.tracking.lists.roles import Roles, read_roles
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.history import is_unfinished
from ppcfetch.tracking.news.reading.ranked_news import BiggestEvents, read_ranked_news
from ppcfetch.tracking.news.reading.selection import (
    Span,
)
from ppcfetch.tracking.news.rows.ranking import (
    BIGGEST,
    is_minor,
    is_warning,
    split_biggest,
    with_clients,
)

_SIDE_BY_SIDE = 15
"""Domains that have a chart."""
_EVENTS = 20
"""On a page."""
_LAST_PAGE = 1_000_000

_IS_FILLING = text("""
SELECT EXISTS (SELECT FROM offer_queue WHERE domain = ANY(CAST(:domains AS text[])))
""")


@dataclass(frozen=True, slots=True)
class ListOffers:
    """The offers of a list."""

    roles: Roles
    offers: Sequence[Offer]
    left_out: int
    """Domains beyond the first `COMPARED`, whose offers were not read."""
    shops: Sequence[Shop] = ()
    """What the domains offer at the end of the period, clients first; on a page, of the first."""
    is_incomplete: bool = False
    """Whether a worker is still storing offers of these domains, as after an upgrade."""

    # Only a page that asks for the first offers gets these:
    count: int = 0
    """All offers of the period, which are the rows of the file."""
    more: int = 0
    """Further offers with a story of their own."""
    of_rivals: Mapping[OfferState, int] = field(default_factory=dict)
    """How many stories the rivals have with a major move, by its kind."""
    steps: Mapping[tuple[str, int], Steps] = field(default_factory=dict)
    """The charts of prices and discounts, by domain and topic."""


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
    opening: Event | None = None
    """The biggest move of a rival, or else the first row that may lead, with its details."""
    further: Mapping[DomainName, int] = field(default_factory=dict)
    """For each domain with any change, its updates beyond the biggest three; the most first."""


def read_list_offers(
    connection: Connection, list_id: int, period: Period, viewer: int
) -> ListOffers:
    """Return the offers of a list that the viewer is known to see."""
    roles = read_roles(connection, list_id)
    domains = _compared(roles)
    left_out = len(roles.clients) + len(roles.rivals) - len(domains)
    selection = OfferSelection(connection, domains, period, viewer, clients=roles.clients)
    current = selection.current(domains, None)
    offers = read_all_offers(selection, current)
    shops = fill_shops(connection, domains, period, current=current, offers=offers)
    is_filling = connection.scalar(_IS_FILLING, {"domains": list(map(str, domains))})
    return ListOffers(roles, offers, left_out, shops, is_filling)


def read_overview(
    connection: Connection,
    list_id: int,
    period: Period,
    viewer: int,
    *,
    page: int = 1,
    offers: int | None = None,
    is_over: bool = False,
) -> Overview:
    """Return the overview of a list that the viewer is known to see.

    With a number of `offers`, it has only so many, the biggest moves first, and counts the others.
    """
    if offers is None:
        listed = read_list_offers(connection, list_id, period, viewer)
        listed = replace(listed, shops=listed.shops[:_SIDE_BY_SIDE])
    else:
        listed = _read_first_offers(connection, list_id, period, viewer, most=offers)
    roles, page = listed.roles, min(max(1, page), _LAST_PAGE)
    every, compared, rivals = {*roles.clients, *roles.rivals}, _compared(roles), set(roles.rivals)
    span = Span(first_day=period.first, last_day=period.last)
    news = read_ranked_news(
        connection,
        BiggestEvents(dict.fromkeys(every, BIGGEST), period.first, period.last),
        viewer,
        beside=[one for one in read_brand_events(connection, viewer, span) if one.domain in every],
        adapt=partial(with_clients, rivals=rivals),
    )
    ranked, further = split_biggest(news.rows)
    more = Counter(one.domain.name for one in further)
    more.update(name for name, _kind in news.further.elements())
    pages = max(1, -(-len(ranked) // _EVENTS))
    page = min(page, pages)
    [events] = news.detailed(ranked[(page - 1) * _EVENTS : page * _EVENTS])
    minor = (one.domain.name for one in news.rows if is_minor(one))
    changed = sorted({*more, *minor, *news.changed}, key=lambda name: (-more[name], name))
    trends = read_trends(connection, compared[:_SIDE_BY_SIDE], period)
    opening = news.opening(row for row in ranked if row.domain in rivals)
    if opening is None and (leading := [row for row in ranked if not row.is_only_listed]):
        [[opening]] = news.detailed(leading[:1])
    return Overview(
        period=period,
        listed=listed,
        trends={domain: trends.get(domain) for domain in compared[:_SIDE_BY_SIDE]},
        events=[in_tense_of(period, row, is_over=is_over) for row in events],
        warnings=sum(map(is_warning, ranked)),
        page=page,
        pages=pages,
        is_unfinished=is_unfinished(connection, compared),
        opening=opening and in_tense_of(period, opening, is_over=is_over),
        further={DomainName(name): more[name] for name in changed},
    )


def is_list_unfinished(connection: Connection, list_id: int) -> bool:
    """Return `Overview.is_unfinished` alone, which is quick enough to be polled."""
    return is_unfinished(connection, _compared(read_roles(connection, list_id)))


def _read_first_offers(
    connection: Connection, list_id: int, period: Period, viewer: int, *, most: int
) -> ListOffers:
    roles = read_roles(connection, list_id)
    domains = _compared(roles)
    selection = OfferSelection(connection, domains, period, viewer, clients=roles.clients)
    shops = read_main_offers(selection, domains[:_SIDE_BY_SIDE], 1)
    listed = ListOffers(roles, (), len(roles.clients) + len(roles.rivals) - len(domains), shops)
    if not (rows := selection.stories(most, roles.rivals)):
        return listed
    offers = list(quote_offers(selection, [row for row in rows if row.is_story]))
    in_ads = {
        OfferInAd(one.domain.name, one.advertiser_id, one.creative_id, one.topic): one.first_day
        for one in offers
    }
    steps = read_steps(connection, in_ads, period.charted)
    return replace(
        listed,
        offers=offers,
        count=rows[0].offers,
        more=rows[0].stories - len(offers),
        of_rivals={OfferState(state): count for state, count in (rows[0].of_rivals or {}).items()},
        steps={(key.domain, key.topic): own for key, own in steps.items()},
    )


def _compared(roles: Roles) -> Sequence[DomainName]:
    return [*roles.clients, *roles.rivals][:COMPARED]
