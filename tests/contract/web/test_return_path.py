"""People come back to where they were: after signing in, registering, and a refused form."""

import re
from html import unescape

import pytest
from flask.testing import FlaskClient
from werkzeug.test import TestResponse

from tests.support.site import ADA, ADDRESS, PASSWORD, Site, a_fetch, an_ad, token_in

WAY = re.compile(r'href="(/(?:login|register)[^"]*)"')
NEXT = re.compile(r'name="next" value="([^"]*)"')
STALE = "/domains/stale.example"
WHY = "running, the maximum"


def ways(page: TestResponse) -> set[str]:
    """Return the addresses that lead to an account, by a link or at once."""
    links = {unescape(way) for way in WAY.findall(page.text)}
    return links | {page.location or ""} - {""}


def submit(page: TestResponse, browser: FlaskClient, email: str, password: str) -> TestResponse:
    """Fill in the form of a page."""
    hidden = {"csrf_token": token_in(page.text), "next": unescape(NEXT.findall(page.text)[0])}
    return browser.post(page.request.path, data={**hidden, "email": email, "password": password})


@pytest.mark.proof
@pytest.mark.parametrize(
    "path",
    [
        f"{ADDRESS}?format=image&advertiser=AR1%262&sort=first_shown",
        "/search?q=b%C3%BCch+%22two%20words%22&x=1+1",
        "/domains/unknown.example?format=video",
        "/nothing/b%C3%BCcher%20here?x=%5C",
        "/account?done=password",
    ],
)
def test_every_way_to_an_account_leads_back_with_the_query_string(site: Site, path: str) -> None:
    """Whichever links people follow, and although they mistype first."""
    site.store(a_fetch(), ads=[an_ad(1)])
    waiting, seen = ways(site.visitor().get(path)), set[str]()

    while waiting:
        way = waiting.pop()
        seen.add(way)
        browser = site.visitor()
        email = ADA.email if way.startswith("/login") else f"eve{len(seen)}@mail.example"
        form = browser.get(way)
        again = submit(form, browser, email, "short")
        waiting |= (ways(form) | ways(again)) - seen
        assert submit(again, browser, email, PASSWORD).location == path, way

    assert {way.partition("?")[0] for way in seen} == {"/login", "/register"}


def test_a_long_address_loses_only_its_query_string(site: Site) -> None:
    page = site.visitor().get(f"/search?q={'ü' * 1000}")

    assert ways(page) == {"/login?next=/search", "/register?next=/search"}


def test_a_button_pressed_after_the_session_ended_leads_back_after_signing_in(site: Site) -> None:
    browser = site.signed_in()
    token = token_in(browser.get(STALE).text)
    site.run("DELETE FROM sessions")
    came_from = {"Referer": f"http://localhost{STALE}?format=video"}

    answer = browser.post(f"{STALE}/refresh", data={"csrf_token": token}, headers=came_from)

    assert answer.location == f"/login?next={STALE}?format%3Dvideo"


@pytest.mark.proof
@pytest.mark.parametrize(
    ("sender", "leads_to"),
    [
        (f"http://localhost{ADDRESS}?format=video#ads", f"{ADDRESS}?format=video"),
        ("http://localhost.evil.example/x", None),
        ("http://localhost//evil.example/x", None),
        ("http://[", None),
        ("", None),
    ],
)
def test_a_refused_form_leads_back_to_its_page_which_says_why_once(
    site: Site, sender: str, leads_to: str | None
) -> None:
    limited = site.variant(checks_at_once=0)
    browser = limited.signed_in()
    token = token_in(browser.get(STALE).text)

    answer = browser.post(
        f"{STALE}/refresh", data={"csrf_token": token}, headers={"Referer": sender}
    )

    assert (answer.status_code, answer.location) == (303 if leads_to else 409, leads_to)
    if leads_to:
        pages = [browser.get(leads_to).text for _ in range(2)]
        note = f'role="status">You have 0 checks {WHY}'
        assert [note in page for page in pages] == [True, False]
    else:
        assert WHY in answer.text


@pytest.mark.proof
def test_a_link_that_excel_has_followed_without_cookies_opens_for_a_signed_in_user(site):
    sign_in_page = site.visitor().get("/lists?page=2").location
    ada = site.signed_in()

    assert ada.get(sign_in_page).location == "/lists?page=2"
    assert site.visitor().get(sign_in_page).status_code == 200
    for page in ("/login", "/login?next=https://elsewhere.example/", "/login?next=//a.example"):
        assert ada.get(page).status_code == 200
