"""What each shop offers at the end of a period: its prices, discounts, trials and perks.

The offers in most ads come first. Each is quoted in its ad's words, so nothing says that two shops
sell the same product.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from decimal import Decimal
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.days import LAG, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.edits import domain_in
from ppcfetch.reporting.reports.offer_selection import OfferSelection
from ppcfetch.reporting.reports.offers import Offer, quote_offers
from ppcfetch.reporting.reports.period import Period
from ppcfetch.reporting.reports.pins import select_pinned
from ppcfetch.reporting.reports.report import RIVALS, Brief, Report
from ppcfetch.text.prices.benefits import Benefit as Benefit  # noqa: PLC0414 - offered here too
from ppcfetch.text.prices.benefits import measure_terms
from ppcfetch.tracking.news.reading.selection import read_tracking_began

_CHECKED = text("""
SELECT domain, checked_at,
    ads = 0 OR EXISTS (SELECT FROM offer_runs WHERE domain = domains.domain) OR (
        EXISTS (SELECT FROM ad_versions WHERE domain = domains.domain)
        AND NOT EXISTS (SELECT FROM offer_queue WHERE domain = domains.domain)
    ) AS is_read
FROM domains WHERE domain = ANY(CAST(:domains AS text[])) AND checked_at >= :start
""")


_IN_REPORT = 3
"""The most offers with one benefit that a report shows of a shop."""
_CATALOGUE = 10
"""Among more offers with one benefit, those in few ads are an arbitrary sample."""
_FOUND = 12
"""Offers that a search shows."""
_ROW_KINDS = ("running", "wording_new", "wording_changed")
"""In the keys of those rows of a report that quote a running offer."""


@dataclass(frozen=True, slots=True)
class CurrentOffer:
    """An offer that a shop itself still makes."""

    offer: Offer
    benefit: Benefit
    value: Decimal | None
    """None for a perk, a "3 for 2", or a phrase with several prices."""
    unit: str
    """Of the value, such as `£`, `$/month`, `%` or `days`. Without a value, a name or nothing."""
    written: str
    """The amount as the ad writes it, or nothing."""
    since: date | None
    is_inferred: bool
    """Whether that day is before the domain's first check, and so only the first day of an ad."""
    rank: int = 1
    """Among the shop's offers with this benefit and unit. The best for the buyer is 1."""
    pin: str = ""
    """The key under which a report's author has pinned it, perhaps with an earlier amount."""
    last_seen: date | None = None
    """Its last day, if its ads no longer run but it is too early to say that it has ended."""

    def key_among(self, unticked: Collection[str]) -> str:
        """Return its name for a report's author: that of an unticked row about it, if any."""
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
    """Pinned ones first, then those in most ads."""
    doubted: int = 0
    """Offers that are left out because their number may be misread."""
    counts: Mapping[Benefit, int] = field(default_factory=dict, hash=False)
    """How many offers it has with each benefit, since a page reads only the first."""
    has_other_offers: bool = False
    """Whether offers are left out because their accounts do not advertise for the owner."""

    def in_most_ads(self, benefit: Benefit, most: int) -> tuple[Sequence[CurrentOffer], int]:
        """Return the pinned offers and those in most ads, and how many more there are."""
        own = [one for one in self.offers if one.benefit == benefit]
        most = max(most, sum(bool(one.pin) for one in own))
        return own[:most], self.counts.get(benefit, len(own)) - len(own[:most])

    def best(self, benefit: Benefit, most: int) -> tuple[Sequence[CurrentOffer], int]:
        """Return the best offers for the buyer, and how many more there are. Units take turns."""
        own = [one for one in self.offers if one.benefit == benefit]
        sign = 1 if benefit == Benefit.PRICE else -1
        own.sort(key=lambda one: (sign * (one.value or 0), one.offer.headline))
        own.sort(key=lambda one: (one.rank, one.value is None, -one.offer.ads))
        shown = sorted(own[:most], key=lambda one: (one.value is None, one.unit))
        return shown, self.counts.get(benefit, len(own)) - len(shown)


def keys_of_topics(domain: str, topics: Iterable[int]) -> list[str]:
    """Return the keys under which a report's author may have unticked an offer."""
    return [f"{domain}/{kind}{topic}" for topic in topics for kind in _ROW_KINDS]


def read_main_offers(
    selection: OfferSelection, domains: Sequence[DomainName], most: int
) -> Sequence[Shop]:
    """Return a shop for each domain, with at most so many offers of each benefit."""
    rows = selection.current(domains, most)
    return _quote_shops(selection, domains, rows)


def _quote_shops(
    selection: OfferSelection, domains: Sequence[DomainName], rows: Sequence[Row[Any]]
) -> Sequence[Shop]:
    offers = quote_offers(selection, [row for row in rows if not row.is_doubted], rows)
    shops = fill_shops(selection.connection, domains, selection.period, current=rows, offers=offers)
    with_others = selection.with_other_offers(domains)
    return [replace(shop, has_other_offers=shop.domain.name in with_others) for shop in shops]


def read_shops_of_report(connection: Connection, basis: Report) -> Sequence[Shop]:
    """Return the client, the rivals with the most ads, and any other with a pinned offer."""
    brief, checked = basis.brief, (one.domain for one in basis.standings)
    every = [*dict.fromkeys([brief.client, *checked, *basis.unchecked_names])]
    with_pins = set(map(domain_in, brief.edits.pins))
    domains = [one for place, one in enumerate(every) if place <= RIVALS or one.name in with_pins]
    selection = OfferSelection(
        connection, domains, brief.period, brief.user_id, clients=[brief.client]
    )
    # The author of an earlier release's link has seen the lowest prices, and could untick no other.
    select = selection.current if brief.with_acts else selection.best
    pins, rows = {}, {}
    for domain in domains:
        for key, row in sorted(select_pinned(selection, domain, brief.edits.pins).items()):
            pins[row.domain, row.topic], rows[row.domain, row.topic] = key, row
    first = select(domains, _IN_REPORT)
    rows |= {(row.domain, row.topic): row for row in (_main(first) if brief.is_concise else first)}
    names = {**brief.edits.names, brief.client.name: brief.client_name}
    return [
        replace(
            shop,
            name=names.get(shop.domain.name) or shop.name,
            offers=tuple(
                replace(one, pin=pins.get((shop.domain.name, one.offer.topic), ""))
                for one in shop.offers
            ),
        )
        for shop in _quote_shops(selection, domains, list(rows.values()))
    ]


def _main(rows: Sequence[Row[Any]]) -> list[Row[Any]]:
    """Return current offers. Those of a catalogue need half as many ads as its first one."""
    most = {(row.domain, row.benefit, row.is_doubted): row.ads for row in reversed(rows)}
    return [
        row
        for row in rows
        if row.alike <= _CATALOGUE or 2 * row.ads >= most[row.domain, row.benefit, row.is_doubted]
    ]


def find_offers(
    connection: Connection, brief: Brief, domain: DomainName, words: str
) -> tuple[Sequence[CurrentOffer], int]:
    """Return a shop's first current offers that have all these words, and how many more do."""
    selection = OfferSelection(
        connection, [domain], brief.period, brief.user_id, clients=[brief.client]
    )
    rows = selection.find(domain, words=words, most=_FOUND)
    [shop] = _quote_shops(selection, [domain], rows)
    return shop.offers, rows[0].found - len(rows) if rows else 0


def fill_shops(
    connection: Connection,
    domains: Sequence[DomainName],
    period: Period,
    *,
    current: Iterable[Row[Any]] = (),
    offers: Iterable[Offer] = (),
) -> Sequence[Shop]:
    """Return a shop for each domain, given the `current` rows of a selection and their offers."""
    names = read_brand_names(connection, domains)
    found = connection.execute(
        _CHECKED, {"domains": list(map(str, domains)), "start": period.start}
    )
    checked, began = {row.domain: row for row in found}, read_tracking_began(connection, domains)
    quoted, own = {(one.domain.name, one.topic): one for one in offers}, defaultdict(list)
    for offer in current:
        own[offer.domain].append(offer)
    shops = []
    for domain in domains:
        name = names[domain.name]
        if row := checked.get(domain.name):
            shop = Shop(
                domain, name, archive_day(row.checked_at), began.get(row.domain), row.is_read
            )
            shops.append(_with_offers(shop, own[domain.name], quoted, period.last))
        else:
            shops.append(Shop(domain, name))
    return shops


def _with_offers(
    shop: Shop, rows: Sequence[Row[Any]], quoted: Mapping[tuple[str, int], Offer], day: date
) -> Shop:
    certain, current = [row for row in rows if not row.is_doubted], []
    for row in certain:
        if (offer := quoted.get((row.domain, row.topic))) and offer.run:
            measure, since = measure_terms(offer.terms)[1:], offer.run.since
            is_inferred = (since or date.min) < (shop.tracked_since or date.max)
            benefit = Benefit(row.benefit)
            one = CurrentOffer(offer, benefit, *measure, since, is_inferred, row.rank)
            has_paused = offer.last_day < min(day, shop.checked_on or day) - LAG
            current.append(replace(one, last_seen=offer.last_day) if has_paused else one)
    return replace(
        shop,
        offers=tuple(current),
        doubted=sum({row.benefit: row.alike for row in rows if row.is_doubted}.values()),
        counts={Benefit(row.benefit): row.alike for row in certain},
    )
