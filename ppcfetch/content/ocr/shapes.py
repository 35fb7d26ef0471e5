"""Tell the writing system of a line from the shapes of its letters, without an OCR model.

That chooses the model to load, and names the one that is missing. Small patterns of pixels are
counted in the upper, middle and lower part of the line, and weighed by a logistic regression.
`python -m tests.support.shapes` makes the weights again.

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
"""A row for each of `NAMES`, a column for each pattern, and one for the intercept."""
ZERO, UNIT = 128, 4
"""The shade that stands for no weight, and how many shades are a weight of one."""
NAMES = (
    "Latin", "Vietnamese", "Cyrillic", "Greek", "Arabic", "Hebrew", "Devanagari", "Thai", "Korean",
    "Japanese", "Chinese", "Armenian", "Bengali", "Ethiopic", "Georgian", "Gujarati", "Kannada",
    "Khmer", "Malayalam", "Myanmar", "Sinhala", "Tamil", "Telugu", "Lao", "Gurmukhi",
)  # fmt: skip

_HEIGHTS = (12, 18, 27)
_MAX_LENGTH = 40
"""In heights of the line."""
_PATTERN = ImageFilter.Kernel((3, 3), (1, 2, 4, 8, 16, 32, 64, 128, 0), scale=1)


def likelihoods(line: Image.Image) -> dict[str, float]:
    """Return how likely each writing system is for a picture of one line, in any colours."""
    counts = [*patterns(line), 1]
    found = list(filter(None, counts))  # most patterns do not occur
    scores = [math.exp(sum(map(mul, compress(row, counts), found))) for row in _weights()]
    return {name: score / sum(scores) for name, score in zip(NAMES, scores, strict=True)}


def patterns(line: Image.Image) -> list[float]:
    """Return how common each pattern is in each part of a line."""
    ink = ImageOps.invert(on_white(line))
    ink = ink.crop(ink.point(lambda shade: shade > ZERO).getbbox())
    return list(map(math.sqrt, chain(*(part for at in _HEIGHTS for part in _shares(ink, at)))))


def on_white(line: Image.Image) -> Image.Image:
    """Return a line in any colours as black letters on white."""
    grey = ImageOps.autocontrast(line.convert("L"), cutoff=1)
    return grey if ImageStat.Stat(grey).median[0] > ZERO else ImageOps.invert(grey)


def _shares(ink: Image.Image, height: int) -> Iterator[list[float]]:
    width = max(min(round(ink.width / ink.height * height), _MAX_LENGTH * height), 1)
    small = ink.resize((width, height), Image.Resampling.BILINEAR)
    codes = ImageOps.expand(small.point(lambda shade: shade > 0.8 * ZERO), 2).filter(_PATTERN)
    for top in range(2, height + 2, height // 3):
        counts = codes.crop((1, top, width + 3, top + height // 3)).histogram()[1:]
        total = sum(counts) or 1
        yield [count / total for count in counts]


@cache
def _weights() -> list[list[float]]:
    with Image.open(WEIGHTS) as file:
        rows = (file.crop((0, top, file.width, top + 1)).tobytes() for top in range(file.height))
        return [[(shade - ZERO) / UNIT for shade in row] for row in rows]
