"""Load the ad text of selected offers, for list overviews, exports and client reports.

An *offer* is a phrase in an ad that promises the buyer something, such as "Tents From $60". Its
*terms* are the amounts parsed from it. Many ads may make one offer in slightly different phrases,
which share an ID, the *topic*. This module chooses the phrase to quote, and adds the *copy change*
that launched or altered the offer, such as a cut from $80. See `ppcfetch.ad_copy`.
"""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta
from enum import StrEnum
from typing import NamedTuple

from ppcfetch.ad_copy.copy_changes import CopyChange
from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.ad_copy.postgres.phrase_store import read_phrases_by_key
from ppcfetch.ad_copy.splitting import Place, ends_in_ellipsis
from ppcfetch.catalogue.titles import read_advertiser_names
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import sanitise_text
from ppcfetch.news.queries.rough_days import AdKey, read_rough_days
from ppcfetch.reports.offer_details import OfferDetails, OfferEvent, read_offer_details
from ppcfetch.reports.offer_rows import CurrentOfferRow, OfferRow
from ppcfetch.reports.offer_selection import OfferSelection
from ppcfetch.text.prices.amounts import Amount
from ppcfetch.text.prices.roles import AmountRole
from ppcfetch.text.prices.terms import OfferTerm, Terms, changed_terms, read_terms
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.store import read_given_verdicts

type _Phrases = Mapping[tuple[str, int], Phrase]
"""Phrases by domain and phrase ID."""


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
    topic: int = 0
    former_topics: Collection[int] = ()
    """The topics that its phrases had under earlier grouping rules."""

    # What the ads say.
    phrase: str = ""
    """The part of `headline` that makes the offer, since one headline may make several."""
    place: Place = Place.HEADLINE
    terms: Terms | None = None
    variants: Sequence[str] = ()
    """The text of other ads with this offer, for example for other towns."""

    # Who advertises it. At most one of the two names is set.
    agency_name: str = ""
    """The advertiser's name, if it advertises for the owner under another name, as agencies do."""
    third_party_name: str = ""
    """The advertiser's name, if it is a third party such as a reseller."""
    is_by_other: bool = False
    """Whether the viewer has confirmed that this third party is unrelated to the domain's owner."""

    # How it changed.
    copy_change: CopyChange | None = None
    """The offer's latest copy change in the period."""
    old_headline: str = ""
    old_first_day: date | None = None
    """When the old headline was first shown."""
    old_terms: Terms | None = None
    is_doubted: bool = False
    """Whether a number of the change was read from just one picture."""

    # More about its dates.
    current_run: LatestOfferRun | None = None
    """None if the owner does not make the offer at the period's end, even if others do."""
    rough_days: Collection[date] = ()
    """The days of those edits of the example ad whose real date is unknown.

    Each is the day on which a check noticed the edit, which may have been made much earlier.
    """

    @property
    def ad_key(self) -> AdKey:
        """The key of the example ad."""
        return self.domain.name, self.advertiser_id, self.creative_id

    @property
    def missed_on(self) -> date | None:
        """The day on which a check found the offer gone, if we cannot tell when it really ended."""
        day_after = self.last_day + timedelta(days=1)
        if day_after in self.rough_days:
            return day_after
        return None

    @property
    def values(self) -> tuple[Amount | None, Amount | None]:
        """The amount before a change, if any, and the present one."""
        old_term, new_term = self._main_terms()
        old_amount = old_term.amount if old_term else None
        new_amount = new_term.amount if new_term else None
        return old_amount, new_amount

    @property
    def amount_role(self) -> AmountRole | None:
        """What kind of amount `values` holds, such as a price or a discount."""
        _old_term, new_term = self._main_terms()
        if not new_term:
            return None
        return new_term.role

    def _main_terms(self) -> tuple[OfferTerm | None, OfferTerm | None]:
        """Return the old and the new term: $80 and $60 after a cut, or None and $60 without one."""
        # The terms are missing only if external code constructed the offer.
        new_terms = self.terms or read_terms(self.headline)
        old_terms = self.old_terms
        if not old_terms and self.old_headline:
            old_terms = read_terms(self.old_headline)

        if old_terms and new_terms:
            changed_pairs = changed_terms(old_terms, new_terms)
            if changed_pairs:
                return changed_pairs[0]

        if new_terms is None or not new_terms.amounts:
            return None, None
        new_term = new_terms.amounts[0]
        if len(new_terms.of_role(new_term.role)) > 1:
            return None, None  # Of two prices, neither is the offer's value.
        if self.state is OfferState.CHANGED and not old_terms and new_terms.former:
            # There is no older phrase, but the ad itself states a former price: "Was $80, Now $60".
            return OfferTerm(new_term.role, new_terms.former), new_term
        return None, new_term


def read_all_offers(selection: OfferSelection, current: Sequence[CurrentOfferRow]) -> list[Offer]:
    """Return all offers of a selection: by state, then the latest to begin or end first."""
    return sorted(offers_from_rows(selection, selection.all_offers(), current), key=_sort_key)


def offers_from_rows(
    selection: OfferSelection, rows: Sequence[OfferRow], current: Sequence[CurrentOfferRow] = ()
) -> list[Offer]:
    """Return an `Offer` for each of `rows`.

    `current` has the offers that their owners still make at the period's end: see `current_run`.
    """
    connection = selection.connection
    all_details = read_offer_details(connection, rows, selection.period)
    rows_with_details = list(zip(rows, all_details, strict=True))
    phrases = read_phrases_by_key(connection, _phrase_keys(rows_with_details))
    third_parties = {(row.domain, row.advertiser_id) for row in rows if not row.is_owners}
    verdicts = read_given_verdicts(connection, third_parties, selection.viewer)
    names = read_advertiser_names(connection, {advertiser for _domain, advertiser in third_parties})
    current_rows = {(row.domain, row.topic): row for row in current}

    offers = []
    for row, details in rows_with_details:
        ranked_phrases = _rank_phrases(row.domain, details, phrases)
        if not ranked_phrases:
            continue  # A rule upgrade deleted the offer's phrases, and will store them again.
        offer = _build_offer(row, details, ranked_phrases)

        account = (row.domain, row.advertiser_id)
        if not row.is_owners:
            name = names.get(row.advertiser_id) or row.advertiser_id
            offer = replace(
                offer, third_party_name=name, is_by_other=verdicts.get(account) is Verdict.OTHER
            )
        elif agency_name := selection.owner_names.get(account):
            offer = replace(offer, agency_name=agency_name)

        # Without an `event_id`, the event is not the offer's news in this period.
        if details.event and row.event_id:
            offer = _with_copy_change(offer, details.event, phrases)

        current_row = current_rows.get((row.domain, row.topic))
        if current_row is not None:
            since = _running_since(offer, ranked_phrases[0], details, phrases)
            run = LatestOfferRun(since, details.last_day, current_row.is_doubted)
            offer = replace(offer, current_run=run)
        offers.append(offer)
    return _with_rough_days(selection, offers)


def _phrase_keys(offers: Sequence[tuple[OfferRow, OfferDetails]]) -> set[tuple[str, int]]:
    """Return the keys of the phrases in the offers' latest ads, and before and after a change."""
    keys = set()
    for row, details in offers:
        phrase_ids: list[int | None] = [ad.phrase_id for ad in details.latest_ads]
        if details.event:
            change = details.event.change
            phrase_ids += [change.phrase_id, change.old_phrase_id]
        for phrase_id in phrase_ids:
            if phrase_id:
                keys.add((row.domain, phrase_id))
    return keys


def _with_rough_days(selection: OfferSelection, offers: Sequence[Offer]) -> list[Offer]:
    days_by_ad = read_rough_days(selection.connection, {offer.ad_key for offer in offers})
    completed = []
    for offer in offers:
        if rough_days := days_by_ad.get(offer.ad_key):
            completed.append(replace(offer, rough_days=rough_days))
        else:
            completed.append(offer)
    return completed


def _running_since(
    offer: Offer, quoted: Phrase, details: OfferDetails, phrases: _Phrases
) -> date | None:
    """Return the day since which a current offer has run, if that is known."""
    domain = offer.domain.name
    if details.event:
        # The offer dates from its last change, if that change brought in the quoted text.
        new_phrase = phrases.get((domain, details.event.change.phrase_id))
        if new_phrase and new_phrase.excerpt == offer.headline:
            return details.event.day

    # "30% Off Boots" does not date from an older ad for "30% Off Tents".
    days_of_same_product = []
    for ad in details.latest_ads:
        phrase = phrases.get((domain, ad.phrase_id), quoted)
        if _may_be_reworded(quoted, phrase):
            days_of_same_product.append(ad.first_day)
    product_since = min(days_of_same_product)
    if product_since > min(ad.first_day for ad in details.latest_ads):
        return product_since
    # No other product had the offer earlier. It may be even older than these latest ads.
    return details.since


def _may_be_reworded(phrase: Phrase, other: Phrase) -> bool:
    """Return whether two phrases with the same amounts may be about the same product.

    A perk such as free delivery is about no particular product, so it always qualifies.
    """
    if not phrase.is_for_a_product:
        return True
    if phrase.place is Place.DESCRIPTION and phrase.text == other.text:
        return True
    is_price = phrase.terms and phrase.terms.of_role(AmountRole.PRICE)
    if is_price and phrase.headline == other.headline:
        return True

    # `subject` has the words that name the product. Most of the smaller set must be shared.
    fewer_words, more_words = sorted((phrase.subject, other.subject), key=len)
    if not fewer_words:
        return True
    return len(fewer_words & more_words) > len(fewer_words) / 2


def _rank_phrases(domain: str, details: OfferDetails, phrases: _Phrases) -> list[Phrase]:
    """Rank the phrases of the latest ads: untruncated first, then by ad count, then headlines."""
    ad_counts = Counter(ad.phrase_id for ad in details.latest_ads if ad.is_shown)
    if not ad_counts:
        ad_counts[details.latest_ads[0].phrase_id] = 1  # Fall back on the latest ad.

    def sort_key(phrase: Phrase) -> tuple[bool, int, bool, int]:
        is_truncated = ends_in_ellipsis(phrase.text)
        return is_truncated, -ad_counts[phrase.id], phrase.place is not Place.HEADLINE, phrase.id

    keys = [(domain, phrase_id) for phrase_id in ad_counts]
    stored_phrases = [phrases[key] for key in keys if key in phrases]
    return sorted(stored_phrases, key=sort_key)


def _build_offer(row: OfferRow, details: OfferDetails, ranked_phrases: Sequence[Phrase]) -> Offer:
    """Return an offer that quotes the first phrase, and has the other texts as its variants."""
    quoted = ranked_phrases[0]
    quoting_ads = [ad for ad in details.latest_ads if ad.phrase_id == quoted.id]
    headline, *variants = dict.fromkeys(phrase.excerpt for phrase in ranked_phrases)
    former_topics: set[int] = set()
    for phrase in ranked_phrases:
        former_topics.update(phrase.former_topics)
    return Offer(
        domain=DomainName(row.domain),
        state=OfferState(row.state),
        headline=headline,
        ads=details.ads,
        first_day=details.first_day,
        last_day=details.last_day,
        has_ended=row.has_ended,
        advertiser_id=row.advertiser_id,
        creative_id=quoting_ads[0].creative_id,
        topic=row.topic,
        phrase=sanitise_text(quoted.text),
        place=quoted.place,
        terms=quoted.terms,
        variants=variants,
        former_topics=former_topics,
    )


def _with_copy_change(offer: Offer, event: OfferEvent, phrases: _Phrases) -> Offer:
    """Return an offer with the words and the day of the change that launched or altered it."""
    change = event.change
    new_phrase = phrases.get((offer.domain.name, change.phrase_id))
    if new_phrase is None or offer.state is OfferState.ENDED:
        return replace(offer, copy_change=change)

    headline = new_phrase.excerpt
    latest_texts = [offer.headline, *offer.variants]
    if offer.state is OfferState.NEW and headline not in latest_texts:
        # The ad that launched the offer has stopped, and may have been for another product. So the
        # offer takes the day of the launch, but not its words.
        return replace(offer, first_day=event.day, is_doubted=event.is_doubted, copy_change=change)

    # The example ad has to show the quoted words.
    creative_id = offer.creative_id
    if headline != offer.headline and event.creative_id:
        creative_id = event.creative_id
    offer = replace(
        offer,
        headline=headline,
        creative_id=creative_id,
        first_day=event.day,
        is_doubted=event.is_doubted,
        phrase=sanitise_text(new_phrase.text),
        place=new_phrase.place,
        terms=new_phrase.terms,
        copy_change=change,
        variants=[text for text in latest_texts if text != headline],
    )

    if offer.state is OfferState.CHANGED:
        return _with_old_phrase(offer, change, phrases)
    return offer


def _with_old_phrase(offer: Offer, change: CopyChange, phrases: _Phrases) -> Offer:
    if not change.old_phrase_id:
        return offer
    old_phrase = phrases.get((offer.domain.name, change.old_phrase_id))
    if not old_phrase:
        return offer
    return replace(
        offer,
        old_headline=old_phrase.excerpt,
        old_first_day=change.old_first_day,
        old_terms=old_phrase.terms,
    )


def _sort_key(offer: Offer) -> tuple[int, int, str, str]:
    day = offer.first_day or date.min
    if offer.state is OfferState.ENDED:
        day = offer.last_day
    return list(OfferState).index(offer.state), -day.toordinal(), offer.domain.name, offer.headline
