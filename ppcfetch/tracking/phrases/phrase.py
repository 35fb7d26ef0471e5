"""A phrase of an advertiser, and the search keys by which similar phrases are found.

A large domain has too many phrases to load for each new ad. Every phrase is therefore stored with
its search keys, and only the latest phrases with the same keys are compared with a new one.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property

from ppcfetch.text.prices.terms import AmountRole, OfferKind, Terms
from ppcfetch.tracking.phrases.keys import (
    digits_of,
    key_of,
    may_be_stop_words,
    outline_of,
    sale_name,
    shape_of,
    telling_words,
    without_amounts,
    words_of,
)
from ppcfetch.tracking.phrases.moves import MANY
from ppcfetch.tracking.phrases.splitting import Place, is_cut
from ppcfetch.words import MAX_NAME_LENGTH, plain

HIDDEN = "[…]"
"""Stands for a name that was hidden."""
JOINT = " - "
"""Stands between the phrases of a quotation."""
GAP = " … "
"""Stands for the middle of a long quotation."""
LONG = 12
"""Letters of a cut phrase from which on its whole text is no news."""
BEGINNINGS = (LONG, 7, 3)
"""By so many first letters the whole text of a cut phrase is looked for."""
_USUAL_SENTENCES = 4


@dataclass(frozen=True)
class Phrase:
    """A text that an advertiser has shown in one place of its ads."""

    id: int
    topic: int
    advertiser_id: str
    text: str
    place: Place
    is_exact: bool
    terms: Terms | None = None
    is_variant: bool = False
    """Whether the phrase makes a known offer in other words."""
    name: "Phrase | None" = None
    """What is quoted with an offer: the whole headline, and perhaps one further phrase."""
    former_topics: tuple[int, ...] = ()
    """Its topics and families under earlier rules. Unticked rows of reports are named by these."""
    language: str = ""
    """The code of the language of its first ad, or "" if that is not known."""

    def __hash__(self) -> int:
        return hash((self.id, self.text))

    @property
    def quote(self) -> str:
        """The text to show: the whole headline, and the phrase if it stands elsewhere."""
        if self.name is None:
            return self.text
        if self.place is Place.HEADLINE and self.text in self.headline:
            return self.name.quote
        return f"{self.name.quote}{JOINT}{self.text}"

    @property
    def excerpt(self) -> str:
        """The quotation as people get it. A long one loses its middle rather than its amount."""
        whole, half = plain(self.quote, len(self.quote)), MAX_NAME_LENGTH // 2
        amounts = [plain(one.amount.written) for one in self.terms.amounts] if self.terms else []
        end = min((whole.rfind(one) + len(one) for one in amounts), default=0)
        if len(whole) > MAX_NAME_LENGTH and end >= MAX_NAME_LENGTH:
            start = min(end - half // 2, len(whole) - half + len(GAP))
            head = re.sub(r"\s\S{0,20}$|[\d.,]+$", "", whole[:half])
            whole = head + GAP + re.sub(r"^\S{0,20}\s|^[\d.,]+", "", whole[start:])
        return plain(whole)

    @property
    def headline(self) -> str:
        """The whole headline of its ad, or else its own text."""
        return self.name.headline if self.name else self.text

    @cached_property
    def own_words(self) -> str:
        """An offer without its amounts. A bare one, such as "From £49", has its whole quotation."""
        parts = [self.text]
        if self.name and self.name.place is not Place.HEADLINE and self.needs_label:
            is_in_list = self.place is Place.TITLE or not self.is_bare
            parts = [self.name.text, self.text] if is_in_list else self.quote.split(JOINT)
        elif self.is_bare and self.name:
            parts = self.headline.split(JOINT) + ([] if self.place is Place.HEADLINE else parts)
        blanked = (without_amounts(one, self.terms).rstrip("!") for one in parts)
        return JOINT.join(sorted(blanked, key=key_of))

    @property
    def subject(self) -> frozenset[str]:
        """The keys of `own_words` without stop words: "tent" for "Tents - From $80"."""
        return telling_words(self.own_words, self.language) if self.terms else frozenset()

    @cached_property
    def words(self) -> frozenset[str]:
        """The keys of the words in `text`, without amounts and stop words."""
        text = without_amounts(self.text, self.terms)
        words = telling_words(text, self.language)
        is_unsure = self.terms and not self.is_exact and len(words) == 1
        return frozenset() if is_unsure and may_be_stop_words(text, self.language) else words

    @property
    def shape(self) -> str:
        """The key of the whole quotation without amounts and deadlines."""
        return (self.name.shape if self.name else "") + self.own_shape

    @cached_property
    def own_shape(self) -> str:
        """The key of `text` without amounts and deadlines."""
        return shape_of(self.text, self.terms)

    @property
    def is_for_a_thing(self) -> bool:
        """Whether this is a price or a discount, and no perk."""
        terms = self.terms
        if terms is None or terms.kind not in {OfferKind.AMOUNT, OfferKind.BUNDLE}:
            return False
        return not terms.of_role(AmountRole.THRESHOLD)

    @property
    def is_bare(self) -> bool:
        """Whether this is a price or a discount with only stop words, such as "From £49"."""
        return self.is_for_a_thing and not self.words

    @property
    def needs_label(self) -> bool:
        """Whether this offer belongs to the phrase before it, as "£20" does in "Adults. £20."."""
        if self.place is Place.DESCRIPTION:
            return not self.own_shape or (not self.is_offer and len(self.words) <= MANY)
        return self.place is Place.TITLE and self.is_bare

    @property
    def is_offer(self) -> bool:
        """Whether the phrase offers something. "5% Deposit" has an amount, but is no offer."""
        terms = self.terms
        return terms is not None and {one.role for one in terms.amounts} != {AmountRole.UNKNOWN}

    @property
    def is_sale(self) -> bool:
        """Whether it announces a sale without an amount."""
        return self.terms is not None and self.terms.kind is OfferKind.SALE

    @property
    def says_was(self) -> bool:
        """Whether it has one price, and says that this was higher before."""
        terms = self.terms
        if not (terms and terms.former and terms.says_was):
            return False
        prices = terms.of_role(AmountRole.PRICE)
        return len(prices) == 1 and prices[0].value < terms.former.value


def terms_of(phrase: Phrase) -> Terms:
    """Return the terms of a phrase that is known to have some."""
    if phrase.terms is None:
        raise ValueError("the phrase is no offer")
    return phrase.terms


def has_long_description(ad: Iterable[Phrase]) -> bool:
    """Return whether an ad has so many sentences that each may be about something else."""
    return sum(one.place is Place.DESCRIPTION for one in ad) > _USUAL_SENTENCES


def offer_key(phrase: Phrase) -> str:
    """Return what identifies an offer: its terms in any words, or the name of a sale."""
    name = sale_name(phrase.text, phrase.language) if phrase.is_sale else ""
    return f"{terms_key(phrase.terms)} {name}"


def text_key(phrase: Phrase) -> str:
    """Return the search key that only this very phrase has."""
    name = phrase.name.quote if phrase.name else ""
    return f"text {phrase.advertiser_id} {phrase.place} {phrase.text}\n{name}"


def terms_key(terms: Terms | None) -> str:
    """Return the search key of all ways to write the same terms."""
    return f"terms {terms.kind} {terms.detail} {amounts_key(terms)}" if terms else "no terms"


def amounts_key(terms: Terms) -> str:
    """Return the search key of the same amounts, for whichever period."""
    amounts = (
        (one.role, one.amount.value.normalize(), one.amount.currency) for one in terms.amounts
    )
    return " ".join(
        ["amounts", *sorted({f"{role}:{value:f}{unit}" for role, value, unit in amounts})]
    )


def outline_key(phrase: Phrase) -> str:
    """Return the search key that "Best CRM 2026" shares with "Best CRM 2027"."""
    return f"outline {outline_of(phrase.text, phrase.terms)} {terms_key(phrase.terms)}"


def end_keys(phrase: Phrase) -> list[str]:
    """Return two search keys, of which one misread letter leaves at least one as it is."""
    digits, key = digits_of(phrase.text, phrase.terms), key_of(phrase.text)
    return [f"start {digits} {key[:3]}", f"end {digits} {key[-3:]}"]


def numberless_key(phrase: Phrase) -> str:
    """Return the search key of an advertiser's phrases that differ only in their numbers."""
    words = words_of("".join(one for one in phrase.text if not one.isdecimal()))
    return f"{phrase.advertiser_id} words {' '.join(words)}"


def comparison_keys(phrase: Phrase) -> list[str]:
    """Return the search keys that a message shares with those that it may replace or repeat."""
    words = words_of(phrase.text)
    frames = [f"first words {words[:2]}", f"last words {words[-2:]}"]
    return [] if phrase.terms else [numberless_key(phrase), *frames]


def word_keys(phrase: Phrase) -> list[str]:
    """Return a search key for each word that says what a phrase is about."""
    return [f"word {word}" for word in sorted(phrase.words)]


def search_keys(phrase: Phrase) -> set[str]:
    """Return all search keys under which a phrase is found."""
    if phrase.name or (phrase.place is Place.HEADLINE and JOINT in phrase.text):
        return {text_key(phrase)}
    keys = {text_key(phrase), *comparison_keys(phrase)}
    if phrase.terms:
        keys.add(offer_key(phrase))
    key = key_of(phrase.text)
    keys |= {f"key {key}", outline_key(phrase), *end_keys(phrase), *word_keys(phrase)}
    keys |= {f"begins {key[:length]}" for length in BEGINNINGS}
    if HIDDEN in phrase.text:
        keys.add(HIDDEN)
    elif is_cut(phrase.text) and len(key) >= LONG:
        keys.add(f"cut {key[:LONG]}")
    return keys
