"""RapidOCR with the models in its wheel. It needs no system package and opens no connection."""

import os
import re
import sys
from collections.abc import Iterator, Sequence
from importlib import import_module
from pathlib import Path

from PIL import Image

from ppcfetch.content.model import ADDED
from ppcfetch.content.ocr.engine import Found

MARGIN = 0.2
"""The share of its height by which a box is wider than its letters, on each side."""
DOUBT = 2
"""RapidOCR is this many times surer of itself than Tesseract."""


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
            yield Found(said.strip(), box, max(0, 100 - DOUBT * 100 * (1 - score)))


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
