"""Lists of domains on the site: pasting them, reading their table, and who may do what."""

import csv
import json
from io import BytesIO, StringIO

import pytest
from bs4 import BeautifulSoup
from flask.testing import FlaskClient
from werkzeug.test import TestResponse

from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.domains.domain_name import DomainName
from tests.support.routes import ROUTES, store_list
from tests.support.site import (
    ADA,
    ADVERTISER,
    BOB,
    DOMAIN,
    NAME,
    Site,
    a_fetch,
    an_ad,
    send,
    token_in,
)

pytestmark = pytest.mark.proof

PASTED = f"""Shops of our clients
https://{DOMAIN}/sale, new.example; new.example
ada@mail.example
"""
STORED = {
    "active": (CheckState.DONE, 1),
    "others": (CheckState.DONE, 1),
    "quiet": (CheckState.DONE, 60),
    "none": (CheckState.DONE, None),
    "failed": (CheckState.FAILED, None),
    "running": (CheckState.ACTIVE, None),
}
"""Domains by name: how the last check ended, and how many days ago their only ad was shown."""


@pytest.fixture
def listed(site: Site) -> None:
    """Store Ada's list: a domain of each kind, and one that nobody has asked for."""
    for number, (name, (state, shown)) in enumerate(STORED.items(), 1):
        check = a_fetch(state, id=number, domain=DomainName(f"{name}.example"))
        ads = [] if shown is None else [an_ad(shown, creative_id=f"CR{number}")]
        site.store(check, ads=ads, count=len(ads))
    site.run(
        """
        INSERT INTO verdicts (domain, advertiser_id, verdict, set_by)
        VALUES ('others.example', :advertiser, 'other', :user)
        """,
        advertiser=ADVERTISER,
        user=ADA.id,
    )
    store_list(site, *(f"{name}.example" for name in (*STORED, "unread")))


def words(answer: TestResponse, part: str = "main") -> str:
    """Return the text of a page, or of a part of it."""
    found = BeautifulSoup(answer.text, "lxml").select_one(part)
    return found.get_text(" ", strip=True) if found else ""


def poll(browser, page):
    """Send the request with which an open page updates its progress bar."""
    return browser.get(BeautifulSoup(page.text, "lxml").select_one("#progress")["hx-get"])


def names(browser: FlaskClient, choice: str) -> list[str]:
    """Return the domains that a choice shows, without `.example`."""
    page = BeautifulSoup(browser.get(f"/lists/5?{choice}").text, "lxml")
    return [row.get_text().removesuffix(".example") for row in page.select("tbody th")]


@pytest.mark.quick
def test_pasted_domains_are_shown_first_and_then_checked_in_bulk(site: Site) -> None:
    site.store(a_fetch())
    ada = site.signed_in()

    seen = send(ada, "/lists/preview", "/lists/new", domains=PASTED, name="Clients")
    before = site.run("SELECT FROM lists")
    typed = BeautifulSoup(seen.text, "lxml").select("textarea")[0].get_text()
    form = {"csrf_token": token_in(seen.text), "name": "Clients", "domains": typed}
    created = ada.post("/lists", data=form)
    again = send(ada, "/lists", "/lists/new", name="Clients", domains=typed)

    for part in (
        "2 domains 1 will be checked. 1 was already checked in the last 24 hours.",
        "1 duplicate is left out",
        "2 entries are not domains",
        "3 That is an e-mail address, not a domain: did you mean mail.example?",
    ):
        assert part in words(seen)
    assert before == []
    assert "1 of 2 domains checked." in words(ada.get(created.location))
    assert (again.status_code, "already have a list named" in words(again)) == (422, True)
    jobs = site.run("SELECT subject, pool, requester FROM jobs")
    assert [tuple(job) for job in jobs] == [("new.example", "bulk", f"lists:{ADA.id}")]


@pytest.mark.soak
def test_a_file_larger_than_other_forms_can_be_uploaded(site: Site) -> None:
    ada = site.signed_in()
    table = "Firma;Website\r\n" + "".join(
        f"Händler {number};www.shop-{number}.example\r\n" for number in range(5000)
    )
    form = {"csrf_token": token_in(ada.get("/lists/new").text)}
    files = {"shops.csv": table.encode("cp1252"), "shops.xlsx": b"PK\x03\x04", "x.txt": b"nothing"}

    answers = {
        name: ada.post("/lists/preview", data={**form, "file": (BytesIO(content), name)})
        for name, content in files.items()
    }

    assert "5,000 domains 5,000 will be checked." in words(answers["shops.csv"])
    assert 'name="name" value="shops"' in answers["shops.csv"].text
    assert "Save the sheet as CSV first" in words(answers["shops.xlsx"])
    assert "begins with “nothing”" in words(answers["x.txt"])


@pytest.mark.usefixtures("listed")
def test_the_table_says_who_advertises_and_its_tabs_add_up(site: Site) -> None:
    ada = site.signed_in()

    page = ada.get("/lists/5")

    assert words(page, ".lead") == (
        "2 of 4 checked domains have running ads. Somebody else pays for ads to 1 of them."
    )
    assert words(page, ".tabs") == (
        "All 7 Running ads 2 Shown in the last 30 days 2"
        " Somebody else pays 1 Not reviewed 1 New ads 2"
        " Quiet 1 No ads 1 Failed 1 Not checked yet 2"
    )
    assert "5 of 7 domains checked" not in words(page)
    assert "4 of 7 domains checked." in words(page, ".fresh")
    shown = {tab: names(ada, f"show={tab}") for tab in ("active", "others", "failed", "unread")}
    assert shown == {
        "active": ["active", "others"],
        "others": ["others"],
        "failed": ["failed"],
        "unread": ["running", "unread"],
    }
    site.run("UPDATE domains SET checked_at = checked_at - interval '9 days'")
    outdated = words(ada.get("/lists/5"), ".lead")
    assert "2 of 4 checked domains had running ads when they were last checked." in outdated


@pytest.mark.soak
@pytest.mark.usefixtures("listed")
def test_rows_can_be_sorted_and_filtered_by_links(site: Site) -> None:
    site.run(
        """
        INSERT INTO ad_content (domain, advertiser_id, creative_id, countries)
        VALUES ('quiet.example', :advertiser, 'CR3', '{DE}')
        """,
        advertiser=ADVERTISER,
    )
    ada = site.signed_in()

    assert names(ada, "sort=domain")[:2] == ["active", "failed"]
    assert names(ada, "sort=domain&reverse=1")[:2] == ["unread", "running"]
    assert names(ada, "sort=verdict")[:3] == ["others", "active", "quiet"]
    assert names(ada, "q=UNR") == ["unread"]
    assert names(ada, "q=germany") == ["quiet"]
    assert len(names(ada, "q=bluebird")) == 3
    assert "No domain matches" in words(ada.get("/lists/5?q=nothing"))


@pytest.mark.usefixtures("listed")
def test_the_chosen_rows_can_be_downloaded(site: Site) -> None:
    site.run("UPDATE advertisers SET name = '=1+1;=2'")
    ada = site.signed_in()

    table = ada.get("/lists/5/domains.csv?show=active")
    lines = ada.get("/lists/5/domains.jsonl").text.splitlines()

    rows = list(csv.DictReader(StringIO(table.data.decode("utf-8-sig"))))
    assert [(row["domain"], row["whose_account"]) for row in rows] == [
        ("active.example", "unknown"),
        ("others.example", "other"),
    ]
    assert {row["payer"] for row in rows} == {"'=1+1;'=2"}
    assert "filename=Shops.csv" in table.headers["Content-Disposition"]
    unread = next(one for one in map(json.loads, lines) if one["domain"] == "unread.example")
    assert (len(lines), unread["active"], unread["state"]) == (7, None, "unread")


@pytest.mark.usefixtures("listed")
def test_nobody_finds_out_whether_somebody_else_has_a_list(site: Site) -> None:
    bob = site.signed_in(BOB)
    token = token_in(bob.get("/lists/new").text)
    about_one = [route for route in ROUTES.values() if route.address.startswith("/lists/5")]

    def answers(number: int) -> list[int]:
        addresses = [route.address.replace("5", str(number), 1) for route in about_one]
        return [
            bob.get(address).status_code
            if route.changes is None
            else bob.post(address, data={"csrf_token": token, **route.fields}).status_code
            for route, address in zip(about_one, addresses, strict=True)
        ]

    private, none = answers(5), answers(6)
    send(site.signed_in(), "/lists/5/change", "/lists/5", shared="yes")
    shared = bob.get("/lists/5")

    assert private == none == [404] * len(about_one)
    assert "Shops" in words(bob.get("/lists"))
    assert "Watch all" in words(shared)
    assert "Edit list" not in words(shared)
    assert len(site.run("SELECT FROM list_domains")) == 7


@pytest.mark.usefixtures("listed")
def test_the_owner_tries_failed_domains_again_and_cancels_the_rest(site: Site) -> None:
    ada = site.signed_in()
    send(ada, "/lists/5/check", "/lists/5", what="failed")
    retried = [job.subject for job in site.run("SELECT subject FROM jobs")]
    send(ada, "/lists/5/check", "/lists/5")
    asked = [job.subject for job in site.run("SELECT subject FROM jobs ORDER BY id")]

    cancelled = ada.get(send(ada, "/lists/5/cancel", "/lists/5").location)

    assert (retried, asked) == (["failed.example"], ["failed.example", "unread.example"])
    assert "2 checks were cancelled." in words(cancelled)
    assert "Failed 1 Not checked yet 2" in words(cancelled, ".tabs")  # No retry has succeeded.


@pytest.mark.soak
@pytest.mark.usefixtures("listed")
def test_an_open_page_learns_what_has_been_read(site: Site) -> None:
    ada = site.signed_in()
    update = str(BeautifulSoup(ada.get("/lists/5").text, "lxml").select("#progress")[0]["hx-get"])

    unchanged = ada.get(update)
    site.store(a_fetch(id=6, domain=DomainName("running.example")), count=3)
    ended = ada.get(update)
    empty = ada.get("/lists/5/progress?shown=0")

    assert unchanged.status_code == 204
    assert ended.headers["HX-Retarget"] == "#main"
    assert words(ended, ".tabs") == words(ada.get("/lists/5"), ".tabs")
    assert "more-found" not in ended.text
    assert "hx-get" not in ended.text
    assert (empty.headers["HX-Retarget"], NAME in words(empty)) == ("#main", True)


@pytest.mark.usefixtures("listed")
def test_a_list_says_that_its_checks_are_paused_also_on_an_open_page(site):
    ada = site.signed_in()
    send(ada, "/lists/5/watch", "/lists/5")
    before = ada.get("/lists/5")
    site.run("INSERT INTO pauses (pool, paused_by) VALUES ('interactive', 'olga')")
    assert poll(ada, before).status_code == 204

    site.run("UPDATE pauses SET pool = 'bulk'")
    updated = poll(ada, before)
    for page in (updated, ada.get("/lists/5")):
        assert words(page, "#progress").startswith(
            "Checks are paused. 1 check waits until the pause ends. You may close this page."
        )
        assert words(page, "#next-check") == "Automatic checks are paused."
        assert poll(ada, page).status_code == 204

    site.run("UPDATE pauses SET ends_at = now()")
    resumed = poll(ada, updated)
    assert "paused" not in words(resumed)
    assert words(resumed, "#next-check") == words(before, "#next-check")


@pytest.mark.soak
@pytest.mark.usefixtures("listed")
def test_rows_stay_until_the_last_check_ends_even_without_a_result_and_keep_their_filter(site):
    ada = site.signed_in()
    send(ada, "/lists/5/check", "/lists/5")
    page = ada.get("/lists/5?q=running&_anchor=x&list_id=6")
    site.store(a_fetch(id=6, domain=DomainName("running.example")), count=3)
    midway, reloaded = poll(ada, page), ada.get("/lists/5?q=running")
    send(ada, "/lists/5/cancel", "/lists/5")

    assert "Show 1 more" in words(midway, "#progress")
    assert "HX-Retarget" not in midway.headers
    for ended in (poll(ada, midway), poll(ada, reloaded)):
        assert ended.headers["HX-Retarget"] == "#main"
        assert words(ended, "tbody th") == "running.example"


def test_who_pays_is_the_largest_advertiser_and_somebody_else_is_named_beside_it(site):
    reseller = an_ad(20, advertiser_id="AR9", advertiser_name="Summit")
    site.store(a_fetch(), ads=[an_ad(21), an_ad(22), an_ad(90), reseller], count=4)
    store_list(site, str(DOMAIN))
    ada = site.signed_in()
    send(ada, f"/domains/{DOMAIN}/verdicts", "/account", advertiser="AR9", verdict="other")

    page = ada.get("/lists/5")

    assert words(page, ".payer") == f"{NAME} +\N{NO-BREAK SPACE}1"
    assert (
        " ".join(words(page, ".payer + td").split()) == "Own account Somebody else: Summit , 1 ad"
    )
