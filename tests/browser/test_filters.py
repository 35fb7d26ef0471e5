"""From an unknown platform to its ads of a period, with real workers and the emulator."""

import re
from datetime import timedelta

import pytest
from playwright.sync_api import expect

from ppcfetch.days import archive_today
from tests.support.site import PASSWORD
from tests.support.waiting import wait_until

pytestmark = pytest.mark.soak

PAGE = "/domains/bluebird-outdoor.example"


def test_a_person_has_platforms_looked_up_and_filters_by_them(window, deployment):
    deployment.settings |= {"PPCFETCH_PREVIEWS": "0", "PPCFETCH_SWEEP_SECONDS": "0.5"}
    deployment.start_worker()
    deployment.start_worker("bulk")
    page = window(base_url=deployment.site)
    page.goto("/register")
    page.get_by_label("E-mail address").fill("ann@mail.example")
    page.get_by_label("Password").fill(PASSWORD)
    page.get_by_role("button", name="Register").click()
    page.goto(PAGE)
    checked = "SELECT count(checked_at) FROM domains"
    wait_until(lambda: deployment.one(checked), describe="the domain is checked")

    page.goto(f"{PAGE}?platform=youtube&shown=all")
    expect(page.locator("#gaps")).to_contain_text("This platform is known for 0 of")
    page.get_by_role("button", name="Look up platforms").click()

    expect(page.locator("#ads")).to_have_text(
        re.compile(r"YouTube, at some time: [\d,]+ of 1,200 ads")
    )
    page.get_by_text("More filters").click()
    page.get_by_label("From", exact=True).fill(str(archive_today() - timedelta(days=60)))
    page.get_by_role("button", name="Apply").click()
    expect(page.locator(".chip")).to_contain_text(["from", "YouTube"])
    expect(page.get_by_role("button", name="Look up platforms")).to_be_hidden()
    expect(page.locator("#ads")).to_have_text(re.compile(r"YouTube, at some time: [\d,]+ of"))
