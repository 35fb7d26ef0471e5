"""Whole domains of the emulator, read by the real client and the real engines."""

import json
import re
from collections import Counter
from dataclasses import replace
from datetime import timedelta

import pytest

from fixtures.emulator.answers import write_content
from fixtures.emulator.archive import Archive
from ppcfetch.ad_content.model import RAPID, TESSERACT, installed_engines
from ppcfetch.ad_content.picture_cache import PictureCache
from ppcfetch.ad_content.screenshots import PictureReader
from ppcfetch.ad_content.transcribe import transcribe_next
from ppcfetch.archive.ad import AdFormat, PreviewKind, Query
from ppcfetch.archive.client import ArchiveClient
from ppcfetch.archive.egress import DIRECT
from ppcfetch.archive.preview.client import PreviewClient
from ppcfetch.archive.preview.overlay import read_overlay
from ppcfetch.domains.domain_name import DomainName
from tests.contract.ad_content.content_rig import Content, picture
from tests.support.archives.emulated import NOW, SEED, TODAY, InProcess
from tests.support.programs import require
from tests.support.tiers import sample

DEMO = "bluebird-outdoor.example"


def listed(domain):
    client = ArchiveClient("http://127.0.0.1", connect=InProcess().connect, now=lambda: NOW)
    page = client.page(Query(DomainName(domain)), None, via=DIRECT)
    ads = list(page.ads)
    while page.next_cursor:
        page = client.page(Query(DomainName(domain)), page.next_cursor, via=DIRECT)
        ads += page.ads
    return [ad for ad in ads if ad.last_shown and ad.last_shown > NOW - timedelta(days=30)]


def read(postgres, domain, ads):
    """Read the previews of these ads; return the URLs that were requested."""
    content, hosts = Content(postgres, window=2000, in_line=True), InProcess()
    content.archive = PreviewClient(
        connect=hosts.connect, pictures=PictureCache(postgres.engine).get
    )
    content.walked(*ads, domain=domain)
    content.read_all()
    return [request.url for request in hosts.requests]


def headlines(postgres, domain):
    """Return what was read and what is true, for each ad with a headline."""
    ads = Archive(SEED, TODAY).page(domain, None, 2000).ads
    truth = {ad["creative"]: ad["headline"] for ad in map(json.loads, map(write_content, ads))}
    rows = postgres.run("SELECT creative_id, headline FROM ad_content WHERE headline IS NOT NULL")
    return [(row.headline, truth[row.creative_id]) for row in rows]


@pytest.mark.soak
def test_no_address_is_requested_twice_not_even_that_of_a_picture_in_scripts(postgres):
    ads = [ad for ad in listed(DEMO) if ad.preview.kind is PreviewKind.SCRIPT][:10]
    edited = [
        replace(
            ad, preview=replace(ad.preview, url=ad.preview.url.replace("&", "&versionId=0&", 1))
        )
        for ad in ads
    ]

    urls = read(postgres, DEMO, ads[:5]) + read(postgres, "other.example", ads)
    urls += (later := read(postgres, DEMO, edited))

    assert {"content.js" in url for url in later} == {True}
    assert any("simgad" in url for url in urls)
    assert max(Counter(urls).values()) == 1


@pytest.mark.proof
def test_words_in_the_address_of_a_script_cost_no_request(postgres):
    domain = "kumo-no-mori.example"
    texts = [ad for ad in listed(domain) if ad.format is AdFormat.TEXT]
    ads = [ad for ad in texts if read_overlay(ad.preview.url or "")]

    assert read(postgres, domain, ads) == []
    assert sum(found == true for found, true in headlines(postgres, domain)) == len(ads) > 0


def test_a_poster_is_requested_only_once(postgres):
    cache = PictureCache(postgres.engine)
    cache.get("https://i.ytimg.com/vi/a/hqdefault.jpg", picture)

    assert cache.get("https://i.ytimg.com/vi/a/hqdefault.jpg", lambda: picture(2)) == picture()


@pytest.mark.soak
@pytest.mark.parametrize("name", sample([TESSERACT], soak=[TESSERACT, RAPID]))
def test_a_sample_of_the_demo_domain_gets_its_true_headlines(postgres, name):
    ads, _, _ = check_headlines(postgres, name, every=12)

    assert ads > 20


def check_headlines(postgres, name, *, every):
    """Read active text ads; return how many there are, have a headline, and have the true one."""
    require(name, found=name in installed_engines())
    ads = [ad for ad in listed(DEMO) if ad.format is AdFormat.TEXT][::every]
    read(postgres, DEMO, ads)

    with PictureReader(name) as reader:
        while transcribe_next(postgres.engine, reader.transcribe):
            pass

    found = headlines(postgres, DEMO)
    wrong = [pair for pair in found if len({re.sub(r"[\W_]", "", one) for one in pair}) > 1]
    assert len(found) >= 0.9 * len(ads)
    assert len(wrong) <= 0.02 * len(found), wrong
    return len(ads), len(found), len(found) - len(wrong)
