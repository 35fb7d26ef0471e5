"""The site does what its page about privacy says."""

import pytest
from limits import parse_many
from structlog.testing import capture_logs

from tests.contract.web.test_lists import words
from tests.contract.web.test_promotion import post, visit
from tests.support.site import ADA, ADDRESS, BOB, DOMAIN, PASSWORD, send
from web.http import rate_limits

pytestmark = pytest.mark.proof

HARMLESS_FIELDS = {
    *("event", "log_level", "request_id"),
    *("method", "route", "status", "duration_ms"),
    *("fetch", "reason"),
}


def test_the_log_of_the_site_names_no_domain_and_no_user(site):
    browser, new_password = site.visitor(), "another long password"
    with capture_logs() as events:
        browser.get(ADDRESS)
        visit(site, ADA)
        post(site, BOB)
        send(browser, "/login", email=ADA.email, password=PASSWORD)
        send(browser, "/account/keys", "/account", name="Reports")
        send(browser, "/account/password", "/account", current=PASSWORD, password=new_password)
        send(browser, "/account/delete", "/account", current=new_password)

    assert {event["event"] for event in events} >= {
        *("http.request", "fetch.requested", "fetch.joined"),
        *("login.succeeded", "key.created", "user.password_changed", "user.deleted"),
    }
    assert {field for event in events for field in event} <= HARMLESS_FIELDS
    assert DOMAIN.name not in str(events)


@pytest.mark.quick
def test_no_network_address_is_counted_for_more_than_an_hour():
    for _endpoint, rates, _key in rate_limits.ENDPOINT_LIMITS:
        assert max(rate.get_expiry() for rate in parse_many(rates)) <= 3600


def test_the_page_names_everybody_who_can_see_a_list_or_a_brand_alert(site):
    page = " ".join(words(site.visitor().get("/privacy")).split())

    assert "If you open a list to the team" in page
    assert "attach an alert to a team’s list" in page
    assert "operators see what each list has cost and who owns it" in page
