"""The steps that built tables of offers from events. The product selects stored runs."""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import date
from decimal import Decimal

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.current_offers import CurrentOffer, Shop, fill_shops
from ppcfetch.reporting.reports.offer_selection import OfferSelection
from ppcfetch.reporting.reports.offers import Offer, read_all_offers
from ppcfetch.reporting.reports.period import ReportPeriod
from ppcfetch.text.prices.benefits import Benefit, measure_terms
from ppcfetch.tracking.events.checks import PHRASE_END_AGE
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.selection import EventFilter
from ppcfetch.tracking.phrases.moves import REPLACEMENT_GRACE


def span_of_moves(period: ReportPeriod) -> EventFilter:
    """Return the days of the events that say what became of a period's offers."""
    return EventFilter(
        first_day=period.first - REPLACEMENT_GRACE, last_day=period.last + PHRASE_END_AGE
    )


def is_within(event: Event, period: ReportPeriod) -> bool:
    """Return whether an event happened in a period. An end is only known some days later."""
    day = event.away_since if event.move and event.away_since else event.day
    return period.first <= day <= period.last


def read_offers(
    connection: Connection, domains: Sequence[DomainName], period: ReportPeriod, viewer: int | None
) -> list[Offer]:
    """Return the offers that ran in a period: by state, then the latest to begin or end first."""
    selection = OfferSelection(connection, domains, period, viewer)
    return read_all_offers(selection, selection.current(domains, None))


def read_offers_with(
    connection: Connection,
    domains: Sequence[DomainName],
    period: ReportPeriod,
    viewer: int | None,
    *,
    events: Sequence[Event],  # noqa: ARG001 - released
) -> list[Offer]:
    """Return the same as `read_offers`."""
    return read_offers(connection, domains, period, viewer)


def read_shops(
    connection: Connection,
    domains: Sequence[DomainName],
    period: ReportPeriod,
    offers: Iterable[Offer],
) -> Sequence[Shop]:
    """Return a shop for each domain, given their offers in the period."""
    every = list(offers)
    return [
        with_current_offers(shop, [one for one in every if one.domain == shop.domain], period.last)
        for shop in fill_shops(connection, domains, period)
    ]


def with_current_offers(shop: Shop, offers: Iterable[Offer], last: date) -> Shop:  # noqa: ARG001 - released
    """Return a shop with those offers that have a `run`, and so last to the end of their period."""
    current, doubted = [], 0
    for offer in offers:
        run, measure = offer.run, measure_terms(offer.terms)
        if run and run.is_doubted:
            doubted += 1
        elif run and (benefit := measure.benefit):
            is_inferred = (run.since or date.min) < (shop.tracked_since or date.max)
            current.append(CurrentOffer(offer, benefit, *measure[1:], run.since, is_inferred))
    return replace(shop, offers=_ranked(current), doubted=doubted, counts={})


def _ranked(current: Iterable[CurrentOffer]) -> Sequence[CurrentOffer]:
    def best_first(one: CurrentOffer) -> tuple[Decimal, int, str]:
        value = one.value or Decimal(0)
        return value if one.benefit is Benefit.PRICE else -value, -one.offer.ads, one.offer.headline

    ranks, ranked = Counter[tuple[Benefit, str]](), []
    for one in sorted(current, key=best_first):
        ranks[one.benefit, one.unit] += 1
        ranked.append(replace(one, rank=ranks[one.benefit, one.unit]))
    return tuple(ranked)
