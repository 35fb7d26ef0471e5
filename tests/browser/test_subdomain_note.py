"""The note about a subdomain stays on screen for long enough to be read."""

import pytest
from playwright.sync_api import expect

from tests.browser.test_site_in_a_browser import RUNNING, sign_in
from tests.support.site import an_ad

pytestmark = pytest.mark.proof


def test_the_note_outlasts_the_automatic_check_and_its_updates(window, site, address):
    page = window()
    sign_in(page, address)
    note = page.get_by_text("The archive lists ads by whole domain")

    page.goto(f"{address}/search?q=help.bluebird-outdoor.example", wait_until="commit")
    expect(page.get_by_role("button", name="Stop")).to_be_visible()
    expect(note).to_be_visible()

    site.store(RUNNING, ads=[an_ad(1), an_ad(2)], count=2)
    expect(page.locator("main")).to_contain_text(an_ad(1).advertiser_name)
    expect(note).to_be_visible()

    page.reload()
    expect(note).to_have_count(0)
