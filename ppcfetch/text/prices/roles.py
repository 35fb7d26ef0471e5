"""The rule that says what an amount means to the buyer.

An amount has no role unless something shows it. A wrong price is the worst mistake, because a lower
threshold for free delivery is then reported as a price cut.
"""

import re
from dataclasses import dataclass
from enum import StrEnum

from ppcfetch.text.languages.loader import ENGLISH, FURTHER, files, named_matches, pattern, plain
from ppcfetch.text.prices.amounts import PERCENT, Amount

_NEAR = re.compile(r"(?:(?<![^\s|])[^\s|]+\s+){0,5}(?<![^\s|])[^\s|]*%\s*(?:[^\s|,.:!–-]+\s*){0,2}")
_CLAUSE_END = re.compile(r"(?:[,;!|·]|\s[-–+&]\s)(?!.*#)")
_HIGHEST = 90
"""A higher percentage is a discount only if the next word says so: "Sale: 95% Cotton" is none."""
_ALL = 100
_AFTER_A_NAME = re.compile(r"\W*(?:\w+\W+){0,3}\w*#\W*")
_ROUND_DIGITS = 2
_HIGHEST_FEE = 40
_LONGEST_NAME = 5
"""More words than these around a sum make a sentence, which can be about any money."""
_AT_AN_EDGE = re.compile(r"(?:^|[,:;!(–-])\W*#|#\W*(?:$|[,:;!)–-])")


class AmountRole(StrEnum):
    """What an amount means to the buyer."""

    PRICE = "price"
    DISCOUNT = "discount"
    THRESHOLD = "threshold"
    """What one has to spend to get something."""
    UNKNOWN = "unknown"
    """Money whose role no words show. It can be quoted, but not interpreted."""


@dataclass(frozen=True, slots=True)
class Mention:
    """An amount among the words of its phrase."""

    amount: Amount
    around: str
    """The plain words near it, with `#` or `%` in its place and `¤` in that of other amounts."""
    language: str
    """The code of the phrase's language, or "" if it is not known."""
    is_promise: bool
    """Whether the phrase promises something free, a gift, a discount or a voucher."""
    is_named: bool
    """Whether a neighbouring piece of the ad names a thing."""
    ad: str = ""
    """All words of its ad."""

    def says(self, part: str) -> re.Match[str] | None:
        """Return the words of a part of the language's file that stand around the amount."""
        return pattern(self.language, part).search(self.around)

    def named_by(self, part: str) -> str:
        """Return the name of the first line of a part that speaks of the amount, or ""."""
        found = named_matches(self.language, part, self.around)
        return next((name for name, words in found if {"#", "%"} & {*words[0]}), "")


def role_of(mention: Mention) -> AmountRole | None:
    """Return the role of an amount, or None if words show that it is no part of an offer."""
    if mention.named_by("payment"):  # 5% deposit; 6.9% APR
        return AmountRole.UNKNOWN
    if mention.amount.unit == PERCENT:
        return _role_of_percentage(mention)
    if mention.says("no_offer"):  # Win $500
        role = None
    elif mention.says("discount"):  # Save $10
        role = AmountRole.DISCOUNT
    elif mention.says("threshold"):  # Orders over $50
        role = AmountRole.THRESHOLD
    elif _is_not_paid(mention):  # Loans from $500
        role = None
    elif _is_called_price(mention):  # Only $49; From $49; $49 a month
        role = AmountRole.PRICE
    elif mention.is_promise:  # Free delivery from $50; Free delivery, whatever this means, $50
        is_condition = mention.says("price_from") and mention.says("free")
        role = AmountRole.THRESHOLD if is_condition else AmountRole.UNKNOWN
    elif _is_round_sum_in_sentence(mention):  # We helped our clients get $40,000
        role = None
    else:  # Tents $49; $49
        role = AmountRole.PRICE if _is_beside_name(mention) else AmountRole.UNKNOWN
    is_unclear = role is AmountRole.PRICE and _may_be_wage_or_prize(mention)  # Now Hiring - $900
    return AmountRole.UNKNOWN if is_unclear else role


def is_promise(text: str, language: str) -> bool:
    """Return whether a plain text speaks of something free, a gift, a discount or a voucher."""
    parts = (language, "free"), (language, "promises"), (FURTHER, "free")
    return any(pattern(*part).search(text) for part in parts)


def _role_of_percentage(mention: Mention) -> AmountRole | None:
    if _is_taken_off(mention) and not mention.says("no_offer"):  # 20% off
        return AmountRole.DISCOUNT
    is_fee = mention.says("fee") and mention.amount.value <= _HIGHEST_FEE  # 1.5% fee
    return AmountRole.PRICE if is_fee and not mention.says("earned_fee") else None


def _is_beside_name(mention: Mention) -> bool:
    """Return whether it is like "Tents $40", and not "See what $40 can do for a family"."""
    words = [word for word in mention.around.split() if any(map(str.isalpha, word))]
    if not words or not mention.language:
        return not words and mention.is_named
    digits = mention.amount.value.normalize().as_tuple().digits
    is_round = len(digits) <= _ROUND_DIGITS and mention.amount.value % 5 == 0
    is_in_sentence = len(words) > _LONGEST_NAME and not _AT_AN_EDGE.search(mention.around)
    return not (is_round and is_in_sentence) or bool(mention.says("sold_for"))


def _is_taken_off(mention: Mention) -> bool:
    if not 0 < mention.amount.value <= _HIGHEST:
        said = mention.says("discount")
        return bool(said and said[0].startswith("%")) and 0 < mention.amount.value <= _ALL
    near = _NEAR.search(mention.around)
    words = pattern(mention.language, "discount_words")
    return bool(mention.says("discount") or (near and words.search(near[0])))


def _is_not_paid(mention: Mention) -> bool:
    is_limit = mention.says("up_to") and not mention.is_promise
    is_other_sum = _is_large(mention) and mention.says("large_sums")
    return bool(mention.says("other_money") or is_limit or is_other_sum)


def _may_be_wage_or_prize(mention: Mention) -> bool:
    """Return whether an amount names no product, and its ad speaks of a job or a prize."""
    if not pattern(ENGLISH, "jobs_and_prizes").search(plain(mention.ad)):
        return False
    rest = mention.around
    for part in ("units", "per", "stop_words"):
        rest = pattern(mention.language, part).sub("", rest)
    return not any(map(str.isalpha, rest))


def _is_large(mention: Mention) -> bool:
    least = files()[mention.language or ENGLISH]["large"].get(mention.amount.currency)
    return least is not None and mention.amount.value >= least


def _is_round_sum_in_sentence(mention: Mention) -> bool:
    is_round = len(mention.amount.value.normalize().as_tuple().digits) <= _ROUND_DIGITS
    return is_round and _is_large(mention) and not _AFTER_A_NAME.fullmatch(mention.around)


def _is_called_price(mention: Mention) -> bool:
    if mention.named_by("units") not in {"", "hour"}:  # By the hour, it may be a wage.
        return True
    # An unknown language may share a word such as "od" or "da" with a known one.
    language, words = mention.language or FURTHER, mention.around
    if said := pattern(language, "price").search(words):
        return not pattern(mention.language, "free").search(words[: said.start()])
    if not any(pattern(language, part).search(words) for part in ("price_from", "per")):
        return False
    return not mention.is_promise or _is_promised_apart(mention)


def _is_promised_apart(mention: Mention) -> bool:
    """Return whether it is like "Sofas from $499, free delivery", and not "From $50, free…"."""
    language, clause = mention.language, _CLAUSE_END.split(mention.around)[0]
    names_thing = any(map(str.isalpha, pattern(language, "stop_words").sub("", clause)))
    is_later = is_promise(mention.around, language) and not is_promise(clause, language)
    return bool(language) and names_thing and is_later
