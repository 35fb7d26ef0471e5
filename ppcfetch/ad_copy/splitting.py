"""Split an ad's text into phrases: headline parts, sentences and further titles (sitelinks).

"Tents From $80 | Oakly" gives "Tents From $80" and "Oakly". Common OCR errors in separators and
numbers are corrected on the way. `Phrasebook` then matches the pieces to known phrases.
"""

import re
from collections.abc import Sequence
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
_ELLIPSIS_PATTERN = re.compile(r"(?<!\[)(?:…|[.,]?\.[.,]?\.+|,\.,?(?= |$))")
"""Matches "…" and its OCR variants, such as ".." and ",.", but not the placeholder "[…]"."""
_SEPARATOR_PATTERN = re.compile(
    r" [-–—] "  # "Tents - Oakly"
    r"| ?[|\uff5c] ?"  # "Tents | Oakly", also with a full-width bar
    r"| [-–—](?=…)"  # "Tents -…"
)
"""Matches the separator between the parts of a headline or a title."""
_OCR_SEPARATOR_PATTERN = re.compile(
    rf"{_SEPARATOR_PATTERN.pattern}"
    r"| l "  # "Tents l Oakly"
    r"|(?<=\S)[-–] (?![a-z&])"  # "Tents- Oakly", but not "Pre- and Post-Sale"
    r"| [-–](?=\D)(?![lIS][\dO]+ ?%)"  # "Tents -Oakly", but not the minus in "-15%" or "-l5%"
)
"""Also matches a bar that OCR has read as a letter, and a dash that has lost a space."""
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
    r"\b((was|now) (?:only |just )?[$£€][\d.,]{0,12}\d)"  # "Was $80", captured
    r"(?:[.!]| [-–|]) "  # The separator
    r"(?=(?!\2)(?:was|now) (?:only |just )?[$£€])",  # Not the same word (\2): "Now $"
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
    """Return the phrases of an ad in their order. `is_exact` is False for text from OCR."""
    headline_separator = _SEPARATOR_PATTERN if is_exact else _OCR_SEPARATOR_PATTERN
    fields = [
        (Place.HEADLINE, headline, headline_separator),
        (Place.DESCRIPTION, description, _sentence_end()),
    ]
    fields += [(Place.TITLE, title, _SEPARATOR_PATTERN) for title in titles]
    whole_text = ". ".join(text for text in (headline, description, *titles) if text)

    pieces = []
    for place, text, separator in fields:
        phrases = _split(text, separator) if text else []
        if not is_exact:
            phrases = [_fix_ocr_errors(phrase) for phrase in phrases]
        pieces += [Piece(phrase, place, is_exact, whole_text) for phrase in phrases]
    return pieces


def ends_in_ellipsis(text: str) -> bool:
    """Return whether a phrase is truncated."""
    return text.endswith("…")


@cache
def _sentence_end() -> re.Pattern[str]:
    """Compile a regex for the gap between two sentences of a description.

    The full stop of an abbreviation or an initial, as in "J. Smith", does not end a sentence.
    """
    word_start = r"(?<![^\W\d])"  # No letter comes before.
    not_after_abbreviation = ""  # Lookbehinds have a fixed width, so each word needs its own.
    for vocabulary in vocabularies().values():
        for abbreviation in split_entries(vocabulary.get("abbreviations", "")):
            not_after_abbreviation += f"(?<!{word_start}{abbreviation})"
    return re.compile(
        "(?<=[.!?])"
        + not_after_abbreviation
        + r"(?<!\b[A-Za-z]\.)"  # Not after an initial.
        + r"(?: |(?=[A-Z][a-z ]))"  # A space, or the next sentence if the space was lost.
        + r"|(?<=[。\uff01\uff1f])| · | \| "  # Chinese or Japanese punctuation, or a separator.
    )


def _split(text: str, separator: re.Pattern[str]) -> list[str]:
    """Return the phrases in one field of an ad, without Google's tags and final full stops."""
    text = _COUNTDOWN_PATTERN.sub("[…]", text)
    text = _WAS_NOW_PATTERN.sub(r"\1, ", text)  # Keep "Was $80, Now $60" in one phrase.
    text = _PLACEHOLDER_PATTERN.sub(r"\1", text)
    text = " ".join(text.split())
    # An ellipsis ends a phrase too, but remains part of it.
    lines = _ELLIPSIS_PATTERN.sub("…\n", text).split("\n")

    phrases = []
    for line in lines:
        for part in separator.split(line):
            phrase = part.strip(" |").removesuffix(".").removesuffix(",")
            if not any(map(str.isalnum, phrase)):
                continue
            if len(phrase) > _MAX_CHARS:
                phrase = f"{phrase[:_MAX_CHARS]}…"
            phrases.append(phrase)
    return phrases


def _fix_ocr_errors(text: str) -> str:
    """Return a text in which "$8O" is "$80" again, and a dash within a word is a hyphen."""
    text = re.sub(r"(?<=[a-z])–(?=[A-Za-z])", "-", text)
    return _OCR_NUMBER_PATTERN.sub(lambda match: match[0].translate(_AS_DIGITS), text)
