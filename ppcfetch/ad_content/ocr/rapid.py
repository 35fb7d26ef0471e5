"""Read the text in ad pictures with RapidOCR, by default using the models bundled in its wheel.

RapidOCR needs no system package and no network. It has two models: a detector, which locates text,
and a recogniser, which reads it. Both work on phrases, which are words with no wide gap between
them, such as "Free delivery". This adapter splits each phrase into words with their own boxes.
"""

import os
import re
import sys
from collections.abc import Iterator, Sequence
from importlib import import_module
from pathlib import Path
from statistics import fmean

from PIL import Image

from ppcfetch.ad_content.model import RAPID_FOLDER, rapid_model_files
from ppcfetch.ad_content.ocr.engine import SKIPPED_TEXT, OcrWord
from ppcfetch.ad_content.ocr.rows import MARGIN, has_ink, phrase_spans

DETECTOR_PADDING = 0.2
"""The detector pads a phrase's box by this fraction of the box's shorter side."""
UNCERTAINTY_FACTOR = 2
"""RapidOCR is more confident than Tesseract, so its uncertainty is multiplied by this factor."""
CHARACTER_RADIUS = 0.6
"""Dark pixels within this fraction of the row height from a recognised character belong to it."""


class Rapid:
    """The `OcrEngine` implementation for RapidOCR."""

    def __init__(self, models_dir: Path | None = None) -> None:
        # Unless this is set before it is loaded, ONNX Runtime reports its use to Microsoft.
        os.environ["ORT_DISABLE_TELEMETRY"] = "1"
        # `make run` installs RapidOCR in a folder of its own, which Python does not search.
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
        """Locate all text in a picture, and return the words of each line, from the top down.

        Each phrase is a line of its own, unless `is_block` says that the text forms one column.
        Then phrases at the same height are joined.
        """
        lines: list[list[OcrWord]] = []
        for phrase in sorted(self._detect_phrases(picture), key=_centre_y):
            words = list(_split_phrase(phrase))
            if is_block and lines and _is_same_line(phrase, lines[-1][0]):
                lines[-1].extend(words)
            else:
                lines.append(words)
        return [_from_left_to_right(line) for line in lines]

    def row(self, picture: Image.Image) -> Sequence[OcrWord]:
        """Read a picture that is already cut to one line of text, without using the detector.

        Text that the recogniser skips becomes the word `SKIPPED_TEXT`, with a confidence of zero.
        """
        words = []
        for left, right in phrase_spans(picture):
            words += self._read_phrase(picture, left - MARGIN, right + MARGIN)
        return _from_left_to_right(words)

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
            padding = int(min(bottom - top, right - left) * DETECTOR_PADDING)
            box = (left + padding, top, right - padding, bottom)
            yield OcrWord(text.strip(), box, _confidence(score))

    def _read_phrase(self, row: Image.Image, left: int, right: int) -> list[OcrWord]:
        """Return the words between two x coordinates of a row, and then any skipped text."""
        phrase = row.crop((left, 0, right, row.height))
        result = self._ocr.recognize_txt([self._ocr.load_img(phrase)])
        characters = result.word_results[0]

        # The recogniser divides the phrase into equally wide columns, and reports the column of
        # each character except spaces. Convert those columns to x coordinates in the row.
        column_count = characters.line_txt_len
        centres = []
        for columns_of_word in characters.word_cols:
            for column in columns_of_word:
                centres.append(left + round((column + 0.5) * phrase.width / column_count))

        radius = round(CHARACTER_RADIUS * row.height)
        overhang = radius // 3  # how far a word's box extends beyond its outer characters' centres
        words = []
        characters_before = 0  # not counting spaces
        for match in re.finditer(r"\S+", result.txts[0]):
            text = match.group()
            first_centre = centres[characters_before]
            last_centre = centres[characters_before + len(text) - 1]
            characters_before += len(text)
            box = (max(first_centre - overhang, left), 0, last_centre + overhang, row.height)
            # Unlike `centres`, the scores include spaces, so they line up with the phrase's text.
            scores = characters.confs[match.start() : match.end()]
            words.append(OcrWord(text, box, _confidence(fmean(scores))))
        return words + _find_skipped_text(row, left, right, centres)


def _find_skipped_text(
    row: Image.Image, left: int, right: int, centres: Sequence[int]
) -> list[OcrWord]:
    """Return a placeholder for each gap that has ink but no recognised character.

    The recogniser skips characters that it does not know, and does not lower its score for them.
    `centres` has the x coordinates of the characters that it found between `left` and `right`.
    """
    radius = round(CHARACTER_RADIUS * row.height)
    gap_starts = [left] + [centre + radius for centre in centres]
    gap_ends = [centre - radius for centre in centres] + [right]
    placeholders = []
    for start, end in zip(gap_starts, gap_ends, strict=True):
        box = (start, 0, end, row.height)
        if end - start > radius and has_ink(row.crop(box)):
            placeholders.append(OcrWord(SKIPPED_TEXT, box, 0))
    return placeholders


def _confidence(score: float) -> float:
    """Convert a RapidOCR score to Tesseract's scale of 0 to 100: 0.95 becomes 90."""
    return max(0, 100 - UNCERTAINTY_FACTOR * 100 * (1 - score))


def _split_phrase(phrase: OcrWord) -> Iterator[OcrWord]:
    """Split a phrase as if all letters were equally wide; each word includes its space."""
    left, top, right, bottom = phrase.box
    width = right - left
    for match in re.finditer(r"(\S+)\s*", phrase.text):
        word_left = left + width * match.start() // len(phrase.text)
        word_right = left + width * match.end() // len(phrase.text)
        yield OcrWord(match.group(1), (word_left, top, word_right, bottom), phrase.confidence)


def _from_left_to_right(words: Sequence[OcrWord]) -> list[OcrWord]:
    return sorted(words, key=lambda word: word.box)


def _is_same_line(first: OcrWord, second: OcrWord) -> bool:
    smaller_height = min(_height(first), _height(second))
    return abs(_centre_y(first) - _centre_y(second)) < smaller_height / 2


def _centre_y(word: OcrWord) -> float:
    _left, top, _right, bottom = word.box
    return (top + bottom) / 2


def _height(word: OcrWord) -> int:
    _left, top, _right, bottom = word.box
    return bottom - top
