"""RapidOCR with the models in its wheel. It needs no system package and opens no connection."""

import os
import re
import sys
from collections.abc import Iterator, Sequence
from importlib import import_module
from itertools import pairwise
from pathlib import Path
from statistics import fmean

from PIL import Image

from ppcfetch.content.model import ADDED
from ppcfetch.content.ocr.engine import LEFT_OUT, Found
from ppcfetch.content.ocr.rows import MARGIN as ROW_MARGIN
from ppcfetch.content.ocr.rows import has_ink, phrases_of

MARGIN = 0.2
"""The share of its height by which a box is wider than its letters, on each side."""
DOUBT = 2
"""RapidOCR is this many times surer of itself than Tesseract."""
REACH = 0.6
"""The share of a row's height within which ink belongs to a letter that was read."""


class Rapid:
    """The protocol `OcrEngine`."""

    def __init__(self) -> None:
        # Unless this is set before it is loaded, ONNX Runtime reports its use to Microsoft.
        os.environ["ORT_DISABLE_TELEMETRY"] = "1"
        if ADDED.is_dir():
            sys.path.append(str(ADDED))
        rapidocr = import_module("rapidocr")
        # A model without a path would be downloaded if its file differs from the expected one.
        models = Path(str(rapidocr.__file__)).with_name("models")
        self._ocr = rapidocr.RapidOCR(
            params={
                "Global.use_cls": False,
                "Global.log_level": "critical",
                "Global.text_score": 0.0,
                "Global.return_word_box": True,
                "Det.model_path": str(models / "PP-OCRv6_det_small.onnx"),
                "Det.limit_type": "max",
                "Det.limit_side_len": 576,
                "Rec.model_path": str(models / "PP-OCRv6_rec_small.onnx"),
                "Rec.rec_batch_num": 1,
                "EngineConfig.onnxruntime.intra_op_num_threads": 1,
                "EngineConfig.onnxruntime.inter_op_num_threads": 1,
            }
        )

    def lines(self, picture: Image.Image, *, is_block: bool) -> Sequence[Sequence[Found]]:
        """Return the lines; in a block, phrases at the same height are one."""
        lines: list[list[Found]] = []
        for phrase in sorted(self._phrases(picture), key=_middle):
            if is_block and lines and _is_beside(phrase, lines[-1][0]):
                lines[-1] += _words(phrase)
            else:
                lines.append([*_words(phrase)])
        return [sorted(line, key=lambda word: word.box) for line in lines]

    def row(self, picture: Image.Image) -> Sequence[Found]:
        """Return the words, and one without confidence for each stretch that was left out."""
        spans = ((left - ROW_MARGIN, right + ROW_MARGIN) for left, right in phrases_of(picture))
        words = (word for span in spans for word in self._words_in(picture, *span))
        return sorted(words, key=lambda word: word.box)

    def close(self) -> None:
        """Free the memory of the models."""
        self._ocr = None

    def _phrases(self, picture: Image.Image) -> Iterator[Found]:
        result = self._ocr(picture)
        if not getattr(result, "txts", None):
            return
        for corners, said, score in zip(result.boxes, result.txts, result.scores, strict=True):
            left, top = map(int, corners.min(axis=0))
            right, bottom = map(int, corners.max(axis=0))
            margin = int(min(bottom - top, right - left) * MARGIN)
            box = (left + margin, top, right - margin, bottom)
            yield Found(said.strip(), box, _confidence(score))

    def _words_in(self, row: Image.Image, left: int, right: int) -> Iterator[Found]:
        phrase = row.crop((left, 0, right, row.height))
        read = self._ocr.recognize_txt([self._ocr.load_img(phrase)])
        letters = read.word_results[0]
        columns = (column for word in letters.word_cols for column in word)
        places = [round((column + 0.5) * phrase.width / letters.line_txt_len) for column in columns]
        reach, done = round(REACH * row.height), 0
        for word in re.finditer(r"\S+", read.txts[0]):
            first, last = places[done], places[(done := done + len(word[0])) - 1]
            box = (left + max(first - reach // 3, 0), 0, left + last + reach // 3, row.height)
            yield Found(word[0], box, _confidence(fmean(letters.confs[slice(*word.span())])))
        # It leaves out the letters that it does not know, and is sure of the rest.
        for before, after in pairwise([-reach, *places, phrase.width + reach]):
            box = (left + before + reach, 0, left + after - reach, row.height)
            if box[2] - box[0] > reach and has_ink(row.crop(box)):
                yield Found(LEFT_OUT, box, 0)


def _confidence(score: float) -> float:
    return max(0, 100 - DOUBT * 100 * (1 - score))


def _words(phrase: Found) -> Iterator[Found]:
    """Split a phrase as if all letters were equally wide; each word includes its space."""
    left, top, right, bottom = phrase.box
    for word in re.finditer(r"(\S+)\s*", phrase.text):
        begin, end = (left + (right - left) * place // len(phrase.text) for place in word.span())
        yield Found(word[1], (begin, top, end, bottom), phrase.confidence)


def _middle(found: Found) -> float:
    return (found.box[1] + found.box[3]) / 2


def _is_beside(one: Found, other: Found) -> bool:
    height = min(found.box[3] - found.box[1] for found in (one, other))
    return abs(_middle(one) - _middle(other)) < height / 2
