"""No single click loses sent links, drafts or a team's news. The page first says what would go."""

import pytest
from bs4 import BeautifulSoup

from tests.contract.web.test_competitor_report import FORM, link_of, store_month
from tests.contract.web.test_offers import CLIENT, GONE, RIVAL, texts_in
from tests.support.site import BOB, OPERATOR, send
from tests.support.stored_once import store_once

pytestmark = pytest.mark.proof

LINK = "1 secret link to a report stops working for good."
DRAFT = "1 draft of a report is lost."
CHOICES = "1 report form loses its title, and which rivals and rows were unticked."
TEAM = "2 other users no longer get the list’s checks and news."
TABLES = "lists list_domains list_watches reports report_choices report_drafts subscriptions"


@pytest.fixture
def ada(site):
    store_once(site, store_month)
    return site.signed_in()


@pytest.fixture
def bob(site, ada):
    """A colleague of Ada, whose list is open to the team and watched."""
    site.run("UPDATE users SET colleague = NOT operator")
    send(ada, "/lists/5/team", "/account", team="yes")
    send(ada, "/lists/5/watch", "/account")
    return site.signed_in(BOB)


def stored(site):
    return [site.run(f"SELECT * FROM {table}") for table in TABLES.split()]  # noqa: S608


def losses_of(site, browser, path, **fields):
    """Send a form, which must change nothing. Accept its losses, and return them."""
    before = stored(site)
    page = send(browser, path, "/account", **fields)
    assert (page.status_code, stored(site)) == (200, before)
    inputs = BeautifulSoup(page.text, "lxml").select("#accept-losses input")
    accepted = browser.post(path, data={field["name"]: field["value"] for field in inputs})
    assert (accepted.status_code, stored(site) == before) == (303, False)
    return texts_in(page, "[role=alert] p")


@pytest.mark.quick
def test_removing_a_client_names_its_links_and_drafts_first(site, ada):
    link = link_of(ada, comment="Hold your prices.", without=[RIVAL])

    assert losses_of(site, ada, "/lists/5/remove", domains=CLIENT) == [LINK, DRAFT, CHOICES]
    assert site.visitor().get(link).status_code == 404


def test_removing_a_rival_asks_only_if_something_is_lost(site, ada):
    link_of(ada, without=[GONE], **{f"name:{RIVAL}": "Oak & Co"})

    assert send(ada, "/lists/5/remove", "/account", domains=GONE).status_code == 303
    assert losses_of(site, ada, "/lists/5/remove", domains=RIVAL) == [
        "1 report with a secret link loses a rival for good.",
        "1 domain loses the name or the pinned offers that it has in reports.",
    ]


@pytest.mark.parametrize("action", ["remove", "roles"])
def test_a_client_loses_its_formulas_only_after_a_warning(site, ada, bob, action):
    for editor in (ada, bob):
        send(editor, "/lists/5/table/address", "/account", client=CLIENT)

    assert losses_of(site, ada, f"/lists/5/{action}", domains=CLIENT, role="rival") == [
        "2 formulas for clients’ tables stop working for good."
    ]


def test_a_colleagues_links_count_too(site, ada, bob):
    link_of(bob)

    assert losses_of(site, ada, "/lists/5/remove", domains=f"{CLIENT} {RIVAL}") == [LINK, CHOICES]


def test_unwatching_a_teams_list_says_that_it_ends_for_all(site, bob):
    assert losses_of(site, bob, "/lists/5/watch", watch="no") == [TEAM]


def test_unwatching_ends_its_schedule_for_all_too(site, bob):
    send(bob, "/lists/5/change", "/account", refresh="weekly")

    assert losses_of(site, bob, "/lists/5/watch", watch="no") == [TEAM]


def test_ones_own_watch_ends_at_once(site, ada):
    send(ada, "/lists/5/change", "/account", shared="yes")
    browsers = ada, site.signed_in(BOB)
    for browser in browsers:
        send(browser, "/lists/5/watch", "/account")

    for browser in browsers:
        assert send(browser, "/lists/5/watch", "/account", watch="no").status_code == 303
    assert site.run("SELECT FROM list_watches") == []


def test_closing_a_list_names_what_the_team_loses(site, ada, bob):
    link_of(ada)
    link_of(bob, comment="Hold your prices.")
    send(bob, "/lists/5/offers/address", "/account")
    send(site.signed_in(OPERATOR), "/messages", list="5")

    assert losses_of(site, ada, "/lists/5/team", team="no") == [
        LINK,
        DRAFT,
        CHOICES,
        "1 secret address for a spreadsheet stops working.",
        "1 subscription to the list ends.",
        TEAM,
    ]


def test_no_longer_sharing_a_list_names_its_readers_links(site, ada):
    send(ada, "/lists/5/change", "/account", shared="yes")
    link_of(site.signed_in(BOB))

    assert send(ada, "/lists/5/change", "/account", name="Renamed").status_code == 303
    assert losses_of(site, ada, "/lists/5/change", shared="no") == [LINK, CHOICES]


def test_a_reader_is_refused_and_learns_nothing_of_the_links(site, ada):
    link_of(ada)
    send(ada, "/lists/5/change", "/account", shared="yes")

    refused = send(site.signed_in(BOB), "/lists/5/remove", "/account", domains=CLIENT)

    assert (refused.status_code, LINK in refused.text) == (409, False)


@pytest.mark.parametrize(
    ("page", "warning"),
    [
        (FORM, "A revoked link stops working at once"),
        ("/lists/5/edit", "A revoked address stops working at once"),
        ("/lists/5/edit", "everybody’s drafts of reports are deleted"),
        ("/lists/5/edit", "They also disappear from reports with a secret link"),
        (f"/brands/{CLIENT}/settings", "also from reports with a secret link"),
        ("/account", "the secret links to your reports stop working"),
    ],
)
def test_a_button_that_exists_to_end_something_says_what_ends(ada, page, warning):
    link_of(ada)

    assert warning in ada.get(page).text


def test_deleting_a_subscription_asks_first(site, ada):
    send(ada, "/messages", "/messages", channel="mail")
    [[number]] = site.run("SELECT max(id) FROM subscriptions")

    [loss] = losses_of(site, ada, f"/messages/{number}/delete")

    assert "pause it instead" in loss


@pytest.mark.parametrize(
    ("path", "fields", "message"),
    [
        ("/lists/5/delete", {}, "The list is deleted."),
        ("/lists/5/offers/address", {}, "Earlier ones no longer work."),
        ("/lists/5/offers/address", {"revoke": ""}, "The addresses are revoked."),
        ("/watch/feed", {}, "The feed has a new address."),
    ],
)
def test_a_button_that_ends_something_says_that_it_has(ada, path, fields, message):
    send(ada, "/lists/5/offers/address", "/account")
    assert "no longer work" not in ada.get("/account").text

    send(ada, path, "/account", **fields)

    assert message in ada.get("/account").text


@pytest.mark.parametrize("role", ["colleague", "operator"])
def test_an_operator_is_told_what_leaving_the_team_deletes(site, role):
    site.run(f"UPDATE users SET {role} = true WHERE id = :id", id=BOB.id)  # noqa: S608

    page = site.signed_in(OPERATOR).get(f"/ops/people/{BOB.id}").text

    assert page.count("Its report links, drafts and subscriptions") == 1
