"""Validates untrusted pictures before decoding them, and re-encodes them as WebP.

Only the visible pixels of the original file are retained.
"""

import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from hashlib import sha256
from io import BytesIO
from itertools import pairwise

from PIL import Image

from ppcfetch.archive.content import Picture
from ppcfetch.errors import PreviewUnreadable
from ppcfetch.formatting import _

MAX_BYTES = 5 * 1024 * 1024
MAX_PIXELS = 4_000_000
MAX_JPEG_SEGMENTS = 64
"""The limit on a JPEG's scans, and on its metadata segments. Up to 10 are usual, and thousands take
30 seconds to decode."""
MAX_SIDE = 800
MAX_LOSSLESS_BYTES = 100_000

_FORMATS = ("PNG", "JPEG", "GIF", "WEBP")
_JPEG_MAGIC = b"\xff\xd8"
_JPEG_MARKERS = (b"\xff\xda", b"\xff\xe1")
"""The bytes that begin a scan and a metadata segment."""
_HASH_COLUMNS, _HASH_ROWS = 9, 8
"""Comparing neighbouring cells in each row gives 8 × 8 bits."""

# Raise instead of printing a warning, which would put non-JSON lines into our log.
warnings.simplefilter("error", Image.DecompressionBombWarning)


def reencode_picture(body: bytes, *, has_text: bool) -> Picture:
    """Return a picture of any supported format as WebP, with at most 800 pixels a side.

    With `has_text`, the encoding is lossless, unless the result exceeds `MAX_LOSSLESS_BYTES`.
    Raises: PreviewUnreadable.
    """
    image = _decode(body)
    encoded = b""
    if has_text:
        encoded = _encode(image, lossless=True)
    if not encoded or len(encoded) > MAX_LOSSLESS_BYTES:
        encoded = _encode(image, lossless=False)
    return Picture(
        encoded, image.width, image.height, sha256(encoded).digest(), _difference_hash(image)
    )


def shrink_picture(image: Image.Image) -> Image.Image:
    """Return an image with 1 to 800 pixels a side. The given image may be changed."""
    # Since Pillow 13.1, `thumbnail` can round a very thin side down to no pixels.
    if min(image.size) * MAX_SIDE < max(image.size):
        if image.width > image.height:
            return image.resize((MAX_SIDE, 1), Image.Resampling.LANCZOS)
        return image.resize((1, MAX_SIDE), Image.Resampling.LANCZOS)
    image.thumbnail((MAX_SIDE, MAX_SIDE), Image.Resampling.LANCZOS)
    return image


def _decode(body: bytes) -> Image.Image:
    with open_picture(body, MAX_PIXELS) as file:
        return shrink_picture(_flatten_on_white(file))


@contextmanager
def open_picture(body: bytes, max_pixels: int) -> Iterator[Image.Image]:
    """Open a picture if it is small enough to decode. Raises: PreviewUnreadable on failure."""
    is_too_complex = (
        body.startswith(_JPEG_MAGIC) and max(map(body.count, _JPEG_MARKERS)) > MAX_JPEG_SEGMENTS
    )
    if len(body) > MAX_BYTES or is_too_complex:
        raise PreviewUnreadable(_("Its picture is too large."))
    try:
        with Image.open(BytesIO(body), formats=_FORMATS) as file:  # reads only the header
            if file.width * file.height <= max_pixels:
                yield file
                return
    except Image.DecompressionBombError, Image.DecompressionBombWarning:
        pass
    except Exception as exc:
        raise PreviewUnreadable(_("Its picture is damaged or not a picture.")) from exc
    raise PreviewUnreadable(_("Its picture is too large."))


def _flatten_on_white(image: Image.Image) -> Image.Image:
    """Return the visible pixels in a new picture, without anything else from the file."""
    canvas = Image.new("RGB", image.size, "white")
    if image.has_transparency_data:
        layer = image.convert("RGBA")
        canvas.paste(layer, mask=layer)
    else:
        canvas.paste(image.convert("RGB"))
    return canvas


def _encode(image: Image.Image, *, lossless: bool) -> bytes:
    file = BytesIO()
    image.save(file, "WEBP", lossless=lossless, quality=80)
    return file.getvalue()


def _difference_hash(image: Image.Image) -> int:
    """Return a signed 64-bit hash. Each bit says whether a cell is darker than the next one."""
    small = image.convert("L").resize((_HASH_COLUMNS, _HASH_ROWS), Image.Resampling.LANCZOS)
    rows = [small.crop((0, row, _HASH_COLUMNS, row + 1)).tobytes() for row in range(_HASH_ROWS)]
    bits = (left < right for row in rows for left, right in pairwise(row))
    unsigned = sum(bit << index for index, bit in enumerate(bits))
    # Reinterpret the bits as two's complement, so that they fit PostgreSQL's bigint.
    return int.from_bytes(unsigned.to_bytes(8), signed=True)
