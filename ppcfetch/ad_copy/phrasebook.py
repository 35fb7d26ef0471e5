"""Recognise the phrases of new ads as a domain's known phrases, despite OCR errors and truncation.

One ad says "Free Delivery on All Tents". OCR reads another as "Free De1ivery on All Tents", and a
third is cut to "Free Delivery on…". Users must not be told of three new phrases. So each text
becomes a `Phrase` with its own ID, but all three get the same *topic*: the ID of the first of them.

Offers share a topic if they have the same *terms* (what they promise), however they are worded:
"Only $6/month" and "Back up for $6/month". The input is `Piece`s, the raw parts of an ad's text.
A text is *exact* if it came from the ad's script, and not from OCR.
"""

import re
from bisect import insort
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import chain

from ppcfetch.ad_copy.keys import ocr_key, ocr_word_keys, outline_of, within_one_edit
from ppcfetch.ad_copy.phrase import (
    HIDDEN_MARKER,
    NO_ID,
    PREFIX_LENGTHS,
    Phrase,
    cut_key,
    end_keys,
    normalised_key,
    offer_key,
    outline_key,
    prefix_key,
    search_keys,
    terms_key,
    text_key,
    unparsed_phrase,
)
from ppcfetch.ad_copy.quotations import quotations_in
from ppcfetch.ad_copy.splitting import Piece, Place, ends_in_ellipsis
from ppcfetch.text.languages import language_of
from ppcfetch.text.prices.amounts import PERCENT, find_amounts
from ppcfetch.text.prices.roles import AmountRole
from ppcfetch.text.prices.terms import OfferKind, Terms, read_terms

MAX_PHRASES_PER_KEY = 50
"""A new phrase is compared with this many of the latest phrases per search key."""

_CUT_NUMBER_PATTERN = re.compile(r"[\d.,]+…$")
"""Matches a number that truncation may have cut short, as in "From $12…"."""
_SIGN_PATTERN = re.compile(r"[.,%$£€]")
"""Matches the signs in an amount that OCR tends to drop."""
_MISREAD_SEPARATOR_PATTERN = re.compile(
    r" [Il] | ?[Il](?=[A-Z])|(?<=[a-z])I "  # A bar that was read as the letter I or l.
    r"|[,.] ?(?=\S)"  # A comma or a full stop.
    r"| ?[-–](?!\d+ ?%) ?"  # A dash, except the minus of "-20%".
    r"| "  # Only a space.
)
"""Matches what OCR may leave of the separator between two phrases."""
_LIKELY_SEPARATORS = frozenset({" I ", " -", " –"})

type _Search = Callable[[Collection[str]], Iterable[Phrase]]
type _AdvertiserPiece = tuple[str, Piece]
"""A piece, with the ID of the advertiser whose ad shows it."""


class Phrasebook:
    """Recognises the phrases of a domain's ads. `added` has those that are not stored yet."""

    def __init__(
        self, known: Iterable[Phrase], search: _Search | None = None, last_id: int = 0
    ) -> None:
        """Start with `known` phrases. `search` loads more by key; new IDs follow `last_id`."""
        self.added: list[Phrase] = []
        self._search = search
        self._last_id = last_id
        self._loaded_keys: set[str] = set()
        self._ids: set[int] = set()
        self._by_key: defaultdict[str, list[Phrase]] = defaultdict(list)
        for phrase in known:
            self._index(phrase)

    def read(
        self, pieces: Iterable[_AdvertiserPiece]
    ) -> Mapping[_AdvertiserPiece, Sequence[Phrase]]:
        """Map each (advertiser ID, piece) to its phrases, adding those that are new."""
        distinct_pieces = dict.fromkeys(pieces)

        # Load the stored phrases in two batches: first the exact matches, and then all that the
        # remaining pieces may be compared with.
        self._load(
            text_key(unparsed_phrase(advertiser_id, piece))
            for advertiser_id, piece in distinct_pieces
        )
        parsed: dict[_AdvertiserPiece, Phrase] = {}
        for advertiser_id, piece in distinct_pieces:
            if not self._find_exact(unparsed_phrase(advertiser_id, piece)):
                parsed[advertiser_id, piece] = _parse_piece(advertiser_id, piece)
        self._load(key for phrase in parsed.values() for key in _keys_to_preload(phrase))

        phrases_by_piece = {}
        for advertiser_id, piece in sorted(distinct_pieces, key=_reading_order):
            phrases = self._recognise(advertiser_id, piece, parsed.get((advertiser_id, piece)))
            phrases_by_piece[advertiser_id, piece] = phrases
        return phrases_by_piece

    def quote(self, ads: Sequence[Sequence[Phrase]]) -> list[list[Phrase]]:
        """Return each ad's offers with their context (see `quotations`), adding the new ones."""
        quotations_by_ad = [quotations_in(ad) for ad in ads]
        keys = []
        for quotation in chain.from_iterable(quotations_by_ad):
            keys += _quotation_keys(quotation)
        self._load(keys)

        offers_by_ad = []
        for quotations in quotations_by_ad:
            offers_by_ad.append(
                [self._find_or_add_quotation(quotation) for quotation in quotations]
            )
        return offers_by_ad

    def _find_or_add_quotation(self, quotation: Phrase) -> Phrase:
        if quotation.id != NO_ID:
            return quotation
        if existing := self._find_exact(quotation):
            return existing
        if quotation.context:
            quotation = replace(quotation, context=self._find_or_add_quotation(quotation.context))
        # A quoted offer keeps the topic of the plain offer. A joined headline has no topic yet.
        return self._add(quotation, quotation.topic)

    def _recognise(
        self, advertiser_id: str, piece: Piece, parsed: Phrase | None = None
    ) -> list[Phrase]:
        """Return a piece's phrase, or several if OCR merged them, or none if it is unusable.

        `parsed` saves parsing the piece again.
        """
        if existing := self._find_exact(unparsed_phrase(advertiser_id, piece)):
            return [existing]
        new = parsed or _parse_piece(advertiser_id, piece)

        if equivalent := self._find_equivalent(new):
            corrected = replace(new, terms=_more_reliable_terms(equivalent, new))
            return [self._add_recognised(corrected, equivalent)]

        if full_text := self._find_untruncated(new):
            if not _have_same_terms(full_text, new):
                return []  # The truncated text does not identify the offer.
            return [self._add_recognised(new, full_text)]

        if merged_pieces := self._split_merged(piece):
            phrases = []
            for merged_piece in merged_pieces:
                phrases += self._recognise(advertiser_id, merged_piece)
            return phrases

        return [self._add_recognised(new, same_text=None)]

    def _add_recognised(self, new: Phrase, same_text: Phrase | None) -> Phrase:
        """Add a phrase with the right topic. `same_text` is a known phrase that says the same."""
        if same_text and (not new.terms or (same_text.is_sale and new.is_sale)):
            return self._add(new, same_text.topic)
        if not new.terms:
            return self._add(new, topic=NO_ID)

        # An offer takes its topic from a phrase with the same terms, however that is worded.
        same_offer = self._find_latest(offer_key(new))
        if same_offer is None:
            return self._add(new, topic=NO_ID)
        has_other_words = not new.words <= same_offer.words
        return self._add(replace(new, is_variant=has_other_words), same_offer.topic)

    def _add(self, new: Phrase, topic: int) -> Phrase:
        """Give a phrase the next ID and a topic. With `NO_ID`, it begins a topic of its own."""
        phrase_id = self._last_id + 1
        if topic == NO_ID:
            topic = phrase_id
        phrase = replace(new, id=phrase_id, topic=topic)
        self.added.append(phrase)
        self._index(phrase)
        return phrase

    def _index(self, phrase: Phrase) -> None:
        if phrase.id in self._ids:
            return
        self._ids.add(phrase.id)
        self._last_id = max(self._last_id, phrase.id)
        for key in search_keys(phrase):
            insort(self._by_key[key], phrase, key=lambda entry: entry.id)

    def _load(self, keys: Iterable[str]) -> None:
        if not self._search:
            return
        missing_keys = set(keys) - self._loaded_keys
        if missing_keys:
            self._loaded_keys |= missing_keys
            for phrase in self._search(missing_keys):
                self._index(phrase)

    def _lookup(self, key: str) -> list[Phrase]:
        """Return the latest phrases with a search key, the latest first."""
        self._load([key])
        latest = self._by_key.get(key, [])[-MAX_PHRASES_PER_KEY:]
        return latest[::-1]

    def _find_latest(self, key: str) -> Phrase | None:
        phrases = self._lookup(key)
        return phrases[0] if phrases else None

    def _find_exact(self, phrase: Phrase) -> Phrase | None:
        return self._find_latest(text_key(phrase))

    def _find_normalised(self, text: str) -> Phrase | None:
        """Find the oldest phrase that equals a text but for case, punctuation and look-alikes."""
        phrases = self._lookup(normalised_key(text))
        return phrases[-1] if phrases else None

    def _find_equivalent(self, new: Phrase) -> Phrase | None:
        """Find a known phrase that says the same as a new phrase, trying the surest rule first."""
        # "FREE DELIVERY!" is "Free Delivery". If their terms differ, only an OCR error can
        # explain that, so two exact texts are then different phrases.
        if respelled := self._find_normalised(new.text):
            is_from_ocr = not (respelled.is_exact and new.is_exact)
            if is_from_ocr or _have_same_terms(respelled, new):
                return respelled

        # "Best CRM 2027" is "Best CRM 2026".
        # An outline is a text without its amounts, years, ratings and counts. It must not be empty.
        has_outline = new.terms or outline_of(new.text, terms=None)
        if has_outline and (renumbered := self._find_latest(outline_key(new))):
            return renumbered

        return self._find_one_letter_off(new) or self._find_incomplete_copy(new)

    def _find_one_letter_off(self, new: Phrase) -> Phrase | None:
        candidates = []
        for search_key in end_keys(new):
            candidates += self._lookup(search_key)

        letters = ocr_key(new.text)
        outline = outline_of(new.text, terms=None)
        for old in candidates:
            if (old.is_exact and new.is_exact) or _offer_different_things(old, new):
                continue
            if within_one_edit(ocr_key(old.text), letters):
                return old
            if within_one_edit(outline_of(old.text, terms=None), outline):
                return old
        return None

    def _find_incomplete_copy(self, new: Phrase) -> Phrase | None:
        letters = ocr_key(new.text)
        truncated_phrases = self._lookup(cut_key(new.text))
        redacted_phrases = self._lookup(HIDDEN_MARKER)
        for old in truncated_phrases:
            if letters.startswith(ocr_key(old.text)) and _have_same_terms(old, new):
                return old
        for old in redacted_phrases:
            if _matches_redacted(old.text, letters) and _have_same_terms(old, new):
                return old
        return None

    def _find_untruncated(self, new: Phrase) -> Phrase | None:
        search_key = _key_of_full_text(new)
        if search_key is None:
            return None
        letters = ocr_key(new.text)
        longer = [old for old in self._lookup(search_key) if ocr_key(old.text).startswith(letters)]
        if not ends_in_ellipsis(new.text):
            # A title must be cut within a word. If it ends with a whole word, it may be a name.
            words = ocr_word_keys(new.text)
            longer = [old for old in longer if ocr_word_keys(old.text)[: len(words)] != words]

        for old in longer:
            if _have_same_terms(old, new):
                return old
        return longer[0] if longer else None

    def _split_merged(self, piece: Piece) -> list[Piece]:
        for left, separator, right in _split_points(
            piece.text, piece.place, is_exact=piece.is_exact
        ):
            known_left = self._find_normalised(left)
            known_right = self._find_normalised(right)
            if _is_boundary(piece.place, separator, right, known_sides=(known_left, known_right)):
                return [replace(piece, text=left), replace(piece, text=right)]
        return []


def _is_boundary(
    place: Place, separator: str, right: str, *, known_sides: tuple[Phrase | None, Phrase | None]
) -> bool:
    known_left, known_right = known_sides
    known_phrases = [phrase for phrase in known_sides if phrase]
    if not known_phrases:
        return False

    # At a likely boundary, one known side is enough.
    starts_sentence = place is Place.DESCRIPTION and not right[:1].islower()
    is_multiword = any(old.place is place and " " in old.text for old in known_phrases)
    if separator in _LIKELY_SEPARATORS or (starts_sentence and is_multiword):
        return True

    # Elsewhere both sides must be known, and the text must not be just like "Tents $80".
    if known_left is None or known_right is None:
        return False
    return not (separator == " " and known_right.is_bare)


def _reading_order(advertiser_piece: _AdvertiserPiece) -> tuple[bool, int]:
    """Sort untruncated and short pieces first, so that truncated and merged ones can match them."""
    _advertiser_id, piece = advertiser_piece
    return ends_in_ellipsis(piece.text), len(piece.text)


def _parse_piece(advertiser_id: str, piece: Piece) -> Phrase:
    has_words = any(map(str.isalpha, piece.context))
    terms = read_terms(
        _CUT_NUMBER_PATTERN.sub("", piece.text), context=piece.context, is_named=has_words
    )
    language = language_of(piece.text, piece.context)
    return replace(unparsed_phrase(advertiser_id, piece), terms=terms, language=language)


def _quotation_keys(quotation: Phrase) -> list[str]:
    keys = []
    phrase: Phrase | None = quotation
    while phrase and phrase.id == NO_ID:
        keys.append(text_key(phrase))
        phrase = phrase.context
    return keys


def _keys_to_preload(new: Phrase) -> list[str]:
    keys = [normalised_key(new.text), outline_key(new), *end_keys(new), cut_key(new.text)]
    if full_text_key := _key_of_full_text(new):
        keys.append(full_text_key)
    for left, _separator, right in _split_points(new.text, new.place, is_exact=new.is_exact):
        keys += [normalised_key(left), normalised_key(right)]
    if new.terms:
        keys.append(offer_key(new))
    return keys


def _key_of_full_text(new: Phrase) -> str | None:
    """Return the search key for a phrase's full text; None if it is complete, or too short."""
    # Titles are truncated without an ellipsis.
    may_be_cut_title = new.place is Place.TITLE and not new.text[-1].isdecimal()
    if not (ends_in_ellipsis(new.text) or may_be_cut_title):
        return None
    for length in PREFIX_LENGTHS:
        if length <= len(ocr_key(new.text)):
            return prefix_key(new.text, length)
    return None


def _split_points(text: str, place: Place, *, is_exact: bool) -> list[tuple[str, str, str]]:
    """Return (left, separator, right) wherever OCR may have merged two phrases."""
    if is_exact or place is Place.TITLE:
        return []
    splits = []
    for match in _MISREAD_SEPARATOR_PATTERN.finditer(text):
        left, right = text[: match.start()], text[match.end() :]
        if left and right:
            splits.append((left, match[0], right))
    return splits


def _have_same_terms(old: Phrase, new: Phrase) -> bool:
    return terms_key(old.terms) == terms_key(new.terms)


def _offer_different_things(old: Phrase, new: Phrase) -> bool:
    """Return whether two offers differ in a way that one misread letter would not explain."""
    if old.terms is None or new.terms is None:
        return False
    old_has_percent = any(term.amount.unit == PERCENT for term in old.terms.amounts)
    new_has_percent = any(term.amount.unit == PERCENT for term in new.terms.amounts)
    if old_has_percent != new_has_percent:
        return True
    is_trial = OfferKind.TRIAL in {old.terms.kind, new.terms.kind}
    old_days, new_days = old.terms.detail, new.terms.detail
    return is_trial and bool(old_days and new_days) and old_days != new_days


def _more_reliable_terms(old: Phrase, new: Phrase) -> Terms | None:
    """Pick the terms for a new copy of an old phrase, where OCR may have misread either."""
    has_money = any(amount.unit != PERCENT for amount in find_amounts(old.text))
    if has_money and not old.terms and not new.is_exact:
        return None  # OCR garbled the words that ruled out a price, such as "minimum order".
    if new.terms is None:
        return old.terms
    if old.terms is None:
        return new.terms

    has_minimum_order = bool(new.terms.of_role(AmountRole.THRESHOLD))
    if new.is_exact or has_minimum_order or _have_same_terms(old, new):
        return new.terms
    if old.is_exact:
        return old.terms
    # Both came from OCR, which may drop a "$" or a ".". Trust the text that has kept more signs.
    if len(_SIGN_PATTERN.findall(new.text)) > len(_SIGN_PATTERN.findall(old.text)):
        return new.terms
    return old.terms


def _matches_redacted(redacted_text: str, letters: str) -> bool:
    """Return whether an `ocr_key` fits a text such as "Call […] Today" with the gap filled in."""
    text_before, _marker, text_after = redacted_text.partition(HIDDEN_MARKER)
    before, after = ocr_key(text_before), ocr_key(text_after)
    has_enough_letters = len(before + after) > min(PREFIX_LENGTHS)
    return has_enough_letters and letters.startswith(before) and letters.endswith(after)
