"""An open page keeps its filters through an automatic check, and catches up when shown again."""

import re

import pytest
from playwright.sync_api import expect

from tests.browser.test_refreshing import BACKDATE_CHECK
from tests.browser.test_site_in_a_browser import sign_in
from tests.contract.web.test_adding_up import PAGE, RUNNING, check, read

pytestmark = pytest.mark.proof

SHOW_TAB_A_DAY_LATER = """() => {
  const tomorrow = Date.now() + 26 * 3600 * 1000;
  Date.now = () => tomorrow;
  document.dispatchEvent(new Event("visibilitychange"));
}"""


def test_an_old_tab_catches_up_and_only_a_new_visit_starts_a_check(window, site, address):
    check(site, *RUNNING)
    read(site, *RUNNING)
    site.run("DELETE FROM preview_backlog")
    page, url = window(), f"{address}{PAGE}?format=video#ads"
    sign_in(page, address)
    page.goto(url)
    bar = page.get_by_role("region", name="Freshness")
    expect(bar).to_have_attribute("data-state", "fresh")
    site.run(BACKDATE_CHECK)

    for _day in range(2):
        with page.expect_response(re.compile("/progress")):
            page.evaluate(SHOW_TAB_A_DAY_LATER)
        expect(bar).to_contain_text("Checked 6 days ago.")
    expect(bar.get_by_role("button", name="Check now")).to_be_visible()
    expect(page.locator("#format")).to_have_value("video")
    assert not site.run("SELECT FROM fetches WHERE state = 'active'")

    page.reload()
    expect(bar.get_by_role("button", name="Stop and keep results")).to_be_visible()
    assert page.url == url


def test_a_tab_that_is_shown_without_a_network_catches_up_when_it_is_back(window, site, address):
    check(site, *RUNNING)
    read(site, *RUNNING)
    site.run("DELETE FROM preview_backlog")
    page = window()
    page.goto(address + PAGE)
    site.run(BACKDATE_CHECK)
    page.context.set_offline(True)
    with page.expect_event("requestfailed"):
        page.evaluate(SHOW_TAB_A_DAY_LATER)

    page.context.set_offline(False)

    expect(page.get_by_role("region", name="Freshness")).to_contain_text("Checked 6 days ago.")


def open_outdated_page(page, site, address, respond):
    """Open a page whose automatic request is handled by `respond`, and not by the site."""
    check(site, *RUNNING)
    read(site, *RUNNING)
    site.run("DELETE FROM preview_backlog")
    site.run(BACKDATE_CHECK)
    sign_in(page, address)
    page.route("**/refresh", respond, times=1)
    page.evaluate("url => { location.href = url }", address + PAGE)


def test_an_automatic_request_that_did_not_arrive_is_sent_again(window, site, address):
    page = window()
    with page.expect_event("framenavigated", lambda frame: "chrome-error" in frame.url):
        open_outdated_page(page, site, address, lambda route: route.abort())

    page.goto(address + PAGE)

    expect(page.get_by_role("button", name="Stop and keep results")).to_be_visible()


def test_an_automatic_request_that_was_answered_is_not_repeated(window, site, address):
    page, back = window(), {"Location": f"{PAGE}?format=video"}
    open_outdated_page(page, site, address, lambda route: route.fulfill(status=303, headers=back))
    page.wait_for_url(re.compile("format=video"))

    page.reload()

    expect(page.get_by_role("button", name="Check now")).to_be_visible()
    assert not site.run("SELECT FROM fetches WHERE state = 'active'")
