"""A visitor's way from an outdated page, through signing in, to the ads that are new."""

import re

import pytest
from playwright.sync_api import expect

from tests.browser.accessibility import violations
from tests.browser.conftest import Window
from tests.e2e.deployment import Deployment
from tests.e2e.visitor import PASSWORD

pytestmark = pytest.mark.proof

DOMAIN = "oak.example"
EMAIL = "ann@mail.example"

BACKDATE_CHECK = """
WITH moved AS (
    UPDATE fetches SET asked_at = asked_at - interval '6 days',
        started_at = started_at - interval '6 days', finished_at = finished_at - interval '6 days'
    RETURNING finished_at
)
UPDATE domains SET checked_at = finished_at, attempted_at = finished_at FROM moved RETURNING domain
"""


def test_a_visitor_signs_in_and_the_refresh_reports_its_new_ads(
    window: Window, deployment: Deployment
) -> None:
    deployment.visitor(EMAIL)
    deployment.add_ad(DOMAIN, "Tents From $80", days_ago=60)
    deployment.check(DOMAIN)
    deployment.query(BACKDATE_CHECK)
    deployment.add_ad(DOMAIN, "Stoves for Winter", days_ago=2)
    deployment.add_ad(DOMAIN, "Boots That Last", days_ago=3)
    page = window(1280, base_url=deployment.site)
    bar = page.get_by_role("region", name="Freshness")

    page.goto(f"/domains/{DOMAIN}")
    expect(bar).to_contain_text("Checked 6 days ago.")
    bar.get_by_role("link", name="Sign in to check").click()
    page.get_by_label("E-mail address").fill(EMAIL)
    page.get_by_label("Password").fill(PASSWORD)
    assert deployment.one("SELECT count(*) FROM fetches") == 1
    page.get_by_role("main").get_by_role("button", name="Sign in").click()

    expect(bar).to_contain_text(re.compile(r"Checked [\w ]+: 2 new ads since \d+ \w+"))
    for headline in ("Stoves for Winter", "Boots That Last"):
        expect(page.locator(".gallery")).to_contain_text(headline)
    assert violations(page) == []

    bar.get_by_role("link", name="2 new ads").click()
    expect(page.get_by_role("main")).to_contain_text("2 new ads since the previous check")
    expect(page.get_by_role("main")).to_contain_text("Stoves for Winter")
