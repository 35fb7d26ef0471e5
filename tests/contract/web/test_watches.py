"""The watchlist: what is unread, and the buttons that change the list."""

import csv
from dataclasses import replace
from datetime import timedelta

import pytest

from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.engine import make_engine
from ppcfetch.watches.visits import Visits
from tests.support.past import ago
from tests.support.site import ADA, ADDRESS, BOB, DOMAIN, NOW, Site, a_fetch, an_ad, send
from tests.support.wordings import judge_now

pytestmark = pytest.mark.proof

OTHER = "xn--bcher-kva.example"
DAY = timedelta(days=1)


@pytest.fixture(autouse=True)
def _stored(site: Site) -> None:
    """Store a domain that was checked nine days ago and an hour ago."""
    before = a_fetch(id=40, asked_at=NOW - 9 * DAY, finished_at=NOW - 9 * DAY)
    new = [an_ad(1), an_ad(2, first_shown=NOW - 3 * DAY)]
    site.store(a_fetch(new=2), before, ads=[an_ad(60)], new=new, count=3)
    site.say(an_ad(1), headline="Tents <b>that</b> stand")
    judge_now(site.engine)
    site.run("UPDATE events SET known_at = finished_at FROM fetches WHERE fetches.id = fetch_id")


def watched(site: Site, *domains: str) -> None:
    site.run("DELETE FROM watches")
    for domain in domains:
        site.run("INSERT INTO watches (user_id, domain) VALUES (7, :domain)", domain=domain)


def test_domains_are_watched_on_their_page_and_removed_from_the_list(site: Site) -> None:
    browser, bob = site.signed_in(), site.signed_in(BOB)
    assert 'id="watch">Watch as a rival<' in browser.get(ADDRESS).text

    added = [send(browser, f"/domains/{domain}/watch", ADDRESS) for domain in (DOMAIN, OTHER)]
    page = browser.get("/watch").text
    assert [answer.headers["Location"] for answer in added] == [ADDRESS, f"/domains/{OTHER}"]
    assert '<button id="watch">Unwatch<' in browser.get(ADDRESS).text
    for part in (f'href="{ADDRESS}"', "Not checked since then:", "bücher.example"):
        assert part in page
    assert ">Unwatch<" not in bob.get(ADDRESS).text
    assert "bücher" not in bob.get("/watch").text

    for path, following, back in (
        (ADDRESS, "https://evil.example/", ADDRESS),
        (f"/domains/{OTHER}", "/watch", "/watch"),
    ):
        removed = send(browser, f"{path}/unwatch", "/watch", next=following)
        assert removed.headers["Location"] == back
    assert site.run("SELECT FROM watches") == []


@pytest.mark.soak
def test_the_page_of_a_domain_names_the_list_with_which_it_is_watched(site: Site) -> None:
    site.run("INSERT INTO lists (id, user_id, name) VALUES (1, 7, 'Clients')")
    site.run("INSERT INTO list_domains (list_id, domain) VALUES (1, :name)", name=DOMAIN.name)
    site.run("INSERT INTO list_watches (user_id, list_id) VALUES (7, 1)")

    page = site.signed_in().get(ADDRESS).text

    assert '<a class="btn" href="/lists/1">Watched via “Clients”</a>' in page
    assert 'id="watch"' not in page
    assert "Clients" not in site.signed_in(BOB).get(ADDRESS).text


@pytest.mark.soak
def test_a_browser_that_looks_ahead_is_no_visit(site: Site) -> None:
    watched(site, DOMAIN.name)
    browser = site.signed_in()

    page = browser.get("/watch", headers={"Sec-Purpose": "prefetch;prerender"}).text
    browser.head("/watch")

    for part in ("2 new ads on the domain you follow", "first seen using", "Tents &lt;b&gt;that"):
        assert part in page
    assert site.run("SELECT FROM visits") == []


@pytest.mark.soak
def test_the_list_can_be_read_while_the_database_refuses_writes(site: Site) -> None:
    watched(site, DOMAIN.name)
    url = site.engine.url.render_as_string(hide_password=False)
    reader = make_engine(url, application="test", pool_size=1, read_only=True)
    visits = Visits(reader, reader)
    browser = site.variant(replace(site.services, visits=visits)).signed_in()

    page = browser.get("/watch")
    reader.dispose()

    assert (page.status_code, "2 new ads on the domain you follow" in page.text) == (200, True)
    assert site.run("SELECT FROM visits") == []


@pytest.mark.soak
def test_domains_without_news_share_a_line_with_the_reason(site: Site) -> None:
    hour_ago, days_ago = NOW - timedelta(hours=1), NOW - 20 * DAY
    stored = {
        "first.example": [a_fetch(id=42)],
        "same.example": [a_fetch(id=51, new=0), a_fetch(id=50, finished_at=days_ago)],
        "old.example": [a_fetch(id=60, finished_at=days_ago)],
        "failing.example": [
            a_fetch(CheckState.FAILED, id=71, finished_at=hour_ago),
            a_fetch(id=70, finished_at=days_ago),
        ],
    }
    for name, checks in stored.items():
        named = [replace(check, domain=DomainName(name)) for check in checks]
        site.store(*named, count=1, ads=[an_ad(60)])
    watched(site, *stored, "never.example")

    page = site.signed_in().get("/watch").text

    lines = (
        ("Not checked since then:", "old.example"),
        ("Not checked since then:", "never.example"),
        (">Not working<", "failing.example"),
    )
    for words, domain in lines:
        assert f'href="/domains/{domain}"' in page.partition(words)[2][:500], domain
    assert "first.example" in page.partition("when tracking began:")[2][:100]
    assert "nothing to read" in page
    assert "could not be checked completely" in page
    assert 'name="domains" value="failing.example never.example old.example"' in page


@pytest.mark.soak
def test_typed_domains_are_watched_and_checked(site: Site) -> None:
    browser = site.signed_in()

    refused = send(browser, "/watch", domains="new.example, 10.0.0.1")
    assert (refused.status_code, "is an IP address" in refused.text) == (400, True)
    assert site.run("SELECT FROM watches") == []
    send(browser, "/watch", domains=f"https://www.new.example/page {DOMAIN}")

    assert {row.domain for row in site.run("SELECT domain FROM watches")} == {
        "new.example",
        DOMAIN.name,
    }
    active = site.run("SELECT subject, pool FROM jobs WHERE state = 'queued'")
    assert active == [("new.example", "bulk")]
    assert "have been requested" in browser.get("/watch").text


def test_the_list_can_be_downloaded(site: Site) -> None:
    site.run("UPDATE ad_content SET headline = '=1+1'")
    site.run("UPDATE phrases SET text = '=1+1'")
    watched(site, DOMAIN.name, "never.example")

    file = site.signed_in().get(f"/watch.csv?since={ago(8).date()}")

    head, first, second = file.text.removeprefix("\ufeff").splitlines()
    assert head.startswith("domain,what_is_new,new,gone_quiet,active,checked_at")
    assert first.startswith(f"{DOMAIN},Bluebird Outdoor was first seen using “=1+1”,2,")
    assert second == "never.example,,,,,,,,,,false,,false,,,,"


@pytest.mark.ci_cases("every1-Checked about every 3 days. Next check in about")
@pytest.mark.parametrize(
    ("every", "words"),
    [
        (None, "Watched domains are not checked automatically."),
        (timedelta(hours=72), "Checked about every 3 days. Next check in about"),
    ],
)
def test_the_list_says_whether_it_is_checked_automatically(
    site: Site, every: timedelta | None, words: str
) -> None:
    watched(site, DOMAIN.name)

    assert words in site.variant(schedule_every=every).signed_in().get("/watch").text


def test_only_domains_can_be_watched(site: Site) -> None:
    answer = send(site.signed_in(), "/domains/10.0.0.1/watch", "/account")

    assert answer.status_code == 400
    assert 'id="watch"' not in site.visitor().get(ADDRESS).text


@pytest.mark.soak
def test_after_a_first_check_the_watchlist_counts_quiet_ads_as_the_page_does(site):
    site.store(a_fetch(), ads=[an_ad(days) for days in (1, 33, 34, 60)], count=4)
    browser = site.signed_in()
    send(browser, f"{ADDRESS}/watch", ADDRESS)

    [row] = csv.DictReader(browser.get("/watch.csv").text.splitlines())

    assert int(row["gone_quiet"]) == browser.get(f"/api/v1{ADDRESS}").json["gone_quiet"] == 2


@pytest.mark.soak
def test_the_inbox_says_that_a_check_is_requested_and_offers_to_hurry_it_once(site):
    ada = site.signed_in()
    send(ada, "/watch", "/", domains="tern.example")
    inbox = ada.get("/").text
    assert "Checked about once a day. A check has been requested." in inbox
    assert "Check 1 domain now" in inbox

    send(ada, "/watch/checks", "/", domains="tern.example")

    assert "Check 1 domain now" not in ada.get("/").text


def active_checks(site):
    return site.run("SELECT domain FROM fetches WHERE state = 'active'")


@pytest.mark.quick
def test_check_again_repeats_a_failed_check_of_a_fresh_domain(site):
    complete = a_fetch(id=40, finished_at=NOW - DAY / 4)
    site.store(a_fetch(CheckState.FAILED, id=50, error="no answer"), complete, ads=[an_ad(1)])
    watched(site, DOMAIN.name)
    ada = site.signed_in()
    assert "Check again" in ada.get("/").text

    send(ada, "/watch/checks", "/", domains=DOMAIN.name)

    assert active_checks(site) == [(DOMAIN.name,)]
    assert "1 check will run ahead" in ada.get("/").text


def test_the_inbox_promises_no_check_of_a_domain_that_has_just_been_checked(site):
    ada = site.signed_in()

    send(ada, "/watch/checks", "/", domains=DOMAIN.name)

    assert active_checks(site) == []
    assert "No check was started" in ada.get("/").text


@pytest.mark.soak
def test_pages_say_when_the_next_check_is(site):
    site.run("UPDATE domains SET checked_at = now()")
    site.run("INSERT INTO lists (id, user_id, name) VALUES (1, :ada, 'Shops')", ada=ADA.id)
    site.run("INSERT INTO list_domains (list_id, domain) VALUES (1, :name)", name=DOMAIN.name)
    ada, domain = site.signed_in(), f"/domains/{DOMAIN}"
    assert "Next check in" not in ada.get(domain).text
    assert "Not checked automatically." in ada.get("/lists/1").text

    site.run("INSERT INTO list_watches (user_id, list_id) VALUES (:ada, 1)", ada=ADA.id)
    never = site.variant(schedule_every=None).signed_in()
    for path in (domain, "/lists/1"):
        assert "Checked about once a day. Next check in about" in ada.get(path).text
        assert "Not checked automatically." in never.get(path).text

    site.run("UPDATE lists SET shared = true")
    assert "only when I ask" not in ada.get("/lists/1").text
    assert "Checked about once a day." in site.signed_in(BOB).get("/lists/1").text

    site.run("INSERT INTO facts VALUES ('stretch', :stretch)", stretch=f'{{"{ADA.id}": 3}}')
    for path in (domain, "/lists/1"):
        assert "checked only about every 3 days" in ada.get(path).text

    site.run(
        "INSERT INTO brand_alerts (user_id, domain, words, searches)"
        " VALUES (:ada, :name, '{Shop}', '{shop}')",
        ada=ADA.id,
        name=DOMAIN.name,
    )
    for path in (domain, f"/brands/{DOMAIN}"):
        assert "Checked about once a day. Next check in about" in ada.get(path).text
