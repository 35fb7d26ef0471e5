"""The bar of a domain's page says what the latest check has found."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from bs4 import BeautifulSoup, Tag
from flask.testing import FlaskClient

from ppcfetch.archive.ad import TotalRange
from ppcfetch.catalogue.pages.check import MAX_SCANNED_PER_FORMAT
from ppcfetch.checks.lifecycle.check import CheckKind, CheckState
from tests.contract.web.test_running_ads import select
from tests.support.site import ADDRESS, NOW, Site, a_fetch, an_ad, send

pytestmark = pytest.mark.proof

LAST_WEEK = NOW - timedelta(days=6)
PREVIOUS = a_fetch(id=40, asked_at=LAST_WEEK, finished_at=LAST_WEEK)
LARGE = TotalRange(2_000, 3_000)

COPY_NEW_AD = """
INSERT INTO ads
SELECT copy.* FROM ads, generate_series(1, :copies) AS number,
    jsonb_populate_record(ads, jsonb_build_object('creative_id', 'CR9' || number)) AS copy
WHERE ads.first_fetch_id = 41
"""


def bar_of(browser: FlaskClient) -> Tag:
    [bar] = BeautifulSoup(browser.get(ADDRESS).text, "lxml").select("#progress")
    return bar


@pytest.mark.quick_cases("ages0-changes0-2 new ads")
@pytest.mark.ci_cases("ages0-changes0-2 new ads")
@pytest.mark.parametrize(
    ("ages", "changes", "found"),
    [
        ([1, 2, 200], {}, "2 new ads"),
        ([200], {}, "1 older ad added"),
        ([], {}, "no new ads"),
        ([], {"kind": CheckKind.SHORT, "until": LAST_WEEK, "total": LARGE}, "no new ads"),
    ],
)
def test_the_bar_links_to_a_check_that_says_the_same(
    site: Site, ages: list[int], changes: dict[str, Any], found: str
) -> None:
    new = [an_ad(age) for age in ages]
    site.store(a_fetch(new=len(new), **changes), PREVIOUS, ads=[an_ad(9)], new=new)

    # An hour later, a check without a find is only a detail.
    [link] = select(site.visitor(), ADDRESS, "#progress b a" if new else "#check-note a")

    assert link.text.startswith(f"{found} since ")
    check = site.visitor().get(str(link["href"]))
    assert f"{found.capitalize()} since the previous check" in check.text


@pytest.mark.ci_cases("{'has_recent_gap': True}", "{'shrunk': True}")
@pytest.mark.parametrize(
    "changes",
    [
        {"state": CheckState.CANCELLED},
        {"state": CheckState.PARTIAL},
        {"state": CheckState.PARTIAL, "needs_consent": True},
        {"broke_off": True},
        {"shrunk": True},
        {"has_recent_gap": True},
    ],
    ids=str,
)
def test_a_check_that_read_a_part_never_says_no_new_ads(
    site: Site, changes: dict[str, Any]
) -> None:
    site.store(a_fetch(new=0, **changes), PREVIOUS, ads=[an_ad(9)])

    assert "new ads" not in bar_of(site.visitor()).text
    assert "No new ads" not in site.visitor().get(f"{ADDRESS}/fetches/41").text


@pytest.mark.soak
def test_an_outdated_page_does_not_say_no_new_ads(site: Site) -> None:
    site.store(a_fetch(new=0, finished_at=NOW - timedelta(days=2)), PREVIOUS, ads=[an_ad(9)])

    assert "new ads" not in bar_of(site.visitor()).text


@pytest.mark.soak
def test_the_ads_of_a_stopped_check_are_still_new_when_the_next_one_ends(site: Site) -> None:
    stopped = a_fetch(CheckState.CANCELLED, new=1)
    site.store(stopped, PREVIOUS, ads=[an_ad(9)], new=[an_ad(1)])
    bar = bar_of(site.signed_in())
    assert "was stopped. It had found 1 new ad since" in bar.text
    assert bar.select("button")[0].text == "Check again from the top"

    again = a_fetch(id=42, new=0, finished_at=NOW)
    site.store(again, stopped, PREVIOUS, ads=[an_ad(9)], new=[an_ad(1)])
    site.run("UPDATE ads SET first_fetch_id = 41 WHERE first_fetch_id = 42")

    assert ": 1 new ad since" in bar_of(site.signed_in()).text
    assert an_ad(1).creative_id in site.visitor().get(f"{ADDRESS}/fetches/42").text


@pytest.mark.soak
@pytest.mark.parametrize(
    ("new", "found"),
    [
        (MAX_SCANNED_PER_FORMAT, ": 5,000 new ads"),
        (MAX_SCANNED_PER_FORMAT + 1, ": at least 5,000 new ads"),
    ],
)
def test_a_count_beyond_its_limit_says_at_least(site: Site, new: int, found: str) -> None:
    site.store(a_fetch(new=new), PREVIOUS, ads=[an_ad(9)], new=[an_ad(1)])
    site.run(COPY_NEW_AD, copies=new - 1)

    assert found in bar_of(site.visitor()).text


def test_a_visitor_hears_of_unread_ads_only_while_a_card_is_blank(site: Site) -> None:
    site.store(a_fetch(), ads=[an_ad(1), an_ad(200)], count=2)
    send(site.signed_in(), f"{ADDRESS}/previews", ADDRESS)
    assert "still to be read" in select(site.visitor(), ADDRESS, "#reading")[0].text

    site.run("DELETE FROM ad_content WHERE creative_id = :ad", ad=an_ad(1).creative_id)
    site.say(an_ad(1), headline="Tents")

    bar = bar_of(site.visitor())
    assert not select(site.visitor(), ADDRESS, "#reading")
    assert not bar.select(".live")
    assert not bar.has_attr("hx-get")
    assert "still to be read" in select(site.signed_in(), ADDRESS, "#reading")[0].text


def test_history_and_the_checks_page_agree_on_the_first_complete_check(site: Site) -> None:
    stopped = replace(PREVIOUS, state=CheckState.CANCELLED, found=1, new=1)
    site.store(a_fetch(found=3, new=2), stopped, ads=[an_ad(1)], new=[an_ad(2), an_ad(3)])
    visitor = site.visitor()

    assert "First complete check: 3 ads" in visitor.get(f"{ADDRESS}/history").text
    assert "the first complete check. It found 3 ads" in visitor.get(f"{ADDRESS}/fetches/41").text


def test_the_oldest_check_that_retention_has_left_is_not_called_the_first(site: Site) -> None:
    site.store(a_fetch(found=3, new=0), ads=[an_ad(age) for age in (100, 101, 102)])

    assert "This check found 3 ads." in site.visitor().get(f"{ADDRESS}/fetches/41").text
