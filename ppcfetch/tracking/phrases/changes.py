"""What a change from one offer to another is called, and whether OCR may have invented it."""

from collections.abc import Iterator
from decimal import Decimal

from ppcfetch.text.prices.amounts import PERCENT
from ppcfetch.text.prices.terms import AmountRole, OfferKind, Terms, changed_terms
from ppcfetch.tracking.phrases.moves import MoveKind

_CONFUSED = {"0": "8", "1": "7", "3": "8", "5": "6", "6": "5", "7": "1", "8": "039", "9": "8"}
_IMPLAUSIBLE = 5
"""A price that changes by this factor is more likely that of something else."""
_USUAL = Decimal("0.2")
"""A price change of up to this share surprises nobody."""
_DIRECTED = frozenset({AmountRole.PRICE, AmountRole.DISCOUNT})
"""Only with these roles is a change of an amount said to go up or down."""


def can_replace(old: Terms, new: Terms) -> bool:
    """Return whether two offers state the same thing with other values: $80 and $60, not €60."""
    if old.kind is not new.kind or new.kind is OfferKind.PERK:
        return False
    if new.kind is OfferKind.AMOUNT:
        return old.detail == new.detail and bool(changed_terms(old, new))
    return bool(old.detail and new.detail) and old.detail != new.detail


def name_change(old: Terms, new: Terms) -> tuple[MoveKind, float]:
    """Return the kind and the size of a change: from $80 to $60 is `LOWER_PRICE` and 0.25."""
    pairs = changed_terms(old, new)
    roles = [now.role for _before, now in pairs]
    if not pairs or not _DIRECTED.issuperset(roles) or roles.count(roles[0]) > 1:
        return MoveKind.OFFER_CHANGED, 0
    before, now = pairs[0]
    was, value = before.amount.value, now.amount.value
    is_paired = len(old.of_role(now.role)) == len(new.of_role(now.role))
    # A plain $ may be another dollar than US$.
    is_other_dollar = (before.amount.unit == "$") != (now.amount.unit == "$")
    is_far = now.role is AmountRole.PRICE and _is_far(was, value)
    if not is_paired or not was or is_other_dollar or is_far:
        return MoveKind.OFFER_CHANGED, 0
    if now.role is AmountRole.PRICE and len(new.amounts) == 1 and (old.is_up_to or new.is_up_to):
        return MoveKind.OFFER_CHANGED, 0  # "Gifts Under $50" is a ceiling, and no thing's price.
    if now.role is AmountRole.PRICE and now.amount.unit == PERCENT:
        return MoveKind.OFFER_CHANGED, 0  # A percentage of a percentage would only confuse.
    size = float(abs(value - was) / (100 if now.amount.unit == PERCENT else was))
    if now.role is AmountRole.DISCOUNT:
        return MoveKind.BIGGER_DISCOUNT if value > was else MoveKind.SMALLER_DISCOUNT, size
    return MoveKind.HIGHER_PRICE if value > was else MoveKind.LOWER_PRICE, size


def size_of_launch(terms: Terms) -> float:
    """Return the share that a new offer takes off, as far as the offer says so."""
    prices = terms.of_role(AmountRole.PRICE)
    if terms.former and prices and terms.former.value > prices[0].value:
        return float(1 - prices[0].value / terms.former.value)
    percents = [one.value for one in terms.of_role(AmountRole.DISCOUNT) if one.unit == PERCENT]
    return float(max(percents, default=0) / 100) or (0 if terms.amounts else 0.15)


def may_be_misread(read: Terms, other: Terms, *, tolerance: float, any_digit: bool) -> bool:
    """Return whether mending one digit or the decimal point gives about the other offer.

    Unless `any_digit`, only digits that look alike are tried.
    """
    pairs = changed_terms(other, read)
    if read.kind is other.kind is OfferKind.TRIAL and read.detail and other.detail:
        return Decimal(other.detail) in _mended(Decimal(read.detail), any_digit=False)
    if len(pairs) != 1:
        return False
    wanted, value = (one.amount.value for one in pairs[0])
    margin = wanted * Decimal(tolerance)
    if abs(value - wanted) <= margin:
        return False
    return any(abs(one - wanted) <= margin for one in _mended(value, any_digit=any_digit))


def may_be_reversed(read: Terms, other: Terms) -> bool:
    """Return whether one misread digit could reverse a change: after $66, $39 may be $89."""
    pairs = changed_terms(other, read)
    if not pairs or pairs[0][0].role is not AmountRole.PRICE:
        return False
    known, value = (one.amount.value for one in pairs[0])
    margin = max(abs(value - known), known * _USUAL)
    mended = (one for one in _mended(value, any_digit=False) if abs(one - known) <= margin)
    return any((one > known) != (value > known) for one in mended)


def _is_far(one: Decimal, other: Decimal) -> bool:
    return max(one, other) > _IMPLAUSIBLE * min(one, other)


def _mended(value: Decimal, *, any_digit: bool) -> Iterator[Decimal]:
    yield from (value * 100, value / 100)
    text = f"{value:f}"
    for place, digit in enumerate(text):
        for other in "0123456789" if any_digit and digit != "." else _CONFUSED.get(digit, ""):
            yield Decimal(text[:place] + other + text[place + 1 :])
