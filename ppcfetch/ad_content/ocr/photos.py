"""Remove photos and logos from an ad's screenshot, because OCR engines see letters in them.

Letters form patches of non-white pixels (ink) no higher than a line. A higher patch is a photo,
unless it is only a frame. Sizes are in grid cells, about two pixels wide in the ad archive's
screenshots. A patch's fill is the fraction of its bounding box that has ink.
"""

from collections.abc import Iterator

from PIL import Image, ImageChops

from ppcfetch.ad_content.ocr.engine import Box

COLUMNS = 190
PAPER = 232
"""A cell is blank if all three colour channels are at least this bright."""
MIN_PAPER = 0.3
"""The minimum fraction of blank cells in a screenshot of text."""
PHOTO_SIZE, PHOTO_FILL = 22, 0.15
LOGO_SIZE, LOGO_FILL = 13, 0.7
WIDE_FILL = 0.65
"""A patch wider than half the picture could be lines that touch, unless it is this full."""

type Cell = tuple[int, int]


def without_photos(picture: Image.Image) -> Image.Image | None:
    """Return a copy with white in place of photos, or None if it is not text on white."""
    cell_size = picture.width / COLUMNS
    rows = max(round(picture.height / cell_size), 1)
    red, green, blue = picture.resize((COLUMNS, rows), Image.Resampling.BOX).split()
    darkest = ImageChops.darker(red, ImageChops.darker(green, blue)).tobytes()
    ink = {divmod(index, COLUMNS) for index, value in enumerate(darkest) if value < PAPER}
    if len(ink) > (1 - MIN_PAPER) * len(darkest):
        return None
    cleaned = picture.copy()
    for (left, top, right, bottom), cells in _patches(ink):
        if _is_photo(right - left, bottom - top, cells):
            x, y, to_x, to_y = (
                round(n * cell_size) for n in (left - 1, top - 1, right + 1, bottom + 1)
            )
            cleaned.paste("white", (x, y, to_x, to_y))
    return cleaned


def _is_photo(width: int, height: int, ink_cells: int) -> bool:
    """Return whether a patch is a photo (large), or a logo (small, solid, about square or tall)."""
    fill, shorter_side = ink_cells / (width * height), min(width, height)
    if shorter_side >= PHOTO_SIZE:
        return fill >= (WIDE_FILL if width > COLUMNS / 2 else PHOTO_FILL)
    return shorter_side >= LOGO_SIZE and fill >= LOGO_FILL and width <= height + 2


def _patches(ink: set[Cell]) -> Iterator[tuple[Box, int]]:
    """Yield the bounding box and cell count of each connected patch, emptying `ink`."""
    while ink:
        patch = [ink.pop()]
        for y, x in patch:  # A flood fill: the list grows as neighbours are found.
            neighbours = ink & {(y - 1, x), (y + 1, x), (y, x - 1), (y, x + 1)}
            ink -= neighbours
            patch += neighbours
        ys, xs = zip(*patch, strict=True)
        yield (min(xs), min(ys), max(xs) + 1, max(ys) + 1), len(patch)
