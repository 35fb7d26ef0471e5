"""The first screen of a domain's page has its warnings and the beginning of its ads."""

import pytest
from playwright.sync_api import expect

from tests.browser.test_site_in_a_browser import sign_in
from tests.contract.web.test_adding_up import (
    OWNER,
    PAGE,
    RESELLER,
    RUNNING,
    SHOP,
    ads_of,
    check,
    read,
)
from tests.support.site import send

pytestmark = pytest.mark.proof


def test_many_advertisers_and_a_warning_leave_room_for_the_ads(window, site, address):
    dealers = [ads_of(f"AR{100 + number:020}", [20 + number])[0] for number in range(12)]
    ads = [*ads_of(OWNER, range(9)), *dealers, *ads_of(RESELLER, [50], first=2)]
    check(site, *ads)
    read(site, *ads)
    send(site.signed_in(), f"{PAGE}/verdicts", PAGE, advertiser=RESELLER, verdict="other")
    page = window(1280)
    sign_in(page, address)
    page.goto(address + PAGE)

    def top(selector):
        return page.locator(selector).first.bounding_box()["y"]

    assert top("#summary") < top("#warnings") < top(".ad") < 800
    page.set_viewport_size({"width": 390, "height": 800})
    assert top("#warnings") < top(".ad") < top("#latest")

    page.set_viewport_size({"width": 1000, "height": 800})
    page.goto(f"{address}{PAGE}?all=payers")
    assert page.locator(".below-chart").bounding_box()["width"] > 900, "a table needs the room"


@pytest.mark.ci_cases("False")
@pytest.mark.parametrize("has_scripts", [True, False])
def test_a_phone_begins_with_the_answer_and_the_ads(window, site, address, has_scripts):
    ads = RUNNING[4:11]  # One more than a phone shows.
    check(site, *ads)
    read(site, *ads)
    page = window(390, java_script_enabled=has_scripts)
    page.goto(address + PAGE)
    parts = ("#summary", ".ad", ".download", "#payers", "#sign-in-to-watch", "#about")

    tops = [page.locator(part).first.bounding_box()["y"] for part in parts]

    assert tops == sorted(tops)
    assert tops[1] < 700
    expect(page.locator(".ad:visible")).to_have_count(6)
    page.get_by_role("link", name="Show more").click()
    expect(page.locator(".ad:visible")).to_have_count(7)

    expect(page.locator("#format")).to_be_hidden()
    page.get_by_text("More filters").click()
    page.locator("#format").dispatch_event("click")
    page.locator("#format").select_option("video")
    if not has_scripts:
        page.get_by_role("button", name="Show", exact=True).click()
    expect(page.locator("#ads")).to_have_text("3 running ads")


def test_a_card_shows_the_end_of_a_long_headline(window, site, address):
    ads = RUNNING[:4]
    check(site, *ads)
    headlines = [
        "Oak Sofas",
        "Handmade Oak Sofas | Free Delivery",
        "Handmade Oak Sofas on Sale | Free Delivery This Week | From £185",
        "Handmade Oak Sofas on Sale | Free Delivery Until Sunday | Save 20%",
    ]
    description = "Built to last, in our own workshop. Order a free sample of any fabric today."
    for ad, headline in zip(ads, headlines, strict=True):
        site.say(ad, domain=SHOP, headline=headline, display_url=SHOP, description=description)
    is_whole = """headline => {
        const bottom = element => element.getBoundingClientRect().bottom;
        const end = bottom(headline.querySelector("bdi")) - 3;  // Letters may overhang their line.
        return end <= bottom(headline) && end <= bottom(headline.parentElement);
    }"""
    page = window(390)
    page.goto(address + PAGE)

    for width in (360, 390, 1280):
        page.set_viewport_size({"width": width, "height": 800})
        shown = page.locator(".gallery .headline").all()
        assert [headline.evaluate(is_whole) for headline in shown] == [True] * 4, width
