"""Read the words in a picture: the fields of a text ad's screenshot, or what a banner says."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from io import BytesIO
from statistics import fmean
from types import TracebackType
from typing import Self

from PIL import Image, ImageOps, ImageStat

from ppcfetch.archive.content import Words
from ppcfetch.content.model import TESSERACT, installed_engines
from ppcfetch.content.ocr.engine import Found, OcrEngine
from ppcfetch.content.ocr.photos import without_photos
from ppcfetch.content.ocr.rapid import Rapid

MIN_CONFIDENCE = 80
"""Words of Latin alphabets had 88 to 95 on average, everything else at most 78."""
SURE = 88
"""From this confidence on, a word counts without the layout of a text ad around it."""
WIDTH = 720
"""Small letters are read best when the picture is enlarged to about this width."""
BORDER = 20
MAX_HEIGHT = 1000
DEADLINE_MS = 60_000
"""Noise can keep Tesseract busy for ever; on a busy machine, an ordinary picture takes seconds."""

_ADDRESS = re.compile(r"\S+\.\S+")
_DASHES = re.compile(r"[-–—]{2,}")
_SAID = re.compile(r"[^\W_]|&")
_WORD = re.compile(r"[^\W\d_]{3}")
_INDENT = 20
"""By how many pixels letters at the same margin may differ; logos are wider."""
_GAP = 20
"""More pixels than this part two sitelinks in one line."""
_LINES_WITH_ADDRESS = 4
_MAX_BEFORE_ADDRESS = 2
_INK = 150
"""Up to this brightness a pixel belongs to a letter."""
_BLUE = 40
"""By how much blue ink has more blue than red."""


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

    @property
    def text(self) -> str:
        """The words with single spaces between them. One long dash is often read as two."""
        return _DASHES.sub("–", " ".join(word.text for word in self.words))


def fields_of(lines: Sequence[Line]) -> Words | None:
    """Return the parts of an ad, which follow from position and colour; None if they are not there.

    The address is near the top, with the business above and the headline below it.
    """
    places = [n for n, line in enumerate(lines[:_LINES_WITH_ADDRESS]) if _ends_in_address(line)]
    if not places:
        return None
    place = places[-1]
    # Logos are left of both lines, and are read as letters.
    address = lines[place].words[-1]
    above = lines[place - 1].words if place else []
    business = [word.text for word in above if word.left >= address.left - _INDENT]
    rest = lines[place + 1 :]
    headline = _take(rest, is_blue=True)
    description = _take(rest[len(headline) :], is_blue=False)
    sitelinks = _take(rest[len(headline) + len(description) :], is_blue=True)
    if not headline:
        return None
    return Words(
        headline=" ".join(line.text for line in headline),
        description=" ".join(line.text for line in description) or None,
        display_url=address.text,
        business=" ".join(business) or None,
        sitelinks=tuple(link for line in sitelinks for link in _links(line)),
    )


def _ends_in_address(line: Line) -> bool:
    return len(line.words) <= _MAX_BEFORE_ADDRESS + 1 and bool(
        _ADDRESS.fullmatch(line.words[-1].text)
    )


def _links(line: Line) -> Iterator[str]:
    """Return the sitelinks of a line. Dots can stick to words, and an arrow be read as a letter."""
    links = (link.strip() for part in _parts(line) for link in re.split("[·•]", part))
    return (link for link in links if len(link) > 1)


def _parts(line: Line) -> Iterator[str]:
    """Return the words of a line, grouped by the gaps and signs between them."""
    part: list[Word] = []
    for word in line.words:
        is_sign = not _SAID.search(word.text)
        if part and (is_sign or word.left - part[-1].right > _GAP):
            yield " ".join(each.text for each in part)
            part = []
        if not is_sign:
            part.append(word)
    if part:
        yield " ".join(each.text for each in part)


def _take(lines: Sequence[Line], *, is_blue: bool) -> Sequence[Line]:
    """Return the lines of one colour before the first of another."""
    count = next((n for n, line in enumerate(lines) if line.is_blue is not is_blue), len(lines))
    return lines[:count]


class PictureReader:
    """Reads pictures one after the other."""

    def __init__(self, engine: str | None = None) -> None:
        """Load an engine of `model.installed_engines`, by default the first."""
        self.name = engine or installed_engines()[0]
        self._engine = _load(self.name)

    def read(self, body: bytes) -> Words | None:
        """Return the words in the screenshot of a text ad, or None if they cannot be read."""
        return self._fields(_opened(body))

    def read_any(self, body: bytes) -> Words | str:
        """Return the fields of a text ad; of any other picture, the words that are certain."""
        picture = _opened(body)
        return self._fields(picture) or self._sure_words(picture)

    def close(self) -> None:
        """Free the model's memory."""
        self._engine.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close()

    def _fields(self, picture: Image.Image) -> Words | None:
        scale = WIDTH / picture.width
        cleaned = without_photos(picture) if picture.height * scale <= 2 * MAX_HEIGHT else None
        if cleaned is None:
            return None
        large = _enlarged(cleaned, scale)
        lines = self._engine.lines(large, is_block=True)
        if not lines or _confidence([word for line in lines for word in line]) < MIN_CONFIDENCE:
            return None
        return fields_of([_line(words, large) for words in lines])

    def _sure_words(self, picture: Image.Image) -> str:
        large = _enlarged(picture, min(2, MAX_HEIGHT / max(picture.size)))
        lines = (
            " ".join(word.text for word in line if word.confidence >= SURE)
            for line in self._engine.lines(large, is_block=False)
        )
        return " ".join(line for line in lines if _WORD.search(line))


def _load(name: str) -> OcrEngine:
    if name != TESSERACT:
        return Rapid()
    from ppcfetch.content.ocr.tesseract import Tesseract  # noqa: PLC0415 - may not be installed

    return Tesseract(DEADLINE_MS)


def _opened(body: bytes) -> Image.Image:
    with Image.open(BytesIO(body), formats=("WEBP",)) as opened:
        return opened.convert("RGB")


def _enlarged(picture: Image.Image, scale: float) -> Image.Image:
    size = (max(round(picture.width * scale), 1), max(round(picture.height * scale), 1))
    return ImageOps.expand(picture.resize(size, Image.Resampling.LANCZOS), BORDER, "white")


def _confidence(words: Sequence[Found]) -> float:
    """Return the mean by letters, so that arrows and dots hardly count."""
    return fmean([word.confidence for word in words], [len(word.text) for word in words])


def _line(words: Sequence[Found], picture: Image.Image) -> Line:
    lefts, tops, rights, bottoms = zip(*(word.box for word in words), strict=True)
    ink = picture.crop((min(lefts), min(tops), max(rights), max(bottoms)))
    return Line([Word(word.text, word.box[0], word.box[2]) for word in words], _is_blue(ink))


def _is_blue(line: Image.Image) -> bool:
    ink = line.convert("L").point([255] * _INK + [0] * (256 - _INK))
    red, _, blue = ImageStat.Stat(line, ink).mean if ink.getbbox() else (0, 0, 0)
    return blue - red > _BLUE
