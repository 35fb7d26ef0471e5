"""Define `Phrase` (a headline part, sentence or title of an ad), and its search keys.

A large domain has too many phrases to load for each new ad. Every phrase is therefore stored with
its search keys, and `Phrasebook` compares a new phrase only with the latest that share a key. Keys
are built from normalised text (see `keys`), so that they survive OCR errors.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property

from ppcfetch.ad_copy.copy_changes import MANY
from ppcfetch.ad_copy.keys import (
    content_words,
    digits_of,
    may_be_stop_words,
    ocr_key,
    ocr_word_keys,
    outline_of,
    sale_name,
    shape_of,
    without_amounts,
)
from ppcfetch.ad_copy.splitting import Place, ends_in_ellipsis
from ppcfetch.formatting import MAX_NAME_LENGTH, sanitise_text
from ppcfetch.text.prices.roles import AmountRole
from ppcfetch.text.prices.terms import OfferKind, Terms

HIDDEN_MARKER = "[…]"
"""Replaces a name that was redacted from a phrase."""
QUOTE_JOINER = " - "
"""Separates the phrases of a quotation."""
QUOTE_ELLIPSIS = " … "
"""Replaces the middle of a long quotation."""
LONG_PREFIX = 12
"""A truncated phrase needs this many letters for its full text to count as already known."""
PREFIX_LENGTHS = (LONG_PREFIX, 7, 3)
"""The prefix lengths used to look up the full text of a truncated phrase."""
_MAX_USUAL_SENTENCES = 4


@dataclass(frozen=True)
class Phrase:
    """A text that an advertiser has shown in a headline, description or further title."""

    id: int
    topic: int
    """The ID shared by phrases with the same meaning or terms: "Only $80" and "Tents $80"."""
    advertiser_id: str
    text: str
    place: Place
    is_exact: bool
    """False if the text came from OCR."""
    terms: Terms | None = None
    """What the phrase offers, such as a price of $80."""
    is_variant: bool = False
    """Whether the phrase makes a known offer in other words."""
    name: Phrase | None = None
    """The context quoted before an offer: the whole headline, and perhaps one more phrase."""
    former_topics: tuple[int, ...] = ()
    """Topic and family IDs under earlier rules, by which reports identify deselected rows."""
    language: str = ""
    """The code of the language of its first ad, or "" if that is not known."""

    def __hash__(self) -> int:
        return hash((self.id, self.text))

    @property
    def quote(self) -> str:
        """The text to display: the whole headline, then the phrase unless it is part of that."""
        if self.name is None:
            return self.text
        if self.place is Place.HEADLINE and self.text in self.headline:
            return self.name.quote
        return f"{self.name.quote}{QUOTE_JOINER}{self.text}"

    @property
    def excerpt(self) -> str:
        """`quote`, shortened for display. It loses its middle rather than its amount."""
        text, half = sanitise_text(self.quote, len(self.quote)), MAX_NAME_LENGTH // 2
        terms = self.terms.amounts if self.terms else ()
        amounts = [sanitise_text(term.amount.written) for term in terms]
        amount_end = min((text.rfind(amount) + len(amount) for amount in amounts), default=0)
        if len(text) > MAX_NAME_LENGTH and amount_end >= MAX_NAME_LENGTH:
            # Start the second half early enough to include the amount and some words before it.
            tail_start = min(amount_end - half // 2, len(text) - half + len(QUOTE_ELLIPSIS))
            # Avoid cutting through a word or a number.
            head = re.sub(r"\s\S{0,20}$|[\d.,]+$", "", text[:half])
            text = head + QUOTE_ELLIPSIS + re.sub(r"^\S{0,20}\s|^[\d.,]+", "", text[tail_start:])
        return sanitise_text(text)

    @property
    def headline(self) -> str:
        """The whole headline of its ad, or else its own text."""
        return self.name.headline if self.name else self.text

    @cached_property
    def own_words(self) -> str:
        """The offer with `#` for amounts, plus its context if it names no product itself.

        The parts are sorted, so "Tents - From £49" and "From £49 - Tents" give "Tents - From #".
        """
        parts = [self.text]
        # The product is named by the preceding phrase ("Adults. £20."), or else by the headline.
        if self.name and self.name.place is not Place.HEADLINE and self.needs_label:
            is_in_list = self.place is Place.TITLE or not self.is_bare
            parts = [self.name.text, self.text] if is_in_list else self.quote.split(QUOTE_JOINER)
        elif self.is_bare and self.name:
            parts = self.headline.split(QUOTE_JOINER)
            if self.place is not Place.HEADLINE:
                parts.append(self.text)
        masked = (without_amounts(part, self.terms).rstrip("!") for part in parts)
        return QUOTE_JOINER.join(sorted(masked, key=ocr_key))

    @property
    def subject(self) -> frozenset[str]:
        """The keys of `own_words` without stop words: "tent" for "Tents - From $80"."""
        return content_words(self.own_words, self.language) if self.terms else frozenset()

    @cached_property
    def words(self) -> frozenset[str]:
        """The keys of the words in `text`, without amounts and stop words."""
        text = without_amounts(self.text, self.terms)
        words = content_words(text, self.language)
        is_unsure = self.terms and not self.is_exact and len(words) == 1
        return frozenset() if is_unsure and may_be_stop_words(text, self.language) else words

    @cached_property
    def own_shape(self) -> str:
        """The key of `text` without amounts and deadlines."""
        return shape_of(self.text, self.terms)

    @property
    def is_for_a_product(self) -> bool:
        """Whether this is a product's price or discount, rather than a perk like free delivery."""
        terms = self.terms
        if terms is None or terms.kind not in {OfferKind.AMOUNT, OfferKind.BUNDLE}:
            return False
        return not terms.of_role(AmountRole.THRESHOLD)

    @property
    def is_bare(self) -> bool:
        """Whether this is a price or a discount with only stop words, such as "From £49"."""
        return self.is_for_a_product and not self.words

    @property
    def needs_label(self) -> bool:
        """Whether this offer belongs to the phrase before it, as "£20" does in "Adults. £20."."""
        if self.place is Place.DESCRIPTION:
            return not self.own_shape or (not self.is_offer and len(self.words) <= MANY)
        return self.place is Place.TITLE and self.is_bare

    @property
    def is_offer(self) -> bool:
        """Whether the phrase offers something. "5% Deposit" has an amount, but does not."""
        terms = self.terms
        return terms is not None and {term.role for term in terms.amounts} != {AmountRole.UNKNOWN}

    @property
    def is_sale(self) -> bool:
        """Whether the phrase announces a sale without an amount."""
        return self.terms is not None and self.terms.kind is OfferKind.SALE

    @property
    def says_was(self) -> bool:
        """Whether the phrase has one price and a higher former price: "Was $80, Now $60"."""
        terms = self.terms
        if not (terms and terms.former and terms.says_was):
            return False
        prices = terms.of_role(AmountRole.PRICE)
        return len(prices) == 1 and prices[0].value < terms.former.value


def terms_of(phrase: Phrase) -> Terms:
    """Return an offer's terms. Raises: ValueError if the phrase has none."""
    if phrase.terms is None:
        raise ValueError("the phrase is no offer")
    return phrase.terms


def has_long_description(ad: Iterable[Phrase]) -> bool:
    """Return whether an ad has so many sentences that each may be about something else."""
    return sum(phrase.place is Place.DESCRIPTION for phrase in ad) > _MAX_USUAL_SENTENCES


def offer_key(phrase: Phrase) -> str:
    """Return what identifies an offer: its terms in any words, or the name of a sale."""
    name = sale_name(phrase.text, phrase.language) if phrase.is_sale else ""
    return f"{terms_key(phrase.terms)} {name}"


def text_key(phrase: Phrase) -> str:
    """Return the search key for an exact match of advertiser, ad field, text and context."""
    name = phrase.name.quote if phrase.name else ""
    return f"text {phrase.advertiser_id} {phrase.place} {phrase.text}\n{name}"


def terms_key(terms: Terms | None) -> str:
    """Return the search key shared by equal terms, however they are worded."""
    return f"terms {terms.kind} {terms.detail} {amounts_key(terms)}" if terms else "no terms"


def amounts_key(terms: Terms) -> str:
    """Return the search key shared by equal amounts, ignoring a period such as "a month"."""
    amounts = (
        (term.role, term.amount.value.normalize(), term.amount.currency) for term in terms.amounts
    )
    return " ".join(
        ["amounts", *sorted({f"{role}:{value:f}{unit}" for role, value, unit in amounts})]
    )


def outline_key(phrase: Phrase) -> str:
    """Return the search key that "Best CRM 2026" shares with "Best CRM 2027"."""
    return f"outline {outline_of(phrase.text, phrase.terms)} {terms_key(phrase.terms)}"


def end_keys(phrase: Phrase) -> list[str]:
    """Return a prefix key and a suffix key, so that one of them survives a misread letter."""
    digits, key = digits_of(phrase.text, phrase.terms), ocr_key(phrase.text)
    return [f"start {digits} {key[:3]}", f"end {digits} {key[-3:]}"]


def numberless_key(phrase: Phrase) -> str:
    """Return the search key of an advertiser's phrases that differ only in their numbers."""
    words = ocr_word_keys("".join(char for char in phrase.text if not char.isdecimal()))
    return f"{phrase.advertiser_id} words {' '.join(words)}"


def comparison_keys(phrase: Phrase) -> list[str]:
    """Return keys for finding phrases that this one may replace or repeat; none for an offer."""
    words = ocr_word_keys(phrase.text)
    frames = [f"first words {words[:2]}", f"last words {words[-2:]}"]
    return [] if phrase.terms else [numberless_key(phrase), *frames]


def word_keys(phrase: Phrase) -> list[str]:
    """Return a search key for each content word of a phrase."""
    return [f"word {word}" for word in sorted(phrase.words)]


def search_keys(phrase: Phrase) -> set[str]:
    """Return all search keys under which a phrase is found."""
    # Quotations and joined headlines are only looked up exactly.
    if phrase.name or (phrase.place is Place.HEADLINE and QUOTE_JOINER in phrase.text):
        return {text_key(phrase)}
    keys = {text_key(phrase), *comparison_keys(phrase)}
    if phrase.terms:
        keys.add(offer_key(phrase))
    key = ocr_key(phrase.text)
    keys |= {f"key {key}", outline_key(phrase), *end_keys(phrase), *word_keys(phrase)}
    keys |= {f"begins {key[:length]}" for length in PREFIX_LENGTHS}
    if HIDDEN_MARKER in phrase.text:
        keys.add(HIDDEN_MARKER)
    elif ends_in_ellipsis(phrase.text) and len(key) >= LONG_PREFIX:
        keys.add(f"cut {key[:LONG_PREFIX]}")
    return keys
