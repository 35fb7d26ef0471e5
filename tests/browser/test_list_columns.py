"""Columns that are ticked in a list's preview are never ignored."""

import pytest
from playwright.sync_api import expect

from tests.browser.test_site_in_a_browser import sign_in

pytestmark = pytest.mark.proof

TABLE = """Company,Website,Main competitor
Halfmoon,halfmoon-boots.example,bücherstube.example
Bluebird,bluebird-outdoor.example,fernhide.example
"""


def test_a_list_is_not_created_until_its_ticked_columns_are_read(site, address, window):
    page = window()
    sign_in(page, address)
    page.goto(f"{address}/lists/new")
    upload = {"name": "Shops.csv", "mimeType": "text/csv", "buffer": TABLE.encode("cp1252")}
    page.locator("[type=file]").set_input_files(upload)
    page.get_by_role("button", name="Continue").click()
    page.wait_for_url("**/lists/preview")
    create = page.get_by_role("button", name="Create the list")

    page.get_by_label("Main competitor").check()
    create.click()
    assert "Read the ticked columns" in create.evaluate("button => button.validationMessage")
    assert site.run("SELECT FROM lists") == []

    page.get_by_role("button", name="Read the ticked columns").click()
    expect(page.locator("[name=rivals]")).to_have_value("bücherstube.example\nfernhide.example")
    create.click()
    expect(page.get_by_role("link", name="Client report")).to_be_visible()
    expect(page.get_by_role("link", name="bücherstube.example").first).to_be_visible()
