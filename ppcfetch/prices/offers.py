"""Whether a headline is an offer: it has a price or a discount. "100% wool" has neither.

A percentage counts only with a minus or a word like "off" or "Rabatt" beside it.
"""

import re
from collections.abc import Sequence
from functools import lru_cache

from ppcfetch.prices.amounts import PERCENT, Amount, find_amounts

# Whole words, then beginnings of words, then those of scripts without spaces or with prefixes.
_DISCOUNT = re.compile(
    r"\b(?:off|sale|less|dto|spar|spare|spara|sparen|rea|ale|soldes|saldi)\b"
    r"|\b(?:save|saving|discount|cheaper|reduc|reduz|réduc|rab+at|remise|économis|günstiger"
    r"|nachlass|descuent|descont|descompt|ahorr|economiz|rebaja|scont|risparmi|korting|bespaar"
    r"|taniej|zniżk|obniżk|slev|zľav|popust|kedvezmény|indirim|alennu|afsláttur|cashback|diskon"
    r"|diskaun|hemat|giảm|скидк|знижк|отстъпк|έκπτωσ|cash back|promo)"
    r"|割引|引き|オフ|還元|折扣|优惠|優惠|할인|세일|ลด|خصم|تخفيض|تخفیف|وفر|הנחה|छूट",
    re.IGNORECASE,
)
# Unlike "sale", these say that a sum of money beside them is no price.
_TAKEN_OFF = re.compile(
    r"\b(?:off|spar|spare|spara|sparen|dto)\b|\b(?:save|saving|discount|cheaper|cash ?back|rab+at"
    r"|remise|économis|günstiger|nachlass|descuent|descont|ahorr|scont|risparmi|korting|bespaar"
    r"|taniej|скидк)|割引|引き|オフ|할인",
    re.IGNORECASE,
)
_WITHOUT_AMOUNT = re.compile(
    r"\bhalf[ -]price\b|\bbuy (?:one|two|\d),? get (?:one|\d)\b|\bBOGOF?\b|\b[2-9] for [1-8]\b"
    r"(?![.,]\d)|\b(?:2x1|3x2)\b(?![.,]\d| ?m\b)|\b[2-9] für [1-8]\b|halbe[nr] Preis|moitié prix"
    r"|mitad de precio|半額|半价|半價|[买買]一送一|\d折|\d割引|\b1\+1\b",
    re.IGNORECASE,
)
_MINUS = re.compile(r"(?:^|[\s(:])[-−–]$")
_BEFORE = re.compile(r"(?:[^\s|]+\s+){0,4}[^\s|]*$")
_AFTER = re.compile(r"\s*(?:[^\s|,.:!–-]+\s*){0,2}")
_REACH = 40
"""Characters before a percentage in which a word can make it a discount."""
_HIGHEST = 90
"""A higher percentage is a discount only if the next word says so: "Sale: 95% Cotton" is none."""


@lru_cache(maxsize=4096)
def amounts_of_offer(headline: str) -> Sequence[Amount]:
    """Return the prices and the percentages of discounts in a headline."""
    return tuple(
        one for one in find_amounts(headline) if one.unit != PERCENT or _is_discount(headline, one)
    )


@lru_cache(maxsize=20_000)  # a list's page asks about every headline of its domains
def is_offer(headline: str | None) -> bool:
    """Return whether a headline has a price or a discount, which may be one like "3 for 2"."""
    return bool(headline and (amounts_of_offer(headline) or _WITHOUT_AMOUNT.search(headline)))


def is_discount(headline: str, amount: Amount) -> bool:
    """Return whether an amount of an offer is taken off a price, as in "£10 off" or "Save £10"."""
    before, after = headline[: amount.start], headline[amount.end :]
    beside = " ".join([*before.split()[-3:], *after.split()[:1]])
    is_reduction = _MINUS.search(before) or _TAKEN_OFF.search(beside)
    return amount.unit == PERCENT or bool(is_reduction)


def _is_discount(headline: str, percentage: Amount) -> bool:
    before, after = headline[: percentage.start][-_REACH:], headline[percentage.end :]
    if percentage.value > _HIGHEST:
        return bool(_DISCOUNT.match(after.lstrip()))
    near = (_BEFORE.search(before), _AFTER.match(after))
    return bool(_MINUS.search(before) or any(one and _DISCOUNT.search(one[0]) for one in near))
