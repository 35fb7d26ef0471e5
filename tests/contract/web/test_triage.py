"""Lists show who is not reviewed and take verdicts, which nobody else can use to end an alert."""

import csv
from dataclasses import replace
from datetime import timedelta
from io import StringIO
from itertools import product
from secrets import token_hex

import pytest
from bs4 import BeautifulSoup

from ppcfetch.lists.choice import RowChoice, Sort, Tab, filter_and_sort
from ppcfetch.lists.rows import read_list_rows
from ppcfetch.lists.summary import store_missing_summaries
from ppcfetch.lists.table import read_table, totals_of
from ppcfetch.verdicts import Verdict
from tests.contract.web.test_lists import words
from tests.support.domain_page import latest_news
from tests.support.long_lists import store_long_list
from tests.support.routes import store_list
from tests.support.site import (
    ADA,
    ADDRESS,
    ADVERTISER,
    BOB,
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
SUMMIT = "AR2"
TABLE = f"{ADDRESS}?all=payers"


@pytest.fixture
def ada(site):
    """Return Ada's browser. On the domain of her list, a stranger began two days ago."""
    stranger = an_ad(2, advertiser_id=SUMMIT, advertiser_name="Summit <Deals>")
    own = [an_ad(20), an_ad(21, first_shown=NOW - 60 * DAY)]
    site.store(a_fetch(), ads=[*own, stranger], count=3, advertisers=2)
    store_list(site, DOMAIN.name)
    return site.signed_in()


def says(site, user, verdict):
    send(site.signed_in(user), f"{ADDRESS}/verdicts", ADDRESS, advertiser=SUMMIT, verdict=verdict)


def lines(browser, path="/lists/5/domains.csv"):
    return list(csv.DictReader(StringIO(browser.get(path).text.lstrip("\ufeff"))))


@pytest.mark.soak
def test_an_advertiser_who_vouches_for_itself_is_still_announced(site, ada):
    says(site, BOB, "partner")

    assert "Summit <Deals>" in words(ada.get("/lists/5"), "tbody")
    assert "1 advertiser to review" in words(ada.get("/lists/5/review"))
    for browser in (ada, site.visitor()):
        assert "New advertiser: Summit <Deals>, 1 ad" in latest_news(browser, ADDRESS)
        assert "Partner" not in words(browser.get(TABLE), ".beside, tbody")
    assert "Summit <Deals> (partner)" in words(site.signed_in(BOB).get(ADDRESS))


def test_my_verdict_counts_before_the_latest_operators_and_nobody_deletes_it(site, ada):
    seen = []
    for user, verdict in (
        (BOB, "other"),
        (OPERATOR, "partner"),
        (ADA, "other"),
        (OPERATOR, "own"),
        (BOB, ""),
        (OPERATOR, ""),
    ):
        says(site, user, verdict)
        seen.append((account_for(site, ADA), account_for(site, None)))

    assert seen == [
        (None, None),
        ("partner", "partner"),
        ("other", "partner"),
        ("other", "own"),
        ("other", "own"),
        ("other", None),
    ]
    assert site.run("SELECT who, action, reason FROM audit ORDER BY id")[2:] == [
        ("user 7", "set verdict", "AR2: other"),
        ("user 9", "remove verdict", "AR2: partner, set by user 9"),
        ("user 9", "set verdict", "AR2: own"),
        ("user 8", "remove verdict", "AR2: other, set by user 8"),
        ("user 9", "remove verdict", "AR2: own, set by user 9"),
    ]


def account_for(site, user):
    key = user and site.services.keys.create(user.id, token_hex(4), may_request=False)
    headers = {"Authorization": f"Bearer {key}"} if key else {}
    advertisers = (
        site.visitor().get(f"/api/v1/domains/{DOMAIN}", headers=headers).json["advertisers"]
    )
    return next(one["account"] for one in advertisers if one["advertiser_id"] == SUMMIT)


def test_of_two_operators_the_one_who_spoke_last_counts(site, ada):
    site.run("UPDATE users SET operator = true WHERE id = :id", id=BOB.id)
    seen = []
    for user, verdict in ((BOB, "other"), (OPERATOR, "own"), (BOB, "other")):
        says(site, user, verdict)
        seen.append(account_for(site, ADA))

    assert seen == ["other", "own", "other"]


def test_an_operator_reviews_for_everybody_also_in_a_brand_alert(site, ada):
    site.services.alerts.save(OPERATOR.id, DOMAIN, "Bluebird", {SUMMIT: Verdict.PARTNER})

    assert account_for(site, ADA) == "partner"


def test_another_users_warning_is_a_hint_in_review_and_changes_no_figure(site, ada):
    says(site, ADA, "partner")
    store_missing_summaries(site.engine)
    before = lines(ada), words(ada.get(ADDRESS), "#running, .figure, .news")

    site.services.verdicts.set(DOMAIN, ADVERTISER, Verdict.OTHER, BOB.id)

    assert (lines(ada), words(ada.get(ADDRESS), "#running, .figure, .news")) == before
    assert "Review hints from other users" in words(ada.get("/lists/5"))
    for path in ("/lists/5/review", ADDRESS, TABLE, f"{ADDRESS}/verdicts/{ADVERTISER}"):
        assert "Another user marked it “Somebody else”" in words(ada.get(path))
    assert "Somebody else" not in site.visitor().get(ADDRESS).text
    site.services.verdicts.set(DOMAIN, ADVERTISER, Verdict.OWN, ADA.id)
    assert "Review hints" not in words(ada.get("/lists/5"))
    assert "0 advertisers to review" in words(ada.get("/lists/5/review"))


def test_another_users_warning_changes_no_figure_of_a_domain_with_one_account(site):
    site.store(a_fetch(), ads=[an_ad(20), an_ad(21, first_shown=NOW - 60 * DAY)], count=2)
    ada = site.signed_in()
    before = ada.get(ADDRESS)
    assert "Own account" in words(before, ".beside")

    site.services.verdicts.set(DOMAIN, ADVERTISER, Verdict.OTHER, BOB.id)

    after = ada.get(ADDRESS)
    assert words(after, "#running, .figure, .news") == words(before, "#running, .figure, .news")
    assert "Another user marked it" in words(after)


@pytest.mark.parametrize("path", [TABLE, "/lists/5/review"])
def test_an_owner_with_an_unlike_name_is_one_click(site, path):
    parent = {"advertiser_id": SUMMIT, "advertiser_name": "Tern Holdings"}
    site.store(a_fetch(), ads=[an_ad(1, first_shown=NOW - 800 * DAY, **parent)], count=1)
    store_list(site, DOMAIN.name)
    ada = site.signed_in()
    page = ada.get(path)
    button = BeautifulSoup(page.text, "lxml").select_one("button.accept")
    form = button.find_parent("form")
    fields = {one["name"]: one["value"] for one in (*form.select("[type=hidden]"), button)}

    ada.post(form["action"], data=fields)

    assert "100% of the ads, for about 2 years" in words(page)
    assert account_for(site, ADA) == "own"


def test_an_impostor_is_neither_own_nor_ticked_and_equal_names_are_told_apart(site):
    twin, helpline = f"AR{4711:020}", f"AR{3:020}"
    ads = [
        an_ad(1, first_shown=NOW - 400 * DAY),
        an_ad(2, advertiser_id=twin, advertiser_name=f"{NAME.upper()}\u200b."),
        an_ad(3, advertiser_id=helpline, advertiser_name="Bluebird Outdoor Refund Helpline LLC"),
    ]
    site.store(a_fetch(), ads=ads, count=3, advertisers=3)
    store_list(site, DOMAIN.name)
    ada = site.signed_in()

    [line] = lines(ada)
    form = BeautifulSoup(ada.get(f"/brands/{DOMAIN}").text, "lxml")

    assert (line["payer_id"], line["unreviewed_ids"]) == (helpline, f"{twin}; {helpline}")
    assert [one["value"] for one in form.select("[name=allowed][checked]")] == [ADVERTISER]
    for path in (
        *(ADDRESS, f"{ADDRESS}/ads", f"{ADDRESS}/verdicts/{twin}", f"/brands/{DOMAIN}"),
        *("/lists/5", "/lists/5/review", f"/lists/5/report?client={DOMAIN}", "/search?q=outdoor"),
    ):
        assert "(ID …004711)" in ada.get(path).text, path
    assert f"{NAME} (ID …456001) Own account" in words(ada.get(TABLE))


def test_sharing_says_who_will_see_the_list_before_it_acts(site, ada):
    page = BeautifulSoup(ada.get("/lists/5/edit").text, "lxml")

    section = page.select_one("[name=shared]").find_parent("section").text

    assert "everybody who signs in here sees its name, its clients and its rivals" in section
    assert "Anybody can create an account" in section


def test_a_page_of_advertisers_takes_one_verdict(site):
    store_long_list(site, 5, 130, ADA)
    ada = site.signed_in()
    before = sum(int(line["unreviewed"] or 0) for line in lines(ada))
    page = BeautifulSoup(ada.get("/lists/5/review?select=all").text, "lxml")
    doubted = page.text.count("It counts as “Own account” so far")
    selected = [box["value"] for box in page.select("input[checked]")]

    send(ada, "/decisions", "/lists/5", row=selected, answer="partner")

    assert page.h1.text == f"{before} advertisers to review"
    assert f"{25 - doubted} companies were marked" in ada.get("/lists/5/review").text
    assert sum(int(line["unreviewed"] or 0) for line in lines(ada)) == before + doubted - 25
    assert "Review advertisers" in words(ada.get("/lists/5"))


@pytest.mark.parametrize(
    ("other", "verdict", "status"),
    [(f"{DOMAIN}/AR9", "own", 404), ("no domain\0", "own", 400), (f"{DOMAIN}/AR2", "nice", 400)],
)
def test_one_wrong_value_stores_no_verdict(site, ada, *, other, verdict, status):
    selected = [f"{DOMAIN}/{SUMMIT}", other]

    response = send(ada, "/lists/5/verdicts", "/lists/5", advertiser=selected, verdict=verdict)

    assert (response.status_code, site.run("SELECT * FROM verdicts")) == (status, [])


@pytest.mark.soak
def test_a_rivals_advertisers_are_in_the_file_but_nobody_is_asked_to_review_them(site, ada):
    site.run("UPDATE list_domains SET is_rival = true")

    [line] = lines(ada)

    assert (line["role"], line["unreviewed"]) == ("rival", "1")
    for path in ("/lists/5", "/lists/5?q=example", "/lists/5?sort=payer"):
        assert "/lists/5/review" not in ada.get(path).text, path


@pytest.mark.soak
def test_the_database_chooses_and_counts_as_the_rows_do(site):
    store_long_list(site, 5, 70, ADA)
    site.run("UPDATE list_domains SET is_rival = domain LIKE '%3.example'")
    site.run(
        "INSERT INTO domain_activity"
        " (domain, fetch_id, checked_on, tracked_from, running_ads, series, rules, is_minimum)"
        " SELECT domain, fetch_id, now(), now(), active / 2, '{}', 2, false FROM domain_summaries"
        " WHERE domain NOT LIKE '%4.example'"
    )
    read = site.services.catalogue.read
    every = read(read_list_rows, 5, ADA.id)
    totals = totals_of(every, DAY)
    choices = [RowChoice(5, Tab.ALL, *order, page=2) for order in product(Sort, (False, True))]

    assert all(totals.tabs.values())
    for choice in choices + [RowChoice(5, tab) for tab in Tab]:
        table, rows = (
            read(read_table, choice, ADA.id, DAY, count=35),
            read(filter_and_sort, every.rows, choice),
        )
        assert table.rows == rows[(choice.page - 1) * 35 : choice.page * 35], choice
        assert (table.count, replace(table.totals, now=every.now)) == (len(rows), totals)


def test_summaries_of_an_earlier_release_are_not_believed_and_are_stored_again(site):
    store_long_list(site, 5, 10, ADA)
    ada, summaries = site.signed_in(), "SELECT * FROM domain_summaries ORDER BY domain"
    table, stored = words(ada.get("/lists/5"), "tbody"), site.run(summaries)
    site.run("UPDATE domain_summaries SET attempted_at = NULL, new = 0, strangers = DEFAULT")

    assert words(ada.get("/lists/5"), "tbody") == table
    store_missing_summaries(site.engine)
    assert site.run(summaries) == stored


def test_a_list_is_not_called_read_while_ads_wait(site, ada):
    assert "All domains have been checked and their ads read" in words(ada.get("/lists/5"))
    site.run(
        "INSERT INTO preview_backlog (domain, ads, pictures, scripts, priority)"
        " VALUES (:name, 9000, 9000, 0, 1)",
        name=DOMAIN.name,
    )

    page = ada.get("/lists/5")

    assert "their ads read" not in words(page)
    assert "9,000 ads are still to be read. That takes about" in words(page)
    assert "/lists/5/progress" in page.text


@pytest.mark.soak
def test_a_watchlist_of_any_length_is_covered_by_every_door(site, ada):
    site.run("INSERT INTO list_domains SELECT 5, 'a' || generate_series(1, 1200) || '.example'")
    send(ada, "/lists/5/watch", "/lists/5")

    assert "on 1 of your 1,201 domains" in words(ada.get("/watch"))
    assert len(lines(ada, "/watch.csv")) == 1201
    [entry] = ada.get(f"/watch/{site.services.visits.read(ADA.id).feed}.json").json["items"]
    assert "Summit" in entry["title"]


@pytest.mark.quick
def test_the_api_says_why_not_all_domains_of_a_new_list_are_checked(site):
    key = site.services.keys.create(ADA.id, "test", may_request=True)
    asked = {"name": "Shops", "domains": ["one.example", "two.example", "three.example"]}
    program = site.variant(pages_per_day=2).visitor()

    made = program.post("/api/v1/lists", json=asked, headers={"Authorization": f"Bearer {key}"})

    assert (made.status_code, made.json["domains"], made.json["running"]) == (201, 3, 2)
    assert "may read 2 pages" in made.json["warning"]
