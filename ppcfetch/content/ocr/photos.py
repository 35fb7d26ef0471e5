"""Remove photos and logos from a screenshot, because engines see letters in them.

Letters form patches of ink no higher than a line. A patch that is higher, and no mere frame, is a
photo. Sizes are in cells of a grid, of about two pixels in the archive's screenshots.
"""

from collections.abc import Iterator

from PIL import Image, ImageChops

from ppcfetch.content.ocr.engine import Box

COLUMNS = 190
PAPER = 232
"""From this value in all three colours on, a cell is empty."""
MIN_PAPER = 0.3
"""The share of empty cells without which a picture is no screenshot."""
PHOTO_SIZE, PHOTO_FILL = 22, 0.15
LOGO_SIZE, LOGO_FILL = 13, 0.7
WIDE_FILL = 0.65
"""A patch wider than half the picture could be lines that touch, unless it is this full."""

Cell = tuple[int, int]


def without_photos(picture: Image.Image) -> Image.Image | None:
    """Return a copy with white in place of photos, or None if this is no text on white."""
    side = picture.width / COLUMNS
    rows = max(round(picture.height / side), 1)
    red, green, blue = picture.resize((COLUMNS, rows), Image.Resampling.BOX).split()
    darkest = ImageChops.darker(red, ImageChops.darker(green, blue)).tobytes()
    ink = {divmod(place, COLUMNS) for place, value in enumerate(darkest) if value < PAPER}
    if len(ink) > (1 - MIN_PAPER) * len(darkest):
        return None
    cleaned = picture.copy()
    for (left, top, right, bottom), cells in _patches(ink):
        if _is_photo(right - left, bottom - top, cells):
            x, y, to_x, to_y = (round(n * side) for n in (left - 1, top - 1, right + 1, bottom + 1))
            cleaned.paste("white", (x, y, to_x, to_y))
    return cleaned


def _is_photo(width: int, height: int, cells: int) -> bool:
    fill, size = cells / (width * height), min(width, height)
    if size >= PHOTO_SIZE:
        return fill >= (WIDE_FILL if width > COLUMNS / 2 else PHOTO_FILL)
    return size >= LOGO_SIZE and fill >= LOGO_FILL and width <= height + 2


def _patches(ink: set[Cell]) -> Iterator[tuple[Box, int]]:
    """Empty the set, and yield the box and size of each group of cells that touch."""
    while ink:
        patch = [ink.pop()]
        for y, x in patch:
            near = ink & {(y - 1, x), (y + 1, x), (y, x - 1), (y, x + 1)}
            ink -= near
            patch += near
        ys, xs = zip(*patch, strict=True)
        yield (min(xs), min(ys), max(xs) + 1, max(ys) + 1), len(patch)
