"""Parse what a phrase of an ad offers: its *terms*.

Terms are amounts with their roles ("Tents From $80" has a price of $80), a bundle, a free trial, a
perk or a sale. `ad_copy` compares them to detect price changes, and `roles` classifies each amount.

`vocab_pattern(language, "trial")` matches the expressions listed under "trial" in that language's
file in `ppcfetch.text.languages`, and in the English file. It searches normalised text: lower case,
without accents.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from decimal import Decimal
from enum import StrEnum
from itertools import zip_longest

from ppcfetch.text.languages import language_of
from ppcfetch.text.languages.loader import (
    lower_unaccented,
    named_matches,
    vocab_pattern,
    vocab_table,
)
from ppcfetch.text.prices.amounts import PERCENT, Amount, find_amounts
from ppcfetch.text.prices.roles import AmountInContext, AmountRole, has_promise, role_of

_CONTEXT_CHARS = 40
"""This many characters on each side of an amount are used to classify it."""
_MAX_PERK_GAP = 24
"""At most this many characters may separate "free" from the thing that is free."""
_MAX_BUNDLE_RATIO = 3
"""A bundle is implausible if the buyer gets over this many times what is paid for."""
_PERIOD_DAYS = {"day": 1, "week": 7, "month": 30, "year": 365}
_UNNAMED_PERK = "other"
"""The entry of the vocabulary's "perks" for anything free that has no entry of its own."""
_MARKER_PATTERN = re.compile("[#%¤]")
"""Matches the signs that stand for amounts in the text near an amount; see `_nearby_text`."""
_GROUPED_INTEGER = r"[1-9]\d{0,2}(?:[, ]\d{3}){1,3}"  # 1,500 or 1 500
_PLAIN_INTEGER = r"[1-9]\d{1,6}"  # 1500
_INTEGER_PATTERN = re.compile(rf"(?<![\d.,])(?:{_GROUPED_INTEGER}|{_PLAIN_INTEGER})(?![.,]?\d)")
"""Matches a whole number of at least two digits that is not part of a decimal."""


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
    """What tells offers of one kind apart, or "". Its meaning depends on `kind`:

    - AMOUNT: the period or unit of a price (`month`), or else `finance` or `deposit`;
    - TRIAL: its length in days (`30`);
    - BUNDLE: the items received and paid for (`3/2`), or a part of the price (`half`);
    - PERK: its name in the vocabulary (`setup`).
    """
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
    normalised = _normalise(text, language)
    perk_named_free = _find_perk(normalised, language)
    mentions = _find_mentions(
        text, normalised, language, has_perk=bool(perk_named_free), is_named=is_named
    )
    mentions = [replace(mention, ad=context) for mention in mentions]

    # A zero, as in "0% Finance", is a perk and no amount.
    amount_mentions = []
    perk_priced_zero = ""
    for mention in mentions:
        if perk := _perk_of_zero(mention):
            perk_priced_zero = perk_priced_zero or perk
        else:
            amount_mentions.append(mention)

    # The first kind of offer that fits wins.
    if terms := _amount_terms(amount_mentions):
        return terms
    if bundle := _parse_bundle(normalised, language):
        return Terms(OfferKind.BUNDLE, detail=bundle, language=language)
    if vocab_pattern(language, "trial").search(normalised):
        return Terms(OfferKind.TRIAL, detail=_trial_days(normalised, language), language=language)
    # A perk is like "No Money Down", "Free Delivery" or "$0 Visit", in that order of preference.
    perk = _payment_perk(text, language) or perk_named_free or perk_priced_zero
    if perk:
        return Terms(OfferKind.PERK, detail=perk, language=language)
    if vocab_pattern(language, "sale").search(normalised) and not _is_vague(normalised, language):
        return Terms(OfferKind.SALE, language=language)
    return None


def changed_terms(old: Terms, new: Terms) -> list[tuple[OfferTerm, OfferTerm]]:
    """Return (old, new) amounts of equal role and currency but different value, prices first."""
    changes = []
    for role in AmountRole:
        for before, after in zip(old.of_role(role), new.of_role(role), strict=False):
            if before.currency == after.currency and before.value != after.value:
                changes.append((OfferTerm(role, before), OfferTerm(role, after)))
    return changes


def _normalise(text: str, language: str) -> str:
    """Normalise a text and blank out misleading expressions with "_", keeping all its indexes."""
    ignored = vocab_pattern(language, "ignored")
    return ignored.sub(lambda match: "_" * len(match[0]), lower_unaccented(text))


def _find_mentions(
    text: str, normalised: str, language: str, *, has_perk: bool, is_named: bool
) -> list[AmountInContext]:
    amounts = []
    for amount in find_amounts(text):
        means_free = has_perk and amount.value == 0  # $0 delivery
        is_blanked_out = not normalised[amount.start : amount.end].strip("_")
        if not means_free and not is_blanked_out:
            amounts.append(amount)
    has_money = any(amount.unit != PERCENT for amount in amounts)
    if language and not has_money:
        amounts.extend(_unitless_prices(text, normalised, language))
        amounts.sort(key=lambda amount: amount.start)
    if not amounts:
        return []
    nearby_texts = [_nearby_text(normalised, amount, amounts) for amount in amounts]
    # The vocabulary counts "$0" as a word for "free", which must not qualify the $0 itself.
    without_zeros = normalised.replace("0", "_")
    promises_benefit = (
        has_perk
        or has_promise(without_zeros, language)
        or any(vocab_pattern(language, "discount").search(nearby) for nearby in nearby_texts)
    )
    return [
        AmountInContext(amount, nearby, language, promises_benefit, is_named)
        for amount, nearby in zip(amounts, nearby_texts, strict=True)
    ]


def _nearby_text(normalised: str, target: Amount, amounts: Sequence[Amount]) -> str:
    """Return the text near `target`, with `#` or `%` for that amount and `¤` for the others.

    For $60 in "was $80, now $60", the result is "was ¤, now #".
    """
    target_marker = "%" if target.unit == PERCENT else "#"
    position = max(0, target.start - _CONTEXT_CHARS)
    end = target.end + _CONTEXT_CHARS
    nearby = ""
    for amount in amounts:
        if amount.end > position and amount.start < end:
            nearby += _MARKER_PATTERN.sub(" ", normalised[position : amount.start])
            nearby += target_marker if amount is target else "¤"
            position = amount.end
    return nearby + _MARKER_PATTERN.sub(" ", normalised[position:end])


def _unitless_prices(text: str, normalised: str, language: str) -> Iterator[Amount]:
    for match in _INTEGER_PATTERN.finditer(text):
        amount = Amount(match[0], Decimal(re.sub("[, ]", "", match[0])), "", *match.span())
        is_percentage = normalised[amount.end :].lstrip().startswith(PERCENT)
        nearby = _nearby_text(normalised, amount, [amount])
        if not is_percentage and vocab_pattern(language, "bare_price").search(nearby):
            yield amount


def _amount_terms(mentions: Sequence[AmountInContext]) -> Terms | None:
    terms = []
    former = None
    detail = ""
    for mention, following in zip_longest(mentions, mentions[1:]):
        if _is_former_price(mention, following):
            former = mention.amount
        elif role := role_of(mention):
            terms.append(OfferTerm(role, mention.amount))
            if role is AmountRole.PRICE:
                detail = _period_or_unit(mention, previous=detail)
    if not terms:
        return None
    roles = {term.role for term in terms}
    language = mentions[0].language
    if roles == {AmountRole.THRESHOLD} and language and not mentions[0].promises_benefit:
        return None  # A minimum order that earns nothing.
    if roles == {AmountRole.UNKNOWN}:
        detail = _kind_of_payment(mentions)
    return Terms(
        OfferKind.AMOUNT,
        amounts=tuple(terms),
        detail=detail,
        former=former,
        is_up_to=any(mention.find("up_to") or mention.find("ceiling") for mention in mentions),
        language=language,
        says_was=any(mention.amount is former and mention.find("was") for mention in mentions),
    )


def _kind_of_payment(mentions: Iterable[AmountInContext]) -> str:
    """Return `deposit` for "5% Deposit", `finance` for "6.9% APR", or ""."""
    for mention in mentions:
        if kind := mention.matching_entry("payment"):
            return kind
    return ""


def _period_or_unit(price: AmountInContext, *, previous: str) -> str:
    """Return a price's period ("month"), else the `previous` price's detail, else its unit."""
    if per := price.find("per"):
        return _parse_period(per[0], price.language)
    return previous or price.matching_entry("units")


def _perk_of_zero(mention: AmountInContext) -> str:
    """Return the perk that a zero stands for, as in "0% Finance" or "$0 Visit", or ""."""
    if mention.amount.value:
        return ""
    if kind_of_payment := mention.matching_entry("payment"):
        return kind_of_payment
    if role_of(mention) is AmountRole.PRICE:
        return _UNNAMED_PERK
    return ""


def _payment_perk(text: str, language: str) -> str:
    """Return `finance` for "Interest-Free Credit", `deposit` for "No Money Down", or ""."""
    for name, _match in named_matches(language, "free_payment", lower_unaccented(text)):
        return name
    return ""


def _is_vague(normalised: str, language: str) -> bool:
    """Return whether a phrase says that there is an offer and no more, as "Special Offer!" does."""
    remainder, vague_count = vocab_pattern(language, "vague_offers").subn(" ", normalised)
    if vague_count == 0 or vocab_pattern(language, "sale").search(remainder):
        return False
    without_stop_words = vocab_pattern(language, "stop_words").sub("", remainder)
    return not any(char.isalpha() for char in without_stop_words)


def _is_former_price(mention: AmountInContext, following: AmountInContext | None) -> bool:
    """Return whether an amount is an earlier price, as in "Was $80"."""
    # "was" has the words for the shop's own earlier price. "former" also covers list prices.
    match = mention.find("was") or mention.find("former")
    if match is None:
        return False
    ends_with_next_amount = match[0].endswith("¤")
    if not ends_with_next_amount:
        return True
    # Words like those of "$80, now $60" only mark a former price if the next one is lower.
    return (
        following is not None
        and following.amount.currency == mention.amount.currency
        and following.amount.value < mention.amount.value
        and role_of(following) in {AmountRole.PRICE, AmountRole.UNKNOWN}
    )


def _parse_bundle(normalised: str, language: str) -> str:
    """Return "3/2" for "3 for 2" or "Buy 2, Get 1", "half" or a fraction of the price, or ""."""
    if match := vocab_pattern(language, "pay_for").search(normalised):
        counts = _parse_numbers(match[0], language)[:2]
        received = max(counts, default=2)
        paid = received - 1  # By default, one item is free.
        if len(counts) > 1:
            paid = min(counts)
        if paid < received <= _MAX_BUNDLE_RATIO * paid:
            return f"{received}/{paid}"
    if match := vocab_pattern(language, "get_more").search(normalised):
        # A number that is left out means one.
        paid, free, *_rest = [*_parse_numbers(match[0], language), 1, 1]
        return f"{paid + free}/{paid}"
    if match := vocab_pattern(language, "part_price").search(normalised):
        if match.group()[0].isnumeric():  # A fraction, such as "1/3".
            return match[0].replace(" ", "")
        return "half"
    return ""


def _trial_days(normalised: str, language: str) -> str:
    """Return for how many days a trial runs, or "" if the phrase does not say."""
    length = vocab_pattern(language, "length").search(normalised)
    if length is None:
        return ""
    numbers = _parse_numbers(length[0], language)
    period_count = numbers[0] if numbers else 1
    return str(period_count * _PERIOD_DAYS.get(_parse_period(length[0], language), 1))


def _parse_period(normalised: str, language: str) -> str:
    """Return the last period in a text, such as "month", or "". A tie goes to the longer match."""
    matches = list(named_matches(language, "periods", normalised))
    if not matches:
        return ""
    name, _match = max(matches, key=lambda pair: (pair[1].end(), len(pair[1].group())))
    return name


def _parse_numbers(normalised: str, language: str) -> list[int]:
    """Return the numbers in a text, in digits or in words. Digits after the fourth are dropped."""
    numerals = vocab_table(language, "numerals")
    numbers = []
    for word in vocab_pattern(language, "number").findall(normalised):
        if word.isdecimal():
            numbers.append(int(word[:4]))
        else:
            numbers.append(numerals[word])
    return numbers


def _find_perk(normalised: str, language: str) -> str:
    """Return the name of the perk nearest to a word such as "free", or ""."""
    free = vocab_pattern(language, "free").search(normalised)
    if free is None:
        return ""
    perk = _nearest_perk(free, named_matches(language, "perks", normalised))
    if perk == _UNNAMED_PERK:
        return _nearest_perk(free, named_matches(language, "amenities", normalised)) or perk
    return perk


def _nearest_perk(free: re.Match[str], matches: Iterable[tuple[str, re.Match[str]]]) -> str:
    """Return the name of the match nearest to `free`, preferring any to `_UNNAMED_PERK`."""
    ranked = []
    for name, match in matches:
        gap = max(match.start() - free.end(), free.start() - match.end(), 0)
        if gap <= _MAX_PERK_GAP:
            ranked.append((name == _UNNAMED_PERK, gap, name))
    if not ranked:
        return ""
    _is_unnamed, _gap, nearest = min(ranked)
    return nearest
