"""The inbox, its count in the menu, and the row for deciding."""

from datetime import timedelta

import pytest
from bs4 import BeautifulSoup

from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.inbox.waiting import read_pending_decisions
from ppcfetch.lists.summary import SUMMARY_BATCH_SIZE, store_missing_summaries
from tests.support.followed import store_followed
from tests.support.long_lists import store_long_list
from tests.support.routes import store_list
from tests.support.site import ADA, ADDRESS, BOB, DOMAIN, NOW, a_fetch, an_ad, send
from tests.support.suspects import (
    BAKERY,
    LOOK_ALIKE,
    OUTLET,
    RESELLER,
    store_suspects,
)

pytestmark = pytest.mark.proof

DAY = timedelta(days=1)
AGENCY = {"advertiser_id": f"AR{5:020}", "advertiser_name": "Nine <Rivers>"}
OLDER_NEW_ADS = """
INSERT INTO events (domain, kind, fetch_id, known_at, day, advertiser_id, ads, creative_ids)
SELECT domain, 'new_ads', number, now() - interval '20 days', current_date - 40, advertiser_id, 1,
    '{}'
FROM domain_advertisers, generate_series(1, CAST(:count AS int)) number
WHERE domain = 'shop3x1.example'
"""
PAYER_ARRIVES = """
INSERT INTO events (domain, kind, fetch_id, known_at, day, advertiser_id, ads, creative_ids)
SELECT domain, 'advertiser_active', 1, now(), current_date - 40, advertiser_id, 1, '{}'
FROM domain_advertisers WHERE domain = 'shop3x1.example'
"""
MARK_PAYER = """
INSERT INTO verdicts (domain, advertiser_id, verdict, set_by)
SELECT domain, advertiser_id, 'other', :user FROM domain_advertisers
WHERE domain = 'shop3x1.example'
"""


def page_of(browser, path="/", **headers):
    response = browser.get(path, headers=headers)
    assert response.status_code == 200
    return BeautifulSoup(response.text, "lxml")


def words(element):
    return " ".join(element.text.split())


def names(page):
    return [words(one) for one in page.select("#decisions h3")]


def counts(page):
    return [words(page.find(id=f"{one}-count")).partition(" ")[0] for one in ("inbox", "brands")]


def press(browser, page, company, label):
    [button] = [one for one in page.select(f"[id='row-{company}'] button") if label in one.text]
    fields = (*button.find_parent("form").select("[type=hidden]"), button)
    return browser.post("/decisions", data={one["name"]: one["value"] for one in fields})


def store_clients(site):
    own = an_ad(1, first_shown=NOW - 800 * DAY)
    site.store(a_fetch(), ads=[own, an_ad(2, **AGENCY)], count=2)
    site.say(an_ad(2, **AGENCY), headline="Tents <b>cheap</b>")
    for number, name in enumerate(("tern.example", "other.example")):
        check = a_fetch(id=50 + number, domain=DomainName(name))
        site.store(check, ads=[an_ad(3, **AGENCY)], count=1)
    store_list(site, DOMAIN.name, "tern.example")


@pytest.mark.quick
def test_an_empty_inbox_offers_the_three_jobs_and_nothing_of_others(site):
    store_suspects(site)
    bob = site.signed_in(BOB)

    page = page_of(bob)

    jobs = ["Study rivals", "Guard a brand", "Look after clients"]
    assert [one.text for one in page.select("main h2")] == jobs
    assert [one.text for one in page.select(".names a")] == [str(DOMAIN)]
    assert counts(page) == ["", ""]
    assert "Stored here" in site.visitor().get("/").text
    assert bob.get("/brands?domain=WWW.Tern.example").location == "/brands/tern.example"
    assert bob.get("/brands?domain=10.0.0.1").status_code == 400


@pytest.mark.ci_cases("/watch?all=decisions")
@pytest.mark.parametrize("path", ["/?all=decisions", "/watch?all=decisions", f"/brands/{DOMAIN}"])
def test_each_company_has_one_row_and_the_worst_comes_first(site, path):
    store_suspects(site)

    page = page_of(site.signed_in(), path)

    assert names(page) == ["Summit Resale", "Harbour Peak", "Bluebird Bakery", "bluebird.example"]
    suggested = [words(one).split(": ")[1] for one in page.select(".accept")]
    assert suggested == ["Somebody else", "Somebody else", "Unrelated"]
    assert LOOK_ALIKE in words(page.find(id=f"row-{OUTLET}"))
    assert "Bluebird tents, half price" in words(page.select_one(f"#row-{RESELLER} .face"))
    assert counts(page) == ["4", "4"]


@pytest.mark.soak
def test_a_look_alike_and_its_advertiser_take_one_answer_which_can_be_undone(site):
    store_suspects(site)
    ada = site.signed_in()
    page = page_of(ada)

    assert press(ada, page, OUTLET, "Suggested").location == "/"

    marked = page_of(ada, f"/brands/{DOMAIN}?review=other")
    assert (names(marked), counts(marked)) == (["Harbour Peak"], ["3", "3"])
    assert "1 company was marked “Somebody else”" in words(marked)
    press(ada, page, OUTLET, "Undo")
    assert names(page_of(ada)) == names(page)


@pytest.mark.parametrize("marked", [LOOK_ALIKE, OUTLET])
def test_marking_either_of_them_as_somebody_else_marks_both(site, marked):
    store_suspects(site)
    ada = site.signed_in()

    send(ada, f"/brands/{DOMAIN}/reviews", "/", finding=marked, review="other")

    found = ada.get(f"/api/v1/brands/{DOMAIN}/findings?review=other", headers=key_of(site)).json
    assert {one["name"] for one in found["findings"]} == {LOOK_ALIKE, "Harbour Peak"}


def key_of(site):
    key = site.services.keys.create(ADA.id, "test", may_request=False)
    return {"Authorization": f"Bearer {key}"}


@pytest.mark.soak
def test_an_ad_to_a_cleared_domain_clears_nobody(site):
    store_suspects(site)
    ada = site.signed_in()

    send(ada, f"/brands/{DOMAIN}/reviews", "/", finding=LOOK_ALIKE, review="unrelated")

    assert "Harbour Peak" in names(page_of(ada))


@pytest.mark.ci_cases("/lists/5/review")
@pytest.mark.parametrize("path", ["/", "/lists/5/review"])
def test_an_agency_has_one_row_for_all_clients_with_its_ad_and_other_domains(site, path):
    store_clients(site)
    ada = site.signed_in()
    page = page_of(ada, path)
    [row] = page.select("#decisions > li")

    press(ada, page, AGENCY["advertiser_id"], "Partner")

    for part in (f"to {DOMAIN}", "to tern.example", "Also pays for other.example", "Nine <Rivers>"):
        assert part in words(row)
    assert "Unrelated" not in row.text
    said = site.run("SELECT domain, verdict FROM verdicts ORDER BY 1")
    assert said == [(DOMAIN.name, "partner"), ("tern.example", "partner")]
    assert names(page_of(ada, path)) == []


def test_the_inbox_counts_whom_the_review_of_a_list_counts(site):
    store_long_list(site, 5, 70, ADA)
    counted = [site.services.catalogue.read(read_pending_decisions, ADA.id).count]
    site.run("DELETE FROM domain_summaries")
    counted.append(site.services.catalogue.read(read_pending_decisions, ADA.id).count)
    store_missing_summaries(site.engine)

    heading = page_of(site.signed_in(), "/lists/5/review").h1.text

    assert [f"{count} advertisers to review" for count in counted] == [heading] * 2


def test_the_menu_counts_once_a_minute_and_after_each_form(site):
    store_suspects(site)
    ada = site.signed_in()
    assert counts(page_of(ada, "/account")) == ["4", "4"]
    site.run("DELETE FROM brand_findings WHERE target = :target", target=RESELLER)

    assert counts(page_of(ada, "/lists")) == ["4", "4"]
    assert ada.get_cookie("waiting").max_age == 60
    send(ada, "/messages/time-zone", "/messages", zone="UTC")
    assert counts(page_of(ada, "/lists")) == ["3", "3"]
    ada.set_cookie("waiting", "<b>.9")
    assert counts(page_of(ada, "/lists")) == ["3", "3"]


def test_a_page_that_updates_itself_keeps_the_counts_after_the_minute(site):
    store_suspects(site)
    update = site.signed_in().get(f"/brands/{DOMAIN}", headers={"HX-Request": "true"})

    assert counts(BeautifulSoup(update.text, "html.parser")) == ["4", "4"]


@pytest.mark.parametrize(
    ("only", "status"),
    [
        (f"nice finding/{DOMAIN}/{BAKERY}", 400),
        (f"unrelated payer/{DOMAIN}/{RESELLER}", 400),
        (f"own finding/{DOMAIN}", 400),
        (f"own guess/{DOMAIN}/{BAKERY}", 400),
        ("own payer/no domain\0/AR1", 400),
        (f"own payer/{DOMAIN}/{BAKERY}", 404),
        (f"own finding/tern.example/{BAKERY}", 404),
    ],
)
def test_a_wrong_answer_stores_nothing(site, only, status):
    store_suspects(site)

    response = send(site.signed_in(), "/decisions", "/", only=only)

    assert (response.status_code, site.run("SELECT FROM verdicts")) == (status, [])


def test_an_open_inbox_that_fills_is_no_visit(site):
    store_suspects(site)

    page = page_of(site.signed_in(), **{"HX-Request": "true"})

    assert (len(names(page)), site.run("SELECT FROM visits")) == (2, [])


@pytest.mark.soak
def test_what_is_not_working_comes_with_what_to_do(site):
    failed = a_fetch(CheckState.FAILED, id=42, error="the archive answered 500")
    site.store(failed, a_fetch(finished_at=NOW - 3 * DAY), ads=[an_ad(60)], count=1)
    ada = site.signed_in()
    send(ada, f"{ADDRESS}/watch", ADDRESS)
    send(ada, "/messages", "/", channel="webhook", webhook="https://chat.example/hook")
    site.run("UPDATE subscriptions SET problem = 'the receiver answered 404', next_at = NULL")

    page = page_of(ada)

    undelivered, unchecked = map(words, page.select(".troubles li"))
    assert "answered 404 It is paused until you resume it. Check the receiver" in undelivered
    assert f"{DOMAIN} could not be checked completely" in unchecked
    assert "Check again" in unchecked
    assert "2 things are not working" in words(page)


def test_one_step_subscribes_weekly(site):
    site.store(a_fetch(), ads=[an_ad(1)], count=1)
    ada = site.variant(sends_mail=True).signed_in()
    send(ada, f"{ADDRESS}/watch", ADDRESS)
    form = page_of(ada).find("button", string="Subscribe").find_parent("form")

    sent = ada.post(form["action"], data={one["name"]: one["value"] for one in form("input")})

    assert "sent to you every Monday at 8:00" in words(page_of(ada, sent.location))


def test_a_refreshed_list_has_news_and_another_only_reviews(site):
    site.store(a_fetch(new=1), a_fetch(id=40, finished_at=NOW - 9 * DAY), new=[an_ad(1)], count=1)
    store_list(site, DOMAIN.name)
    ada = site.signed_in()
    assert page_of(ada).select(".inbox-events li, .routine") == []

    site.run("UPDATE lists SET refresh_every = interval '1 day'")

    [row] = page_of(ada).select(".inbox-events li")
    assert DOMAIN.name in row.text


def stay_away(site, days=31, older=5_001):
    store_followed(site, 3, ADA)
    site.run(OLDER_NEW_ADS, count=older)
    site.services.visits.mark_read(ADA.id, 0)
    site.run("UPDATE visits SET before = now() - :days * interval '1 day'", days=days)
    return site.signed_in()


@pytest.mark.ci_cases("31-5001-True")
@pytest.mark.parametrize(
    ("days", "older", "is_bounded"), [(31, 5_001, True), (31, 5_000, False), (29, 5_001, False)]
)
def test_many_new_ads_of_a_long_absence_are_counted_on_request(site, days, older, is_bounded):
    ada = stay_away(site, days, older)
    site.run(MARK_PAYER, user=BOB.id)

    page = page_of(ada)

    assert bool(page.find(id="uncounted")) == is_bounded
    if is_bounded:
        assert "1 new ad on 1 of your 3 domains" in words(page.find(id="new-ads"))
        page = page_of(ada, page.select_one("#uncounted a")["href"])
    assert f"{older + 1:,} new ads on" in words(page.find(id="new-ads"))
    assert words(page.select_one("#new button")) == "Mark as read"


@pytest.mark.soak
@pytest.mark.parametrize(
    ("planted", "row"), [(MARK_PAYER, "has 5,001 new ads"), (PAYER_ARRIVES, "5,002 new ads on")]
)
def test_older_new_ads_of_somebody_else_or_a_new_advertiser_always_count(site, planted, row):
    ada = stay_away(site)
    site.run(planted, user=ADA.id)

    page = page_of(ada)

    assert not page.find(id="uncounted")
    assert row in words(page.main)


@pytest.mark.soak
def test_a_list_without_older_new_ads_leaves_nothing_out(site):
    ada = stay_away(site)
    store_list(site, "shop3x2.example")

    assert page_of(ada).find(id="uncounted")
    assert not page_of(ada, "/?list=5").find(id="uncounted")


def test_every_partly_read_client_has_its_strangers_to_decide(site):
    site.run(
        """
        WITH named AS (
            SELECT concat('shop', n, '.example') AS domain, 'AR' || lpad(n || '', 20, '0') AS payer
            FROM generate_series(0, :most) n
        ), stored AS (
            INSERT INTO domains (domain, ads, attempted_at, partly_read_at)
            SELECT domain, 1, now(), now() FROM named
        ), payers AS (
            INSERT INTO advertisers (advertiser_id) SELECT payer FROM named
        ), paid AS (
            INSERT INTO domain_advertisers (domain, advertiser_id, ads, first_shown, last_shown)
            SELECT domain, payer, 1, now(), now() FROM named
        )
        INSERT INTO watches (user_id, domain) SELECT :user, domain FROM named
        """,
        most=SUMMARY_BATCH_SIZE,
        user=ADA.id,
    )

    assert (
        site.services.catalogue.read(read_pending_decisions, ADA.id).count == SUMMARY_BATCH_SIZE + 1
    )
