"""Parse what a phrase of an ad offers: its *terms*.

Terms are amounts with their roles ("Tents From $80" has a price of $80), a bundle, a free trial, a
perk or a sale. `ad_copy` compares them to detect price changes. The vocabulary, in named
lists such as "trial", is in `ppcfetch.text.languages`; `roles` classifies each amount.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from decimal import Decimal
from enum import StrEnum

from ppcfetch.text.languages import language_of
from ppcfetch.text.languages.loader import (
    lower_unaccented,
    named_matches,
    vocab_pattern,
    vocab_table,
)
from ppcfetch.text.prices.amounts import PERCENT, Amount, find_amounts
from ppcfetch.text.prices.roles import AmountInContext, AmountRole, is_promise, role_of

_CONTEXT_CHARS = 40
"""This many characters on each side of an amount are used to classify it."""
_MAX_PERK_GAP = 24
"""At most this many characters may separate "free" from the thing that is free."""
_PERIOD_DAYS = {"day": 1, "week": 7, "month": 30, "year": 365}
_MARKER_PATTERN = re.compile("[#%¤]")
_INTEGER_PATTERN = re.compile(
    r"(?<![\d.,])(?:[1-9]\d{0,2}(?:[, ]\d{3}){1,3}|[1-9]\d{1,6})(?![.,]?\d)"
)


class OfferKind(StrEnum):
    """What an offer consists of."""

    AMOUNT = "amount"
    SALE = "sale"
    TRIAL = "trial"
    BUNDLE = "bundle"
    """Such as "3 for 2" or "half price"."""
    PERK = "perk"
    """Something free that comes with a purchase, such as delivery or a gift."""


@dataclass(frozen=True, slots=True)
class OfferTerm:
    """One amount of an offer, with its role."""

    role: AmountRole
    amount: Amount


@dataclass(frozen=True, slots=True)
class Terms:
    """All that one phrase offers."""

    kind: OfferKind
    amounts: tuple[OfferTerm, ...] = ()
    detail: str = ""
    """A price's period or unit, `finance` or `deposit`, a trial's days, `3/2`, or a perk's name."""
    former: Amount | None = None
    """An earlier price or list price stated in the phrase, as in "Was $80, Now $60"."""
    is_up_to: bool = False
    """Whether an amount is an upper limit, as in "Up to 50% Off"."""
    language: str = ""
    """The code of the language in which the phrase was read, or "" if it is not known."""
    says_was: bool = False
    """Whether `former` is the shop's own earlier price ("Was $80"), not a list price."""

    @property
    def signature(self) -> tuple[object, ...]:
        """A key that is equal for the same terms, however they are worded."""
        amounts = ((term.role, term.amount.value, term.amount.currency) for term in self.amounts)
        return self.kind, self.detail, frozenset(amounts)

    def of_role(self, role: AmountRole) -> list[Amount]:
        """Return the amounts with a role, in the order of the text."""
        return [term.amount for term in self.amounts if term.role is role]


def read_terms(text: str, *, context: str = "", is_named: bool = True) -> Terms | None:
    """Parse the terms of a phrase, or return None if it offers nothing.

    `context` is the ad's full text, which shows the language and whether the ad is for a job or a
    prize. `is_named` says that a neighbouring phrase names a product, so a lone amount is a price.
    """
    language = language_of(text, context)
    # Blank out misleading expressions with "_", so that all indexes stay those of `text`.
    words = vocab_pattern(language, "ignored").sub(
        lambda match: "_" * len(match[0]), lower_unaccented(text)
    )
    perk = _find_perk(words, language)
    mentions = _find_mentions(text, words, language, has_perk=bool(perk), is_named=is_named)
    mentions = [replace(mention, ad=context) for mention in mentions]
    # The first kind of offer that fits wins: amounts, a bundle, a trial, a perk, and then a sale.
    if terms := _amount_terms([mention for mention in mentions if not _perk_of_zero(mention)]):
        return terms
    perk = _payment_perk(lower_unaccented(text), language) or perk
    perk = perk or next(filter(None, map(_perk_of_zero, mentions)), "")
    if bundle := _parse_bundle(words, language):
        return Terms(OfferKind.BUNDLE, detail=bundle, language=language)
    if vocab_pattern(language, "trial").search(words):
        return Terms(OfferKind.TRIAL, detail=_trial_days(words, language), language=language)
    if perk:
        return Terms(OfferKind.PERK, detail=perk, language=language)
    is_sale = vocab_pattern(language, "sale").search(words) and not _is_vague(words, language)
    return Terms(OfferKind.SALE, language=language) if is_sale else None


def changed_terms(old: Terms, new: Terms) -> list[tuple[OfferTerm, OfferTerm]]:
    """Return (old, new) amounts of equal role and currency but different value, prices first."""
    return [
        (OfferTerm(role, before), OfferTerm(role, after))
        for role in AmountRole
        for before, after in zip(old.of_role(role), new.of_role(role), strict=False)
        if before.currency == after.currency and before.value != after.value
    ]


def _find_mentions(
    text: str, words: str, language: str, *, has_perk: bool, is_named: bool
) -> list[AmountInContext]:
    """Return each amount in `text` with its context. `words` is the normalised text."""
    # In "$0 delivery", the amount only means "free".
    amounts = [amount for amount in find_amounts(text) if amount.value or not has_perk]
    amounts = [amount for amount in amounts if words[amount.start : amount.end].strip("_")]
    if language and all(amount.unit == PERCENT for amount in amounts):
        amounts = sorted(
            [*amounts, *_unitless_prices(text, words, language)], key=lambda amount: amount.start
        )
    if not amounts:
        return []
    contexts = [_nearby_text(words, amount, amounts) for amount in amounts]
    promises = has_perk or is_promise(words.replace("0", "_"), language)
    promises = promises or any(map(vocab_pattern(language, "discount").search, contexts))
    return [
        AmountInContext(*pair, language, promises, is_named)
        for pair in zip(amounts, contexts, strict=True)
    ]


def _nearby_text(words: str, amount: Amount, amounts: Sequence[Amount]) -> str:
    """Return the text near an amount, with `#` or `%` for that amount and `¤` for the others."""
    start, end, parts = max(0, amount.start - _CONTEXT_CHARS), amount.end + _CONTEXT_CHARS, []
    for nearby in (nearby for nearby in amounts if nearby.end > start and nearby.start < end):
        marker = "¤" if nearby is not amount else "%" if nearby.unit == PERCENT else "#"
        parts += [_MARKER_PATTERN.sub(" ", words[start : nearby.start]), marker]
        start = nearby.end
    return "".join([*parts, _MARKER_PATTERN.sub(" ", words[start:end])])


def _unitless_prices(text: str, words: str, language: str) -> Iterator[Amount]:
    """Yield the numbers that have no currency, but that the nearby words mark as money."""
    for match in _INTEGER_PATTERN.finditer(text):
        amount = Amount(match[0], Decimal(re.sub("[, ]", "", match[0])), "", *match.span())
        is_percentage = words[amount.end :].lstrip().startswith(PERCENT)
        around = _nearby_text(words, amount, [amount])
        if not is_percentage and vocab_pattern(language, "bare_price").search(around):
            yield amount


def _amount_terms(mentions: Sequence[AmountInContext]) -> Terms | None:
    """Build terms from a phrase's amounts, or return None if the amounts offer nothing."""
    amounts, former, period = [], None, ""
    for index, mention in enumerate(mentions):
        if _is_former_price(mention, mentions[index + 1 : index + 2]):
            former = mention.amount
        elif role := role_of(mention):
            amounts.append(OfferTerm(role, mention.amount))
            if role is AmountRole.PRICE and (per := mention.says("per")):
                period = _parse_period(per[0], mention.language)
            elif role is AmountRole.PRICE:
                period = period or mention.named_by("units")
    if not amounts:
        return None
    roles, first = {term.role for term in amounts}, mentions[0]
    if roles == {AmountRole.THRESHOLD} and first.language and not first.is_promise:
        return None  # A minimum order that earns nothing.
    if roles == {AmountRole.UNKNOWN}:
        period = next(filter(None, (mention.named_by("payment") for mention in mentions)), "")
    is_up_to = any(mention.says("up_to") or mention.says("ceiling") for mention in mentions)
    says_was = any(mention.amount is former and mention.says("was") for mention in mentions)
    return Terms(
        OfferKind.AMOUNT, tuple(amounts), period, former, is_up_to, first.language, says_was
    )


def _perk_of_zero(mention: AmountInContext) -> str:
    """Return the perk that a zero stands for, as in "0% Finance" or "$0 Visit", or ""."""
    if mention.amount.value:
        return ""
    return mention.named_by("payment") or ("other" if role_of(mention) is AmountRole.PRICE else "")


def _payment_perk(text: str, language: str) -> str:
    """Return `finance` for "Interest-Free Credit", `deposit` for "No Money Down", or ""."""
    return next((name for name, _words in named_matches(language, "free_payment", text)), "")


def _is_vague(words: str, language: str) -> bool:
    """Return whether a phrase says that there is an offer and no more, as "Special Offer!" does."""
    remainder, match_count = vocab_pattern(language, "vague_offers").subn(" ", words)
    is_sale = vocab_pattern(language, "sale").search(remainder)
    remainder = vocab_pattern(language, "stop_words").sub("", remainder)
    return bool(match_count) and not is_sale and not any(map(str.isalpha, remainder))


def _is_former_price(mention: AmountInContext, following: Sequence[AmountInContext]) -> bool:
    """Return whether an amount is an earlier price, as in "Was $80".

    If the matching words include the next amount (marked `¤`), that must be a lower price.
    """
    amount, match = mention.amount, mention.says("was") or mention.says("former")
    if not match or not match[0].endswith("¤"):
        return bool(match)
    return any(
        later.amount.currency == amount.currency
        and later.amount.value < amount.value
        and role_of(later) in {AmountRole.PRICE, AmountRole.UNKNOWN}
        for later in following
    )


def _parse_bundle(words: str, language: str) -> str:
    """Return "3/2" for "3 for 2" or "Buy 2, Get 1", "half" or a fraction of the price, or ""."""
    if match := vocab_pattern(language, "pay_for").search(words):
        counts = _parse_numbers(match[0], language)[:2] or [2]
        gets, pays = max(counts), min(counts) if counts[1:] else counts[0] - 1
        # Reject implausible bundles, in which the buyer gets over three times what is paid for.
        if pays < gets <= 3 * pays:
            return f"{gets}/{pays}"
    if match := vocab_pattern(language, "get_more").search(words):
        # A number that the text omits defaults to 1.
        paid, free, *_ = *_parse_numbers(match[0], language), 1, 1
        return f"{paid + free}/{paid}"
    if match := vocab_pattern(language, "part_price").search(words):
        return match[0].replace(" ", "") if match[0][0].isnumeric() else "half"
    return ""


def _trial_days(words: str, language: str) -> str:
    """Return for how many days a trial runs, or "" if the phrase does not say."""
    match = vocab_pattern(language, "length").search(words)
    if match is None:
        return ""
    count, *_ = *_parse_numbers(match[0], language), 1
    return str(count * _PERIOD_DAYS.get(_parse_period(match[0], language), 1))


def _parse_period(words: str, language: str) -> str:
    """Return the last period in a text, such as "month", or ""."""
    matches = named_matches(language, "periods", words)
    return max(matches, key=lambda pair: (pair[1].end(), len(pair[1][0])), default=("", None))[0]


def _parse_numbers(words: str, language: str) -> list[int]:
    numerals, numbers = (
        vocab_table(language, "numerals"),
        vocab_pattern(language, "number").findall(words),
    )
    return [int(number[:4]) if number.isdecimal() else numerals[number] for number in numbers]


def _find_perk(words: str, language: str) -> str:
    """Return the name of the perk nearest to a word such as "free", or ""."""
    free = vocab_pattern(language, "free").search(words)
    if free is None:
        return ""
    perk = _nearest_perk(free, named_matches(language, "perks", words))
    if perk == "other":
        return _nearest_perk(free, named_matches(language, "amenities", words)) or perk
    return perk


def _nearest_perk(free: re.Match[str], matches: Iterable[tuple[str, re.Match[str]]]) -> str:
    """Return the name of the match nearest to `free`, preferring any name to "other"."""
    near = [
        (name == "other", gap, name)
        for name, match in matches
        if (gap := max(match.start() - free.end(), free.start() - match.end(), 0)) <= _MAX_PERK_GAP
    ]
    return min(near)[-1] if near else ""
