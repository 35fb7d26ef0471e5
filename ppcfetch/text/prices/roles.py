"""Classify an amount in an ad as a price, a discount or a spending threshold.

$50 is a price in "Tents from $50", a discount in "Save $50", and a threshold in "Free delivery from
$50". In "Win $50" it is no part of an offer, and has no role at all.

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
_WORD_BEFORE = rf"{_WORD_START}[^\s|]+\s+"
_PERCENTAGE = rf"{_WORD_START}[^\s|]*%\s*"
_WORD_AFTER = r"[^\s|,.:!–-]+\s*"  # Punctuation ends the words that belong to the percentage.
_NEAR_PERCENT_PATTERN = re.compile(
    f"(?:{_WORD_BEFORE}){{0,5}}{_PERCENTAGE}(?:{_WORD_AFTER}){{0,2}}"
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
        for name, match in named_matches(self.language, part, self.nearby):
            if "#" in match[0] or "%" in match[0]:
                return name
        return ""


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
        if mention.find("price_from") and mention.find("free"):  # Free delivery from $50
            return AmountRole.THRESHOLD
        return AmountRole.UNKNOWN
    if _is_round_sum_in_sentence(mention):  # We helped our clients get $40,000
        return None
    if _is_beside_product(mention):  # Tents $49
        return AmountRole.PRICE
    return AmountRole.UNKNOWN


def _role_of_percentage(mention: AmountInContext) -> AmountRole | None:
    if _is_percent_discount(mention) and not mention.find("no_offer"):  # 20% off
        return AmountRole.DISCOUNT
    is_fee = mention.find("fee") and mention.amount.value <= _MAX_FEE_PERCENT  # 1.5% fee
    if is_fee and not mention.find("earned_fee"):
        return AmountRole.PRICE
    return None


def _is_beside_product(mention: AmountInContext) -> bool:
    """Return whether the text is like "Tents $40", not "See what $40 can do for a family"."""
    words = [word for word in mention.nearby.split() if _has_letters(word)]
    if not words:
        return mention.has_product_phrase
    if not mention.language:
        return False

    is_round = _has_few_digits(mention.amount) and mention.amount.value % 5 == 0
    is_in_mid_clause = not _SUM_AT_CLAUSE_EDGE_PATTERN.search(mention.nearby)
    if is_round and is_in_mid_clause and len(words) > _MAX_NAME_WORDS:
        # A round sum in the middle of a sentence needs words that say that it buys something.
        return bool(mention.find("sold_for"))
    return True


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
    """Return whether a sum is a loan, a limit or other money that is not the price."""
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
    return not _has_letters(remainder)


def _is_large(mention: AmountInContext) -> bool:
    """Return whether an amount is large for its currency, by the table in its language's file."""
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
    unit = mention.matching_entry("units")
    if unit and unit != "hour":  # By the hour, it may be a wage.
        return True

    # An unknown language may share a word such as "od" or "da" with a known one. So only the
    # words that are listed for unsupported languages, and English, can mark its prices.
    marker_language = mention.language or OTHER_LANGUAGES

    # "Only $49" is a price, unless something free is promised before it.
    if marker := vocab_pattern(marker_language, "price").search(mention.nearby):
        text_before = mention.nearby[: marker.start()]
        return not vocab_pattern(mention.language, "free").search(text_before)

    # "From $49" and "$49 a month" are prices, unless they may be the condition of a promise.
    for part in ("price_from", "per"):
        if vocab_pattern(marker_language, part).search(mention.nearby):
            return not mention.promises_benefit or _has_separate_promise(mention)
    return False


def _has_separate_promise(mention: AmountInContext) -> bool:
    """Return whether the text is like "Sofas from $499, free delivery", not "From $50, free…"."""
    language = mention.language
    if not language:
        return False
    clause_with_sum = _CLAUSE_END_PATTERN.split(mention.nearby)[0]
    product_name = vocab_pattern(language, "stop_words").sub("", clause_with_sum)
    if not _has_letters(product_name):
        return False
    return has_promise(mention.nearby, language) and not has_promise(clause_with_sum, language)


def _has_letters(text: str) -> bool:
    return any(map(str.isalpha, text))
