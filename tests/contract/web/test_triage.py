"""Lists show who is not reviewed and take verdicts, which nobody else can use to end an alert."""

import csv
from dataclasses import replace
from datetime import timedelta
from io import StringIO
from itertools import product

import pytest
from bs4 import BeautifulSoup

from ppcfetch.following.choice import RowChoice, Sort, Tab, choose
from ppcfetch.following.rows import read_list_rows
from ppcfetch.following.summary import store_missing
from ppcfetch.following.table import read_table, totals_of
from tests.contract.web.test_lists import words
from tests.support.long_lists import store_long_list
from tests.support.routes import store_list
from tests.support.site import ADA, ADDRESS, BOB, DOMAIN, OPERATOR, a_fetch, an_ad, send

DAY = timedelta(days=1)
SUMMIT = "AR2"


@pytest.fixture
def ada(site):
    """Return Ada's browser. On the domain of her list, a stranger began two days ago."""
    stranger = an_ad(2, advertiser_id=SUMMIT, advertiser_name="Summit <Deals>")
    site.store(a_fetch(), ads=[an_ad(20), an_ad(21), stranger], count=3, advertisers=2)
    store_list(site, DOMAIN.name)
    return site.signed_in()


def says(site, user, verdict):
    send(site.signed_in(user), f"{ADDRESS}/verdicts", ADDRESS, advertiser=SUMMIT, verdict=verdict)


def lines(browser, path="/lists/5/domains.csv"):
    return list(csv.DictReader(StringIO(browser.get(path).text.lstrip("\ufeff"))))


def test_an_advertiser_who_vouches_for_itself_is_still_announced(site, ada):
    says(site, BOB, "partner")

    assert "Summit <Deals>" in words(ada.get("/lists/5"), "tbody")
    assert "1 advertiser to review" in words(ada.get("/lists/5/review"))
    for browser in (ada, site.visitor()):
        assert "another advertiser has been paying" in words(browser.get(ADDRESS))
        assert "not confirmed" in words(browser.get(ADDRESS))
    assert "another advertiser" not in words(site.signed_in(BOB).get(ADDRESS))


def test_only_its_author_or_an_operator_changes_a_verdict_and_it_is_audited(site, ada):
    seen = []
    for user, verdict in ((ADA, "other"), (BOB, ""), (BOB, "own"), (OPERATOR, "own")):
        says(site, user, verdict)
        seen.append("Somebody else" in words(ada.get("/lists/5"), "tbody"))

    assert seen == [True, True, True, False]
    assert lines(ada)[0]["unreviewed"] == "0"
    assert site.run("SELECT who, action, reason FROM audit ORDER BY id") == [
        ("user 7", "set verdict", "AR2: other"),
        ("user 8", "set verdict", "AR2: own"),
        ("user 9", "remove verdict", "AR2: other, set by user 7"),
        ("user 9", "set verdict", "AR2: own"),
    ]


def test_a_page_of_advertisers_takes_one_verdict(site):
    store_long_list(site, 5, 130, ADA)
    ada = site.signed_in()
    before = sum(int(line["unreviewed"] or 0) for line in lines(ada))
    page = BeautifulSoup(ada.get("/lists/5/review?select=all").text, "lxml")
    selected = [box["value"] for box in page.select("input[checked]")]

    send(ada, "/lists/5/verdicts", "/lists/5", advertiser=selected, verdict="partner")

    assert page.h1.text == f"{before} advertisers to review"
    assert "100 verdicts were saved" in ada.get("/lists/5/review").text
    assert f"Review {before - 100} unknown" in words(ada.get("/lists/5"))


@pytest.mark.parametrize(
    ("other", "verdict", "status"),
    [(f"{DOMAIN}/AR9", "own", 404), ("no domain\0", "own", 400), (f"{DOMAIN}/AR2", "nice", 400)],
)
def test_one_wrong_value_stores_no_verdict(site, ada, *, other, verdict, status):
    selected = [f"{DOMAIN}/{SUMMIT}", other]

    response = send(ada, "/lists/5/verdicts", "/lists/5", advertiser=selected, verdict=verdict)

    assert (response.status_code, site.run("SELECT * FROM verdicts")) == (status, [])


def test_the_database_chooses_and_counts_as_the_rows_do(site):
    store_long_list(site, 5, 70, ADA)
    read = site.services.catalogue.read
    every = read(read_list_rows, 5, ADA.id)
    totals = totals_of(every, DAY)
    choices = [RowChoice(5, Tab.ALL, *order, page=2) for order in product(Sort, (False, True))]

    assert all(totals.tabs.values())
    for choice in choices + [RowChoice(5, tab) for tab in Tab]:
        table, rows = (
            read(read_table, choice, ADA.id, DAY, count=35),
            read(choose, every.rows, choice),
        )
        assert table.rows == rows[(choice.page - 1) * 35 : choice.page * 35], choice
        assert (table.count, replace(table.totals, now=every.now)) == (len(rows), totals)


def test_summaries_of_an_earlier_release_are_not_believed_and_are_stored_again(site):
    store_long_list(site, 5, 10, ADA)
    ada, summaries = site.signed_in(), "SELECT * FROM domain_summaries ORDER BY domain"
    table, stored = words(ada.get("/lists/5"), "tbody"), site.run(summaries)
    site.run("UPDATE domain_summaries SET attempted_at = NULL, new = 0, strangers = DEFAULT")

    assert words(ada.get("/lists/5"), "tbody") == table
    store_missing(site.engine)
    assert site.run(summaries) == stored


def test_a_list_is_not_called_read_while_ads_wait(site, ada):
    assert "Everything has been read" in words(ada.get("/lists/5"))
    site.run(
        "INSERT INTO preview_backlog (domain, ads, pictures, scripts, priority)"
        " VALUES (:name, 9000, 9000, 0, 1)",
        name=DOMAIN.name,
    )

    page = ada.get("/lists/5")

    assert "Everything" not in words(page)
    assert "9,000 ads are still to be read. That takes about" in words(page)
    assert "/lists/5/progress" in page.text


def test_a_watchlist_of_any_length_is_covered_by_every_door(site, ada):
    site.run("INSERT INTO list_domains SELECT 5, 'a' || generate_series(1, 1200) || '.example'")
    send(ada, "/lists/5/watch", "/lists/5")

    assert "1 of your 1,201 domains" in words(ada.get("/watch"))
    assert len(lines(ada, "/watch.csv")) == 1201
    [entry] = ada.get(f"/watch/{site.services.visits.read(ADA.id).feed}.json").json["items"]
    assert "Summit" in entry["title"]


def test_the_api_says_why_not_all_domains_of_a_new_list_are_checked(site):
    key = site.services.keys.create(ADA.id, "test", may_request=True)
    asked = {"name": "Shops", "domains": ["one.example", "two.example", "three.example"]}
    program = site.variant(pages_per_day=2).visitor()

    made = program.post("/api/v1/lists", json=asked, headers={"Authorization": f"Bearer {key}"})

    assert (made.status_code, made.json["domains"], made.json["running"]) == (201, 3, 2)
    assert "may read 2 pages" in made.json["warning"]
