"""Collect the older ads that a new amount should be compared with.

A new ad says "Tents $60". To tell whether that is a price cut, `offer_changes` needs the ads that
said "Tents $80" or "Tents $90", but not those that said "Boots $80".

A *sighting* is an offer in one ad, with its days. An offer's *topic* is the ID of what it promises,
which here means its amount: "Tents $60" and "Boots $60" have the same topic. Its *wording* is its
text without the amount: "Tents $60" and "Tents $80" have the same wording.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from datetime import date, timedelta
from itertools import product

from ppcfetch.ad_copy.changes import classify_change
from ppcfetch.ad_copy.equality import are_comparable, are_equal_ads, is_same_wording
from ppcfetch.ad_copy.event_log import CopyEvent
from ppcfetch.ad_copy.evidence_levels import AmountSightings
from ppcfetch.ad_copy.history import (
    MAX_COUNTED_ADS,
    MAX_SIGHTINGS,
    AdKey,
    AdVersion,
    PhraseHistory,
    Sighting,
    first_seen,
)
from ppcfetch.ad_copy.offer_keys import exact_offer_hash, wording_hash
from ppcfetch.ad_copy.phrase import Phrase, terms_of
from ppcfetch.news_kinds import CopyChangeKind

_DAY = timedelta(days=1)

type _SimilarityKey = int | AdKey
"""What similar sightings share: a hash of the wording or of the ad's other phrases, or the ad."""


def split_by_wording(
    history: PhraseHistory,
    new_sightings: Iterable[Sighting],
    related_offers: Iterable[Sighting],
    replaced_versions: set[AdVersion],
) -> Iterator[tuple[list[Sighting], list[Sighting]]]:
    """Split one offer's new sightings by wording: "Tents $60" apart from "Boots $60".

    Yield (new sightings, similar older sightings) for each wording. The older sightings come from
    `related_offers`, from the texts that edits have replaced, and from ads for the same product.
    """
    older_sightings = []
    for version in sorted(replaced_versions, key=lambda version: version.ad):
        older_sightings += [Sighting(version, offer) for offer in history.offers_in(version)]
    older_sightings += related_offers
    older_by_key = defaultdict(list)
    for sighting in older_sightings:
        for key in _similarity_keys(history, sighting):
            older_by_key[key].append(sighting)

    new_by_wording = defaultdict(list)
    for sighting in new_sightings:
        offer = sighting.phrase
        new_by_wording[offer.advertiser_id, wording_hash(offer)].append(sighting)

    # A wording may be in thousands of ads. To bound the work, only the first few new ads supply
    # keys, and each key supplies only its last few older ads.
    for new in new_by_wording.values():
        keys: list[_SimilarityKey] = []
        for sighting in new[:MAX_SIGHTINGS]:
            keys += _similarity_keys(history, sighting)
        similar_older = []
        for key in dict.fromkeys(keys):
            similar_older += older_by_key[key][-MAX_COUNTED_ADS:]
        yield new, similar_older + history.offers_for_same_product(new[0])


def _similarity_keys(history: PhraseHistory, sighting: Sighting) -> list[_SimilarityKey]:
    other_phrases = history.other_phrases_hash(sighting)
    return [wording_hash(sighting.phrase), other_phrases, sighting.version.ad]


def group_by_amount(
    history: PhraseHistory, new: Sequence[Sighting], candidates: Iterable[Sighting], since: date
) -> dict[int, list[Sighting]]:
    """For "Tents $60", return the recent ads with "Tents $60", "Tents $80" and so on, by topic."""
    offer = new[0].phrase
    by_topic = defaultdict(list)
    for sighting in dict.fromkeys([*candidates, *history.related_offers(new)]):
        other = sighting.phrase
        if other.advertiser_id != offer.advertiser_id or sighting.version.last_day < since:
            continue
        is_same = other.topic == offer.topic and is_same_wording(offer, other)
        if is_same or are_comparable(history, new[0], sighting):
            by_topic[other.topic].append(sighting)
    return by_topic


def gather_evidence(
    history: PhraseHistory, day: date, new: list[Sighting], old: list[Sighting]
) -> AmountSightings:
    """Return both sides of a change, and whether a third amount disputes its direction.

    A change from $80 to $60 is disputed if an otherwise equal ad said $50 until then.
    """
    # Sort the comparable ads of the time into the new amount, the old amount and third amounts.
    by_topic = group_by_amount(history, new, candidates=(), since=day - _DAY)
    by_topic.pop(new[0].phrase.topic, None)
    other_old_ads = by_topic.pop(old[0].phrase.topic, [])
    all_old = list(dict.fromkeys(old + other_old_ads))
    change = AmountSightings(day, new, old)
    is_disputed = any(_disputes(history, third, change) for third in by_topic.values())

    latest_first = sorted(all_old, key=lambda sighting: sighting.version.last_day, reverse=True)
    return AmountSightings(day, new, latest_first, is_disputed)


def _disputes(history: PhraseHistory, third: list[Sighting], change: AmountSightings) -> bool:
    """Return whether ads with a `third` amount leave the direction of a change in doubt."""
    day, new, old = change.day, change.new, change.old
    if first_seen(third) > day:
        return False
    ad_texts = {history.other_phrases_hash(sighting) for sighting in (*new, *old)}
    if not any(history.other_phrases_hash(sighting) in ad_texts for sighting in third):
        return False  # Those ads differ in more than the amount.

    kind, _size = change_of(new, old)
    if first_seen(third) < day:
        # $50 ran before the change, so the advertiser may have gone from $50 to $60.
        alternative_kind, _size = change_of(new, third)
    else:
        # $90 began on the same day, so the advertiser may have gone from $80 to $90.
        alternative_kind, _size = change_of(third, old)
    return alternative_kind is not kind


def new_and_old_ads(
    history: PhraseHistory, event: CopyEvent
) -> tuple[list[Sighting], list[Sighting]]:
    """Return the sightings of a change's new amount since its day, and those of its old amount."""
    all_new = _sightings_of(history, history.phrases[event.change.phrase_id])
    new = [sighting for sighting in all_new if sighting.version.last_day >= event.day]
    if not event.change.old_phrase_id:
        return new, []
    return new, _sightings_of(history, history.phrases[event.change.old_phrase_id])


def _sightings_of(history: PhraseHistory, offer: Phrase) -> list[Sighting]:
    sightings = history.latest_sightings(exact_offer_hash(offer), offer.advertiser_id)
    return [sighting for sighting in sightings if is_same_wording(offer, sighting.phrase)]


def have_equal_ads(
    history: PhraseHistory, new: Iterable[Sighting], old: Iterable[Sighting]
) -> bool:
    """Return whether any new ad equals any old ad except for one amount."""
    return any(are_equal_ads(history, new_ad, old_ad) for new_ad, old_ad in product(new, old))


def change_of(new: Sequence[Sighting], old: Sequence[Sighting]) -> tuple[CopyChangeKind, float]:
    """Return the direction and the size that a change would have if it were proved."""
    return classify_change(terms_of(old[0].phrase), terms_of(new[0].phrase))
