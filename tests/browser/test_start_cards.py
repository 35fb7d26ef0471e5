"""The cards of the start page, with and without ads."""

import pytest

from tests.browser.accessibility import violations
from tests.contract.web.test_shown_payers import OWNER, store_rival
from tests.support.routes import store_list
from tests.support.shops import store_shops

pytestmark = pytest.mark.proof


def test_six_cards_fit_on_a_desktop_and_long_names_on_a_phone(window, site, address):
    store_shops(site, 5)
    store_list(site)
    store_rival(site, (OWNER, 6, "Tents " * 15, 400, 0), (OWNER, 9, "Stoves" * 15, 20, 0))
    site.run("UPDATE advertisers SET name = name || repeat('n', 80)")
    page = window(1280)

    page.goto(address)

    last_card = page.locator(".domain-cards > li").nth(5).bounding_box()
    assert last_card["y"] + last_card["height"] <= 800
    page.set_viewport_size({"width": 320, "height": 844})
    assert page.evaluate("document.documentElement.scrollWidth") == 320
    assert violations(page) == []
