"""People with a real browser: they read, sign in, and see a page fill during a check."""

import re
from base64 import b64decode
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any

import pytest
from playwright.sync_api import Page, expect

from ppcfetch.archive.ad import AdFormat, TotalRange
from ppcfetch.checks.lifecycle.check import Check, CheckState
from tests.browser.accessibility import OF_APPEARANCE, load_axe, violations
from tests.browser.conftest import Window
from tests.e2e.deployment import Deployment
from tests.support.routes import ADDRESSES, store_list
from tests.support.site import ADA, ADDRESS, ADVERTISER, DOMAIN, NOW, PASSWORD, Site, a_fetch, an_ad
from tests.support.tiers import sample
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

RUNNING = a_fetch(
    CheckState.ACTIVE,
    id=42,
    asked_at=NOW - timedelta(seconds=4),
    started_at=NOW - timedelta(seconds=4),
    pages=2,
    found=200,
    total=TotalRange(200, 300),
)
LONG_AGO = a_fetch(
    asked_at=NOW - timedelta(days=18, minutes=1), finished_at=NOW - timedelta(days=18)
)
PICTURE = b64decode("UklGRiIAAABXRUJQVlA4IBYAAAAwAQCdASoBAAEADsD+JaQAA3AAAAAA")
NAME = "Bluebird Outdoor with a Name That Goes On and On GmbH"
ADS = [an_ad(n, format=list(AdFormat)[n % 4], advertiser_name=NAME) for n in range(8)]
STATES = (
    f"{ADDRESS}?format=image&advertiser={ADVERTISER}",
    f"{ADDRESS}?all=payers",
    f"{ADDRESS}?all=wordings",
    f"{ADDRESS}/fetches/42",
    f"{ADDRESS}?withdrawn=42",
)
"""Addresses of pages that look different from the examples in the table of routes."""

LOOKS = [("light", 1200), ("dark", 1200), ("light", 600), ("light", 390), ("dark", 320)]
"""Colours and widths; 600 is 1200 at 200 % zoom."""
RULES = {
    "signed in": {("light", 1200): None} | sample({}, soak={("dark", 320): OF_APPEARANCE}),
    "visitor": {("dark", 320): None},
}
"""Where axe runs on every page; None means all rules. A domain's page gets them in all looks."""
OVERFLOW = "document.documentElement.scrollWidth - document.documentElement.clientWidth"
EXPECTED = re.compile("status of 4|Failed to fetch")
"""In the console: error pages, and polls that the next navigation cuts off."""

LOAD_FROM_ELSEWHERE = """() => {
  window.blocked = [];
  addEventListener("securitypolicyviolation", (event) => blocked.push(event.blockedURI));
  const place = { src: "https://elsewhere.example/", href: "https://elsewhere.example/" };
  for (const tag of ["img", "script", "iframe", "link"]) {
    document.body.append(Object.assign(document.createElement(tag), place, { rel: "stylesheet" }));
  }
  fetch(place.src).catch(() => null);
}"""
"""What a page would do if somebody could put markup into it. The policy blocks all of it."""


def store(site: Site, *checks: Check, **changes: Any) -> None:
    """Store a domain with a year of ads, some of which can be seen."""
    usual: dict[str, Any] = {"ads": ADS, "total": TotalRange(200, 300), "count": 231}
    site.store(*(checks or (RUNNING, LONG_AGO)), **(usual | changes))
    site.say(ADS[0], headline="Tents That Stand in Four Minutes", description="From $89.")
    site.say(ADS[4], headline="Boots for Wide Feet", countries=["DE", "US"])
    site.say(ADS[1], PICTURE)
    site.say_where(ADS[1], '{"countries": {"DE": {"impressions": {"upper": 1000}}, "FR": {}}}')
    site.say(ADS[2], PICTURE, video_id="dQw4w9WgXcQ")


@dataclass
class Watched:
    """A window, with its console messages and its requests to other sites."""

    page: Page
    complaints: list[str] = field(default_factory=list)
    elsewhere: list[str] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.page.on("console", lambda message: self.complaints.append(message.text))
        self.page.on("pageerror", lambda error: self.complaints.append(str(error)))
        self.page.on("request", lambda request: self._note(request.url))

    def _note(self, url: str) -> None:
        if not url.startswith("http://localhost:"):
            self.elsewhere.append(url)


def sign_in(page: Page, address: str) -> None:
    page.goto(f"{address}/login")
    page.get_by_label("E-mail address").fill(ADA.email)
    page.get_by_label("Password").fill(PASSWORD)
    page.get_by_role("main").get_by_role("button", name="Sign in").click()
    expect(page.get_by_role("link", name="Account")).to_be_visible()


def pages(site: Site, who: str) -> list[str]:
    """Return the address of every page: not of redirects, files and parts of pages."""
    browser = site.signed_in() if who == "signed in" else site.visitor()
    answers = {path: browser.get(path) for path in (*ADDRESSES, *STATES)}
    return [
        path
        for path, answer in answers.items()
        if answer.data.startswith(b"<!doctype html>") and not answer.location
    ]


def requests(site: Site) -> int:
    return len(site.run("SELECT FROM fetches WHERE id NOT IN (41, 42)"))


@pytest.mark.ci_cases("signed in")
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("who", RULES)
def test_every_page_is_accessible_and_loads_nothing_from_other_sites(
    window: Window, site: Site, address: str, *, who: str
) -> None:
    store(site)
    store_list(site, str(DOMAIN), "unread.example")
    page = window()
    if who == "signed in":
        sign_in(page, address)
    watched = Watched(page)
    load_axe(page)

    paths = pages(site, who)
    # A visitor's version of a page differs little from the one that is checked signed in.
    repeated = [path for path in pages(site, "signed in") if who == "visitor" and path != ADDRESS]
    skips_axe = set(sample(repeated, soak=[])) - set(repeated[::3])

    for path in paths:
        page.goto(f"{address}{path}")
        expect(page.get_by_role("heading", level=1)).to_be_visible()
        if path == ADDRESS:
            expect(page.locator(".gallery .ads > li").nth(5)).to_be_visible()
        rules = dict.fromkeys(LOOKS) if path == ADDRESS else RULES[who]
        for scheme, width in LOOKS:
            page.set_viewport_size({"width": width, "height": 900})
            assert page.evaluate(OVERFLOW) <= 0, (path, width)
            if (scheme, width) in rules and path not in skips_axe:
                page.emulate_media(color_scheme=scheme)
                assert violations(page, rules[scheme, width]) == [], (path, scheme, width)

    assert [text for text in watched.complaints if not EXPECTED.search(text)] == []
    assert watched.elsewhere == []
    page.evaluate(LOAD_FROM_ELSEWHERE)
    page.wait_for_function("blocked.length === 5")


@pytest.mark.quick
def test_a_stale_page_requests_a_check_and_fills_during_it(
    window: Window, deployment: Deployment
) -> None:
    """The only click after registering is on *Look up*."""
    page = window(base_url=deployment.site)
    deployment.behave(latency_ms=2000)
    deployment.start_worker()
    page.goto("/register")
    page.get_by_label("E-mail address").fill("ann@mail.example")
    page.get_by_label("Password").fill(PASSWORD)
    page.get_by_role("button", name="Register").click()
    expect(page.get_by_role("button", name="Sign out")).to_be_visible()

    page.get_by_role("combobox").first.fill(f"https://www.{DOMAIN}/shop?x=1")
    page.get_by_role("button", name="Look up").first.click()
    page.wait_for_url(f"**{ADDRESS}")
    bar = page.get_by_role("region", name="Freshness")
    expect(bar).to_contain_text("First check of about 1,000–2,000 ads.")
    deployment.behave(latency_ms=0)
    expect(page.get_by_role("heading", name="Who pays")).to_be_visible()
    expect(bar).to_contain_text("Checked just now.")
    expect(page.locator("#shown")).to_contain_text("All ads (1,200)")

    expect(page.locator(".gallery .ads > li")).to_have_count(9)
    assert deployment.one("SELECT count(*) FROM fetches") == 1
    assert violations(page) == []
    page.get_by_role("link", name="History").click()
    expect(page.get_by_role("main")).to_contain_text("First check: 1,200 ads")


@pytest.mark.ci_cases("1200")
@pytest.mark.parametrize("width", [1200, 390])
def test_nothing_moves_when_the_bar_changes_and_each_state_is_announced_once(
    window: Window, site: Site, address: str, width: int
) -> None:
    store(site)
    for ad in ADS:
        site.say(ad, state="none")  # so that nothing is left to read
    page = window(width)
    sign_in(page, address)
    page.goto(f"{address}{ADDRESS}?all=payers")
    top = "document.querySelector('.overview').getBoundingClientRect().top"
    before = page.evaluate(top)

    store(site, count=251)
    expect(page.locator("[data-keep=payers]")).to_contain_text("251")
    during = page.evaluate(top)
    announced = page.locator("#voice").text_content()
    ended = a_fetch(id=42, asked_at=NOW - timedelta(seconds=9), finished_at=NOW)
    store(site, ended, LONG_AGO, count=251)
    expect(page.get_by_role("region", name="Freshness")).to_contain_text("Checked just now:")

    assert (during, page.evaluate(top)) == (before, before)
    assert announced == ""
    expect(page.locator("#voice")).to_contain_text("Checked just now:")
    assert page.locator("[hx-get]").count() == 0


def test_on_a_phone_visitors_see_no_space_for_buttons_they_do_not_have(
    window: Window, site: Site, address: str
) -> None:
    store(site)
    page = window(400)
    page.goto(f"{address}{ADDRESS}?all=payers")
    tops = "['.overview', '#payers'].map(one => document.querySelector(one).offsetTop)"
    before = page.evaluate(tops)
    heights = "['.fresh', '.fresh > p', '.fresh > progress']"
    box, words, bar = page.evaluate(
        f"{heights}.map(one => document.querySelector(one).offsetHeight)"
    )

    store(site, count=251)
    expect(page.locator("[data-keep=payers]")).to_contain_text("251")

    assert box - words - bar < 64
    assert page.evaluate(tops) == before


@pytest.mark.ci_cases("/advertisers/AR01234567890123456001")
@pytest.mark.parametrize(
    "path",
    [
        f"{ADDRESS}?all=payers",
        f"{ADDRESS}?all=wordings",
        f"/advertisers/{ADVERTISER}",
        f"/ads/{ADVERTISER}/{ADS[1].creative_id}",
    ],
)
def test_tables_fit_on_a_phone(window: Window, site: Site, address: str, path: str) -> None:
    store(site)
    page = window(390)

    page.goto(f"{address}{path}")
    tables = page.locator("main table:visible")
    too_wide = "all => all.filter(one => one.getBoundingClientRect().right > innerWidth).length"
    words = tables.locator("td a:visible, td time:visible")
    wrapped = words.evaluate_all("all => all.filter(one => one.getClientRects().length > 1).length")

    assert tables.count() > 0
    assert tables.locator("tr, th, td").evaluate_all(too_wide) == 0
    assert wrapped == 0


def test_a_page_without_ads_fills_and_then_keeps_its_content(
    window: Window, site: Site, address: str
) -> None:
    store(site, RUNNING, ads=(), count=0)
    page = window()
    watched = Watched(page)
    page.goto(f"{address}{ADDRESS}?all=payers")
    page.get_by_role("combobox").fill("half a wo")

    store(site, RUNNING)
    for name in ("Who pays", "Latest"):
        expect(page.get_by_role("heading", name=name, exact=True)).to_have_count(1)
    store(site, RUNNING, count=251)
    expect(page.locator("[data-keep=payers]")).to_contain_text("251")

    expect(page.get_by_role("heading", name="Who pays")).to_have_count(1)
    expect(page.locator("#q")).to_have_value("half a wo")
    expect(page.locator("main")).to_have_count(1)
    assert watched.complaints == []


@pytest.mark.soak
def test_a_stale_page_requests_a_refresh_once_and_not_again_after_it_was_stopped(
    window: Window, site: Site, address: str
) -> None:
    store(site, LONG_AGO)
    page = window()
    sign_in(page, address)

    page.goto(f"{address}{ADDRESS}")
    wait_until(lambda: requests(site), describe="the page has requested a refresh")
    page.wait_for_load_state("networkidle")
    assert page.url.endswith(ADDRESS)
    store(site, LONG_AGO)
    page.goto(f"{address}{ADDRESS}")
    expect(page.get_by_role("button", name="Check now")).to_be_visible()
    page.wait_for_load_state("networkidle")
    assert requests(site) == 0

    page.get_by_role("button", name="Check now").click()
    wait_until(lambda: requests(site), describe="the button has requested a refresh")


def test_everything_works_without_scripts(window: Window, site: Site, address: str) -> None:
    store(site, LONG_AGO, ads=[an_ad(number) for number in range(30)])
    page = window(java_script_enabled=False)
    sign_in(page, address)

    page.goto(f"{address}{ADDRESS}")
    assert requests(site) == 0
    page.get_by_label("Period", exact=True).select_option("active")
    page.get_by_role("button", name="Show", exact=True).click()
    expect(page.locator("#ads")).to_contain_text("30 ads shown in the 30 days")
    page.get_by_role("link", name="List every single one").click()
    page.get_by_role("link", name="Older ads").click()
    expect(page.locator(".ads > li")).to_have_count(6)
    page.get_by_role("link", name=str(DOMAIN)).click()
    page.get_by_role("button", name="Check now").click()
    page.get_by_role("button", name="Sign out").click()

    expect(page.get_by_role("link", name="Sign in")).to_be_visible()
    assert requests(site) == 1


def test_a_filter_applies_at_once_but_waits_for_who_uses_keys(
    window: Window, site: Site, address: str
) -> None:
    store(site, LONG_AGO)
    page = window()
    page.goto(f"{address}{ADDRESS}")
    button = page.get_by_role("button", name="Show", exact=True)
    expect(button).to_be_hidden()

    page.get_by_label("Format").select_option("video")
    page.wait_for_url("**format=video**")
    page.get_by_label("Period", exact=True).press("ArrowUp")
    button.click()

    expect(page.locator(".filters [selected]")).to_contain_text(["Earlier", "Video"])
    assert requests(site) == 0


def test_the_chosen_colours_stay(window: Window, address: str) -> None:
    page = window(color_scheme="light")
    page.goto(address)
    paper = "getComputedStyle(document.body).backgroundColor"
    light = page.evaluate(paper)

    page.get_by_text("About and colours").click()
    page.get_by_role("button", name="Dark").click()
    dark = page.evaluate(paper)
    page.reload()
    page.get_by_text("About and colours").click()

    assert dark != light
    assert page.evaluate(paper) == dark
    expect(page.get_by_role("button", name="Dark")).to_have_attribute("aria-pressed", "true")


def test_a_domain_is_found_with_the_keyboard_then_printed_and_an_ad_copied(
    window: Window, site: Site, address: str
) -> None:
    store(site)
    page = window(permissions=["clipboard-read", "clipboard-write"])
    page.goto(address)
    page.get_by_role("combobox").press_sequentially("blueb")
    expect(page.get_by_role("option").first).to_be_visible()

    page.keyboard.press("ArrowDown")
    expect(page.get_by_role("option", selected=True)).to_have_count(1)
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", level=1)).to_have_text(str(DOMAIN))
    page.emulate_media(media="print")
    expect(page.locator(".filters")).to_be_hidden()
    expect(page.locator(".ads > li").first).to_be_visible()

    page.emulate_media(media="screen")
    page.get_by_role("link", name="Boots for Wide Feet").first.click()
    page.get_by_role("button", name="Copy").first.click()

    expect(page.get_by_role("button", name="Copied")).to_be_visible()
    assert page.evaluate("navigator.clipboard.readText()") == "Boots for Wide Feet"
