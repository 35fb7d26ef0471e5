"""Searches limited to a country tell where a domain's newest ads are shown."""

from collections.abc import Sequence
from datetime import timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from ppcfetch.ad_content.countries import read_countries
from ppcfetch.ad_content.details import read_details
from ppcfetch.ad_content.request import COUNTRIES, queue_countries
from ppcfetch.archive.ad import Ad, ArchivePage, Query
from ppcfetch.archive.details import AdDetails, Exposure
from ppcfetch.checks.paging.fetch_page import ArchiveAccess
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveBlocked, ArchiveRejected, NotYet
from tests.contract.ad_content.content_rig import DOMAIN, Content, text_ad
from tests.support.archives.emulated import LoneRun
from tests.support.stage import StageClock, StageRateLimiter

pytestmark = pytest.mark.proof

ADS = [text_ad(number) for number in range(1, 6)]


class Countries:
    """The port `Archive`: pages of two ads, newest first."""

    def __init__(self, size: int = 2, **shown: Sequence[Ad]) -> None:
        self.size = size
        self.shown = shown
        self.asked: list[tuple[str | None, str | None]] = []
        self.blocked: set[str] = set()
        self.later_pages = []

    def page(self, query: Query, cursor: str | None, *, via: str) -> ArchivePage:
        assert query.domain == DomainName(DOMAIN)
        self.asked.append((query.region, cursor))
        if query.region in self.blocked:
            raise ArchiveBlocked("captcha", retry_after=timedelta(minutes=5))
        if cursor and self.later_pages:
            raise self.later_pages.pop(0)
        start, ads = int(cursor or 0), self.shown[str(query.region)]
        following = str(start + self.size) if start + self.size < len(ads) else None
        return ArchivePage(tuple(ads[start : start + self.size]), following, None)


def read(content: Content, archive: Countries, run: LoneRun) -> None:
    """Run a job to its end."""
    limiter = StageRateLimiter()
    limiter.rest = timedelta(minutes=5)
    access = ArchiveAccess(archive, limiter, StageClock(), timedelta(seconds=60))
    steps = read_countries(
        run,
        access=access,
        database=content.postgres.engine,
        steps=content.steps,
        preview_limit=content.window,
        countries=["US", "DE"],
    )
    for _ in steps:
        pass


def queued(content: Content) -> LoneRun:
    """Queue the job of the domain and lease it."""
    with content.postgres.engine.begin() as connection:
        queue_countries(connection, DOMAIN, content.window)
    return content.leased(COUNTRIES)


def known(content: Content) -> dict[str, Any]:
    """Return the countries of each ad."""
    return {number: ad["countries"] for number, ad in content.stored().items()}


@pytest.mark.quick
def test_each_ad_gets_its_countries(content: Content) -> None:
    content.walked(*ADS[:3])
    run = queued(content)

    read(content, Countries(US=ADS[:2], DE=ADS[1:2]), run)

    assert known(content) == {"1": ["US"], "2": ["US", "DE"], "3": []}
    assert run.lease.job.checkpoint == {}


def test_a_search_ends_behind_the_oldest_ad_of_the_window(postgres: Any) -> None:
    content = Content(postgres, window=1)
    content.walked(*ADS)
    archive = Countries(US=ADS, DE=ADS)

    read(content, archive, queued(content))

    assert archive.asked == [("US", None), ("DE", None)]


def test_a_job_that_was_interrupted_does_not_repeat_a_country(content: Content) -> None:
    content.walked(*ADS[:3])
    archive = Countries(US=ADS[:1], DE=ADS[:2])
    archive.blocked = {"DE"}
    run = queued(content)
    with pytest.raises(NotYet):
        read(content, archive, run)
    assert content.stored() == {}

    archive.blocked, archive.asked = set(), []
    read(content, archive, run)

    assert archive.asked == [("DE", None)]
    assert known(content) == {"1": ["US", "DE"], "2": ["DE"], "3": []}


@pytest.mark.quick
@pytest.mark.parametrize(
    ("errors", "cursors"), [([], ["2"]), ([ArchiveRejected("expired")], ["2", None, "2"])]
)
def test_a_search_continues_at_its_page_after_a_rest(content, errors, cursors):
    content.walked(*ADS[:3])
    archive, run = Countries(US=ADS[:3], DE=[]), queued(content)
    archive.later_pages = [ArchiveBlocked("captcha"), *errors]
    with pytest.raises(NotYet):
        read(content, archive, run)
    archive.asked = []

    read(content, archive, run)

    assert [cursor for country, cursor in archive.asked if country == "US"] == cursors
    assert list(known(content).values()) == [["US"]] * 3


@pytest.mark.quick
def test_what_is_known_is_not_looked_up_again(content: Content) -> None:
    content.walked(*ADS[:3])
    read(content, Countries(US=[], DE=[]), queued(content))

    with content.postgres.engine.begin() as connection:
        queue_countries(connection, DOMAIN, content.window)

    assert content.queued(COUNTRIES) == []


def test_a_single_row_out_of_order_does_not_end_a_search(content):
    content.walked(*ADS)

    read(content, Countries(5, US=[*ADS[:4], text_ad(90), ADS[4]], DE=[]), queued(content))

    assert list(known(content).values()) == [["US"]] * 5


def test_a_search_ends_where_the_ads_are_older_than_all_that_are_looked_for(content):
    content.walked(ADS[0])
    archive = Countries(US=ADS[1:], DE=[])

    read(content, archive, queued(content))

    assert archive.asked == [("US", None), ("DE", None)]


def test_a_country_that_no_longer_lists_an_ad_is_kept(content):
    content.walked(ADS[0])
    read(content, Countries(US=[], DE=ADS[:1]), queued(content))
    content.walked(*ADS[:2])

    read(content, Countries(US=ADS[:2], DE=[]), queued(content))

    assert known(content) == {"1": ["US", "DE"], "2": ["US"]}


def test_countries_from_the_page_of_an_ad_are_kept_when_the_archive_forgets_them(content):
    content.walked(ADS[0])
    answers = iter([*(AdDetails(countries={c: Exposure()}) for c in ("US", "GB")), AdDetails()])
    pages = SimpleNamespace(details=lambda *_ids, **_via: next(answers))
    access = ArchiveAccess(Countries(), StageRateLimiter(), StageClock(), timedelta(seconds=60))

    for _ in range(3):
        content.requests.request_details(ADS[0].advertiser_id, ADS[0].creative_id, 7)
        run = content.leased("details")
        list(read_details(run, ad_pages=pages, access=access, steps=content.steps))
        content.postgres.passes(timedelta(days=2))

    [stored] = content.postgres.run("SELECT details FROM ad_details")
    assert sorted(stored.details["countries"]) == known(content)["1"] == ["GB", "US"]


@pytest.mark.parametrize(("hidden", "payer"), [(False, "Erika Muster"), (True, None)])
def test_the_page_of_an_ad_does_not_bring_a_hidden_name_back(content, hidden, payer):
    content.walked(ADS[0])
    content.postgres.run("UPDATE advertisers SET hidden = :hidden, name = NULL", hidden=hidden)
    pages = SimpleNamespace(details=lambda *_ids, **_via: AdDetails(payer="Erika Muster"))
    access = ArchiveAccess(Countries(), StageRateLimiter(), StageClock(), timedelta(seconds=60))
    content.requests.request_details(ADS[0].advertiser_id, ADS[0].creative_id, 7)
    run = content.leased("details")

    list(read_details(run, ad_pages=pages, access=access, steps=content.steps))

    [stored] = content.postgres.run("SELECT details FROM ad_details")
    assert stored.details["payer"] == payer
