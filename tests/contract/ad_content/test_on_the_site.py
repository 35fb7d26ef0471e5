"""What pages say while ads are read, and that an ad's page keeps what it showed."""

import re
from datetime import timedelta

import pytest

from ppcfetch.ad_content.ocr.engine import Transcript
from ppcfetch.ad_content.transcribe import sending_heartbeats, transcribe_next
from ppcfetch.archive.ad import AdFormat
from ppcfetch.operations.retention import Pruner
from tests.contract.ad_content.content_rig import Content, image, text_ad
from tests.contract.ad_content.test_transcribe import OFFER, reads
from tests.contract.database_rig import KEEPING
from tests.support.site import open_test_site, send
from tests.support.waiting import wait_until

HTMX = {"HX-Request": "true"}


@pytest.fixture
def site(postgres, redis_url):
    with open_test_site(postgres.url, redis_url) as opened:
        opened.clear()
        yield opened


def address(ad):
    return f"/ads/{ad.advertiser_id}/{ad.creative_id}"


@pytest.mark.proof
def test_an_ad_that_is_opened_is_read_and_so_is_its_deleted_picture(site, postgres):
    content, ad = Content(postgres, window=0), text_ad(1)
    content.walked(ad)
    ada, page = site.signed_in(), address(ad)
    assert "to have this ad read now" in site.visitor().get(page).text

    for _ in range(2):
        assert f'hx-post="{page}/preview"' in ada.get(page).text
        send(ada, f"{page}/preview", page)
        [poll] = re.findall('hx-get="(.*?)"', ada.get(page).text)
        assert ada.get(poll, headers=HTMX).status_code == 204
        content.read_all()

        filled = ada.get(poll, headers=HTMX).text
        assert "Offer I" in filled
        assert "<img" in filled
        assert not re.search("hx-get|Read this ad", filled)
        postgres.run("DELETE FROM pictures")


@pytest.mark.soak
def test_every_ad_page_shows_what_it_showed_after_newer_ads_have_replaced_all(site, postgres):
    content = Content(postgres, window=3)
    old = [text_ad(2000), text_ad(2001, image(1)), text_ad(2002, image(2), format=AdFormat.IMAGE)]
    content.walked(*old)
    content.read_all()
    while transcribe_next(postgres.engine, reads(OFFER, "Winter <b>sale")):
        pass

    def shown():
        pages = (site.visitor().get(address(ad)).text for ad in old)
        return [page[page.index("<h1") : page.index("</dl>")] for page in pages]

    before = shown()
    content.walked(*map(text_ad, (3, 4, 5)))
    content.read_all()
    postgres.passes(10 * KEEPING.checks)
    Pruner(postgres.engine, KEEPING).prune(timedelta(0))

    assert shown() == before
    for page, words in zip(before, ("Offer I", "25 % off", "Winter &lt;b&gt;sale"), strict=True):
        assert words in page
        assert "<img" in page


def test_status_and_about_say_what_is_left_and_whether_pictures_are_read(site, content):
    content.walked(text_ad(1, image(1)), text_ad(2))
    visitor = site.visitor()
    assert "2 ads are still to be read." in visitor.get("/status").text

    content.read_all()

    assert "1 ad is a picture whose words nothing is reading" in visitor.get("/status").text
    assert "nothing is reading their words" in visitor.get("/about/data").text
    with sending_heartbeats(content.postgres.engine, "RapidOCR"):
        wait_until(content.backlog, describe="the transcriber has reported")
        assert "pictures of 1 ad are still to be read." in visitor.get("/status").text
        assert "RapidOCR, is reading their words" in visitor.get("/about/data").text


@pytest.mark.proof
def test_pages_say_why_a_picture_has_no_words_and_which_model_is_missing(site, content):
    ads = [text_ad(number, image(number)) for number in (1, 2, 3, 4)]
    content.walked(*ads, banner := text_ad(5, image(5), format=AdFormat.IMAGE))
    content.read_all()
    unread = [Transcript(failure_reason=why) for why in ("Korean", "unclear", "unsupported")]
    read = reads(*unread, Transcript(OFFER, "Tesseract Latin"), Transcript())
    while transcribe_next(content.postgres.engine, read):
        pass

    notes = ["Korean OCR model", "with certainty", "cannot be read", "Reader: Tesseract Latin/"]
    for ad, note in zip(ads, notes, strict=True):
        assert note in site.visitor().get(address(ad)).text
    assert notes[1] not in site.visitor().get(address(banner)).text
    assert notes[0] in site.visitor().get("/domains/shop.example").text
    about = site.visitor().get("/about/data").text
    assert "Korean: 1 picture" in about
    assert "apt-get install tesseract-ocr-script-hang<" in about
