"""Normalise text, so that nearly identical ad texts and names compare equal.

This is coarser than the search normalisation in `comparing`: all combining marks are dropped, since
OCR often misreads them. Each Chinese, Japanese and Korean character counts as a word. The results
of `wording_key` are stored, and depend on these rules.
"""

import re
import unicodedata
from collections.abc import Iterator
from functools import lru_cache

_TO_ASCII = str.maketrans({"ı": "i", "ł": "l", "ø": "o", "đ": "d", "æ": "ae", "œ": "oe", "ß": "ss"})  # noqa: RUF001 - letters on purpose
_CJK_PATTERN = re.compile(
    "([\u3040-\u30ff\u3400-\u4dbf\u4e00-\u9fff\uac00-\ud7af\uf900-\ufaff\U00020000-\U0003ffff])"
)
_NON_WORD_PATTERN = re.compile(r"[\W_]+")
_DIGITS_PATTERN = re.compile(r"[0-9]+")
_OCR_LOOKALIKES = str.maketrans({"l": "i", "o": "0"})
_MAX_KEY_LENGTH = 400


def fold_text(text: str) -> str:
    """Return the words of a text in lower case, without accents, separated by single spaces."""
    return _normalise(text).strip()


def folded_words(text: str) -> Iterator[tuple[str, int, int]]:
    """Yield the words of `fold_text`, each with where it begins and ends in the text."""
    word, begin, end = "", 0, 0
    for index, letter in enumerate(f"{text} "):
        for character in _normalise_letter(letter):
            if character != " ":
                if not word:
                    begin = index
                word += character
                end = index + 1
            elif word:
                yield word, begin, end
                word = ""


@lru_cache(maxsize=10_000)
def wording_key(headline: str | None, description: str | None) -> str | None:
    """Return a key shared by ads with the same text, or None if the ad has no text.

    The key ignores the values of numbers, and equates letters that OCR easily confuses.
    """
    words = fold_text(f"{headline or ''} {description or ''}")
    key = _DIGITS_PATTERN.sub("0", words.replace(" ", "")).translate(_OCR_LOOKALIKES)
    return key[:_MAX_KEY_LENGTH] or None


def edit_distance(source: str, target: str) -> int:
    """Return the edit distance, counting insertions, deletions, changes and adjacent swaps."""
    # In the usual table, a cell is the distance between `source[:row]` and `target[:column]`.
    before_previous: list[int] = []
    previous = list(range(len(target) + 1))
    for row, old in enumerate(source, start=1):
        current = [row]
        for column, new in enumerate(target, start=1):
            change = previous[column - 1] + (0 if old == new else 1)
            cost = min(previous[column] + 1, current[-1] + 1, change)
            if row > 1 and column > 1 and old == target[column - 2] and source[row - 2] == new:
                cost = min(cost, before_previous[column - 2] + 1)  # a swap
            current.append(cost)
        before_previous, previous = previous, current
    return previous[-1]


def _normalise(text: str) -> str:
    if text.isascii():
        return _NON_WORD_PATTERN.sub(" ", text.lower())
    letters = unicodedata.normalize("NFKD", text.casefold().translate(_TO_ASCII))
    plain = "".join(letter for letter in letters if not unicodedata.combining(letter))
    composed = unicodedata.normalize("NFC", plain)
    return _NON_WORD_PATTERN.sub(" ", _CJK_PATTERN.sub(r" \1 ", composed))


_normalise_letter = lru_cache(maxsize=5_000)(_normalise)
