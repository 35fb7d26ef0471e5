"""Split an ad into phrases: the parts of its headline, its sentences and its further titles."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from functools import cache

from ppcfetch.text.languages.loader import entries, files

_LONGEST = 300
"""Characters of a phrase. Google allows 90, so a longer text is treated as cut short."""
_COUNTDOWN = re.compile(r"\{=?(?:GLOBAL_)?COUNTDOWN\([^{}]{0,80}\}?", re.IGNORECASE)
"""Google shows the time that is left in the place of this tag."""
_PLACEHOLDER = re.compile(r"\{[^:{}]{3,30}:([^{}]*)\}?")
_DOTS = re.compile(r"(?<!\[)(?:…|[.,]?\.[.,]?\.+|,\.,?(?= |$))")
_IN_HEADLINE = re.compile(r" [-–—] | ?[|\uff5c] ?| [-–—](?=…)")
# OCR loses a space beside a dash, and reads a bar as a letter. In "-l5%", the dash is a minus.
_IN_MISREAD_HEADLINE = re.compile(
    rf"{_IN_HEADLINE.pattern}| l |(?<=\S)[-–] (?![a-z&])| [-–](?=\D)(?![lIS][\dO]+ ?%)"
)
_NUMBER_IN_PICTURE = re.compile(
    r"(?<=[$£€])[\dOlIS.,]*\d[\dOlIS]*\b|\b(?:[lI]?\d[\dOlIS.,]*|[lIS][\dO]+)(?= ?(?:[%€]|kr\b))"
    r"|(?<=[$£€] )[lIS]\d*[.,]\d\d\b|\b[lIS]\d+[.,]\d\d(?= ?€)"
    r"|(?<![A-Za-z])\d[\dOl.,]*(?= ?[円원元₽])"
    r"|(?<=[A-Z]{3} )[\dOlIS.,]*\d[\dOlIS]*\b|\b(?:l\d|\d+[Ol]\d|\d+O)[\dOl]*\b"
)
_WAS_AND_NOW = re.compile(
    r"\b((was|now) (?:only |just )?[$£€][\d.,]{0,12}\d)(?:[.!]| [-–|]) "
    r"(?=(?!\2)(?:was|now) (?:only |just )?[$£€])",
    re.IGNORECASE,
)
"""Finds the sign in "Was $80 | Now $60", whose two parts are one offer."""
_AS_DIGITS = str.maketrans("OlIS", "0115")


class Place(StrEnum):
    """Where a phrase stands in an ad."""

    HEADLINE = "headline"
    DESCRIPTION = "description"
    TITLE = "further title"


@dataclass(frozen=True, slots=True)
class Piece:
    """A phrase as one preview shows it. The text of a phrase that is cut short ends in `…`."""

    text: str
    place: Place
    is_exact: bool
    """False if the text was read from a picture."""
    context: str = field(default="", compare=False)
    """All words of its ad, which show the language."""


def split_ad(
    headline: str | None, description: str | None, titles: Sequence[str], *, is_exact: bool
) -> list[Piece]:
    """Return the phrases of an ad in their order."""
    parts = (
        (Place.HEADLINE, [headline], _IN_HEADLINE if is_exact else _IN_MISREAD_HEADLINE),
        (Place.DESCRIPTION, [description], _sentence_end()),
        (Place.TITLE, titles, _IN_HEADLINE),
    )
    context = ". ".join(filter(None, (headline, description, *titles)))
    return [
        Piece(phrase if is_exact else _with_digits(phrase), place, is_exact, context)
        for place, texts, separator in parts
        for text in texts
        for phrase in _split(text or "", separator)
    ]


def is_cut(text: str) -> bool:
    """Return whether a phrase is cut short."""
    return text.endswith("…")


@cache
def _sentence_end() -> re.Pattern[str]:
    short = (one for parts in files().values() for one in entries(parts.get("abbreviations", "")))
    return re.compile(
        "(?<=[.!?])"
        + "".join(rf"(?<!(?<![^\W\d]){one})" for one in short)
        + r"(?<!\b[A-Za-z]\.)(?: |(?=[A-Z][a-z ]))|(?<=[。\uff01\uff1f])| · | \| "
    )


def _split(text: str, separator: re.Pattern[str]) -> Iterator[str]:
    text = _WAS_AND_NOW.sub(r"\1, ", _COUNTDOWN.sub("[…]", text))
    whole = _DOTS.sub("…\n", " ".join(_PLACEHOLDER.sub(r"\1", text).split()))
    for line in whole.split("\n"):
        for part in separator.split(line):
            phrase = part.strip(" |").removesuffix(".").removesuffix(",")
            if any(map(str.isalnum, phrase)):
                yield phrase if len(phrase) <= _LONGEST else f"{phrase[:_LONGEST]}…"


def _with_digits(text: str) -> str:
    """Return a text in which "$8O" is "$80" again, and a dash within a word is a hyphen."""
    text = re.sub(r"(?<=[a-z])–(?=[A-Za-z])", "-", text)
    return _NUMBER_IN_PICTURE.sub(lambda found: found[0].translate(_AS_DIGITS), text)
