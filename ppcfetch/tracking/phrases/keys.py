"""Simplified forms of a phrase, in which OCR errors, amounts or deadlines do not count."""

import re
from functools import lru_cache

from ppcfetch.text.folding import fold
from ppcfetch.text.languages import language_of
from ppcfetch.text.languages.loader import FURTHER, pattern, plain
from ppcfetch.text.prices.terms import OfferKind, Terms

_SIGNS = str.maketrans({"$": "s", "£": "e", "€": "e", "™": ""})
_ALIKE = str.maketrans("a0i1c5f", "oollest")
_MISREAD = {"l": "i", "I": "l", "1": "l", "0": "o", "o": "a", "c": "e", "f": "t"}
"""What OCR reads, and the letter that may have stood there."""
_NO_DIGITS = re.compile(r"\D")
_GLUED = re.compile(r"(?<=[a-z]{2})(?=[A-Z])")
_PLURAL = re.compile(r"(?<=tch|.sh)es$|s$")
_MIN_NEAR = 6
"""Letters from which on two keys may differ in one."""
_SCRIPTS = ("\u3041-\u309f", "\u30a1-\u30fa\u30fc", "\u3400-\u9fff", "\uac00-\ud7af")
_WORD = re.compile("|".join([*(f"[{one}]+" for one in _SCRIPTS), rf"[^\W_{''.join(_SCRIPTS)}]+"]))
"""Where there are no spaces, a word ends with its script, or at a stop word."""


@lru_cache(maxsize=50_000)
def key_of(text: str) -> str:
    """Return the letters and digits of a text. Those that OCR confuses are equal."""
    return fold(text.translate(_SIGNS)).replace(" ", "").replace("rn", "m").translate(_ALIKE)


@lru_cache(maxsize=50_000)
def shape_of(text: str, terms: Terms | None) -> str:
    """Return the key that "Tents $80, 3 Days Left" shares with "Tents $60, 2 Days Left"."""
    return key_of(_without(plain(without_amounts(text, terms)), language_of(text), "countdowns"))


@lru_cache(maxsize=50_000)
def outline_of(text: str, terms: Terms | None) -> str:
    """Return a phrase's key without amounts, deadlines, years, ratings and counts."""
    return key_of(_without_running_numbers(without_amounts(text, terms), language_of(text)))


@lru_cache(maxsize=50_000)
def sale_name(text: str, language: str) -> str:
    """Return the keys of the words that lead up to "sale": "spring" of "Shop the Spring Sale"."""
    words = plain(text)
    sale = pattern(language, "sale").search(words)
    before = re.split(r"[,:;!?#]", words[: sale.end() if sale else 0])[-1]
    return " ".join(sorted(telling_words(before, language)))


@lru_cache(maxsize=50_000)
def telling_words(text: str, language: str = "") -> frozenset[str]:
    """Return the keys of a text's words but for stop words. "Now only # a month" has none."""
    language = language or language_of(text) or FURTHER
    words = pattern(language, "per").sub("#", plain(_GLUED.sub(" ", text)))
    found = _WORD.findall(_without(words, language, "countdowns", "stop_words", "discount_words"))
    return frozenset(key_of(_PLURAL.sub("", one) if one[1:].isalpha() else one) for one in found)


@lru_cache(maxsize=50_000)
def may_be_stop_words(text: str, language: str) -> bool:
    """Return whether mending one letter leaves only stop words, as in "Startlng at #"."""
    mended = (
        text[:place] + _MISREAD[letter] + text[place + 1 :]
        for place, letter in enumerate(text)
        if letter in _MISREAD
    )
    return any(not telling_words(one, language) for one in mended)


def is_message(text: str, language: str = "") -> bool:
    """Return whether a phrase speaks to the reader or announces something, and is no mere name."""
    words, language = plain(text).strip(), language or language_of(text) or FURTHER
    return words.endswith(("?", "!")) or bool(pattern(language, "message").search(words))


def has_stop_word(text: str, language: str) -> bool:
    """Return whether a phrase has a word of a language, or of English, that names no thing."""
    return bool(pattern(language or FURTHER, "stop_words").search(plain(text)))


def words_of(text: str) -> list[str]:
    """Return the key of each word."""
    return list(map(key_of, fold(text).split()))


def is_near(one: str, other: str) -> bool:
    """Return whether two keys are equal but for one letter that is added, lost or misread."""
    shorter, longer = sorted((len(one), len(other)))
    if longer - shorter > 1 or longer < _MIN_NEAR:
        return one == other
    same = _common(one, other)
    return same + _common(one[same:][::-1], other[same:][::-1]) >= longer - 1


def digits_of(text: str, terms: Terms | None) -> str:
    """Return the digits of a phrase, but for those of deadlines, years, ratings and counts."""
    language = language_of(text)
    for amount in _amounts_of(terms):
        # Between letters, no amount is taken for a year or a count.
        text = text.replace(amount, f" x{_NO_DIGITS.sub('', amount)}x ")
    return _NO_DIGITS.sub("", _without_running_numbers(text, language))


def _common(one: str, other: str) -> int:
    """Return with how many equal letters two keys begin."""
    pairs = enumerate(zip(one, other, strict=False))
    return next((place for place, (a, b) in pairs if a != b), min(len(one), len(other)))


def without_amounts(text: str, terms: Terms | None) -> str:
    """Return a phrase with `#` for each amount, and for the numbers of a trial or a bundle."""
    if terms and terms.kind in {OfferKind.TRIAL, OfferKind.BUNDLE}:
        return re.sub(r"\d+", "#", text)
    for amount in _amounts_of(terms):
        text = text.replace(amount, "#")
    return text


def _amounts_of(terms: Terms | None) -> list[str]:
    """Return the amounts as they are written, the longest first."""
    amounts = [*(one.amount for one in terms.amounts), terms.former] if terms else []
    return sorted((one.written for one in amounts if one), key=len, reverse=True)


def _without(words: str, language: str, *parts: str) -> str:
    for part in parts:
        words = pattern(language, part).sub(" ", words)
    return words


def _without_running_numbers(text: str, language: str) -> str:
    """Return a text without deadlines, years, ratings and counts."""
    return _without(plain(text), language, "countdowns", "running_numbers")
