"""The interface that both OCR engines implement, and the types of OCR results."""

from collections.abc import Sequence
from dataclasses import dataclass
from statistics import fmean
from typing import Protocol

from PIL import Image

from ppcfetch.archive.content import Words
from ppcfetch.catalogue.unread import UNCLEAR

type Box = tuple[int, int, int, int]
"""Left, top, right and bottom, in pixels."""
SKIPPED_TEXT = "\N{REPLACEMENT CHARACTER}"
"""The placeholder for characters that an engine has skipped."""


@dataclass(frozen=True, slots=True)
class OcrWord:
    """A word recognised by an OCR engine."""

    text: str
    box: Box
    confidence: float
    """From 0 to 100, on Tesseract's scale."""


@dataclass(frozen=True, slots=True)
class Transcript:
    """The OCR result for a whole picture."""

    text: Words | str = ""
    """The fields of a text ad, or the words of any other picture; empty if there are none."""
    model: str | None = None
    """The model that read the text, as named by `model.installed_models`."""
    failure_reason: str = UNCLEAR
    """If `text` is empty, why: see `catalogue.unread`."""


def confidence_in(words: Sequence[OcrWord]) -> float:
    """Return the mean confidence weighted by width, so that arrows and dots hardly count."""
    widths = [max(word.box[2] - word.box[0], 1) for word in words]
    return fmean([word.confidence for word in words], widths) if words else 0


class OcrEngine(Protocol):
    """Finds words in pictures, one picture at a time and on one core."""

    def lines(self, picture: Image.Image, *, is_block: bool) -> Sequence[Sequence[OcrWord]]:
        """Return the lines from the top down; `is_block` says that they form one column."""
        ...

    def row(self, picture: Image.Image) -> Sequence[OcrWord]:
        """Return the words of a single line from left to right, each spelled in reading order."""
        ...

    def close(self) -> None:
        """Free the memory of the models."""
        ...
