"""Requesting a check and stopping it: who may, and what it changes."""

import re

import pytest
import redis

from ppcfetch.accounts.users import User
from ppcfetch.checks.lifecycle.check import CheckReason, CheckState
from tests.support.site import ADA, ADDRESS, BOB, OPERATOR, Site, a_fetch, an_ad, send
from web.domain_page.user_bar import WITHDRAWN

pytestmark = pytest.mark.proof


def active(site: Site) -> list[int | None]:
    """Return who requested each active check."""
    return [row.asked_by for row in site.run("SELECT asked_by FROM fetches WHERE state = 'active'")]


def press(site: Site, user: User, button: str = "refresh", **fields: str) -> str:
    """Press a button; return the page that it leads to."""
    browser = site.signed_in(user)
    answer = send(browser, f"{ADDRESS}/{button}", "/account", **fields)
    return browser.get(answer.headers["Location"]).text


def button(page: str) -> str:
    return page.partition('<button id="bar-button">')[2].partition("<")[0]


@pytest.mark.quick
def test_the_button_stores_a_request_and_publishes_its_job(site: Site, redis_url: str) -> None:
    answer = send(site.signed_in(), f"{ADDRESS}/refresh", ADDRESS)

    assert (answer.status_code, answer.headers["Location"]) == (303, ADDRESS)
    assert active(site) == [ADA.id]
    with redis.from_url(redis_url) as client:
        assert client.xlen("{ppcfetch}:interactive") == 1


@pytest.mark.parametrize("user", [ADA, OPERATOR])
def test_only_operators_have_a_fresh_domain_checked(site: Site, user: User) -> None:
    """Others see how fresh it is: it may have been checked while they had the page open."""
    site.store(a_fetch())

    page = press(site, user)

    assert active(site) == ([user.id] if user is OPERATOR else [])
    assert ("Checked 60 minutes ago" in page) is (user is ADA)


def test_a_refusal_gives_the_reason_and_a_link_back(site: Site) -> None:
    limited = site.variant(checks_at_once=0)

    answer = send(limited.signed_in(), f"{ADDRESS}/refresh", "/account")

    assert answer.status_code == 409
    assert f'href="{ADDRESS}">Back to the page' in answer.text


def test_the_button_stops_a_check_when_nobody_else_requested_it(site: Site) -> None:
    seen = [press(site, ADA), site.signed_in(BOB).get(ADDRESS).text, press(site, BOB)]
    assert "Next in the queue" in site.visitor().get(ADDRESS).text
    assert active(site) == [ADA.id]

    withdrawn = press(site, ADA, "stop")
    assert len(active(site)) == 1
    again = press(site, ADA, "stop")
    assert len(active(site)) == 1
    stopped = press(site, BOB, "stop")

    assert active(site) == []
    pages = [*seen, withdrawn, again, stopped]
    buttons = ["Stop and keep results", "Keep it running"] * 2 + ["Keep it running", "Check now"]
    assert list(map(button, pages)) == buttons
    hints = ["Unless you keep it running" in page for page in pages]
    assert hints == [label == "Keep it running" for label in buttons]
    assert [WITHDRAWN in page for page in pages] == [page is withdrawn for page in pages]
    assert "The check was stopped" in stopped
    assert "data-refresh" not in stopped


@pytest.mark.ci_cases("command")
@pytest.mark.parametrize("reason", ["import", "schedule", "command"])
def test_a_check_that_no_person_requested_can_be_requested_as_well(site: Site, reason: str) -> None:
    site.store(a_fetch(CheckState.ACTIVE, reason=CheckReason(reason), asked_by=None, pages=0))
    before = site.signed_in().get(ADDRESS).text

    requested, withdrawn = press(site, ADA), press(site, ADA, "stop")

    join = "Keep it running" if reason == "command" else "Check now"
    buttons = list(map(button, (before, requested, withdrawn)))
    assert buttons == [join, "Stop and keep results", join]
    assert WITHDRAWN in withdrawn
    assert active(site) == [None]


def test_operators_stop_a_check_for_everyone(site: Site) -> None:
    """First they withdraw their own request, if they have one; a second click ends nothing."""
    press(site, ADA)

    pages = [press(site, OPERATOR), *(press(site, OPERATOR, "stop") for _ in range(2))]
    [named] = re.findall(r'name="end" value="(\d+)"', pages[-1])
    assert active(site) == [ADA.id]
    pages.append(press(site, OPERATOR, "stop", end=named))

    buttons = ["Stop and keep results", "Stop for everyone", "Stop for everyone", "Check now"]
    assert list(map(button, pages)) == buttons
    hints = ["Unless you keep it running" in page for page in pages]
    assert hints == [label == "Keep it running" for label in buttons]
    assert [WITHDRAWN in page for page in pages] == [False, True, False, False]
    assert "The check was stopped" in pages[-1]
    assert active(site) == []


def test_the_page_shows_a_retried_check_although_a_newer_one_has_failed(site: Site) -> None:
    site.store(a_fetch(CheckState.FAILED, id=42), a_fetch(CheckState.ACTIVE))

    assert button(press(site, ADA)) == "Stop and keep results"


def test_without_a_check_there_is_nothing_to_stop(site: Site) -> None:
    assert send(site.signed_in(), f"{ADDRESS}/stop", "/account").status_code == 404
    site.store(a_fetch())

    assert "Checked 60 minutes ago" in press(site, ADA, "stop")


def test_texts_and_pictures_are_read_first_for_people_who_look_at_them(site: Site) -> None:
    site.store(a_fetch(), ads=[an_ad(1)], count=1)
    ada = site.signed_in()
    request = f'hx-post="{ADDRESS}/previews" hx-trigger="load"'

    before = [browser.get(ADDRESS).text for browser in (ada, site.visitor())]
    answer = send(ada, f"{ADDRESS}/previews", ADDRESS)
    after = ada.get(ADDRESS, headers={"HX-Request": "true"}).text

    assert [request in page for page in (*before, after)] == [True, False, False]
    assert answer.status_code == 200
    assert "pictures of 1 ad are still to be read." in after
    [job] = site.run("SELECT kind, pool FROM jobs")
    assert (job.kind, job.pool) == ("previews", "interactive")
