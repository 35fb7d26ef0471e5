"""Reduce an offer to one comparable benefit, such as a price, so that reports can sort offers."""

from collections.abc import Sequence
from decimal import Decimal
from enum import StrEnum
from typing import NamedTuple

from ppcfetch.text.prices.amounts import Amount
from ppcfetch.text.prices.roles import AmountRole
from ppcfetch.text.prices.terms import OfferKind, Terms


class Benefit(StrEnum):
    """What an offer gives the buyer. A price with a discount counts as a price."""

    PRICE = "price"
    DISCOUNT = "discount"
    TRIAL = "trial"
    PERK = "perk"


class _Measure(NamedTuple):
    benefit: Benefit | None = None
    value: Decimal | None = None
    unit: str = ""
    written: str = ""


def measure_terms(terms: Terms | None) -> _Measure:
    """Return benefit, value, unit and written amount: "$9/mo" is a price of 9 `$/month`.

    The benefit is None for a sale without an amount, and for an amount of unknown role.
    """
    if terms is None:
        return _Measure()
    if prices := terms.of_role(AmountRole.PRICE):
        per_unit = f"/{terms.detail}" if terms.detail else ""
        return _measure_amounts(Benefit.PRICE, prices, per_unit)
    discounts = terms.of_role(AmountRole.DISCOUNT)
    if discounts or terms.kind is OfferKind.BUNDLE:
        return _measure_amounts(Benefit.DISCOUNT, discounts, "")
    if terms.kind is OfferKind.TRIAL:
        days = Decimal(terms.detail) if terms.detail else None
        return _Measure(Benefit.TRIAL, days, "days")
    # A threshold is the condition of something free, as in "Free delivery over £50".
    is_perk = terms.kind is OfferKind.PERK or terms.of_role(AmountRole.THRESHOLD)
    if is_perk and not terms.of_role(AmountRole.UNKNOWN):
        return _Measure(Benefit.PERK, unit=terms.detail)
    return _Measure()


def _measure_amounts(benefit: Benefit, amounts: Sequence[Amount], unit_suffix: str) -> _Measure:
    if len(amounts) != 1:
        return _Measure(benefit)
    return _Measure(
        benefit, amounts[0].value, amounts[0].currency + unit_suffix, amounts[0].written
    )
