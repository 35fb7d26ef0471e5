"""Read what each domain offers at the end of a period, for client reports and list overviews.

A client wants to compare their "Sofas From £599" with what the rivals advertise. They get a table
with a row for each domain, here called a *shop*, and a column for each *benefit*: price, discount,
trial or perk. Each offer is quoted from its ad, so nothing implies that two shops sell the same
product.

A report's author can *pin* an offer to show it first, or *untick* it to leave it out. Both choices
are stored under a key such as `oak.example/running7`, where 7 is the offer's ID, its *topic*.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from decimal import Decimal

from sqlalchemy import Connection

from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.days import ARCHIVE_LAG, archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news.queries.selection import read_tracking_began
from ppcfetch.reports.edits import key_domain
from ppcfetch.reports.offer_rows import CurrentOfferRow
from ppcfetch.reports.offer_selection import OfferSelection
from ppcfetch.reports.offers import Offer, offers_from_rows
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.period_knowledge import read_period_knowledge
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
    """When the offer began. A pause of up to 30 days is ignored, unless reported as an ending."""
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
        for key in keys:
            if key in unticked:
                return key
        return keys[0]


@dataclass(frozen=True, slots=True)
class Shop:
    """A domain, how much is known about it, and what it offers."""

    domain: DomainName
    name: str
    checked_on: date | None = None
    """The day of its last complete check that speaks for the period; None if there is none."""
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
        main_offers: list[CurrentOffer] = []
        for benefit in Benefit:
            shown, _omitted = self.in_most_ads(benefit, MAIN_OFFERS_PER_BENEFIT)
            main_offers += shown
        return main_offers

    def in_most_ads(self, benefit: Benefit, most: int) -> tuple[Sequence[CurrentOffer], int]:
        """Return a benefit's pinned and most advertised offers, and the number omitted."""
        offers = [entry for entry in self.offers if entry.benefit == benefit]
        pinned_count = sum(bool(entry.pin) for entry in offers)
        shown = offers[: max(most, pinned_count)]
        return shown, self.counts.get(benefit, len(offers)) - len(shown)

    def best(self, benefit: Benefit, most: int) -> tuple[Sequence[CurrentOffer], int]:
        """Return the `most` best offers for the buyer, grouped by unit, and the number omitted.

        Amounts in different units cannot be compared, so the best offer of every unit is chosen
        before the second best of any.
        """

        def best_first(entry: CurrentOffer) -> tuple[int, bool, int, Decimal, str]:
            cost = entry.value or Decimal(0)
            if benefit != Benefit.PRICE:
                cost = -cost  # A price is better if it is low, but a discount if it is big.
            # `rank` counts within a unit. The other keys order the equally ranked offers.
            return entry.rank, entry.value is None, -entry.offer.ads, cost, entry.offer.headline

        offers = [entry for entry in self.offers if entry.benefit == benefit]
        shown = sorted(offers, key=best_first)[:most]
        # Group them by unit, those without an amount last. Each group stays in its order.
        shown.sort(key=lambda entry: (entry.value is None, entry.unit))
        return shown, self.counts.get(benefit, len(offers)) - len(shown)


def keys_of_topics(domain: str, topics: Iterable[int]) -> list[str]:
    """Return the keys under which a report's author may have unticked an offer."""
    return [f"{domain}/{kind}{topic}" for topic in topics for kind in _ROW_KINDS]


def read_main_offers(
    selection: OfferSelection, domains: Sequence[DomainName], limit: int
) -> Sequence[Shop]:
    """Return a shop for each domain, with up to `limit` offers of each benefit."""
    shops = load_shops(selection, domains, selection.most_advertised(domains, limit))
    return _note_third_party_offers(selection, shops)


def read_shops_of_report(connection: Connection, report: Report) -> Sequence[Shop]:
    """Return the client, the rivals with the most ads, and any other with a pinned offer."""
    options = report.options
    domains = _domains_of_report(report)
    selection = OfferSelection(
        connection, domains, options.period, options.user_id, clients=[options.client]
    )

    # Both are keyed by domain and topic. Pinned offers are added first, so that they lead.
    rows: dict[tuple[str, int], CurrentOfferRow] = {}
    pins: dict[tuple[str, int], str] = {}
    for domain in domains:
        pinned_rows = select_pinned(selection, domain, options.edits.pins)
        for pin, pinned_row in sorted(pinned_rows.items()):
            rows[pinned_row.domain, pinned_row.topic] = pinned_row
            pins[pinned_row.domain, pinned_row.topic] = pin
    for row in _select_top_offers(selection, domains, options):
        rows[row.domain, row.topic] = row
    known_in = options.period
    if options.is_sent:  # A legacy link dates its offers by the latest check, as it always has.
        known_in = ReportPeriod(options.period.first, archive_today())
    loaded_shops = load_shops(selection, domains, list(rows.values()), known_in=known_in)
    shops = _note_third_party_offers(selection, loaded_shops)

    # Apply the author's names and pins.
    names = {**options.edits.names, options.client.name: options.client_name}
    edited_shops = []
    for shop in shops:
        offers = []
        for entry in shop.offers:
            pin = pins.get((shop.domain.name, entry.offer.topic), "")
            offers.append(replace(entry, pin=pin))
        name = names.get(shop.domain.name) or shop.name
        edited_shops.append(replace(shop, name=name, offers=tuple(offers)))
    return edited_shops


def _domains_of_report(report: Report) -> list[DomainName]:
    options = report.options
    checked = [standing.domain for standing in report.standings]
    client, *rivals = dict.fromkeys([options.client, *checked, *report.unchecked_names])
    with_pins = {key_domain(pin) for pin in options.edits.pins}
    pinned_rivals = [rival for rival in rivals[MAX_DETAILED_RIVALS:] if rival.name in with_pins]
    return [client, *rivals[:MAX_DETAILED_RIVALS], *pinned_rivals]


def _select_top_offers(
    selection: OfferSelection, domains: Sequence[DomainName], options: ReportOptions
) -> Sequence[CurrentOfferRow]:
    """Return the offers that a report shows even if they are not pinned."""
    if options.with_volume_changes:
        rows = selection.most_advertised(domains, _MAX_PER_BENEFIT)
    else:
        # Only links from early releases lack volume changes. They showed the lowest prices, and
        # must go on doing so, because their authors had no chance to untick any other offer.
        rows = selection.best_for_buyer(domains, _MAX_PER_BENEFIT)
    if options.is_concise:
        return _drop_rare_offers(rows)
    return rows


def _drop_rare_offers(rows: Sequence[CurrentOfferRow]) -> list[CurrentOfferRow]:
    """In a large catalogue, keep only offers with at least half the ads of the top offer."""
    max_ads: dict[tuple[str, str, bool], int] = {}
    common_rows = []
    for row in rows:
        # The rows are sorted by descending ad count, so the first of a group has its maximum.
        group = (row.domain, row.benefit, row.is_doubted)
        max_ads.setdefault(group, row.ads)
        if row.offers_with_benefit <= _CATALOGUE_THRESHOLD or 2 * row.ads >= max_ads[group]:
            common_rows.append(row)
    return common_rows


def find_offers(
    connection: Connection, options: ReportOptions, domain: DomainName, words: str
) -> tuple[Sequence[CurrentOffer], int]:
    """Search a shop's current offers for all `words`. Return matches and the number omitted."""
    selection = OfferSelection(
        connection, [domain], options.period, options.user_id, clients=[options.client]
    )
    rows = selection.search(domain, words=words, limit=_MAX_SEARCH_RESULTS)
    [shop] = _note_third_party_offers(selection, load_shops(selection, [domain], rows))
    omitted = rows[0].total_matches - len(rows) if rows else 0
    return shop.offers, omitted


def load_shops(
    selection: OfferSelection,
    domains: Sequence[DomainName],
    rows: Sequence[CurrentOfferRow],
    *,
    known_in: ReportPeriod | None = None,
) -> Sequence[Shop]:
    """Return a shop for each domain, and load the ad text of its offers among `rows`."""
    confirmed_rows = [row for row in rows if not row.is_doubted]
    offers = offers_from_rows(selection, confirmed_rows, current=rows)
    return build_shops(
        selection.connection, domains, selection.period, rows=rows, offers=offers, known_in=known_in
    )


def _note_third_party_offers(selection: OfferSelection, shops: Sequence[Shop]) -> list[Shop]:
    with_others = selection.domains_with_other_offers([shop.domain for shop in shops])
    return [replace(shop, has_other_offers=shop.domain.name in with_others) for shop in shops]


def build_shops(
    connection: Connection,
    domains: Sequence[DomainName],
    period: ReportPeriod,
    *,
    rows: Iterable[CurrentOfferRow] = (),
    offers: Iterable[Offer] = (),
    known_in: ReportPeriod | None = None,
) -> Sequence[Shop]:
    """Return a shop for each domain, from `rows` and the `offers` already loaded for them.

    The shops say how far `known_in` is known, which is by default the `period` of their offers.
    """
    names = read_brand_names(connection, domains)
    domain_names = [domain.name for domain in domains]
    knowledge = read_period_knowledge(connection, domain_names, known_in or period)
    tracked_since = read_tracking_began(connection, domain_names)
    offers_by_topic = {(offer.domain.name, offer.topic): offer for offer in offers}
    rows_by_domain = defaultdict(list)
    for row in rows:
        rows_by_domain[row.domain].append(row)

    shops = []
    for domain in domains:
        known = knowledge.get(domain.name)
        if known is None:
            shops.append(Shop(domain, names[domain.name]))
            continue
        shop = Shop(
            domain,
            names[domain.name],
            checked_on=known.checked_on,
            tracked_since=tracked_since.get(domain.name),
            is_read=known.has_words,
            known_until=known.offers_until,
        )
        shops.append(_with_offers(shop, rows_by_domain[domain.name], offers_by_topic, period.last))
    return shops


def _with_offers(
    shop: Shop,
    rows: Sequence[CurrentOfferRow],
    offers_by_topic: Mapping[tuple[str, int], Offer],
    day: date,
) -> Shop:
    """Return the shop with its offers as of `day`. Offers that may be misread are only counted."""
    last_known_day = shop.known_until or shop.checked_on or day
    # The archive reports late, so an offer that was seen on or after this day has not paused.
    recent_from = min(day, last_known_day) - ARCHIVE_LAG

    current_offers = []
    confirmed_counts: dict[Benefit, int] = {}
    doubted_counts: dict[Benefit, int] = {}
    for row in rows:
        benefit = Benefit(row.benefit)
        if row.is_doubted:
            doubted_counts[benefit] = row.offers_with_benefit
            continue
        confirmed_counts[benefit] = row.offers_with_benefit

        offer = offers_by_topic.get((row.domain, row.topic))
        if offer is None or offer.current_run is None:
            continue
        _benefit, value, unit, written = measure_terms(offer.terms)
        since = offer.current_run.since
        is_inferred = since is None or shop.tracked_since is None or since < shop.tracked_since
        entry = CurrentOffer(offer, benefit, value, unit, written, since, is_inferred, row.rank)
        if offer.last_day < recent_from:
            entry = replace(entry, last_seen=offer.last_day)
        current_offers.append(entry)

    return replace(
        shop,
        offers=tuple(current_offers),
        doubted=sum(doubted_counts.values()),
        counts=confirmed_counts,
    )
