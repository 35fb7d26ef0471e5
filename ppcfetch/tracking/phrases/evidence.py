"""Gather the ads that bear on an amount: those with the same words, before and beside it."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from datetime import date, timedelta
from itertools import product

from ppcfetch.tracking.phrases.changes import name_change
from ppcfetch.tracking.phrases.equality import (
    are_comparable,
    are_equal_ads,
    is_same_wording,
)
from ppcfetch.tracking.phrases.findings import Finding
from ppcfetch.tracking.phrases.history import (
    COUNTED,
    SAMPLE,
    History,
    Sighting,
    Version,
    first_seen,
)
from ppcfetch.tracking.phrases.levels import Evidence
from ppcfetch.tracking.phrases.moves import MoveKind
from ppcfetch.tracking.phrases.offer_keys import variant_number, wording_number
from ppcfetch.tracking.phrases.phrase import Phrase, terms_of

_DAY = timedelta(days=1)


def split_by_wording(
    history: History, shown: Iterable[Sighting], earlier: Iterable[Sighting], replaced: set[Version]
) -> Iterator[tuple[list[Sighting], list[Sighting]]]:
    """Split the new ads with $60 into "Tents $60" and "Boots $60", each with similar older ads."""

    def keys(one: Sighting) -> tuple[object, ...]:
        return wording_number(one.phrase), history.rest_of(one), one.version.ad

    known, wordings = defaultdict(list), defaultdict(list)
    edited = (
        Sighting(ad, one)
        for ad in sorted(replaced, key=lambda one: one.ad)
        for one in history.offers_in(ad)
    )
    for one in (*edited, *earlier):
        for key in keys(one):
            known[key].append(one)
    for one in shown:
        wordings[one.phrase.advertiser_id, wording_number(one.phrase)].append(one)
    for own in wordings.values():
        wanted = dict.fromkeys(key for one in own[:SAMPLE] for key in keys(one))
        alike = [one for key in wanted for one in known[key][-COUNTED:]]
        yield own, alike + history.beside_same_phrases(own[0])


def group_by_amount(
    history: History, new: Sequence[Sighting], known: Iterable[Sighting], since: date
) -> dict[int, list[Sighting]]:
    """For "Tents $60", return the recent ads with "Tents $60", "Tents $80" and so on, by topic."""
    offer, found = new[0].phrase, defaultdict(list)
    for one in dict.fromkeys([*known, *history.related(new)]):
        other = one.phrase
        if other.advertiser_id != offer.advertiser_id or one.version.last_day < since:
            continue
        is_same = other.topic == offer.topic and is_same_wording(offer, other)
        if is_same or are_comparable(history, new[0], one):
            found[other.topic].append(one)
    return found


def gather_evidence(
    history: History, day: date, new: list[Sighting], old: list[Sighting]
) -> Evidence:
    """Return the evidence for a change, given what else was shown in the same words."""
    kind, _size = change_of(new, old)
    rests = {history.rest_of(one) for one in (*new, *old)}
    others = group_by_amount(history, new, (), day - _DAY)
    others.pop(new[0].phrase.topic, None)
    old = [*dict.fromkeys([*old, *others.pop(old[0].phrase.topic, ())])]
    is_disputed = any(
        change_of(*((new, own) if first_seen(own) < day else (own, old)))[0] is not kind
        for own in others.values()
        if first_seen(own) <= day and not rests.isdisjoint(map(history.rest_of, own))
    )
    latest_first = sorted(old, key=lambda one: one.version.last_day, reverse=True)
    return Evidence(day, new, latest_first, is_disputed)


def sides_of(history: History, finding: Finding) -> tuple[list[Sighting], list[Sighting]]:
    """Return the ads that show the new amount of a change, and the ads with the old amount."""
    phrases, move = history.phrases, finding.move
    new = _showing(history, phrases[move.phrase_id])
    old = _showing(history, phrases[move.old_phrase_id]) if move.old_phrase_id else []
    return [one for one in new if one.version.last_day >= finding.day], old


def _showing(history: History, offer: Phrase) -> list[Sighting]:
    shown = history.sample(variant_number(offer), offer.advertiser_id)
    return [one for one in shown if is_same_wording(offer, one.phrase)]


def have_equal_ads(history: History, new: Iterable[Sighting], old: Iterable[Sighting]) -> bool:
    """Return whether any new ad equals any old ad but for one amount."""
    return any(are_equal_ads(history, *pair) for pair in product(new, old))


def change_of(new: Sequence[Sighting], old: Sequence[Sighting]) -> tuple[MoveKind, float]:
    """Return the direction and the size that a change would have if it were proved."""
    return name_change(terms_of(old[0].phrase), terms_of(new[0].phrase))
