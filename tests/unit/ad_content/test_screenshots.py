"""Screenshots of text ads are read, and pictures of anything else give no words."""

import random
from collections.abc import Iterator
from io import BytesIO

import pytest
from PIL import Image, ImageDraw, ImageFont

from ppcfetch.ad_content.layout import OcrLine, Word, parse_ad_fields
from ppcfetch.ad_content.model import RAPID, TESSERACT, installed_engines
from ppcfetch.ad_content.screenshots import PictureReader
from ppcfetch.archive.content import Words
from tests.support.programs import require
from tests.support.tiers import first_only

BLUE, GREY, BLACK = "#1558d6", "#4d5156", "#202124"
BUSINESS = ("Harbour Lamps", BLACK, 14)
ADDRESS = ("www.harbourlamps.example/desk", GREY, 12)
HEADLINE = ("Desk Lamps From $29", BLUE, 20)
DESCRIPTION = (
    ("Warm light for long evenings. Order by", GREY, 14),
    ("5 pm, delivered tomorrow.", GREY, 14),
)
SITELINKS = ("New Arrivals > Find a Store", BLUE, 14)


def saved(picture: Image.Image) -> bytes:
    """Return a picture as it is stored."""
    body = BytesIO()
    picture.save(body, "WEBP", lossless=True)
    return body.getvalue()


def drawn(*lines: tuple[str, str, int]) -> Image.Image:
    """Return a picture of these lines: text, colour and size; the first two are beside a logo."""
    picture = Image.new("RGB", (380, 40 + 28 * len(lines)), "white")
    pen = ImageDraw.Draw(picture)
    pen.ellipse((16, 20, 44, 48), fill="#a04060")
    for number, (words, colour, size) in enumerate(lines):
        place = (60 if number < 2 else 16, 16 + 28 * number)
        pen.text(place, words, colour, ImageFont.load_default(size))
    return picture


@pytest.fixture(scope="module", params=first_only([TESSERACT, RAPID]))
def reader(request) -> Iterator[PictureReader]:
    """Load each engine once."""
    require(request.param, found=request.param in installed_engines())
    with PictureReader(request.param) as made:
        yield made


def test_each_part_of_an_ad_is_found(reader: PictureReader) -> None:
    ad = drawn(BUSINESS, ADDRESS, HEADLINE, *DESCRIPTION, SITELINKS)

    assert reader.read(saved(ad)) == Words(
        business="Harbour Lamps",
        display_url="www.harbourlamps.example/desk",
        headline="Desk Lamps From $29",
        description="Warm light for long evenings. Order by 5 pm, delivered tomorrow.",
        sitelinks=("New Arrivals", "Find a Store"),
    )


def test_a_long_dash_that_was_read_as_two_is_one() -> None:
    words = [Word(word, 0, 0) for word in ("Desk", "—-", "Lamps", "-", "From", "$29")]

    assert OcrLine(words, is_blue=True).text == "Desk – Lamps - From $29"


def test_an_ad_may_lack_business_description_and_sitelinks(reader: PictureReader) -> None:
    words = reader.read(saved(drawn(ADDRESS, HEADLINE)))

    assert words == Words(display_url=ADDRESS[0], headline=HEADLINE[0])


def noise() -> Image.Image:
    """Return a picture on which the engine would work for many seconds."""
    seeded = random.Random(7)
    return Image.frombytes("L", (400, 400), seeded.randbytes(400 * 400)).convert("RGB")


@pytest.mark.proof
@pytest.mark.ci_cases("RapidOCR-upside down")
@pytest.mark.parametrize(
    "picture",
    [
        pytest.param(drawn(*DESCRIPTION), id="without an address"),
        pytest.param(drawn(BUSINESS, ADDRESS, *DESCRIPTION), id="without a headline"),
        pytest.param(drawn(BUSINESS, ADDRESS, HEADLINE).rotate(180), id="upside down"),
        pytest.param(Image.new("RGB", (380, 200), "white"), id="empty"),
        pytest.param(Image.new("RGB", (1, 800), "white"), id="a thin line"),
        pytest.param(noise(), id="noise"),
    ],
)
def test_what_is_no_text_ad_gives_no_words(reader: PictureReader, picture: Image.Image) -> None:
    assert reader.read(saved(picture)) is None


@pytest.mark.proof
@pytest.mark.ci_cases("Tesseract-white-270")
@pytest.mark.parametrize("left", [16, 270])
@pytest.mark.parametrize("ground", ["#2050d0", "#c8b090", "white"])
def test_a_photo_beside_the_text_adds_no_letters_and_no_colour(reader, ground, left):
    photo, seeded = Image.new("RGB", (94, 94), ground), random.Random(left)
    pen = ImageDraw.Draw(photo)
    for _ in range(25):
        pen.line([seeded.randrange(94) for _ in range(4)], seeded.choice([BLUE, BLACK]), 2)
    pen.text((20, 30), "SALE", BLACK, ImageFont.load_default(18))
    ad = drawn(BUSINESS, ADDRESS, *[("", GREY, 14)] * 3)
    ad.paste(photo, (left, 72))
    lines = (HEADLINE, ("Soft light for long evenings.", GREY, 14), ("Order today.", GREY, 14))
    for number, (words, colour, size) in enumerate(lines):
        place = (122 if left == 16 else 16, 72 + 28 * number)
        ImageDraw.Draw(ad).text(place, words, colour, ImageFont.load_default(size))

    found = reader.read(saved(ad))

    assert (found.headline, found.sitelinks) == (HEADLINE[0], ())
    assert found.description == "Soft light for long evenings. Order today."


def test_a_frame_around_the_ad_is_no_photo(reader):
    ad = drawn(BUSINESS, ADDRESS, HEADLINE, *DESCRIPTION)
    ImageDraw.Draw(ad).rounded_rectangle((2, 2, 377, ad.height - 3), 8, outline="#c0c0c0", width=2)

    assert reader.read(saved(ad)).headline == HEADLINE[0]


def test_a_banner_gives_its_words_and_a_photo_none(reader):
    banner = Image.new("RGB", (300, 250), "#204060")
    pen = ImageDraw.Draw(banner)
    pen.ellipse((100, 120, 200, 220), "orange")
    assert reader.transcribe(saved(banner)).text == ""

    pen.text((20, 30), "Winter Sale", "white", ImageFont.load_default(32))

    assert reader.transcribe(saved(banner)).text == "Winter Sale"


@pytest.mark.parametrize("size", [(1, 1), (800, 1), (1, 800)])
def test_a_picture_of_any_shape_can_be_read(reader, size):
    assert reader.transcribe(saved(Image.new("RGB", size, "white"))).text == ""


def test_dots_that_stick_to_sitelinks_part_them_and_a_misread_arrow_is_none():
    lines = [
        OcrLine([Word("shop.example", 0, 90)], is_blue=False),
        OcrLine([Word("Coats", 0, 90)], is_blue=True),
        OcrLine([Word("Warm.", 0, 90)], is_blue=False),
        OcrLine([Word("Men·Women", 0, 90), Word("7", 600, 610)], is_blue=True),
    ]

    assert parse_ad_fields(lines).sitelinks == ("Men", "Women")
