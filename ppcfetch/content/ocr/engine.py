"""What an OCR engine has to do. The rules for an ad's fields are the same for all."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

from PIL import Image

Box = tuple[int, int, int, int]
"""Left, top, right and bottom, in pixels."""


@dataclass(frozen=True, slots=True)
class Found:
    """A word as an engine has read it."""

    text: str
    box: Box
    confidence: float
    """From 0 to 100, on Tesseract's scale."""


class OcrEngine(Protocol):
    """Finds words in pictures, one picture at a time and on one core."""

    def lines(self, picture: Image.Image, *, is_block: bool) -> Sequence[Sequence[Found]]:
        """Return the lines from the top down; `is_block` says that they form one column."""
        ...

    def close(self) -> None:
        """Free the memory of the models."""
        ...
