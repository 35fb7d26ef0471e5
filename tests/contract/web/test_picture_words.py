"""The words that OCR reads in an image ad count under *Wordings*, and are in the downloads."""

import csv
import json
from dataclasses import replace

import pytest

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.reader import Catalogue
from tests.contract.web.test_offers import texts
from tests.support.site import ADDRESS, a_fetch, an_ad

FORMULA = "=1+1 <b>Sale</b>"
IN_PICTURES = ("Boots From £80", "BOOTS FROM £80", "Boots From £60", FORMULA, "")


@pytest.fixture(autouse=True)
def _banners(site):
    ads = [an_ad(age, format=AdFormat.IMAGE) for age in range(1, 6)]
    site.store(a_fetch(), ads=ads, count=len(ads))
    for ad, words in zip(ads, IN_PICTURES, strict=True):
        site.say(ad, source=None, picture_text=words, look=7)


@pytest.mark.quick_cases("2")
@pytest.mark.parametrize("window", [2, 99])
def test_wordings_count_and_mark_them(site, window):
    catalogue = Catalogue(site.engine, window=window)
    visitor = site.variant(replace(site.services, catalogue=catalogue)).visitor()
    page = f"{ADDRESS}?shown=active&all=wordings"
    counts = {"Boots From £80": 2, "Boots From £60": 1, FORMULA: 1}

    api = visitor.get(f"/api/v1{ADDRESS}").json

    assert texts(visitor, page, "#basis") == ["Words known for 4 of 5 ads."]
    assert set(texts(visitor, page, "#wordings tbody th")) == {
        f"{words} read from a picture" for words in counts
    }
    assert {wording["description"]: wording["ads"] for wording in api["wordings"]} == counts
    assert api["words_known"] == 4


@pytest.mark.proof
def test_downloads_have_them_as_text_in_the_last_column(site):
    table, lines = (
        site.visitor().get(f"{ADDRESS}/ads.{ending}", buffered=True).text.splitlines()
        for ending in ("csv", "jsonl")
    )

    cells = [row[-1] for row in csv.reader(table)]
    assert cells == ["picture_text", *IN_PICTURES[:3], f"'{FORMULA}", ""]
    assert [json.loads(line)["picture_text"] for line in lines] == [*IN_PICTURES[:4], None]
