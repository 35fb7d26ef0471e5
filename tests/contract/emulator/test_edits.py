"""Ads that the control API adds with their days, and edits in place."""

from datetime import date

import httpx
import pytest

from ppcfetch.archive.ad import Query
from ppcfetch.archive.client import ArchiveClient
from ppcfetch.archive.egress import DIRECT
from ppcfetch.archive.preview.client import PreviewClient
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from tests.support.archives.emulated import running_emulator

TENTS = {"domain": "tents.example", "advertiser": "Tents Ltd", "headline": "Tents From $80"}


class Visitor:
    """Controls the emulator, and reads it with the product's clients."""

    def __init__(self, http, archive, previews):
        self.http, self.archive, self.previews = http, archive, previews

    def add(self, **fields):
        return self.http.post("/_emulator/ads", json=TENTS | fields)

    def edit(self, ad, **fields):
        return self.http.patch("/_emulator/ads", json={"creative": ad.creative_id, **fields})

    def ads(self, domain="tents.example"):
        return self.archive.page(Query(DomainName(domain)), None).ads

    def read(self, ad):
        return self.previews.read(ad.preview, via=DIRECT)


@pytest.fixture
def visitor():
    with running_emulator() as server, httpx.Client(base_url=server.url, trust_env=False) as http:
        archive, previews = ArchiveClient(server.url), PreviewClient(server.url)
        yield Visitor(http, archive, previews)
        archive.close()
        previews.close()


def days_of(ad):
    return archive_day(ad.first_shown), archive_day(ad.last_shown)


def test_an_added_ad_has_its_days_and_further_titles(visitor):
    visitor.add(first_day="2021-10-25", last_day="2026-11-20", links=["Pegs From $2", "Stoves"])
    [ad] = visitor.ads()
    visitor.edit(ad, last_day="2026-11-29")
    [later] = visitor.ads()

    assert days_of(ad) == (date(2021, 10, 25), date(2026, 11, 20))
    assert days_of(later) == (date(2021, 10, 25), date(2026, 11, 29))
    assert later.preview == ad.preview
    assert visitor.read(ad).words.sitelinks == ("Pegs From $2", "Stoves")


def test_an_edit_keeps_the_id_and_gives_the_new_words_a_new_address(visitor):
    visitor.add()
    [before] = visitor.ads()
    visitor.edit(before, headline="Tents From $60")
    [after] = visitor.ads()

    assert (after.creative_id, days_of(after)) == (before.creative_id, days_of(before))
    assert visitor.read(before).words.headline == "Tents From $80"
    assert visitor.read(after).words.headline == "Tents From $60"
    assert visitor.read(after).words.description == "Order today."


@pytest.mark.proof
def test_a_picture_is_drawn_again_with_the_same_words(visitor):
    visitor.add(as_picture=True)
    [before] = visitor.ads()
    visitor.edit(before, redraw=True)
    [after] = visitor.ads()

    assert after.preview.url != before.preview.url
    assert visitor.read(after).picture.hash != visitor.read(before).picture.hash
    assert "Tents From $80" in visitor.http.get("/_emulator/content/tents.example").text


@pytest.mark.proof
@pytest.mark.parametrize("domain", ["tiny-teapot.example", "ads-30.example"])
def test_an_edit_of_a_generated_ad_changes_no_other_and_can_be_undone(visitor, domain):
    first, *others = before = visitor.ads(domain)
    visitor.edit(first, advertiser=first.advertiser_id, headline="Edited").raise_for_status()
    edited, *rest = visitor.ads(domain)
    visitor.http.delete("/_emulator/churn")

    assert (edited.creative_id, rest) == (first.creative_id, others)
    assert edited.preview != first.preview
    assert visitor.ads(domain) == before


def test_what_cannot_be_done_is_refused_with_its_cause(visitor):
    visitor.add(last_day="2026-11-20")
    [ad], generated = visitor.ads(), visitor.ads("tiny-teapot.example")[0]
    answers = {
        "is after the last day": visitor.add(first_day="2026-11-21", last_day="2026-11-20"),
        "after the last day, 2026-11-19": visitor.edit(ad, last_day="2026-11-19"),
        "only an added ad": visitor.edit(generated, last_day="2026-11-29"),
        "there is no ad CR1": visitor.edit(ad, creative="CR1"),
    }

    for cause, answer in answers.items():
        assert (answer.status_code, cause in answer.json()["error"]) == (400, True)
    assert visitor.ads() == (ad,)


@pytest.mark.proof
def test_a_market_is_shown_day_by_day(visitor):
    first = visitor.http.put("/_emulator/market", json={"seed": 1, "day": 0}).json()
    before = visitor.ads(first["rivals"][-1])
    last = visitor.http.put("/_emulator/market", json={"seed": 1}).json()
    after = visitor.ads(last["rivals"][-1])
    beyond = visitor.http.put("/_emulator/market", json={"seed": 1, "day": 36})

    assert (first["moves"], sum(not move["is_minor"] for move in last["moves"])) == ([], 15)
    assert {ad.creative_id for ad in before} < {ad.creative_id for ad in after}
    assert archive_day(after[0].last_shown) == date(2026, 11, 29)
    assert visitor.read(after[0]) != visitor.read(after[1])
    assert beyond.status_code == 400
