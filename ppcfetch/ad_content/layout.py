"""Split the OCR lines of a text ad's screenshot into the ad's fields, for `screenshots`.

Fields are recognised by position and colour, so the rules work in any language:

    Oak Furniture                   business name
    www.oak.example/sofas           display URL (`address`)
    Sofas From £599                 headline (blue)
    Free delivery on all orders.    description (grey)
    Beds · Tables · Sale            sitelinks (blue)
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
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
_AND_OR = "and|or|und|oder|en|of|och|og|eller|ja"
_MID_WORD_BREAK_PATTERN = re.compile(
    rf"(?<=\w-)\n(?!(?:{_AND_OR}) )"
    rf"|(?<={_UNSPACED})\n(?![-–|] )"  # after unspaced text, unless a separator follows
    rf"|(?<![-–|])\n(?={_UNSPACED})"  # before unspaced text, unless a separator precedes
)
"""A line break that needs no space: in unspaced scripts, or after a hyphen as in "low-cost".

A hyphen before "and" or "or" ends a word, as in "pre- and post-sale"."""
_MARGIN_TOLERANCE = 20
"""By how many pixels letters at the same margin may differ; logos are wider."""
_SITELINK_GAP = 20
"""A gap of more pixels than this separates two sitelinks in one line."""
_SHADE_TOLERANCE = 22
"""By how much the brightness of lines in the same colour may differ."""
_MAX_LINE_SPACING = 2.1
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
        text = " ".join(word.text for word in _reading_order(self))
        for pattern, replacement in _OCR_CORRECTIONS:
            text = pattern.sub(replacement, text)
        return text


@dataclass(frozen=True, slots=True)
class Parts:
    """The indexes of the lines that make up each field of an ad."""

    display_url: int
    headline: Sequence[int]
    description: Sequence[int]
    sitelinks: Sequence[int]


def detect_layout(lines: Sequence[OcrLine]) -> Parts | None:
    """Assign lines to fields without using their text; None if the layout is not an ad's.

    The headline is the first blue text, with the display URL above and the description below it.
    """
    # Group consecutive lines by colour: header, headline (blue), description, sitelinks (blue), ...
    blocks = [list(block) for _, block in groupby(range(len(lines)), lambda n: lines[n].is_blue)]
    if blocks and lines[0].is_blue:
        blocks = blocks[1:]  # a logo
    if len(blocks) <= 1 or blocks[1][0] > MAX_ABOVE_HEADLINE:
        return None
    header, headline, *below = blocks
    grey_block = below[0] if below else []
    return Parts(
        display_url=header[-1],
        headline=headline,
        description=_description_indexes(lines, grey_block, lines[header[-1]]),
        sitelinks=[index for block in below for index in block if lines[index].is_blue],
    )


def parse_ad_fields(lines: Sequence[OcrLine]) -> Words | None:
    """Return the fields of an ad; None if its lines are not laid out as one."""
    parts = detect_layout(lines)
    if parts is None:
        return None
    address = find_display_url(lines[parts.display_url])
    if address is None:
        return None
    business = None
    if parts.display_url > 0:
        business = _business_name(lines[parts.display_url - 1], address)
    return Words(
        headline=_join_lines([lines[index] for index in parts.headline]),
        description=_join_lines([lines[index] for index in parts.description]) or None,
        display_url=address.text,
        business=business,
        sitelinks=tuple(link for index in parts.sitelinks for link in _sitelinks(lines[index])),
    )


def find_display_url(line: OcrLine) -> Word | None:
    """Return the URL that makes up most of a line, if any. The remainder may be a misread logo."""
    if not line.words:
        return None
    longest = max(line.words, key=lambda word: len(word.text))
    fills_line = len(longest.text) > sum(len(word.text) for word in line.words) / 2
    if fills_line and _URL_PATTERN.fullmatch(longest.text):
        return longest
    return None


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
        is_darker = below.shade < above.shade - _SHADE_TOLERANCE
        is_set_apart = below.top - above.top > _MAX_LINE_SPACING * height
        if is_darker or is_set_apart:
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
    if line.is_right_to_left:
        words = [word for word in line.words if word.right <= address.right + _MARGIN_TOLERANCE]
    else:
        words = [word for word in line.words if word.left >= address.left - _MARGIN_TOLERANCE]
    return replace(line, words=words).text or None


def _join_lines(lines: Sequence[OcrLine]) -> str:
    text = "\n".join(line.text for line in lines)
    return _MID_WORD_BREAK_PATTERN.sub("", text).replace("\n", " ")


def _reading_order(line: OcrLine) -> list[Word]:
    """Return words in reading order, also with mixed directions, such as English within Arabic.

    Numbers and symbols belong to an embedded phrase only if they are between its words.
    """
    ordered: list[Word] = []
    embedded: list[Word] = []  # the current phrase that runs against the line's direction
    undecided: list[Word] = []  # numbers and symbols, which join that phrase if it continues
    words = list(line.words)
    if line.is_right_to_left:
        words.reverse()
    for word in words:
        has_letters = any(char.isalpha() for char in word.text)
        if not has_letters and embedded:
            undecided.append(word)
        elif has_letters and is_right_to_left(word.text) != line.is_right_to_left:
            embedded = [word, *reversed(undecided), *embedded]
            undecided = []
        else:
            ordered += [*embedded, *undecided, word]
            embedded, undecided = [], []
    return [*ordered, *embedded, *undecided]


def _sitelinks(line: OcrLine) -> list[str]:
    """Split a line into sitelinks, also at bullets. Drop single characters: misread arrows."""
    texts = [replace(line, words=group).text for group in _word_groups(line)]
    if line.is_right_to_left:
        texts.reverse()
    links = [link.strip() for text in texts for link in _BULLET_PATTERN.split(text)]
    return [link for link in links if len(link) > 1]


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
