"""Read the overview page of a domain list with rivals: its news and offers for a period.

Ada has a list with her client and ten rivals, and opens its overview for the last 30 days. She sees
the biggest news, such as "Elm cut $80 to $60", then what each domain offers, and pages of updates.

`viewer` is the ID of the user who opens the page. Callers must already have checked their access to
the list.
"""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from math import ceil
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.brand_alerts.news import read_mention_events, read_own_alert_events
from ppcfetch.catalogue.extent import read_extents
from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.headlines import read_headlines
from ppcfetch.lists.roles import Roles, read_roles
from ppcfetch.lists.rows import ListedDomain
from ppcfetch.news.event import DetailedRow, Event, NewsRow
from ppcfetch.news.grouping.ranking import (
    biggest_change,
    is_minor,
    is_warning,
    split_biggest,
    with_clients,
)
from ppcfetch.news.queries.details import with_details
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.found_period import FoundPeriod
from ppcfetch.news.queries.history import HistoryRow, is_unfinished
from ppcfetch.news.queries.ranked_news import BiggestEvents, RankedNews, read_ranked_news
from ppcfetch.reports.active_ads import count_active_ads
from ppcfetch.reports.current_offers import (
    MAIN_OFFERS_PER_BENEFIT,
    Shop,
    build_shops,
    read_main_offers,
)
from ppcfetch.reports.facts import FactsPage, read_facts_page
from ppcfetch.reports.offer_coverage import read_offer_coverage
from ppcfetch.reports.offer_selection import OfferSelection
from ppcfetch.reports.offer_steps import OfferInAd, OfferSteps, read_steps
from ppcfetch.reports.offers import Offer, OfferState, offers_from_rows, read_all_offers
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.report import MAX_COMPARED
from ppcfetch.reports.tense import in_tense_of
from ppcfetch.watches.known_days import KnownDays, NewsLimits, read_known_days, read_news_limits

_MAX_CHARTS = 15
"""This many domains are shown side by side, each with a chart."""
_MAX_DOMAIN_UPDATES = 20
"""This many updates of each domain are listed. Any others are counted."""
_PAGE_SIZE = 20


@dataclass(frozen=True, slots=True)
class ListOffers:
    """The offers that a list's domains advertised in a period."""

    roles: Roles
    offers: Sequence[Offer]
    skipped_domains: int
    """How many domains were skipped because the list has more than `MAX_COMPARED`."""
    shops: Sequence[Shop] = ()
    """The domains' offers at the period's end, clients first; up to `_MAX_CHARTS` in overviews."""

    # How complete the offers are. These fields are set only if all offers were loaded.
    is_incomplete: bool = False
    """Whether a worker is still storing offers of these domains, as after an upgrade."""
    partial_domains: int = 0
    """How many of the domains may have ads that no check has found."""
    ads: int = 0
    read_ads: int = 0
    """The stored `ads` of the period whose words were read. Only those can show offers."""
    known_days: KnownDays = KnownDays()  # noqa: RUF009 - frozen

    # Totals and charts. These fields are set only if just the top offers were loaded.
    count: int = 0
    """The total number of offers in the period, which is the row count of the export."""
    more_offers: int = 0
    """How many further offers could be listed, not counting those replaced by a later offer."""
    rival_change_counts: Mapping[OfferState, int] = field(default_factory=dict)
    """How many of the rivals' offers had a major change, by state."""
    steps: Mapping[tuple[str, int], OfferSteps] = field(default_factory=dict)
    """The charts of prices and discounts, by domain and offer ID."""


@dataclass(frozen=True, slots=True)
class ListOverview:
    """What the page of a list with rivals shows."""

    period: ReportPeriod
    list_offers: ListOffers
    """The list's domains and their offers."""
    max_active_ads: int
    """The most active ads that any of the charted domains has at the end of the period."""
    events: Sequence[DetailedRow]
    """One page of updates. Warnings and every domain's three biggest come before all others."""
    warnings: int
    """How many of the events on all pages are warnings."""
    page: int
    pages: int
    is_unfinished: bool
    """Whether ads are still being read, or history is being backfilled."""
    opening: DetailedRow | None
    """The news that opens the page: a rival's biggest change, or else the first eligible row."""
    omitted_updates: Mapping[DomainName, int]
    """For each domain with any change, the number of updates that no page lists; descending."""
    panels: FactsPage
    brand_names: Mapping[str, str]
    """What to call the domains of `panels`."""
    news_limits: NewsLimits
    headlines: Mapping[DomainName, HistoryRow]
    """The latest news of the table's rows, whatever the period."""


class OverviewExtent(NamedTuple):
    """Which part of each section the reader has asked for."""

    news_page: int
    panel_page: int
    offers: int
    """How many offers to load, the biggest changes first."""


def compared_domains(roles: Roles) -> Sequence[DomainName]:
    """Return the first domains of a list, clients before rivals. Only their offers are shown."""
    return [*roles.clients, *roles.rivals][:MAX_COMPARED]


def _count_skipped(roles: Roles) -> int:
    return len(roles.clients) + len(roles.rivals) - len(compared_domains(roles))


def read_list_offers(
    connection: Connection, list_id: int, period: ReportPeriod, viewer: int
) -> ListOffers:
    """Return all offers of a list in a period."""
    roles = read_roles(connection, list_id)
    domains = compared_domains(roles)
    selection = OfferSelection(connection, domains, period, viewer, clients=roles.clients)
    current = selection.most_advertised(domains, limit=None)
    offers = read_all_offers(selection, current)
    shops = build_shops(connection, domains, period, rows=current, offers=offers)

    names = [domain.name for domain in domains]
    known_days = read_known_days(connection, names, period.first, period.last)
    coverages = read_offer_coverage(connection, domains, period, known_days).values()
    extents = read_extents(connection, domains).values()
    has_queued_offers = t"""
        SELECT EXISTS (SELECT FROM offer_queue WHERE domain = ANY(CAST({names} AS text[])))
    """
    return ListOffers(
        roles,
        offers,
        _count_skipped(roles),
        shops,
        is_incomplete=run_sql(connection, has_queued_offers).scalar_one(),
        partial_domains=sum(extent.is_lower_bound for extent in extents),
        ads=sum(coverage.ads for coverage in coverages),
        read_ads=sum(coverage.read_ads for coverage in coverages),
        known_days=known_days,
    )


def _read_top_offers(
    connection: Connection, roles: Roles, period: ReportPeriod, viewer: int, *, limit: int
) -> ListOffers:
    """Return the most newsworthy offers with their price charts, and counts of the other offers."""
    domains = compared_domains(roles)
    selection = OfferSelection(connection, domains, period, viewer, clients=roles.clients)
    shops = read_main_offers(selection, domains[:_MAX_CHARTS], MAIN_OFFERS_PER_BENEFIT)
    rows = selection.most_newsworthy(limit, roles.rivals)
    if not rows:
        return ListOffers(roles, (), _count_skipped(roles), shops)

    offers = offers_from_rows(selection, [row for row in rows if row.is_listable])
    first_days = {OfferInAd(*offer.ad_key, offer.topic): offer.first_day for offer in offers}
    charts = read_steps(connection, first_days, period.charted)
    totals = rows[0]  # Every row carries the same totals.
    changes_of_rivals = totals.rival_change_counts or {}
    return ListOffers(
        roles,
        offers,
        _count_skipped(roles),
        shops,
        count=totals.total_offers,
        more_offers=totals.total_listable - len(offers),
        rival_change_counts={
            OfferState(state): count for state, count in changes_of_rivals.items()
        },
        steps={(offer.domain, offer.topic): chart for offer, chart in charts.items()},
    )


def read_overview(
    connection: Connection,
    list_id: int,
    period: ReportPeriod,
    viewer: int,
    *,
    rows: Sequence[ListedDomain],
    extent: OverviewExtent,
    is_over: bool,
) -> ListOverview:
    """Return a list's overview, and the headlines of the table's `rows` below it.

    `is_over` says that the period has ended in the viewer's time zone.
    """
    roles = read_roles(connection, list_id)
    list_offers = _read_top_offers(connection, roles, period, viewer, limit=extent.offers)

    news = _read_news(connection, roles, period, viewer)
    biggest_updates, omitted_updates = split_biggest(news.rows, _MAX_DOMAIN_UPDATES)
    updates = _in_fair_order(biggest_updates)
    pages = max(1, ceil(len(updates) / _PAGE_SIZE))
    page = min(max(1, extent.news_page), pages)
    shown = updates[(page - 1) * _PAGE_SIZE : page * _PAGE_SIZE]
    opening = _choose_opening(updates, set(roles.rivals))
    to_load = shown
    if opening and opening not in shown:
        to_load = [*shown, opening]
    detailed = [
        in_tense_of(period, row, is_over=is_over) for row in with_details(connection, to_load)
    ]

    compared = compared_domains(roles)
    active_ads = count_active_ads(connection, compared[:_MAX_CHARTS], period)
    panels = read_facts_page(
        connection, roles, period, viewer, page=extent.panel_page, is_over=is_over
    )
    all_names = [domain.name for domain in (*roles.clients, *roles.rivals)]
    return ListOverview(
        period=period,
        list_offers=list_offers,
        max_active_ads=max(active_ads.values(), default=0),
        events=detailed[: len(shown)],
        warnings=sum(is_warning(row) for row in updates),
        page=page,
        pages=pages,
        is_unfinished=is_unfinished(connection, compared),
        opening=detailed[to_load.index(opening)] if opening else None,
        omitted_updates=_count_omitted(news, omitted_updates),
        panels=panels,
        brand_names=read_brand_names(connection, panels.domains),
        news_limits=read_news_limits(connection, all_names, period.first, period.last),
        headlines=read_headlines(connection, rows, viewer),
    )


def is_list_unfinished(connection: Connection, list_id: int) -> bool:
    """Return `ListOverview.is_unfinished` alone, which is quick enough to be polled."""
    return is_unfinished(connection, compared_domains(read_roles(connection, list_id)))


def _read_news(
    connection: Connection, roles: Roles, period: ReportPeriod, viewer: int
) -> RankedNews:
    """Rank the news of all the list's domains together with the viewer's brand alerts for them."""
    domains = {*roles.clients, *roles.rivals}
    span = EventFilter(first_day=period.first, last_day=period.last)
    brand_events = read_own_alert_events(connection, viewer, span)
    found_in = FoundPeriod.of_user(connection, viewer, period.first, period.last)
    brand_events += read_mention_events(connection, viewer, EventFilter(found_in=found_in))
    limits = dict.fromkeys(domains, _MAX_DOMAIN_UPDATES)
    return read_ranked_news(
        connection,
        BiggestEvents(limits, period.first, period.last),
        viewer,
        extra_events=[event for event in brand_events if event.domain in domains],
        prepare=partial(with_clients, rivals=set(roles.rivals)),
    )


def _choose_opening(ranked: Sequence[NewsRow], rivals: Collection[DomainName]) -> NewsRow | None:
    """Return the row that opens the page: a rival's biggest change, or else the first row."""
    # A row that `cannot_lead` belongs to another period too, and must not open this one.
    first_row = next((row for row in ranked if not row.cannot_lead), None)
    return biggest_change(row for row in ranked if row.domain in rivals) or first_row


def _count_omitted(news: RankedNews, omitted_updates: Sequence[Event]) -> dict[DomainName, int]:
    """Count the updates that no page lists, for each domain with any change; the most first."""
    counts = Counter(row.domain.name for row in omitted_updates)
    # `news.unloaded_row_counts` counts the smaller changes that were not even loaded.
    counts.update(name for name, _kind in news.unloaded_row_counts.elements())
    with_minor_changes = {row.domain.name for row in news.rows if is_minor(row)}
    changed = {*counts, *with_minor_changes, *news.domains_with_copy_changes}
    most_first = sorted(changed, key=lambda name: (-counts[name], name))
    return {DomainName(name): counts[name] for name in most_first}


def _in_fair_order(ranked: Sequence[NewsRow]) -> list[NewsRow]:
    """Put each domain's three biggest first, then the rest, with the noisiest domain's last."""
    biggest, smaller = split_biggest(ranked)
    counts = Counter(row.domain for row in smaller)
    return [*biggest, *sorted(smaller, key=lambda row: counts[row.domain])]
