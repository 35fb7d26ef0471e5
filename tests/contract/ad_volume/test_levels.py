"""Which ads count as running, on which days, and what the change over a period is."""

import random
from datetime import timedelta

import pytest

from ppcfetch.ad_content.summary import finish_check, finish_queued
from ppcfetch.ad_volume.counting import count_by_day
from ppcfetch.archive.ad import AdFormat
from ppcfetch.events.activity import count_if_awaited
from tests.contract.ad_volume.rival import days
from tests.contract.events.events_rig import SHOES
from tests.contract.pages_rig import rows

pytestmark = pytest.mark.proof

TEXT, VIDEO = AdFormat.TEXT, AdFormat.VIDEO


def test_an_ad_counts_until_three_days_after_its_last_showing_on_every_day(rival):
    rival.runs(2, days(-500))
    rival.runs(1, days(-10, -3), VIDEO)
    rival.runs(4, days(-10, -4), VIDEO)
    rival.runs(1, [0])
    rival.runs(9, days(-400, -366))

    activity = rival.checked(0)

    assert activity.running_by_format == {TEXT: 3, VIDEO: 1}
    assert (activity.first_day, activity.last_day) == (rival.day(-365), rival.day(-1))
    assert activity.counts == {TEXT: [11] * 3 + [2] * 362 + [3], VIDEO: [0] * 355 + [5] * 10 + [1]}
    assert activity.started_by_format(rival.day(-900), rival.day(5)) == {VIDEO: 5, TEXT: 1}
    assert [activity.running_on(rival.day(day)) for day in (-366, -1, 0)] == [None, 7, 4]


def test_a_domain_that_was_not_checked_lately_keeps_its_count_and_shows_no_fall(rival):
    rival.runs(8, days(-200))

    activity = rival.checked(-60, -20)

    assert (activity.running_ads, activity.checked_on) == (8, rival.day(-20))
    assert (rival.compared(-30, -20).before, rival.compared(-30, -20).direction) == (8, 0)
    assert rival.compared(-19).is_outdated


def test_a_replacement_on_the_last_day_is_no_change(rival):
    rival.runs(20, days(-90, -1))
    rival.runs(20, days(-1))

    assert rival.checked(0).totals[-2:] == [20, 40]
    assert rival.compared().direction == 0


@pytest.mark.ci_cases("13-True")
@pytest.mark.parametrize(("age", "is_provisional"), [(13, True), (14, False)])
def test_a_young_fall_is_provisional(rival, age, is_provisional):
    rival.runs(10, days(-200))
    rival.runs(10, days(-200, -age))

    rival.checked(-50, 0)

    numbers = rival.compared()
    assert (numbers.before, numbers.ads, numbers.is_provisional) == (20, 10, is_provisional)


def run_a_long_tail(rival, seed, *, is_halved):
    """Plan 300 ads that are shown anything from daily to monthly."""
    dice = random.Random(seed)
    for number in range(300):
        share, last = 30 ** -dice.random(), -15 if is_halved and number % 2 else 0
        rival.runs(1, [day for day in days(-500, last) if dice.random() < share])


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(3))
def test_an_unchanged_shop_with_a_long_tail_stays_within_a_tenth(rival, seed):
    run_a_long_tail(rival, seed, is_halved=False)

    for day in (-28, -21, -7, 0):
        activity, numbers = rival.checked(day), rival.compared(day - 30, day)

        assert numbers.ads == pytest.approx(numbers.before, rel=0.1)
        assert activity.totals[-1] >= 0.9 * max(activity.totals)
        assert activity.totals[-1] == pytest.approx(activity.running_ads, rel=0.1)
    assert rival.volume_changes() == []


@pytest.mark.ci_cases("0")
@pytest.mark.parametrize("seed", range(5))
def test_a_shop_with_a_long_tail_shows_that_it_has_halved_its_ads(rival, seed):
    run_a_long_tail(rival, seed, is_halved=True)

    regular, numbers = rival.checked(0).regular, rival.compared()

    assert regular[-1] == pytest.approx(regular[-31] / 2, rel=0.25)
    assert numbers.direction == -1
    assert numbers.ads < 0.7 * numbers.before, "the rare ads that still run are on both sides"


def test_a_pause_that_checks_have_seen_outlasts_the_return_of_the_ads(rival):
    rival.runs(2, days(-300))
    rival.runs(6, days(-300, -280) + days(-4))

    activity = rival.checked(-7, 0)

    assert activity.totals[-281:] == [8] * 5 + [2] * 272 + [8] * 4
    assert (rival.compared().before, rival.compared().ads) == (2, 8)


def test_a_vanished_account_keeps_its_past_and_makes_no_fall(rival):
    rival.runs(10, days(-400))
    old = rival.runs(30, days(-400, -45), by="AR02")
    new = rival.runs(30, days(-44), by="AR02")
    rival.checked(-30)
    short = rival.check(-10, *rival.listed_on(-10, without=old + new))
    rival.run(
        "UPDATE fetches SET kind = 'refresh', until = :at WHERE id = :id",
        at=rival.at(-33),
        id=short,
    )
    rival.run("UPDATE domains SET walked_in = (SELECT min(id) FROM fetches)")
    rival.sweep()

    gone = rival.activity()
    counts = [gone.running_on(rival.day(day)) for day in (-100, -27, -26, -11, -10)]
    assert counts == [40, 40, None, None, 10]
    assert gone.removals(gone.first_day, gone.checked_on) == {rival.day(-10): 30}
    assert rival.compared(-35, -10).direction == rival.compared(-130, -100).direction == 0
    assert set(rival.checked(0).totals[-35:]) == {40}
    assert rival.volume_changes() == []


def test_a_list_that_ends_early_keeps_the_past(rival):
    old = rival.runs(20, days(-400, -11))
    rival.runs(20, days(-10))
    rival.checked(-1)

    assert rival.checked(0, without=old).totals == [20] * 355 + [40] * 3 + [20] * 7
    assert rival.volume_changes() == []


@pytest.mark.soak
def test_a_doubted_check_changes_nothing_and_a_takedown_is_no_fall(rival):
    every = rival.runs(30, days(-100))
    rival.checked(-30)

    assert rival.checked(-29, without=every).running_ads == 30
    assert rival.checked(-28, without=every).running_ads == 0
    assert rival.checked(-10, 0, without=every).totals[-31:] == [30] * 2 + [0] * 29
    assert [act for act in rival.volume_changes() if act[1] > -100] == []


def test_nothing_is_counted_from_an_incomplete_first_check(rival):
    rival.runs(40, days(-20))
    rival.check_halfway(*rival.listed_on(0))
    rival.sweep()
    assert rival.activity() is None


@pytest.mark.ci_cases("schedule-1-False")
@pytest.mark.parametrize(
    ("reason", "ads", "is_at_once"),
    [("person", 10_000, True), ("person", 10_001, False), ("schedule", 1, False)],
)
def test_only_a_small_check_that_somebody_awaits_is_counted_at_once(rival, reason, ads, is_at_once):
    rival.check(0, rival.ad(1, -5, 0))
    rival.run("UPDATE fetches SET reason = :reason", reason=reason)
    rival.run("UPDATE domains SET ads = :ads", ads=ads)

    with rival.engine.begin() as connection:
        count_if_awaited(connection, SHOES)

    assert (rival.activity() is not None) == is_at_once
    rival.sweep()
    assert rival.activity().running_ads == 1


def test_a_scheduled_check_that_somebody_has_promoted_is_counted_at_once(rival):
    rival.check(0, rival.ad(1, -5, 0))
    rival.run("UPDATE fetches SET reason = 'schedule', promoted_at = now()")

    with rival.engine.begin() as connection:
        count_if_awaited(connection, SHOES)

    assert rival.activity().running_ads == 1


def test_counting_in_parts_gives_the_same(rival):
    run_a_long_tail(rival, 0, is_halved=True)
    rival.checked(0)

    with rival.engine.connect() as connection:
        whole, in_parts = (
            count_by_day(connection, SHOES, rival.day(0), 0, batch_size=ads) for ads in (1000, 40)
        )

    assert in_parts == whole


@pytest.mark.quick
def test_a_short_check_of_a_large_domain_leaves_its_summary_and_previews_to_the_sweep(rival):
    done = "SELECT FROM domain_summaries UNION ALL SELECT FROM jobs WHERE kind = 'previews'"
    rival.check(0, rival.ad(1, -5, 0))
    rival.run("UPDATE fetches SET kind = 'refresh'")
    rival.run("UPDATE domains SET ads = 10001")
    with rival.engine.begin() as connection:
        finish_check(connection, SHOES, previews=10, with_countries=False)
    assert rows(rival.engine, done) == []

    assert finish_queued(rival.engine, timedelta(0), previews=10) == 1

    assert len(rows(rival.engine, done)) == 2
