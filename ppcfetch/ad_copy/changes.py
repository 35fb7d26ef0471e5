"""Compare the amounts of two offers, and test whether an OCR error could explain the difference.

"Tents $80" becomes "Tents $60": a lower price, by a quarter. But if it becomes "Tents $30", OCR may
only have misread the 8. The functions take `Terms`: a phrase's parsed amounts, trial or bundle.
"""

from collections.abc import Iterator, Sequence
from decimal import Decimal

from ppcfetch.news_kinds import CopyChangeKind
from ppcfetch.text.prices.amounts import PERCENT
from ppcfetch.text.prices.roles import AmountRole
from ppcfetch.text.prices.terms import OfferKind, OfferTerm, Terms, changed_terms

_LOOKALIKES = {"0": "8", "1": "7", "3": "8", "5": "6", "6": "5", "7": "1", "8": "039", "9": "8"}
"""Maps a digit to the digits that OCR confuses with it."""
_MAX_PRICE_FACTOR = 5
"""Prices that differ by more than this factor probably belong to different products."""
_USUAL_CHANGE = Decimal("0.2")
"""A price change of up to this fraction is ordinary."""
_DIRECTED_ROLES = frozenset({AmountRole.PRICE, AmountRole.DISCOUNT})
"""Only amounts with these roles are reported as going up or down."""
_NOMINAL_SIZE = 0.15
"""The size by which an offer without amounts, such as a free trial, is ranked."""


def can_replace(old: Terms, new: Terms) -> bool:
    """Return whether two offers state the same thing with other values: $80 and $60, not €60."""
    if old.kind is not new.kind or new.kind is OfferKind.PERK:
        return False
    if new.kind is OfferKind.AMOUNT:
        # Here `detail` is a period or a unit, which must stay: $8 a month is not $80 a year.
        return old.detail == new.detail and bool(changed_terms(old, new))
    # Here `detail` is the value itself, such as the days of a trial.
    return bool(old.detail and new.detail) and old.detail != new.detail


def classify_change(old: Terms, new: Terms) -> tuple[CopyChangeKind, float]:
    """Return the kind and the size of a change: from $80 to $60 is `LOWER_PRICE` and 0.25.

    If the direction is unclear, as when two prices changed, return `OFFER_CHANGED` and 0.
    """
    changed_pairs = changed_terms(old, new)
    if not changed_pairs or not _has_direction(old, new, changed_pairs):
        return CopyChangeKind.OFFER_CHANGED, 0

    before, after = changed_pairs[0]
    difference = after.amount.value - before.amount.value
    if after.amount.unit == PERCENT:
        # Percentages change by points: from 20% off to 30% off has the size 0.1.
        size = float(abs(difference) / 100)
    else:
        size = float(abs(difference) / before.amount.value)

    if after.role is AmountRole.DISCOUNT:
        if difference > 0:
            return CopyChangeKind.BIGGER_DISCOUNT, size
        return CopyChangeKind.SMALLER_DISCOUNT, size
    if difference > 0:
        return CopyChangeKind.HIGHER_PRICE, size
    return CopyChangeKind.LOWER_PRICE, size


def _has_direction(
    old: Terms, new: Terms, changed_pairs: Sequence[tuple[OfferTerm, OfferTerm]]
) -> bool:
    before, after = changed_pairs[0]
    changed_roles = [new_term.role for _old_term, new_term in changed_pairs]
    if not _DIRECTED_ROLES.issuperset(changed_roles):
        return False
    if changed_roles.count(after.role) > 1:
        return False  # Two prices, or two discounts, have changed.
    if len(old.of_role(after.role)) != len(new.of_role(after.role)):
        return False  # An amount was added or dropped, so the pair may be wrong.
    if before.amount.value == 0:
        return False
    if (before.amount.unit == "$") != (after.amount.unit == "$"):
        return False  # A plain $ may be another dollar than US$.
    if after.role is AmountRole.DISCOUNT:
        return True

    if _is_implausible_jump(before.amount.value, after.amount.value):
        return False
    if len(new.amounts) == 1 and (old.is_up_to or new.is_up_to):
        return False  # "Gifts Under $50" is a ceiling, not a product's price.
    # If the price is itself a percentage, a percentage of it would only confuse.
    return after.amount.unit != PERCENT


def size_of_launch(terms: Terms) -> float:
    """Return the fraction that a new offer takes off: 0.25 for "Was $80, Now $60" or "25% Off"."""
    prices = terms.of_role(AmountRole.PRICE)
    if terms.former and prices and terms.former.value > prices[0].value:
        return float(1 - prices[0].value / terms.former.value)
    if not terms.amounts:
        return _NOMINAL_SIZE
    discounts = terms.of_role(AmountRole.DISCOUNT)
    percentages = [discount.value for discount in discounts if discount.unit == PERCENT]
    if not any(percentages):
        return 0
    return float(max(percentages) / 100)


def may_be_misread(read: Terms, other: Terms, *, tolerance: float, any_digit: bool) -> bool:
    """Return whether the OCR result `read` could be `other` with a wrong digit or decimal point.

    The corrected amount may differ by the fraction `tolerance`. Unless `any_digit` is set, only
    look-alike digits are tried.
    """
    are_trials = read.kind is OfferKind.TRIAL and other.kind is OfferKind.TRIAL
    if are_trials and read.detail and other.detail:
        read_days, other_days = Decimal(read.detail), Decimal(other.detail)
        return other_days in _ocr_corrections(read_days, any_digit=False)

    changed_pairs = changed_terms(other, read)
    if len(changed_pairs) != 1:
        return False
    other_term, read_term = changed_pairs[0]
    other_value, read_value = other_term.amount.value, read_term.amount.value
    margin = other_value * Decimal(tolerance)
    if abs(read_value - other_value) <= margin:
        return False  # The amount is close enough without a correction.
    corrections = _ocr_corrections(read_value, any_digit=any_digit)
    return any(abs(corrected - other_value) <= margin for corrected in corrections)


def may_be_reversed(read: Terms, other: Terms) -> bool:
    """Return whether one misread digit could reverse a change: after $66, $39 may be $89."""
    changed_pairs = changed_terms(other, read)
    if not changed_pairs:
        return False
    other_term, read_term = changed_pairs[0]
    if other_term.role is not AmountRole.PRICE:
        return False

    other_price, read_price = other_term.amount.value, read_term.amount.value
    # A correction is plausible if it makes the change an ordinary one, or at least no bigger.
    margin = max(abs(read_price - other_price), other_price * _USUAL_CHANGE)
    for corrected in _ocr_corrections(read_price, any_digit=False):
        is_plausible = abs(corrected - other_price) <= margin
        if is_plausible and (corrected > other_price) != (read_price > other_price):
            return True
    return False


def _is_implausible_jump(first: Decimal, second: Decimal) -> bool:
    return max(first, second) > _MAX_PRICE_FACTOR * min(first, second)


def _ocr_corrections(value: Decimal, *, any_digit: bool) -> Iterator[Decimal]:
    """Yield the values that OCR could have misread as `value`."""
    # OCR may add or lose the decimal point before the cents.
    yield from (value * 100, value / 100)
    text = f"{value:f}"
    for index, digit in enumerate(text):
        if any_digit and digit != ".":
            replacements = "0123456789"
        else:
            replacements = _LOOKALIKES.get(digit, "")
        for replacement in replacements:
            yield Decimal(text[:index] + replacement + text[index + 1 :])
