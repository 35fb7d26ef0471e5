"""A domain's known phrases, and which of them say the same thing.

Phrases that say the same thing have one *topic*: the ID of the first of them. All phrases of one
offer have one topic.
"""

import re
from bisect import bisect_left, insort
from collections import defaultdict
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain

from ppcfetch.phrases.keys import digits_of, is_near, key_of, outline_of, shape_of, subject_of
from ppcfetch.phrases.splitting import Piece, Place, is_cut
from ppcfetch.prices.amounts import PERCENT
from ppcfetch.prices.terms import AmountRole, OfferKind, Terms, read_terms

_RECENT = 200
"""Phrases with the same terms or the same ends that a new phrase is compared with."""
_END = 3
"""Letters at each end of a key by which a misread phrase is looked for."""
_LONG = 12
"""Letters of a cut phrase from which on its whole text is no news."""
_HIDDEN = "[…]"
_LAST_NUMBER = re.compile(r"[\d.,]+…$")
_SIGN_AS_LETTER = re.compile(r"(?<![^\WA])[ES](?=\d)|(?:(?<=\d)|(?<=\d ))E\b")
_JOINT = re.compile(r" [Il] | ?[Il](?=[A-Z])|(?<=[a-z])I |[,.] ?(?=\S)| ?[-–] ?| ")


@dataclass(frozen=True, slots=True)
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
    """Whether the phrase gives a known offer a further subject, such as another town."""

    @property
    def subject(self) -> frozenset[str]:
        """The words that say what is on offer."""
        return subject_of(self.text, self.terms) if self.terms else frozenset()

    @property
    def shape(self) -> str:
        """What stays of the phrase when its amounts change."""
        return shape_of(self.text, self.terms)


class Phrasebook:
    """Recognises the phrases of a domain's ads. `added` has those that are not stored yet."""

    def __init__(self, known: Iterable[Phrase]) -> None:
        self.added: list[Phrase] = []
        self._last_id = 0
        self._exact: dict[tuple[str, str, Place], Phrase] = {}
        self._by_key: dict[str, Phrase] = {}
        self._filed: defaultdict[Hashable, list[Phrase]] = defaultdict(list)
        for phrase in known:
            self._file(phrase)
        self._keys = sorted(self._by_key)

    def read(
        self, pieces: Iterable[tuple[str, Piece]], *, is_news: bool
    ) -> Mapping[tuple[str, Piece], Sequence[Phrase]]:
        """Return the phrases in each piece of an advertiser's ads, and add the unknown phrases.

        Whole and short pieces are read first, so that cut and joined pieces are recognised.
        """

        def order(one: tuple[str, Piece]) -> tuple[bool, bool, int]:
            text = one[1].text
            return (
                is_cut(text),
                not any(map(str.isdecimal, text)) and "sale" in text.lower(),
                len(text),
            )

        in_order = sorted(dict.fromkeys(pieces), key=order)
        return {one: self._read(*one, is_news=is_news) for one in in_order}

    def _read(self, advertiser_id: str, piece: Piece, *, is_news: bool) -> list[Phrase]:
        if known := self._exact.get((advertiser_id, piece.text, piece.place)):
            return [known]
        text = piece.text if piece.is_exact else self._with_currency(piece.text)
        terms = read_terms(_LAST_NUMBER.sub("", text))
        self._last_id = number = self._last_id + 1
        new = Phrase(number, number, advertiser_id, text, piece.place, piece.is_exact, terms)
        if known := self._exact.get((advertiser_id, text, piece.place)):
            return [known]
        if same := self._same_words(new):
            new = replace(new, topic=same.topic, terms=_better_terms(same, new))
        elif whole := self._whole_of(new):
            if _signature(whole) != _signature(new):
                return []  # What is left does not say which offer it was.
            new = replace(new, topic=whole.topic)
        elif parts := self._parts_of(piece):
            return [*chain(*(self._read(advertiser_id, one, is_news=is_news) for one in parts))]
        elif terms and (offer := self._same_offer(new, terms, is_news=is_news)):
            is_variant = not (new.subject <= offer.subject or is_cut(text))
            new = replace(new, topic=offer.topic, is_variant=is_variant)
        self.added.append(new)
        if key_of(text) not in self._by_key:
            insort(self._keys, key_of(text))
        self._file(new)
        return [new]

    def _file(self, phrase: Phrase) -> None:
        self._last_id = max(self._last_id, phrase.id)
        self._exact[phrase.advertiser_id, phrase.text, phrase.place] = phrase
        self._by_key.setdefault(key_of(phrase.text), phrase)
        labels: list[Hashable] = [_outline(phrase), *_ends(phrase)]
        if terms := phrase.terms:
            labels += [("offer", phrase.shape), ("subject", phrase.subject), terms.kind]
            labels += [terms.signature, (terms.signature, phrase.subject)]
        if _HIDDEN in phrase.text:
            labels.append(_HIDDEN)
        elif is_cut(phrase.text) and len(key_of(phrase.text)) >= _LONG:
            labels.append(("cut", key_of(phrase.text)[:_LONG]))
        for label in labels:
            self._filed[label].append(phrase)

    def _under(self, label: Hashable) -> list[Phrase]:
        """Return the latest phrases that are filed under a label, the latest first."""
        return self._filed.get(label, [])[: -_RECENT - 1 : -1]

    def _with_currency(self, text: str) -> str:
        """Return a text in which "E80" is "£80" again, if a known offer has that shape."""
        if _SIGN_AS_LETTER.search(text):
            for sign in "$£€":
                mended = _SIGN_AS_LETTER.sub(sign, text)
                known = self._under(("offer", shape_of(mended, read_terms(mended))))
                if any(sign in one.text for one in known):
                    return mended
        return text

    def _same_words(self, new: Phrase) -> Phrase | None:
        """Return a phrase that differs only in spelling, a misread letter or a running number."""
        key, outline, signature = key_of(new.text), outline_of(new.text, None), _signature(new)
        same = self._by_key.get(key)
        if same and not (same.is_exact and new.is_exact and _signature(same) != signature):
            return same
        if (outline or new.terms) and (alike := self._under(_outline(new))):
            return alike[0]
        for one in chain(*map(self._under, _ends(new))):
            if (one.is_exact and new.is_exact) or not _is_same_kind(one, new):
                continue
            if is_near(key_of(one.text), key) or is_near(outline_of(one.text, None), outline):
                return one
        longer = (
            one for one in self._under(("cut", key[:_LONG])) if key.startswith(key_of(one.text))
        )
        named = (one for one in self._under(_HIDDEN) if _fills_hidden(one.text, key))
        return next((one for one in chain(longer, named) if _signature(one) == signature), None)

    def _whole_of(self, new: Phrase) -> Phrase | None:
        """Return a phrase that begins with a cut one. Further titles are cut without dots."""
        if not is_cut(new.text) and (new.place is not Place.TITLE or new.text[-1].isdecimal()):
            return None
        key = key_of(new.text)
        place = bisect_left(self._keys, key)
        whole = [
            self._by_key[one] for one in self._keys[place : place + _END] if one.startswith(key)
        ]
        return min(whole, key=lambda one: _signature(one) != _signature(new), default=None)

    def _parts_of(self, piece: Piece) -> Sequence[Piece]:
        """Return the two phrases that OCR has joined by misreading the sign between them."""
        text = piece.text
        for joint in () if piece.is_exact or piece.place is Place.TITLE else _JOINT.finditer(text):
            sides = text[: joint.start()], text[joint.end() :]
            known = [one for side in sides if (one := self._by_key.get(key_of(side)))]
            is_sentence = piece.place is Place.DESCRIPTION and not sides[1][:1].islower()
            is_likely = any(one.place is piece.place and " " in one.text for one in known)
            is_joint = joint[0] in {" I ", " -", " –"} or (is_sentence and is_likely)
            if all(sides) and (len(known) == len(sides) or (known and is_joint)):
                return [replace(piece, text=side) for side in sides]
        return ()

    def _same_offer(self, new: Phrase, terms: Terms, *, is_news: bool) -> Phrase | None:
        """Return a phrase that makes the same offer in other words."""
        subject = new.subject
        if same := self._under((terms.signature, subject)):
            return same[0]
        if terms.kind is OfferKind.TRIAL:
            trials = self._under(OfferKind.TRIAL)
            topics = {one.topic for one in trials if one.terms and one.terms.detail}
            return next(
                (one for one in trials if not terms.detail or one.topic not in topics), None
            )
        if terms.kind is OfferKind.SALE:
            others = chain(self._under(OfferKind.SALE), self._under(OfferKind.AMOUNT))
            return next((one for one in others if _is_same_sale(subject, one)), None)
        if is_news and subject and self._under(("subject", subject)):
            return None  # This subject had other terms, so a coincidence must not hide the change.
        alike = self._under(terms.signature)
        return next((one for one in alike if _may_share(new, one, terms)), None)


def _signature(phrase: Phrase) -> Hashable:
    return phrase.terms.signature if phrase.terms else None


def _outline(phrase: Phrase) -> Hashable:
    return "outline", outline_of(phrase.text, phrase.terms), _signature(phrase)


def _is_same_kind(one: Phrase, other: Phrase) -> bool:
    """Return whether two offers differ in nothing that one misread letter could not explain."""
    if one.terms is None or other.terms is None:
        return True
    ours, theirs = ({term.amount.unit for term in own.amounts} for own in (one.terms, other.terms))
    is_trial = OfferKind.TRIAL in {one.terms.kind, other.terms.kind}
    is_other_length = is_trial and one.terms.detail and one.terms.detail != other.terms.detail
    return (PERCENT in ours) == (PERCENT in theirs) and not (is_other_length and other.terms.detail)


def _ends(phrase: Phrase) -> list[Hashable]:
    """Return two labels, of which one misread letter leaves at least one as it is."""
    digits, key = digits_of(phrase.text, phrase.terms), key_of(phrase.text)
    return [("start", digits, key[:_END]), ("end", digits, key[-_END:])]


def _better_terms(known: Phrase, new: Phrase) -> Terms | None:
    """Return the terms of two readings of one phrase. OCR loses signs and decimal points."""
    if new.terms is None or known.terms is None:
        return new.terms or known.terms
    if new.is_exact or _signature(known) == _signature(new):
        return new.terms
    has_more = len(re.findall(r"[.,%$£€]", new.text)) > len(re.findall(r"[.,%$£€]", known.text))
    return new.terms if has_more and not known.is_exact else known.terms


def _fills_hidden(hidden: str, key: str) -> bool:
    """Return whether a key is that of a phrase whose name is no longer hidden."""
    before, _name, after = map(key_of, hidden.partition(_HIDDEN))
    return len(before + after) > _END and key.startswith(before) and key.endswith(after)


def _is_same_sale(name: frozenset[str], other: Phrase) -> bool:
    if other.terms and other.terms.kind is OfferKind.SALE:
        return name <= other.subject or frozenset() < other.subject <= name
    is_discount = other.terms and other.terms.of_role(AmountRole.DISCOUNT)
    return bool(is_discount and name <= other.subject and "sale" in other.text.lower())


def _may_share(new: Phrase, other: Phrase, terms: Terms) -> bool:
    """Return whether two phrases with the same terms are one offer."""
    is_one_sale = terms.is_up_to and other.terms is not None and other.terms.is_up_to
    is_one_plan = terms.kind is OfferKind.AMOUNT and bool(terms.detail)
    fewest = min(len(new.subject), len(other.subject))
    return is_one_sale or is_one_plan or 2 * len(new.subject & other.subject) >= fewest
