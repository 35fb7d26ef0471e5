"""A domain's known phrases, and which of them say the same thing.

Phrases that say the same thing have one *topic*: the ID of the first of them. So have all
phrases with the same terms, such as "Only $6/month" and "Protect your photos for $6/month".
"""

import re
from bisect import insort
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import chain, takewhile

from ppcfetch.text.languages import language_of
from ppcfetch.text.prices.amounts import PERCENT, find_amounts
from ppcfetch.text.prices.terms import AmountRole, OfferKind, Terms, read_terms
from ppcfetch.tracking.phrases.keys import is_near, key_of, outline_of, words_of
from ppcfetch.tracking.phrases.phrase import (
    BEGINNINGS,
    HIDDEN,
    JOINT,
    LONG,
    end_keys,
    has_long_description,
    offer_key,
    outline_key,
    search_keys,
    terms_key,
    terms_of,
    text_key,
)
from ppcfetch.tracking.phrases.phrase import Phrase as Phrase  # noqa: PLC0414 - released here
from ppcfetch.tracking.phrases.splitting import Piece, Place, is_cut

COMPARED = 50
"""So many phrases with one search key, the latest, are compared with a new phrase."""

_FEW_WORDS = 4
_LAST_NUMBER = re.compile(r"[\d.,]+…$")
_JOINT = re.compile(r" [Il] | ?[Il](?=[A-Z])|(?<=[a-z])I |[,.] ?(?=\S)| ?[-–](?!\d+ ?%) ?| ")

_Search = Callable[[Collection[str]], Iterable[Phrase]]


class Phrasebook:
    """Recognises the phrases of a domain's ads. `added` has those that are not stored yet."""

    def __init__(
        self, known: Iterable[Phrase], search: _Search | None = None, last_id: int = 0
    ) -> None:
        """Unless all phrases are `known`, `search` returns the stored ones with some keys."""
        self.added: list[Phrase] = []
        self._search, self._last_id = search, last_id
        self._searched: set[str] = set()
        self._ids: set[int] = set()
        self._filed: defaultdict[str, list[Phrase]] = defaultdict(list)
        for phrase in known:
            self._file(phrase)

    def read(
        self,
        pieces: Iterable[tuple[str, Piece]],
        *,
        is_news: bool = False,  # noqa: ARG002 - released; news and the past are read alike
    ) -> Mapping[tuple[str, Piece], Sequence[Phrase]]:
        """Return the phrases in each piece of an advertiser's ads, and add the unknown phrases.

        Whole and short pieces are read first, so that cut and joined pieces are recognised.
        """
        every = dict.fromkeys(pieces)
        self._load(text_key(_unread(*one)) for one in every)
        new = {one: _with_terms(*one) for one in every if not self._exactly(_unread(*one))}
        self._load(key for phrase in new.values() for key in _wanted_keys(phrase))
        in_order = sorted(every, key=lambda one: (is_cut(one[1].text), len(one[1].text)))
        return {one: self._read(*one, new.get(one)) for one in in_order}

    def quote(self, ads: Sequence[Sequence[Phrase]]) -> list[list[Phrase]]:
        """Return the offers of each ad as they are quoted, and add the unknown quotations."""
        every = list(map(_quotations, ads))
        self._load(key for own in every for one in own for key in _quotation_keys(one))
        return [list(map(self._stored, own)) for own in every]

    def name(self, pairs: Sequence[tuple[Phrase, Phrase]]) -> list[Phrase]:
        """Return the quotation that each offer makes with a phrase, and add the unknown ones."""
        return [own[-1] for own in self.quote([(name, offer) for offer, name in pairs])]

    def _stored(self, quotation: Phrase) -> Phrase:
        if known := quotation if quotation.id else self._exactly(quotation):
            return known
        name = self._stored(quotation.name) if quotation.name else None
        return self._add(replace(quotation, name=name), quotation if quotation.topic else None)

    def _read(self, advertiser_id: str, piece: Piece, new: Phrase | None = None) -> list[Phrase]:
        if known := self._exactly(_unread(advertiser_id, piece)):
            return [known]
        new = new or _with_terms(advertiser_id, piece)
        if same := self._same_words(new):
            new = replace(new, terms=_better_terms(same, new))
        elif same := self._whole_of(new):
            if terms_key(same.terms) != terms_key(new.terms):
                return []  # What is left does not say which offer it was.
        elif parts := self._parts_of(piece):
            return [*chain(*(self._read(advertiser_id, one) for one in parts))]
        if new.terms and not (same and same.is_sale and new.is_sale):
            same = next(iter(self._under(offer_key(new))), None)
            new = replace(new, is_variant=same is not None and not new.words <= same.words)
        return [self._add(new, same)]

    def _add(self, new: Phrase, same: Phrase | None) -> Phrase:
        number = self._last_id + 1
        new = replace(new, id=number, topic=same.topic if same else number)
        self.added.append(new)
        self._file(new)
        return new

    def _file(self, phrase: Phrase) -> None:
        if phrase.id not in self._ids:
            self._ids.add(phrase.id)
            self._last_id = max(self._last_id, phrase.id)
            for key in search_keys(phrase):
                insort(self._filed[key], phrase, key=lambda one: one.id)

    def _load(self, keys: Iterable[str]) -> None:
        if self._search and (wanted := set(keys) - self._searched):
            self._searched |= wanted
            for phrase in self._search(wanted):
                self._file(phrase)

    def _under(self, key: str) -> list[Phrase]:
        """Return the latest phrases with a search key, the latest first."""
        self._load([key])
        return self._filed.get(key, [])[: -COMPARED - 1 : -1]

    def _exactly(self, phrase: Phrase) -> Phrase | None:
        return next(iter(self._under(text_key(phrase))), None)

    def _with_key(self, text: str) -> Phrase | None:
        return next(reversed(self._under(f"key {key_of(text)}")), None)

    def _same_words(self, new: Phrase) -> Phrase | None:
        """Return a phrase that differs only in spelling, a misread letter or a running number."""
        key, outline, terms = key_of(new.text), outline_of(new.text, None), terms_key(new.terms)
        same = self._with_key(new.text)
        if same and not (same.is_exact and new.is_exact and terms_key(same.terms) != terms):
            return same
        if (outline or new.terms) and (alike := self._under(outline_key(new))):
            return alike[0]
        for one in chain(*map(self._under, end_keys(new))):
            if (one.is_exact and new.is_exact) or not _is_same_kind(one, new):
                continue
            if is_near(key_of(one.text), key) or is_near(outline_of(one.text, None), outline):
                return one
        longer = (
            one for one in self._under(f"cut {key[:LONG]}") if key.startswith(key_of(one.text))
        )
        named = (one for one in self._under(HIDDEN) if _fills_hidden(one.text, key))
        return next((one for one in chain(longer, named) if terms_key(one.terms) == terms), None)

    def _whole_of(self, new: Phrase) -> Phrase | None:
        """Return a phrase that begins with a cut one. Further titles are cut without dots."""
        key, terms = key_of(new.text), terms_key(new.terms)
        found = (one for search in _whole_keys(new) for one in self._under(search))
        whole = [one for one in found if key_of(one.text).startswith(key)]
        if not is_cut(new.text):  # A title that ends with a whole word may be a product's name.
            words = words_of(new.text)
            whole = [one for one in whole if words_of(one.text)[: len(words)] != words]
        return min(whole, key=lambda one: terms_key(one.terms) != terms, default=None)

    def _parts_of(self, piece: Piece) -> Sequence[Piece]:
        """Return the two phrases that OCR has joined by misreading the sign between them."""
        for joint, sides in _joints(piece.text, piece.place, is_exact=piece.is_exact):
            known = [one for side in sides if (one := self._with_key(side))]
            is_sentence = piece.place is Place.DESCRIPTION and not sides[1][:1].islower()
            is_likely = any(one.place is piece.place and " " in one.text for one in known)
            is_joint = joint in {" I ", " -", " –"} or (is_sentence and is_likely)
            is_known = len(known) == len(sides) and not (joint == " " and known[-1].is_bare)
            if is_known or (known and is_joint):
                return [replace(piece, text=side) for side in sides]
        return ()


def _unread(advertiser_id: str, piece: Piece) -> Phrase:
    return Phrase(0, 0, advertiser_id, piece.text, piece.place, piece.is_exact)


def _with_terms(advertiser_id: str, piece: Piece) -> Phrase:
    has_words = any(map(str.isalpha, piece.context))
    terms = read_terms(_LAST_NUMBER.sub("", piece.text), context=piece.context, is_named=has_words)
    language = language_of(piece.text, piece.context)
    return replace(_unread(advertiser_id, piece), terms=terms, language=language)


def _quotations(ad: Sequence[Phrase]) -> list[Phrase]:
    """Return an ad's offers with the whole headline. Beside a discount, a sale is no offer."""
    parts = [one for one in ad if one.place is Place.HEADLINE]
    headline = parts[0] if parts else None
    if len(parts) > 1:
        text, is_exact = JOINT.join(one.text for one in parts), all(one.is_exact for one in parts)
        headline = _unread(ad[0].advertiser_id, Piece(text, Place.HEADLINE, is_exact))
    has_discount = any(one.terms and one.terms.of_role(AmountRole.DISCOUNT) for one in ad)
    found = []
    for before, offer in zip((None, *ad), ad, strict=False):
        if offer.terms and not (offer.is_sale and has_discount):
            is_labelled = before and before.place is offer.place and offer.needs_label
            label = before if is_labelled else _opening_sentence(offer, ad)
            found.append(_after(_after(headline, label) if label else headline, offer))
    return found


def _opening_sentence(offer: Phrase, ad: Sequence[Phrase]) -> Phrase | None:
    """Return a description's first sentence if an offer says too little, as "Only £89" does."""
    if offer.place is Place.HEADLINE:
        is_alone = sum(one.place is Place.HEADLINE for one in ad) == 1
        is_bare_price = offer.is_bare and bool(terms_of(offer).of_role(AmountRole.PRICE))
        says_little = is_alone and (is_bare_price or has_long_description(ad))
    else:
        is_short = offer.is_offer and len(offer.words) <= _FEW_WORDS and has_long_description(ad)
        says_little = offer.place is Place.DESCRIPTION and (offer.is_bare or is_short)
    if not says_little:
        return None
    description = (one for one in ad if one.place is Place.DESCRIPTION)
    before = takewhile(lambda one: one is not offer, description)
    return next((one for one in before if one.words and not one.terms), None)


def _after(name: Phrase | None, phrase: Phrase) -> Phrase:
    if name is None or name is phrase:
        return phrase
    return replace(phrase, id=0, name=name, is_exact=phrase.is_exact and name.is_exact)


def _quotation_keys(phrase: Phrase | None) -> list[str]:
    return [text_key(phrase), *_quotation_keys(phrase.name)] if phrase and not phrase.id else []


def _wanted_keys(new: Phrase) -> list[str]:
    """Return the search keys that reading a new phrase will need, to load all of them at once."""
    key, joints = key_of(new.text), _joints(new.text, new.place, is_exact=new.is_exact)
    keys = [f"key {key}", outline_key(new), *end_keys(new), f"cut {key[:LONG]}", *_whole_keys(new)]
    keys += [f"key {key_of(side)}" for _joint, sides in joints for side in sides]
    return [*keys, offer_key(new)] if new.terms else keys


def _whole_keys(new: Phrase) -> list[str]:
    """Return the search key for the whole text of a phrase, if that may be cut."""
    if not is_cut(new.text) and (new.place is not Place.TITLE or new.text[-1].isdecimal()):
        return []
    key = key_of(new.text)
    return [f"begins {key[:length]}" for length in BEGINNINGS if length <= len(key)][:1]


def _joints(text: str, place: Place, *, is_exact: bool) -> list[tuple[str, tuple[str, str]]]:
    """Return each sign at which OCR may have joined two phrases, with its two sides."""
    found = () if is_exact or place is Place.TITLE else _JOINT.finditer(text)
    joints = ((one[0], (text[: one.start()], text[one.end() :])) for one in found)
    return [(joint, sides) for joint, sides in joints if all(sides)]


def _is_same_kind(one: Phrase, other: Phrase) -> bool:
    """Return whether two offers differ in nothing that one misread letter could not explain."""
    if one.terms is None or other.terms is None:
        return True
    ours, theirs = ({term.amount.unit for term in own.amounts} for own in (one.terms, other.terms))
    is_trial = OfferKind.TRIAL in {one.terms.kind, other.terms.kind}
    is_other_length = is_trial and one.terms.detail and one.terms.detail != other.terms.detail
    return (PERCENT in ours) == (PERCENT in theirs) and not (is_other_length and other.terms.detail)


def _better_terms(known: Phrase, new: Phrase) -> Terms | None:
    """Return the terms of two readings of one phrase. OCR loses signs and decimal points."""
    has_money = any(one.unit != PERCENT for one in find_amounts(known.text))
    if has_money and not (known.terms or new.is_exact):
        return None  # OCR has spoilt the words that made it no price, such as "minimum order".
    if new.terms is None or known.terms is None:
        return new.terms or known.terms
    is_conditional = bool(new.terms.of_role(AmountRole.THRESHOLD))
    if new.is_exact or is_conditional or terms_key(known.terms) == terms_key(new.terms):
        return new.terms
    has_more = len(re.findall(r"[.,%$£€]", new.text)) > len(re.findall(r"[.,%$£€]", known.text))
    return new.terms if has_more and not known.is_exact else known.terms


def _fills_hidden(hidden: str, key: str) -> bool:
    """Return whether a key is that of a phrase whose name is no longer hidden."""
    before, _name, after = map(key_of, hidden.partition(HIDDEN))
    return len(before + after) > min(BEGINNINGS) and key.startswith(before) and key.endswith(after)
