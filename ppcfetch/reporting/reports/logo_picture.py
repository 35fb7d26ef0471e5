"""Turn an uploaded file into a logo that looks as the file does in a browser.

The colour profile and the orientation are applied, empty margins are cut, and the rest is scaled
and put on white. Only those pixels are kept, and none of the file's metadata.
"""

import re
from contextlib import suppress
from dataclasses import dataclass
from io import BytesIO
from threading import Lock

from PIL import Image, ImageChops, ImageCms, ImageFilter, ImageOps

from ppcfetch.archive.preview.picture import LONGEST_SIDE, open_picture, save_picture
from ppcfetch.errors import PreviewUnreadable
from ppcfetch.words import _

MAX_LOGO_PIXELS = 25_000_000
MAX_WEBP_PIXELS = 8_000_000
"""The decoder of WebP holds a picture three times."""

_WORKING_SIDE = 2_000
_STRIP_ROWS = 128
_NEARLY_WHITE = 240
_OPAQUE = 128
_WHITE_OUTLINE = 0.2
"""With this share of its outline in white, a part of a logo vanishes on paper."""
_PLATE = 0.7
"""A shape that fills this share of its box is a background, such as a white disc."""
_DRAWING = re.compile(rb"<svg\b|\A%PDF|\A%!PS|\A\xc5\xd0\xd3\xc6", re.IGNORECASE)
_ONE_AT_A_TIME = Lock()
"""The largest file takes 100 MiB while it is decoded."""


@dataclass(frozen=True, slots=True)
class LogoPicture:
    """A logo as WebP, and what its owner should know about it."""

    body: bytes
    advice: str = ""


def make_logo(file: bytes) -> LogoPicture:
    """Return what a file shows. Raises: PreviewUnreadable, with advice where there is some."""
    try:
        image = _decode(file)
    except PreviewUnreadable:
        if _DRAWING.search(file, 0, 4_096):
            sentence = _("It is a drawing, such as SVG or PDF. Save it as PNG, and upload that.")
            raise PreviewUnreadable(sentence) from None
        raise
    paper = Image.new("RGB", image.size, "white")
    paper.paste(image, mask=image)
    red, green, blue = paper.split()
    darkest = ImageChops.darker(red, ImageChops.darker(green, blue))
    ink = darkest.point(lambda value: 255 * (value <= _NEARLY_WHITE))
    if not (box := ink.getbbox()):
        raise PreviewUnreadable(_("It cannot be seen on white paper. Choose a darker version."))
    logo, saved = paper.crop(box), BytesIO()
    logo.thumbnail((LONGEST_SIDE, LONGEST_SIDE), Image.Resampling.LANCZOS)
    logo.save(saved, "PNG", compress_level=0)
    body = save_picture(saved.getvalue(), has_text=True).body
    advice = _(
        "Parts of your logo are white, and cannot be seen on white paper."
        " If you have a version for light backgrounds, upload that."
    )
    return LogoPicture(body, advice if _has_white_lettering(image, ink) else "")


def _decode(file: bytes) -> Image.Image:
    """Return the picture upright, in sRGB with transparency, and small enough to work on."""
    most = MAX_WEBP_PIXELS if file.startswith(b"RIFF") else MAX_LOGO_PIXELS
    with _ONE_AT_A_TIME, open_picture(file, most) as opened:
        if max(opened.size) > _WORKING_SIDE * 10:
            raise Image.DecompressionBombError
        opened.draft(None, (_WORKING_SIDE // 2, _WORKING_SIDE // 2))
        image = _in_srgb(_reduced(opened), opened.info.get("icc_profile"))
        image.info = {"exif": opened.info.get("exif", b"")}
        with suppress(SyntaxError, ValueError, TypeError):  # Browsers ignore damaged tags too.
            image = ImageOps.exif_transpose(image)
    return image


def _reduced(image: Image.Image) -> Image.Image:
    """Return a smaller picture with 8 bits a channel, made in strips to spare a whole copy."""
    factor = -(-max(image.size) // _WORKING_SIDE)
    is_deep = image.mode.startswith("I")
    mode = "CMYK" if image.mode == "CMYK" else "RGBA"
    small = Image.new(mode, (-(-image.width // factor), -(-image.height // factor)))
    for top in range(0, image.height, _STRIP_ROWS * factor):
        strip = image.crop((0, top, image.width, min(top + _STRIP_ROWS * factor, image.height)))
        if is_deep:
            strip = strip.point(lambda value: value / 257).convert("L")
        small.paste(strip.convert(mode).reduce(factor), (0, top // factor))
    return small


def _in_srgb(image: Image.Image, profile: bytes | None) -> Image.Image:
    """Apply a colour profile. One that is damaged or does not fit is ignored, as in a browser."""
    if profile:
        mode, srgb = "RGB" if image.mode == "CMYK" else "RGBA", ImageCms.createProfile("sRGB")
        with suppress(ImageCms.PyCMSError):
            image = (
                ImageCms.profileToProfile(image, BytesIO(profile), srgb, outputMode=mode) or image
            )
    return image.convert("RGBA")


def _has_white_lettering(image: Image.Image, ink: Image.Image) -> bool:
    """Return whether white shapes stand on transparency, and not inside coloured ones."""
    shape = image.getchannel("A").point(lambda value: 255 * (value >= _OPAQUE))
    left, top, right, bottom = shape.getbbox() or (0, 0, 0, 0)
    if _area(shape) >= _PLATE * (right - left) * (bottom - top):
        return False
    outline = shape.filter(ImageFilter.FIND_EDGES)
    return _area(ImageChops.subtract(outline, ink)) > _WHITE_OUTLINE * _area(outline)


def _area(mask: Image.Image) -> int:
    return mask.histogram()[255]
