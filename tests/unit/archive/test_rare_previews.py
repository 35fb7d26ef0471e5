"""Overlays, finished HTML, videos for apps and iframes, from the row to the ad's words."""

import gzip
import json
from base64 import urlsafe_b64encode
from dataclasses import replace

import pytest

from fixtures.emulator.answers import content_of, write_content
from fixtures.emulator.behaviour import Behaviour
from fixtures.emulator.previews.sketch import IMAGE, Style
from ppcfetch.archive.ad import Preview, PreviewKind, Query
from ppcfetch.archive.client import ArchiveClient
from ppcfetch.archive.content import AdContent
from ppcfetch.archive.egress import DIRECT
from ppcfetch.archive.preview.client import PreviewClient
from ppcfetch.archive.preview.html_ad import read_html_ad
from ppcfetch.archive.preview.overlay import read_overlay
from ppcfetch.archive.preview.script import read_script
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveBlocked, PreviewUnreadable
from tests.support.archives.emulated import NOW, InProcess
from tests.support.archives.scripts import display_page, message, page_script


def listed(style, domain="lumina-streaming.example"):
    """Return the previews of one style on a first page, each with the emulator's truth."""
    emulator = InProcess()
    client = ArchiveClient("http://127.0.0.1", connect=emulator.connect, now=lambda: NOW)
    ads = client.page(Query(DomainName(domain)), None).ads
    truths = map(json.loads, map(write_content, emulator.calls.archive.all_ads(domain)))
    return [
        (ad.preview, truth)
        for ad, truth in zip(ads, truths, strict=False)
        if truth["style"] == style
    ]


def read(preview, emulator=None):
    return PreviewClient(connect=(emulator or InProcess()).connect).read(preview, via=DIRECT)


def packed(body):
    return "?overlay=%3D" + urlsafe_b64encode(gzip.compress(body)).decode()


def part(name, value):
    return message((9, message((1, name), (2, message((1, value))))))


@pytest.mark.parametrize("style", ["finished", "app_video"])
def test_a_video_for_an_app_has_words_poster_and_landing_page(style):
    preview, truth = next(one for one in listed(style) if one[1]["video_id"])

    content = read(preview)

    for name in (
        "headline",
        "description",
        "business",
        "call_to_action",
        "landing_url",
        "video_id",
    ):
        assert getattr(content.words, name) == truth[name]
    assert content.picture.width == truth["picture"]["width"]


@pytest.mark.parametrize("size", [0, 2, 4, 6], ids=["background", "och", "img", "och img"])
def test_a_finished_display_ad_has_words_picture_and_landing_page(size):
    archive = InProcess().calls.archive
    ad = next(
        one
        for one in archive.all_ads("lumina-streaming.example")
        if one.sketch.style is Style.FINISHED and one.format == IMAGE
    )
    ad = replace(ad, sketch=ad.sketch._replace(size=size))
    truth = json.loads(write_content(ad))

    content = read(Preview(PreviewKind.SCRIPT, content_of(ad)["1"]["4"]))

    for name in ("headline", "description", "display_url", "landing_url"):
        assert getattr(content.words, name) == truth[name]
    assert content.words.call_to_action == (truth["call_to_action"] or None)
    assert content.picture.width == truth["picture"]["width"]


def test_an_arrow_is_no_button_and_a_logo_is_not_the_picture():
    host = "https://tpc.googlesyndication.com/simgad"
    words, picture = read_html_ad(
        f'<img src="{host}/1"><a data-asoch-targets="ad0,titleClk">Kayaks</a>'
        '<a data-asoch-targets="ad0,btnClk">&rsaquo;</a><a data-asoch-targets="ad0,imageClk">'
        f'<div style="background:url(&quot;{host}/2?w=3&amp;h=4&quot;)"></div></a>'
    )

    assert (words.headline, words.call_to_action, picture) == ("Kayaks", None, f"{host}/2?w=3&h=4")


def test_a_video_without_a_picture_gets_the_poster_of_its_id():
    ad = read_script(page_script(display_page({}, {"video_id": "a1B2c3D4e5F"})))

    assert ad.picture_url == "https://i.ytimg.com/vi/a1B2c3D4e5F/hqdefault.jpg"


def test_an_iframe_is_a_page_that_may_say_where_it_leads():
    found = [(preview, truth, read(preview)) for preview, truth in listed("bundle")]

    assert {preview.kind for preview, _, _ in found} == {PreviewKind.PAGE}
    assert AdContent() in [content for _, _, content in found]
    assert {ad.words.landing_url == truth["landing_url"] for _, truth, ad in found if ad.words} == {
        True
    }


def test_a_captcha_is_not_taken_for_the_page_of_an_ad():
    emulator = InProcess()
    emulator.calls.behave("pictures", Behaviour(fault="html_200"))

    with pytest.raises(ArchiveBlocked):
        read(listed("bundle")[0][0], emulator)


def test_a_page_on_another_host_is_not_requested():
    emulator = InProcess()

    with pytest.raises(PreviewUnreadable):
        read(Preview(PreviewKind.PAGE, "https://other.example/archive/sadbundle/1"), emulator)
    assert emulator.requests == []


@pytest.mark.soak
def test_an_overlay_says_what_its_script_says():
    previews = [one for one, _ in listed("search", "kumo-no-mori.example") if "overlay" in one.url]

    assert previews
    for preview in previews[:3]:
        overlay, script = read_overlay(preview.url).words, read(preview).words
        for name in ("headline", "description", "display_url", "business", "sitelinks"):
            assert getattr(overlay, name) == getattr(script, name)


def test_an_overlay_names_a_video():
    preview, truth = listed("poster")[0]

    ad = read_overlay(preview.url)

    assert ad.words.video_id == truth["video_id"]
    assert ad.picture_url.endswith(truth["picture"]["path"])


USELESS = {
    "missing": "",
    "no base64": "?overlay=%3DA",
    "no gzip": "?overlay=%3DAAAA",
    "cut": packed(part("headline", "Tents"))[:-8],
    "huge": packed(part("headline", "Tents") + bytes(2**20)),
    "no video": packed(part("externalVideoId", "../../other")),
    "shopping": packed(part("cssDisplayString", "Shop")),
}


@pytest.mark.parametrize("name", USELESS)
def test_a_useless_overlay_says_nothing(name):
    assert read_overlay(USELESS[name]) is None


@pytest.mark.parametrize(
    "piece", ["<a ", "<meta ", '<a data-asoch-targets="ochBody">', "adurl=javascript:1&"]
)
def test_endless_markup_is_no_ad(piece):
    assert read_html_ad("data-asoch-" + piece * 50_000) is None


def test_a_poster_is_stored_under_one_address_whichever_mirror_names_it():
    preview, truth = next(one for one in listed("finished") if one[1]["video_id"])
    path, asked = truth["picture"]["path"], set()
    client = PreviewClient(connect=InProcess().connect, pictures=lambda url, _: asked.add(url))

    for one in (preview, Preview(PreviewKind.IMAGE, f"https://i3.ytimg.com{path}")):
        client.read(one, via=DIRECT)

    assert asked == {f"https://i.ytimg.com{path}"}
