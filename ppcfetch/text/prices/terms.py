"""What a phrase offers: amounts with their roles, a bundle, a free trial, a perk or a sale.

The words are in `ppcfetch.text.languages`, and the rule for the role of an amount is in `roles`.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from decimal import Decimal
from enum import StrEnum

from ppcfetch.text.languages import language_of
from ppcfetch.text.languages.loader import named_matches, pattern, plain, table
from ppcfetch.text.prices.amounts import PERCENT, Amount, find_amounts
from ppcfetch.text.prices.roles import AmountRole as AmountRole  # noqa: PLC0414 - offered here too
from ppcfetch.text.prices.roles import Mention, is_promise, role_of

_REACH = 40
"""Characters beside an amount that are looked at."""
_PERK_REACH = 24
"""Characters that may stand between "free" and what is free."""
_DAYS = {"day": 1, "week": 7, "month": 30, "year": 365}
_MARKS = re.compile("[#%¤]")
_BARE_NUMBER = re.compile(r"(?<![\d.,])(?:[1-9]\d{0,2}(?:[, ]\d{3}){1,3}|[1-9]\d{1,6})(?![.,]?\d)")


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
class Term:
    """An amount of an offer."""

    role: AmountRole
    amount: Amount


@dataclass(frozen=True, slots=True)
class Terms:
    """All that one phrase offers."""

    kind: OfferKind
    amounts: tuple[Term, ...] = ()
    detail: str = ""
    """A price's period or unit, `finance` or `deposit`, a trial's days, `3/2`, or a perk's name."""
    former: Amount | None = None
    """An earlier price that the phrase names itself."""
    is_up_to: bool = False
    language: str = ""
    """The code of the language in which the phrase was read, or "" if it is not known."""
    says_was: bool = False
    """Whether `former` is the shop's own earlier price ("Was $80"), and no list price."""

    @property
    def signature(self) -> tuple[object, ...]:
        """What is equal for all ways to write the same terms."""
        amounts = ((one.role, one.amount.value, one.amount.currency) for one in self.amounts)
        return self.kind, self.detail, frozenset(amounts)

    def of_role(self, role: AmountRole) -> list[Amount]:
        """Return the amounts with a role, in the order of the text."""
        return [one.amount for one in self.amounts if one.role is role]


def read_terms(text: str, *, context: str = "", is_named: bool = True) -> Terms | None:
    """Return what a phrase offers, or None if it is no offer.

    `context` is all words of its ad, which show the language, and whether the ad is for a job or a
    prize. `is_named` says whether a neighbouring piece names a thing, which makes a price of an
    amount that stands alone.
    """
    language = language_of(text, context)
    words = pattern(language, "ignored").sub(lambda found: "_" * len(found[0]), plain(text))
    perk = _perk_in(words, language)
    mentions = _mentions(text, words, language, has_perk=bool(perk), is_named=is_named)
    mentions = [replace(one, ad=context) for one in mentions]
    if terms := _with_amounts([one for one in mentions if not _perk_of_zero(one)]):
        return terms
    perk = _easier_payment(plain(text), language) or perk
    perk = perk or next(filter(None, map(_perk_of_zero, mentions)), "")
    if bundle := _bundle_in(words, language):
        return Terms(OfferKind.BUNDLE, detail=bundle, language=language)
    if pattern(language, "trial").search(words):
        return Terms(OfferKind.TRIAL, detail=_days_in(words, language), language=language)
    if perk:
        return Terms(OfferKind.PERK, detail=perk, language=language)
    is_sale = pattern(language, "sale").search(words) and not _is_vague(words, language)
    return Terms(OfferKind.SALE, language=language) if is_sale else None


def changed_terms(old: Terms, new: Terms) -> list[tuple[Term, Term]]:
    """Return the pairs of amounts with the same role and unit whose values differ, prices first."""
    return [
        (Term(role, before), Term(role, now))
        for role in AmountRole
        for before, now in zip(old.of_role(role), new.of_role(role), strict=False)
        if before.currency == now.currency and before.value != now.value
    ]


def _mentions(
    text: str, words: str, language: str, *, has_perk: bool, is_named: bool
) -> list[Mention]:
    # In "$0 delivery", the amount only means "free".
    found = [one for one in find_amounts(text) if one.value or not has_perk]
    found = [one for one in found if words[one.start : one.end].strip("_")]
    if language and all(one.unit == PERCENT for one in found):
        found = sorted([*found, *_bare_prices(text, words, language)], key=lambda one: one.start)
    if not found:
        return []
    views = [_around(words, one, found) for one in found]
    promises = has_perk or is_promise(words.replace("0", "_"), language)
    promises = promises or any(map(pattern(language, "discount").search, views))
    return [Mention(*one, language, promises, is_named) for one in zip(found, views, strict=True)]


def _around(words: str, amount: Amount, amounts: Sequence[Amount]) -> str:
    """Return the words near an amount, with the marks that the files of words use for amounts."""
    start, end, parts = max(0, amount.start - _REACH), amount.end + _REACH, []
    for one in (one for one in amounts if one.end > start and one.start < end):
        mark = "¤" if one is not amount else "%" if one.unit == PERCENT else "#"
        parts += [_MARKS.sub(" ", words[start : one.start]), mark]
        start = one.end
    return "".join([*parts, _MARKS.sub(" ", words[start:end])])


def _bare_prices(text: str, words: str, language: str) -> Iterator[Amount]:
    """Yield the numbers that words show to be money, although they have no currency."""
    for found in _BARE_NUMBER.finditer(text):
        amount = Amount(found[0], Decimal(re.sub("[, ]", "", found[0])), "", *found.span())
        is_percentage = words[amount.end :].lstrip().startswith(PERCENT)
        around = _around(words, amount, [amount])
        if not is_percentage and pattern(language, "bare_price").search(around):
            yield amount


def _with_amounts(mentions: Sequence[Mention]) -> Terms | None:
    amounts, former, period = [], None, ""
    for place, mention in enumerate(mentions):
        if _is_former(mention, mentions[place + 1 : place + 2]):
            former = mention.amount
        elif role := role_of(mention):
            amounts.append(Term(role, mention.amount))
            if role is AmountRole.PRICE and (per := mention.says("per")):
                period = _period_in(per[0], mention.language)
            elif role is AmountRole.PRICE:
                period = period or mention.named_by("units")
    if not amounts:
        return None
    roles, first = {one.role for one in amounts}, mentions[0]
    if roles == {AmountRole.THRESHOLD} and first.language and not first.is_promise:
        return None  # A minimum order that earns nothing.
    if roles == {AmountRole.UNKNOWN}:
        period = next(filter(None, (one.named_by("payment") for one in mentions)), "")
    is_up_to = any(one.says("up_to") or one.says("ceiling") for one in mentions)
    was = any(one.amount is former and one.says("was") for one in mentions)
    return Terms(OfferKind.AMOUNT, tuple(amounts), period, former, is_up_to, first.language, was)


def _perk_of_zero(mention: Mention) -> str:
    """Return the perk that a zero stands for, as in "0% Finance" or "$0 Visit", or ""."""
    if mention.amount.value:
        return ""
    return mention.named_by("payment") or ("other" if role_of(mention) is AmountRole.PRICE else "")


def _easier_payment(text: str, language: str) -> str:
    """Return `finance` for "Interest-Free Credit", `deposit` for "No Money Down", or ""."""
    return next((name for name, _words in named_matches(language, "free_payment", text)), "")


def _is_vague(words: str, language: str) -> bool:
    """Return whether a phrase says that there is an offer and no more, as "Special Offer!" does."""
    rest, found = pattern(language, "vague_offers").subn(" ", words)
    is_sale = pattern(language, "sale").search(rest)
    rest = pattern(language, "stop_words").sub("", rest)
    return bool(found) and not is_sale and not any(map(str.isalpha, rest))


def _is_former(mention: Mention, following: Sequence[Mention]) -> bool:
    """Return whether words call it an earlier price, or lead from it to a lower one."""
    amount, said = mention.amount, mention.says("was") or mention.says("former")
    if not said or not said[0].endswith("¤"):
        return bool(said)
    return any(
        one.amount.currency == amount.currency
        and one.amount.value < amount.value
        and role_of(one) in {AmountRole.PRICE, AmountRole.UNKNOWN}
        for one in following
    )


def _bundle_in(words: str, language: str) -> str:
    if found := pattern(language, "pay_for").search(words):
        counts = _numbers_in(found[0], language)[:2] or [2]
        gets, pays = max(counts), min(counts) if counts[1:] else counts[0] - 1
        if pays < gets <= 3 * pays:
            return f"{gets}/{pays}"
    if found := pattern(language, "get_more").search(words):
        paid, free, *_ = *_numbers_in(found[0], language), 1, 1
        return f"{paid + free}/{paid}"
    if found := pattern(language, "part_price").search(words):
        return found[0].replace(" ", "") if found[0][0].isnumeric() else "half"
    return ""


def _days_in(words: str, language: str) -> str:
    """Return for how many days a trial runs, or "" if the phrase does not say."""
    found = pattern(language, "length").search(words)
    if found is None:
        return ""
    count, *_ = *_numbers_in(found[0], language), 1
    return str(count * _DAYS.get(_period_in(found[0], language), 1))


def _period_in(words: str, language: str) -> str:
    found = named_matches(language, "periods", words)
    return max(found, key=lambda one: (one[1].end(), len(one[1][0])), default=("", None))[0]


def _numbers_in(words: str, language: str) -> list[int]:
    numerals, found = table(language, "numerals"), pattern(language, "number").findall(words)
    return [int(one[:4]) if one.isdecimal() else numerals[one] for one in found]


def _perk_in(words: str, language: str) -> str:
    """Return the name of the perk that stands nearest to a word such as "free", or ""."""
    free = pattern(language, "free").search(words)
    if free is None:
        return ""
    perk = _nearest_name(free, named_matches(language, "perks", words))
    if perk == "other":
        return _nearest_name(free, named_matches(language, "amenities", words)) or perk
    return perk


def _nearest_name(free: re.Match[str], matches: Iterable[tuple[str, re.Match[str]]]) -> str:
    near = [
        (name == "other", gap, name)
        for name, found in matches
        if (gap := max(found.start() - free.end(), free.start() - found.end(), 0)) <= _PERK_REACH
    ]
    return min(near)[-1] if near else ""
