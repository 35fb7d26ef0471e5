"""OCR with Tesseract's model for one writing system. Words in others get a low confidence."""

from collections.abc import Sequence
from itertools import groupby
from statistics import fmean

from PIL import Image, ImageOps
from tesserocr import PSM, RIL, PyTessBaseAPI, iterate_level

from ppcfetch.ad_content.model import DEFAULT_MODEL, model_folder
from ppcfetch.ad_content.ocr.engine import OcrWord, confidence_in

_FRAGMENTING_MODELS = {"Thai", "Hangul", "Japanese", "HanS", "HanT"}
"""Models whose words are returned in pieces, which have no blanks between them."""
_DOTS_PER_INCH = 96
_MARGIN = 8
_RETRY_BELOW = 80
"""Below this confidence, a row is retried without baseline detection.

Detection usually helps, but fails on some short rows in Arabic or Chinese."""
_WORD_LEVEL = "5"
"""The first column of a word's row in Tesseract's TSV output."""
_REPLACEMENTS = {"\u200e": "", "\u200f": "", "\u0e4d\u0e32": "\u0e33", "\u00b5": "\u03bc"}
"""Tesseract emits direction marks, a Thai vowel in two parts, and the micro sign for a Greek mu."""


class Tesseract:
    """The `OcrEngine` implementation for Tesseract."""

    def __init__(self, deadline_ms: int, model: str = DEFAULT_MODEL) -> None:
        self._api = PyTessBaseAPI(path=str(model_folder()), lang=model)
        self._deadline_ms = deadline_ms
        self._may_retry_raw = model != DEFAULT_MODEL
        self._splits_words = model in _FRAGMENTING_MODELS

    def lines(self, picture: Image.Image, *, is_block: bool) -> Sequence[Sequence[OcrWord]]:
        """Return the lines, or none if the deadline passes."""
        if is_block:
            return self._read(picture, PSM.SINGLE_BLOCK)
        return self._read(picture, PSM.SPARSE_TEXT)

    def row(self, picture: Image.Image) -> Sequence[OcrWord]:
        """Return the words, or none if the deadline passes."""
        lines = self._read(ImageOps.expand(picture, (0, _MARGIN), "white"), PSM.SINGLE_LINE)
        words = [word for line in lines for word in line]
        if self._may_retry_raw and confidence_in(words) < _RETRY_BELOW:
            raw = [word for line in self._read(picture, PSM.RAW_LINE) for word in line]
            words = max(words, raw, key=confidence_in)
        return sorted(words, key=lambda word: word.box)

    def close(self) -> None:
        """Free the memory of the model."""
        self._api.End()

    def _read(self, picture: Image.Image, mode: PSM) -> list[list[OcrWord]]:
        self._api.SetPageSegMode(mode)
        # Tesseract retries doubtful lines as white on black, which a single row never is.
        self._api.SetVariable(
            "tessedit_do_invert", str(int(mode not in {PSM.SINGLE_LINE, PSM.RAW_LINE}))
        )
        grey = picture.convert("L")
        self._api.SetImageBytes(grey.tobytes(), grey.width, grey.height, 1, grey.width)
        self._api.SetSourceResolution(_DOTS_PER_INCH)
        if not self._api.Recognize(self._deadline_ms) or not self._api.GetUTF8Text().strip():
            return []
        # The TSV has the letters of right-to-left words in reading order; the iterator does not.
        # Columns 2 to 4 identify the line, 6 to 9 are the box, 10 the confidence and 11 the text.
        table = (row.split("\t") for row in self._api.GetTSVText(0).split("\n"))
        pieces = iterate_level(self._api.GetIterator(), RIL.WORD)
        blanks = (piece.BlanksBeforeWord() for piece in pieces if not piece.Empty(RIL.WORD))
        lines = []
        for _, rows in groupby(
            (row for row in table if row[0] == _WORD_LEVEL), lambda row: row[2:5]
        ):
            words: list[list[OcrWord]] = []
            for row in rows:
                left, top, width, height = map(int, row[6:10])
                piece = OcrWord(
                    row[11].strip(), (left, top, left + width, top + height), float(row[10])
                )
                # In a fragmenting model, a piece with no blank before it continues the last word.
                follows_blank = next(blanks)
                if self._splits_words and words and not follows_blank:
                    words[-1].append(piece)
                else:
                    words.append([piece])
            lines.append([word for word in map(_join_pieces, words) if word.text])
        return [line for line in lines if line]


def _join_pieces(pieces: Sequence[OcrWord]) -> OcrWord:
    text = "".join(piece.text for piece in pieces)
    for wrong, correct in _REPLACEMENTS.items():
        text = text.replace(wrong, correct)
    lefts, tops, rights, bottoms = zip(*(piece.box for piece in pieces), strict=True)
    confidence = fmean(
        [part.confidence for part in pieces], [len(part.text) or 1 for part in pieces]
    )
    return OcrWord(text, (min(lefts), min(tops), max(rights), max(bottoms)), confidence)
