"""Setting up a second factor that the site requires, and signing in with it, on a phone."""

import pytest
from playwright.sync_api import expect

from tests.browser.accessibility import load_axe
from tests.browser.test_ops import assert_accessible
from tests.contract.web.test_second_factor import app_code
from tests.support.site import ADA, OPERATOR, PASSWORD, send

pytestmark = pytest.mark.proof


def test_somebody_sets_it_up_and_signs_in_with_a_recovery_code(site, address, window):
    def give_password():
        page.goto("/login")
        page.get_by_label("E-mail address").fill(ADA.email)
        page.get_by_label("Password").fill(PASSWORD)
        page.get_by_role("button", name="Sign in").click()

    def sees(heading):
        expect(page.get_by_role("heading", level=1)).to_have_text(heading)
        assert_accessible(page, "dark", 320)

    send(site.signed_in(OPERATOR), "/ops/second-factor", "/account", current=PASSWORD)
    page = window(base_url=address)
    load_axe(page)

    give_password()
    sees("Set up a second factor")
    key = page.locator("#key").inner_text().replace(" ", "")
    page.get_by_label("Six-digit code").fill(app_code(key))
    page.get_by_label("Your password").fill(PASSWORD)
    page.get_by_role("button", name="Turn on").click()
    sees("Your recovery codes")
    recovery = page.locator("#codes").inner_text().split()[0]
    page.get_by_role("button", name="Sign out").click()
    give_password()
    sees("Enter your code")
    page.get_by_label("Code from your app").fill(recovery)
    page.get_by_role("button", name="Sign in").click()

    expect(page.get_by_text("Recovery codes left: 9")).to_be_visible()
