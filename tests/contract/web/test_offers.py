"""A list with rivals shows what changed and their offers: on its page, as a file and in the API."""

import csv
from datetime import timedelta
from io import StringIO
from urllib.parse import urlencode

import pytest
from bs4 import BeautifulSoup

from ppcfetch.accounts.administration import change_user
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.days import archive_day, archive_today
from ppcfetch.events.activity import count_queued
from ppcfetch.formatting import day
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.news_kinds import Kind
from ppcfetch.reports.report import MAX_COMPARED
from tests.contract.pages_rig import ad, fetched
from tests.support.past import ago
from tests.support.routes import store_list
from tests.support.site import ADA, BOB, send
from tests.support.stored_events import store_event
from tests.support.stored_once import store_once
from tests.support.wordings import judge_now

pytestmark = pytest.mark.proof

CLIENT, RIVAL, GONE = "fir.example", "oak.example", "elm.example"
FORMULA = '=HYPERLINK("x") <b>Now $5</b>'
# The headline, and how many days ago it was first and last shown.
SHOWN = {
    CLIENT: [("Resole Any Pair for £65", 200, 0), (FORMULA, 200, 0), ("100% Wool", 200, 0)],
    RIVAL: [
        ("Wool Socks: 3 for £27", 90, 11),
        ("Wool Socks: 3 for £21", 10, 0),
        ("Boots From £119", 90, 0),
        ("Boots From £89", 5, 0),
        ("January Sale: 40% Off", 3, 0),
        ("January Sale: 40% Off", 2, 0),
        ("Cyber Week: 25% Off", 50, 20),
        ("Summer Sale: 10% Off", 150, 100),
        ("Wide Feet Welcome", 4, 0),
    ],
    GONE: [("Family Wellies From £35", 100, 2)],
}


def store_agency(site):
    """Store Ada's list 5, whose domains were checked and read, and of which one was taken down."""
    for place, (domain, shown) in enumerate(SHOWN.items()):
        payer = {"advertiser_id": f"AR{place:020}", "advertiser_name": f"{domain[:3]} Ltd"}
        ads = [
            ad(place * 100 + number, first_shown=ago(first), last_shown=ago(last), **payer)
            for number, (_headline, first, last) in enumerate(shown)
        ]
        fetched(site.engine, *ads, domain=domain)
        for one, (headline, _first, _last) in zip(ads, shown, strict=True):
            site.say(one, domain=domain, headline=headline)
    judge_now(site.engine)
    for _ in range(2):
        fetched(site.engine, domain=GONE)
    count_queued(site.engine, timedelta(minutes=1))
    store_list(site, *SHOWN)
    site.run("UPDATE list_domains SET is_rival = domain <> :client", client=CLIENT)


@pytest.fixture
def ada(site):
    store_once(site, store_agency)
    return site.signed_in()


def texts(browser, address, selector):
    return texts_in(browser.get(address), selector)


def texts_in(response, selector):
    """Return what some elements say. A report's form reads as the report that it makes."""
    page = BeautifulSoup(response.text, "lxml")
    for one in page.select(".sheet .editing"):
        one.extract()
    return [" ".join(one.text.split()) for one in page.select(selector)]


def rows_in(response):
    return list(csv.DictReader(StringIO(response.data.decode("utf-8-sig"))))


@pytest.mark.quick
def test_the_file_has_each_offer_once_with_its_state_and_values(ada):
    rows = rows_in(ada.get("/lists/5/offers.csv"))

    assert [(one["state"], one["headline"], one["old_value"], one["value"]) for one in rows] == [
        ("new", "January Sale: 40% Off", "", "40"),
        ("new", "Boots From £89", "", "89"),
        ("changed", "Wool Socks: 3 for £21", "27", "21"),
        ("running", "Boots From £119", "", "119"),
        ("running", f"'{FORMULA}", "", "5"),
        ("running", "Resole Any Pair for £65", "", "65"),
        ("ended", "Family Wellies From £35", "", "35"),
        ("ended", "Cyber Week: 25% Off", "", "25"),
    ]
    sale = rows[0]
    assert (sale["role"], sale["unit"], sale["ads"]) == ("rival", "%", "2")
    assert [(one["amount_role"], one["move"], one["found_in"]) for one in rows[:3]] == [
        ("discount", "new_offer", "headline"),
        ("price", "also_advertised", "headline"),
        ("price", "price_cut", "headline"),
    ]
    assert sale["first_shown"] == str(archive_day(ago(3)))


@pytest.mark.soak
def test_the_page_shows_the_domains_side_by_side_the_events_and_the_offers(ada):
    page = "/lists/5"

    assert texts(ada, page, ".timelines :is(h3, b)") == [
        *("fir Your client", "3"),
        *(f"oak {RIVAL}", "6"),
        *(f"elm {GONE}", "0"),
    ]
    assert texts(ada, page, ".move")[1].startswith(texts(ada, page, "#opening")[0].rstrip("."))
    assert texts(ada, page, ".move")[0].startswith(f"{GONE} had ads removed")
    assert sum(row.startswith("oak ") for row in texts(ada, page, ".move")) == 5
    assert "oak now advertises: “January Sale: 40% Off”" in texts(ada, page, ".move")
    assert texts(ada, page, ".offers del") == ["£27"]
    assert FORMULA in texts(ada, page, ".offers a")


@pytest.mark.soak
def test_an_earlier_period_knows_nothing_of_what_came_later(site, ada):
    key = site.services.keys.create(ADA.id, "test", may_request=False)
    period = {"from": archive_day(ago(120)), "to": archive_day(ago(60))}
    signed = {"Authorization": f"Bearer {key}"}

    found = site.visitor().get("/api/v1/lists/5/offers", query_string=period, headers=signed).json

    assert {one["headline"]: one["state"] for one in found["offers"] if one["role"] == "rival"} == {
        "Wool Socks: 3 for £27": "new",
        "Boots From £119": "new",
        "Family Wellies From £35": "new",
        "Summer Sale: 10% Off": "ended",
    }
    assert (found["first_day"], found["warning"]) == (str(period["from"]), None)


@pytest.mark.soak
def test_an_offer_is_not_called_new_until_the_older_ads_are_read_and_the_page_says_more_may_follow(
    site, ada
):
    payer = {"advertiser_id": f"AR{1:020}", "first_shown": ago(2), "last_shown": ago(0)}
    fetched(site.engine, ad(900, **payer), ad(901, **payer), domain="a.example")
    site.say(ad(900, **payer), domain="a.example", headline="Tents From £99")
    site.run("INSERT INTO list_domains VALUES (5, 'a.example')")
    judge_now(site.engine)

    assert "Tents From £99" in texts(ada, "/lists/5", ".offers .running a")
    assert "more may follow" in ada.get("/lists/5").text


@pytest.mark.soak
def test_an_open_page_learns_that_reading_has_ended(site, ada):
    def poll():
        page = BeautifulSoup(ada.get("/lists/5").text, "lxml")
        return page.select_one("#summary + [hx-get]")

    site.run("DELETE FROM event_queue")
    site.run("INSERT INTO preview_backlog VALUES (:domain, 1, 1, 0, 4)", domain=RIVAL)
    address = poll()["hx-get"]
    assert ada.get(address).status_code == 204

    site.run("DELETE FROM preview_backlog")

    assert ada.get(address).headers["HX-Retarget"] == "#main"
    assert texts(ada, address, ".move") == texts(ada, "/lists/5", ".move")
    assert poll() is None


def test_a_new_list_already_has_the_styles_of_the_overview_that_an_update_brings(site):
    def styles():
        page = BeautifulSoup(ada.get("/lists/5").text, "lxml")
        return [one["href"] for one in page.select("link[rel=stylesheet]")]

    store_list(site, CLIENT, RIVAL)
    site.run("UPDATE list_domains SET is_rival = domain <> :client", client=CLIENT)
    ada = site.signed_in()
    before = styles()
    fetched(site.engine, ad(1), domain=RIVAL)

    assert texts(ada, "/lists/5/progress?shown=0", ".timelines li")
    assert styles() == before


def test_a_wrong_period_is_explained(site, ada):
    today = archive_today()
    reversed_days = f"from={today}&to={today - timedelta(days=1)}"

    assert texts(ada, f"/lists/5?{reversed_days}", ".note") == ["The period ends before it begins."]
    for query in (reversed_days, "from=x", f"from={today - timedelta(days=366)}", "to=0001-01-01"):
        assert ada.get(f"/lists/5/offers.csv?{query}").status_code == 400, query
    assert site.signed_in(BOB).get("/lists/5/offers.csv").status_code == 404


def test_a_secret_address_works_until_it_is_replaced_or_its_owner_leaves(site, ada):
    def change(user, action):
        change_user(site.engine, EmailAddress(user.email), OperatorAction("root", action))

    def address(browser):
        page = send(browser, "/lists/5/offers/address", "/lists/5").location
        field = BeautifulSoup(browser.get(page).text, "lxml").select_one(
            "#address[open] [readonly]"
        )
        return field["value"][field["value"].index("/reports/") :]

    bob, load = site.signed_in(BOB), site.variant(signed_in_only=True).visitor().get
    send(ada, "/lists/5/change", "/account", shared="yes")
    assert "spreadsheet" not in bob.get("/lists/5").text
    assert send(bob, "/lists/5/offers/address", "/account").status_code == 409
    for user in (ADA, BOB):
        change(user, AuditAction.MAKE_COLLEAGUE)
    send(ada, "/lists/5/team", "/account", team="yes")
    old, new, bobs = address(ada), address(ada), address(bob)

    assert [load(one).status_code for one in (old, new, bobs)] == [404, 200, 200]
    assert rows_in(load(new)) == rows_in(ada.get("/lists/5/offers.csv"))
    change(BOB, AuditAction.REMOVE_COLLEAGUE)
    change(BOB, AuditAction.MAKE_COLLEAGUE)
    change(ADA, AuditAction.DISABLE_USER)
    assert [load(one).status_code for one in (new, bobs)] == [404, 404]


@pytest.mark.soak
def test_what_is_beyond_a_limit_is_counted_or_on_the_next_page(site, ada):
    payer = {"advertiser_id": f"AR{9:020}", "first_shown": ago(300), "last_shown": ago(0)}
    ads = [ad(900 + number, **payer) for number in range(193)]
    fetched(site.engine, *ads, domain="a.example")
    for number, one in enumerate(ads):
        site.say(one, domain="a.example", headline=f"Tent {number} for £{number + 9}")
    judge_now(site.engine)
    names = [f"z{number:03}.example" for number in range(MAX_COMPARED - 3)]
    site.run(
        "INSERT INTO list_domains (list_id, domain, is_rival)"
        " SELECT 5, unnest(CAST(:names AS text[])), true",
        names=["a.example", *names],
    )
    before = len(texts(ada, "/lists/5", ".inbox-events li"))
    for _ in range(21 - before):
        store_event(site.engine, RIVAL, Kind.ADS_BACK, ads=1)

    page = ada.get("/lists/5").text

    for said in (
        "Page 1 of 21",
        "191 more offers",
        "1 domain is left out",
    ):
        assert said in page
    assert texts(ada, "/lists/5?offers=all", "#more-offers") == ["1 more is in the CSV"]
    assert len(texts(ada, "/lists/5?changes=2", ".inbox-events li")) == 1
    assert "1 domain is left out" in rows_in(ada.get("/lists/5/offers.csv"))[-1]["warning"]


@pytest.mark.soak
def test_a_new_offer_is_called_so_and_ranks_above_a_new_wording(ada):
    labels = texts(ada, f"/domains/{RIVAL}/history", ".events li")
    send(ada, "/lists/5/watch", "/lists/5")
    inbox = texts(ada, f"/watch?since={archive_day(ago(4))}", ".inbox-events .move")

    offer = "oak now advertises: “January Sale: 40% Off”"
    assert any(offer in one for one in labels)
    assert inbox.index(offer) < inbox.index("oak has a new message: “Wide Feet Welcome”")


@pytest.mark.soak
def test_an_offer_runs_again_when_its_ad_is_resumed(site, ada):
    payer = {"advertiser_id": f"AR{1:020}", "advertiser_name": "oak Ltd"}
    site.run("UPDATE fetches SET finished_at = finished_at - interval '1 day'")
    fetched(site.engine, ad(107, first_shown=ago(150), last_shown=ago(0), **payer), domain=RIVAL)
    judge_now(site.engine)

    states = {one["headline"]: one["state"] for one in rows_in(ada.get("/lists/5/offers.csv"))}

    assert states["Summer Sale: 10% Off"] == "running"


def test_a_running_offer_has_its_latest_words(site, ada):
    for last in (24, 31):
        said = f"Resole Any Pair for £65 Until {last} Dec"
        site.run("UPDATE ad_content SET headline = :said WHERE headline LIKE 'Resole%'", said=said)
        judge_now(site.engine)

    assert [one for one in texts(ada, "/lists/5", ".offers a") if "Resole" in one] == [said]


@pytest.mark.ci_cases("1")
@pytest.mark.parametrize("days", [1, 8])
def test_a_period_that_ends_tomorrow_ends_on_the_last_day_that_there_is(ada, days):
    send(ada, "/messages/time-zone", "/messages", zone="America/Los_Angeles")
    today = archive_today()
    theirs = today + timedelta(days=1)
    period = {"from": theirs - timedelta(days=days - 1), "to": theirs}
    said = f"The period ends on {day(today)}, because later days have not begun."

    for page in ("/lists/5", "/lists/5/report"):
        assert said in texts(ada, f"{page}?{urlencode(period)}", ".note")
        assert said not in texts(ada, f"{page}?to={today}", ".note")
        assert said in texts(ada, f"{page}?from={today}&to=9999-12-31", ".note")
        too_late = f"{page}?from={theirs + timedelta(days=1)}&to=9999-12-31"
        assert "must begin by" in ada.get(too_late).text
    assert f'value="{theirs}" max="{theirs}"' in ada.get(f"/lists/5/report?to={theirs}").text
    made = send(ada, "/lists/5/report/links", "/account", client=CLIENT, **period)
    assert made.location.endswith(f"&to={today}")
    assert said in ada.get(made.location).text
