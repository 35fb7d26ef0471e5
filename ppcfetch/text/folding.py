"""Folding words, so that wordings and names that are nearly the same are equal.

This is coarser than `comparing`, which finds words: every mark is dropped, since OCR often
misreads them. Each Chinese, Japanese and Korean character counts as a word. Stored keys of wordings
depend on these rules.
"""

import re
import unicodedata
from collections.abc import Iterator
from functools import lru_cache

_LETTERS = str.maketrans({"ı": "i", "ł": "l", "ø": "o", "đ": "d", "æ": "ae", "œ": "oe", "ß": "ss"})  # noqa: RUF001 - letters on purpose
_UNSPACED = re.compile(
    "([\u3040-\u30ff\u3400-\u4dbf\u4e00-\u9fff\uac00-\ud7af\uf900-\ufaff\U00020000-\U0003ffff])"
)
_NOT_WORDS = re.compile(r"[\W_]+")
_DIGITS = re.compile(r"[0-9]+")
_ALIKE = str.maketrans({"l": "i", "o": "0"})


def fold(text: str) -> str:
    """Return the words of a text in lower case, without accents, separated by single spaces."""
    return _spaced(text).strip()


def folded_words(text: str) -> Iterator[tuple[str, int, int]]:
    """Yield the words of `fold`, each with where it begins and ends in the text."""
    word, begin, end = "", 0, 0
    for place, letter in enumerate(f"{text} "):
        for part in _folded_letter(letter):
            if part != " ":
                begin = begin if word else place
                word, end = word + part, place + 1
            elif word:
                yield word, begin, end
                word = ""


@lru_cache(maxsize=10_000)
def wording_key(headline: str | None, description: str | None) -> str | None:
    """Return a text that is equal for ads that say the same, or None without words.

    Numbers do not count, nor do letters that are easily confused when read from a picture.
    """
    words = fold(f"{headline or ''} {description or ''}")
    key = _DIGITS.sub("0", words.replace(" ", "")).translate(_ALIKE)
    return key[:400] or None


def distance(one: str, other: str) -> int:
    """Return how many letters were added, left out, replaced or swapped with the next one."""
    before, last = list[int](), list(range(len(other) + 1))
    for row, letter in enumerate(one, start=1):
        now = [row]
        for column, wanted in enumerate(other, start=1):
            least = min(last[column] + 1, now[-1] + 1, last[column - 1] + (letter != wanted))
            if row > 1 < column and letter == other[column - 2] and one[row - 2] == wanted:
                least = min(least, before[column - 2] + 1)
            now.append(least)
        before, last = last, now
    return last[-1]


def _spaced(text: str) -> str:
    if text.isascii():
        return _NOT_WORDS.sub(" ", text.lower())
    letters = unicodedata.normalize("NFKD", text.casefold().translate(_LETTERS))
    plain = "".join(letter for letter in letters if not unicodedata.combining(letter))
    composed = unicodedata.normalize("NFC", plain)
    return _NOT_WORDS.sub(" ", _UNSPACED.sub(r" \1 ", composed))


_folded_letter = lru_cache(maxsize=5_000)(_spaced)
