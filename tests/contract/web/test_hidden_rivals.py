"""A rival that one editor hides from a client is hidden for everybody who edits the list."""

import pytest

from tests.contract.web.test_competitor_report import FORM, link_of, press
from tests.contract.web.test_offers import CLIENT, GONE, RIVAL, store_agency, texts_in
from tests.contract.web.test_report_edits import select
from tests.support.site import ADA, BOB, OPERATOR, send
from tests.support.stored_once import store_once

pytestmark = pytest.mark.proof


@pytest.fixture
def team(site):
    """Return the browsers of Ada, who owns the team's list, and of her colleague Bob."""
    store_once(site, store_agency)
    site.run("UPDATE users SET colleague = true; UPDATE lists SET for_team = true")
    return site.signed_in(ADA), site.signed_in(BOB)


def ticked(page):
    return {box["value"] for box in select(page, "input[name=rival][checked]")}


def hide(browser, *rivals):
    return press(browser, browser.get(FORM), "Show report", without=rivals)


@pytest.mark.quick
def test_a_stand_in_does_not_name_a_hidden_rival_and_sent_links_stay(site, team):
    ada, bob = team
    earlier_link = link_of(bob)
    earlier_report = site.visitor().get(earlier_link).text

    hide(ada, RIVAL)

    assert ticked(bob.get(FORM)) == ticked(site.signed_in(OPERATOR).get(FORM)) == {GONE}
    assert RIVAL not in site.visitor().get(link_of(bob)).text
    assert RIVAL in earlier_report
    assert site.visitor().get(earlier_link).text == earlier_report


def test_ticking_the_rival_again_counts_for_everybody(team):
    ada, bob = team
    hide(ada, RIVAL, GONE)
    assert ticked(bob.get(FORM)) == set()

    press(bob, bob.get(FORM), "Show report", rival=RIVAL)
    press(ada, ada.get(FORM), "Show report", title="Ada’s title")

    assert ticked(ada.get(FORM)) == ticked(bob.get(FORM)) == {RIVAL}
    assert select(bob.get(FORM), "#title")[0]["value"] == ""


@pytest.mark.parametrize("button", ["Create secret link", "Save as PDF"])
def test_a_form_that_was_open_all_along_neither_sends_nor_ticks_the_rival(site, team, button):
    ada, bob = team
    open_form = bob.get(FORM)
    hide(ada, RIVAL, GONE)

    refused = press(bob, open_form, button)

    assert f"Somebody has unticked {GONE}, {RIVAL} meanwhile" in texts_in(refused, "main")[0]
    assert site.run("SELECT FROM reports") == []
    assert ticked(refused) == ticked(ada.get(FORM)) == set()
    assert press(bob, refused, button).status_code == 200


def test_the_rival_stays_hidden_after_its_editor_has_gone(site, team):
    ada, bob = team
    hide(bob, RIVAL)

    site.run("DELETE FROM users WHERE id = :bob", bob=BOB.id)

    assert ticked(ada.get(FORM)) == {GONE}


def test_a_rival_that_becomes_a_client_is_unticked_after_its_editor_has_gone(site, team):
    ada, bob = team
    hide(bob, GONE)
    site.run("DELETE FROM users WHERE id = :bob", bob=BOB.id)

    send(ada, "/lists/5/roles", "/account", domains=RIVAL, role="client")

    assert ticked(ada.get(f"{FORM}?client={CLIENT}")) == set()


def test_a_reader_of_a_shared_list_neither_shares_nor_changes_the_editors_choice(site, team):
    ada, bob = team
    site.run("UPDATE lists SET for_team = false, shared = true")

    hide(ada, RIVAL)
    hide(bob, GONE)

    assert (ticked(ada.get(FORM)), ticked(bob.get(FORM))) == ({GONE}, {RIVAL})


def test_a_rival_that_the_previous_release_hides_is_hidden_for_everybody(site, team):
    ada, bob = team
    hide(ada, GONE)

    site.run("UPDATE report_choices SET rivals = '{}', chosen_at = DEFAULT")

    assert ticked(bob.get(FORM)) == set()
