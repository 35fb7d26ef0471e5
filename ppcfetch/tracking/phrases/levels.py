"""How much two ads prove about an amount: the three levels of a claim.

1. "Tents From $80 - Oakly" has stopped, and "Tents From $60 - Oakly" has begun: a cut.
2. The new ad is "Tents From $60 - For Kids", or both prices go on being shown: both ads are
   quoted, without a direction.
3. The new ad is "Kids' Tents From $60": a new offer.

No rule works out what an amount is for, since another town and another slogan look alike.
"""

from collections.abc import Sequence
from datetime import date, timedelta
from typing import NamedTuple

from ppcfetch.days import LAG, RECENT
from ppcfetch.tracking.phrases.changes import may_be_reversed, name_change, size_of_launch
from ppcfetch.tracking.phrases.equality import are_comparable, are_equal_ads, names_old_price
from ppcfetch.tracking.phrases.history import History, Sighting, first_seen, last_seen
from ppcfetch.tracking.phrases.moves import SETTLED, MoveKind
from ppcfetch.tracking.phrases.phrase import terms_of

_CLEAR_HANDOVER = timedelta(days=2)
"""A new ad has taken over once it has been shown for so much longer than the old ad."""


class Evidence(NamedTuple):
    """The ads of one advertiser that show a new amount, and those with an older amount."""

    day: date
    """When the new amount began."""
    new: Sequence[Sighting]
    old: Sequence[Sighting] = ()
    is_disputed: bool = False
    """Whether further ads with these words speak against a direction, as $50 beside $80 and $60."""
    has_paused: bool = False
    """Whether a check has seen the old ads pause, which their dates do not show afterwards."""


class Statement(NamedTuple):
    """What can be said about an amount, and the ads to quote for it."""

    kind: MoveKind
    new: Sighting
    old: Sighting | None = None
    size: float = 0


def state_claim(history: History, evidence: Evidence) -> Statement:
    """Return the strongest claim that some evidence supports."""
    older = [one for one in evidence.old if one.version.first_day <= evidence.day]
    pairs = [(new, old) for new in evidence.new for old in older]
    proofs = (
        (new, old)
        for new, old in pairs
        if are_equal_ads(history, new, old) or names_old_price(new.phrase, old.phrase)
    )
    proof = next(proofs, None)
    alike = (pair for pair in pairs if are_comparable(history, *pair))
    if (pair := proof or next(alike, None)) is None:
        return _on_its_own(evidence.new[0])
    new, old = pair
    has_stopped = evidence.has_paused or _has_stopped(history, evidence)
    is_successor = old.version.last_day >= evidence.day - RECENT
    kind, size = name_change(terms_of(old.phrase), terms_of(new.phrase))
    if proof and has_stopped and is_successor and not _is_direction_unsure(history, evidence):
        return Statement(SETTLED.get(kind, kind), new, old, size)
    # No reader shows this size. It only gives the change its reach.
    size = size if kind in SETTLED else 0
    if has_stopped or last_seen(evidence.old) < evidence.day:
        return Statement(MoveKind.OFFER_CHANGED, new, old, size)
    return Statement(MoveKind.ALSO_ADVERTISED, new, old, size)


def _on_its_own(new: Sighting) -> Statement:
    """Return the claim about an amount that no older ad can be compared with."""
    size = size_of_launch(terms_of(new.phrase))
    if new.phrase.says_was:
        return Statement(MoveKind.PRICE_CUT, new, size=size)
    return Statement(
        MoveKind.NEW_OFFER if new.phrase.is_offer else MoveKind.NEW_AMOUNT, new, size=size
    )


def _has_stopped(history: History, evidence: Evidence) -> bool:
    """Return whether the old amount ended when the new one began, or the new one outlived it."""
    # Ads that began only after the new amount had ended are a later return.
    old = [one for one in evidence.old if one.version.first_day <= last_seen(evidence.new)]
    if not old or first_seen(old) > evidence.day:
        return False
    lead = last_seen(evidence.new) - last_seen(old)
    if any(history.is_running(one.version) for one in old):
        return last_seen(old) < evidence.day and lead >= _CLEAR_HANDOVER
    is_new_running = any(history.is_running(one.version) for one in evidence.new)
    is_edited = not any(one.version.is_current for one in old)
    return last_seen(old) <= evidence.day or lead >= LAG or (is_edited and is_new_running)


def _is_direction_unsure(history: History, evidence: Evidence) -> bool:
    """Return whether other ads, or one misread digit, could turn the direction round."""
    return evidence.is_disputed or any(
        not history.is_confirmed(read)
        and may_be_reversed(*(terms_of(one[0].phrase) for one in (read, other)))
        for read, other in ((evidence.new, evidence.old), (evidence.old, evidence.new))
    )
