"""A listing that is cut short causes no news and no exact count."""

import pytest

from fixtures.emulator.behaviour import Behaviour
from ppcfetch.ad_volume.comparison import compare
from ppcfetch.days import archive_day
from ppcfetch.events.activity import count_queued
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.steady_shop import MORNING, SHOP, SteadyShop, shop_ad

pytestmark = pytest.mark.proof

MOSTLY_OLD, MOSTLY_RUNNING = SteadyShop(20, 2), SteadyShop(450, 1)
NO_CURSOR, NO_RESULTS = {"fault": "list_without_cursor"}, {"fault": "list_without_results"}


def show_only(checker, count, withheld=0):
    """Let the archive list only the shop's most recently shown ads."""
    ads = sorted(checker.shop.listed(checker.site.now), key=lambda ad: ad.last_day, reverse=True)
    checker.show(ads[:count], withheld)


@pytest.mark.ci_cases("emulator-empty_object", "emulator-missing_dates", "searchapi-empty_object")
@pytest.mark.parametrize(
    "fault",
    [
        {"fault": "empty_object", "after_calls": 3},
        NO_RESULTS,
        NO_CURSOR,
        {"fault": "repeat_cursor", "after_calls": 2},
        {"fault": "missing_dates", "after_calls": 1},
    ],
    ids=lambda fault: fault["fault"],
)
@pytest.mark.parametrize("source", ["emulator", "searchapi"])
def test_the_next_check_repairs_a_first_check_with_a_gap(checker_of, source, fault):
    checker = checker_of(MOSTLY_OLD, source)

    first = checker.check(**fault)
    assert (first.state, first.broke_off, first.total_lower >= 700) == ("partial", True, True)
    assert (checker.count.checked_at, checker.count.is_early_count_exact) == (None, False)

    checker.passes(DAY)
    second = checker.check()
    assert (second.kind, second.state, checker.new_ads_of(second)) == ("full", "done", 0)
    assert (checker.count.is_minimum, checker.invented) == (False, [])


@pytest.mark.ci_cases("repeat_cursor")
@pytest.mark.parametrize("fault", ["repeat_cursor", "repeat_page", "empty_page", "endless_pages"])
def test_a_list_that_never_ends_is_not_whole_at_the_lower_bound_of_its_total(checker_of, fault):
    checker = checker_of(SteadyShop(20, 3), "emulator")

    check = checker.check(fault=fault, after_calls=9 if fault == "repeat_cursor" else 10)

    assert (check.found, check.total_lower) == (1000, 1000)
    assert (check.state, checker.invented) == ("partial", [])


@pytest.mark.ci_cases("{'fault': 'empty_object', 'after_calls': 1}")
@pytest.mark.parametrize(
    "fault", [{"fault": "empty_object", "after_calls": 1}, {"fault": "foreign_rows"}], ids=str
)
def test_two_later_checks_with_a_gap_remove_nothing(checker_of, fault):
    checker = checker_of(MOSTLY_RUNNING, "emulator")
    checker.check()
    checker.passes(7 * DAY)

    assert [checker.check(**fault).state for _check in range(2)] == ["partial", "done"]
    assert (checker.count.is_minimum, checker.activity.removed) == (True, {})
    numbers = compare(checker.activity, MORNING.date(), checker.count.checked_on)
    assert (numbers.direction, numbers.before, numbers.is_lower_bound) == (0, None, True)

    checker.passes(20 * DAY)
    assert checker.check().kind == "refresh"
    assert checker.count.running_ads == checker.shop.running(checker.shown_at)
    assert (checker.count.is_minimum, checker.invented) == (False, [])


def test_a_short_check_reads_back_to_the_last_check_without_a_recent_gap(checker_of):
    ended_on = MORNING.date() + 2 * DAY
    ending = tuple(shop_ad(500 + number, last_day=ended_on) for number in range(200))
    checker = checker_of(SteadyShop(250, 0, ending))
    checker.check()
    checker.passes(10 * DAY)
    for _check in range(2):
        checker.check(**NO_CURSOR)

    checker.check()

    stored = checker.site.postgres.run("SELECT last_shown FROM ads")
    assert sum(archive_day(ad.last_shown) == ended_on for ad in stored) == 200


def test_a_list_that_stays_short_is_checked_as_usual_until_a_full_check_fills_it(checker_of):
    checker = checker_of(MOSTLY_OLD)

    checks = []
    for _day in range(3):
        checks.append(checker.check(**NO_CURSOR))
        checker.passes(DAY)

    states = [(check.kind, check.state) for check in checks]
    assert states == [("full", "partial"), ("full", "done"), ("refresh", "done")]
    completeness = checker.activity.completeness
    assert (completeness.is_lower_bound, checker.invented) == (True, [])
    assert completeness.covers(MORNING.date() - 60 * DAY, MORNING.date())
    assert not completeness.covers(MORNING.date() - 90 * DAY, MORNING.date())

    filling = checker.check(full=True)
    assert (checker.count.is_minimum, checker.invented) == (False, [])
    assert checker.new_ads_of(filling) <= 2 * MOSTLY_OLD.daily


LAUNCHED, LONG_AGO = MORNING.date() - 5 * DAY, MORNING.date() - 300 * DAY
LAUNCH = tuple(shop_ad(500 + number, LAUNCHED) for number in range(30))


@pytest.mark.parametrize(
    ("withheld", "acts"),
    [(10, [("ads_launched", LAUNCHED, 30)]), (100, [])],
    ids=["a few", "most"],
)
def test_a_list_that_hides_ads_keeps_the_news_that_it_supports(checker_of, withheld, acts):
    checker = checker_of(SteadyShop(20, 0, (*LAUNCH, shop_ad(600, LONG_AGO, LONG_AGO)), withheld))

    assert [checker.check().state for _check in range(2)] == ["partial", "done"]
    assert (checker.count.running_ads, checker.count.is_minimum) == (50, True)
    assert checker.invented == acts
    started = "SELECT sum(ads) FROM events WHERE kind = 'new_ads' AND day >= :day"
    assert checker.site.postgres.run(started, day=LONG_AGO) == [(31,)]


@pytest.mark.soak
def test_a_check_that_fills_a_gap_announces_an_ad_that_was_listed_late(checker_of):
    checker = checker_of(MOSTLY_OLD)
    for _check in range(2):
        checker.check(**NO_CURSOR)
    late, hidden = shop_ad(500, MORNING.date() - 2 * DAY), shop_ad(501, MORNING.date() - 20 * DAY)
    checker.shop = SteadyShop(20, 2, (late, hidden))
    checker.passes(HOUR / 30)

    assert checker.new_ads_of(checker.check(full=True)) == 1


@pytest.mark.soak
@pytest.mark.parametrize("was_checked", [False, True])
def test_a_delay_does_not_excuse_a_list_that_hides_ads(checker_of, was_checked):
    checker = checker_of(SteadyShop(20, 1, withheld=600))
    for _check in range(2 * was_checked):
        checker.check()

    checker.check(full=True, pause=(2, HOUR / 4))
    assert checker.count.is_minimum
    checker.passes(DAY)
    assert checker.check().kind == "refresh"

    assert checker.count.is_minimum
    assert not checker.activity.completeness.covers(LONG_AGO, MORNING.date())


@pytest.mark.soak
def test_a_short_check_with_rows_of_other_domains_removes_nothing(checker_of):
    checker = checker_of(SteadyShop(330, 1), "emulator")
    checker.check()
    checker.passes(DAY)

    check = checker.check(fault="foreign_rows")

    assert checker.activity.removed == {}
    assert (check.kind, check.state) == ("refresh", "partial")


def test_a_short_list_that_loses_its_running_ads_buys_one_full_check(checker_of):
    old = tuple(shop_ad(500 + age, LONG_AGO, LONG_AGO + age * DAY) for age in range(250))
    checker = checker_of(SteadyShop(150, 0, old, withheld=120))
    for _check in range(2):
        checker.check()
    checker.shop = SteadyShop(0, 0, old, withheld=120)
    acts = checker.invented

    kinds = []
    for days in (16, 1, 1, 1, 1):
        checker.passes(days * DAY)
        kinds.append(checker.check().kind)

    assert kinds == ["refresh", "full", "refresh", "refresh", "refresh"]
    assert [act for act in checker.invented if act.kind != "advertiser_quiet"] == acts


@pytest.mark.soak
def test_a_list_that_stays_short_can_be_taken_down(checker_of):
    checker = checker_of(MOSTLY_OLD)
    for _check in range(2):
        checker.check(**NO_CURSOR)
    checker.shop = SteadyShop(0, 0)
    checker.passes(DAY)

    assert [checker.check().lost for _check in range(2)] == [0, 0]
    checker.passes(DAY)
    assert checker.check().lost == 200


@pytest.mark.soak
def test_a_cut_within_the_total_removes_nothing_until_a_check_a_day_later_agrees(checker_of):
    checker = checker_of(SteadyShop(296, 0))
    checker.check()
    checker.passes(DAY)

    assert checker.check(**NO_CURSOR).state == "partial"
    assert (checker.count.running_ads, checker.activity.removed) == (296, {})
    checker.retry(**NO_CURSOR)
    assert (checker.count.is_minimum, checker.activity.removed) == (True, {})

    checker.passes(DAY)
    checker.check(**NO_CURSOR)
    assert (checker.count.running_ads, checker.count.is_minimum) == (200, False)


@pytest.mark.soak
def test_a_takedown_that_leaves_a_full_page_takes_two_checks(checker_of):
    checker = checker_of(SteadyShop(2500, 0))
    checker.check()
    checker.passes(DAY)
    checker.check()
    show_only(checker, 100)

    assert [checker.check().lost for _check in range(2)] == [0, 2400]


def test_a_whole_check_withdraws_what_an_unnoticed_cut_has_invented(checker_of):
    checker = checker_of(MOSTLY_OLD)
    show_only(checker, 210)
    checker.check()
    assert "ads_launched" in [event.kind for event in checker.invented]
    news = "SELECT id FROM events WHERE is_news AND kind <> 'new_ads'"
    told = checker.site.postgres.run(news)

    checker.passes(DAY)
    checker.check(full=True)

    assert (checker.invented, checker.site.postgres.run(news)) == ([], told)


@pytest.mark.ci_cases("emulator")
@pytest.mark.parametrize("source", ["emulator", "serpapi", "searchapi"])
def test_a_first_check_asks_again_before_it_believes_in_no_ads(checker_of, source):
    checker = checker_of(MOSTLY_OLD, source)
    assert checker.check(fault="empty_object", for_calls=1).found > 700


def test_only_the_first_check_of_a_domain_without_ads_asks_again(checker_of):
    checker = checker_of(SteadyShop(0, 0))

    checker.check()
    assert checker.searches == 2
    checker.passes(DAY)
    checker.check()
    assert checker.searches == 1


def test_reading_all_starts_at_the_top_if_a_check_of_the_newest_ads_has_broken_off(checker_of):
    checker = checker_of(SteadyShop(450, 1), "emulator", ask_above_pages=6)
    site = checker.site
    site.look_up(SHOP)
    site.worker.finish()
    site.watch([SHOP])
    checker.passes(4 * DAY)
    site.postgres.run("UPDATE domains SET continued_at = now()")  # Do not continue it now.
    site.emulator.calls.director.put(Behaviour(fault="repeat_cursor", after_calls=1))
    site.schedule()
    site.worker.finish()
    assert site.checks(SHOP) == [("full", "partial"), ("refresh", "partial")]
    site.emulator.calls.behave_well()

    site.press(SHOP)
    site.worker.finish()
    count_queued(site.worker.engine, DAY)

    assert site.checks(SHOP)[-1] == ("full", "done")
    assert checker.count.running_ads == checker.shop.running(checker.shown_at)
    assert not checker.count.is_minimum
