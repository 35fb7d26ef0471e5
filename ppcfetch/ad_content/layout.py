"""Split the OCR lines of a text ad's screenshot into the ad's fields, for `screenshots`.

From the top, an ad shows a business name, a display URL (`address`), a blue headline, a grey
description, and blue sitelinks (extra links). Fields are recognised by position and colour, so the
rules work in any language.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby, pairwise, takewhile
from unicodedata import bidirectional

from ppcfetch.archive.content import Words

MAX_ABOVE_HEADLINE = 4
"""The lines allowed above the headline: a label, the business, the URL, and remains of a logo."""

_URL_PATTERN = re.compile(r"\S*[^\W_]\.[^\W\d_]{2}\S*")
_WORD_CHARACTER_PATTERN = re.compile(r"[^\W_]|&")
_BULLET_PATTERN = re.compile("[·•\N{HANGUL LETTER ARAEA}]")
_UNSPACED = r"[\u0e00-\u0e7f\u3000-\u30ff\u3400-\u9fff\uff00-\uffef]"
"""A character of Thai, Japanese or Chinese, which are written without spaces."""
_OCR_CORRECTIONS = (
    (re.compile(r"[-–—]{2,}"), "–"),
    (re.compile(r"(?<=\w)['’]{2}(?=\w)"), "’"),
    (re.compile(r"\.{2,}$"), "..."),
    (re.compile(r"(?<=[\u3001\u3002\uff01\uff0c]) "), ""),
    (re.compile(rf"(?<={_UNSPACED})- | -(?={_UNSPACED})"), " - "),
)
"""Fixes for punctuation that OCR doubles or shortens, and for spaces beside wide characters."""
_MID_WORD_BREAK_PATTERN = re.compile(
    rf"(?<=\w-)\n(?!(?:and|or|und|oder|en|of|och|og|eller|ja) )|(?<={_UNSPACED})\n(?![-–|] )"
    rf"|(?<![-–|])\n(?={_UNSPACED})"
)
"""A line break that needs no space: in unspaced scripts, or after a hyphen as in "low-cost".

A hyphen before "and" or "or" ends a word, as in "pre- and post-sale"."""
_MARGIN_TOLERANCE = 20
"""By how many pixels letters at the same margin may differ; logos are wider."""
_SITELINK_GAP = 20
"""A gap of more pixels than this separates two sitelinks in one line."""
_SHADE_TOLERANCE = 22
"""By how much the brightness of lines in the same colour may differ."""
_MAX_PITCH = 2.1
"""Lines of one paragraph follow each other within this many times their height."""


@dataclass(frozen=True, slots=True)
class Word:
    """A word and its horizontal extent, in pixels of the enlarged screenshot."""

    text: str
    left: int
    right: int


@dataclass(frozen=True, slots=True)
class OcrLine:
    """A line of an ad, from left to right."""

    words: Sequence[Word]
    is_blue: bool
    """Headlines and sitelinks are blue, descriptions are grey."""
    top: int = 0
    bottom: int = 0
    shade: int = 0
    """The brightness of its darkest strokes."""
    has_stars: bool = False
    """Whether the line shows a star rating."""
    is_right_to_left: bool = False
    """Whether the ad is read from the right."""

    @property
    def text(self) -> str:
        """The words in reading order, with common OCR punctuation errors corrected."""
        text = " ".join(word.text for word in _reading_order(self.words, self.is_right_to_left))
        for pattern, replacement in _OCR_CORRECTIONS:
            text = pattern.sub(replacement, text)
        return text


@dataclass(frozen=True, slots=True)
class Parts:
    """The indexes of the lines that make up each field of an ad."""

    address: int
    headline: Sequence[int]
    description: Sequence[int]
    sitelinks: Sequence[int]


def parts_of(lines: Sequence[OcrLine]) -> Parts | None:
    """Assign lines to fields without using their text; None if the layout is not an ad's.

    The headline is the first blue text, with the display URL above and the description below it.
    """
    # Group consecutive lines by colour: header, headline (blue), description, sitelinks (blue), ...
    blocks = [list(block) for _, block in groupby(range(len(lines)), lambda n: lines[n].is_blue)]
    if blocks and lines[0].is_blue:
        blocks = blocks[1:]  # a logo
    if len(blocks) <= 1 or blocks[1][0] > MAX_ABOVE_HEADLINE:
        return None
    # The extra [] stands in for a missing description. Every later blue block holds sitelinks.
    header, headline, grey, *_ = *blocks, []
    links = [index for block in blocks[3::2] for index in block]
    return Parts(header[-1], headline, _description_indexes(lines, grey, lines[header[-1]]), links)


def fields_of(lines: Sequence[OcrLine]) -> Words | None:
    """Return the fields of an ad; None if its lines are not laid out as one."""
    parts = parts_of(lines)
    if parts is None or (address := address_in(lines[parts.address])) is None:
        return None
    return Words(
        headline=_join_lines([lines[index] for index in parts.headline]),
        description=_join_lines([lines[index] for index in parts.description]) or None,
        display_url=address.text,
        business=_business_name(lines[parts.address - 1], address) if parts.address else None,
        sitelinks=tuple(link for index in parts.sitelinks for link in _sitelinks(lines[index])),
    )


def address_in(line: OcrLine) -> Word | None:
    """Return the URL that makes up most of a line, if any. The remainder may be a misread logo."""
    longest = max(line.words, key=lambda word: len(word.text), default=None)
    is_alone = longest and 2 * len(longest.text) > sum(len(word.text) for word in line.words)
    return longest if longest and is_alone and _URL_PATTERN.fullmatch(longest.text) else None


def is_right_to_left(text: str) -> bool:
    """Return whether a text has Arabic or Hebrew letters."""
    return any(bidirectional(letter) in {"R", "AL"} for letter in text)


def _description_indexes(
    lines: Sequence[OcrLine], grey: Sequence[int], address: OcrLine
) -> Sequence[int]:
    """Select the grey lines that form the description.

    Skip a location above it, which is paler, and a rating or promotion below, which is set apart.
    """
    indexes = list(takewhile(lambda index: not lines[index].has_stars, grey))
    if len(indexes) > 1 and _is_location(lines[indexes[0]], lines[indexes[1]], address):
        indexes = indexes[1:]
    height = max((lines[index].bottom - lines[index].top for index in indexes), default=0)
    for count, (above, below) in enumerate(pairwise(lines[index] for index in indexes), 1):
        if (
            below.shade < above.shade - _SHADE_TOLERANCE
            or below.top - above.top > _MAX_PITCH * height
        ):
            return indexes[:count]
    return indexes


def _is_location(first: OcrLine, second: OcrLine, address: OcrLine) -> bool:
    """Return whether `first` is a pale location line above the description.

    A description above a black title is paler than its next line too, but has the URL's shade.
    """
    is_paler = first.shade > second.shade + _SHADE_TOLERANCE
    return is_paler and first.shade - address.shade > address.shade - second.shade


def _business_name(line: OcrLine, address: Word) -> str | None:
    """Return the words from the URL's margin onwards. Logos and labels begin before it."""
    words = [
        word
        for word in line.words
        if (
            word.right <= address.right + _MARGIN_TOLERANCE
            if line.is_right_to_left
            else word.left >= address.left - _MARGIN_TOLERANCE
        )
    ]
    return OcrLine(words, line.is_blue, is_right_to_left=line.is_right_to_left).text or None


def _join_lines(lines: Sequence[OcrLine]) -> str:
    return _MID_WORD_BREAK_PATTERN.sub("", "\n".join(line.text for line in lines)).replace(
        "\n", " "
    )


def _reading_order(words: Sequence[Word], is_reversed: bool) -> list[Word]:  # noqa: FBT001
    """Return words in reading order, also with mixed directions, such as English within Arabic.

    Numbers and symbols belong to an embedded phrase only if they are between its words.
    """
    words = words[::-1] if is_reversed else words
    ordered: list[Word] = []
    # `embedded` collects a phrase of the opposite direction, reversing it. `neutral` holds numbers
    # and symbols after it, until the next word shows whether the phrase continues.
    embedded: list[Word] = []
    neutral: list[Word] = []
    for word in words:
        if not any(map(str.isalpha, word.text)):
            (neutral if embedded else ordered).append(word)
        elif is_right_to_left(word.text) != is_reversed:
            embedded, neutral = [word, *neutral[::-1], *embedded], []
        else:
            ordered, embedded, neutral = [*ordered, *embedded, *neutral, word], [], []
    return [*ordered, *embedded, *neutral]


def _sitelinks(line: OcrLine) -> Iterator[str]:
    """Split a line into sitelinks, also at bullets. Drop single characters: misread arrows."""
    parts = [
        OcrLine(part, line.is_blue, is_right_to_left=line.is_right_to_left)
        for part in _word_groups(line)
    ]
    for part in parts[::-1] if line.is_right_to_left else parts:
        yield from (
            link.strip() for link in _BULLET_PATTERN.split(part.text) if len(link.strip()) > 1
        )


def _word_groups(line: OcrLine) -> Iterator[list[Word]]:
    """Split a line's words into groups at wide gaps and at standalone symbols."""
    group: list[Word] = []
    for word in line.words:
        is_symbol = not _WORD_CHARACTER_PATTERN.search(word.text)
        if group and (is_symbol or word.left - group[-1].right > _SITELINK_GAP):
            yield group
            group = []
        if not is_symbol:
            group.append(word)
    if group:
        yield group
