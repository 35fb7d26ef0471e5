"""Tesseract with its model for Latin alphabets. Words in others get a low confidence."""

from collections.abc import Sequence

from PIL import Image
from tesserocr import PSM, RIL, PyTessBaseAPI, iterate_level

from ppcfetch.content.model import MODEL, model_folder
from ppcfetch.content.ocr.engine import Found


class Tesseract:
    """The protocol `OcrEngine`."""

    def __init__(self, deadline_ms: int) -> None:
        self._api = PyTessBaseAPI(path=str(model_folder()), lang=MODEL)
        self._deadline_ms = deadline_ms

    def lines(self, picture: Image.Image, *, is_block: bool) -> Sequence[Sequence[Found]]:
        """Return the lines, or none if the deadline passes."""
        self._api.SetPageSegMode(PSM.SINGLE_BLOCK if is_block else PSM.SPARSE_TEXT)
        self._api.SetImage(picture.convert("L"))
        if not self._api.Recognize(self._deadline_ms) or not self._api.GetUTF8Text().strip():
            return []
        lines: list[list[Found]] = [[]]
        for word in iterate_level(self._api.GetIterator(), RIL.WORD):
            if word.IsAtBeginningOf(RIL.TEXTLINE):
                lines.append([])
            if not word.Empty(RIL.WORD) and (said := word.GetUTF8Text(RIL.WORD).strip()):
                lines[-1].append(Found(said, word.BoundingBox(RIL.WORD), word.Confidence(RIL.WORD)))
        return [line for line in lines if line]

    def close(self) -> None:
        """Free the memory of the model."""
        self._api.End()
