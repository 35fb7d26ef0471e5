"""An operator puts things right in the browser, on a site with limited logins."""

import re

import pytest
from playwright.sync_api import expect
from redis import Redis

from ppcfetch.cli.database import REDIS_RIGHTS
from tests.browser.accessibility import load_axe, violations
from tests.e2e.deployment import Deployment, assert_truth
from tests.support.jobs import store_jobs
from tests.support.site import ADA, OPERATOR, PASSWORD
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

DOMAINS = ("ads-30.example", "ads-40.example")
TOO_WIDE = "document.documentElement.scrollWidth - document.documentElement.clientWidth"
LET_TIME_PASS = "document.getAnimations().forEach((one) => one.finish())"


@pytest.fixture
def deployment(database_url, redis_url, tmp_path, fork_server):
    made = Deployment(tmp_path, database_url, redis_url, fork_server=fork_server)
    with Redis.from_url(redis_url) as redis:
        redis.execute_command("ACL", "SETUSER", "console", *REDIS_RIGHTS.split())
        try:
            made.start_archive()
            made.start_site(PPCFETCH_REDIS_URL=re.sub("//.*@", "//console:PASSWORD@", redis_url))
            yield made
        finally:
            made.stop()
            redis.acl_deluser("console")


def assert_accessible(page, colours, width):
    page.emulate_media(color_scheme=colours)
    page.set_viewport_size({"width": width, "height": 900})
    assert violations(page) == [], page.url
    assert page.evaluate(TOO_WIDE) == 0, page.url


def test_an_operator_finds_a_stopped_pool_retries_dead_jobs_and_resumes(site, deployment, window):
    deployment.start_worker()
    deployment.behave(fault="bad_request_400")
    deployment.ask(*DOMAINS)
    for domain in DOMAINS:
        deployment.wait_for_end(domain, "failed")
    deployment.behave()
    assert deployment.run("pause", "interactive", "--reason", "the archive sends errors")[0] == 0
    page = window(base_url=deployment.site)
    load_axe(page)
    concerns = page.locator("#concerns h2")

    page.goto("/ops")  # as from an alarm
    page.get_by_role("link", name="Sign in").click()
    page.get_by_label("E-mail address").fill(OPERATOR.email)
    page.get_by_label("Password").fill(PASSWORD)
    page.get_by_role("button", name="Sign in").click()
    expect(concerns).to_contain_text(
        ["interactive pool is paused", "bulk pool has stopped", "2 dead jobs"]
    )
    assert_accessible(page, "light", 1200)
    assert_accessible(page, "dark", 320)

    page.get_by_role("link", name="Review dead jobs").click()
    page.get_by_role("link", name="Retry", exact=True).click()
    page.get_by_role("button", name="Retry 2 jobs").click()
    expect(page.get_by_role("status")).to_have_text("2 jobs were queued.")
    page.get_by_role("link", name="Overview").click()
    page.get_by_role("button", name="Resume interactive").click()
    expect(page.get_by_role("status")).to_have_text("You resumed the interactive pool.")
    page.get_by_role("link", name="Pause bulk").focus()
    page.context.set_offline(offline=True)
    outdated = page.get_by_text("This page is not updating")
    wait_until(lambda: page.evaluate(LET_TIME_PASS) or outdated.is_visible(), describe="it warns")
    page.context.set_offline(offline=False)
    deployment.start_worker("bulk")

    expect(concerns).to_have_text(["Nothing needs your attention."])
    expect(page.locator("#pool-interactive")).to_contain_text("2 pages saved in the last hour")
    expect(outdated).to_be_hidden()
    expect(page.get_by_role("link", name="Pause bulk")).to_be_focused()
    for domain in DOMAINS:
        assert_truth(deployment, domain)

    [job, _] = store_jobs(site, 2, "dead", error="long" * 40)
    store_jobs(site, 1, "running", holder="bulk.9")
    for path in (
        "workers",
        "jobs",
        f"jobs/{job}",
        "dead",
        "dead/retry",
        "pools/bulk/pause",
        "people",
        f"people/{ADA.id}",
        "names",
        "audit",
    ):
        assert page.goto(f"/ops/{path}").ok
        assert_accessible(page, "light", 320)
