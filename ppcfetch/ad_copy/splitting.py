"""Split an ad's text into phrases: headline parts, sentences and further titles (sitelinks).

"Tents From $80 | Oakly" gives "Tents From $80" and "Oakly". Common OCR errors in separators and
numbers are corrected on the way. `Phrasebook` then matches the pieces to known phrases.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from functools import cache

from ppcfetch.text.languages.loader import split_entries, vocabularies

_MAX_CHARS = 300
"""A longer phrase is truncated. Google itself allows only 90 characters."""
_COUNTDOWN_PATTERN = re.compile(r"\{=?(?:GLOBAL_)?COUNTDOWN\([^{}]{0,80}\}?", re.IGNORECASE)
"""Matches the tag that Google replaces with the time remaining."""
_PLACEHOLDER_PATTERN = re.compile(r"\{[^:{}]{3,30}:([^{}]*)\}?")
"""Matches a tag such as "{KeyWord:Tents}", and captures its default text."""
# Matches "…" and its OCR variants, such as ".." and ",.", but not the placeholder "[…]".
_ELLIPSIS_PATTERN = re.compile(r"(?<!\[)(?:…|[.,]?\.[.,]?\.+|,\.,?(?= |$))")
_SEPARATOR_PATTERN = re.compile(r" [-–—] | ?[|\uff5c] ?| [-–—](?=…)")
# OCR loses a space beside a dash, and reads a bar as a letter. In "-l5%", the dash is a minus.
_OCR_SEPARATOR_PATTERN = re.compile(
    rf"{_SEPARATOR_PATTERN.pattern}| l |(?<=\S)[-–] (?![a-z&])| [-–](?=\D)(?![lIS][\dO]+ ?%)"
)
_OCR_NUMBER_PATTERN = re.compile(
    r"(?<=[$£€])[\dOlIS.,]*\d[\dOlIS]*\b"  # $8O
    r"|\b(?:[lI]?\d[\dOlIS.,]*|[lIS][\dO]+)(?= ?(?:[%€]|kr\b))"  # l5%, 8O kr
    r"|(?<=[$£€] )[lIS]\d*[.,]\d\d\b"  # € l9,99
    r"|\b[lIS]\d+[.,]\d\d(?= ?€)"  # S9,99 €
    r"|(?<![A-Za-z])\d[\dOl.,]*(?= ?[円원元₽])"  # 8OO円
    r"|(?<=[A-Z]{3} )[\dOlIS.,]*\d[\dOlIS]*\b"  # CHF 8O
    r"|\b(?:l\d|\d+[Ol]\d|\d+O)[\dOl]*\b"  # l4, 1O5 or 3O, without a unit
)
"""Matches a number in which OCR may have read digits as letters, as in "$8O" or "l5%"."""
_WAS_NOW_PATTERN = re.compile(
    r"\b((was|now) (?:only |just )?[$£€][\d.,]{0,12}\d)(?:[.!]| [-–|]) "
    r"(?=(?!\2)(?:was|now) (?:only |just )?[$£€])",
    re.IGNORECASE,
)
"""Matches the separator in "Was $80 | Now $60", whose two parts are one offer."""
_AS_DIGITS = str.maketrans("OlIS", "0115")


class Place(StrEnum):
    """The field of an ad in which a phrase appears."""

    HEADLINE = "headline"
    DESCRIPTION = "description"
    TITLE = "further title"


@dataclass(frozen=True, slots=True)
class Piece:
    """The raw text of a phrase in one ad. Truncated text ends in `…`."""

    text: str
    place: Place
    is_exact: bool
    """False if the text was read from a picture."""
    context: str = field(default="", compare=False)
    """The ad's full text, used to detect the language."""


def split_ad(
    headline: str | None, description: str | None, titles: Sequence[str], *, is_exact: bool
) -> list[Piece]:
    """Return the phrases of an ad in their order."""
    parts = (
        (Place.HEADLINE, [headline], _SEPARATOR_PATTERN if is_exact else _OCR_SEPARATOR_PATTERN),
        (Place.DESCRIPTION, [description], _sentence_end()),
        (Place.TITLE, titles, _SEPARATOR_PATTERN),
    )
    context = ". ".join(filter(None, (headline, description, *titles)))
    return [
        Piece(phrase if is_exact else _fix_ocr_errors(phrase), place, is_exact, context)
        for place, texts, separator in parts
        for text in texts
        for phrase in _split(text or "", separator)
    ]


def ends_in_ellipsis(text: str) -> bool:
    """Return whether a phrase is truncated."""
    return text.endswith("…")


@cache
def _sentence_end() -> re.Pattern[str]:
    """Compile a regex for the gap between sentences. Abbreviations and initials end none."""
    abbreviations = (
        entry
        for parts in vocabularies().values()
        for entry in split_entries(parts.get("abbreviations", ""))
    )
    return re.compile(
        "(?<=[.!?])"
        + "".join(rf"(?<!(?<![^\W\d]){entry})" for entry in abbreviations)
        + r"(?<!\b[A-Za-z]\.)"  # Not after an initial.
        + r"(?: |(?=[A-Z][a-z ]))"  # A space, or the next sentence if the space was lost.
        + r"|(?<=[。\uff01\uff1f])| · | \| "  # Chinese or Japanese punctuation, or a separator.
    )


def _split(text: str, separator: re.Pattern[str]) -> Iterator[str]:
    text = _WAS_NOW_PATTERN.sub(r"\1, ", _COUNTDOWN_PATTERN.sub("[…]", text))
    cleaned = _ELLIPSIS_PATTERN.sub("…\n", " ".join(_PLACEHOLDER_PATTERN.sub(r"\1", text).split()))
    for line in cleaned.split("\n"):
        for part in separator.split(line):
            phrase = part.strip(" |").removesuffix(".").removesuffix(",")
            if any(map(str.isalnum, phrase)):
                yield phrase if len(phrase) <= _MAX_CHARS else f"{phrase[:_MAX_CHARS]}…"


def _fix_ocr_errors(text: str) -> str:
    """Return a text in which "$8O" is "$80" again, and a dash within a word is a hyphen."""
    text = re.sub(r"(?<=[a-z])–(?=[A-Za-z])", "-", text)
    return _OCR_NUMBER_PATTERN.sub(lambda match: match[0].translate(_AS_DIGITS), text)
