"""The address that a first start prints leads into the demo with one click."""

import pytest
from playwright.sync_api import expect

from ppcfetch.accounts.users import add_user
from ppcfetch.wiring.demo_shops import DEMO_EMAIL, DEMO_LIST

pytestmark = pytest.mark.proof

PASSWORD = "dEvj-KD8_g8HNBBy"


def test_the_printed_address_signs_in_and_its_password_is_in_no_address(window, site, address):
    services, page, asked = site.services, window(), []
    user = add_user(DEMO_EMAIL, PASSWORD, users=services.users, passwords=services.passwords)
    services.lists.create(user.id, DEMO_LIST)
    page.goto(address)
    expect(page.get_by_label("password")).to_be_visible()
    page.set_viewport_size({"width": 390, "height": 844})
    expect(page.get_by_label("password")).to_be_hidden()
    page.on("request", lambda request: asked.append(request.url))

    page.goto(f"{address}/#demo={PASSWORD}")

    expect(page).to_have_url(f"{address}/")
    expect(page.get_by_label("password")).to_have_count(0)
    page.get_by_role("button", name="Open the demo").click()
    expect(page.get_by_role("button", name="Sign out")).to_be_visible()
    assert not any(PASSWORD in url for url in asked)

    page.goto(f"{address}/?again#demo={PASSWORD}")
    expect(page).to_have_url(f"{address}/?again")


def test_a_phone_without_javascript_unfolds_the_form(window, site, address):
    services, page = site.services, window(390, java_script_enabled=False)
    user = add_user(DEMO_EMAIL, PASSWORD, users=services.users, passwords=services.passwords)
    services.lists.create(user.id, DEMO_LIST)
    page.goto(address)

    page.locator("summary", has_text="Try it signed in").click()
    page.get_by_label("Demo password").fill(PASSWORD)
    page.get_by_role("button", name="Open the demo").click()

    expect(page.get_by_role("button", name="Sign out")).to_be_visible()
