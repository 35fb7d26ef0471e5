"""Cut an ad's screenshot into rows of text, using only its pixels.

OCR engines silently omit lines that they cannot read, so `screenshots` gives them one row at a
time. Here "ink" means dark pixels, and a "band" is a horizontal strip that contains ink. Each band
becomes a row, after logos are erased, accents attached and touching rows separated.
"""

import re
from bisect import bisect_left
from dataclasses import dataclass
from itertools import accumulate
from statistics import median

from PIL import Image, ImageChops, ImageOps, ImageStat

from ppcfetch.ad_content.ocr.engine import Box

_INK_BRIGHTNESS = 185
"""A pixel darker than this belongs to a letter. Divider lines and frames are paler."""
ACCENT_HEIGHT = 0.4
"""A band up to this fraction of the typical line height holds accents, or is a divider line."""
_MAX_ROW_HEIGHT = 1.8
"""A band taller than this many typical line heights may be two rows that touch."""
_MAX_LOGO_WIDTH = 0.1
"""The maximum width of a logo at either end of a band, as a fraction of the picture's width."""
_MIN_BLUENESS = 40
"""Text counts as blue if its blue channel exceeds its red channel by more than this."""
_MIN_GOLDNESS = 110
"""A pixel belongs to a rating star if its red channel exceeds its blue channel by this much."""
_FRAME_INK = 200
"""A pixel column with more ink than this (of 255) is the side of a frame, and is erased."""
_PHRASE_GAP = 0.75
"""A gap of this many row heights is wider than a space, and separates two phrases."""
_LOGO_GAPS_PER_WIDTH = 50
"""A logo stands apart from the text by at least a fiftieth of the picture's width."""
MARGIN = 4

type Span = tuple[int, int]
"""A start and an exclusive end along one axis, in pixels."""


@dataclass(frozen=True, slots=True)
class RowImage:
    """The image of one line of text, before OCR."""

    picture: Image.Image
    """Its part of the screenshot, with a margin."""
    box: Box
    is_blue: bool
    shade: int
    """The brightness of its darkest strokes."""
    has_stars: bool


def rows_of(picture: Image.Image) -> list[RowImage]:
    """Return the rows of dark text on white, from the top down."""
    ink = _ink_mask(picture)
    for left, right in _spans(_column_profile(ink), above=_FRAME_INK):
        ink.paste(0, (left, 0, right, ink.height))
    bands = _spans(_profile(ink))
    if not bands:
        return []
    line_height = _typical_line_height(bands)
    for band in bands:
        _remove_logo(ink, band, line_height)
    profile = _profile(ink)
    rows = []
    for band in _attach_accents(_spans(profile), line_height):
        for part in _split_band(band, profile, line_height):
            rows.append(_build_row(picture, ink, part))
    return rows


def _typical_line_height(bands: list[Span]) -> float:
    """Return the median height of the bands, in which thin accents and dividers hardly count."""
    heights = []
    for top, bottom in bands:
        height = bottom - top
        heights += [height] * height  # A band has one vote for each row of pixels.
    return median(heights)


def phrase_spans(row: Image.Image) -> list[Span]:
    """Return the horizontal spans of a row's text, split at gaps wider than a space."""
    return _columns(_ink_mask(row), gap=_PHRASE_GAP * row.height)


def has_ink(picture: Image.Image) -> bool:
    """Return whether there is more in a picture than a dash or a dot."""
    _, top, _, bottom = _ink_mask(picture).getbbox() or (0, 0, 0, 0)
    return bottom - top > picture.height / 4


def descends(row: Image.Image, left: int, right: int) -> bool:
    """Return whether a part of a row has ink clearly below the baseline."""
    ink = _ink_mask(row)
    profile = _profile(ink)
    # The baseline is the lowest pixel row with over a third of the densest row's ink.
    dense_bands = _spans(profile, above=max(profile) / 3)
    ink_box = ink.crop((left, 0, max(right, left + 1), ink.height)).getbbox()
    if not dense_bands or ink_box is None:
        return False
    _, baseline = dense_bands[-1]
    _, _, _, ink_bottom = ink_box
    tolerance = row.height / 20  # Round letters reach slightly below the baseline too.
    return ink_bottom > baseline + tolerance


def _ink_mask(picture: Image.Image) -> Image.Image:
    """Return an image that is 255 where the picture has ink, and 0 elsewhere."""
    return picture.convert("L").point([255] * _INK_BRIGHTNESS + [0] * (256 - _INK_BRIGHTNESS))


def _profile(ink: Image.Image) -> list[float]:
    """Return how much ink each row of pixels has, from 0 to 255."""
    # Shrinking the image to one pixel's width averages each row, far faster than Python could.
    # Mode "F" stores the means as C floats, which the cast reads back.
    means = ink.convert("F").resize((1, ink.height), Image.Resampling.BOX)
    return list(memoryview(means.tobytes()).cast("f"))


def _column_profile(ink: Image.Image) -> list[float]:
    return _profile(ink.transpose(Image.Transpose.TRANSPOSE))


def _spans(profile: list[float], *, above: float = 0) -> list[Span]:
    """Return the runs of values greater than `above`: `[0, 5, 9, 0]` gives `[(1, 3)]`."""
    # One byte for each value lets a regular expression find the runs, which is faster than a loop.
    flags = bytes(ink > above for ink in profile)
    return [run.span() for run in re.finditer(b"\x01+", flags)]


def _columns(ink: Image.Image, gap: float) -> list[Span]:
    """Return the horizontal spans that contain ink, merging any less than `gap` apart."""
    spans: list[Span] = []
    for left, right in _spans(_column_profile(ink)):
        if spans and left - spans[-1][1] < gap:
            spans[-1] = (spans[-1][0], right)
        else:
            spans.append((left, right))
    return spans


def _remove_logo(ink: Image.Image, band: Span, line_height: float) -> None:
    """Erase a narrow patch at one end of a band, if the band then falls apart into several rows."""
    top, bottom = band
    strip = ink.crop((0, top, ink.width, bottom))
    columns = _columns(strip, gap=ink.width / _LOGO_GAPS_PER_WIDTH)
    for left, right in (columns[0], columns[-1]):
        if right - left >= _MAX_LOGO_WIDTH * ink.width:
            continue
        erased = strip.copy()
        erased.paste(0, (left, 0, right, erased.height))
        text_rows = [part for part in _spans(_profile(erased)) if not _is_thin(part, line_height)]
        if len(text_rows) > 1:
            ink.paste(erased, (0, top))
            return


def _is_thin(band: Span, line_height: float) -> bool:
    top, bottom = band
    return bottom - top <= ACCENT_HEIGHT * line_height


def _attach_accents(bands: list[Span], line_height: float) -> list[Span]:
    """Merge each thin band into the nearest row, or drop it if no row is close."""
    rows = [band for band in bands if not _is_thin(band, line_height)]
    thin_bands = [band for band in bands if _is_thin(band, line_height)]
    for top, bottom in thin_bands:
        gaps = [max(row_top - bottom, top - row_bottom) for row_top, row_bottom in rows]
        if gaps and min(gaps) < ACCENT_HEIGHT * line_height / 2:
            nearest = gaps.index(min(gaps))
            row_top, row_bottom = rows[nearest]
            rows[nearest] = (min(top, row_top), max(bottom, row_bottom))
    return rows


def _split_band(band: Span, profile: list[float], line_height: float) -> list[Span]:
    """Split a tall band into its touching rows, cutting where there is hardly any ink."""
    top, bottom = band
    if bottom - top <= _MAX_ROW_HEIGHT * line_height:
        return [band]
    # The valley is the emptiest pixel row near the middle.
    margin = round(line_height * _MAX_ROW_HEIGHT / 3)
    valley = min(range(top + margin, bottom - margin), key=profile.__getitem__)
    peak_above, peak_below = max(profile[top : valley + 1]), max(profile[valley:bottom])
    is_almost_empty = profile[valley] < min(peak_above, peak_below) / 10
    if not is_almost_empty:
        return [band]
    upper, lower = (top, valley), (valley + 1, bottom)
    return _split_band(upper, profile, line_height) + _split_band(lower, profile, line_height)


def _build_row(picture: Image.Image, ink: Image.Image, band: Span) -> RowImage:
    top, bottom = band
    left, _, right, _ = ink.crop((0, top, ink.width, bottom)).getbbox() or (0, 0, 1, 1)
    box = (left, top, right, bottom)
    cropped = picture.crop(box)
    mask = ink.crop(box)
    red, _, blue = cropped.split()
    blueness = ImageStat.Stat(ImageChops.subtract(blue, red), mask).median[0]
    gold_pixels = sum(ImageChops.subtract(red, blue).histogram()[_MIN_GOLDNESS:])
    square_pixels = cropped.height**2  # A star fits into a square of the row's height.
    padded = picture.crop((left - 2, top - 1, right + 2, bottom + 1))
    return RowImage(
        picture=ImageOps.expand(padded, MARGIN, "white"),
        box=box,
        is_blue=blueness > _MIN_BLUENESS,
        shade=_darkest_shade(cropped, mask),
        has_stars=gold_pixels > square_pixels / 2,
    )


def _darkest_shade(row: Image.Image, ink: Image.Image) -> int:
    """Return the brightness that the darkest tenth of a row's ink does not exceed."""
    pixels_by_brightness = row.convert("L").histogram(ink)
    pixels_up_to_brightness = list(accumulate(pixels_by_brightness))
    return bisect_left(pixels_up_to_brightness, sum(pixels_by_brightness) / 10)
