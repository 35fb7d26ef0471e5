"""Collect the ads to compare with a new amount: those that show other amounts in the same words.

`offer_changes` uses the result to decide whether a price has changed. Offers with equal amounts
share a `topic`; a *wording* ignores the amount.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from datetime import date, timedelta
from itertools import product

from ppcfetch.ad_copy.changes import classify_change
from ppcfetch.ad_copy.equality import (
    are_comparable,
    are_equal_ads,
    is_same_wording,
)
from ppcfetch.ad_copy.event_log import CopyEvent
from ppcfetch.ad_copy.evidence_levels import AmountSightings
from ppcfetch.ad_copy.history import (
    MAX_COUNTED_ADS,
    MAX_SIGHTINGS,
    AdVersion,
    PhraseHistory,
    Sighting,
    first_seen,
)
from ppcfetch.ad_copy.offer_keys import variant_hash, wording_hash
from ppcfetch.ad_copy.phrase import Phrase, terms_of
from ppcfetch.news_kinds import CopyChangeKind

_DAY = timedelta(days=1)


def split_by_wording(
    history: PhraseHistory,
    shown: Iterable[Sighting],
    earlier: Iterable[Sighting],
    replaced: set[AdVersion],
) -> Iterator[tuple[list[Sighting], list[Sighting]]]:
    """Yield (new sightings, similar older ones) for each wording: "Tents $60", "Boots $60".

    The older ones include matches in `earlier`, and in the versions that edits have `replaced`.
    """

    # Sightings are similar if they share their wording, the other phrases of their ad, or the ad.
    def lookup_keys(sighting: Sighting) -> tuple[object, ...]:
        return wording_hash(sighting.phrase), history.rest_of_ad(sighting), sighting.version.ad

    older_by_key, by_wording = defaultdict(list), defaultdict(list)
    edited = (
        Sighting(ad, offer)
        for ad in sorted(replaced, key=lambda version: version.ad)
        for offer in history.offers_in(ad)
    )
    for sighting in (*edited, *earlier):
        for key in lookup_keys(sighting):
            older_by_key[key].append(sighting)
    for sighting in shown:
        by_wording[sighting.phrase.advertiser_id, wording_hash(sighting.phrase)].append(sighting)
    for group in by_wording.values():
        group_keys = dict.fromkeys(
            key for sighting in group[:MAX_SIGHTINGS] for key in lookup_keys(sighting)
        )
        similar = [
            sighting for key in group_keys for sighting in older_by_key[key][-MAX_COUNTED_ADS:]
        ]
        yield group, similar + history.beside_same_phrases(group[0])


def group_by_amount(
    history: PhraseHistory, new: Sequence[Sighting], known: Iterable[Sighting], since: date
) -> dict[int, list[Sighting]]:
    """For "Tents $60", return the recent ads with "Tents $60", "Tents $80" and so on, by topic."""
    offer, by_topic = new[0].phrase, defaultdict(list)
    for sighting in dict.fromkeys([*known, *history.related(new)]):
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
    """Return both sides of a change, and whether a third amount disputes its direction."""
    kind, _size = change_of(new, old)
    ad_keys = {history.rest_of_ad(sighting) for sighting in (*new, *old)}
    other_amounts = group_by_amount(history, new, (), day - _DAY)
    other_amounts.pop(new[0].phrase.topic, None)
    old = [*dict.fromkeys([*old, *other_amounts.pop(old[0].phrase.topic, ())])]

    def kind_with(third: list[Sighting]) -> CopyChangeKind:
        """Put a third amount in place of the old amount, or of the new if it began on `day`."""
        return (change_of(new, third) if first_seen(third) < day else change_of(third, old))[0]

    # The change is disputed if a third amount from otherwise equal ads gives a different kind.
    is_disputed = any(
        kind_with(third) is not kind
        for third in other_amounts.values()
        if first_seen(third) <= day and not ad_keys.isdisjoint(map(history.rest_of_ad, third))
    )
    latest_first = sorted(old, key=lambda sighting: sighting.version.last_day, reverse=True)
    return AmountSightings(day, new, latest_first, is_disputed)


def new_and_old_ads(
    history: PhraseHistory, event: CopyEvent
) -> tuple[list[Sighting], list[Sighting]]:
    """Return the sightings of a change's new amount, and those of its old amount."""
    new_id, old_id = event.change.phrase_id, event.change.old_phrase_id
    new = _sightings_of(history, history.phrases[new_id])
    old = _sightings_of(history, history.phrases[old_id]) if old_id else []
    return [sighting for sighting in new if sighting.version.last_day >= event.day], old


def _sightings_of(history: PhraseHistory, offer: Phrase) -> list[Sighting]:
    shown = history.sample(variant_hash(offer), offer.advertiser_id)
    return [sighting for sighting in shown if is_same_wording(offer, sighting.phrase)]


def have_equal_ads(
    history: PhraseHistory, new: Iterable[Sighting], old: Iterable[Sighting]
) -> bool:
    """Return whether any new ad equals any old ad except for one amount."""
    return any(are_equal_ads(history, *pair) for pair in product(new, old))


def change_of(new: Sequence[Sighting], old: Sequence[Sighting]) -> tuple[CopyChangeKind, float]:
    """Return the direction and the size that a change would have if it were proved."""
    return classify_change(terms_of(old[0].phrase), terms_of(new[0].phrase))
