"""Classify an amount in an ad as a price, a discount or a spending threshold.

`terms` calls `role_of` for each amount in a phrase. The rules search the nearby text for *parts*:
named lists of expressions, such as "discount", in the files of `ppcfetch.text.languages`.

An amount gets a role only if the text supports it. A false price is the worst mistake, because a
lower threshold for free delivery would then be reported as a price cut.
"""

import re
from dataclasses import dataclass
from enum import StrEnum

from ppcfetch.text.languages.loader import (
    ENGLISH,
    OTHER_LANGUAGES,
    lower_unaccented,
    named_matches,
    vocab_pattern,
    vocabularies,
)
from ppcfetch.text.prices.amounts import PERCENT, Amount

_WORD_START = r"(?<![^\s|])"
_NEAR_PERCENT_PATTERN = re.compile(
    rf"(?:{_WORD_START}[^\s|]+\s+){{0,5}}{_WORD_START}[^\s|]*%\s*(?:[^\s|,.:!–-]+\s*){{0,2}}"
)
"""Matches a percentage with up to five words before it and two after it."""
# In these patterns, `#` is the sum being classified. This matches a clause's end after the sum.
_CLAUSE_END_PATTERN = re.compile(r"(?:[,;!|·]|\s[-–+&]\s)(?!.*#)")
_MAX_USUAL_DISCOUNT = 90
"""A higher percentage is a discount only if the next word says so, unlike "Sale: 95% Cotton"."""
_MAX_DISCOUNT = 100
_NAME_THEN_SUM_PATTERN = re.compile(r"\W*(?:\w+\W+){0,3}\w*#\W*")  # as in "oak sofa #"
_ROUND_DIGITS = 2
"""A round sum has at most this many significant digits."""
_MAX_FEE_PERCENT = 40
_MAX_NAME_WORDS = 5
"""With more words than this, the text is a sentence, whose sum need not be a price."""
_CLAUSE_EDGE_PATTERN = re.compile(r"(?:^|[,:;!(–-])\W*#|#\W*(?:$|[,:;!)–-])")


class AmountRole(StrEnum):
    """What an amount means to the buyer."""

    PRICE = "price"
    DISCOUNT = "discount"
    THRESHOLD = "threshold"
    """The minimum spend that earns a benefit, such as free delivery."""
    UNKNOWN = "unknown"
    """The text does not show the role. The amount can be quoted, but not interpreted."""


@dataclass(frozen=True, slots=True)
class AmountInContext:
    """An amount with the context needed to classify it."""

    amount: Amount
    around: str
    """The normalised nearby text, with `#` or `%` for this amount and `¤` for any other."""
    language: str
    """The code of the phrase's language, or "" if it is not known."""
    is_promise: bool
    """Whether the phrase promises something free, a gift, a discount or a voucher."""
    is_named: bool
    """Whether a neighbouring phrase of the ad may name the product."""
    ad: str = ""
    """The full text of the ad."""

    def says(self, part: str) -> re.Match[str] | None:
        """Search the nearby text for a vocabulary part, such as "discount"."""
        return vocab_pattern(self.language, part).search(self.around)

    def named_by(self, part: str) -> str:
        """Return the name of a part's first entry whose match includes the amount, or ""."""
        matches = named_matches(self.language, part, self.around)
        return next((name for name, match in matches if {"#", "%"} & {*match[0]}), "")


def role_of(mention: AmountInContext) -> AmountRole | None:
    """Return an amount's role, or None if the text shows that it is not part of an offer."""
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
    elif _is_not_paid_by_buyer(mention):  # Loans from $500
        role = None
    elif _is_called_price(mention):  # Only $49; From $49; $49 a month
        role = AmountRole.PRICE
    elif mention.is_promise:  # Free delivery from $50; Free delivery, whatever this means, $50
        is_condition = mention.says("price_from") and mention.says("free")
        role = AmountRole.THRESHOLD if is_condition else AmountRole.UNKNOWN
    elif _is_round_sum_in_sentence(mention):  # We helped our clients get $40,000
        role = None
    else:  # Tents $49; $49
        role = AmountRole.PRICE if _is_beside_product(mention) else AmountRole.UNKNOWN
    is_unclear = role is AmountRole.PRICE and _may_be_wage_or_prize(mention)  # Now Hiring - $900
    return AmountRole.UNKNOWN if is_unclear else role


def is_promise(text: str, language: str) -> bool:
    """Return whether a normalised text mentions something free, a gift, a discount or a voucher."""
    parts = (language, "free"), (language, "promises"), (OTHER_LANGUAGES, "free")
    return any(vocab_pattern(*part).search(text) for part in parts)


def _role_of_percentage(mention: AmountInContext) -> AmountRole | None:
    if _is_percent_discount(mention) and not mention.says("no_offer"):  # 20% off
        return AmountRole.DISCOUNT
    is_fee = mention.says("fee") and mention.amount.value <= _MAX_FEE_PERCENT  # 1.5% fee
    return AmountRole.PRICE if is_fee and not mention.says("earned_fee") else None


def _is_beside_product(mention: AmountInContext) -> bool:
    """Return whether the text is like "Tents $40", not "See what $40 can do for a family"."""
    words = [word for word in mention.around.split() if any(map(str.isalpha, word))]
    # A sum without words is a price if a neighbouring phrase may name the product.
    if not words:
        return mention.is_named
    if not mention.language:
        return False
    digits = mention.amount.value.normalize().as_tuple().digits
    is_round = len(digits) <= _ROUND_DIGITS and mention.amount.value % 5 == 0
    is_in_mid_clause = not _CLAUSE_EDGE_PATTERN.search(mention.around)
    is_in_sentence = len(words) > _MAX_NAME_WORDS and is_in_mid_clause
    return not (is_round and is_in_sentence) or bool(mention.says("sold_for"))


def _is_percent_discount(mention: AmountInContext) -> bool:
    if not 0 < mention.amount.value <= _MAX_USUAL_DISCOUNT:
        match = mention.says("discount")
        word_follows = match is not None and match[0].startswith("%")
        return word_follows and 0 < mention.amount.value <= _MAX_DISCOUNT
    near = _NEAR_PERCENT_PATTERN.search(mention.around)
    words = vocab_pattern(mention.language, "discount_words")
    return bool(mention.says("discount") or (near and words.search(near[0])))


def _is_not_paid_by_buyer(mention: AmountInContext) -> bool:
    is_limit = mention.says("up_to") and not mention.is_promise
    is_other_sum = _is_large(mention) and mention.says("large_sums")
    return bool(mention.says("other_money") or is_limit or is_other_sum)


def _may_be_wage_or_prize(mention: AmountInContext) -> bool:
    """Return whether an amount has no product name near it, in an ad about a job or a prize."""
    if not vocab_pattern(ENGLISH, "jobs_and_prizes").search(lower_unaccented(mention.ad)):
        return False
    remainder = mention.around
    for part in ("units", "per", "stop_words"):
        remainder = vocab_pattern(mention.language, part).sub("", remainder)
    return not any(map(str.isalpha, remainder))


def _is_large(mention: AmountInContext) -> bool:
    threshold = vocabularies()[mention.language or ENGLISH]["large"].get(mention.amount.currency)
    return threshold is not None and mention.amount.value >= threshold


def _is_round_sum_in_sentence(mention: AmountInContext) -> bool:
    is_round = len(mention.amount.value.normalize().as_tuple().digits) <= _ROUND_DIGITS
    return is_round and _is_large(mention) and not _NAME_THEN_SUM_PATTERN.fullmatch(mention.around)


def _is_called_price(mention: AmountInContext) -> bool:
    """Return whether words such as "only", "from" or "a month" mark the amount as a price."""
    if mention.named_by("units") not in {"", "hour"}:  # By the hour, it may be a wage.
        return True
    # An unknown language may share a word such as "od" or "da" with a known one.
    language, words = mention.language or OTHER_LANGUAGES, mention.around
    if match := vocab_pattern(language, "price").search(words):
        return not vocab_pattern(mention.language, "free").search(words[: match.start()])
    if not any(vocab_pattern(language, part).search(words) for part in ("price_from", "per")):
        return False
    return not mention.is_promise or _has_separate_promise(mention)


def _has_separate_promise(mention: AmountInContext) -> bool:
    """Return whether the text is like "Sofas from $499, free delivery", not "From $50, free…"."""
    language, clause = mention.language, _CLAUSE_END_PATTERN.split(mention.around)[0]
    names_product = any(map(str.isalpha, vocab_pattern(language, "stop_words").sub("", clause)))
    is_later = is_promise(mention.around, language) and not is_promise(clause, language)
    return bool(language) and names_product and is_later
