"""A page with nothing to show has one message, one button and a way on to other domains."""

import pytest

from ppcfetch.checks.lifecycle.check import CheckState
from tests.contract.pages_rig import fetched
from tests.contract.web.test_adding_up import OWNER, SHOP, ads_of, check
from tests.contract.web.test_landing_page import days_ago
from tests.contract.web.test_offers import ago, texts
from tests.support.site import ADDRESS, BOB, a_fetch, an_ad, send

EMPTY = "/domains/elm.example"
MESSAGES_AND_BUTTONS = "#summary, .fresh b, main .btn, main button"


def test_a_visitor_gets_one_message_and_one_button(site):
    visitor = site.variant(invented=False).visitor()
    assert texts(visitor, EMPTY, MESSAGES_AND_BUTTONS) == ["Not checked yet.", "Sign in to check"]

    fetched(site.engine, domain="elm.example")

    assert texts(visitor, EMPTY, MESSAGES_AND_BUTTONS) == [
        "Google’s archive lists no ads for this domain.",
        "Sign in to watch this domain",
    ]
    assert "Political ads are not included." in texts(visitor, EMPTY, "#left-out")[0]


@pytest.mark.proof
def test_only_a_watcher_is_promised_news(site):
    fetched(site.engine, domain="elm.example")
    real = site.variant(invented=False)
    ada, bob = real.signed_in(), real.signed_in(BOB)

    send(ada, f"{EMPTY}/watch", EMPTY)

    assert "You are watching it" in ada.get(EMPTY).text
    assert "You are watching it" not in bob.get(EMPTY).text
    assert texts(bob, EMPTY, "main .main") == ["Watch as a rival"]


@pytest.mark.proof
def test_other_domains_are_offered_only_to_those_who_may_browse(site):
    site.join_team()
    public, closed = site.variant(public=True), site.variant(public=False)
    assert not texts(public.visitor(), EMPTY, "#busiest")
    check(site, *ads_of(OWNER, range(4), last=6), at=ago(6))

    for browser in (public.visitor(), closed.signed_in()):
        assert texts(browser, EMPTY, "#busiest li") == [f"{SHOP} 4 ads on {days_ago(6)}"]
    assert SHOP not in closed.visitor().get(EMPTY).text

    site.run("INSERT INTO unlisted_domains (domain) VALUES (:domain)", domain=SHOP)
    assert SHOP not in public.visitor().get(EMPTY).text


@pytest.mark.proof
def test_a_stopped_check_looks_stopped_while_its_ads_are_still_read(site):
    site.store(a_fetch(CheckState.CANCELLED), ads=[an_ad(1)], count=200)
    site.run(
        "INSERT INTO preview_backlog (domain, ads, pictures, scripts, priority)"
        " SELECT domain, 200, 200, 0, 0 FROM domains"
    )
    ada = site.signed_in()

    assert texts(ada, ADDRESS, "[hx-get] > .fresh:not(.live, .care) b") == ["Stopped."]
    assert "to be read" not in texts(ada, ADDRESS, ".fresh")[0]
    assert "200 ads are still to be read" in texts(ada, ADDRESS, "#reading")[0]
