"""Decide what an old and a new ad prove about a price or discount.

A *claim* is what we assert to users. It has one of three *evidence levels*:

1. "Tents From $80 - Oakly" has stopped, and "Tents From $60 - Oakly" has begun: a cut.
2. The new ad is "Tents From $60 - For Kids", or both prices are still shown: both ads are quoted,
   without a direction.
3. The new ad is "Kids' Tents From $60": a new offer.

No rule infers which product an amount is for, since a different town looks just like a different
slogan.
"""

from collections.abc import Sequence
from datetime import date, timedelta
from itertools import product
from typing import NamedTuple

from ppcfetch.ad_copy.changes import classify_change, may_be_reversed, size_of_launch
from ppcfetch.ad_copy.copy_changes import CONFIRMED_KINDS
from ppcfetch.ad_copy.equality import are_comparable, are_equal_ads, names_old_price
from ppcfetch.ad_copy.history import PhraseHistory, Sighting, first_seen, last_seen
from ppcfetch.ad_copy.phrase import terms_of
from ppcfetch.days import ARCHIVE_LAG, RECENT_PERIOD
from ppcfetch.news_kinds import CopyChangeKind

_MIN_HANDOVER_LEAD = timedelta(days=2)
"""A new ad has replaced an old ad once it has outlasted it by this long."""

type _NewAndOld = tuple[Sighting, Sighting]


class AmountSightings(NamedTuple):
    """The ads of one advertiser that show a new amount, and those with an older amount."""

    day: date
    """When the new amount began."""
    new: Sequence[Sighting]
    old: Sequence[Sighting] = ()
    is_disputed: bool = False
    """Whether a third amount in the same words contradicts the direction: $50, $80 and $60."""
    has_paused: bool = False
    """Whether the old ads are known to have paused.

    The archive gives only an ad's first and last day, so a pause is invisible once the ad resumes.
    """


class AmountClaim(NamedTuple):
    """A claim about an amount, with the ads to quote and the relative size of the change."""

    kind: CopyChangeKind
    new: Sighting
    old: Sighting | None = None
    size: float = 0


def strongest_claim(history: PhraseHistory, evidence: AmountSightings) -> AmountClaim:
    """Return the strongest claim that the sightings support."""
    older = [sighting for sighting in evidence.old if sighting.version.first_day <= evidence.day]
    pairs = list(product(evidence.new, older))
    proving_pair = _find_proving_pair(history, pairs)
    quoted_pair = proving_pair or _find_comparable_pair(history, pairs)

    # Level 3: there is no old ad to compare with.
    if quoted_pair is None:
        return _standalone_claim(evidence.new[0])

    # Level 1: two ads prove the change, and the old amount has recently stopped.
    new, old = quoted_pair
    kind, size = classify_change(terms_of(old.phrase), terms_of(new.phrase))
    has_stopped = evidence.has_paused or _has_old_amount_stopped(history, evidence)
    is_old_recent = old.version.last_day >= evidence.day - RECENT_PERIOD
    if proving_pair and has_stopped and is_old_recent and _is_direction_sure(history, evidence):
        return AmountClaim(CONFIRMED_KINDS.get(kind, kind), new, old, size)

    # Level 2: both ads are quoted. The size is never displayed, and only ranks changes of prices.
    is_price_change = kind in CONFIRMED_KINDS
    if not is_price_change:
        size = 0
    if has_stopped or last_seen(evidence.old) < evidence.day:
        return AmountClaim(CopyChangeKind.OFFER_CHANGED, new, old, size)
    return AmountClaim(CopyChangeKind.ALSO_ADVERTISED, new, old, size)


def _find_proving_pair(history: PhraseHistory, pairs: list[_NewAndOld]) -> _NewAndOld | None:
    """Return the first two ads whose amounts are surely for the same product."""
    for new, old in pairs:
        if are_equal_ads(history, new, old) or names_old_price(new.phrase, old.phrase):
            return new, old
    return None


def _find_comparable_pair(history: PhraseHistory, pairs: list[_NewAndOld]) -> _NewAndOld | None:
    for new, old in pairs:
        if are_comparable(history, new, old):
            return new, old
    return None


def _standalone_claim(new: Sighting) -> AmountClaim:
    size = size_of_launch(terms_of(new.phrase))
    if new.phrase.says_was:
        return AmountClaim(CopyChangeKind.PRICE_CUT, new, size=size)
    if new.phrase.is_offer:
        return AmountClaim(CopyChangeKind.NEW_OFFER, new, size=size)
    return AmountClaim(CopyChangeKind.NEW_AMOUNT, new, size=size)


def _has_old_amount_stopped(history: PhraseHistory, evidence: AmountSightings) -> bool:
    """Return whether the old amount ended when the new one began, or the new one outlived it."""
    new_last_day = last_seen(evidence.new)
    # Ads that began only after the new amount had ended are a later return.
    old = [sighting for sighting in evidence.old if sighting.version.first_day <= new_last_day]
    if not old or first_seen(old) > evidence.day:
        return False
    old_last_day = last_seen(old)
    outlasted_by = new_last_day - old_last_day

    # Google reports up to `ARCHIVE_LAG` (3 days) late, so stopped ads seem to run for a while.
    # A clean handover to the new amount shows the stop sooner.
    if any(history.is_running(sighting.version) for sighting in old):
        return old_last_day < evidence.day and outlasted_by >= _MIN_HANDOVER_LEAD

    if old_last_day <= evidence.day:
        return True
    # Both amounts ran together for a time. The new amount must clearly be the one that remained.
    if outlasted_by >= ARCHIVE_LAG:
        return True
    was_old_edited_out = not any(sighting.version.is_current for sighting in old)
    is_new_running = any(history.is_running(sighting.version) for sighting in evidence.new)
    return was_old_edited_out and is_new_running


def _is_direction_sure(history: PhraseHistory, evidence: AmountSightings) -> bool:
    """Return False if a third amount, or one misread digit, could reverse the direction."""
    if evidence.is_disputed:
        return False
    new_terms = terms_of(evidence.new[0].phrase)
    old_terms = terms_of(evidence.old[0].phrase)
    if not history.is_amount_confirmed(evidence.new) and may_be_reversed(new_terms, old_terms):
        return False
    return history.is_amount_confirmed(evidence.old) or not may_be_reversed(old_terms, new_terms)
