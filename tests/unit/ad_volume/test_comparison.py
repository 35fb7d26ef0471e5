"""A period has two numbers from its chart, an arrow only where they earn it, and one remark."""

from dataclasses import replace
from datetime import date, timedelta
from random import Random

import pytest

from ppcfetch.ad_volume.activity import Activity, Completeness, rounded
from ppcfetch.ad_volume.comparison import baseline_period, compare
from ppcfetch.archive.ad import AdFormat
from ppcfetch.reports.facts import Facts
from ppcfetch.reports.period import ReportPeriod
from web.rendering.facts import show_facts

TODAY, DAY = date(2026, 8, 20), timedelta(days=1)
OLD, STILL = date(2024, 1, 1), date(2030, 1, 1)
MAY, JUNE, JULY = (ReportPeriod.month_before(date(2026, month, 1)) for month in (6, 7, 8))


def activity_of(*batches, checked=TODAY, removed=None):
    """Count batches of (ads, first day, last day). `removed` is (ads, day of the removal)."""
    days = [checked - back * DAY for back in range(365, -1, -1)]
    batches = [(ads, first, min(last, checked)) for ads, first, last in batches]
    gone, gone_on = removed or (0, OLD)

    def running(day, grace):
        listed = sum(ads for ads, first, last in batches if first <= day <= last + grace * DAY)
        return listed + gone * (day < gone_on)

    text = AdFormat.TEXT
    return Activity(
        checked,
        OLD,
        max((last for _ads, _first, last in batches), default=None),
        {text: running(checked, 3)},
        {text: [running(day, 3) for day in days[:-1]]},
        {text: [sum(ads for ads, first, _last in batches if first == day) for day in days]},
        [running(day, 0) for day in days[:-1]],
        ended=[sum(ads for ads, _first, last in batches if last == day) for day in days],
        removed={days.index(gone_on): gone} if gone else {},
    )


def line(activity, period=None, today=TODAY):
    facts = Facts(activity, period or ReportPeriod.until(today), is_over=period is not None)
    shown = show_facts(facts, today)
    return {1: "▲ ", 0: "", -1: "▼ "}[shown.direction] + shown.count + shown.after_count


def ago(days):
    return TODAY - days * DAY


def test_a_swap_on_a_months_last_day_does_not_double_the_month():
    oak = activity_of((22, OLD, JUNE.last), (22, JUNE.last, STILL))

    assert line(oak, JUNE) == "23 running ads on average (May: 22); 22 replaced on 30 June"
    assert line(oak, JULY) == "24 running ads on average (June: 23)"


def test_a_cutback_on_a_months_last_day_shows_in_the_next_month():
    elm = activity_of((15, OLD, JUNE.last), (3, OLD, STILL))

    assert line(elm, JUNE) == "18 running ads on average (May: 18)"
    assert line(elm, JULY) == "▼ 4 running ads on average (June: 18)"


def test_a_month_without_any_showing_has_0_on_either_side():
    yew = activity_of((40, OLD, MAY.last), (9, JULY.first, STILL))

    assert line(yew, MAY) == "40 running ads on average (April: 40)"
    assert line(yew, JUNE) == "▼ No running ads on average (May: 40); none since 31 May"
    assert line(yew, JULY) == "▲ 9 running ads on average (June: 0)"


def test_a_tiny_average_is_not_called_none():
    single = activity_of((1, date(2026, 6, 10), date(2026, 6, 10)))

    assert line(single, JUNE) == "under 1 running ad on average (May: 0); none since 10 June"
    assert line(single, JULY).startswith("No running ads on average (June: under 1)")


def test_a_late_launch_is_remarked_beside_its_months_average():
    oak = activity_of(
        (8, OLD, STILL), (25, date(2026, 7, 30), STILL), (1, date(2026, 7, 25), STILL)
    )

    assert line(oak, JULY) == "10 running ads on average (June: 8); 25 began on 30 July"


def test_growth_with_turnover_is_stated():
    shop = activity_of(
        *[(11, OLD, STILL), (2, OLD, ago(22)), (10, OLD, ago(5))],
        *[(36, ago(22), STILL), (70, ago(4), STILL)],
    )

    assert line(shop) == "▲ 117 running ads, up from about 23"


def test_a_fall_after_a_short_gap_has_the_right_sign():
    slide = [(2, ago(31), ago(27 - day)) for day in range(13)]
    shop = activity_of((2, OLD, STILL), (60, OLD, ago(36)), (7, ago(31), STILL), *slide)

    assert line(shop) == "▼ At least 9 running ads, down from about 58"


@pytest.mark.parametrize(
    ("before", "after", "words"),
    [
        (20, 26, "26 running ads (about 20 before)"),
        (20, 27, "▲ 27 running ads, up from about 20"),
        (20, 16, "16 running ads (about 20 before)"),
        (20, 15, "▼ At least 15 running ads, down from about 20"),
        (2, 4, "4 running ads (about 2 before)"),
        (0, 3, "▲ 3 running ads, up from none"),
        (0, 1, "1 running ad (none before)"),
    ],
)
def test_an_arrow_needs_three_ads_and_a_quarter(before, after, words):
    assert line(activity_of((before, OLD, ago(21)), (after, ago(20), STILL))) == words


@pytest.mark.parametrize(
    ("last_shown", "words"),
    [
        (4, "At least 8 running ads (about 20 before)"),
        (13, "At least 8 running ads (about 20 before)"),
        (14, "At least 8 running ads (about 20 before)"),
        (15, "▼ At least 8 running ads, down from about 20"),
    ],
)
def test_a_fall_gets_its_arrow_once_it_has_settled(last_shown, words):
    assert line(activity_of((8, OLD, STILL), (12, OLD, ago(last_shown)))) == words


def test_a_months_fall_is_provisional_only_while_it_is_young():
    batches = (2, OLD, STILL), (30, OLD, date(2026, 7, 19))
    early, late = (activity_of(*batches, checked=date(2026, 8, day)) for day in (1, 2))

    assert line(early, JULY) == "▼ 23 running ads on average (June: 32); provisional"
    assert line(late, JULY) == "▼ 23 running ads on average (June: 32)"


def test_a_replaced_set_makes_no_arrow_and_is_remarked_beside_a_real_one():
    swap = (22, ago(2), STILL)
    steady = activity_of((22, OLD, ago(2)), swap)
    grown = activity_of((10, OLD, ago(2)), (12, ago(25), ago(2)), swap)

    assert line(steady) == "44 running ads (about 22 before); 22 replaced on 18 August"
    assert line(grown) == "▲ 44 running ads, up from about 10; 22 replaced on 18 August"


@pytest.mark.parametrize(
    ("changes", "has_rare_ads"),
    [
        ({"completeness": Completeness(is_lower_bound=True)}, False),
        ({"uncounted": [20] * 359 + [0] * 6}, True),  # They ran until the day before the week.
    ],
)
def test_only_rare_ads_are_blamed_for_a_minimum(changes, has_rare_ads):
    shop = replace(activity_of((20, OLD, STILL)), **changes)
    facts = Facts(shop, ReportPeriod(ago(6), TODAY), is_compared_with_start=True)

    shown = show_facts(facts, TODAY)

    assert shown.baseline.startswith("at least 20")
    assert ("shown only rarely" in shown.explanation) == has_rare_ads


def test_removed_ads_make_no_fall_in_their_period_or_the_next():
    shop = activity_of((4, OLD, STILL), removed=(30, date(2026, 6, 16)))
    left = "; 30 left the archive on 16 June"

    assert line(shop, JUNE) == f"19 running ads on average (May: 34){left}"
    assert line(shop, JULY) == f"4 running ads on average (June: 19){left}"
    assert line(shop) == "4 running ads (about 4 before)"


@pytest.mark.parametrize("day", range(1, 18))
def test_a_takedown_makes_no_fall_although_the_days_before_it_have_no_count(day):
    missed_on = date(2026, 7, day)
    shop = activity_of((48, OLD, missed_on - 7 * DAY))
    place = (missed_on - shop.first_day).days
    shop = replace(shop, removed={place: 48}, unseen=dict.fromkeys(range(place - 3, place), 48))

    numbers = compare(shop, JULY.first, JULY.last, is_over=True)

    assert (numbers.before, numbers.direction, numbers.is_fall_by_removal) == (48, 0, True)


@pytest.mark.parametrize(
    ("removed", "remark"), [(1, "none since 10 June"), (20, "20 left the archive on 12 June")]
)
def test_only_a_big_removal_is_why_no_ad_runs(removed, remark):
    shop = activity_of((20, OLD, date(2026, 6, 10)), removed=(removed, date(2026, 6, 12)))

    assert line(shop, JUNE).endswith(f"; {remark}")


def test_an_early_removal_hides_no_later_fall():
    shop = activity_of((4, OLD, STILL), (20, OLD, JUNE.last), removed=(30, date(2026, 6, 2)))

    assert line(shop, JULY) == "▼ 6 running ads on average (June: 25)"


@pytest.mark.parametrize(
    ("checked", "words"),
    [
        (date(2026, 7, 30), "9 running ads on average (June: 9)"),
        (date(2026, 7, 14), "9 running ads on average until 14 Jul 2026 (June: 9)"),
        (date(2026, 7, 13), "9 running ads on 13 Jul 2026, when we last looked"),
    ],
)
def test_an_average_needs_14_known_days(checked, words):
    assert line(activity_of((9, OLD, STILL), checked=checked), JULY) == words


def test_half_of_a_short_period_is_enough_and_the_horizon_leaves_one_number():
    shop = activity_of((9, OLD, STILL), checked=ago(10))

    assert [shop.average(ago(first), ago(first - 9)) for first in (14, 13)] == [9, None]
    assert line(shop, ReportPeriod(ago(365), ago(11))) == "9 running ads on average"


@pytest.mark.parametrize(
    ("first", "last", "is_over", "earlier"),
    [
        ("03-01", "03-31", True, ("02-01", "02-28")),
        ("03-01", "03-10", False, ("02-01", "02-28")),
        ("03-01", "03-30", False, ("01-30", "02-28")),
        ("03-01", "03-10", True, ("01-30", "02-28")),
        ("04-01", "05-10", True, ("02-20", "03-31")),
    ],
)
def test_the_period_before(first, last, is_over, earlier):
    first, last, *earlier = (date.fromisoformat(f"2026-{day}") for day in (first, last, *earlier))

    assert baseline_period(first, last, is_over=is_over) == tuple(earlier)


@pytest.mark.parametrize("seed", range(20))
def test_no_arrow_points_against_its_numbers(seed):
    random, arrows = Random(seed), 0
    starts = (ago(random.randrange(200)) for _ in range(12))
    shop = activity_of(
        *((random.randint(1, 30), first, first + random.randrange(40) * DAY) for first in starts)
    )

    for last in map(ago, range(120)):
        for is_over in (False, True):
            numbers = compare(shop, last - 29 * DAY, last, is_over=is_over)
            gain = rounded(numbers.ads) - rounded(numbers.before)
            assert not numbers.direction or numbers.direction * gain >= 3
            arrows += abs(numbers.direction)

    assert arrows
