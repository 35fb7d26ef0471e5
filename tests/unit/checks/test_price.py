"""The price of a check, as tables of examples. The default ceiling is 10 searches."""

from dataclasses import replace
from datetime import timedelta

import pytest

from ppcfetch.archive.ad import TotalRange
from ppcfetch.checks.billing.domain_size import DomainSize
from ppcfetch.checks.billing.page_count import expected_page_range
from ppcfetch.checks.billing.price import price_check, price_remainder
from ppcfetch.checks.billing.schedule_price import (
    estimate_regular_check,
    estimate_remaining,
    price_short_check,
)
from ppcfetch.checks.lifecycle.check import CheckDepth, CheckKind, CheckState
from tests.support.site import NOW, a_fetch

DAY = timedelta(days=1)
FULL, SHORT = CheckKind.FULL, CheckKind.SHORT
USUAL, FORCED, NEVER_FULL = CheckDepth(), CheckDepth(full=True), CheckDepth().without_full_checks
UNKNOWN = DomainSize(NOW, default_ceiling=10)
PARTLY_READ = replace(UNKNOWN, expected_ads=5000, partly_read_ads=1000, partly_read_mark=NOW - DAY)


def checked(ads, days_ago=2, **changes):
    """Return a domain whose last check was full, and whose short checks take 5 searches."""
    then = NOW - days_ago * DAY
    times = {"high_water_mark": then, "fully_checked_at": then, "checked_at": then}
    return replace(
        UNKNOWN,
        **{"expected_ads": ads, "most_ads_read": ads, "short_check_pages": 5} | times | changes,
    )


def running(pages, total=(5000, 6000), kind=FULL):
    """Return an active check whose pages were all full."""
    listed, until = total and TotalRange(*total), NOW - 3 * DAY if kind is SHORT else None
    read = {"pages": pages, "found": 100 * pages}
    return a_fetch(CheckState.ACTIVE, total=listed, kind=kind, until=until, **read)


def stopped(pages, total=(5000, 6000), kind=FULL, hours_ago=0):
    ended = {"state": CheckState.PARTIAL, "finished_at": NOW - timedelta(hours=hours_ago)}
    return replace(running(pages, total, kind), needs_consent=True, **ended)


DOUBTED = checked(900, high_water_mark=None, missing_ads_since=NOW - 9 * DAY)
RANGES = {
    "an unknown domain is read in full": (UNKNOWN, USUAL, FULL, None),
    "a short check reads a day past the mark": (checked(900), USUAL, SHORT, NOW - 3 * DAY),
    "a full check is due after 30 days": (checked(900, days_ago=30), USUAL, FULL, None),
    "a full check can be forced": (checked(900), FORCED, FULL, None),
    "a doubted loss needs a full check": (
        DOUBTED, USUAL, FULL, None,
    ),
    "or else the same short check again": (
        DOUBTED, NEVER_FULL, SHORT, NOW - 9 * DAY,
    ),
}  # fmt: skip


@pytest.mark.parametrize(("size", "depth", "kind", "until"), RANGES.values(), ids=RANGES)
def test_how_far_the_next_check_reads(size, depth, kind, until):
    price = price_check(size, depth)
    assert (price.kind, price.until) == (kind, until)


# The estimate, the ceiling after agreement, and the ceiling for programs.
NEW_CHECKS = {
    "an unknown domain counts as one page": (UNKNOWN, USUAL, (1, 10, 10)),
    "no ads take a second search to confirm": (checked(0), FORCED, (2, 10, 10)),
    "a single page is not reread": (checked(100), FORCED, (1, 10, 10)),
    "several pages end by rereading the first": (checked(250), FORCED, (4, 10, 10)),
    "the default ceiling covers 900 ads": (checked(900), FORCED, (10, 10, 14)),
    "a larger check gets a third more": (checked(5900), FORCED, (60, 80, 80)),
    "programs get what was read before": (checked(5900, most_ads_read=1400), FORCED, (60, 80, 20)),
    "a short check costs what it usually does": (checked(5900), USUAL, (5, 10, 80)),
    "a partly read domain is not agreed to": (PARTLY_READ, USUAL, (51, 68, 10)),
}  # fmt: skip


@pytest.mark.parametrize(("size", "depth", "expected"), NEW_CHECKS.values(), ids=NEW_CHECKS)
def test_the_price_of_a_new_check(size, depth, expected):
    price = price_check(size, depth)
    assert (price.estimate, price.ceiling, price.unattended_ceiling) == expected
    assert price.needs_agreement == (price.estimate > 10)


# The estimate, the ceiling after agreement, and whether the number of ads is known.
REMAINDERS = {
    "the middle of the total, less the pages read": (PARTLY_READ, stopped(10), (45, 60, True)),
    "an old cursor may cost them again": (PARTLY_READ, stopped(10, hours_ago=2), (55, 74, True)),
    "a stopped check gets room for retries": (PARTLY_READ, stopped(47), (8, 12, True)),
    "a running check needs none": (PARTLY_READ, running(47), (8, 10, True)),
    "at least one page remains": (PARTLY_READ, running(63), (1, 10, True)),
    "a total is disproved by 5% more ads": (PARTLY_READ, running(64), (1, 10, False)),
    "without a total, the stored count is used": (checked(5900), stopped(10, None), (50, 67, True)),
    "until the check has outgrown it": (checked(900), stopped(10, None), (1, 10, False)),
    "a short check within its usual length": (checked(5900), running(4, kind=SHORT), (1, 10, True)),
    "one that stops near it may read everything": (
        checked(5900), stopped(4, kind=SHORT), (51, 68, True),
    ),
    "a partly read domain is continued in full": (
        PARTLY_READ, stopped(0, kind=SHORT), (55, 74, True),
    ),
}  # fmt: skip


@pytest.mark.parametrize(("size", "check", "expected"), REMAINDERS.values(), ids=REMAINDERS)
def test_the_price_of_the_rest_of_a_check(size, check, expected):
    price = price_remainder(size, check)
    assert (price.estimate, price.ceiling, price.is_known) == expected


@pytest.mark.parametrize(
    ("accepted", "is_unattended", "ceiling"),
    [(None, False, 10), (None, True, 20), (5, False, 10), (40, True, 40), (999, False, 80)],
)
def test_a_job_gets_the_accepted_searches_within_the_price(accepted, is_unattended, ceiling):
    price = price_check(checked(5900, most_ads_read=1400), FORCED)
    assert price.ceiling_for(accepted, is_unattended=is_unattended) == ceiling


SCHEDULED_REMAINDERS = {
    "a full check costs what users are shown": (checked(5900), stopped(10), 45),
    "a short check costs a third more than it has": (checked(5900), stopped(9, kind=SHORT), 3),
    "or than the longest failed attempt": (
        checked(5900, insufficient_pages=30), stopped(9, kind=SHORT), 31,
    ),
    "gained ads add their pages": (checked(4000), stopped(9, kind=SHORT), 11),
    "after a failure, up to the upper bound": (
        checked(4000, insufficient_pages=9), stopped(9, kind=SHORT), 16,
    ),
    "an old cursor adds the pages read": (checked(4000), stopped(9, kind=SHORT, hours_ago=2), 20),
}  # fmt: skip


@pytest.mark.parametrize(
    ("size", "check", "searches"), SCHEDULED_REMAINDERS.values(), ids=SCHEDULED_REMAINDERS
)
def test_what_the_scheduler_expects_a_stopped_check_to_need(size, check, searches):
    assert estimate_remaining(size, check) == searches


@pytest.mark.parametrize(
    ("size", "short_check", "regular_check"),
    [
        (checked(5900, days_ago=40), 5, 5),
        (PARTLY_READ, 1, 51),
        (replace(PARTLY_READ, partly_read_running_ads=250), 1, 3),
    ],
)
def test_the_cost_of_a_scheduled_short_check(size, short_check, regular_check):
    price = price_short_check(size, USUAL)
    assert (price.kind, price.estimate) == (SHORT, short_check)
    assert estimate_regular_check(size, USUAL) == regular_check


@pytest.mark.parametrize(
    ("check", "pages"),
    [(running(1), (50, 60)), (running(1, None), (0, 0)), (running(1, kind=SHORT), (0, 0))],
)
def test_the_pages_of_a_progress_bar(check, pages):
    assert expected_page_range(check) == pages
