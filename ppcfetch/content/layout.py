"""The parts of a text ad, which follow from the place and colour of its lines in any language."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby, pairwise, takewhile
from unicodedata import bidirectional

from ppcfetch.archive.content import Words

MAX_ABOVE_HEADLINE = 4
"""A label, the business, the address, and what a logo may leave."""

_ADDRESS = re.compile(r"\S*[^\W_]\.[^\W\d_]{2}\S*")
_SAID = re.compile(r"[^\W_]|&")
_DOTS = re.compile("[·•\N{HANGUL LETTER ARAEA}]")
_UNSPACED = r"[\u0e00-\u0e7f\u3000-\u30ff\u3400-\u9fff\uff00-\uffef]"
"""Thai, Japanese and Chinese."""
_MISREAD = (
    (re.compile(r"[-–—]{2,}"), "–"),
    (re.compile(r"(?<=\w)['’]{2}(?=\w)"), "’"),
    (re.compile(r"\.{2,}$"), "..."),
    (re.compile(r"(?<=[\u3001\u3002\uff01\uff0c]) "), ""),
    (re.compile(rf"(?<={_UNSPACED})- | -(?={_UNSPACED})"), " - "),
)
"""Signs that are often doubled or cut short, and spaces beside wide characters."""
_NO_SPACE = re.compile(
    rf"(?<=\w-)\n(?!(?:and|or|und|oder|en|of|och|og|eller|ja) )|(?<={_UNSPACED})\n(?![-–|] )"
    rf"|(?<![-–|])\n(?={_UNSPACED})"
)
"""Line breaks within a word. A hyphen before "and" stands for the end of one."""
_INDENT = 20
"""By how many pixels letters at the same margin may differ; logos are wider."""
_GAP = 20
"""More pixels than this part two sitelinks in one line."""
_SHADE = 22
"""By how much the brightness of lines in the same ink may differ."""
_PITCH = 2.1
"""Lines of one paragraph follow each other within this many times their height."""


@dataclass(frozen=True, slots=True)
class Word:
    """A word and its place, in pixels of the enlarged picture."""

    text: str
    left: int
    right: int


@dataclass(frozen=True, slots=True)
class Line:
    """A line of an ad, from left to right."""

    words: Sequence[Word]
    is_blue: bool
    """Headlines and sitelinks are blue, descriptions are grey."""
    top: int = 0
    bottom: int = 0
    shade: int = 0
    """The brightness of its darkest strokes."""
    has_stars: bool = False
    is_right_to_left: bool = False
    """Whether the ad is read from the right."""

    @property
    def text(self) -> str:
        """The words in reading order. Signs that are often misread are mended."""
        said = " ".join(word.text for word in _in_order(self.words, self.is_right_to_left))
        for misread, meant in _MISREAD:
            said = misread.sub(meant, said)
        return said


@dataclass(frozen=True, slots=True)
class Parts:
    """Which lines are what, by their numbers."""

    address: int
    headline: Sequence[int]
    description: Sequence[int]
    sitelinks: Sequence[int]


def parts_of(lines: Sequence[Line]) -> Parts | None:
    """Return the parts of an ad without looking at its words; None if they are not there.

    The headline is the first blue text, with the address above and the description below it.
    """
    runs = [list(run) for _, run in groupby(range(len(lines)), lambda n: lines[n].is_blue)]
    if runs and lines[0].is_blue:
        runs = runs[1:]  # a logo
    if len(runs) <= 1 or runs[1][0] > MAX_ABOVE_HEADLINE:
        return None
    above, headline, grey, *_ = *runs, []
    links = [number for run in runs[3::2] for number in run]
    return Parts(above[-1], headline, _description(lines, grey, lines[above[-1]]), links)


def fields_of(lines: Sequence[Line]) -> Words | None:
    """Return the fields of an ad; None if its lines are not laid out as one."""
    parts = parts_of(lines)
    if parts is None or (address := address_in(lines[parts.address])) is None:
        return None
    return Words(
        headline=_joined([lines[number] for number in parts.headline]),
        description=_joined([lines[number] for number in parts.description]) or None,
        display_url=address.text,
        business=_business(lines[parts.address - 1], address) if parts.address else None,
        sitelinks=tuple(link for number in parts.sitelinks for link in _links(lines[number])),
    )


def address_in(line: Line) -> Word | None:
    """Return the address that a line consists of, apart from a logo that was read as letters."""
    longest = max(line.words, key=lambda word: len(word.text), default=None)
    is_alone = longest and 2 * len(longest.text) > sum(len(word.text) for word in line.words)
    return longest if longest and is_alone and _ADDRESS.fullmatch(longest.text) else None


def is_right_to_left(text: str) -> bool:
    """Return whether a text has Arabic or Hebrew letters."""
    return any(bidirectional(letter) in {"R", "AL"} for letter in text)


def _description(lines: Sequence[Line], grey: Sequence[int], address: Line) -> Sequence[int]:
    """Leave out a place above it, which is paler, and a rating or promotion, which is set apart."""
    numbers = list(takewhile(lambda number: not lines[number].has_stars, grey))
    if len(numbers) > 1 and _is_place(lines[numbers[0]], lines[numbers[1]], address):
        numbers = numbers[1:]
    height = max((lines[number].bottom - lines[number].top for number in numbers), default=0)
    for count, (above, below) in enumerate(pairwise(lines[number] for number in numbers), 1):
        if below.shade < above.shade - _SHADE or below.top - above.top > _PITCH * height:
            return numbers[:count]
    return numbers


def _is_place(first: Line, second: Line, address: Line) -> bool:
    """Tell a place from a description before a black title: that has the ink of the address."""
    is_paler = first.shade > second.shade + _SHADE
    return is_paler and first.shade - address.shade > address.shade - second.shade


def _business(line: Line, address: Word) -> str | None:
    """Return the words that begin where the address does. Logos and labels begin before it."""
    words = [
        word
        for word in line.words
        if (
            word.right <= address.right + _INDENT
            if line.is_right_to_left
            else word.left >= address.left - _INDENT
        )
    ]
    return Line(words, line.is_blue, is_right_to_left=line.is_right_to_left).text or None


def _joined(lines: Sequence[Line]) -> str:
    return _NO_SPACE.sub("", "\n".join(line.text for line in lines)).replace("\n", " ")


def _in_order(words: Sequence[Word], is_reversed: bool) -> list[Word]:  # noqa: FBT001
    """Return words in reading order: a run against the direction of the line keeps its own."""
    words = words[::-1] if is_reversed else words
    ordered: list[Word] = []
    run: list[Word] = []
    signs: list[Word] = []
    for word in words:
        if not any(map(str.isalpha, word.text)):
            (signs if run else ordered).append(word)
        elif is_right_to_left(word.text) != is_reversed:
            run, signs = [word, *signs[::-1], *run], []
        else:
            ordered, run, signs = [*ordered, *run, *signs, word], [], []
    return [*ordered, *run, *signs]


def _links(line: Line) -> Iterator[str]:
    """Return the sitelinks of a line. Dots can stick to words, and an arrow be read as a letter."""
    parts = [
        Line(part, line.is_blue, is_right_to_left=line.is_right_to_left) for part in _parts(line)
    ]
    for part in parts[::-1] if line.is_right_to_left else parts:
        yield from (link.strip() for link in _DOTS.split(part.text) if len(link.strip()) > 1)


def _parts(line: Line) -> Iterator[list[Word]]:
    """Return the words of a line, grouped by the gaps and signs between them."""
    part: list[Word] = []
    for word in line.words:
        is_sign = not _SAID.search(word.text)
        if part and (is_sign or word.left - part[-1].right > _GAP):
            yield part
            part = []
        if not is_sign:
            part.append(word)
    if part:
        yield part
