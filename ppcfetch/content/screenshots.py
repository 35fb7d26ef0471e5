"""Read the words in a picture: the fields of a text ad's screenshot, or what a banner says.

Wrong words are worse than none, so a text ad is read whole or not at all.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from io import BytesIO
from types import TracebackType
from typing import Self

from PIL import Image, ImageOps

from ppcfetch.archive.content import Words
from ppcfetch.catalogue.unread import UNCLEAR
from ppcfetch.content.layout import Line, Word, address_in, fields_of, is_right_to_left, parts_of
from ppcfetch.content.model import WRITING_SYSTEMS, installed_engines
from ppcfetch.content.ocr.choice import (
    LATIN,
    MIN_CONFIDENCE,
    SURE,
    Models,
    is_legible,
)
from ppcfetch.content.ocr.engine import Found, Transcript, confidence_in
from ppcfetch.content.ocr.photos import without_photos
from ppcfetch.content.ocr.rows import MARGIN, Row, rows_of
from ppcfetch.content.ocr.shapes import likelihoods, on_white

WIDTH = 720
"""Small letters are read best when the picture is enlarged to about this width."""
BORDER = 20
MAX_HEIGHT = 1000
MIN_OF_ADDRESS = 55
"""An address is no word, so models are less sure of it."""
CERTAIN = 0.9
"""How likely a writing system must be for a line of a banner, where photos look like anything."""

_WORD = re.compile(r"[^\W\d_]{3}|[\u0900-\u097f\u0e00-\u0e7f]{3}|[\u3040-\ud7a3]{2}")
_MIN_LENGTH = 4
"""In heights of a line: shorter ones do not show their writing system."""


class PictureReader:
    """Reads pictures one after the other."""

    def __init__(self, engine: str | None = None) -> None:
        """Use one engine of `model.installed_engines`, or for each picture one that can read it."""
        self.name = engine or " with ".join(installed_engines())
        self._models = Models(engine)
        self._models.load(self._models.names(LATIN)[0])

    def models(self) -> list[str]:
        """Return the models that it can use, including those installed since it started."""
        return self._models.names()

    def transcribe(self, body: bytes) -> Transcript:
        """Return what a picture says and which model has read it, or why it gives no words."""
        picture = _opened(body)
        return self._text_ad(picture) or self._sure_words(picture)

    def read(self, body: bytes) -> Words | None:
        """Return the words in the screenshot of a text ad, or None if they cannot be read."""
        read = self._text_ad(_opened(body))
        return read.found if read and isinstance(read.found, Words) else None

    def read_any(self, body: bytes) -> Words | str:
        """Return the fields of a text ad; of any other picture, the words that are certain."""
        return self.transcribe(body).found

    def close(self) -> None:
        """Free the memory of the models."""
        self._models.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close()

    def _text_ad(self, picture: Image.Image) -> Transcript | None:
        """Return None unless the picture is laid out as a text ad."""
        scale = WIDTH / picture.width
        cleaned = without_photos(picture) if picture.height * scale <= 2 * MAX_HEIGHT else None
        rows = rows_of(_enlarged(cleaned, scale)) if cleaned else []
        parts = parts_of([_line(row) for row in rows])
        address = parts and self._address(rows[parts.address])
        if not parts or not address:
            return None
        main = [*parts.headline, *parts.description]
        attempt = self._models.read([rows[number].picture for number in main])
        if isinstance(attempt, str):
            return Transcript(unread=attempt)
        read = {parts.address: address, **dict(zip(main, attempt.rows, strict=True))}
        for number in (*range(parts.address)[-1:], *parts.sitelinks):
            words = self._models.row(attempt.model, rows[number].picture)
            read[number] = words if is_legible(words, MIN_CONFIDENCE) else ()
        is_reversed = _is_reversed([word for row in attempt.rows for word in row])
        lines = [_line(row, read.get(number, ())) for number, row in enumerate(rows)]
        fields = fields_of([replace(line, is_right_to_left=is_reversed) for line in lines])
        if fields and fields.display_url and confidence_in(address) < MIN_OF_ADDRESS:
            # In another writing system, it is the path that Latin models cannot read.
            host, slash, _ = fields.display_url.partition("/")
            is_path = slash and attempt.model not in WRITING_SYSTEMS[LATIN]
            fields = replace(fields, display_url=host if is_path else None)
        return Transcript(fields or "", attempt.model)

    def _address(self, row: Row) -> Sequence[Found]:
        """Return the words of a row if they are an address, however doubtful."""
        best: Sequence[Found] = ()
        for model in self._models.names(LATIN):
            words = self._models.row(model, row.picture)
            best = words if address_in(_line(row, words)) else best
            if confidence_in(best) >= MIN_OF_ADDRESS:
                break
        return best

    def _sure_words(self, picture: Image.Image) -> Transcript:
        large = _enlarged(picture, min(2, MAX_HEIGHT / max(picture.size)))
        used = first = self._models.names(LATIN)[0]
        said, unread = [], UNCLEAR
        for line in self._models.load(first).lines(large, is_block=False):
            words, row = line, _around(line, large)
            if name := _other_writing_system(line, row):
                models = self._models.names(name)
                words = self._models.row(used := models[0], row) if models else ()
                unread = unread if models else name
            sure = [Word(word.text, 0, 0) for word in words if word.confidence >= SURE]
            said.append(Line(sure, is_blue=False, is_right_to_left=_is_reversed(words)).text)
        return Transcript(" ".join(filter(_WORD.search, said)), used, unread)


def _other_writing_system(line: Sequence[Found], row: Image.Image) -> str | None:
    """Return what a line of a banner is written in, if the first model is unsure of it."""
    if confidence_in(line) >= SURE or row.width < _MIN_LENGTH * row.height:
        return None
    odds = likelihoods(row)
    return next((name for name in WRITING_SYSTEMS if name != LATIN and odds[name] > CERTAIN), None)


def _is_reversed(words: Sequence[Found]) -> bool:
    return 3 * sum(is_right_to_left(word.text) for word in words) > len(words)


def _opened(body: bytes) -> Image.Image:
    with Image.open(BytesIO(body), formats=("WEBP",)) as opened:
        return opened.convert("RGB")


def _enlarged(picture: Image.Image, scale: float) -> Image.Image:
    size = (max(round(picture.width * scale), 1), max(round(picture.height * scale), 1))
    return ImageOps.expand(picture.resize(size, Image.Resampling.LANCZOS), BORDER, "white")


def _around(words: Sequence[Found], picture: Image.Image) -> Image.Image:
    """Return a line of a banner as dark letters on white."""
    lefts, tops, rights, bottoms = zip(*(word.box for word in words), strict=True)
    part = picture.crop((min(lefts) - 2, min(tops) - 2, max(rights) + 2, max(bottoms) + 2))
    return ImageOps.expand(on_white(part), MARGIN, "white").convert("RGB")


def _line(row: Row, words: Sequence[Found] = ()) -> Line:
    left, top, _, bottom = row.box
    placed = [Word(word.text, left + word.box[0], left + word.box[2]) for word in words]
    return Line(placed, row.is_blue, top, bottom, row.shade, row.has_stars)
