"""Questions about the amounts of one headline. The product stores `prices.terms.read_terms`."""

import re
from collections.abc import Sequence

from ppcfetch.text.languages.loader import vocab_pattern, vocabularies
from ppcfetch.text.prices.amounts import Amount
from ppcfetch.text.prices.terms import AmountRole, read_terms

SALE = re.compile(
    "|".join(vocab_pattern(code, "sale").pattern for code in vocabularies()), re.IGNORECASE
)
"""The word that ends the name of a sale."""


def amounts_of_offer(headline: str) -> Sequence[Amount]:
    """Return the prices and the percentages of discounts in a headline."""
    terms = read_terms(headline)
    return tuple(one.amount for one in terms.amounts) if terms else ()


def is_discount(headline: str, amount: Amount) -> bool:
    """Return whether an amount of an offer is taken off a price, as in "£10 off" or "Save £10"."""
    terms = read_terms(headline)
    return terms is not None and amount in terms.of_role(AmountRole.DISCOUNT)
