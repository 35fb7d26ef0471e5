"""A guess at which wording replaced which. The product tells only what a stored move proves."""

from collections.abc import Hashable, Iterable, Sequence
from datetime import datetime, timedelta
from functools import lru_cache
from operator import itemgetter

from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import OutlineGroup, SameAds, earliest_shown, latest_shown
from ppcfetch.text.folding import fold_text

SIMILAR = 0.5
"""The share of their words that a wording and its successor have in common, at least."""
MAX_GAP = timedelta(days=14)
MAX_OVERLAP = timedelta(days=3)
"""How long before and after the start of its successor a wording may end. What was shown within the
last days may still be running."""


def may_precede(
    shown: Iterable[OutlineGroup], others: Iterable[OutlineGroup]
) -> Sequence[OutlineGroup]:
    """Return those of the other wordings among which `predecessor` can find any of the shown."""
    successors = [
        (earliest_shown(ads), latest_shown(ads), {one.advertiser_id for one in ads})
        for ads in shown
    ]
    return [
        other
        for other, ended in ((other, latest_shown(other)) for other in others)
        if any(
            _is_in_time(ended, started, last)
            and any(one.advertiser_id in advertisers for one in other)
            for started, last, advertisers in successors
        )
    ]


def predecessor(wording: SameAds, others: Iterable[SameAds]) -> SameAds | None:
    """Return the most similar wording of the same advertiser that ended when this one began."""
    started, shown = wording.first_shown, wording.last_shown
    found = [
        (_likeness(_words_of(wording), _words_of(other)), other)
        for other in others
        if _is_in_time(other.last_shown, started, shown)
        and wording.advertisers & other.advertisers
        and not _lead_apart(wording, other)
    ]
    likeness, best = max(found, key=itemgetter(0), default=(0.0, None))
    return best if likeness >= SIMILAR else None


def predecessors(new: Iterable[SameAds], others: Iterable[SameAds]) -> Sequence[SameAds | None]:
    """Return the `predecessor` of each wording. The words of the others are folded only once."""
    known = [(other, _words_of(other)) for other in others]
    found = []
    for wording in new:
        words = _words_of(wording)
        scored = [(_likeness(words, theirs), other) for other, theirs in known]
        similar = sorted((one for one in scored if one[0] >= SIMILAR), key=lambda one: -one[0])
        found.append(next((other for _, other in similar if predecessor(wording, [other])), None))
    return found


def _named(stored: StoredAd) -> Hashable:
    """Return what tells the domains apart among the ads of an advertiser's own checks."""
    return stored.leads_to if stored.domain.advertiser_id else None


def _lead_apart(one: SameAds, other: SameAds) -> bool:
    ours, theirs = (set(map(_named, same.ads)) - {None} for same in (one, other))
    return bool(ours and theirs) and ours.isdisjoint(theirs)


def _is_in_time(ended: datetime | None, started: datetime | None, shown: datetime | None) -> bool:
    """Return whether a wording ended when another one started that is still shown later."""
    if ended is None or started is None or shown is None:
        return False
    return -MAX_GAP <= ended - started <= MAX_OVERLAP <= shown - ended


def _words_of(wording: SameAds) -> frozenset[str]:
    words = wording.content.words
    return _folded(f"{words.headline or ''} {words.description or ''}")


@lru_cache(maxsize=10_000)
def _folded(text: str) -> frozenset[str]:
    return frozenset(fold_text(text).split())


def _likeness(one: frozenset[str], other: frozenset[str]) -> float:
    return len(one & other) / max(len(one | other), 1)
