"""Read the text in ad pictures with RapidOCR, by default using the models bundled in its wheel.

It needs no system package and no network. RapidOCR recognises phrases (words with no wide gap
between them), which this adapter splits into words. Boxes are (left, top, right, bottom).
"""

import os
import re
import sys
from collections.abc import Iterator, Sequence
from importlib import import_module
from itertools import pairwise
from pathlib import Path
from statistics import fmean

from PIL import Image

from ppcfetch.ad_content.model import RAPID_FOLDER, rapid_model_files
from ppcfetch.ad_content.ocr.engine import SKIPPED_TEXT, OcrWord
from ppcfetch.ad_content.ocr.rows import MARGIN as ROW_MARGIN
from ppcfetch.ad_content.ocr.rows import has_ink, phrase_spans

MARGIN = 0.2
"""RapidOCR pads a detected box by this fraction of its height. `ROW_MARGIN` is our own padding."""
UNCERTAINTY_FACTOR = 2
"""RapidOCR is more confident than Tesseract, so its uncertainty is multiplied by this factor."""
CHARACTER_RADIUS = 0.6
"""Dark pixels within this fraction of the row height from a recognised character belong to it."""


class Rapid:
    """The `OcrEngine` implementation for RapidOCR."""

    def __init__(self, models_dir: Path | None = None) -> None:
        # Unless this is set before it is loaded, ONNX Runtime reports its use to Microsoft.
        os.environ["ORT_DISABLE_TELEMETRY"] = "1"
        if RAPID_FOLDER.is_dir():
            sys.path.append(str(RAPID_FOLDER))
        rapidocr = import_module("rapidocr")
        # A model without a path would be downloaded if its file differs from the expected one.
        bundled_dir = Path(str(rapidocr.__file__)).with_name("models")
        detector, recogniser = rapid_model_files(models_dir or bundled_dir)
        self._ocr = rapidocr.RapidOCR(
            params={
                "Global.use_cls": False,
                "Global.log_level": "critical",
                "Global.text_score": 0.0,
                "Global.return_word_box": True,
                "Det.model_path": str(detector),
                "Det.limit_type": "max",
                "Det.limit_side_len": 576,  # in pixels, for the step that locates text
                "Rec.model_path": str(recogniser),
                "Rec.rec_batch_num": 1,
                "EngineConfig.onnxruntime.intra_op_num_threads": 1,
                "EngineConfig.onnxruntime.inter_op_num_threads": 1,
            }
        )

    def lines(self, picture: Image.Image, *, is_block: bool) -> Sequence[Sequence[OcrWord]]:
        """Return the words of each line; with `is_block`, join phrases at the same height."""
        lines: list[list[OcrWord]] = []
        for phrase in sorted(self._detect_phrases(picture), key=_centre_y):
            if is_block and lines and _is_same_line(phrase, lines[-1][0]):
                lines[-1] += _split_phrase(phrase)
            else:
                lines.append([*_split_phrase(phrase)])
        return [sorted(line, key=lambda word: word.box) for line in lines]

    def row(self, picture: Image.Image) -> Sequence[OcrWord]:
        """Return one line's words, with a zero-confidence placeholder for each skipped part."""
        spans = ((left - ROW_MARGIN, right + ROW_MARGIN) for left, right in phrase_spans(picture))
        words = (word for span in spans for word in self._read_span(picture, *span))
        return sorted(words, key=lambda word: word.box)

    def close(self) -> None:
        """Free the memory of the models."""
        self._ocr = None

    def _detect_phrases(self, picture: Image.Image) -> Iterator[OcrWord]:
        """Yield each phrase as a single `OcrWord`, without the padding at its left and right."""
        result = self._ocr(picture)
        if not getattr(result, "txts", None):
            return
        for corners, text, score in zip(result.boxes, result.txts, result.scores, strict=True):
            left, top = map(int, corners.min(axis=0))
            right, bottom = map(int, corners.max(axis=0))
            margin = int(min(bottom - top, right - left) * MARGIN)
            box = (left + margin, top, right - margin, bottom)
            yield OcrWord(text.strip(), box, _confidence(score))

    def _read_span(self, row: Image.Image, left: int, right: int) -> Iterator[OcrWord]:
        """Yield the words between two x coordinates of a row, then any placeholders."""
        phrase = row.crop((left, 0, right, row.height))
        result = self._ocr.recognize_txt([self._ocr.load_img(phrase)])
        letters = result.word_results[0]
        # Convert the model's output column for each non-space character to an x coordinate.
        columns = (column for word in letters.word_cols for column in word)
        centres = [
            round((column + 0.5) * phrase.width / letters.line_txt_len) for column in columns
        ]
        radius, offset = round(CHARACTER_RADIUS * row.height), 0
        for word in re.finditer(r"\S+", result.txts[0]):
            # Take the centres of the word's first and last character, and advance `offset` past the
            # word. A third of the radius on each side extends the box towards their outer edges.
            first, last = centres[offset], centres[(offset := offset + len(word[0])) - 1]
            box = (left + max(first - radius // 3, 0), 0, left + last + radius // 3, row.height)
            yield OcrWord(word[0], box, _confidence(fmean(letters.confs[slice(*word.span())])))
        # RapidOCR skips unknown characters without losing confidence, so look for text in the gaps.
        for before, after in pairwise([-radius, *centres, phrase.width + radius]):
            box = (left + before + radius, 0, left + after - radius, row.height)
            if box[2] - box[0] > radius and has_ink(row.crop(box)):
                yield OcrWord(SKIPPED_TEXT, box, 0)


def _confidence(score: float) -> float:
    """Convert a RapidOCR score to Tesseract's scale of 0 to 100: 0.95 becomes 90."""
    return max(0, 100 - UNCERTAINTY_FACTOR * 100 * (1 - score))


def _split_phrase(phrase: OcrWord) -> Iterator[OcrWord]:
    """Split a phrase as if all letters were equally wide; each word includes its space."""
    left, top, right, bottom = phrase.box
    for word in re.finditer(r"(\S+)\s*", phrase.text):
        begin, end = (left + (right - left) * index // len(phrase.text) for index in word.span())
        yield OcrWord(word[1], (begin, top, end, bottom), phrase.confidence)


def _centre_y(word: OcrWord) -> float:
    return (word.box[1] + word.box[3]) / 2


def _is_same_line(first: OcrWord, second: OcrWord) -> bool:
    height = min(word.box[3] - word.box[1] for word in (first, second))
    return abs(_centre_y(first) - _centre_y(second)) < height / 2
