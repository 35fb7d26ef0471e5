"""Browsers send cookies to every port of a host, and two installations must not mind."""

from datetime import timedelta

import pytest

from tests.support.site import ADA, BOB, PASSWORD, send

FIRST, SECOND = "http://localhost:8000", "http://localhost:8001"


def who(browser, address):
    page = browser.get(f"{address}/account").text
    return [user for user in (ADA, BOB) if user.email in page]


@pytest.mark.proof
def test_signing_in_and_out_on_one_port_leaves_the_other_signed_in(site):
    browser = site.visitor()
    for address, user in ((FIRST, ADA), (SECOND, BOB)):
        send(browser, f"{address}/login", f"{address}/login", email=user.email, password=PASSWORD)

    assert (who(browser, FIRST), who(browser, SECOND)) == ([ADA], [BOB])
    send(browser, f"{SECOND}/logout", f"{SECOND}/account")
    assert who(browser, FIRST) == [ADA]


def test_a_site_ignores_the_cookie_of_another_port(site):
    browser = site.visitor()
    browser.set_cookie("session", site.services.sessions.begin(ADA.id, timedelta(days=1)))

    assert (who(browser, FIRST), who(browser, SECOND)) == ([ADA], [])
