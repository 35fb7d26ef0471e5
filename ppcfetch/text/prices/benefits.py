"""What an offer gives the buyer, in a form by which offers can be sorted."""

from collections.abc import Sequence
from decimal import Decimal
from enum import StrEnum
from typing import NamedTuple

from ppcfetch.text.prices.amounts import Amount
from ppcfetch.text.prices.terms import AmountRole, OfferKind, Terms


class Benefit(StrEnum):
    """What an offer gives the buyer. One with a price and a discount counts as a price."""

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

    A mere sale and an unclear amount have no benefit.
    """
    if terms is None:
        return _Measure()
    if prices := terms.of_role(AmountRole.PRICE):
        return _measure(Benefit.PRICE, prices, f"/{terms.detail}" if terms.detail else "")
    if (discounts := terms.of_role(AmountRole.DISCOUNT)) or terms.kind is OfferKind.BUNDLE:
        return _measure(Benefit.DISCOUNT, discounts, "")
    if terms.kind is OfferKind.TRIAL:
        return _Measure(Benefit.TRIAL, Decimal(terms.detail) if terms.detail else None, "days")
    # A threshold is the condition of something free, as in "Free delivery over £50".
    is_perk = terms.kind is OfferKind.PERK or terms.of_role(AmountRole.THRESHOLD)
    if is_perk and not terms.of_role(AmountRole.UNKNOWN):
        return _Measure(Benefit.PERK, unit=terms.detail)
    return _Measure()


def _measure(benefit: Benefit, amounts: Sequence[Amount], per: str) -> _Measure:
    if len(amounts) != 1:
        return _Measure(benefit)
    return _Measure(benefit, amounts[0].value, amounts[0].currency + per, amounts[0].written)
