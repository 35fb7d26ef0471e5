"""The archive's suggestions arrive on an open page, with and without JavaScript."""

import pytest
from playwright.sync_api import expect

from tests.browser.accessibility import load_axe, violations
from tests.support.site import PASSWORD

pytestmark = pytest.mark.proof


@pytest.mark.ci_cases("1200-True")
@pytest.mark.parametrize(("width", "scripts"), [(1200, True), (390, False)])
def test_a_name_leads_to_an_advertiser_that_nobody_has_checked(window, deployment, width, scripts):
    page = window(width, base_url=deployment.site, java_script_enabled=scripts)
    load_axe(page)
    page.goto("/register")
    page.get_by_label("E-mail address").fill("ann@mail.example")
    page.get_by_label("Password").fill(PASSWORD)
    page.get_by_role("button", name="Register").click()
    page.goto("/search?q=Bluebird")
    page.get_by_role("button", name="Ask the archive").click()
    expect(page.get_by_text("Asking the archive")).to_be_visible()

    deployment.start_worker()

    expect(page.get_by_role("link", name="bluebird-outlet.example")).to_be_visible()
    if scripts:
        assert violations(page) == []
    page.get_by_role("button", name="Check Bluebird Bakery Ltd").click()
    expect(page.get_by_role("heading", level=1)).to_contain_text("Bluebird Bakery Ltd")
