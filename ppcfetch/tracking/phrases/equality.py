"""Whether two phrases, or two whole ads, are equal but for one amount.

No word, sign or date is left out. Case does not count, nor do the letters that OCR confuses if one
of the texts was read from a picture.
"""

import re
from functools import lru_cache
from itertools import pairwise

from ppcfetch.days import LAG, RECENT
from ppcfetch.text.languages.loader import ENGLISH, pattern, plain
from ppcfetch.text.prices.terms import AmountRole, changed_terms
from ppcfetch.tracking.phrases.changes import can_replace
from ppcfetch.tracking.phrases.history import History, Sighting
from ppcfetch.tracking.phrases.keys import is_near, key_of, without_amounts
from ppcfetch.tracking.phrases.phrase import JOINT, Phrase, terms_of
from ppcfetch.tracking.phrases.splitting import is_cut

_DIGITS_AND_SIGNS = re.compile(r"\d+|[^\w\s.,:;!'’®™–—-]")
_NUMBERS = re.compile(r"(?<![^\W\d]{2})\d+(?![^\W\d]{2})|\d\d+|\+")
"""Leaves out the digit in "Fr0m"."""


def are_equal_ads(history: History, new: Sighting, old: Sighting) -> bool:
    """Return whether two whole ads differ only in one amount and in the order of their phrases."""
    if len(new.version.phrase_ids) != len(old.version.phrase_ids):
        return False
    if not _have_same_words(new.phrase, old.phrase):
        return False
    ours, theirs = (history.phrases_in(one.version) for one in (new, old))
    if terms_of(new.phrase).of_role(AmountRole.PRICE) and not any(one.words for one in ours):
        return False  # Only a picture says what costs so much.
    # What is cut off the offer or the headline may be the model or the town.
    if is_cut(new.phrase.text) or any(map(is_cut, new.phrase.headline.split(JOINT))):
        return False
    if _may_be_reversed_route(new.phrase, ours, theirs):
        return False
    # In "Sofas - £399 - Beds - £199", the order says which price is whose.
    if len({one.topic for one in ours if one.is_bare and one.place is new.phrase.place}) <= 1:
        ours, theirs = sorted(ours, key=_sort_key), sorted(theirs, key=_sort_key)
    is_exact = new.version.picture is None and old.version.picture is None
    allowed = _changes(new.phrase, old.phrase)
    return all(
        _is_same_text(_frame(one), _frame(other), is_exact=is_exact)
        and (one.text == other.text or _changes(one, other) <= allowed)
        for one, other in zip(ours, theirs, strict=True)
    )


def _may_be_reversed_route(offer: Phrase, ours: list[Phrase], theirs: list[Phrase]) -> bool:
    """Return whether two ads are like "London - Paris - From £49" and "Paris - London - £79"."""
    swapped = {(second.topic, first.topic) for first, second in pairwise(theirs)}
    has_swapped_names = any(
        (first.topic, second.topic) in swapped and _is_name(first) and _is_name(second)
        for first, second in pairwise(ours)
    )
    journeys = (pattern(ENGLISH, "journeys").search(plain(one.text)) for one in ours)
    return has_swapped_names and (offer.is_bare or any(journeys))


def _is_name(phrase: Phrase) -> bool:
    return bool(phrase.words) and not phrase.terms and phrase.text.count(" ") <= 1


def are_comparable(history: History, new: Sighting, old: Sighting) -> bool:
    """Return whether two ads are worth quoting side by side.

    Google recombines headlines, so "Tents - From $80 - Oakly" may be followed by "Free Returns -
    Tents - From $60". The words of a bare amount are the phrases that no ad showed without it.
    """
    if new.phrase.topic == old.phrase.topic or new.phrase.advertiser_id != old.phrase.advertiser_id:
        return False
    if _have_same_words(new.phrase, old.phrase) or _may_say_was_of(new.phrase, old.phrase):
        return True
    day = new.version.first_day
    is_followed = day - LAG <= old.version.last_day < day
    if not (is_followed and (old.phrase.is_bare or new.phrase.is_bare)):
        return False
    if not can_replace(terms_of(old.phrase), terms_of(new.phrase)):
        return False
    words = set(old.phrase.words)
    for phrase in history.phrases_in(old.version):
        if not phrase.terms and phrase.text in old.phrase.own_words.split(JOINT):
            ads = (one for one, _ in history.sample(phrase.topic, phrase.advertiser_id))
            before = (one for one in ads if one.first_day < day <= one.last_day + RECENT)
            if all(old.phrase.topic in history.topics_in(one) for one in before):
                words |= phrase.words
    return bool(words) and words <= new.phrase.subject


@lru_cache(maxsize=1_000)
def _have_same_words(new: Phrase, old: Phrase) -> bool:
    """Return whether two offers have the same words of their own, and differ in one amount."""
    is_comparable = is_same_wording(new, old) and can_replace(terms_of(old), terms_of(new))
    return is_comparable and len(_changes(new, old)) == 1


def is_same_wording(one: Phrase, other: Phrase) -> bool:
    """Return whether two offers are equal but for their amounts and one misread letter."""
    return _are_alike(one.own_words, other.own_words, is_exact=one.is_exact and other.is_exact)


def names_old_price(new: Phrase, old: Phrase) -> bool:
    """Return whether a new "Tents: Was $80, Now $60" names the price of an old "Tents Only $80"."""
    former = terms_of(new).former
    if not (former and _may_say_was_of(new, old)):
        return False
    was, _now = changed_terms(terms_of(old), terms_of(new))[0]
    return was.amount.value == former.value


def _may_say_was_of(new: Phrase, old: Phrase) -> bool:
    """After "Tents Only $50", the words "Tents: Was $80, Now $60" must not pass for a cut."""
    if not (new.says_was and can_replace(terms_of(old), terms_of(new))):
        return False
    fewer, more = sorted((new.subject, old.subject), key=len)
    return bool(fewer) and fewer <= more


def _changes(new: Phrase, old: Phrase) -> set[tuple[object, object]]:
    """Return each pair of an old and a new value that differ, in the order of two phrases."""
    pairs = zip(_values(old), _values(new), strict=False)
    return {(was, now) for was, now in pairs if was != now}


def _values(phrase: Phrase) -> list[object]:
    if (terms := phrase.terms) is None:
        return []
    amounts = [*(one.amount for one in terms.amounts), terms.former]
    return [(one.value, one.currency) for one in amounts if one] or [terms.detail]


def _frame(phrase: Phrase) -> str:
    return without_amounts(phrase.text, phrase.terms)


def _sort_key(phrase: Phrase) -> str:
    return key_of(_frame(phrase))


def _is_same_text(one: str, other: str, *, is_exact: bool) -> bool:
    if is_exact:
        return one.casefold() == other.casefold()
    has_same_signs = _DIGITS_AND_SIGNS.findall(one) == _DIGITS_AND_SIGNS.findall(other)
    return has_same_signs and key_of(one) == key_of(other)


@lru_cache(maxsize=50_000)
def _are_alike(one: str, other: str, *, is_exact: bool) -> bool:
    if is_exact:
        return one.casefold() == other.casefold()
    ours, theirs = key_of(one), key_of(other)
    has_same_numbers = ours == theirs or _NUMBERS.findall(one) == _NUMBERS.findall(other)
    return has_same_numbers and is_near(ours, theirs)
