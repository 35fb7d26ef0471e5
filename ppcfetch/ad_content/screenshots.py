"""Extract text from ad pictures by OCR: a text ad's fields, or a banner's loose words.

The ad archive shows many text ads only as screenshots, in which the business name and display URL
stand above a blue headline and a grey description. Such a picture is cut into rows of text, and the
rows are assigned to fields by colour and position. Wrong text is worse than none, so the headline
and description are read completely or not at all.

Any other picture is treated as a banner, of which only the words with a high confidence are kept.
`reader_process` runs this module in a subprocess.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from io import BytesIO
from pathlib import Path
from types import TracebackType
from typing import Self

from PIL import Image, ImageOps

from ppcfetch.ad_content.layout import (
    OcrLine,
    Word,
    detect_layout,
    find_display_url,
    is_right_to_left,
    parse_ad_fields,
)
from ppcfetch.ad_content.model import WRITING_SYSTEMS, installed_engines
from ppcfetch.ad_content.ocr.choice import (
    HIGH_CONFIDENCE,
    LATIN,
    MIN_CONFIDENCE,
    Models,
    is_legible,
)
from ppcfetch.ad_content.ocr.engine import OcrWord, Transcript, confidence_in
from ppcfetch.ad_content.ocr.photos import without_photos
from ppcfetch.ad_content.ocr.rows import MARGIN, RowImage, rows_of
from ppcfetch.ad_content.ocr.shapes import likelihoods, on_white
from ppcfetch.archive.content import Words
from ppcfetch.catalogue.unread import UNCLEAR

WIDTH = 720
"""Small letters are read best when the picture is enlarged to about this width."""
BORDER = 20
"""The white border around a scaled picture, in pixels."""
MAX_HEIGHT = 1000
"""The longest side of a scaled banner, in pixels. A text ad may be twice as tall."""
_MAX_BANNER_SCALE = 2
MIN_URL_CONFIDENCE = 55
"""The minimum confidence (0 to 100) in a display URL. It is low because URLs are not words."""
MIN_LIKELIHOOD = 0.9
"""The probability needed to treat a banner line as non-Latin; photos can resemble any script."""

_WORD_PATTERN = re.compile(r"[^\W\d_]{3}|[\u0900-\u097f\u0e00-\u0e7f]{3}|[\u3040-\ud7a3]{2}")
"""A plausible word: three letters, or two characters of Chinese, Japanese or Korean."""
_MIN_ASPECT_RATIO = 4
"""A line with a lower ratio of width to height is too short to identify its writing system."""


class PictureReader:
    """Runs OCR on WebP pictures, one at a time, keeping the models loaded."""

    def __init__(self, engine: str | None = None, *, rapid_models: Path | None = None) -> None:
        """Use only `engine`, or by default whichever installed engine can read each picture.

        `rapid_models` is a folder with the models for RapidOCR to use instead of its own.
        """
        self.name = engine or " with ".join(installed_engines())
        self._models = Models(engine, rapid_models=rapid_models)
        self._models.load(self._models.names(LATIN)[0])

    def transcribe(self, body: bytes) -> Transcript:
        """Return a picture's text and the model that read it, or the reason for finding none."""
        picture = _decode_picture(body)
        return self._read_text_ad(picture) or self._read_banner(picture)

    def read(self, body: bytes) -> Words | None:
        """Return only the fields of a text ad; None for a banner or an unreadable picture."""
        transcript = self._read_text_ad(_decode_picture(body))
        if transcript is not None and isinstance(transcript.text, Words):
            return transcript.text
        return None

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

    def _read_text_ad(self, picture: Image.Image) -> Transcript | None:
        """Read the fields of a text ad; return None if the picture is not laid out as one."""
        # Find the fields from colours and positions alone, and confirm them by reading the URL.
        rows = _text_rows(picture)
        parts = detect_layout([_to_line(row) for row in rows])
        if parts is None:
            return None
        url_words = self._read_url(rows[parts.display_url])
        if not url_words:
            return None

        # The headline and description decide which model reads the ad.
        main_indexes = [*parts.headline, *parts.description]
        attempt_or_reason = self._models.read([rows[index].picture for index in main_indexes])
        if isinstance(attempt_or_reason, str):
            return Transcript(failure_reason=attempt_or_reason)
        attempt = attempt_or_reason

        words_by_row: list[Sequence[OcrWord]] = [()] * len(rows)
        words_by_row[parts.display_url] = url_words
        for index, words in zip(main_indexes, attempt.rows, strict=True):
            words_by_row[index] = words
        if parts.display_url > 0:
            business_index = parts.display_url - 1
            words_by_row[business_index] = self._read_optional(rows[business_index], attempt.model)
        for index in parts.sitelinks:
            words_by_row[index] = self._read_optional(rows[index], attempt.model)

        is_rtl = _is_rtl(attempt.words)
        lines = []
        for row, words in zip(rows, words_by_row, strict=True):
            lines.append(replace(_to_line(row, words), is_right_to_left=is_rtl))
        fields = parse_ad_fields(lines)
        if fields is None:
            return Transcript(model=attempt.model)
        if confidence_in(url_words) < MIN_URL_CONFIDENCE:
            fields = _without_doubtful_url(fields, attempt.model)
        return Transcript(fields, attempt.model)

    def _read_optional(self, row: RowImage, model: str) -> Sequence[OcrWord]:
        """Read a row with the business name or sitelinks, which is dropped if it is illegible."""
        words = self._models.read_row(model, row.picture)
        if is_legible(words, MIN_CONFIDENCE):
            return words
        return ()

    def _read_url(self, row: RowImage) -> Sequence[OcrWord]:
        """Return a row's words if they form a URL, even with low confidence; else nothing."""
        best: Sequence[OcrWord] = ()
        for model in self._models.names(LATIN):
            words = self._models.read_row(model, row.picture)
            if find_display_url(_to_line(row, words)):
                best = words
            if confidence_in(best) >= MIN_URL_CONFIDENCE:
                break
        return best

    def _read_banner(self, picture: Image.Image) -> Transcript:
        """Find lines with the Latin model, reread non-Latin ones, and keep confident words."""
        scale = min(_MAX_BANNER_SCALE, MAX_HEIGHT / max(picture.size))
        scaled = _scale_and_pad(picture, scale)
        latin_model = self._models.names(LATIN)[0]
        last_used_model = latin_model
        missing_system = None
        texts = []
        for latin_words in self._models.load(latin_model).lines(scaled, is_block=False):
            row = _crop_line(latin_words, scaled)
            writing_system = _other_writing_system(latin_words, row)
            if writing_system is None:
                texts.append(_confident_text(latin_words))
                continue
            models = self._models.names(writing_system)
            if models:
                last_used_model = models[0]
                texts.append(_confident_text(self._models.read_row(last_used_model, row)))
            else:
                missing_system = writing_system

        banner_text = " ".join(text for text in texts if _WORD_PATTERN.search(text))
        # If no text was found, the name of a writing system tells users which model to install.
        return Transcript(banner_text, last_used_model, failure_reason=missing_system or UNCLEAR)


def _text_rows(picture: Image.Image) -> list[RowImage]:
    """Cut the enlarged picture into rows; none if it is too tall, or not text on white."""
    scale = WIDTH / picture.width
    if picture.height * scale > 2 * MAX_HEIGHT:
        return []
    cleaned = without_photos(picture)
    if cleaned is None:
        return []
    return rows_of(_scale_and_pad(cleaned, scale))


def _without_doubtful_url(fields: Words, model: str) -> Words:
    """Drop the display URL. In a non-Latin ad, blame the URL's path and keep its host."""
    if not fields.display_url:
        return fields
    host, slash, _path = fields.display_url.partition("/")
    if slash and model not in WRITING_SYSTEMS[LATIN]:
        return replace(fields, display_url=host)
    return replace(fields, display_url=None)


def _other_writing_system(line: Sequence[OcrWord], row: Image.Image) -> str | None:
    """Return the non-Latin writing system of a line that the Latin model read poorly, if any."""
    if confidence_in(line) >= HIGH_CONFIDENCE or row.width < _MIN_ASPECT_RATIO * row.height:
        return None
    odds = likelihoods(row)
    for system in WRITING_SYSTEMS:
        if system != LATIN and odds[system] > MIN_LIKELIHOOD:
            return system
    return None


def _confident_text(words: Sequence[OcrWord]) -> str:
    """Join a banner line's confident words in reading order. Positions and colour do not matter."""
    confident = [Word(word.text, 0, 0) for word in words if word.confidence >= HIGH_CONFIDENCE]
    return OcrLine(confident, is_blue=False, is_right_to_left=_is_rtl(words)).text


def _is_rtl(words: Sequence[OcrWord]) -> bool:
    """Return whether more than a third of the words are written right to left."""
    return 3 * sum(is_right_to_left(word.text) for word in words) > len(words)


def _decode_picture(body: bytes) -> Image.Image:
    with Image.open(BytesIO(body), formats=("WEBP",)) as opened:
        return opened.convert("RGB")


def _scale_and_pad(picture: Image.Image, scale: float) -> Image.Image:
    size = (max(round(picture.width * scale), 1), max(round(picture.height * scale), 1))
    return ImageOps.expand(picture.resize(size, Image.Resampling.LANCZOS), BORDER, "white")


def _crop_line(words: Sequence[OcrWord], picture: Image.Image) -> Image.Image:
    """Return a line of a banner as dark letters on white."""
    lefts, tops, rights, bottoms = zip(*(word.box for word in words), strict=True)
    part = picture.crop((min(lefts) - 2, min(tops) - 2, max(rights) + 2, max(bottoms) + 2))
    return ImageOps.expand(on_white(part), MARGIN, "white").convert("RGB")


def _to_line(row: RowImage, words: Sequence[OcrWord] = ()) -> OcrLine:
    """Combine a row's look with its words, whose positions become those in the whole picture."""
    left, top, _right, bottom = row.box
    placed = [Word(word.text, left + word.box[0], left + word.box[2]) for word in words]
    return OcrLine(placed, row.is_blue, top, bottom, row.shade, row.has_stars)
