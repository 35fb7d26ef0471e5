"""Define `Phrase` (a headline part, sentence or title of an ad), and the keys that find it again.

The ad "Tents | From $80" has two phrases. The second is an *offer*, and its `terms` are a price of
$80. Because "From $80" does not say what is for sale, news quotes a copy of the phrase that has the
whole headline as its context. For that copy, `text` is "From $80", `quote` is "Tents - From $80",
`own_words` is "Tents - From #", and `subject` has the one word "tent".

A large domain has too many phrases to load for each new ad. Every phrase is therefore stored with
its *search keys*, and `Phrasebook` compares a new phrase only with the latest that share a key.
Keys are built from normalised text (see `keys`), so that they survive OCR errors.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property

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
from ppcfetch.ad_copy.splitting import Piece, Place, ends_in_ellipsis
from ppcfetch.formatting import MAX_NAME_LENGTH, sanitise_text
from ppcfetch.text.prices.roles import AmountRole
from ppcfetch.text.prices.terms import OfferKind, Terms

NO_ID = 0
"""The ID, and perhaps the topic, of a phrase that has not been added to a `Phrasebook` yet."""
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
_MAX_WORDS_OF_FRAGMENT = 3
"""A sentence such as "5% Deposit" needs the sentence before it if it has no more words."""
_END_LENGTH = 3
"""How many letters from each end of a phrase go into its `end_keys`."""
_LAST_FRAGMENT_PATTERN = re.compile(r"\s\S{0,20}$|[\d.,]+$")
_FIRST_FRAGMENT_PATTERN = re.compile(r"^\S{0,20}\s|^[\d.,]+")
"""These two patterns match what is left of a word or a number where a text was cut."""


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
    """The amounts or promises in the phrase, such as a price of $80. See also `is_offer`."""
    is_variant: bool = False
    """Whether the phrase makes a known offer in other words."""
    context: Phrase | None = None
    """The phrase quoted before an offer: the whole headline, or a phrase with that as context."""
    former_topics: tuple[int, ...] = ()
    """The topic and family IDs that the phrase had before new detection rules renumbered them.

    Saved reports still use those IDs for the rows that a user has deselected.
    """
    language: str = ""
    """The code of the language of its first ad, or "" if that is not known."""

    def __hash__(self) -> int:
        return hash((self.id, self.text))

    @property
    def quote(self) -> str:
        """The text to display: the whole headline, then the phrase unless it is part of that."""
        if self.context is None:
            return self.text
        if self.place is Place.HEADLINE and self.text in self.headline:
            return self.context.quote
        return f"{self.context.quote}{QUOTE_JOINER}{self.text}"

    @property
    def excerpt(self) -> str:
        """`quote`, shortened for display. It loses its middle rather than its amount."""
        text = sanitise_text(self.quote, len(self.quote))
        if not self.terms or not self.terms.amounts or len(text) <= MAX_NAME_LENGTH:
            return sanitise_text(text)
        amounts = [sanitise_text(term.amount.written) for term in self.terms.amounts]
        amount_end = min(text.rfind(amount) + len(amount) for amount in amounts)
        if amount_end < MAX_NAME_LENGTH:
            return sanitise_text(text)  # Cutting off the end leaves the amount in view.

        # Give half of the room to the beginning, and half to a tail that includes the amount.
        half = MAX_NAME_LENGTH // 2
        start_to_centre_amount = amount_end - half // 2
        start_to_fill_room = len(text) - half + len(QUOTE_ELLIPSIS)
        # The earlier start wins, so the amount is in view and no room is wasted.
        tail_start = min(start_to_centre_amount, start_to_fill_room)
        head = _LAST_FRAGMENT_PATTERN.sub("", text[:half])
        tail = _FIRST_FRAGMENT_PATTERN.sub("", text[tail_start:])
        return sanitise_text(head + QUOTE_ELLIPSIS + tail)

    @property
    def headline(self) -> str:
        """The whole headline of its ad, or else its own text."""
        return self.context.headline if self.context else self.text

    @cached_property
    def own_words(self) -> str:
        """The offer with `#` for amounts, plus its context if it names no product itself.

        The parts are sorted, so "Tents - From £49" and "From £49 - Tents" give the same result.
        """
        masked = [
            without_amounts(part, self.terms).rstrip("!") for part in self._identifying_parts()
        ]
        return QUOTE_JOINER.join(sorted(masked, key=ocr_key))

    def _identifying_parts(self) -> list[str]:
        """Return the offer's text, with as much context as is needed to name the product."""
        context = self.context
        if context is None:
            return [self.text]

        # The preceding phrase names the product: "Adults. £20."
        if context.place is not Place.HEADLINE and self.needs_previous_phrase:
            # Titles, and fragments such as "5% Deposit", may be about something other than the
            # headline. Only a lone price in the description needs the headline as well.
            if self.place is Place.TITLE or not self.is_bare:
                return [context.text, self.text]
            return self.quote.split(QUOTE_JOINER)

        # The headline names the product: "Tents - From £49".
        if self.is_bare:
            parts = self.headline.split(QUOTE_JOINER)
            if self.place is not Place.HEADLINE:
                parts.append(self.text)
            return parts

        return [self.text]

    @property
    def subject(self) -> frozenset[str]:
        """The keys of `own_words` without stop words: "tent" for "Tents - From $80"."""
        if not self.terms:
            return frozenset()
        return content_words(self.own_words, self.language)

    @cached_property
    def words(self) -> frozenset[str]:
        """The keys of the words in `text`, without amounts and stop words."""
        text = without_amounts(self.text, self.terms)
        words = content_words(text, self.language)
        # The only word of an offer may be a misread stop word, as in "Startlng at $80".
        may_be_misread = self.terms and not self.is_exact and len(words) == 1
        if may_be_misread and may_be_stop_words(text, self.language):
            return frozenset()
        return words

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
    def needs_previous_phrase(self) -> bool:
        """Whether this offer belongs to the phrase before it, as "£20" does in "Adults. £20."."""
        if self.place is Place.DESCRIPTION:
            is_only_an_amount = not self.own_shape
            is_fragment = not self.is_offer and len(self.words) <= _MAX_WORDS_OF_FRAGMENT
            return is_only_an_amount or is_fragment
        return self.place is Place.TITLE and self.is_bare

    @property
    def is_offer(self) -> bool:
        """Whether the phrase offers something. "5% Deposit" has an amount, but does not."""
        if self.terms is None:
            return False
        roles = {term.role for term in self.terms.amounts}
        return roles != {AmountRole.UNKNOWN}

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


def unparsed_phrase(advertiser_id: str, piece: Piece) -> Phrase:
    """Return a phrase with a piece's text, but with no ID, topic or terms."""
    return Phrase(NO_ID, NO_ID, advertiser_id, piece.text, piece.place, piece.is_exact)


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
    context = phrase.context.quote if phrase.context else ""
    return f"text {phrase.advertiser_id} {phrase.place} {phrase.text}\n{context}"


def normalised_key(text: str) -> str:
    """Return the search key that "Free Delivery" shares with "FREE DE1IVERY!"."""
    return f"key {ocr_key(text)}"


def prefix_key(text: str, length: int) -> str:
    """Return the search key by which a truncated phrase finds its full text."""
    return f"begins {ocr_key(text)[:length]}"


def cut_key(text: str) -> str:
    """Return the search key by which a full text finds its truncated copies."""
    return f"cut {ocr_key(text)[:LONG_PREFIX]}"


def terms_key(terms: Terms | None) -> str:
    """Return the search key shared by equal terms, however they are worded."""
    if not terms:
        return "no terms"
    return f"terms {terms.kind} {terms.detail} {amounts_key(terms)}"


def amounts_key(terms: Terms) -> str:
    """Return the search key shared by equal amounts, ignoring a period such as "a month"."""
    amounts = set()
    for term in terms.amounts:
        value = term.amount.value.normalize()
        amounts.add(f"{term.role}:{value:f}{term.amount.currency}")
    return " ".join(["amounts", *sorted(amounts)])


def outline_key(phrase: Phrase) -> str:
    """Return the search key that "Best CRM 2026" shares with "Best CRM 2027"."""
    return f"outline {outline_of(phrase.text, phrase.terms)} {terms_key(phrase.terms)}"


def end_keys(phrase: Phrase) -> list[str]:
    """Return a prefix key and a suffix key, so that one of them survives a misread letter."""
    digits = digits_of(phrase.text, phrase.terms)
    letters = ocr_key(phrase.text)
    return [f"start {digits} {letters[:_END_LENGTH]}", f"end {digits} {letters[-_END_LENGTH:]}"]


def numberless_key(phrase: Phrase) -> str:
    """Return the search key of an advertiser's phrases that differ only in their numbers."""
    words = ocr_word_keys("".join(char for char in phrase.text if not char.isdecimal()))
    return f"{phrase.advertiser_id} words {' '.join(words)}"


def comparison_keys(phrase: Phrase) -> list[str]:
    """Return keys for finding phrases that this one may replace or repeat; none for an offer."""
    if phrase.terms:
        return []
    words = ocr_word_keys(phrase.text)
    return [numberless_key(phrase), f"first words {words[:2]}", f"last words {words[-2:]}"]


def word_keys(phrase: Phrase) -> list[str]:
    """Return a search key for each content word of a phrase."""
    return [f"word {word}" for word in sorted(phrase.words)]


def search_keys(phrase: Phrase) -> set[str]:
    """Return all search keys under which a phrase is found."""
    keys = {text_key(phrase)}
    # Quotations and joined headlines are only looked up exactly.
    if phrase.context or (phrase.place is Place.HEADLINE and QUOTE_JOINER in phrase.text):
        return keys

    # These keys recognise the same phrase when it is misread, renumbered or truncated.
    keys.add(normalised_key(phrase.text))
    keys.add(outline_key(phrase))
    keys.update(end_keys(phrase))
    keys.update(prefix_key(phrase.text, length) for length in PREFIX_LENGTHS)
    if HIDDEN_MARKER in phrase.text:
        keys.add(HIDDEN_MARKER)
    elif ends_in_ellipsis(phrase.text) and len(ocr_key(phrase.text)) >= LONG_PREFIX:
        keys.add(cut_key(phrase.text))

    # These keys find the phrase when a similar phrase, or the same offer, appears.
    keys.update(comparison_keys(phrase))
    keys.update(word_keys(phrase))
    if phrase.terms:
        keys.add(offer_key(phrase))
    return keys
