"""What a client's rivals did in a period, in words that the client knows."""

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from enum import IntEnum, auto

from sqlalchemy import Connection

from ppcfetch.catalogue.words import count_ads
from ppcfetch.domain_name import DomainName
from ppcfetch.events.event import Event
from ppcfetch.events.kinds import Kind
from ppcfetch.events.ranking import rank
from ppcfetch.events.selection import REPORTED, Span, read_events, with_details
from ppcfetch.events.takedowns import read_takedowns
from ppcfetch.events.words import quote
from ppcfetch.prices.offers import is_discount
from ppcfetch.reports.offers import Offer, OfferState, read_offers
from ppcfetch.reports.period import Period
from ppcfetch.verdicts import Verdict
from ppcfetch.words import _

_LISTED = 6
"""Changes that a rival lists if it is shown in detail."""
_OF_FURTHER_RIVALS = 2
_FILLED = 3
"""Offers that merely run are listed until a rival has so many lines."""
_KINDS = REPORTED - {Kind.NEW_ADS, Kind.ADVERTISER_QUIET}
"""The comparison stands for the other kinds."""


class ChangeKind(IntEnum):
    """What a rival did, the most important first."""

    TAKEDOWN = auto()
    ADS_BACK = auto()
    PRICE_CUT = auto()
    BIGGER_DISCOUNT = auto()
    PRICE_RISE = auto()
    SMALLER_DISCOUNT = auto()
    CHANGED_OFFER = auto()
    NEW_OFFER = auto()
    CHANGED_HEADLINE = auto()
    NEW_HEADLINE = auto()
    ENDED_OFFER = auto()
    NEW_ADVERTISER = auto()
    ENDED_HEADLINE = auto()
    RUNNING_OFFER = auto()


_OF_OFFERS = {
    OfferState.NEW: ChangeKind.NEW_OFFER,
    OfferState.ENDED: ChangeKind.ENDED_OFFER,
    OfferState.RUNNING: ChangeKind.RUNNING_OFFER,
}
_OF_EVENTS = {
    Kind.TAKEN_DOWN: ChangeKind.TAKEDOWN,
    Kind.ADS_BACK: ChangeKind.ADS_BACK,
    Kind.WORDING_CHANGED: ChangeKind.CHANGED_HEADLINE,
    Kind.WORDING_NEW: ChangeKind.NEW_HEADLINE,
    Kind.WORDING_ENDED: ChangeKind.ENDED_HEADLINE,
    Kind.ADVERTISER_ACTIVE: ChangeKind.NEW_ADVERTISER,
}


@dataclass(frozen=True, slots=True)
class Change:
    """One line about a rival."""

    kind: ChangeKind
    words: str
    day: date | None
    was: str = ""
    is_doubted: bool = False
    offer: Offer | None = None
    ad_key: tuple[str, str, str] | None = None
    """An ad that shows it."""
    paid_by: str = ""
    """Who pays for that ad, unless it is known to be the rival or its partner."""


@dataclass(frozen=True, slots=True)
class Changes:
    """What one rival did."""

    domain: DomainName
    listed: Sequence[Change]
    counts: Mapping[ChangeKind, int]
    """Of all its changes, listed or not, except those that somebody else pays for."""
    more: int
    """How many are not listed."""


def read_changes(
    connection: Connection,
    rivals: Sequence[DomainName],
    period: Period,
    author: int,
    *,
    in_detail: Collection[DomainName],
) -> Sequence[Changes]:
    """Return the rivals of which there is something to say, the one with the most important first.

    An earlier takedown that still lasts is among the changes, since it explains the figures.
    """
    span = Span(first_day=period.first, last_day=period.last)
    events = read_events(connection, rivals, span, author, kinds=_KINDS)
    events += [one for one in read_takedowns(connection, rivals) if one.day < period.first]
    found: dict[DomainName, list[Event | Offer]] = defaultdict(list)
    for event in rank(filter(_is_told, events)):
        found[event.domain].append(event)
    for offer in read_offers(connection, rivals, period, author):
        found[offer.domain].append(offer)
    listed = {
        domain: _first(own, _LISTED if domain in in_detail else _OF_FURTHER_RIVALS)
        for domain, own in found.items()
    }
    shown = [one for some in listed.values() for one in some if isinstance(one, Event)]
    details = map(_of_event, with_details(connection, shown))
    changes = [
        _changes(
            domain,
            [next(details) if isinstance(one, Event) else _of_offer(one) for one in some],
            found[domain],
        )
        for domain, some in listed.items()
    ]
    return sorted(changes, key=lambda one: (one.listed[0].kind, one.domain.name))


def _is_told(event: Event) -> bool:
    """Offers come from their own table. A rival's own account, or one that is back, is no news."""
    if event.kind is Kind.ADVERTISER_ACTIVE:
        return event.away_since is None and event.verdict is not Verdict.OWN
    return event.kind in _OF_EVENTS and not event.is_offer


def _first(found: Sequence[Event | Offer], most: int) -> Sequence[Event | Offer]:
    """Return the most important. Many of one kind hide no price cut, sale or new headline."""
    turns: dict[ChangeKind, int] = defaultdict(int)
    early: list[Event | Offer] = []
    late: list[Event | Offer] = []
    for one in sorted(found, key=_kind):
        kind = _kind(one)
        turns[kind] += 1
        is_late = turns[kind] > _OF_FURTHER_RIVALS or kind > ChangeKind.NEW_HEADLINE
        (late if is_late else early).append(one)
    changed = len(found) - turns[ChangeKind.RUNNING_OFFER]
    return sorted([*early, *late][: min(most, max(changed, _FILLED))], key=_kind)


def _changes(
    domain: DomainName, listed: Sequence[Change], found: Sequence[Event | Offer]
) -> Changes:
    changed = [one for one in found if _kind(one) is not ChangeKind.RUNNING_OFFER]
    counts = Counter(_kind(one) for one in changed if not _is_by_other(one))
    return Changes(domain, listed, counts, max(0, len(changed) - len(listed)))


def _is_by_other(one: Event | Offer) -> bool:
    return one.is_by_other if isinstance(one, Offer) else one.verdict is Verdict.OTHER


def _kind(one: Event | Offer) -> ChangeKind:
    if isinstance(one, Event):
        return _OF_EVENTS[one.kind]
    if one.state is not OfferState.CHANGED:
        return _OF_OFFERS[one.state]
    old, new = one.values
    if one.is_doubted or not old or not new or old.value == new.value or old.unit != new.unit:
        return ChangeKind.CHANGED_OFFER
    if is_discount(one.headline, new):
        return ChangeKind.BIGGER_DISCOUNT if new.value > old.value else ChangeKind.SMALLER_DISCOUNT
    return ChangeKind.PRICE_RISE if new.value > old.value else ChangeKind.PRICE_CUT


def _of_offer(offer: Offer) -> Change:
    days = {OfferState.ENDED: offer.last_day, OfferState.RUNNING: None}
    return Change(
        _kind(offer),
        offer.headline,
        days.get(offer.state, offer.first_day),
        offer.was,
        offer.is_doubted,
        offer,
        (offer.domain.name, offer.advertiser_id, offer.creative_id),
        offer.paid_by,
    )


def _of_event(event: Event) -> Change:
    kind, ad = _kind(event), next(iter(event.shown), None)
    if kind is ChangeKind.TAKEDOWN:
        gone = _("{} removed from Google’s archive").format(count_ads(event.ads))
        return Change(kind, gone, event.day)
    if kind is ChangeKind.ADS_BACK:
        back = _("{} in Google’s archive again").format(count_ads(event.ads))
        return Change(kind, back, event.day)
    key = (ad.domain.name, ad.ad.advertiser_id, ad.ad.creative_id) if ad else None
    if kind is ChangeKind.NEW_ADVERTISER:
        return Change(kind, event.advertiser, event.day, ad_key=key)
    was = quote(event.old) if kind is ChangeKind.CHANGED_HEADLINE else ""
    paid_by = event.advertiser if event.verdict in {Verdict.OTHER, None} else ""
    day = event.away_since or event.day
    return Change(kind, quote(ad), day, was, event.is_doubted, ad_key=key, paid_by=paid_by)
