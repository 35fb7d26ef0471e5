"""What a check knows, by how its reading went, and what that leaves of a domain's gaps."""

from dataclasses import replace
from datetime import timedelta

import pytest

from ppcfetch.archive.ad import TotalRange
from ppcfetch.checks.lifecycle.coverage import Coverage, assess
from ppcfetch.checks.lifecycle.gaps import Gaps, gaps_after_check
from ppcfetch.checks.lifecycle.reading import MAX_READING_TIME, ListingEnd, Reading
from ppcfetch.checks.lifecycle.remainder import LISTED_FOR, EarlierChecks, Remainder
from ppcfetch.days import ARCHIVE_LAG, archive_day, start_of
from tests.support.builders import NOON

DAY, SECOND = timedelta(days=1), timedelta(seconds=1)
RUNNING_FROM = start_of(archive_day(NOON) - ARCHIVE_LAG)
RUNNING, LAST_WEEK, OLD = NOON - DAY, NOON - 7 * DAY, NOON - 40 * DAY
UNFINISHED, FAR_ENOUGH, LAST_PAGE, ABRUPT, EMPTY_PAGE, FAULT = ListingEnd
NOTHING, UNREAD, UNKNOWN, MOVED, WITHHELD = Remainder
WHOLE = Coverage(NOON)
DELAYED = Coverage(NOON, has_recent_gap=True)
DELAYED_AND_SHORT = Coverage(NOON, MOVED, OLD, has_recent_gap=True)
CUT_IN_THE_PAST = Coverage(NOON, WITHHELD, OLD)
CUT_AMONG_RUNNING = Coverage(NOON, WITHHELD, RUNNING, has_recent_gap=True)
CUT_AT_THE_TOP = Coverage(NOON, WITHHELD, NOON, has_recent_gap=True)
MAY_BE_CUT = Coverage(NOON, UNKNOWN, OLD)


def knows(end, found, total=None, read_back_to=OLD, *, delayed_from=None, empty_after=0, **earlier):
    """Assess a check that has read back to old ads without a delay, and is its domain's first."""
    return assess(
        Reading(NOON, read_back_to, delayed_from, end, empty_after),
        now=NOON,
        found=found,
        total=total and TotalRange(*total),
        earlier=EarlierChecks(is_size_known=bool(earlier), **earlier),
    )


# Each row has what a check knows after a listing's end, the ads found and the archive's total, and
# then what it should know. Further arguments give other positions, or facts from earlier checks.
RULES = {
    # A page that is not full ends the listing. A few unusable rows are normal.
    "within its total": (knows(LAST_PAGE, 777, (700, 800)), WHOLE),
    "without a total": (knows(LAST_PAGE, 777), WHOLE),
    "above its total": (knows(LAST_PAGE, 777, (7, 7)), WHOLE),
    "no ads": (knows(LAST_PAGE, 0, (0, 0), None), WHOLE),
    "an odd row": (knows(LAST_PAGE, 9, (10, 10)), WHOLE),
    "two rows of ten": (knows(LAST_PAGE, 8, (10, 10)), CUT_IN_THE_PAST),
    "the most odd rows": (knows(LAST_PAGE, 8950, (9000, 10_000)), WHOLE),
    "one row more": (knows(LAST_PAGE, 8949, (9000, 10_000)), CUT_IN_THE_PAST),
    "three quarters of its total": (knows(LAST_PAGE, 225, (300, 400)), CUT_IN_THE_PAST),
    "fewer, missing anywhere": (knows(LAST_PAGE, 224, (300, 400)), Coverage(NOON, WITHHELD, NOON)),
    "a total without rows": (knows(LAST_PAGE, 0, (40, 40), None), CUT_AT_THE_TOP),
    # A full page without a cursor may or may not end a first listing.
    "a page short": (knows(ABRUPT, 1900, (2000, 3000)), CUT_IN_THE_PAST),
    "a round hundred": (knows(ABRUPT, 200, (200, 300)), MAY_BE_CUT),
    "a round hundred of running ads": (
        knows(ABRUPT, 200, (200, 300), RUNNING),
        Coverage(NOON, UNKNOWN, RUNNING, has_recent_gap=True),
    ),
    "the top of its total": (knows(ABRUPT, 300, (200, 300)), WHOLE),
    "the archive's oldest ads": (knows(ABRUPT, 200, (200, 300), NOON - LISTED_FOR), WHOLE),
    "a day short of them": (
        knows(ABRUPT, 200, (200, 300), NOON - LISTED_FOR + DAY),
        Coverage(NOON, UNKNOWN, NOON - LISTED_FOR + DAY),
    ),
    # A later listing is compared with the known ads instead.
    "exactly 300 ads again": (knows(ABRUPT, 300, (300, 400), RUNNING, missing_ads=0), WHOLE),
    "one known ad has gone": (knows(ABRUPT, 200, (200, 300), missing_ads=1), WHOLE),
    "200 of 296": (knows(ABRUPT, 200, (200, 300), missing_ads=96), CUT_IN_THE_PAST),
    "the same end as a day ago": (
        knows(ABRUPT, 200, (200, 300), missing_ads=96, found_a_day_ago=200),
        WHOLE,
    ),
    "another end than a day ago": (
        knows(ABRUPT, 200, (200, 300), missing_ads=96, found_a_day_ago=100),
        CUT_IN_THE_PAST,
    ),
    "the total fell too": (knows(ABRUPT, 100, (100, 200), missing_ads=2400), WHOLE),
    # An empty page is a break, unless the last ads then turn up at the top.
    "an empty page": (knows(EMPTY_PAGE, 200, (200, 400), empty_after=200), CUT_IN_THE_PAST),
    "the last ad had moved": (knows(EMPTY_PAGE, 201, (200, 400), empty_after=200), WHOLE),
    "the last ads had moved during a delay": (
        knows(ABRUPT, 290, (200, 400), empty_after=200),
        WHOLE,
    ),
    "too few had moved": (knows(EMPTY_PAGE, 201, (300, 400), empty_after=200), CUT_IN_THE_PAST),
    # A fault is always a break. The gap is recent unless the check has got past the running ads
    # and the previous check.
    "a fault within the total": (knows(FAULT, 300, (300, 400)), CUT_IN_THE_PAST),
    "a fault among running ads": (knows(FAULT, 100, (900, 1000), RUNNING), CUT_AMONG_RUNNING),
    "a fault on the first page": (knows(FAULT, 777, (700, 800), None), CUT_AT_THE_TOP),
    "a fault before the previous check is reached": (
        knows(FAULT, 200, (900, 1000), LAST_WEEK, stored_until=LAST_WEEK),
        Coverage(NOON, WITHHELD, LAST_WEEK, has_recent_gap=True),
    ),
    # Short and stopped checks leave ads unread.
    "a short check": (knows(FAR_ENOUGH, 100, (900, 1000), RUNNING, stored_until=RUNNING), WHOLE),
    "a short check without a complete one": (
        knows(FAR_ENOUGH, 100, (900, 1000), RUNNING),
        Coverage(NOON, UNREAD, RUNNING, has_recent_gap=True),
    ),
    "stopped beyond the running ads": (
        knows(UNFINISHED, 200, (900, 1000), RUNNING_FROM - SECOND),
        Coverage(NOON, UNREAD, RUNNING_FROM - SECOND),
    ),
    "stopped among them": (
        knows(UNFINISHED, 200, (900, 1000), RUNNING_FROM),
        Coverage(NOON, UNREAD, RUNNING_FROM, has_recent_gap=True),
    ),
    # During a delay, ads move to the top.
    "delayed among running ads": (
        knows(LAST_PAGE, 289, (300, 400), delayed_from=RUNNING_FROM),
        DELAYED,
    ),
    "delayed beyond them": (
        knows(LAST_PAGE, 777, (700, 800), delayed_from=RUNNING_FROM - SECOND),
        WHOLE,
    ),
    "delayed, and below its total": (
        knows(LAST_PAGE, 250, (300, 400), delayed_from=OLD),
        DELAYED_AND_SHORT,
    ),
    "a delayed short check": (
        knows(FAR_ENOUGH, 200, delayed_from=RUNNING, stored_until=RUNNING),
        DELAYED,
    ),
}


@pytest.mark.parametrize(("coverage", "expected"), RULES.values(), ids=RULES)
def test_what_a_check_knows(coverage, expected):
    assert coverage == expected


@pytest.mark.parametrize(
    ("age", "was_slow"),
    [(-DAY, False), (MAX_READING_TIME, False), (MAX_READING_TIME + SECOND, True), (90 * DAY, True)],
)
def test_a_result_is_dated_by_the_top(age, was_slow):
    reading, now = Reading(NOON, OLD, None, LAST_PAGE), NOON + age

    coverage = assess(reading, now=now, found=7, total=None, earlier=EarlierChecks())

    assert (coverage.as_of, coverage.is_exact) == (NOON if was_slow else now, True)


HOLE, BEHIND = Gaps(stays_short=True, gap_before=OLD), Gaps(gap_after=LAST_WEEK)
UNSETTLED = Gaps(stays_short=True, gap_before=OLD, may_be_cut_since=LAST_WEEK)
# The gaps before, what the check knows, whether it is full, whether it is the first, and after.
GAPS = {
    "a first list stays short": (Gaps(), CUT_IN_THE_PAST, True, True, HOLE),
    "a known list stays short": (Gaps(), CUT_IN_THE_PAST, True, False, Gaps(stays_short=True)),
    "a short check fills no old gap": (HOLE, WHOLE, False, False, HOLE),
    "a full check does": (HOLE, WHOLE, True, False, Gaps()),
    "a first list may be cut": (
        Gaps(),
        MAY_BE_CUT,
        True,
        True,
        replace(HOLE, may_be_cut_since=NOON),
    ),
    "a retry keeps the first time": (UNSETTLED, MAY_BE_CUT, True, False, UNSETTLED),
    "a short check settles no cut": (UNSETTLED, WHOLE, False, False, UNSETTLED),
    "a full check settles it": (UNSETTLED, WHOLE, True, False, Gaps()),
    "a break settles it too": (UNSETTLED, CUT_IN_THE_PAST, True, False, HOLE),
    "a delayed first check": (Gaps(), DELAYED, True, True, Gaps(gap_after=NOON)),
    "a delayed later check": (Gaps(), DELAYED, False, False, BEHIND),
    "a cut among running ads": (Gaps(), CUT_AMONG_RUNNING, True, False, BEHIND),
    "a delay fills no old gap": (
        *(HOLE, DELAYED_AND_SHORT, True, False),
        Gaps(stays_short=True, gap_before=OLD, gap_after=LAST_WEEK),
    ),
    "a recent gap lasts": (Gaps(gap_after=OLD), DELAYED, False, False, Gaps(gap_after=OLD)),
    "any check fills a recent gap": (BEHIND, WHOLE, False, False, Gaps()),
}


@pytest.mark.parametrize("case", GAPS.values(), ids=GAPS)
def test_the_gaps_after_a_complete_check(case):
    before, coverage, is_full, is_first, expected = case
    earlier = None if is_first else LAST_WEEK

    after = gaps_after_check(before, coverage, is_full=is_full, mark=earlier, checked_at=earlier)

    assert after == expected


@pytest.mark.parametrize(("lacks_ads", "expected"), [(False, Gaps()), (True, HOLE)])
def test_the_next_check_shows_whether_a_delay_explains_a_lack_of_ads(lacks_ads, expected):
    undecided = gaps_after_check(
        Gaps(), DELAYED_AND_SHORT, is_full=True, mark=None, checked_at=None
    )

    after = gaps_after_check(
        undecided, WHOLE, is_full=False, mark=NOON, checked_at=NOON, lacks_ads=lacks_ads
    )

    assert after == expected
