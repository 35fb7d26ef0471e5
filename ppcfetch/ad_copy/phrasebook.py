"""Match the text of new ads to a domain's known phrases, despite OCR errors and truncation.

The input is `Piece`s: the raw headline parts, sentences and titles of ads. Each new text becomes a
`Phrase` with an ID. Equivalent phrases share a *topic*, the ID of the first of them. So do phrases
with the same *terms* (what they offer), such as "Only $6/month" and "Back up for $6/month".

A *quotation* is an offer with its context, such as the headline, attached as `Phrase.name`.
"""

import re
from bisect import insort
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import chain, takewhile

from ppcfetch.ad_copy.keys import ocr_key, ocr_word_keys, outline_of, within_one_edit
from ppcfetch.ad_copy.phrase import (
    HIDDEN_MARKER,
    LONG_PREFIX,
    PREFIX_LENGTHS,
    QUOTE_JOINER,
    Phrase,
    end_keys,
    has_long_description,
    offer_key,
    outline_key,
    search_keys,
    terms_key,
    terms_of,
    text_key,
)
from ppcfetch.ad_copy.splitting import Piece, Place, ends_in_ellipsis
from ppcfetch.text.languages import language_of
from ppcfetch.text.prices.amounts import PERCENT, find_amounts
from ppcfetch.text.prices.roles import AmountRole
from ppcfetch.text.prices.terms import OfferKind, Terms, read_terms

MAX_PHRASES_PER_KEY = 50
"""A new phrase is compared with this many of the latest phrases per search key."""

_MAX_SHORT_WORDS = 4
_CUT_NUMBER_PATTERN = re.compile(r"[\d.,]+…$")
# Matches what OCR may leave of a separator: "|" read as I or l, punctuation, or only a space.
_MISREAD_SEPARATOR_PATTERN = re.compile(
    r" [Il] | ?[Il](?=[A-Z])|(?<=[a-z])I |[,.] ?(?=\S)| ?[-–](?!\d+ ?%) ?| "
)

type _Search = Callable[[Collection[str]], Iterable[Phrase]]


class Phrasebook:
    """Recognises the phrases of a domain's ads. `added` has those that are not stored yet."""

    def __init__(
        self, known: Iterable[Phrase], search: _Search | None = None, last_id: int = 0
    ) -> None:
        """Start with `known` phrases. `search` loads more by key; new IDs follow `last_id`."""
        self.added: list[Phrase] = []
        self._search, self._last_id = search, last_id
        self._loaded_keys: set[str] = set()
        self._ids: set[int] = set()
        self._by_key: defaultdict[str, list[Phrase]] = defaultdict(list)
        for phrase in known:
            self._index(phrase)

    def read(
        self, pieces: Iterable[tuple[str, Piece]]
    ) -> Mapping[tuple[str, Piece], Sequence[Phrase]]:
        """Map each (advertiser ID, piece) to its phrases, adding those that are new.

        Untruncated and short pieces go first, so that truncated and merged ones can match them.
        """
        pairs = dict.fromkeys(pieces)
        self._load(text_key(_unparsed(*pair)) for pair in pairs)
        new = {
            pair: _parse_piece(*pair) for pair in pairs if not self._find_exact(_unparsed(*pair))
        }
        self._load(key for phrase in new.values() for key in _keys_to_preload(phrase))
        in_order = sorted(
            pairs, key=lambda pair: (ends_in_ellipsis(pair[1].text), len(pair[1].text))
        )
        return {pair: self._recognise(*pair, new.get(pair)) for pair in in_order}

    def quote(self, ads: Sequence[Sequence[Phrase]]) -> list[list[Phrase]]:
        """Return the quotations of each ad's offers, adding those that are new."""
        by_ad = list(map(_quotations, ads))
        self._load(key for offers in by_ad for offer in offers for key in _quotation_keys(offer))
        return [list(map(self._find_or_add_quotation, offers)) for offers in by_ad]

    def name(self, pairs: Sequence[tuple[Phrase, Phrase]]) -> list[Phrase]:
        """Return a quotation for each (offer, context) pair, adding those that are new."""
        return [offers[-1] for offers in self.quote([(name, offer) for offer, name in pairs])]

    def _find_or_add_quotation(self, quotation: Phrase) -> Phrase:
        if quotation.id:
            return quotation
        if existing := self._find_exact(quotation):
            return existing
        name = self._find_or_add_quotation(quotation.name) if quotation.name else None
        return self._add(replace(quotation, name=name), quotation if quotation.topic else None)

    def _recognise(
        self, advertiser_id: str, piece: Piece, new: Phrase | None = None
    ) -> list[Phrase]:
        """Return a piece's phrases, usually one. `new` is the piece if already parsed."""
        if existing := self._find_exact(_unparsed(advertiser_id, piece)):
            return [existing]
        new = new or _parse_piece(advertiser_id, piece)
        if match := self._find_equivalent(new):
            new = replace(new, terms=_better_terms(match, new))
        elif match := self._find_untruncated(new):
            if not _have_same_terms(match, new):
                return []  # The truncated text does not identify the offer.
        elif parts := self._split_merged(piece):
            return [*chain(*(self._recognise(advertiser_id, part) for part in parts))]
        # An offer takes its topic from a phrase with the same terms, however that is worded.
        is_known_sale = match is not None and match.is_sale and new.is_sale
        if new.terms and not is_known_sale:
            match = self._find_latest(offer_key(new))
            new = replace(new, is_variant=match is not None and not new.words <= match.words)
        return [self._add(new, match)]

    def _add(self, new: Phrase, match: Phrase | None) -> Phrase:
        """Give a phrase the next ID, and the topic of `match` or else a new topic."""
        phrase_id = self._last_id + 1
        new = replace(new, id=phrase_id, topic=match.topic if match else phrase_id)
        self.added.append(new)
        self._index(new)
        return new

    def _index(self, phrase: Phrase) -> None:
        if phrase.id not in self._ids:
            self._ids.add(phrase.id)
            self._last_id = max(self._last_id, phrase.id)
            for key in search_keys(phrase):
                insort(self._by_key[key], phrase, key=lambda entry: entry.id)

    def _load(self, keys: Iterable[str]) -> None:
        if self._search and (missing := set(keys) - self._loaded_keys):
            self._loaded_keys |= missing
            for phrase in self._search(missing):
                self._index(phrase)

    def _lookup(self, key: str) -> list[Phrase]:
        """Return the latest phrases with a search key, the latest first."""
        self._load([key])
        latest = self._by_key.get(key, [])[-MAX_PHRASES_PER_KEY:]
        return latest[::-1]

    def _find_latest(self, key: str) -> Phrase | None:
        return next(iter(self._lookup(key)), None)

    def _find_exact(self, phrase: Phrase) -> Phrase | None:
        return self._find_latest(text_key(phrase))

    def _find_normalised(self, text: str) -> Phrase | None:
        return next(reversed(self._lookup(f"key {ocr_key(text)}")), None)

    def _find_equivalent(self, new: Phrase) -> Phrase | None:
        """Find a phrase that differs only in spelling, a misread letter, or a year or count."""
        return (
            self._find_respelled(new)
            or self._find_same_outline(new)
            or self._find_one_letter_off(new)
            or self._find_incomplete_copy(new)
        )

    def _find_respelled(self, new: Phrase) -> Phrase | None:
        old = self._find_normalised(new.text)
        if old and old.is_exact and new.is_exact and not _have_same_terms(old, new):
            return None  # Without OCR, other terms are no misreading.
        return old

    def _find_same_outline(self, new: Phrase) -> Phrase | None:
        """Find "Best CRM 2026" for "Best CRM 2027"."""
        if new.terms or outline_of(new.text, None):
            return self._find_latest(outline_key(new))
        return None

    def _find_one_letter_off(self, new: Phrase) -> Phrase | None:
        key, outline = ocr_key(new.text), outline_of(new.text, None)
        for old in chain(*map(self._lookup, end_keys(new))):
            is_from_ocr = not (old.is_exact and new.is_exact)
            if not is_from_ocr or not _is_same_kind(old, new):
                continue
            if within_one_edit(ocr_key(old.text), key):
                return old
            if within_one_edit(outline_of(old.text, None), outline):
                return old
        return None

    def _find_incomplete_copy(self, new: Phrase) -> Phrase | None:
        """Find a truncated or redacted copy of a phrase, with the same terms."""
        key = ocr_key(new.text)
        truncated = self._lookup(f"cut {key[:LONG_PREFIX]}")
        redacted = self._lookup(HIDDEN_MARKER)
        copies = [old for old in truncated if key.startswith(ocr_key(old.text))]
        copies += [old for old in redacted if _matches_redacted(old.text, key)]
        return next((old for old in copies if _have_same_terms(old, new)), None)

    def _find_untruncated(self, new: Phrase) -> Phrase | None:
        """Find the full text of a truncated phrase. Titles are truncated without an ellipsis."""
        key = ocr_key(new.text)
        candidates = (old for prefix in _prefix_keys(new) for old in self._lookup(prefix))
        longer = [old for old in candidates if ocr_key(old.text).startswith(key)]
        # A title that ends with a whole word may be a product's name.
        if not ends_in_ellipsis(new.text):
            words = ocr_word_keys(new.text)
            longer = [old for old in longer if ocr_word_keys(old.text)[: len(words)] != words]
        return min(longer, key=lambda old: not _have_same_terms(old, new), default=None)

    def _split_merged(self, piece: Piece) -> Sequence[Piece]:
        """Split two phrases that OCR merged by misreading their separator, or return ()."""
        for separator, sides in _split_points(piece.text, piece.place, is_exact=piece.is_exact):
            matches = [phrase for side in sides if (phrase := self._find_normalised(side))]
            if not matches:
                continue
            # Split if both sides are known phrases, unless the text is just like "Tents $80".
            are_both_known = len(matches) == len(sides)
            is_amount_after_space = separator == " " and matches[-1].is_bare
            # At a likely boundary, one known side is enough.
            starts_sentence = piece.place is Place.DESCRIPTION and not sides[1][:1].islower()
            is_multiword = any(old.place is piece.place and " " in old.text for old in matches)
            is_boundary = separator in {" I ", " -", " –"} or (starts_sentence and is_multiword)
            if is_boundary or (are_both_known and not is_amount_after_space):
                return [replace(piece, text=side) for side in sides]
        return ()


def _unparsed(advertiser_id: str, piece: Piece) -> Phrase:
    return Phrase(0, 0, advertiser_id, piece.text, piece.place, piece.is_exact)


def _parse_piece(advertiser_id: str, piece: Piece) -> Phrase:
    has_words = any(map(str.isalpha, piece.context))
    terms = read_terms(
        _CUT_NUMBER_PATTERN.sub("", piece.text), context=piece.context, is_named=has_words
    )
    language = language_of(piece.text, piece.context)
    return replace(_unparsed(advertiser_id, piece), terms=terms, language=language)


def _quotations(ad: Sequence[Phrase]) -> list[Phrase]:
    """Return an ad's offers with their context. A sale is omitted if the ad has a discount."""
    parts = [part for part in ad if part.place is Place.HEADLINE]
    headline = parts[0] if parts else None
    if len(parts) > 1:
        text = QUOTE_JOINER.join(part.text for part in parts)
        is_exact = all(part.is_exact for part in parts)
        headline = _unparsed(ad[0].advertiser_id, Piece(text, Place.HEADLINE, is_exact))
    has_discount = any(part.terms and part.terms.of_role(AmountRole.DISCOUNT) for part in ad)
    quotations = []
    for previous, offer in zip((None, *ad), ad, strict=False):
        if not offer.terms or (offer.is_sale and has_discount):
            continue
        # A label says what the offer is for, as "Adults." does in "Adults. £20."
        follows_label = previous and previous.place is offer.place and offer.needs_label
        label = previous if follows_label else _opening_sentence(offer, ad)
        context = _with_context(headline, label) if label else headline
        quotations.append(_with_context(context, offer))
    return quotations


def _opening_sentence(offer: Phrase, ad: Sequence[Phrase]) -> Phrase | None:
    """Return a description's first sentence if an offer says too little, as "Only £89" does."""
    if offer.place is Place.HEADLINE:
        is_alone = sum(phrase.place is Place.HEADLINE for phrase in ad) == 1
        is_bare_price = offer.is_bare and bool(terms_of(offer).of_role(AmountRole.PRICE))
        says_little = is_alone and (is_bare_price or has_long_description(ad))
    else:
        is_short = (
            offer.is_offer and len(offer.words) <= _MAX_SHORT_WORDS and has_long_description(ad)
        )
        says_little = offer.place is Place.DESCRIPTION and (offer.is_bare or is_short)
    if not says_little:
        return None
    description = (phrase for phrase in ad if phrase.place is Place.DESCRIPTION)
    before = takewhile(lambda phrase: phrase is not offer, description)
    return next((phrase for phrase in before if phrase.words and not phrase.terms), None)


def _with_context(context: Phrase | None, phrase: Phrase) -> Phrase:
    if context is None or context is phrase:
        return phrase
    return replace(phrase, id=0, name=context, is_exact=phrase.is_exact and context.is_exact)


def _quotation_keys(phrase: Phrase | None) -> list[str]:
    return [text_key(phrase), *_quotation_keys(phrase.name)] if phrase and not phrase.id else []


def _keys_to_preload(new: Phrase) -> list[str]:
    """Return the search keys that reading a new phrase will need, to load all of them at once."""
    key, splits = ocr_key(new.text), _split_points(new.text, new.place, is_exact=new.is_exact)
    keys = [
        f"key {key}",
        outline_key(new),
        *end_keys(new),
        f"cut {key[:LONG_PREFIX]}",
        *_prefix_keys(new),
    ]
    keys += [f"key {ocr_key(side)}" for _separator, sides in splits for side in sides]
    return [*keys, offer_key(new)] if new.terms else keys


def _prefix_keys(new: Phrase) -> list[str]:
    """Return the key for finding a phrase's full text, or [] if the phrase is surely complete."""
    may_be_cut_title = new.place is Place.TITLE and not new.text[-1].isdecimal()
    if not (ends_in_ellipsis(new.text) or may_be_cut_title):
        return []
    key = ocr_key(new.text)
    return [f"begins {key[:length]}" for length in PREFIX_LENGTHS if length <= len(key)][:1]


def _split_points(text: str, place: Place, *, is_exact: bool) -> list[tuple[str, tuple[str, str]]]:
    """Return (separator, (left, right)) wherever OCR may have merged two phrases."""
    if is_exact or place is Place.TITLE:
        return []
    matches = _MISREAD_SEPARATOR_PATTERN.finditer(text)
    splits = ((match[0], (text[: match.start()], text[match.end() :])) for match in matches)
    return [(separator, sides) for separator, sides in splits if all(sides)]


def _have_same_terms(old: Phrase, new: Phrase) -> bool:
    return terms_key(old.terms) == terms_key(new.terms)


def _is_same_kind(old: Phrase, new: Phrase) -> bool:
    """Return whether two offers differ in nothing that one misread letter could not explain."""
    if old.terms is None or new.terms is None:
        return True
    old_units, new_units = (
        {term.amount.unit for term in terms.amounts} for terms in (old.terms, new.terms)
    )
    is_trial = OfferKind.TRIAL in {old.terms.kind, new.terms.kind}
    old_length, new_length = old.terms.detail, new.terms.detail
    is_other_length = is_trial and old_length and new_length and old_length != new_length
    return (PERCENT in old_units) == (PERCENT in new_units) and not is_other_length


def _better_terms(old: Phrase, new: Phrase) -> Terms | None:
    """Pick the more reliable terms of two copies of a phrase. OCR may drop "$" or "."."""
    has_money = any(amount.unit != PERCENT for amount in find_amounts(old.text))
    if has_money and not (old.terms or new.is_exact):
        return None  # OCR garbled the words that ruled out a price, such as "minimum order".
    if new.terms is None or old.terms is None:
        return new.terms or old.terms
    is_conditional = bool(new.terms.of_role(AmountRole.THRESHOLD))
    if new.is_exact or is_conditional or _have_same_terms(old, new):
        return new.terms
    has_more_signs = len(re.findall(r"[.,%$£€]", new.text)) > len(re.findall(r"[.,%$£€]", old.text))
    return new.terms if has_more_signs and not old.is_exact else old.terms


def _matches_redacted(hidden: str, key: str) -> bool:
    """Return whether `key` fits the text `hidden` with its redacted name filled in."""
    before, _name, after = map(ocr_key, hidden.partition(HIDDEN_MARKER))
    has_enough_letters = len(before + after) > min(PREFIX_LENGTHS)
    return has_enough_letters and key.startswith(before) and key.endswith(after)
