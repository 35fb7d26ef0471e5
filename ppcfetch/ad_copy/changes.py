"""Classify the change between two offers, and test whether an OCR error could explain it.

The rules that detect price changes call these functions with `Terms`: the parsed amounts, trial
length or bundle of one phrase in an ad.
"""

from collections.abc import Iterator
from decimal import Decimal

from ppcfetch.news_kinds import CopyChangeKind
from ppcfetch.text.prices.amounts import PERCENT
from ppcfetch.text.prices.roles import AmountRole
from ppcfetch.text.prices.terms import OfferKind, Terms, changed_terms

_LOOKALIKES = {"0": "8", "1": "7", "3": "8", "5": "6", "6": "5", "7": "1", "8": "039", "9": "8"}
"""Maps a digit to the digits that OCR confuses with it."""
_MAX_PRICE_FACTOR = 5
"""Prices that differ by more than this factor probably belong to different products."""
_USUAL_CHANGE = Decimal("0.2")
"""A price change of up to this fraction is ordinary."""
_DIRECTED_ROLES = frozenset({AmountRole.PRICE, AmountRole.DISCOUNT})
"""Only amounts with these roles are reported as going up or down."""


def can_replace(old: Terms, new: Terms) -> bool:
    """Return whether two offers state the same thing with other values: $80 and $60, not €60."""
    if old.kind is not new.kind or new.kind is OfferKind.PERK:
        return False
    if new.kind is OfferKind.AMOUNT:
        return old.detail == new.detail and bool(changed_terms(old, new))
    return bool(old.detail and new.detail) and old.detail != new.detail


def classify_change(old: Terms, new: Terms) -> tuple[CopyChangeKind, float]:
    """Return the kind and the size of a change: from $80 to $60 is `LOWER_PRICE` and 0.25.

    If the direction is unclear, as when two prices changed, return `OFFER_CHANGED` and 0.
    """
    pairs = changed_terms(old, new)
    roles = [after.role for _before, after in pairs]
    if not pairs or not _DIRECTED_ROLES.issuperset(roles) or roles.count(roles[0]) > 1:
        return CopyChangeKind.OFFER_CHANGED, 0
    before, after = pairs[0]
    old_value, new_value = before.amount.value, after.amount.value
    is_paired = len(old.of_role(after.role)) == len(new.of_role(after.role))
    # A plain $ may be another dollar than US$.
    is_other_dollar = (before.amount.unit == "$") != (after.amount.unit == "$")
    is_implausible = after.role is AmountRole.PRICE and _is_implausible_jump(old_value, new_value)
    if not is_paired or not old_value or is_other_dollar or is_implausible:
        return CopyChangeKind.OFFER_CHANGED, 0
    if after.role is AmountRole.PRICE and len(new.amounts) == 1 and (old.is_up_to or new.is_up_to):
        # "Gifts Under $50" is a ceiling, not a product's price.
        return CopyChangeKind.OFFER_CHANGED, 0
    if after.role is AmountRole.PRICE and after.amount.unit == PERCENT:
        return CopyChangeKind.OFFER_CHANGED, 0  # A percentage of a percentage would only confuse.
    # Percentages change by points: from 20% off to 30% off has the size 0.1.
    size = float(abs(new_value - old_value) / (100 if after.amount.unit == PERCENT else old_value))
    is_higher = new_value > old_value
    if after.role is AmountRole.DISCOUNT:
        return (
            CopyChangeKind.BIGGER_DISCOUNT if is_higher else CopyChangeKind.SMALLER_DISCOUNT,
            size,
        )
    return CopyChangeKind.HIGHER_PRICE if is_higher else CopyChangeKind.LOWER_PRICE, size


def size_of_launch(terms: Terms) -> float:
    """Return the fraction that a new offer takes off, or a nominal 0.15 if it has no amounts."""
    prices = terms.of_role(AmountRole.PRICE)
    if terms.former and prices and terms.former.value > prices[0].value:
        return float(1 - prices[0].value / terms.former.value)
    percents = [
        amount.value for amount in terms.of_role(AmountRole.DISCOUNT) if amount.unit == PERCENT
    ]
    return float(max(percents, default=0) / 100) or (0 if terms.amounts else 0.15)


def may_be_misread(read: Terms, other: Terms, *, tolerance: float, any_digit: bool) -> bool:
    """Return whether the OCR result `read` could be `other` with a wrong digit or decimal point.

    The corrected amount may differ by the fraction `tolerance`. Unless `any_digit` is set, only
    look-alike digits are tried.
    """
    pairs = changed_terms(other, read)
    if read.kind is other.kind is OfferKind.TRIAL and read.detail and other.detail:
        return Decimal(other.detail) in _ocr_corrections(Decimal(read.detail), any_digit=False)
    if len(pairs) != 1:
        return False
    expected, value = (term.amount.value for term in pairs[0])
    margin = expected * Decimal(tolerance)
    if abs(value - expected) <= margin:
        return False
    return any(
        abs(fixed - expected) <= margin for fixed in _ocr_corrections(value, any_digit=any_digit)
    )


def may_be_reversed(read: Terms, other: Terms) -> bool:
    """Return whether one misread digit could reverse a change: after $66, $39 may be $89."""
    pairs = changed_terms(other, read)
    if not pairs or pairs[0][0].role is not AmountRole.PRICE:
        return False
    baseline, value = (term.amount.value for term in pairs[0])
    margin = max(abs(value - baseline), baseline * _USUAL_CHANGE)
    candidates = (
        fixed
        for fixed in _ocr_corrections(value, any_digit=False)
        if abs(fixed - baseline) <= margin
    )
    return any((fixed > baseline) != (value > baseline) for fixed in candidates)


def _is_implausible_jump(first: Decimal, second: Decimal) -> bool:
    return max(first, second) > _MAX_PRICE_FACTOR * min(first, second)


def _ocr_corrections(value: Decimal, *, any_digit: bool) -> Iterator[Decimal]:
    """Yield the values that OCR could have misread as `value`."""
    # OCR may add or lose the decimal point before the cents.
    yield from (value * 100, value / 100)
    text = f"{value:f}"
    for index, digit in enumerate(text):
        others = "0123456789" if any_digit and digit != "." else _LOOKALIKES.get(digit, "")
        for other in others:
            yield Decimal(text[:index] + other + text[index + 1 :])
