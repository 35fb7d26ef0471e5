"""Convert an uploaded image into a logo for client reports, looking as it does in a browser.

The colour profile and orientation are applied, empty margins are cropped, and the image is scaled
and put on a white background. All metadata is discarded. `logos` stores the result.
"""

import re
from contextlib import suppress
from dataclasses import dataclass
from io import BytesIO
from threading import Lock

from PIL import Image, ImageChops, ImageCms, ImageFilter, ImageOps

from ppcfetch.archive.preview.picture import open_picture, reencode_picture, shrink_picture
from ppcfetch.errors import PreviewUnreadable
from ppcfetch.formatting import _

MAX_LOGO_PIXELS = 25_000_000
MAX_WEBP_PIXELS = 8_000_000
"""WebP has a lower limit because its decoder keeps three copies of the image in memory."""

_MAX_WORKING_SIDE = 2_000
_STRIP_ROWS = 128
_NEARLY_WHITE = 240
_MIN_OPAQUE_ALPHA = 128
_MAX_WHITE_OUTLINE = 0.2
"""If more than this fraction of a logo's outline is white, part of it vanishes on paper."""
_MIN_BACKGROUND_FILL = 0.7
"""A shape that fills this fraction of its bounding box is a background, such as a white disc."""
_VECTOR_FILE_PATTERN = re.compile(rb"<svg\b|\A%PDF|\A%!PS|\A\xc5\xd0\xd3\xc6", re.IGNORECASE)
_DECODE_LOCK = Lock()
"""Files are decoded one at a time, because the largest takes 100 MiB."""


@dataclass(frozen=True, slots=True)
class LogoPicture:
    """A logo as WebP, and an optional warning for the user who uploaded it."""

    body: bytes
    advice: str = ""


def make_logo(file: bytes) -> LogoPicture:
    """Convert an image file to a logo. Raises: PreviewUnreadable, with advice if possible."""
    try:
        image = _decode(file)
    except PreviewUnreadable:
        if _VECTOR_FILE_PATTERN.search(file, 0, 4_096):
            sentence = _("It is a drawing, such as SVG or PDF. Save it as PNG, and upload that.")
            raise PreviewUnreadable(sentence) from None
        raise
    on_white = Image.new("RGB", image.size, "white")
    on_white.paste(image, mask=image)
    # Find the visible pixels, those with any channel clearly below white, and crop to them.
    red, green, blue = on_white.split()
    darkest = ImageChops.darker(red, ImageChops.darker(green, blue))
    ink_mask = darkest.point(lambda value: 255 * (value <= _NEARLY_WHITE))
    if not (box := ink_mask.getbbox()):
        raise PreviewUnreadable(_("It cannot be seen on white paper. Choose a darker version."))
    logo, buffer = shrink_picture(on_white.crop(box)), BytesIO()
    logo.save(buffer, "PNG", compress_level=0)
    body = reencode_picture(buffer.getvalue(), has_text=True).body
    if not _has_white_lettering(image, ink_mask):
        return LogoPicture(body)
    advice = _(
        "Parts of your logo are white, and cannot be seen on white paper."
        " If you have a version for light backgrounds, upload that."
    )
    return LogoPicture(body, advice)


def _decode(file: bytes) -> Image.Image:
    """Return the picture upright, in sRGB with transparency, and small enough to work on."""
    max_pixels = MAX_LOGO_PIXELS
    if file.startswith(b"RIFF"):  # WebP files begin like this.
        max_pixels = MAX_WEBP_PIXELS
    with _DECODE_LOCK, open_picture(file, max_pixels) as opened:
        if max(opened.size) > _MAX_WORKING_SIDE * 10:
            raise Image.DecompressionBombError
        opened.draft(None, (_MAX_WORKING_SIDE // 2, _MAX_WORKING_SIDE // 2))
        image = _to_srgb(_downscale(opened), opened.info.get("icc_profile"))
        image.info = {"exif": opened.info.get("exif", b"")}
        with suppress(SyntaxError, ValueError, TypeError):  # Browsers ignore damaged tags too.
            image = ImageOps.exif_transpose(image)
    return image


def _downscale(image: Image.Image) -> Image.Image:
    """Shrink an image and convert it to 8 bits a channel, in strips to avoid a full-size copy."""
    factor = -(-max(image.size) // _MAX_WORKING_SIDE)  # Divides, rounding up.
    is_16_bit = image.mode.startswith("I")
    mode = "CMYK" if image.mode == "CMYK" else "RGBA"
    small = Image.new(mode, (-(-image.width // factor), -(-image.height // factor)))
    for top in range(0, image.height, _STRIP_ROWS * factor):
        strip = image.crop((0, top, image.width, min(top + _STRIP_ROWS * factor, image.height)))
        # Dividing by 257 maps 0..65535 to 0..255.
        if is_16_bit:
            strip = strip.point(lambda value: value / 257).convert("L")
        small.paste(strip.convert(mode).reduce(factor), (0, top // factor))
    return small


def _to_srgb(image: Image.Image, profile: bytes | None) -> Image.Image:
    """Apply a colour profile. One that is damaged or does not fit is ignored, as in a browser."""
    if profile:
        mode = "RGB" if image.mode == "CMYK" else "RGBA"
        srgb = ImageCms.createProfile("sRGB")
        with suppress(ImageCms.PyCMSError):
            converted = ImageCms.profileToProfile(image, BytesIO(profile), srgb, outputMode=mode)
            image = converted or image
    return image.convert("RGBA")


def _has_white_lettering(image: Image.Image, ink_mask: Image.Image) -> bool:
    """Return whether white shapes border on transparency. `ink_mask` marks non-white pixels."""
    shape = image.getchannel("A").point(lambda value: 255 * (value >= _MIN_OPAQUE_ALPHA))
    left, top, right, bottom = shape.getbbox() or (0, 0, 0, 0)
    if _area(shape) >= _MIN_BACKGROUND_FILL * (right - left) * (bottom - top):
        return False
    outline = shape.filter(ImageFilter.FIND_EDGES)
    return _area(ImageChops.subtract(outline, ink_mask)) > _MAX_WHITE_OUTLINE * _area(outline)


def _area(mask: Image.Image) -> int:
    return mask.histogram()[255]
