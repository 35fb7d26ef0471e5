"""With or without scripts, a click that loses a link asks first, and a new key is in view."""

import pytest
from playwright.sync_api import expect

from tests.contract.web.test_competitor_report import link_of, store_month
from tests.contract.web.test_offers import CLIENT
from tests.support.site import ADA, PASSWORD

pytestmark = pytest.mark.proof


@pytest.fixture(params=[True, False], ids=["scripts", "no scripts"])
def page(request, window, address):
    phone = window(390, base_url=address, java_script_enabled=request.param)
    phone.goto("/login")
    phone.locator("[name=email]").fill(ADA.email)
    phone.locator("[name=password]").fill(PASSWORD)
    phone.get_by_role("button", name="Sign in").click()
    expect(phone.get_by_role("button", name="Sign out")).to_be_attached()
    return phone


def test_a_client_is_removed_only_after_the_question(site, page):
    store_month(site)
    link = link_of(site.signed_in())
    page.goto("/lists/5/edit")

    page.get_by_role("button", name=f"Remove : {CLIENT}").click()
    expect(page.get_by_role("alert")).to_contain_text("1 secret link to a report stops working")
    page.get_by_role("link", name="Cancel").click()
    assert site.visitor().get(link).status_code == 200

    page.get_by_role("button", name=f"Remove : {CLIENT}").click()
    page.get_by_role("button", name="Remove", exact=True).click()
    expect(page.locator("#note")).to_have_text("1 domain was removed.")
    assert site.visitor().get(link).status_code == 404


def test_a_new_key_is_in_view_and_a_reload_makes_no_other(site, page):
    page.goto("/account")
    page.get_by_label("Name of a new key").fill("reports")

    page.get_by_role("button", name="Create key").click()

    expect(page.locator("#note code")).to_be_in_viewport(ratio=1)
    assert site.services.keys.owner(page.locator("#note code").inner_text())
    page.reload()
    assert len(site.services.keys.of(ADA.id)) == 1
