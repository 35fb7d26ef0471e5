"""Every picture and script that an ad names is there, unless it has expired."""

import io
import json
from collections.abc import Iterator
from datetime import date
from typing import Any
from urllib.parse import urlsplit

import pytest
from PIL import Image

from fixtures.emulator.answers import content_of, write_content
from fixtures.emulator.archive import Archive
from fixtures.emulator.behaviour import Director
from fixtures.emulator.calls import Calls
from fixtures.emulator.faults import Reply
from fixtures.emulator.portfolio import Ad
from fixtures.emulator.previews.sketch import Style

DOMAIN = "bluebird-outdoor.example"
PICTURED = {"screenshot", "banner", "display", "shopping", "video", "banner_script", "poster"}

type Json = dict[str, Any]


@pytest.fixture(scope="module")
def calls() -> Calls:
    return Calls(Archive(7, date(2026, 11, 30)), Director())


def ads_of(calls: Calls, domain: str) -> Iterator[tuple[Ad, Json]]:
    for ad in calls.archive.all_ads(domain):
        yield ad, json.loads(write_content(ad))


def script_of(calls: Calls, ad: Ad) -> Reply:
    """Return the script that an ad's row names."""
    content = content_of(ad)
    assert content
    address = urlsplit(next(iter(content.values()))["4"])
    return calls.preview(f"{address.path}?{address.query}")


@pytest.mark.proof
def test_every_picture_is_there_in_the_size_that_is_promised(calls: Calls) -> None:
    checked = set()
    for ad, truth in ads_of(calls, DOMAIN):
        picture = truth["picture"]
        if (truth["style"], ad.sketch.size) in checked or not picture:
            continue
        checked.add((truth["style"], ad.sketch.size))
        reply = calls.preview(picture["path"])
        drawn = Image.open(io.BytesIO(reply.body))
        assert drawn.size == (picture["width"], picture["height"])
        assert reply.kind == Image.MIME[drawn.format or ""]
        scripted = truth["style"] in {"banner_script", "poster", "display", "video", "shopping"}
        assert not scripted or picture["path"].encode() in script_of(calls, ad).body.replace(
            b"\\x3d", b"="
        )
    assert {style for style, _ in checked} == PICTURED


@pytest.mark.parametrize("domain", [DOMAIN, "meridian-travel.example", "ads-2350.example"])
def test_a_page_of_24_ads_shows_many_different_ones(calls: Calls, domain: str) -> None:
    page = calls.archive.page(domain, None, 24).ads

    assert len({(ad.wording.headline, ad.sketch.style, ad.sketch.size) for ad in page}) >= 22
    assert len({ad.wording.headline for ad in page}) >= 11


@pytest.mark.parametrize(
    "path",
    [
        "/",
        "/archive/simgad/1",
        "/archive/simgad/99999999999999999999",
        "/vi/AAAAAAAAAAA/hqdefault.jpg",
        "/ads/preview/content.js?creativeId=1&htmlParentId=fletch-render-1",
        "/ads/preview/content.js?creativeId=x",
    ],
)
def test_what_was_never_there_is_not_found(calls: Calls, path: str) -> None:
    assert calls.preview(path).status == 404


def test_some_scripts_have_expired(calls: Calls) -> None:
    gone = [ad for ad, _ in ads_of(calls, DOMAIN) if ad.sketch.style is Style.GONE]

    assert {script_of(calls, ad).status for ad in gone} == {404}
