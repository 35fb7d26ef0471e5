"""Read what each domain ("shop") offers at the end of a period, for reports and list overviews.

Offers are grouped by benefit (price, discount, trial or perk), the most advertised first. Each is
quoted from its ad, so nothing implies that two shops sell the same product. A topic is an offer's
ID within its domain. A report's author can pin an offer to show it first, or untick it to omit it.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from decimal import Decimal
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.ad_volume.known_until import known_until_sql, offers_known_until_sql
from ppcfetch.catalogue.extent import IS_LOWER_BOUND_SQL
from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.days import ARCHIVE_LAG, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.queries.selection import read_tracking_began
from ppcfetch.reports.edits import key_domain
from ppcfetch.reports.offer_selection import OfferSelection
from ppcfetch.reports.offers import Offer, offers_from_rows
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.pins import select_pinned
from ppcfetch.reports.report import MAX_DETAILED_RIVALS, Report, ReportOptions
from ppcfetch.text.prices.benefits import Benefit, measure_terms

MAIN_OFFERS_PER_BENEFIT = 1
"""A list's table shows this many offers per shop and benefit: the most advertised ones."""
_MAX_PER_BENEFIT = 3
"""A report shows at most this many offers per shop and benefit, besides pinned ones."""
_CATALOGUE_THRESHOLD = 10
"""Above this many offers of one benefit, the rarely advertised ones are an arbitrary sample."""
_MAX_SEARCH_RESULTS = 12
_ROW_KINDS = ("running", "wording_new", "wording_changed")
"""The kinds of report row that can quote a running offer, as they appear in row keys."""


@dataclass(frozen=True, slots=True)
class CurrentOffer:
    """An offer that the shop's own advertisers still make at the end of the period."""

    offer: Offer
    benefit: Benefit
    value: Decimal | None
    """The amount; None for a perk, a "3 for 2", or a phrase with several prices."""
    unit: str
    """The unit, such as `£`, `$/month` or `%`. Without a value, this is a name or empty."""
    written: str
    """The amount as written in the ad; may be empty."""
    since: date | None
    """The offer's first day, going back over gaps of up to 30 days not reported as an end."""
    is_inferred: bool
    """Whether `since` predates the domain's first check, and so is only an ad's start date."""
    rank: int = 1
    """The rank among the shop's offers with this benefit and unit; 1 is best for the buyer."""
    pin: str = ""
    """The key under which the offer, or its earlier amount, is pinned; empty if it is not."""
    last_seen: date | None = None
    """The offer's last day, if it is unseen for over three days but does not count as ended."""

    def key_among(self, unticked: Collection[str]) -> str:
        """Return the offer's checkbox key, preferring a key under which it is already unticked."""
        offer = self.offer
        keys = keys_of_topics(offer.domain.name, (offer.topic, *offer.former_topics))
        return next((key for key in keys if key in unticked), keys[0])


@dataclass(frozen=True, slots=True)
class Shop:
    """A domain, how much is known about it, and what it offers."""

    domain: DomainName
    name: str
    checked_on: date | None = None
    """The day of its last complete check; None if it had none since the period began."""
    tracked_since: date | None = None
    is_read: bool = False
    """Whether the words of any of its ads are known, or it has no ads."""
    offers: Sequence[CurrentOffer] = ()
    """Pinned offers first, then by descending ad count."""
    doubted: int = 0
    """How many offers are left out because OCR may have misread their amount."""
    counts: Mapping[Benefit, int] = field(default_factory=dict, hash=False)
    """The total number of offers per benefit, since `offers` may hold only the first few."""
    has_other_offers: bool = False
    """Whether offers are left out because their accounts do not advertise for the owner."""
    known_until: date | None = None
    """The day until which all its offers are known. Later checks may have seen some of them."""

    @property
    def main_offers(self) -> Sequence[CurrentOffer]:
        """The offers that a list's table shows for the shop."""
        by_benefit = (self.in_most_ads(benefit, MAIN_OFFERS_PER_BENEFIT) for benefit in Benefit)
        return [entry for shown, _omitted in by_benefit for entry in shown]

    def in_most_ads(self, benefit: Benefit, most: int) -> tuple[Sequence[CurrentOffer], int]:
        """Return a benefit's pinned and most advertised offers, and the number omitted."""
        offers = [entry for entry in self.offers if entry.benefit == benefit]
        pinned_count = sum(bool(entry.pin) for entry in offers)
        shown = offers[: max(most, pinned_count)]
        return shown, self.counts.get(benefit, len(offers)) - len(shown)

    def best(self, benefit: Benefit, most: int) -> tuple[Sequence[CurrentOffer], int]:
        """Return the best offers for the buyer, round-robin by unit, and the number omitted."""
        offers = [entry for entry in self.offers if entry.benefit == benefit]
        sign = 1 if benefit == Benefit.PRICE else -1  # Low prices first, but big discounts.
        # The second sort decides, and the first breaks its ties.
        offers.sort(key=lambda entry: (sign * (entry.value or 0), entry.offer.headline))
        offers.sort(key=lambda entry: (entry.rank, entry.value is None, -entry.offer.ads))
        shown = sorted(offers[:most], key=lambda entry: (entry.value is None, entry.unit))
        return shown, self.counts.get(benefit, len(offers)) - len(shown)


def keys_of_topics(domain: str, topics: Iterable[int]) -> list[str]:
    """Return the keys under which a report's author may have unticked an offer."""
    return [f"{domain}/{kind}{topic}" for topic in topics for kind in _ROW_KINDS]


def read_main_offers(
    selection: OfferSelection, domains: Sequence[DomainName], most: int
) -> Sequence[Shop]:
    """Return a shop for each domain, with up to `most` offers of each benefit."""
    rows = selection.current(domains, most)
    return _build_shops(selection, domains, rows)


def _build_shops(
    selection: OfferSelection, domains: Sequence[DomainName], rows: Sequence[Row[Any]]
) -> Sequence[Shop]:
    offers = offers_from_rows(selection, [row for row in rows if not row.is_doubted], rows)
    shops = fill_shops(selection.connection, domains, selection.period, current=rows, offers=offers)
    with_others = selection.with_other_offers(domains)
    return [replace(shop, has_other_offers=shop.domain.name in with_others) for shop in shops]


def read_shops_of_report(connection: Connection, base: Report) -> Sequence[Shop]:
    """Return the client, the rivals with the most ads, and any other with a pinned offer."""
    options = base.options
    checked = [entry.domain for entry in base.standings]
    all_domains = [*dict.fromkeys([options.client, *checked, *base.unchecked_names])]
    with_pins = set(map(key_domain, options.edits.pins))
    domains = [
        domain
        for index, domain in enumerate(all_domains)
        if index <= MAX_DETAILED_RIVALS or domain.name in with_pins
    ]
    selection = OfferSelection(
        connection, domains, options.period, options.user_id, clients=[options.client]
    )
    # Legacy links, which lack volume changes, keep the lowest prices: their authors could untick
    # no others.
    select = selection.current if options.with_volume_changes else selection.best
    # Both are keyed by (domain, topic). Pinned offers are added first, so that they lead.
    pins, rows = {}, {}
    for domain in domains:
        for key, row in sorted(select_pinned(selection, domain, options.edits.pins).items()):
            pins[row.domain, row.topic] = key
            rows[row.domain, row.topic] = row
    top_rows = select(domains, _MAX_PER_BENEFIT)
    if options.is_concise:
        top_rows = _drop_rare_offers(top_rows)
    rows |= {(row.domain, row.topic): row for row in top_rows}
    names = {**options.edits.names, options.client.name: options.client_name}
    shops = []
    for shop in _build_shops(selection, domains, list(rows.values())):
        offers = tuple(
            replace(current, pin=pins.get((shop.domain.name, current.offer.topic), ""))
            for current in shop.offers
        )
        shops.append(replace(shop, name=names.get(shop.domain.name) or shop.name, offers=offers))
    return shops


def _drop_rare_offers(rows: Sequence[Row[Any]]) -> list[Row[Any]]:
    """In a large catalogue, keep only offers with at least half the ads of the top offer.

    `rows` are sorted by descending ad count; `alike` counts the shop's offers with that benefit.
    """
    max_ads = {(row.domain, row.benefit, row.is_doubted): row.ads for row in reversed(rows)}
    return [
        row
        for row in rows
        if row.alike <= _CATALOGUE_THRESHOLD
        or 2 * row.ads >= max_ads[row.domain, row.benefit, row.is_doubted]
    ]


def find_offers(
    connection: Connection, options: ReportOptions, domain: DomainName, words: str
) -> tuple[Sequence[CurrentOffer], int]:
    """Search a shop's current offers for all `words`. Return matches and the number omitted."""
    selection = OfferSelection(
        connection, [domain], options.period, options.user_id, clients=[options.client]
    )
    rows = selection.find(domain, words=words, most=_MAX_SEARCH_RESULTS)
    [shop] = _build_shops(selection, [domain], rows)
    omitted = rows[0].found - len(rows) if rows else 0
    return shop.offers, omitted


def fill_shops(
    connection: Connection,
    domains: Sequence[DomainName],
    period: ReportPeriod,
    *,
    current: Iterable[Row[Any]] = (),
    offers: Iterable[Offer] = (),
) -> Sequence[Shop]:
    """Build each domain's shop from rows of `OfferSelection.current` and their loaded `offers`."""
    names = read_brand_names(connection, domains)
    checked = _read_checked_domains(connection, domains, period)
    tracked_since = read_tracking_began(connection, domains)
    by_topic = {(offer.domain.name, offer.topic): offer for offer in offers}
    rows_by_domain = defaultdict(list)
    for offer_row in current:
        rows_by_domain[offer_row.domain].append(offer_row)
    shops = []
    for domain in domains:
        name = names[domain.name]
        row = checked.get(domain.name)
        if row is None:
            shops.append(Shop(domain, name))
            continue
        checked_on = archive_day(row.checked_at)
        shop = Shop(domain, name, checked_on, tracked_since.get(row.domain), row.is_read)
        shop = replace(shop, known_until=row.known_until)
        shops.append(_with_offers(shop, rows_by_domain[domain.name], by_topic, period.last))
    return shops


def _read_checked_domains(
    connection: Connection, domains: Sequence[DomainName], period: ReportPeriod
) -> dict[str, Row[Any]]:
    names = list(map(str, domains))
    # `is_read` means that an empty list of offers can be trusted: the domain has no ads, has stored
    # offers, or has ad texts of which none still waits in `offer_queue`.
    query = t"""
        SELECT domain, checked_at,
            CASE WHEN ads = 0 THEN {known_until_sql(t"domains.domain")}
                ELSE {offers_known_until_sql(t"domains.domain")} END AS known_until,
            ads = 0 AND NOT {IS_LOWER_BOUND_SQL}
            OR EXISTS (SELECT FROM offer_runs WHERE domain = domains.domain) OR (
                EXISTS (SELECT FROM ad_versions WHERE domain = domains.domain)
                AND NOT EXISTS (SELECT FROM offer_queue WHERE domain = domains.domain)
            ) AS is_read
        FROM domains WHERE domain = ANY(CAST({names} AS text[])) AND checked_at >= {period.start}
    """
    return {row.domain: row for row in run_sql(connection, query)}


def _with_offers(
    shop: Shop, rows: Sequence[Row[Any]], by_topic: Mapping[tuple[str, int], Offer], day: date
) -> Shop:
    """Return the shop with its confirmed offers as of `day`, and with its offer counts."""
    # An unconfirmed offer may be misread. `alike` counts the offers that have the same `benefit`
    # and `is_doubted` as the row.
    confirmed = [row for row in rows if not row.is_doubted]
    current = []
    for row in confirmed:
        offer = by_topic.get((row.domain, row.topic))
        if offer is None or offer.run is None:
            continue
        _benefit, value, unit, written = measure_terms(offer.terms)
        since = offer.run.since
        is_inferred = (since or date.min) < (shop.tracked_since or date.max)
        benefit = Benefit(row.benefit)
        entry = CurrentOffer(offer, benefit, value, unit, written, since, is_inferred, row.rank)
        has_paused = (
            offer.last_day < min(day, shop.known_until or shop.checked_on or day) - ARCHIVE_LAG
        )
        current.append(replace(entry, last_seen=offer.last_day) if has_paused else entry)
    return replace(
        shop,
        offers=tuple(current),
        doubted=sum({row.benefit: row.alike for row in rows if row.is_doubted}.values()),
        counts={Benefit(row.benefit): row.alike for row in confirmed},
    )
