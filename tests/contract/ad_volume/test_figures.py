"""Every number in a volume change, and beside a count, is one that a reader can recount."""

import pytest

from ppcfetch.ad_volume.comparison import compare
from ppcfetch.ad_volume.comparison_sentences import describe_before, explain_high_count, remark_on
from ppcfetch.archive.ad import AdFormat
from tests.contract.ad_volume.rival import days
from tests.contract.pages_rig import rows

pytestmark = pytest.mark.proof

IMAGE, VIDEO = AdFormat.IMAGE, AdFormat.VIDEO
EVENTS = "SELECT id, day, ads, act, position FROM events ORDER BY id"
AS_AFTER_AN_UPGRADE = """
INSERT INTO event_queue (domain, task, first_day, last_day)
SELECT domain, 'activity', checked_on, checked_on FROM domain_activity
"""


def said(rival, first=-29, last=0):
    """Return the second number of a period, and its remark."""
    activity = rival.activity()
    numbers = compare(activity, rival.day(first), rival.day(last), is_over=last < 0)
    words = describe_before(numbers), str(remark_on(activity, numbers, rival.day(0)))
    return "; ".join(filter(None, words))


def figures(rival):
    acts = rows(rival.engine, "SELECT act FROM events WHERE act IS NOT NULL")
    return [(one["act"]["before"], one["act"]["after"]) for one in acts]


@pytest.mark.ci_cases("batches2-about 22 before; 22 began on {-1}")
@pytest.mark.parametrize(
    ("batches", "words"),
    [
        ([(8, days(-200)), (25, days(-2))], "about 8 before; 25 began on {-2}"),
        ([(22, days(-200, -2)), (22, days(-2))], "about 22 before; 22 replaced on {-2}"),
        ([(22, days(-200, -1)), (22, days(-1))], "about 22 before; 22 began on {-1}"),
        ([(8, days(-200)), (12, days(-200, -4))], "about 20 before"),
        ([(8, days(-200)), (12, days(-200, -30) + days(-1))], "about 20 before"),
        ([(20, days(-200, -4))], "about 20 before; none since {-4} (provisional)"),
        ([(20, days(-200, -14))], "about 20 before; none since {-14}"),
        ([(20, days(-200, -15))], "down from about 20; none since {-15}"),
        ([(25, days(-200, -3))], "about 25 before"),
        ([(10, days(-200)), (20, days(-20)), (1, [-2])], "up from about 10"),
        ([(5, [first, first + 1]) for first in range(-70, 0)], "about 25 before"),
    ],
)
def test_the_words_beside_a_count_follow_the_stored_ads(rival, batches, words):
    for ads, shown in batches:
        rival.runs(ads, shown)

    rival.checked(-10, 0)

    assert said(rival) == words.format_map({str(day): rival.date(day) for day in range(-20, 0)})


@pytest.mark.ci_cases("batches0--8-False", "batches1--8-True")
@pytest.mark.parametrize(
    ("batches", "day", "is_replacement"),
    [
        # As many ads begin and end on each day in both cases: a sale, and a slow replacement.
        ([(30, days(-200)), (24, days(-13, -8))], -8, False),
        ([(6, days(-200)), (24, days(-200, -8)), (24, days(-13))], -8, True),
        ([(21, days(-200)), (24, days(-6, -2))], 0, False),
        ([(21, days(-200)), (24, [-8])], -6, False),
        # Old ads end after a sale has come and gone.
        ([(24, days(-200, -8)), (6, days(-200)), (24, days(-13, -11))], -8, False),
        # A set that ran for a week is replaced too.
        ([(24, days(first, first + 6)) for first in range(-70, 0, 7)], -7, True),
    ],
)
def test_ads_that_began_and_ended_replace_none(rival, batches, day, is_replacement):
    for ads, shown in batches:
        rival.runs(ads, shown)

    remark = explain_high_count(rival.checked(0), rival.day(day), rival.day(0))

    assert remark == (f"24 replaced on {rival.date(-8)}" if is_replacement else "")


def test_a_past_day_keeps_its_count_while_the_ads_rotate(rival):
    for first in range(-60, 1):
        rival.runs(5, [first, first + 1])

    counts = {rival.checked(day).running_on(rival.day(-8)) for day in (-8, -7, 0)}

    assert counts == {25}


@pytest.mark.quick
def test_a_removal_is_told_in_place_of_a_fall_and_the_month_before_keeps_its_words(rival):
    rival.runs(4, days(-200))
    gone = rival.runs(10, days(-200), by="AR02") + rival.runs(20, days(-50), by="AR02")
    rival.checked(-9)
    before = rival.activity().running_on(rival.day(-31)), said(rival, -62, -31)

    activity = rival.checked(-8, 0, without=gone)

    assert (activity.running_on(rival.day(-31)), said(rival, -62, -31)) == before
    assert before == (34, "previous 32 days: 14")
    assert activity.started_by_format(rival.day(-60), rival.day(-31)) == {AdFormat.TEXT: 20}
    assert said(rival) == f"about 28 before; 30 left the archive on {rival.date(-8)}"


def test_a_removal_keeps_its_day_after_retention_has_deleted_the_old_checks(rival):
    rival.runs(4, days(-200))
    gone = rival.runs(10, days(-200), by="AR02")
    rival.checked(-100)
    counts = rival.checked(-99, -50, 0, without=gone).totals
    old = "FROM fetches WHERE id < (SELECT max(id) - 1 FROM fetches)"
    rival.run(f"INSERT INTO fetch_times SELECT id, finished_at {old}")
    rival.run(f"DELETE {old}")

    activity = rival.checked(0, without=gone)

    assert activity.totals == counts
    assert activity.removals(activity.first_day, rival.day(0)) == {rival.day(-99): 10}


@pytest.mark.soak
def test_a_launch_over_several_days_keeps_its_counts_when_another_ad_ends(rival):
    rival.runs(9, days(-400))
    rival.runs(1, days(-400, -4))
    for day in (-10, -9, -8):
        rival.runs(8, days(day))

    rival.checked(*range(-11, -6))
    assert str(rival.lines()[0]).endswith(", and now runs 34 ads instead of 10")
    assert figures(rival) == [(10, 34)]

    rival.checked(0)
    assert rival.lines()[0].subject == "24 text ads"
    assert str(rival.lines()[0]).endswith(", and went from 10 to 34 running ads")


def test_several_new_formats_are_told_with_all_the_ads_that_their_link_opens(rival):
    rival.runs(30, days(-400))
    for ads, ad_format in ((6, VIDEO), (4, IMAGE), (2, AdFormat.TEXT)):
        rival.runs(ads, days(-5), ad_format)

    rival.checked(-1, 0)

    [line] = rival.lines()
    assert line.subject == "6 video, 4 image and 2 text ads"
    assert "they include its first image and video ads" in line.suffix
    assert "format" not in line.path


@pytest.mark.ci_cases("-21-")
@pytest.mark.parametrize(
    ("last", "words"),
    [(-21, ""), (-20, ""), (-19, "none since"), (-16, "none since")],
)
def test_a_stop_is_remarked_from_its_first_day_without_ads(rival, last, words):
    rival.runs(12, days(-200, -20))

    rival.checked(0)

    assert said(rival, -50, last).partition("; ")[2].removesuffix(f" {rival.date(-20)}") == words


def test_a_new_format_that_is_listed_two_days_behind_is_not_also_a_launch(rival):
    rival.runs(12, days(-400, -2))
    for ads, first in ((9, -7), (9, -6), (11, -3)):
        rival.runs(ads, days(first, -2), VIDEO)

    rival.checked(0)

    assert rival.volume_changes() == [("format_new", -7, 29, False)]


@pytest.mark.ci_cases("1--17-1 left the archive on")
@pytest.mark.parametrize(
    ("removed", "last_shown", "words"),
    [(1, -20, "none since"), (1, -17, "1 left the archive on"), (8, -20, "8 left the archive on")],
)
def test_a_stop_is_blamed_on_the_archive_only_for_many_ads_or_the_last_ones(
    rival, removed, last_shown, words
):
    rival.runs(20, days(-400, -20))
    gone = rival.runs(removed, days(-400, last_shown))
    rival.checked(-17)

    rival.checked(-10, 0, without=gone)

    assert said(rival).endswith(f"; {words} {rival.date(-20 if words == 'none since' else -10)}")


def ended_between(rival, first, last):
    return f"/ads?ended={rival.day(first)}..{rival.day(last)}"


def test_a_stop_after_a_cutback_has_the_ads_that_were_left(rival):
    rival.runs(6, days(-400, -45))
    rival.runs(6, days(-400, -30))

    rival.checked(-31, 0)

    cutback, stop = rival.lines()
    assert cutback.subject == "from 12 to 6 running ads"
    assert stop.suffix == "; 6 had been running"
    assert stop.path.endswith(ended_between(rival, -33, -30))


@pytest.mark.ci_cases("endings2--31--29-counts2")
@pytest.mark.parametrize(
    ("endings", "day", "last", "counts"),
    [
        ([(6, -37), (1, -30)], -37, -30, (13, 6)),
        ([(1, -37), (6, -30)], -30, -30, (12, 6)),
        ([(4, -31), (3, -30), (3, -29)], -31, -29, (13, 3)),
    ],
)
def test_a_cutback_is_dated_by_its_largest_step(rival, endings, *, day, last, counts):
    rival.runs(13 - sum(ads for ads, _last in endings), days(-400))
    for ads, last_shown in endings:
        rival.runs(ads, days(-400, last_shown))

    rival.checked(*range(-21, 1, 7))

    assert rival.volume_changes() == [("ads_cut_back", day, counts[0] - counts[1], True)]
    assert figures(rival) == [counts]
    assert rival.lines()[0].path.endswith(ended_between(rival, day - 3, last))


def test_stored_volume_changes_are_corrected_without_news(rival):
    rival.runs(6, days(-400))
    rival.runs(6, days(-400, -137))
    rival.runs(1, days(-400, -130))
    rival.checked(0)
    right = rows(rival.engine, EVENTS)
    rival.run(
        "UPDATE events SET day = day + 7, ads = 9, act = act || :old WHERE act IS NOT NULL",
        old='{"before": 15, "days": 1, "established_after": 14}',
    )
    rival.run(AS_AFTER_AN_UPGRADE)

    rival.sweep()

    assert rows(rival.engine, EVENTS) == right
    assert figures(rival) == [(13, 6)]


@pytest.mark.ci_cases("True-2-3")
@pytest.mark.parametrize("ads", [3, 20])
@pytest.mark.parametrize("longer", [0, 2])
@pytest.mark.parametrize("is_back", [False, True])
def test_one_ad_that_leaves_the_archive_neither_loses_nor_doubles_a_stop(
    rival, ads, longer, is_back
):
    rival.runs(ads - 1, days(-400, -50))
    dropped = rival.runs(1, days(-400, -50 + longer))
    rival.checked(-47)

    rival.checked(-40, -33, without=dropped)
    assert [act[:2] for act in rival.volume_changes()] == [("ads_stopped", -50 + longer)]

    rival.checked(*range(-26, 1, 13), without=() if is_back else dropped)
    assert (rival.volume_changes(), len(rival.lines())) == ([], 1)


def test_a_stop_that_many_removed_ads_kept_in_doubt_is_still_told(rival):
    rival.runs(20, days(-400, -50))
    dropped = rival.runs(8, days(-400, -49))
    rival.checked(-47)

    rival.checked(-40, -33, -26, -19, without=dropped)
    assert rival.volume_changes() == []

    rival.checked(-12, -5, without=dropped)
    assert rival.volume_changes() == [("ads_stopped", -49, 28, True)]


def test_the_last_ad_leaving_the_archive_is_no_stop(rival):
    rival.runs(19, days(-400, -40))
    last = rival.runs(1, days(-400))
    rival.checked(-21)
    assert [act[0] for act in rival.volume_changes()] == ["ads_cut_back"]

    rival.checked(-20, -10, 0, without=last)

    assert rival.volume_changes() == []


def test_a_correction_does_not_credit_the_owner_with_a_newcomers_launch(rival):
    rival.runs(10, days(-400))
    rival.runs(25, days(-40), by="AR02", name="Shoes Outlet")
    rival.checked(-35, 0)
    rival.run(AS_AFTER_AN_UPGRADE)

    rival.sweep()

    assert [line.prefix for line in rival.lines()] == ["Shoes Outlet started"]
