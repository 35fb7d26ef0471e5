"""A logo looks on the report as its file does in a browser."""

from io import BytesIO

import pytest
from PIL import Image, ImageCms, ImageDraw

from ppcfetch.errors import PreviewUnreadable
from ppcfetch.reports.logo_picture import make_logo


def word_mark(letters="black", background=(0, 0, 0, 0)):
    """Return a green square and five strokes, 300 by 100 pixels, amid wide margins."""
    image = Image.new("RGBA", (1000, 1000), background)
    draw = ImageDraw.Draw(image)
    draw.rectangle((300, 450, 399, 549), "green")
    for left in range(430, 600, 40):
        draw.rectangle((left, 460, left + 9, 540), letters)
    return image


def saved(image, kind="PNG", **options):
    file = BytesIO()
    image.save(file, kind, **options)
    return file.getvalue()


def shown(file):
    with Image.open(BytesIO(make_logo(file).body)) as image:
        return image.convert("RGB")


@pytest.mark.proof
@pytest.mark.parametrize("background", [(0, 0, 0, 0), "white"])
@pytest.mark.parametrize("kind", ["PNG", "GIF"])
def test_empty_margins_are_cut(background, kind):
    assert shown(saved(word_mark(background=background), kind)).size == (300, 100)


def test_a_thin_line_keeps_a_pixel():
    assert shown(saved(Image.new("RGB", (1, 2000)))).size == (1, 800)


def test_the_orientation_is_applied_and_damaged_tags_are_ignored():
    tags, image = Image.Exif(), Image.new("RGB", (40, 120))
    tags[274] = 6

    assert shown(saved(image, "JPEG", exif=tags)).size == (120, 40)
    assert shown(saved(image, exif=b"Exif\0\0damaged!")).size == (40, 120)


def test_the_colour_profile_is_applied_and_a_damaged_one_is_ignored():
    usual = ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB")).tobytes()
    swapped = usual.replace(b"rXYZ", b"?XYZ").replace(b"bXYZ", b"rXYZ").replace(b"?XYZ", b"bXYZ")
    red = Image.new("RGB", (9, 9), "red")

    assert shown(saved(red, icc_profile=swapped)).getpixel((4, 4)) == (0, 0, 255)
    assert shown(saved(red, icc_profile=b"damaged")).getpixel((4, 4)) == (255, 0, 0)


def test_sixteen_bits_of_grey_stay_dark():
    assert shown(saved(Image.new("I;16", (9, 9), 50 * 257))).getpixel((4, 4)) == (50, 50, 50)


@pytest.mark.soak
def test_the_largest_picture_is_scaled():
    assert shown(saved(Image.new("1", (5000, 5000)))).size == (800, 800)


@pytest.mark.parametrize(("size", "kind"), [((20_001, 1), "PNG"), ((4001, 2000), "WEBP")])
def test_a_larger_one_is_refused(size, kind):
    with pytest.raises(PreviewUnreadable, match="too large"):
        make_logo(saved(Image.new("L", size), kind, method=0))


@pytest.mark.proof
def test_only_white_that_vanishes_gets_advice():
    disc = Image.new("RGBA", (1000, 1000))
    ImageDraw.Draw(disc).ellipse((0, 0, 999, 999), "white")
    fine = (word_mark(), word_mark("white", "navy"), Image.alpha_composite(disc, word_mark()))

    assert "white" in make_logo(saved(word_mark("white"))).advice
    assert [make_logo(saved(one)).advice for one in fine] == ["", "", ""]
