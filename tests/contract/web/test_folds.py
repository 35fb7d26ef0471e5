"""What few people need is one click away, and what needs care is in sight."""

from datetime import timedelta

import pytest
from bs4 import BeautifulSoup

from ppcfetch.days import archive_today
from tests.support.routes import store_list
from tests.support.site import (
    ADDRESS,
    ADVERTISER,
    DOMAIN,
    NAME,
    NOW,
    OPERATOR,
    a_fetch,
    an_ad,
    send,
)

pytestmark = pytest.mark.proof

DAY = timedelta(days=1)
WORDINGS = f"{ADDRESS}?all=wordings"


@pytest.fixture
def ada(site):
    """Ada watches a domain whose oldest wording ended three weeks ago."""
    running = an_ad(1, first_shown=NOW - 3 * DAY, days_shown=3)
    ended = an_ad(21, first_shown=NOW - 200 * DAY, days_shown=180)
    site.store(a_fetch(), ads=[running, ended], count=2)
    site.say(running, headline="Tents for summer")
    site.say(ended, headline="Parkas that last")
    browser = site.signed_in()
    send(browser, f"{ADDRESS}/watch", "/account", role="rival")
    return browser


def page_of(browser, path):
    return BeautifulSoup(browser.get(path).text, "lxml")


def in_sight(browser, path):
    page = page_of(browser, path)
    for folded in page.select("details:not([open]) > :not(summary)"):
        folded.extract()
    return " ".join(page.body.text.split())


@pytest.mark.parametrize(
    ("path", "words"),
    [
        (ADDRESS, ["Platform", "JSON Lines", "About the data"]),
        ("/", ["Checked only since", "Unwatch"]),
    ],
)
def test_what_few_people_need_is_folded(ada, path, words):
    whole, seen = " ".join(page_of(ada, path).text.split()), in_sight(ada, path)

    assert [one for one in words if one in whole and one not in seen] == words
    assert "docs/install.md" not in seen


def test_an_ads_ids_source_and_citation_are_folded(ada):
    ad = an_ad(1)
    path = page_of(ada, WORDINGS).select_one("[data-keep=wordings] a")["href"]
    whole, seen = page_of(ada, path).text, in_sight(ada, path)

    for words in (ad.creative_id, ad.advertiser_id, "Found by", "Cite this ad"):
        assert words in whole
        assert words not in seen


@pytest.mark.soak
@pytest.mark.parametrize(("verdict", "words"), [("own", "Own account"), ("other", "Somebody else")])
def test_who_pays_is_in_sight_and_its_other_figures_are_one_click_away(ada, verdict, words):
    table = page_of(ada, ADDRESS).select_one(".further")["href"]
    form = page_of(ada, table).select_one("#reasons > form")
    fields = {one["name"]: one["value"] for one in form.select("[type=hidden]")}

    sent = ada.post(form["action"], data=fields | {"advertiser": ADVERTISER, "verdict": verdict})

    assert sent.location == table
    assert f"{NAME} 1 {words}" in in_sight(ada, ADDRESS)
    shown = ["Shown in the last 30 days" in in_sight(ada, one) for one in (ADDRESS, table)]
    assert shown == [False, True]


@pytest.mark.ci_cases("4-last shown")
@pytest.mark.parametrize(("days", "caption"), [(3, "since"), (4, "last shown")])
def test_only_a_running_ad_is_captioned_with_since(site, days, caption):
    ad = an_ad(1, first_shown=NOW - 40 * DAY, last_shown=NOW - days * DAY)
    site.store(a_fetch(finished_at=NOW), ads=[ad], count=1)
    site.say(ad, headline="Tents From $80", source="picture")

    page, table = (page_of(site.visitor(), one) for one in (ADDRESS, WORDINGS))

    assert caption in page.select_one("[data-keep=ads] > li").text
    assert bool(table.select("[data-before^=ended] time")) == (caption != "since")
    assert "†" not in page.text + table.text  # which is kept for an unconfirmed change


def test_a_fold_is_open_while_it_is_in_use(ada):
    assert "Checked only since" in in_sight(ada, f"/?since={archive_today() - 30 * DAY}")
    assert "All ads" in in_sight(ada, f"{ADDRESS}?shown=earlier")


@pytest.mark.quick
def test_workers_and_jobs_are_in_sight(site):
    assert "Workers Jobs" in in_sight(site.signed_in(OPERATOR), "/ops/audit")


def test_a_list_shows_its_running_ads_and_which_check_is_missing(site, ada):
    store_list(site, str(DOMAIN))
    site.run("UPDATE list_domains SET is_rival = true")
    calm = in_sight(ada, "/lists/5")
    site.run("INSERT INTO list_domains (list_id, domain) VALUES (5, 'unchecked.example')")

    assert "1 running ad" in calm
    assert "No entries for this period." in calm
    assert "It has never been checked. Open its page" in in_sight(ada, "/lists/5")


def test_earlier_news_does_not_offer_the_day_of_the_title(site, ada):
    day = archive_today() - 30 * DAY
    ada.get("/")
    site.run("UPDATE visits SET before = CAST(:day AS date) + time '12:00'", day=day)

    page = page_of(ada, "/")

    assert page.h1.text.startswith(f"New since {day.day} ")
    offered = [one["href"] for one in page.select("#earlier a")]
    assert offered
    assert f"/?since={day}" not in offered


def test_a_wording_that_has_ended_is_not_the_longest_running(ada):
    page, of_all = page_of(ada, WORDINGS), page_of(ada, f"{WORDINGS}&shown=all")

    rows = page.select("[data-keep=wordings] tr")
    cards = page_of(ada, f"{ADDRESS}?shown=active").select("[data-keep=ads] > li")
    assert [row.a.text for row in rows] == ["Tents for summer", "Parkas that last"]
    assert [bool(row.select("[data-before^=ended] time")) for row in rows] == [False, True]
    assert ["last shown" in card.text for card in cards] == [False, True]
    assert of_all.select_one("[data-keep=wordings] a").text == "Parkas that last"
