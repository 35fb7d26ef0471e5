"""Detect the writing system of a line from the shapes of its letters, without an OCR model.

The result decides which model to load, or to report as missing. Small pixel patterns are counted in
the upper, middle and lower third of the line, and classified by logistic regression. `python -m
tests.support.shapes` regenerates the weights.

Tesseract's own detection would need another package, and trying every model would load them all.
"""

import math
from collections.abc import Iterator
from functools import cache
from itertools import chain, compress
from operator import mul
from pathlib import Path

from PIL import Image, ImageFilter, ImageOps, ImageStat

WEIGHTS = Path(__file__).with_name("shapes.png")
"""The weights as an image: a row per writing system, a column per pattern, then the intercept."""
ZERO, UNIT = 128, 4
"""The grey value that encodes a weight of zero, and the grey levels per unit of weight."""
SYSTEM_NAMES = (
    "Latin", "Vietnamese", "Cyrillic", "Greek", "Arabic", "Hebrew", "Devanagari", "Thai", "Korean",
    "Japanese", "Chinese", "Armenian", "Bengali", "Ethiopic", "Georgian", "Gujarati", "Kannada",
    "Khmer", "Malayalam", "Myanmar", "Sinhala", "Tamil", "Telugu", "Lao", "Gurmukhi",
)  # fmt: skip

_HEIGHTS = (12, 18, 27)
_MAX_ASPECT_RATIO = 40
"""A longer line is squeezed to this ratio of width to height."""
_KERNEL = ImageFilter.Kernel((3, 3), (1, 2, 4, 8, 16, 32, 64, 128, 0), scale=1)
"""Encodes eight pixels of a black-and-white 3x3 neighbourhood as one byte."""


def likelihoods(line: Image.Image) -> dict[str, float]:
    """Return how likely each writing system is for a picture of one line, in any colours."""
    # A softmax over each system's weights times the features. The final 1 is for the intercept.
    counts = [*patterns(line), 1]
    nonzero = list(filter(None, counts))  # most patterns do not occur
    scores = [math.exp(sum(map(mul, compress(row, counts), nonzero))) for row in _weights()]
    return {name: score / sum(scores) for name, score in zip(SYSTEM_NAMES, scores, strict=True)}


def patterns(line: Image.Image) -> list[float]:
    """Return a line's feature vector: the square roots of its pattern frequencies."""
    ink = ImageOps.invert(on_white(line))
    ink = ink.crop(ink.point(lambda shade: shade > ZERO).getbbox())
    return list(map(math.sqrt, chain(*(part for px in _HEIGHTS for part in _histograms(ink, px)))))


def on_white(line: Image.Image) -> Image.Image:
    """Return a line in any colours as black letters on white."""
    grey = ImageOps.autocontrast(line.convert("L"), cutoff=1)
    return grey if ImageStat.Stat(grey).median[0] > ZERO else ImageOps.invert(grey)


def _histograms(ink: Image.Image, height: int) -> Iterator[list[float]]:
    """Scale a line to `height`, and yield the pattern frequencies in each third of it."""
    width = max(min(round(ink.width / ink.height * height), _MAX_ASPECT_RATIO * height), 1)
    small = ink.resize((width, height), Image.Resampling.BILINEAR)
    # Threshold to black and white, pad by 2 pixels, and replace each pixel by its pattern's code.
    # Code 0 is blank paper, which `[1:]` leaves out of the histogram.
    codes = ImageOps.expand(small.point(lambda shade: shade > 0.8 * ZERO), 2).filter(_KERNEL)
    for top in range(2, height + 2, height // 3):
        counts = codes.crop((1, top, width + 3, top + height // 3)).histogram()[1:]
        total = sum(counts) or 1
        yield [count / total for count in counts]


@cache
def _weights() -> list[list[float]]:
    with Image.open(WEIGHTS) as file:
        rows = (file.crop((0, top, file.width, top + 1)).tobytes() for top in range(file.height))
        return [[(shade - ZERO) / UNIT for shade in row] for row in rows]
