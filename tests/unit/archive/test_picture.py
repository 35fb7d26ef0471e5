"""Pictures from outside: what is kept of good ones, and why hostile ones are refused."""

import random
import struct
import zlib
from collections.abc import Callable
from hashlib import sha256
from io import BytesIO
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from PIL import Image, ImageDraw, ImageFilter, PngImagePlugin

from ppcfetch.archive.preview.picture import reencode_picture
from ppcfetch.errors import PreviewUnreadable


def photo(width: int = 600, height: int = 400, seed: int = 1) -> Image.Image:
    """Return a picture with soft shapes and as many colours as a photograph."""
    noise = random.Random(seed).randbytes(12 * 8 * 3)
    shapes = Image.frombytes("RGB", (12, 8), noise).resize(
        (width, height), Image.Resampling.BICUBIC
    )
    grain = Image.effect_noise((width, height), 12).convert("RGB")
    return Image.blend(shapes, grain, 0.1)


def screenshot() -> Image.Image:
    image = Image.new("RGB", (380, 200), "white")
    draw = ImageDraw.Draw(image)
    for line in range(8):
        draw.text((10, 10 + 22 * line), "Tents for every kind of weather", fill="#1558d6")
    return image


def packed(image: Image.Image, form: str = "PNG", **options: Any) -> bytes:
    file = BytesIO()
    image.save(file, form, **options)
    return file.getvalue()


def opened(body: bytes) -> Image.Image:
    return Image.open(BytesIO(body))


def test_a_text_ad_keeps_every_pixel() -> None:
    picture = reencode_picture(packed(screenshot()), has_text=True)

    assert opened(picture.body).format == "WEBP"
    assert opened(picture.body).convert("RGB").tobytes() == screenshot().tobytes()
    assert (picture.width, picture.height) == (380, 200)
    assert picture.hash == sha256(picture.body).digest()


@pytest.mark.parametrize("has_text", [True, False])
@pytest.mark.proof
def test_a_photograph_takes_little_room(has_text: bool) -> None:  # noqa: FBT001 - a parameter of the test
    body = packed(photo(), "PNG")

    picture = reencode_picture(body, has_text=has_text)

    assert len(picture.body) < len(body) / 10


@pytest.mark.parametrize(
    ("size", "kept"),
    [((1600, 900), (800, 450)), ((900, 1600), (450, 800)), ((2000, 1), (800, 1)), ((1, 1), (1, 1))],
)
def test_the_longest_side_has_at_most_800_pixels(
    size: tuple[int, int], kept: tuple[int, int]
) -> None:
    picture = reencode_picture(packed(Image.new("RGB", size)), has_text=False)

    assert (picture.width, picture.height) == kept
    assert opened(picture.body).size == kept


@pytest.mark.parametrize(
    "body",
    [
        packed(Image.new("RGBA", (9, 9), (255, 0, 0, 0))),
        packed(Image.new("LA", (9, 9), (0, 0))),
        packed(Image.new("P", (9, 9), 0), transparency=0),
        packed(Image.new("P", (9, 9), 0), "GIF", transparency=0),
        packed(Image.new("CMYK", (9, 9), (0, 0, 0, 0)), "JPEG"),
        packed(Image.new("1", (9, 9), 1)),
        packed(Image.new("L", (9, 9), 255), "JPEG"),
        packed(Image.new("RGB", (9, 9), "white"), "WEBP"),
    ],
    ids=["rgba", "grey", "palette", "gif", "cmyk", "bits", "jpeg", "webp"],
)
def test_what_can_be_seen_through_is_white(body: bytes) -> None:
    picture = reencode_picture(body, has_text=True)

    assert opened(picture.body).convert("RGB").getpixel((4, 4)) == (255, 255, 255)


def test_nothing_that_cannot_be_seen_is_kept() -> None:
    notes = PngImagePlugin.PngInfo()
    notes.add_text("Comment", "SECRET")
    exif = Image.Exif()
    exif[0x010E] = "SECRET"
    body = packed(screenshot(), pnginfo=notes, exif=exif, icc_profile=b"SECRET" * 40) + b"SECRET"

    picture = reencode_picture(body, has_text=True)

    assert {"exif", "icc_profile", "Comment"} <= set(opened(body).info)
    assert b"SECRET" not in picture.body
    assert {"exif", "icc_profile", "xmp"}.isdisjoint(opened(picture.body).info)


@pytest.mark.proof
def test_similar_pictures_look_similar() -> None:
    one, other = photo(), photo(seed=2)
    copy = packed(one.resize((300, 200)), "JPEG", quality=60)

    looks = [
        reencode_picture(body, has_text=False).look for body in (packed(one), copy, packed(other))
    ]

    assert all(-(2**63) <= look < 2**63 for look in looks)
    assert _different_bits(looks[0], looks[1]) <= 2
    assert _different_bits(looks[0], looks[2]) > 10


def test_a_look_uses_all_64_bits() -> None:
    rising = Image.linear_gradient("L").rotate(90)

    assert reencode_picture(packed(rising), has_text=False).look == -1
    assert reencode_picture(packed(rising.rotate(180)), has_text=False).look == 0


def _different_bits(one: int, other: int) -> int:
    return ((one ^ other) % 2**64).bit_count()


def _many_scans() -> bytes:
    """Return a JPEG that repeats its last scan, which costs little room and much time."""
    body = packed(photo(1200, 900).filter(ImageFilter.BLUR), "JPEG", progressive=True)
    last = body.rindex(b"\xff\xda")
    return body[:last] + body[last:-2] * 100 + body[-2:]


def _many_notes() -> bytes:
    """Return a JPEG whose notes are joined one by one, each time copying all before them."""
    body = packed(screenshot(), "JPEG")
    return body[:2] + b"\xff\xe1\0\x20Exif\0\0".ljust(34, b"x") * 100 + body[2:]


def _png(width: int, height: int, *chunks: tuple[bytes, bytes]) -> bytes:
    """Return a PNG whose header promises this size."""
    header = struct.pack(">IIBBBBB", width, height, 1, 0, 0, 0, 0)
    return b"\x89PNG\r\n\x1a\n" + b"".join(
        struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))
        for kind, data in ((b"IHDR", header), *chunks, (b"IEND", b""))
    )


DATA = (b"IDAT", zlib.compress(bytes(20_000)))
TOO_LARGE, DAMAGED = "too large", "damaged or not a picture"
ATTACKS: dict[str, tuple[Callable[[], bytes], str]] = {
    "thousands of scans": (_many_scans, TOO_LARGE),
    "thousands of notes": (_many_notes, TOO_LARGE),
    "4 megapixels and a row": (lambda: packed(Image.new("1", (2000, 2001))), TOO_LARGE),
    "169 megapixels": (lambda: _png(13_000, 13_000, DATA), TOO_LARGE),
    "10,000 megapixels": (lambda: _png(100_000, 100_000, DATA), TOO_LARGE),
    "a huge body": (lambda: packed(screenshot()) + bytes(5 * 1024 * 1024), TOO_LARGE),
    "text that grows": (
        lambda: _png(9, 9, (b"zTXt", b"a\0\0" + zlib.compress(bytes(200_000_000), 1)), DATA),
        DAMAGED,
    ),
    "SVG": (lambda: b'<svg xmlns="http://www.w3.org/2000/svg"><script/></svg>', DAMAGED),
    "EPS": (lambda: b"%!PS-Adobe-3.0 EPSF-3.0\n%%BoundingBox: 0 0 9 9\n", DAMAGED),
    "HTML": (lambda: b"<!doctype html><title>Sorry</title>", DAMAGED),
    "TIFF": (lambda: packed(screenshot(), "TIFF"), DAMAGED),
    "a cut file": (lambda: packed(photo())[:9_000], DAMAGED),
    "a cut JPEG": (lambda: packed(photo(), "JPEG")[:9_000], DAMAGED),
    "a header alone": (lambda: _png(9, 9), DAMAGED),
    "nothing": (lambda: b"", DAMAGED),
}


@pytest.mark.proof
@pytest.mark.ci_cases("thousands of notes")
@pytest.mark.filterwarnings("ignore::PIL.Image.DecompressionBombWarning")
@pytest.mark.parametrize(("make", "says"), ATTACKS.values(), ids=ATTACKS)
def test_hostile_files_are_refused(make: Callable[[], bytes], says: str) -> None:
    with pytest.raises(PreviewUnreadable, match=says):
        reencode_picture(make(), has_text=True)


@pytest.mark.proof
def test_only_the_first_of_many_frames_is_read() -> None:
    frames = [Image.new("RGB", (90, 90), (shade % 256, 0, 0)) for shade in range(500)]
    body = packed(frames[0], "GIF", save_all=True, append_images=frames[1:])

    picture = reencode_picture(body, has_text=True)

    assert opened(picture.body).convert("RGB").getpixel((4, 4)) == (0, 0, 0)


GOOD = {form: packed(screenshot(), form) for form in ("PNG", "JPEG", "GIF", "WEBP")}


@pytest.mark.soak
@given(st.sampled_from(sorted(GOOD)), st.integers(0, 3_000), st.binary(max_size=60))
def test_any_damage_ends_in_a_picture_or_in_an_error_of_ours(
    form: str, place: int, damage: bytes
) -> None:
    body = GOOD[form][:place] + damage + GOOD[form][place + len(damage) :]

    try:
        picture = reencode_picture(body, has_text=True)
    except PreviewUnreadable:
        return
    assert opened(picture.body).size == (picture.width, picture.height)
