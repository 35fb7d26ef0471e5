"""The emulator's ads in every writing system are read rightly or not at all."""

import re
from dataclasses import replace
from difflib import SequenceMatcher
from pathlib import Path

import pytest
from PIL import Image, ImageDraw, ImageFont

from fixtures.emulator.companies import COMPANIES
from fixtures.emulator.previews.fonts import font
from fixtures.emulator.previews.screenshots import drawn_screenshot
from fixtures.emulator.previews.typesetting import has_font
from fixtures.emulator.wordings import wordings_of
from ppcfetch.ad_content.model import (
    PACKAGES,
    RAPID,
    TESSERACT,
    WRITING_SYSTEMS,
    install_command,
    installed_engines,
    installed_models,
    model_folder,
)
from ppcfetch.ad_content.ocr.engine import Transcript
from ppcfetch.ad_content.screenshots import PictureReader
from tests.support.programs import require
from tests.unit.ad_content.test_screenshots import ADDRESS, BLUE, BUSINESS, GREY, drawn, saved
from tests.unit.ad_content.test_screenshots import reader as reader  # noqa: PLC0414 - a fixture

pytestmark = pytest.mark.proof

[COMPANY] = [one for one in COMPANIES if one.domain == "nine-lanterns.example"]
ADS = {wording.language: wording for wording in wordings_of(COMPANY)}
ENGLISH = [wording for wording in wordings_of(COMPANY) if wording.language == "en"]
SYSTEMS = {
    "vi": "Vietnamese", "ru": "Cyrillic", "el": "Greek", "ar": "Arabic", "he": "Hebrew",
    "hi": "Devanagari", "th": "Thai", "ko": "Korean", "ja": "Japanese", "zh": "Chinese",
}  # fmt: skip
ROOT = Path(__file__).parents[3]


def picture_of(wording, look=0):
    require(
        "fonts-noto-core or fonts-wqy-microhei",
        found=wording.is_drawable or has_font(wording.language),
    )
    return saved(drawn_screenshot(wording, look, COMPANY.colours))


def likeness(read, true):
    letters = (re.sub(r"[\s,，]", "", text) for text in (read, true))
    return SequenceMatcher(None, *letters, autojunk=False).ratio()


@pytest.fixture(scope="module")
def tesseract():
    require("a model of Tesseract", found=set(PACKAGES) <= set(installed_models()))
    with PictureReader(TESSERACT) as made:
        yield made


@pytest.fixture
def install(tmp_path, monkeypatch):
    """Give Tesseract a folder with only its Latin model; return a function that adds another."""
    require("a model of Tesseract", found=set(PACKAGES) <= set(installed_models()))
    folder = model_folder()
    monkeypatch.setenv("TESSDATA_PREFIX", str(tmp_path))

    def add(name):
        (tmp_path / f"{name}.traineddata").symlink_to(folder / f"{name}.traineddata")

    add("Latin")
    return add


@pytest.mark.ci_cases("RapidOCR-promotion-0", "Tesseract-promotion-3", "Tesseract-rating-0")
@pytest.mark.parametrize("look", [0, 3])
@pytest.mark.parametrize("wording", ENGLISH, ids=["rating", "place", "promotion"])
def test_the_layouts_of_real_ads(reader, wording, look):
    words = reader.read(picture_of(wording, look))

    assert (words.headline, words.description) == (wording.headline, wording.description)
    assert (words.business, words.sitelinks) == (wording.business, wording.links)


@pytest.mark.ci_cases("he", "ru", "vi", "zh")
@pytest.mark.parametrize("language", SYSTEMS)
def test_each_writing_system_is_read_by_its_model(tesseract, language):
    true = ADS[language]

    read = tesseract.transcribe(picture_of(true))

    assert read.model in WRITING_SYSTEMS[SYSTEMS[language]]
    assert likeness(read.text.headline, true.headline) > 0.95
    assert likeness(read.text.description, true.description) > 0.9
    assert read.text.display_url == f"www.{true.display_url}"


@pytest.mark.soak
def test_an_ad_that_is_read_from_the_right_has_its_business_and_links_in_order(tesseract):
    words = tesseract.read(picture_of(ADS["he"]))

    assert (words.business, words.sitelinks) == (ADS["he"].business, ADS["he"].links)


@pytest.mark.soak
def test_a_picture_waits_for_its_model_which_is_used_as_soon_as_it_is_there(install):
    with PictureReader(TESSERACT) as latin:
        for language, name in SYSTEMS.items():
            assert latin.transcribe(picture_of(ADS[language])) == Transcript(failure_reason=name)

        install("Greek")

        assert latin.read(picture_of(ADS["el"])).headline == ADS["el"].headline
        assert latin.transcribe(picture_of(ADS["ru"])) == Transcript(failure_reason="Cyrillic")


def test_rapidocr_reads_chinese_and_japanese_and_says_what_the_others_wait_for():
    require(RAPID, found=RAPID in installed_engines())
    with PictureReader(RAPID) as rapid:
        for language, name in SYSTEMS.items():
            read = rapid.transcribe(picture_of(ADS[language]))
            if language in {"ja", "zh"}:
                assert read.text.headline == ADS[language].headline
            else:
                assert read == Transcript(failure_reason=name)


@pytest.mark.soak
def test_with_both_engines_each_picture_gets_the_better_one(install):
    require(RAPID, found=RAPID in installed_engines())
    install("Hangul")
    with PictureReader() as both:
        models = [both.transcribe(picture_of(ADS[one])).model for one in ("en", "zh", "ko")]

    assert models == ["Tesseract Latin", RAPID, "Tesseract Hangul"]


@pytest.mark.ci_cases("RapidOCR")
def test_one_word_in_another_writing_system_is_not_dropped_or_made_up(reader):
    mixed = replace(ENGLISH[0], headline="Paper Lanterns Светильники Sale")

    words = reader.read(picture_of(mixed))

    assert words is None or words.headline == mixed.headline


@pytest.mark.ci_cases("RapidOCR")
def test_a_writing_system_without_a_model_gives_no_words(reader):
    tamil = Path("/usr/share/fonts/truetype/noto/NotoSansTamil-Regular.ttf")
    require("fonts-noto-core", found=tamil.is_file() and has_font("hi"))
    ad = drawn(BUSINESS, ADDRESS, *[("", GREY, 14)] * 2)
    pen = ImageDraw.Draw(ad)
    pen.text((16, 70), "அழகான காகித விளக்குகள்", BLUE, ImageFont.truetype(tamil, 20))
    pen.text((16, 102), "உங்கள் வீட்டிற்கு இதமான ஒளி", GREY, ImageFont.truetype(tamil, 14))

    assert reader.transcribe(saved(ad)) == Transcript(failure_reason="unsupported")


def test_a_banner_in_another_writing_system_gives_its_words_or_none(install):
    banner = Image.new("RGB", (336, 280), "#204060")
    ImageDraw.Draw(banner).text((20, 40), "Скидки на светильники", "white", font(26))

    with PictureReader(TESSERACT) as latin:
        assert latin.transcribe(saved(banner)).failure_reason == "Cyrillic"
        install("Cyrillic")
        assert latin.transcribe(saved(banner)).text == "Скидки на светильники"


@pytest.mark.quick
@pytest.mark.parametrize("file", ["Dockerfile", "deploy/install", ".ci/run"])
def test_installations_bring_every_model(file):
    words = set(re.findall(r"\w+", (ROOT / file).read_text()))

    assert {package.rpartition("-")[2] for package in PACKAGES.values()} <= words


@pytest.mark.quick
def test_the_command_names_all_packages_of_a_writing_system():
    packages = " ".join(f"tesseract-ocr-script-{code}" for code in ("hang", "hans", "hant"))

    assert install_command(["Korean", "Chinese"]).endswith(f"apt-get install {packages}")


def test_a_bar_is_told_from_the_word_i(reader):
    true = replace(ENGLISH[0], headline="Lamps I Love | Größen 36 | Big Sale")

    assert reader.read(picture_of(true)).headline == true.headline


def test_french_does_not_wait_for_the_vietnamese_model(install):
    true = replace(
        ENGLISH[1], headline="Été à prix réduit", description="Bébé, fête, hôtel à côté."
    )

    with PictureReader(TESSERACT) as latin:
        assert latin.read(picture_of(true)).headline == true.headline
