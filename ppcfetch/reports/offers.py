"""Turn the rows of an `OfferSelection` into `Offer` records with their ad text.

List overviews, exports and client reports show these. An offer is a phrase that promises a buyer
something ("20% off"), and its terms are the parsed amounts. Equivalent phrases share an ID, the
topic. A copy change launches or alters an offer, as a price cut does. See `ppcfetch.ad_copy`.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta
from enum import StrEnum
from itertools import compress
from typing import Any, NamedTuple

import msgspec
from sqlalchemy import Row

from ppcfetch.ad_copy.copy_changes import CopyChange
from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.ad_copy.postgres.phrase_store import read_phrases_by_key
from ppcfetch.ad_copy.splitting import Place, ends_in_ellipsis
from ppcfetch.catalogue.titles import read_advertiser_names
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import sanitise_text
from ppcfetch.news.queries.rough_days import AdKey, read_rough_days
from ppcfetch.reports.offer_selection import OfferSelection
from ppcfetch.text.prices.amounts import Amount
from ppcfetch.text.prices.roles import AmountRole
from ppcfetch.text.prices.terms import OfferTerm, Terms, changed_terms, read_terms
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.store import read_given_verdicts

_COPY_CHANGE_DECODER = msgspec.json.Decoder(CopyChange)
type _Phrases = Mapping[tuple[str, int], Phrase]


class OfferState(StrEnum):
    """What became of an offer in the period. One that began and ended in it is new or changed."""

    NEW = "new"
    CHANGED = "changed"
    RUNNING = "running"
    ENDED = "ended"


class LatestOfferRun(NamedTuple):
    """The latest range of days in which a domain's owner has made an offer."""

    since: date | None
    last_day: date
    is_doubted: bool
    """Whether the run began with a change whose new amount may be an OCR error."""


@dataclass(frozen=True, slots=True)
class Offer:
    """One offer of a domain, however many ads and phrases carry it."""

    domain: DomainName
    state: OfferState
    headline: str
    """An ad's headline, plus the offer's sentence if that is not in the headline."""
    ads: int
    """How many ads with the offer ran in the period."""
    first_day: date | None
    """When the offer was first seen or, for a changed offer, its new amount."""
    last_day: date
    """When it was last seen, which may be after the period."""
    has_ended: bool
    """Whether the offer ended in the period, and has not been seen since."""
    advertiser_id: str
    """Together with `creative_id`, identifies an example ad."""
    creative_id: str
    is_by_other: bool = False
    """Whether the viewer's verdict says that the advertiser is unrelated to the domain's owner."""
    paid_by: str = ""
    """The advertiser's name if it is a third party; otherwise empty."""
    was: str = ""
    """The phrase before the change."""
    was_since: date | None = None
    is_doubted: bool = False
    """Whether a number of the change was read from just one picture."""
    topic: int = 0
    place: Place = Place.HEADLINE
    terms: Terms | None = None
    old_terms: Terms | None = None
    copy_change: CopyChange | None = None
    """The offer's latest copy change in the period."""
    variants: Sequence[str] = ()
    """The text of other ads with this offer, for example for other towns."""
    former_topics: Collection[int] = ()
    """The topics that its phrases had under earlier grouping rules."""
    run: LatestOfferRun | None = None
    """None if the owner does not make the offer at the period's end, even if others do."""
    phrase: str = ""
    """The part of `headline` that makes the offer, since one headline may make several."""
    payer: str = ""
    """The advertiser's name, if it advertises for the owner and the owner has another name."""
    rough_days: Collection[date] = ()
    """The days on which a check noticed an edit of the example ad that may be much older."""

    @property
    def ad_key(self) -> AdKey:
        """The key of the example ad."""
        return self.domain.name, self.advertiser_id, self.creative_id

    @property
    def missed_on(self) -> date | None:
        """The day of the check that first missed the offer, if its real last day is unknown."""
        day_after = self.last_day + timedelta(days=1)
        return day_after if day_after in self.rough_days else None

    @property
    def values(self) -> tuple[Amount | None, Amount | None]:
        """The amount before a change, if any, and the present one."""
        before, now = self._main_terms()
        return before.amount if before else None, now.amount if now else None

    @property
    def amount_role(self) -> AmountRole | None:
        """What kind of amount `values` holds, such as a price or a discount."""
        now = self._main_terms()[1]
        return now.role if now else None

    def _main_terms(self) -> tuple[OfferTerm | None, OfferTerm | None]:
        """Return the (old, new) term that changed, or else the offer's only main amount as new."""
        # `terms` is missing only if external code constructed the offer.
        new = self.terms or read_terms(self.headline)
        old = self.old_terms or (read_terms(self.was) if self.was else None)
        if old and new and (pairs := changed_terms(old, new)):
            return pairs[0]
        if new is None or not new.amounts or len(new.of_role(new.amounts[0].role)) > 1:
            return None, None  # Of two prices, neither is the offer's value.
        now = new.amounts[0]
        # Without an older phrase, use the former price that the ad itself states.
        is_cut_by_ad = self.state is OfferState.CHANGED and not old
        before = OfferTerm(now.role, new.former) if is_cut_by_ad and new.former else None
        return before, now


def read_all_offers(selection: OfferSelection, current: Sequence[Row[Any]]) -> list[Offer]:
    """Return all offers of a selection: by state, then the latest to begin or end first."""
    return sorted(offers_from_rows(selection, selection.every(), current), key=_sort_key)


def offers_from_rows(
    selection: OfferSelection, rows: Sequence[Row[Any]], current: Sequence[Row[Any]] = ()
) -> list[Offer]:
    """Return an `Offer` for each selected row. Offers that are also in `current` get a `run`."""
    offers = list(_load_offers(selection, rows, current))
    rough_days = read_rough_days(selection.connection, {offer.ad_key for offer in offers})
    return [
        replace(offer, rough_days=days) if (days := rough_days.get(offer.ad_key)) else offer
        for offer in offers
    ]


def _load_offers(
    selection: OfferSelection, rows: Sequence[Row[Any]], current: Sequence[Row[Any]]
) -> Iterator[Offer]:
    # Load in batches: each offer's latest ads and copy change, their phrases, and advertisers.
    connection, details = selection.connection, selection.details(rows)
    changes = [
        _COPY_CHANGE_DECODER.decode(detail.move) if detail.move else None for detail in details
    ]
    keys: set[tuple[str, int]] = set()
    for row, detail, change in zip(rows, details, changes, strict=True):
        phrase_ids = list(detail.phrase_ids)
        if change:
            phrase_ids += [change.phrase_id, change.old_phrase_id]
        keys.update((row.domain, phrase_id) for phrase_id in phrase_ids if phrase_id)
    phrases = read_phrases_by_key(connection, keys)
    third_parties = {(row.domain, row.advertiser_id) for row in rows if not row.is_owners}
    verdicts = read_given_verdicts(connection, third_parties, selection.viewer)
    names = read_advertiser_names(connection, {advertiser for _domain, advertiser in third_parties})
    doubted_by_topic = {(row.domain, row.topic): row.is_doubted for row in current}
    for row, detail, change in zip(rows, details, changes, strict=True):
        ranked = _rank_phrases(row.domain, detail, phrases)
        if not ranked:
            continue  # A rule upgrade deleted the offer's phrases, and will store them again.
        offer = _build_offer(row, detail, ranked)
        if not row.is_owners:
            is_by_other = verdicts.get((row.domain, row.advertiser_id)) is Verdict.OTHER
            advertiser = names.get(row.advertiser_id) or row.advertiser_id
            offer = replace(offer, paid_by=advertiser, is_by_other=is_by_other)
        elif name := selection.payers.get((row.domain, row.advertiser_id)):
            offer = replace(offer, payer=name)
        if change and row.event_id:
            offer = _with_copy_change(offer, detail, change, phrases)
        is_doubted = doubted_by_topic.get((row.domain, row.topic))
        if is_doubted is not None:
            # The offer still runs. It dates from its last change, if that has the quoted text.
            new_phrase = phrases.get((row.domain, change.phrase_id)) if change else None
            is_dated = new_phrase and new_phrase.excerpt == offer.headline
            since = detail.day if is_dated else _first_day(ranked[0], row.domain, detail, phrases)
            offer = replace(offer, run=LatestOfferRun(since, detail.last_day, is_doubted))
        yield offer


def _first_day(quoted: Phrase, domain: str, details: Row[Any], phrases: _Phrases) -> date | None:
    """Return an offer's first day. "30% Off Boots" does not date from an older "30% Off Tents"."""
    first: date = min(
        day
        for phrase_id, day in zip(details.phrase_ids, details.first_days, strict=True)
        if _may_be_reworded(quoted, phrases.get((domain, phrase_id), quoted))
    )
    return details.since if first == min(details.first_days) else first


def _may_be_reworded(phrase: Phrase, other: Phrase) -> bool:
    """Return whether two phrases with the same amounts may be about the same product.

    That holds for a perk such as free delivery (not `is_for_a_product`), for an identical sentence,
    for a price under the same headline, and if most product words (`subject`) are shared.
    """
    is_price = bool(phrase.terms and phrase.terms.of_role(AmountRole.PRICE))
    is_same_sentence = phrase.place is Place.DESCRIPTION and phrase.text == other.text
    is_same_priced_headline = is_price and phrase.headline == other.headline
    if not phrase.is_for_a_product or is_same_sentence or is_same_priced_headline:
        return True
    fewer, more = sorted((phrase.subject, other.subject), key=len)
    return not fewer or 2 * len(fewer & more) > len(fewer)


def _rank_phrases(domain: str, details: Row[Any], phrases: _Phrases) -> list[Phrase]:
    """Rank the phrases of the latest ads: untruncated first, then by ad count, then headlines."""
    ad_counts = Counter(compress(details.phrase_ids, details.are_shown))
    if not ad_counts:
        ad_counts[details.phrase_ids[0]] = 1
    return sorted(
        (phrases[domain, phrase_id] for phrase_id in ad_counts if (domain, phrase_id) in phrases),
        key=lambda phrase: (
            ends_in_ellipsis(phrase.text),
            -ad_counts[phrase.id],
            phrase.place is not Place.HEADLINE,
            phrase.id,
        ),
    )


def _build_offer(row: Row[Any], details: Row[Any], wordings: Sequence[Phrase]) -> Offer:
    phrase = wordings[0]
    headline, *variants = dict.fromkeys(wording.excerpt for wording in wordings)
    return Offer(
        domain=DomainName(row.domain),
        state=OfferState(row.state),
        headline=headline,
        ads=details.ads,
        first_day=details.first_day,
        last_day=details.last_day,
        has_ended=row.has_ended,
        advertiser_id=row.advertiser_id,
        creative_id=details.creative_ids[details.phrase_ids.index(phrase.id)],
        topic=row.topic,
        phrase=sanitise_text(phrase.text),
        place=phrase.place,
        terms=phrase.terms,
        variants=variants,
        former_topics={topic for wording in wordings for topic in wording.former_topics},
    )


def _with_copy_change(
    offer: Offer, event: Row[Any], change: CopyChange, phrases: _Phrases
) -> Offer:
    """Return an offer with the words and the day of the change that launched or altered it."""
    phrase = phrases.get((offer.domain.name, change.phrase_id))
    if phrase is None or offer.state is OfferState.ENDED:
        return replace(offer, copy_change=change)
    old_id = change.old_phrase_id if offer.state is OfferState.CHANGED else None
    old = phrases.get((offer.domain.name, old_id or 0))
    headline = phrase.excerpt
    if offer.state is OfferState.NEW and headline not in {offer.headline, *offer.variants}:
        # The first ad has stopped, and may have been for another product.
        return replace(offer, first_day=event.day, is_doubted=event.is_doubted, copy_change=change)
    is_in_other_ad = headline != offer.headline and event.creative_id
    return replace(
        offer,
        headline=headline,
        creative_id=event.creative_id if is_in_other_ad else offer.creative_id,
        first_day=event.day,
        was=old.excerpt if old else "",
        was_since=change.old_first_day if old else None,
        is_doubted=event.is_doubted,
        phrase=sanitise_text(phrase.text),
        place=phrase.place,
        terms=phrase.terms,
        old_terms=old.terms if old else None,
        copy_change=change,
        variants=[text for text in (offer.headline, *offer.variants) if text != headline],
    )


def _sort_key(offer: Offer) -> tuple[int, int, str, str]:
    day = offer.last_day if offer.state is OfferState.ENDED else offer.first_day or date.min
    return list(OfferState).index(offer.state), -day.toordinal(), offer.domain.name, offer.headline
