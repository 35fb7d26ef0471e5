"""What a check knows, by how its reading went, and what that leaves of a domain's gaps."""

from datetime import timedelta

import pytest

from ppcfetch.archive.ad import TotalRange
from ppcfetch.checks.lifecycle.gaps import Gaps, gaps_after_check
from ppcfetch.checks.lifecycle.reading import (
    MAX_READING_TIME,
    EarlierChecks,
    Knowledge,
    ListingEnd,
    Reading,
    assess,
)
from ppcfetch.days import ARCHIVE_LAG, archive_day, start_of
from tests.support.builders import NOON

DAY, SECOND = timedelta(days=1), timedelta(seconds=1)
RUNNING_FROM = start_of(archive_day(NOON) - ARCHIVE_LAG)
RUNNING, LAST_WEEK, OLD = NOON - DAY, NOON - 7 * DAY, NOON - 40 * DAY
NONE, FAR_ENOUGH, LAST_PAGE, UNSURE, EMPTY, FAULT = ListingEnd
CHECKED = {"mark": RUNNING}

WHOLE = Knowledge(NOON)
CUT_IN_THE_PAST = Knowledge(NOON, OLD, broke_off=True)
CUT_AMONG_RUNNING = Knowledge(NOON, RUNNING, broke_off=True, has_recent_gap=True)
CUT_AT_THE_TOP = Knowledge(NOON, NOON, broke_off=True, has_recent_gap=True)
DELAYED = Knowledge(NOON, has_recent_gap=True)
DELAYED_AND_SHORT = Knowledge(NOON, OLD, has_recent_gap=True)

# The end, the positions (read back to, delayed at), the ads (found, total), and earlier checks.
TABLE = {
    "within its total": (LAST_PAGE, (OLD, None), (777, 700, 800), {}, WHOLE),
    "without a total": (LAST_PAGE, (OLD, None), (777,), {}, WHOLE),
    "above its total": (LAST_PAGE, (OLD, None), (777, 7, 7), {}, WHOLE),
    "no ads": (LAST_PAGE, (None, None), (0, 0, 0), {}, WHOLE),
    "an odd row": (LAST_PAGE, (OLD, None), (9, 10, 10), {}, WHOLE),
    "two rows of ten": (LAST_PAGE, (OLD, None), (8, 10, 10), {}, CUT_IN_THE_PAST),
    "the most odd rows": (LAST_PAGE, (OLD, None), (8950, 9000, 10_000), {}, WHOLE),
    "one row more": (LAST_PAGE, (OLD, None), (8949, 9000, 10_000), {}, CUT_IN_THE_PAST),
    "a total without rows": (LAST_PAGE, (None, None), (0, 40, 40), {}, CUT_AT_THE_TOP),
    "exactly 300 ads": (UNSURE, (OLD, None), (300, 300, 400), {}, WHOLE),
    "a page short": (UNSURE, (OLD, None), (1900, 2000, 3000), {}, CUT_IN_THE_PAST),
    "one known ad has gone": (UNSURE, (OLD, None), (200, 200, 300), {"missing_ads": 1}, WHOLE),
    "200 of 296": (
        UNSURE,
        (OLD, None),
        (200, 200, 300),
        {"missing_ads": 96},
        CUT_IN_THE_PAST,
    ),
    "another check agrees": (
        *(UNSURE, (OLD, None), (200, 200, 300)),
        *({"missing_ads": 96, "broke_off_after": 200}, WHOLE),
    ),
    "another check ended elsewhere": (
        *(UNSURE, (OLD, None), (200, 200, 300)),
        *({"missing_ads": 96, "broke_off_after": 100}, CUT_IN_THE_PAST),
    ),
    "the total fell too": (UNSURE, (OLD, None), (100, 100, 200), {"missing_ads": 2400}, WHOLE),
    "a fault within the total": (FAULT, (OLD, None), (300, 300, 400), {}, CUT_IN_THE_PAST),
    "a fault among running ads": (FAULT, (RUNNING, None), (100, 900, 1000), {}, CUT_AMONG_RUNNING),
    "a fault on the first page": (FAULT, (None, None), (777, 700, 800), {}, CUT_AT_THE_TOP),
    "a fault before the previous check is reached": (
        *(FAULT, (LAST_WEEK, None), (200, 900, 1000), {"mark": LAST_WEEK}),
        Knowledge(NOON, LAST_WEEK, broke_off=True, has_recent_gap=True),
    ),
    "a short check": (FAR_ENOUGH, (RUNNING, None), (100, 900, 1000), CHECKED, WHOLE),
    "a short check without a complete one": (
        *(FAR_ENOUGH, (RUNNING, None), (100, 900, 1000), {}),
        Knowledge(NOON, RUNNING, has_recent_gap=True),
    ),
    "stopped beyond the running ads": (
        *(NONE, (RUNNING_FROM - SECOND, None), (200, 900, 1000), {}),
        Knowledge(NOON, RUNNING_FROM - SECOND),
    ),
    "stopped among them": (
        *(NONE, (RUNNING_FROM, None), (200, 900, 1000), {}),
        Knowledge(NOON, RUNNING_FROM, has_recent_gap=True),
    ),
    "delayed among running ads": (LAST_PAGE, (OLD, RUNNING_FROM), (289, 300, 400), {}, DELAYED),
    "delayed, and below its total": (
        *(LAST_PAGE, (OLD, OLD), (250, 300, 400), {}),
        DELAYED_AND_SHORT,
    ),
    "three quarters of its total": (LAST_PAGE, (OLD, None), (225, 300, 400), {}, CUT_IN_THE_PAST),
    "fewer, which may be missing anywhere": (
        *(LAST_PAGE, (OLD, None), (224, 300, 400), {}),
        Knowledge(NOON, NOON, broke_off=True),
    ),
    "delayed beyond them": (LAST_PAGE, (OLD, RUNNING_FROM - SECOND), (777, 700, 800), {}, WHOLE),
    "a delayed short check": (FAR_ENOUGH, (OLD, RUNNING), (200, 900, 1000), CHECKED, DELAYED),
}


@pytest.mark.parametrize("case", TABLE.values(), ids=TABLE)
def test_what_a_check_knows(case):
    end, (back_to, delayed_at), (found, *total), earlier, expected = case

    knowledge = assess(
        Reading(NOON, back_to, delayed_at, end),
        now=NOON,
        found=found,
        total=TotalRange(*total) if total else None,
        earlier=EarlierChecks(**earlier),
    )

    assert knowledge == expected


@pytest.mark.parametrize(
    ("found", "lower", "expected"),
    [(200, 200, CUT_IN_THE_PAST), (201, 200, WHOLE), (201, 300, CUT_IN_THE_PAST)],
)
def test_an_empty_reply_is_a_break_unless_the_last_ads_turn_up_at_the_top(found, lower, expected):
    reading, total = Reading(NOON, OLD, None, EMPTY, empty_after=200), TotalRange(lower, 400)

    assert assess(reading, now=NOON, found=found, total=total, earlier=EarlierChecks()) == expected


@pytest.mark.parametrize(
    ("age", "is_outdated"),
    [(-DAY, False), (MAX_READING_TIME, False), (MAX_READING_TIME + SECOND, True), (90 * DAY, True)],
)
def test_a_result_is_dated_by_the_top(age, is_outdated):
    reading, now = Reading(NOON, OLD, None, LAST_PAGE), NOON + age

    knowledge = assess(reading, now=now, found=7, total=None, earlier=EarlierChecks())

    assert (knowledge.as_of, knowledge.is_exact) == (NOON if is_outdated else now, True)


HOLE, BEHIND = Gaps(stays_short=True, gap_before=OLD), Gaps(gap_after=LAST_WEEK)
# The gaps before, what the check knows, whether it is full, whether it is the first, and after.
GAPS = {
    "a first list stays short": (Gaps(), CUT_IN_THE_PAST, True, True, HOLE),
    "a known list stays short": (Gaps(), CUT_IN_THE_PAST, True, False, Gaps(stays_short=True)),
    "a short check fills no old gap": (HOLE, WHOLE, False, False, HOLE),
    "a full check does": (HOLE, WHOLE, True, False, Gaps()),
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
    before, knowledge, is_full, is_first, expected = case
    earlier = None if is_first else LAST_WEEK

    after = gaps_after_check(before, knowledge, is_full=is_full, mark=earlier, checked_at=earlier)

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
