"""A listing that is cut short, or a check that is held up, causes no news and no exact count."""

from datetime import timedelta

import pytest
from msgspec.structs import replace

from ppcfetch.activity.comparison import compare
from ppcfetch.activity.store import read_activity
from ppcfetch.catalogue.pages.check import read_outcome
from ppcfetch.days import archive_day
from tests.contract.tracking.over_time.billed_rig import DAY, HOUR
from tests.contract.tracking.over_time.steady_shop import MORNING, SHOP, Checker, SteadyShop

pytestmark = pytest.mark.proof

MOSTLY_OLD, MOSTLY_RUNNING = SteadyShop(20, 2), SteadyShop(450, 1)
NO_CURSOR, NO_RESULTS = {"fault": "list_without_cursor"}, {"fault": "list_without_results"}


@pytest.fixture
def checker_of(start):
    def started(shop, source="serpapi"):
        plan = {"per_month": 30_000, "per_hour": 6_000}
        return Checker(start(source, {"ask_above_pages": 1000}, start=MORNING, **plan), shop)

    return started


def activity_of(checker):
    return checker.site.site.services.catalogue.read(read_activity, [SHOP])[SHOP]


def new_ads_of(checker, check):
    fetch = checker.site.postgres.fetches.get(check.id)
    return checker.site.site.services.catalogue.read(read_outcome, fetch).new_ads


def show_only(checker, count, withheld=0):
    """Let the archive list only the shop's most recently shown ads."""
    ads = sorted(checker.shop.listed(checker.site.now), key=lambda ad: ad.last_day, reverse=True)
    checker.show(ads[:count], withheld)


@pytest.mark.parametrize(
    "fault",
    [
        pytest.param({"fault": "empty_object", "after_calls": 3}, marks=pytest.mark.quick),
        NO_RESULTS,
        NO_CURSOR,
        {"fault": "repeat_cursor", "after_calls": 2},
        {"fault": "repeat_page", "after_calls": 2},
        {"fault": "empty_page", "after_calls": 2},
        {"fault": "endless_pages", "after_calls": 2},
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
    assert (second.kind, second.state, new_ads_of(checker, second)) == ("full", "done", 0)
    assert (checker.count.is_minimum, checker.invented) == (False, [])


@pytest.mark.parametrize(
    "fault", [{"fault": "empty_object", "after_calls": 1}, {"fault": "foreign_rows"}], ids=str
)
def test_two_later_checks_with_a_gap_remove_nothing(checker_of, fault):
    checker = checker_of(MOSTLY_RUNNING, "emulator")
    checker.check()
    checker.passes(7 * DAY)

    assert [checker.check(**fault).state for _check in range(2)] == ["partial", "done"]
    assert (checker.count.is_minimum, activity_of(checker).removed) == (True, {})
    numbers = compare(activity_of(checker), MORNING.date(), checker.count.checked_on)
    assert (numbers.direction, numbers.before, numbers.is_lower_bound) == (0, None, True)

    checker.passes(20 * DAY)
    assert checker.check().kind == "refresh"
    assert checker.count.running_ads == checker.shop.running(checker.shown_at)
    assert (checker.count.is_minimum, checker.invented) == (False, [])


def test_a_list_that_stays_short_is_checked_as_usual_until_a_full_check_fills_it(checker_of):
    checker = checker_of(MOSTLY_OLD)

    checks = []
    for _day in range(3):
        checks.append(checker.check(**NO_CURSOR))
        checker.passes(DAY)

    states = [(check.kind, check.state) for check in checks]
    assert states == [("full", "partial"), ("full", "done"), ("refresh", "done")]
    completeness = activity_of(checker).completeness
    assert (completeness.is_lower_bound, checker.invented) == (True, [])
    assert completeness.covers(MORNING.date() - 60 * DAY, MORNING.date())
    assert not completeness.covers(MORNING.date() - 90 * DAY, MORNING.date())

    filling = checker.check(full=True)
    assert (checker.count.is_minimum, checker.invented) == (False, [])
    assert new_ads_of(checker, filling) <= 2 * MOSTLY_OLD.daily


def test_a_list_that_hides_ads_keeps_its_news(checker_of):
    checker = checker_of(SteadyShop(20, 0))
    launched, long_ago = MORNING.date() - 5 * DAY, MORNING.date() - 300 * DAY
    ads = checker.shop.listed(MORNING)
    ads += [replace(ads[-1], number=500 + number, first_day=launched) for number in range(30)]
    ads.append(replace(ads[-1], number=600, first_day=long_ago, last_day=long_ago))
    checker.show(ads, withheld=100)

    assert [checker.check().state for _check in range(2)] == ["partial", "done"]
    assert (checker.count.running_ads, checker.count.is_minimum) == (50, True)
    assert checker.invented == [("ads_launched", launched, 30)]


def test_a_cut_within_the_total_removes_nothing_until_another_check_agrees(checker_of):
    checker = checker_of(SteadyShop(296, 0))
    checker.check()
    checker.passes(DAY)

    assert checker.check(**NO_CURSOR).state == "partial"
    assert (checker.count.running_ads, activity_of(checker).removed) == (296, {})
    assert checker.check(**NO_CURSOR).state == "done"
    assert checker.count.running_ads == 200


def test_exactly_300_ads_are_whole(checker_of):
    checker = checker_of(SteadyShop(300, 0))

    for _day in range(2):
        assert checker.check(full=True).state == "done"
        assert (checker.count.running_ads, checker.count.is_minimum) == (300, False)
        checker.passes(DAY)


def test_a_takedown_that_leaves_a_full_page_takes_two_checks(checker_of):
    checker = checker_of(SteadyShop(2500, 0))
    checker.check()
    checker.passes(DAY)
    show_only(checker, 100)

    assert [checker.check().lost for _check in range(2)] == [0, 2400]


@pytest.mark.quick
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


@pytest.mark.parametrize(
    ("after", "pause", "extra", "is_minimum"),
    [
        (1, timedelta(seconds=119), 0, False),
        (1, HOUR / 2, 1, False),
        pytest.param(1, 17 * DAY, 1, True, marks=pytest.mark.quick),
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
    assert activity_of(checker).completeness.is_lower_bound == is_minimum
    if extra and not is_minimum:
        assert checker.count.running_ads == checker.shop.running(checker.shown_at)


def test_the_next_short_check_makes_a_held_up_check_exact_and_announces_no_old_ad(checker_of):
    checker = checker_of(MOSTLY_RUNNING)
    checker.check(pause=(1, DAY))
    assert checker.count.is_minimum

    checker.passes(HOUR)
    check = checker.check()

    assert (check.kind, check.new > 200, new_ads_of(checker, check)) == ("refresh", True, 0)
    assert checker.count.running_ads == checker.shop.running(checker.shown_at)
    assert (checker.count.is_minimum, checker.invented) == (False, [])


def test_a_held_up_check_that_cannot_afford_the_top_ends_without_it(start):
    site = start("serpapi", {"ask_above_pages": 5}, start=MORNING)
    checker = Checker(site, SteadyShop(490, 0))

    check = checker.check(pause=(1, HOUR / 4))

    assert (check.state, checker.searches, checker.count.is_minimum) == ("done", 5, True)
