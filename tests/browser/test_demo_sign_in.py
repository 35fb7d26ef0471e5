"""The address that a first start prints leads into the demo with one click."""

from playwright.sync_api import expect

from ppcfetch.accounts.users import add_user
from ppcfetch.wiring.addresses import DEMO_EMAIL, DEMO_LIST

PASSWORD = "dEvj-KD8_g8HNBBy"


def test_the_printed_address_signs_in_and_its_password_is_in_no_address(window, site, address):
    services, page, asked = site.services, window(), []
    user = add_user(DEMO_EMAIL, PASSWORD, users=services.users, passwords=services.passwords)
    services.lists.create(user.id, DEMO_LIST)
    page.goto(address)
    expect(page.get_by_label("password")).to_be_visible()
    page.on("request", lambda request: asked.append(request.url))

    page.goto(f"{address}/#demo={PASSWORD}")

    expect(page).to_have_url(f"{address}/")
    expect(page.get_by_label("password")).to_have_count(0)
    page.get_by_role("button", name="Open the demo").click()
    expect(page.get_by_role("button", name="Sign out")).to_be_visible()
    assert not any(PASSWORD in url for url in asked)

    page.goto(f"{address}/?again#demo={PASSWORD}")
    expect(page).to_have_url(f"{address}/?again")
