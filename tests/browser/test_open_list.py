"""A list's page stays open while its domains are checked and their ads are read."""

import pytest
from playwright.sync_api import expect

from tests.browser.test_site_in_a_browser import sign_in
from tests.contract.web.test_offers import RIVAL, store_agency
from tests.support.past import ago

pytestmark = pytest.mark.proof

ADD_DOMAINS = """(form, domains) => {
    form.action = "/lists/5/add";
    const field = document.createElement("textarea");
    form.append(Object.assign(field, {name: "domains", value: domains}));
    form.submit();
}"""


@pytest.fixture
def page(site, address, window):
    """Return a signed-in window. The ads of list 5 are still being read."""
    store_agency(site)
    site.run("DELETE FROM event_queue")
    site.run("INSERT INTO preview_backlog VALUES (:domain, 1, 1, 0, 4)", domain=RIVAL)
    opened = window(base_url=address)
    opened.clock.install()
    sign_in(opened, address)
    return opened


@pytest.mark.ci_cases("\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00-.note.care")
@pytest.mark.parametrize(
    ("domains", "selector"),
    [(f"{RIVAL}\nnorthwind,com", ".note:not(.care)"), ("\0" * 9, ".note.care")],
)
def test_a_notice_or_a_refusal_outlasts_the_update(site, page, domains, selector):
    page.goto("/lists/5")
    page.locator("#watch-form").evaluate(ADD_DOMAINS, domains)
    notice = page.locator(f"main > {selector}[role=status]")
    expect(notice).to_be_visible()
    expect(page.get_by_text("more may follow")).to_be_visible()
    page.wait_for_load_state()

    site.run("DELETE FROM preview_backlog")
    page.clock.run_for(5000)

    expect(page.get_by_text("more may follow")).to_have_count(0)
    expect(notice).to_be_visible()


def test_a_link_shows_what_has_arrived_in_the_same_period(site, address, page):
    chosen = f"{address}/lists/5?from={ago(60).date()}&q=oak"
    page.goto(f"{chosen}#changes")
    site.run("UPDATE lists SET name = 'Later'")

    page.get_by_role("link", name="Show what has arrived").click()

    expect(page.get_by_role("heading", name="Later")).to_be_visible()
    expect(page).to_have_url(chosen)


@pytest.mark.ci_cases("1200")
@pytest.mark.parametrize("width", [1200, 390])
def test_a_date_with_its_year_stays_within_its_row(page, width):
    page.set_viewport_size({"width": width, "height": 800})
    page.goto("/lists/5")
    date = page.locator(".inbox-events time").first
    # Only dates of an earlier year have a year, so the test supplies one, whatever today is.
    date.evaluate("date => date.textContent = '28 Sept 2025'")

    assert date.evaluate("date => date.scrollWidth - date.clientWidth") == 0
