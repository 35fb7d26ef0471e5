"""Classify an amount in an ad as a price, a discount or a spending threshold.

`terms` calls `role_of` for each amount in a phrase. The rules search the nearby text for *parts*:
named lists of expressions, such as "discount", in the files of `ppcfetch.text.languages`. In
the nearby text, `#` replaces the sum being classified: "From $49" becomes "from #".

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
_CLAUSE_END_PATTERN = re.compile(r"(?:[,;!|·]|\s[-–+&]\s)(?!.*#)")  # only after the sum
_SUM_AT_CLAUSE_EDGE_PATTERN = re.compile(r"(?:^|[,:;!(–-])\W*#|#\W*(?:$|[,:;!)–-])")
_NAME_THEN_SUM_PATTERN = re.compile(r"\W*(?:\w+\W+){0,3}\w*#\W*")  # as in "oak sofa #"

_MAX_USUAL_DISCOUNT = 90
"""A higher percentage is a discount only if the next word says so, unlike "Sale: 95% Cotton"."""
_MAX_DISCOUNT = 100
_MAX_ROUND_SUM_DIGITS = 2
_MAX_FEE_PERCENT = 40
_MAX_NAME_WORDS = 5
"""With more words than this, the text is a sentence, whose sum need not be a price."""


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
    nearby: str
    """The normalised nearby text, with `#` or `%` for this amount and `¤` for any other."""
    language: str
    """The code of the phrase's language, or "" if it is not known."""
    promises_benefit: bool
    """Whether the phrase promises something free, a gift, a discount or a voucher."""
    has_product_phrase: bool
    """Whether a neighbouring phrase of the ad may name the product."""
    ad: str = ""
    """The full text of the ad."""

    def find(self, part: str) -> re.Match[str] | None:
        """Search the nearby text for a vocabulary part, such as "discount"."""
        return vocab_pattern(self.language, part).search(self.nearby)

    def matching_entry(self, part: str) -> str:
        """Return the first entry of a part that matches the amount, such as "deposit", or ""."""
        matches = named_matches(self.language, part, self.nearby)
        return next((name for name, match in matches if "#" in match[0] or "%" in match[0]), "")


def role_of(mention: AmountInContext) -> AmountRole | None:
    """Return an amount's role, or None if the text shows that it is not part of an offer."""
    if mention.matching_entry("payment"):  # 5% deposit; 6.9% APR
        return AmountRole.UNKNOWN
    if mention.amount.unit == PERCENT:
        return _role_of_percentage(mention)
    role = _role_of_sum(mention)
    if role is AmountRole.PRICE and _may_be_wage_or_prize(mention):  # Now Hiring - $900
        return AmountRole.UNKNOWN
    return role


def has_promise(text: str, language: str) -> bool:
    """Return whether a normalised text mentions something free, a gift, a discount or a voucher."""
    parts = (language, "free"), (language, "promises"), (OTHER_LANGUAGES, "free")
    return any(vocab_pattern(code, part).search(text) for code, part in parts)


def _role_of_sum(mention: AmountInContext) -> AmountRole | None:
    if mention.find("no_offer"):  # Win $500
        return None
    if mention.find("discount"):  # Save $10
        return AmountRole.DISCOUNT
    if mention.find("threshold"):  # Orders over $50
        return AmountRole.THRESHOLD
    if _is_not_paid_by_buyer(mention):  # Loans from $500
        return None
    if _is_marked_as_price(mention):  # Only $49; From $49; $49 a month
        return AmountRole.PRICE
    if mention.promises_benefit:
        is_condition = mention.find("price_from") and mention.find("free")  # Free delivery from $50
        return AmountRole.THRESHOLD if is_condition else AmountRole.UNKNOWN
    if _is_round_sum_in_sentence(mention):  # We helped our clients get $40,000
        return None
    return AmountRole.PRICE if _is_beside_product(mention) else AmountRole.UNKNOWN  # Tents $49


def _role_of_percentage(mention: AmountInContext) -> AmountRole | None:
    if _is_percent_discount(mention) and not mention.find("no_offer"):  # 20% off
        return AmountRole.DISCOUNT
    is_fee = mention.find("fee") and mention.amount.value <= _MAX_FEE_PERCENT  # 1.5% fee
    return AmountRole.PRICE if is_fee and not mention.find("earned_fee") else None


def _is_beside_product(mention: AmountInContext) -> bool:
    """Return whether the text is like "Tents $40", not "See what $40 can do for a family"."""
    words = [word for word in mention.nearby.split() if any(map(str.isalpha, word))]
    if not words:
        return mention.has_product_phrase
    if not mention.language:
        return False
    is_round = _has_few_digits(mention.amount) and mention.amount.value % 5 == 0
    is_in_mid_clause = not _SUM_AT_CLAUSE_EDGE_PATTERN.search(mention.nearby)
    is_in_sentence = len(words) > _MAX_NAME_WORDS and is_in_mid_clause
    return not (is_round and is_in_sentence) or bool(mention.find("sold_for"))


def _is_percent_discount(mention: AmountInContext) -> bool:
    if not 0 < mention.amount.value <= _MAX_DISCOUNT:
        return False
    discount = mention.find("discount")
    if mention.amount.value > _MAX_USUAL_DISCOUNT:
        return discount is not None and discount[0].startswith("%")
    closest_words = _NEAR_PERCENT_PATTERN.search(mention.nearby)
    discount_words = vocab_pattern(mention.language, "discount_words")
    return bool(discount or (closest_words and discount_words.search(closest_words[0])))


def _is_not_paid_by_buyer(mention: AmountInContext) -> bool:
    is_limit = mention.find("up_to") and not mention.promises_benefit
    is_other_sum = _is_large(mention) and mention.find("large_sums")
    return bool(mention.find("other_money") or is_limit or is_other_sum)


def _may_be_wage_or_prize(mention: AmountInContext) -> bool:
    """Return whether an amount has no product name near it, in an ad about a job or a prize."""
    if not vocab_pattern(ENGLISH, "jobs_and_prizes").search(lower_unaccented(mention.ad)):
        return False
    remainder = mention.nearby
    for part in ("units", "per", "stop_words"):
        remainder = vocab_pattern(mention.language, part).sub("", remainder)
    return not any(map(str.isalpha, remainder))


def _is_large(mention: AmountInContext) -> bool:
    threshold = vocabularies()[mention.language or ENGLISH]["large"].get(mention.amount.currency)
    return threshold is not None and mention.amount.value >= threshold


def _is_round_sum_in_sentence(mention: AmountInContext) -> bool:
    is_large_round_sum = _has_few_digits(mention.amount) and _is_large(mention)
    return is_large_round_sum and not _NAME_THEN_SUM_PATTERN.fullmatch(mention.nearby)


def _has_few_digits(amount: Amount) -> bool:
    """Return whether an amount has few significant digits, like 40,000 and unlike 39,950."""
    return len(amount.value.normalize().as_tuple().digits) <= _MAX_ROUND_SUM_DIGITS


def _is_marked_as_price(mention: AmountInContext) -> bool:
    """Return whether words such as "only", "from" or "a month" mark the amount as a price."""
    if mention.matching_entry("units") not in {"", "hour"}:  # By the hour, it may be a wage.
        return True
    # An unknown language may share a word such as "od" or "da" with a known one.
    language = mention.language or OTHER_LANGUAGES
    if match := vocab_pattern(language, "price").search(mention.nearby):
        text_before = mention.nearby[: match.start()]
        return not vocab_pattern(mention.language, "free").search(text_before)
    patterns = vocab_pattern(language, "price_from"), vocab_pattern(language, "per")
    if not any(pattern.search(mention.nearby) for pattern in patterns):
        return False
    return not mention.promises_benefit or _has_separate_promise(mention)


def _has_separate_promise(mention: AmountInContext) -> bool:
    """Return whether the text is like "Sofas from $499, free delivery", not "From $50, free…"."""
    language, clause = mention.language, _CLAUSE_END_PATTERN.split(mention.nearby)[0]
    names_product = any(map(str.isalpha, vocab_pattern(language, "stop_words").sub("", clause)))
    is_later = has_promise(mention.nearby, language) and not has_promise(clause, language)
    return bool(language) and names_product and is_later
