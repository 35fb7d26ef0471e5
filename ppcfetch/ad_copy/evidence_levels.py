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


class AmountSightings(NamedTuple):
    """The ads of one advertiser that show a new amount, and those with an older amount."""

    day: date
    """When the new amount began."""
    new: Sequence[Sighting]
    old: Sequence[Sighting] = ()
    is_disputed: bool = False
    """Whether a third amount in the same words contradicts the direction: $50, $80 and $60."""
    has_paused: bool = False
    """Whether the old ads were observed to pause, which their dates do not show afterwards."""


class AmountClaim(NamedTuple):
    """A claim about an amount, with the ads to quote and the relative size of the change."""

    kind: CopyChangeKind
    new: Sighting
    old: Sighting | None = None
    size: float = 0


def strongest_claim(history: PhraseHistory, evidence: AmountSightings) -> AmountClaim:
    """Return the strongest claim that the sightings support."""
    older = [sighting for sighting in evidence.old if sighting.version.first_day <= evidence.day]
    pairs = [(new, old) for new in evidence.new for old in older]
    proofs = (
        (new, old)
        for new, old in pairs
        if are_equal_ads(history, new, old) or names_old_price(new.phrase, old.phrase)
    )
    proof = next(proofs, None)
    comparable = (pair for pair in pairs if are_comparable(history, *pair))
    pair = proof or next(comparable, None)
    if pair is None:
        return _standalone_claim(evidence.new[0])
    new, old = pair
    has_stopped = evidence.has_paused or _has_old_amount_stopped(history, evidence)
    is_successor = old.version.last_day >= evidence.day - RECENT_PERIOD
    kind, size = classify_change(terms_of(old.phrase), terms_of(new.phrase))
    # Level 1 needs ads that prove the change, and an old amount that has recently stopped.
    if proof and has_stopped and is_successor and not _is_direction_unsure(history, evidence):
        return AmountClaim(CONFIRMED_KINDS.get(kind, kind), new, old, size)
    # This size is never displayed. It only serves to rank the change.
    size = size if kind in CONFIRMED_KINDS else 0
    if has_stopped or last_seen(evidence.old) < evidence.day:
        return AmountClaim(CopyChangeKind.OFFER_CHANGED, new, old, size)
    return AmountClaim(CopyChangeKind.ALSO_ADVERTISED, new, old, size)


def _standalone_claim(new: Sighting) -> AmountClaim:
    """Return the claim about an amount that no older ad can be compared with."""
    size = size_of_launch(terms_of(new.phrase))
    if new.phrase.says_was:
        return AmountClaim(CopyChangeKind.PRICE_CUT, new, size=size)
    kind = CopyChangeKind.NEW_OFFER if new.phrase.is_offer else CopyChangeKind.NEW_AMOUNT
    return AmountClaim(kind, new, size=size)


def _has_old_amount_stopped(history: PhraseHistory, evidence: AmountSightings) -> bool:
    """Return whether the old amount ended when the new one began, or the new one outlived it."""
    # Ads that began only after the new amount had ended are a later return.
    old = [
        sighting
        for sighting in evidence.old
        if sighting.version.first_day <= last_seen(evidence.new)
    ]
    if not old or first_seen(old) > evidence.day:
        return False
    # Google reports up to `ARCHIVE_LAG` (3 days) late, so stopped ads seem to run for a while.
    # `lead`, the time by which the new amount has outlasted the old, can show the stop sooner.
    lead = last_seen(evidence.new) - last_seen(old)
    if any(history.is_running(sighting.version) for sighting in old):
        return last_seen(old) < evidence.day and lead >= _MIN_HANDOVER_LEAD
    is_new_running = any(history.is_running(sighting.version) for sighting in evidence.new)
    is_edited = not any(sighting.version.is_current for sighting in old)
    return last_seen(old) <= evidence.day or lead >= ARCHIVE_LAG or (is_edited and is_new_running)


def _is_direction_unsure(history: PhraseHistory, evidence: AmountSightings) -> bool:
    """Return whether other ads, or one misread digit, could reverse the direction."""
    return evidence.is_disputed or any(
        not history.is_confirmed(ocr_side)
        and may_be_reversed(terms_of(ocr_side[0].phrase), terms_of(other[0].phrase))
        for ocr_side, other in ((evidence.new, evidence.old), (evidence.old, evidence.new))
    )
