"""What each shop offers at the end of a period: its lowest prices, discounts, trials and perks.

An offer is ranked only among those of its own shop with the same currency and the same period of
payment. It is quoted in its ad's words, so nothing says that two shops sell the same product.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import date
from decimal import Decimal
from enum import StrEnum

from sqlalchemy import Connection, text

from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.days import archive_day
from ppcfetch.domain_name import DomainName
from ppcfetch.events.selection import read_tracking_began
from ppcfetch.phrases.history import LAG
from ppcfetch.prices.amounts import Amount
from ppcfetch.prices.terms import AmountRole, OfferKind, Terms
from ppcfetch.reports.offers import Offer, Run, read_offers
from ppcfetch.reports.period import Period
from ppcfetch.reports.report import RIVALS, Report

_CHECKED = text("""
SELECT domain, checked_at,
    ads = 0 OR EXISTS (SELECT FROM ad_versions WHERE domain = domains.domain) AS is_read
FROM domains WHERE domain = ANY(CAST(:domains AS text[])) AND checked_at >= :start
""")


class Benefit(StrEnum):
    """What an offer gives the buyer. One with a price and a discount counts as a price."""

    PRICE = "price"
    DISCOUNT = "discount"
    TRIAL = "trial"
    PERK = "perk"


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

    def key_among(self, unticked: Collection[str]) -> str:
        """Return its name for a report's author: that of an unticked row about it, if any."""
        offer = self.offer
        topics = (offer.topic, *offer.former_topics)
        keys = [f"{offer.domain.name}/{kind}{topic}" for topic in topics for kind in _ROW_KINDS]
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
    doubted: int = 0
    """Offers that are left out because their number may be misread."""

    def best(self, benefit: Benefit, most: int) -> tuple[Sequence[CurrentOffer], int]:
        """Return the offers to show, and how many more there are. Their units take turns."""
        own = [one for one in self.offers if one.benefit == benefit]
        own.sort(key=lambda one: (one.rank, one.value is None, -one.offer.ads))
        # Other wordings of one amount come after all different amounts.
        first = {(one.value, one.unit): one for one in reversed(own)}
        own.sort(key=lambda one: one.value is not None and first[one.value, one.unit] is not one)
        return sorted(own[:most], key=lambda one: (one.value is None, one.unit)), len(own[most:])


def read_shops(
    connection: Connection, domains: Sequence[DomainName], period: Period, offers: Iterable[Offer]
) -> Sequence[Shop]:
    """Return a shop for each domain, given their offers in the period."""
    names = read_brand_names(connection, domains)
    found = connection.execute(
        _CHECKED, {"domains": list(map(str, domains)), "start": period.start}
    )
    checked, began = {row.domain: row for row in found}, read_tracking_began(connection, domains)
    own, shops = defaultdict[DomainName, list[Offer]](list), []
    for offer in offers:
        own[offer.domain].append(offer)
    for domain in domains:
        name = names[domain.name]
        if row := checked.get(domain.name):
            shop = Shop(
                domain, name, archive_day(row.checked_at), began.get(row.domain), row.is_read
            )
            shops.append(with_current_offers(shop, own[domain], period.last))
        else:
            shops.append(Shop(domain, name))
    return shops


def read_shops_of_report(connection: Connection, basis: Report) -> Sequence[Shop]:
    """Return the client, and the rivals with the most ads."""
    brief, checked = basis.brief, (one.domain for one in basis.standings)
    domains = [*dict.fromkeys([brief.client, *checked, *basis.unchecked_names])][: 1 + RIVALS]
    offers = read_offers(connection, domains, brief.period, brief.user_id)
    client, *rivals = read_shops(connection, domains, brief.period, offers)
    return [replace(client, name=brief.client_name or client.name), *rivals]


def with_current_offers(shop: Shop, offers: Iterable[Offer], last: date) -> Shop:
    """Return a shop with the offers that it made on a day, or at its last check before that."""
    current, doubted = [], 0
    for offer in offers:
        run, benefit = offer.run, _benefit_of(offer.terms) if offer.terms else None
        if run and benefit and _is_running(run, shop.checked_on or date.max, last):
            if run.is_doubted:
                doubted += 1
            else:
                is_inferred = (run.since or date.min) < (shop.tracked_since or date.max)
                current.append(CurrentOffer(offer, *benefit, run.since, is_inferred))
    return replace(shop, offers=_ranked(current), doubted=doubted)


def _is_running(run: Run, checked_on: date, last: date) -> bool:
    """Near the day of the check, the archive may not yet list an ad's latest showing."""
    return run.last_day >= last or (run.unedited_day or date.min) >= min(last, checked_on - LAG)


def _benefit_of(terms: Terms) -> tuple[Benefit, Decimal | None, str, str] | None:
    """Return benefit, value, unit and written amount; None for a mere sale or an unclear amount."""
    if prices := terms.of_role(AmountRole.PRICE):
        return Benefit.PRICE, *_measure(prices, f"/{terms.detail}" if terms.detail else "")
    if discounts := terms.of_role(AmountRole.DISCOUNT):
        return Benefit.DISCOUNT, *_measure(discounts, "")
    if terms.kind is OfferKind.BUNDLE:
        return Benefit.DISCOUNT, None, "", ""
    if terms.kind is OfferKind.TRIAL:
        return Benefit.TRIAL, Decimal(terms.detail) if terms.detail else None, "days", ""
    # A threshold is the condition of something free, as in "Free delivery over £50".
    if terms.kind is OfferKind.PERK or terms.of_role(AmountRole.THRESHOLD):
        is_clear = not terms.of_role(AmountRole.UNKNOWN)
        return (Benefit.PERK, None, terms.detail, "") if is_clear else None
    return None


def _measure(amounts: Sequence[Amount], per: str) -> tuple[Decimal | None, str, str]:
    first, *others = amounts
    return (None, "", "") if others else (first.value, first.currency + per, first.written)


def _ranked(current: Iterable[CurrentOffer]) -> Sequence[CurrentOffer]:
    def best_first(one: CurrentOffer) -> tuple[Decimal, int, str]:
        value = one.value or Decimal(0)
        return value if one.benefit is Benefit.PRICE else -value, -one.offer.ads, one.offer.headline

    ranks, ranked = Counter[tuple[Benefit, str]](), []
    for one in sorted(current, key=best_first):
        ranks[one.benefit, one.unit] += 1
        ranked.append(replace(one, rank=ranks[one.benefit, one.unit]))
    return tuple(ranked)
