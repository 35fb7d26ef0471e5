"""An open page fills without a click, and what the person reads stays where it is."""

import pytest
from playwright.sync_api import expect

from ppcfetch.archive.ad import AdFormat
from tests.browser.test_site_in_a_browser import LONG_AGO, PICTURE, RUNNING, Watched, sign_in
from tests.support.site import ADDRESS, PASSWORD, an_ad

pytestmark = pytest.mark.proof

CARDS = ".gallery .ads > li"


@pytest.mark.ci_cases("390")
@pytest.mark.parametrize("width", [1200, 390])
def test_a_card_stays_in_place_while_all_around_it_fills(window, site, address, width):
    ads = [an_ad(n, format=AdFormat.TEXT, days_shown=n + 1) for n in range(20)]
    site.store(RUNNING, LONG_AGO, ads=ads[:4], count=4)
    site.say(ads[0], headline="Tents")
    site.say(ads[1], PICTURE, look=1)
    page = window(width)
    sign_in(page, address)
    watched = Watched(page)
    page.goto(f"{address}{ADDRESS}?all=payers")
    page.get_by_text("See why, or change it").click()
    page.locator("select[name=verdict]").select_option("partner")
    page.locator("#ads").evaluate("heading => heading.scrollIntoView()")
    card = page.locator(CARDS).get_by_role("link", name="Tents")
    card.focus()
    place = pytest.approx(card.bounding_box(), abs=1)

    for number, ad in enumerate(ads[4:]):
        site.say(ad, headline=f"Boots in size {number}")
    site.store(RUNNING, LONG_AGO, ads=ads, count=20)
    expect(page.locator("#ads")).to_contain_text("20 ads")
    expect(page.locator(CARDS)).to_have_count(9)
    assert card.bounding_box() == place

    site.run(
        "UPDATE ad_content SET state = 'read', headline = 'Parkas', wording = 'parkas'"
        " WHERE wording IS NULL"
    )
    expect(page.locator(CARDS).first).to_contain_text("Parkas")
    assert card.bounding_box() == place
    expect(card).to_be_focused()
    expect(page.locator("select[name=verdict]")).to_be_visible()
    expect(page.locator("select[name=verdict]")).to_have_value("partner")
    assert watched.complaints == []

    # Leaving the page may abort an update, which htmx reports as an error.
    page.get_by_role("button", name="Sort again").click()
    expect(page.locator(CARDS).first).to_contain_text("Boots in size 15")


@pytest.mark.soak
def test_pages_fill_at_a_slow_pace_until_they_are_complete(window, deployment):
    """Real workers read a domain that is new, then the ads of it that ended long ago."""
    pace = {"PPCFETCH_ARCHIVE_REQUESTS_PER_SECOND": "0.5", "PPCFETCH_PREVIEWS_PER_SECOND": "4"}
    deployment.start_worker(**pace)
    page = window(base_url=deployment.site)
    page.goto("/register")
    page.get_by_label("E-mail address").fill("ann@mail.example")
    page.get_by_label("Password").fill(PASSWORD)
    page.get_by_role("button", name="Register").click()
    expect(page.get_by_role("button", name="Sign out")).to_be_visible()

    page.goto("/domains/ads-130.example")
    expect(page.locator(CARDS).first).to_be_visible()
    page.evaluate("window.isSamePage = true")
    expect(page.locator("[hx-get]")).to_have_count(0)

    assert page.evaluate("window.isSamePage")
    expect(page.locator(f"{CARDS} img").first).not_to_have_js_property("naturalWidth", 0)
    parts = page.locator(".title, #summary, .year, .beside, .filters")
    filled = parts.all_inner_texts()
    page.reload()
    assert parts.all_inner_texts() == filled
    page.get_by_role("link", name="Wordings", exact=True).click()
    expect(page.locator("#basis")).not_to_contain_text("no preview yet")

    opened = page.goto("/domains/ads-130.example/ads?shown=earlier")
    assert "Not read yet" in opened.text()
    expect(page.locator("[hx-get]")).to_have_count(0)
    expect(page.get_by_text("Not read yet")).to_have_count(0)
