"""A check that waits for weeks reports no stop, and rereads at most the first page."""

import pytest

from ppcfetch.checks.lifecycle.check import CheckDepth, CheckReason
from ppcfetch.checks.lifecycle.request import CheckLimits, CheckRequest
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.activity import count_queued
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.shops import Account
from tests.contract.over_time.test_watches import SHOP
from tests.support.archives.sources import set_plan, settings_for

pytestmark = pytest.mark.proof

RECENT_ACTS = "SELECT kind FROM events WHERE act IS NOT NULL AND day > '2026-10-01'"
SPENT_ELSEWHERE = 38
"""Another program's searches, which leave 12 of the hour's 50."""


@pytest.fixture
def site(start):
    """A shop whose first check has five pages. Its running ads are all on the first two."""
    site = start(per_month=250)
    site.shops[SHOP] = [Account(450, 150)]
    return site


def allow(site, searches):
    """Give the plan some searches, spend them on the shop's check, and return how many it took."""
    set_plan(site.emulator, per_month=250, left=searches, renews=False)
    site.read_account(force=True)
    site.postgres.checks.request(CheckRequest(DomainName(SHOP), CheckReason.IMPORT))
    site.passes(HOUR / 4)
    return site.billed


def wait(site, length):
    site.passes(length, step=length)
    assert site.states() == {SHOP: "active"}


def assert_running_ads(site, count):
    count_queued(site.worker.engine, DAY)
    assert site.states() == {SHOP: "done"}
    assert "stopped advertising" not in site.page(SHOP)
    assert site.postgres.run(RECENT_ACTS) == []
    assert site.postgres.run("SELECT running_ads FROM domain_activity") == [(count,)]


@pytest.mark.ci_cases("length1")
@pytest.mark.parametrize("length", [2 * HOUR, 17 * DAY])
def test_a_first_check_that_has_read_the_running_ads_rereads_nothing(site, length):
    allow(site, 2)
    wait(site, length)

    searches = allow(site, 250)

    assert_running_ads(site, 150)
    assert searches == 3


@pytest.mark.ci_cases("length1")
@pytest.mark.parametrize("length", [2 * HOUR, 17 * DAY])
def test_a_short_check_that_waits_among_the_running_ads_rereads_one_page(site, length):
    allow(site, 250)
    site.postgres.checks.request(CheckRequest(DomainName(SHOP), CheckReason.IMPORT, force=True))
    # Another program has used the plan, so the check starts in the belief that it can finish.
    set_plan(site.emulator, per_month=250, left=1, renews=False)
    site.worker.work()
    assert site.billed == 1
    wait(site, length)

    searches = allow(site, 250)

    assert site.checks(SHOP) == [("full", "done"), ("refresh", "done")]
    assert_running_ads(site, 150)
    assert searches == 2


@pytest.mark.soak
def test_the_wait_for_the_first_page_does_not_count(site):
    allow(site, 0)
    wait(site, 17 * DAY)
    allow(site, 2)
    wait(site, 2 * HOUR)

    assert allow(site, 250) == 3


def test_a_check_continues_at_google(site):
    allow(site, 2)
    wait(site, 17 * DAY)

    site.start(**settings_for("google", "http://127.0.0.1:1"), previews=0)
    site.passes(HOUR)

    assert site.postgres.run("SELECT FROM jobs WHERE checkpoint ? 'restarted'") == []
    assert_running_ads(site, 150)


@pytest.fixture
def interrupted(start):
    """A site that slept for 31 hours during a first check, which then reached its ceiling."""
    site = start(per_month=250, per_hour=50)
    site.shops[SHOP] = [Account(2250, 450)]
    site.billing.charge(SPENT_ELSEWHERE)
    site.read_account(force=True)
    site.ada.post("/watch", domains=SHOP)
    site.passes(HOUR / 4)
    assert site.states() == {SHOP: "active"}
    site.passes(31 * HOUR, step=31 * HOUR)
    site.passes(HOUR / 4)
    return site


def test_an_old_first_check_continues_when_its_watcher_agrees(interrupted):
    site = interrupted

    assert list(site.agree()) == [SHOP]
    site.passes(HOUR, step=HOUR / 2)

    assert site.billed - SPENT_ELSEWHERE == 24
    assert site.checks(SHOP) == [("full", "done")]
    assert_running_ads(site, 448)  # Two of the 450 have no date.


@pytest.mark.soak
def test_the_30_hours_for_agreeing_begin_when_the_check_stops(interrupted):
    site = interrupted

    site.passes(29 * HOUR, step=29 * HOUR)
    assert site.billed - SPENT_ELSEWHERE == 20

    site.passes(2 * HOUR)
    assert site.billed - SPENT_ELSEWHERE == 21, "the newest ads are read again"


@pytest.mark.soak
def test_a_second_pass_over_ads_of_one_second_that_waits_for_weeks_reports_no_stop(site):
    site.shops[SHOP] = [Account(450, 150, spacing_us=1000)]
    allow(site, 250)
    full = CheckRequest(
        DomainName(SHOP),
        CheckReason.IMPORT,
        force=True,
        limits=CheckLimits(depth=CheckDepth(full=True)),
    )
    site.postgres.checks.request(full)
    allow(site, 6)
    [(checkpoint,)] = site.postgres.run("SELECT checkpoint FROM jobs WHERE state = 'queued'")
    assert (checkpoint["lap"], checkpoint["lap_pages"]) == (1, 1)
    wait(site, 17 * DAY)

    allow(site, 250)

    assert_running_ads(site, 150)
