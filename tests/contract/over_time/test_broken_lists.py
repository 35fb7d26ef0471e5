"""A list that breaks off is an incomplete check."""

from itertools import pairwise

import pytest
from lxml import html

from fixtures.emulator.behaviour import Behaviour
from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.request import CheckLimits, CheckRequest
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.operations.retention import Pruner, RetentionPolicy
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.shops import Account
from tests.contract.over_time.test_watches import SHOP, grow, live, watched

pytestmark = pytest.mark.proof

NO_CURSOR, NO_RESULTS = "list_without_cursor", "list_without_results"
BOTH_NUMBERS = "The archive’s list broke off after 200 of 900–1,000 ads."


def break_off(site, fault=NO_CURSOR):
    site.emulator.calls.director.put(Behaviour(fault=fault, domain=SHOP))


def shown(site):
    return " ".join(html.fromstring(site.page(SHOP)).text_content().split())


def count(site):
    return site.postgres.run("SELECT running_ads, checked_on FROM domain_activity")[0]


def kinds_of_news(site):
    return [row.kind for row in site.postgres.run("SELECT kind FROM events WHERE is_news")]


@pytest.mark.soak
@pytest.mark.parametrize(
    ("source", "fault", "full_walk_days"),
    [
        ("serpapi", NO_CURSOR, 30),
        ("serpapi", NO_RESULTS, 1),
        ("searchapi", NO_CURSOR, 1),
        ("searchapi", NO_RESULTS, 30),
        ("emulator", NO_CURSOR, 1),
        ("emulator", NO_RESULTS, 30),
    ],
)
def test_the_last_count_stays_with_its_date(start, source, fault, full_walk_days):
    settings = {"full_walk_days": full_walk_days}
    site = watched(start, Account(950, 750), source=source, settings=settings)
    before = count(site), kinds_of_news(site)
    break_off(site, fault)

    site.worker.passes(2 * DAY)
    request = CheckRequest(
        DomainName(SHOP), CheckReason.COMMAND, limits=CheckLimits(depth=site.worker.settings.depth)
    )
    site.postgres.checks.request(request)
    while (wait := site.worker.work()) is not None:
        site.worker.passes(wait)

    assert {state for _, state in site.checks(SHOP)[1:]} == {"partial"}
    assert (count(site), kinds_of_news(site)) == before
    assert BOTH_NUMBERS in shown(site)
    running = count(site).running_ads
    assert 745 <= running <= 750, "the emulator lists a few ads with impossible dates"
    assert f"{running} running ads" in shown(site)
    assert "left the archive" not in shown(site)
    key = {"Authorization": f"Bearer {site.ada.key}"}
    answer = site.ada.browser.get(f"/api/v1/domains/{SHOP}", headers=key).json
    assert answer["running_ads"] == running


@pytest.mark.soak
def test_a_list_whose_total_has_fallen_too_is_believed_at_once(start):
    site = watched(start, Account(200, 200), Account(750, 550))
    site.shops[SHOP].pop()

    live(site)

    assert (site.checks(SHOP)[1:], count(site).running_ads) == ([("full", "done")], 200)


@pytest.mark.soak
def test_a_takedown_whose_total_falls_too_takes_two_checks(start):
    site = watched(start, Account(10, 10), Account(440, 440))
    site.shops[SHOP].pop()

    assert "440 ads" in live(site, 2)
    assert site.postgres.run("SELECT lost FROM fetches ORDER BY id") == [(0,), (0,), (440,)]


@pytest.mark.soak
def test_a_list_that_stays_short_is_checked_as_usual_and_is_no_takedown(start):
    site = watched(start, Account(4450, 4450), source="emulator", settings={"schedule_hours": 24})
    site.subscribe(frequency=Frequency.WEEKLY)
    break_off(site)

    told = live(site)
    site.worker.passes(11 * DAY)
    Pruner(site.worker.engine, RetentionPolicy(DAY, DAY, DAY)).prune(HOUR)
    told += live(site, 3)

    assert site.checks(SHOP)[-3:] == [("full", "done")] * 3
    assert "can fix that" not in told
    assert "left the archive" not in told + shown(site)
    assert count(site).running_ads == 200
    assert site.postgres.run("SELECT FROM fetches WHERE is_doubted OR lost > 0") == []
    assert "minimums, because the archive’s list of ads keeps breaking off" in shown(site)
    assert kinds_of_news(site) == ["tracking_began"]


@pytest.mark.soak
def test_the_page_names_the_kind_of_check_that_ends_a_short_list(start):
    site = start("emulator", {"full_walk_days": 3})
    site.shops[SHOP] = [Account(450, 50)]
    break_off(site)
    site.look_up(SHOP)
    site.press(SHOP)
    site.worker.work()
    site.emulator.calls.behave_well()

    site.worker.passes(2 * DAY)
    site.look_up(SHOP)
    assert site.checks(SHOP)[-1] == ("refresh", "done")
    assert "That ends when a full check gets the whole list." in shown(site)

    site.worker.passes(2 * DAY)
    site.look_up(SHOP)
    assert site.checks(SHOP)[-1] == ("full", "done")
    assert "keeps breaking off" not in shown(site)


@pytest.mark.soak
def test_a_new_advertiser_is_told_at_once_and_only_once(start):
    site = watched(start, Account(450, 350))
    before = count(site).running_ads
    break_off(site)
    grow(site, 7)

    told = live(site)
    news = kinds_of_news(site)
    site.emulator.calls.behave_well()
    later = live(site)

    assert ("A new advertiser" in told, later) == (True, "")
    assert (kinds_of_news(site), count(site).running_ads) == (news, before + 7)
    assert "broke off" not in shown(site)


@pytest.mark.soak
def test_ads_that_came_since_the_last_full_check_are_expected_too(start):
    site = watched(start, Account(150, 50))
    grow(site, 300)
    live(site)
    break_off(site)

    live(site)

    assert site.checks(SHOP)[1:3] == [("refresh", "done"), ("full", "partial")]


def test_a_broken_list_neither_completes_nor_counts_a_partly_read_domain(start):
    site = start("emulator", {"ask_above_pages": 4})
    site.shops[SHOP] = [Account(450, 450)]
    site.look_up(SHOP)
    site.ada.post(f"/domains/{SHOP}/watch")
    site.postgres.run("UPDATE fetches SET needs_consent = false")  # as if it had failed
    break_off(site)

    site.worker.passes(DAY)
    site.press(SHOP)
    site.worker.work()

    assert "broke off after 200 of 400–500 ads" in shown(site)
    stored = "SELECT checked_at, is_early_count_exact, early_count > 200 FROM domains"
    assert site.postgres.run(stored) == [(None, False, True)]


@pytest.mark.soak
def test_only_the_first_repeat_comes_before_the_interval(start):
    site = watched(start, Account(450, 350))
    break_off(site)

    site.passes(4 * DAY, step=4 * HOUR)

    checks = site.postgres.run("SELECT asked_at FROM fetches WHERE broke_off ORDER BY id")
    waits = [later.asked_at - earlier.asked_at for earlier, later in pairwise(checks)]
    assert [wait.days for wait in waits] == [0, 1, 1]


@pytest.mark.soak
def test_repeats_stay_within_the_share(start):
    site = watched(start, Account(450, 350), plan=20)
    share, before = site.quota.automatic_left, site.billed
    break_off(site, NO_RESULTS)

    site.passes(28 * DAY, step=2 * DAY)

    assert site.postgres.run("SELECT FROM fetches WHERE broke_off")
    assert site.billed - before <= share
