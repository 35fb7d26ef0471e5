"""A check that is held up is dated by the top of the listing, and costs at most one more search."""

from datetime import timedelta

import pytest

from ppcfetch.days import archive_day
from ppcfetch.operations.clock_change import correct_future_times
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.steady_shop import (
    COUNT,
    MORNING,
    NEWS,
    SHOP,
    Checker,
    SteadyShop,
    serve_shops,
)
from tests.support.wordings import judge_now

pytestmark = pytest.mark.proof

MOSTLY_RUNNING = SteadyShop(450, 1)


@pytest.mark.ci_cases("the top does not")
@pytest.mark.parametrize(
    ("after", "pause", "extra", "is_minimum"),
    [
        # The check's own running time adds to the pause, so this stays far from the limit of two
        # minutes. tests/unit/checks/paging/test_notes.py tests the exact limit.
        (1, timedelta(seconds=30), 0, False),
        (1, HOUR / 2, 1, False),
        (1, 17 * DAY, 1, True),
        (6, 17 * DAY, 0, False),
    ],
    ids=["prompt", "the top reaches back", "the top does not", "beyond the running ads"],
)
def test_a_held_up_check_sends_at_most_one_more_search(
    checker_of, after, pause, *, extra, is_minimum
):
    checker = checker_of(MOSTLY_RUNNING)

    check = checker.check(pause=(after, pause))

    pages = checker.site.postgres.run("SELECT FROM page_log WHERE cursor_in IS NOT NULL")
    assert (check.state, checker.searches) == ("done", 1 + len(pages) + extra)
    assert (checker.count.is_minimum, checker.invented) == (is_minimum, [])
    assert checker.count.checked_on == archive_day(MORNING)
    assert checker.activity.completeness.is_lower_bound == is_minimum
    if extra and not is_minimum:
        assert checker.count.running_ads == checker.shop.running(checker.shown_at)


@pytest.mark.soak
def test_the_next_short_check_makes_a_held_up_check_exact_and_announces_no_old_ad(checker_of):
    checker = checker_of(MOSTLY_RUNNING)
    checker.check(pause=(1, DAY))
    assert checker.count.is_minimum

    checker.passes(HOUR)
    check = checker.check()

    assert (check.kind, check.new > 200, checker.new_ads_of(check)) == ("refresh", True, 0)
    assert checker.count.running_ads == checker.shop.running(checker.shown_at)
    assert (checker.count.is_minimum, checker.invented) == (False, [])


def test_ads_that_a_held_up_check_has_missed_make_no_cutback(checker_of):
    checker = checker_of(MOSTLY_RUNNING)
    checker.check()
    checker.passes(25 * DAY)

    checker.check(pause=(1, DAY))

    assert (checker.count.is_minimum, checker.invented) == (True, [])


def test_a_held_up_check_that_cannot_afford_the_top_ends_without_it(start):
    site = start("serpapi", {"ask_above_pages": 5}, start=MORNING)
    checker = Checker(site, SteadyShop(490, 0))

    check = checker.check(pause=(1, HOUR / 4))

    assert (check.state, checker.searches, checker.count.is_minimum) == ("done", 5, True)


@pytest.mark.soak
def test_a_first_check_that_waits_at_the_hourly_limit_misses_no_ad(start):
    site = start("serpapi", start=MORNING, per_month=250, per_hour=50)
    site.billing.charge(49)
    checker = Checker(site, SteadyShop(300, 0))

    check = checker.check()

    assert check.finished_at - check.asked_at > HOUR / 2
    assert (checker.count.running_ads, checker.count.is_minimum) == (300, False)


def test_a_computer_that_sleeps_as_the_last_response_arrives_reports_no_stop(checker_of):
    checker = checker_of(SteadyShop(150, 0))

    checker.check(pause=(2, 21 * DAY))

    assert checker.invented == []
    assert (checker.count.running_ads, checker.count.checked_on) == (150, archive_day(MORNING))


class HalfPastShop(SteadyShop):
    """Updates its listing only at half past each hour, while no check is running.

    A prompt first check at a provider does not reread the top, so it leaves an ad that moves during
    its few seconds to the next check. Whether that happens would depend on the machine's speed.
    """

    def listed(self, now):
        return super().listed(now - (now - MORNING - HOUR / 2) % HOUR)


@pytest.mark.soak
def test_a_computer_that_is_on_for_an_hour_every_third_day_gets_through_a_list(start):
    site = start("serpapi", start=MORNING, per_month=250, per_hour=50)
    shops = {f"shop{number:02}.example": HalfPastShop(330 + number, 1) for number in range(20)}
    serve_shops(site, shops)
    site.ada.post("/lists", name="Rivals", domains="\n".join(shops))

    for _day in range(5):
        site.passes(HOUR, step=HOUR / 4)
        site.worker.passes(3 * DAY - HOUR)
        site.read_account(force=True)
    judge_now(site.worker.engine)

    assert set(site.states().values()) == {"done"}
    assert site.billed <= len(shops) * (8 + 1), "eight pages each, and at most the top again"
    assert site.postgres.run(NEWS) == []
    for domain, shop in shops.items():
        [count] = site.postgres.run(COUNT, domain=domain)
        truth = shop.running(count.checked_at)
        assert count.running_ads <= truth if count.is_minimum else count.running_ads == truth


def test_a_notification_goes_by_the_end_of_a_delayed_check(checker_of):
    checker = checker_of(SteadyShop(50, 0))
    site = checker.site
    checker.check()
    site.watch([SHOP])
    site.subscribe(even_if_nothing=True)
    site.notifications()
    checker.passes(DAY)
    check = checker.check(pause=(1, 2 * HOUR))
    # Another domain's news was sent while the check waited.
    site.postgres.run("UPDATE subscriptions SET told_until = now() - interval '1 hour'")
    site.postgres.run(
        "INSERT INTO event_queue (domain, task, first_day, last_day)"
        " VALUES (:domain, 'summary', now(), now())",
        domain=SHOP,
    )

    assert check.finished_at - checker.count.checked_at > HOUR
    assert site.notifications() == [], "it waits until the check's results are prepared"
    site.postgres.run("DELETE FROM event_queue")
    assert len(site.notifications()) == 1


@pytest.mark.soak
def test_no_result_stays_in_the_future_when_the_clock_is_set_back(checker_of):
    checker = checker_of(MOSTLY_RUNNING)
    postgres = checker.site.postgres
    checker.check(pause=(1, DAY))
    postgres.passes(-30 * DAY)

    assert correct_future_times(checker.site.worker.engine)

    assert postgres.run("SELECT checked_at <= now() FROM complete_checks") == [(True,)]
    assert postgres.run("SELECT gap_after <= now() FROM domains") == [(True,)]
