"""Find the rows of text in a screenshot from its ink alone.

Engines leave out lines that they cannot read, so they are given one row at a time.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from statistics import median

from PIL import Image, ImageChops, ImageOps, ImageStat

from ppcfetch.content.ocr.engine import Box

INK = 185
"""Up to this brightness a pixel belongs to a letter. Rules and frames are paler."""
MARK = 0.4
"""Up to this share of the usual height, a band of ink holds accents, or is a rule."""
TALL = 1.8
"""From this many usual heights on, it may be two rows that touch."""
LOGO = 0.1
"""The share of the picture's width up to which a patch at one end of a band may be a logo."""
BLUE = 40
"""By how much blue ink has more blue than red."""
GOLD = 110
"""By how much the stars of a rating have more red than blue."""
MARGIN = 4

Span = tuple[int, int]


@dataclass(frozen=True, slots=True)
class Row:
    """A line of text that has not been read yet."""

    picture: Image.Image
    """Its part of the screenshot, with a margin."""
    box: Box
    is_blue: bool
    shade: int
    """The brightness of its darkest strokes."""
    has_stars: bool


def rows_of(picture: Image.Image) -> list[Row]:
    """Return the rows of dark text on white, from the top down."""
    ink = _ink(picture)
    for left, right in _spans(_profile(ink.transpose(Image.Transpose.TRANSPOSE)), above=200):
        ink.paste(0, (left, 0, right, ink.height))  # the sides of a frame
    bands = _spans(_profile(ink))
    if not bands:
        return []
    usual = median(bottom - top for top, bottom in bands for _ in range(bottom - top))
    for band in bands:
        _remove_logo(ink, band, usual)
    profile = _profile(ink)
    bands = [
        part
        for band in _with_marks(_spans(profile), usual)
        for part in _split(band, profile, usual)
    ]
    return [_row(picture, ink, band) for band in bands]


def phrases_of(row: Image.Image) -> list[Span]:
    """Return from where to where a row has ink, parted at gaps that are wider than a space."""
    return _columns(_ink(row), gap=0.75 * row.height)


def has_ink(picture: Image.Image) -> bool:
    """Return whether there is more in a picture than a dash or a dot."""
    _, top, _, bottom = _ink(picture).getbbox() or (0, 0, 0, 0)
    return bottom - top > picture.height / 4


def descends(row: Image.Image, left: int, right: int) -> bool:
    """Return whether a part of a row has ink clearly below the baseline."""
    ink = _ink(row)
    profile = _profile(ink)
    spans = _spans(profile, above=max(profile) / 3)
    part = ink.crop((left, 0, max(right, left + 1), ink.height)).getbbox()
    return bool(spans and part and part[3] > spans[-1][1] + row.height / 20)


def _ink(picture: Image.Image) -> Image.Image:
    return picture.convert("L").point([255] * INK + [0] * (256 - INK))


def _profile(ink: Image.Image) -> list[float]:
    """Return how much ink each row of pixels has, from 0 to 255."""
    means = ink.convert("F").resize((1, ink.height), Image.Resampling.BOX)
    return list(memoryview(means.tobytes()).cast("f"))


def _spans(profile: list[float], *, above: float = 0) -> list[Span]:
    return [run.span() for run in re.finditer(b"\x01+", bytes(one > above for one in profile))]


def _columns(ink: Image.Image, gap: float) -> list[Span]:
    found: list[Span] = []
    for left, right in _spans(_profile(ink.transpose(Image.Transpose.TRANSPOSE))):
        is_near = found and left - found[-1][1] < gap
        found.append((found.pop()[0] if is_near else left, right))
    return found


def _remove_logo(ink: Image.Image, band: Span, usual: float) -> None:
    """Erase a patch at either end of a band if it joins two rows."""
    top, bottom = band
    part = ink.crop((0, top, ink.width, bottom))
    columns = _columns(part, gap=ink.width / 50)
    for left, right in (columns[0], columns[-1]):
        if right - left >= LOGO * ink.width:
            continue
        rest = part.copy()
        rest.paste(0, (left, 0, right, rest.height))
        rows = [end - begin > MARK * usual for begin, end in _spans(_profile(rest))]
        if sum(rows) > 1:
            ink.paste(rest, (0, top))
            return


def _with_marks(bands: list[Span], usual: float) -> list[Span]:
    """Join accents to the nearest row, and drop what is far from all."""
    rows = [band for band in bands if band[1] - band[0] > MARK * usual]
    for top, bottom in (band for band in bands if band[1] - band[0] <= MARK * usual):
        gaps = [max(begin - bottom, top - end) for begin, end in rows]
        if gaps and min(gaps) < MARK * usual / 2:
            near = gaps.index(min(gaps))
            rows[near] = (min(top, rows[near][0]), max(bottom, rows[near][1]))
    return rows


def _split(band: Span, profile: list[float], usual: float) -> Iterator[Span]:
    """Part rows that touch, where there is hardly any ink."""
    top, bottom = band
    if bottom - top > TALL * usual:
        reach = round(usual * TALL / 3)
        valley = min(range(top + reach, bottom - reach), key=profile.__getitem__)
        if profile[valley] < min(max(profile[top : valley + 1]), max(profile[valley:bottom])) / 10:
            yield from _split((top, valley), profile, usual)
            yield from _split((valley + 1, bottom), profile, usual)
            return
    yield band


def _row(picture: Image.Image, ink: Image.Image, band: Span) -> Row:
    top, bottom = band
    left, _, right, _ = ink.crop((0, top, ink.width, bottom)).getbbox() or (0, 0, 1, 1)
    box = (left, top, right, bottom)
    part = picture.crop(box)
    red, _, blue = part.split()
    mask = ink.crop(box)
    blueness = ImageStat.Stat(ImageChops.subtract(blue, red), mask).median[0]
    gold = sum(ImageChops.subtract(red, blue).histogram()[GOLD:])
    shades = part.convert("L").histogram(mask)
    tenth, shade = sum(shades) / 10, 0
    while (tenth := tenth - shades[shade]) > 0:
        shade += 1
    wider = picture.crop((left - 2, top - 1, right + 2, bottom + 1))
    return Row(
        picture=ImageOps.expand(wider, MARGIN, "white"),
        box=box,
        is_blue=blueness > BLUE,
        shade=shade,
        has_stars=gold > part.height**2 / 2,
    )
