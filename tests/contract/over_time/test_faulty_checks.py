"""Under any fault or pause, a check claims no more than it has read, and later checks repair it."""

from dataclasses import replace
from datetime import timedelta
from random import Random

import pytest

from fixtures.emulator.faults import FAULTS
from ppcfetch.checks.lifecycle.reading import MAX_READING_TIME
from ppcfetch.days import RECENT_PERIOD, archive_day, end_of
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.steady_shop import MORNING, SteadyShop
from tests.support.tiers import first_only, sample

SHOPS = (SteadyShop(20, 1), SteadyShop(130, 1), SteadyShop(290, 1), SteadyShop(40, 2))
"""Each has over 300 ads. A list that is cut after 200 of "200 to 300" ads looks like a whole one,
so no reader could tell; `test_gaps` shows what later checks make of that."""
PAUSES = (timedelta(minutes=3), timedelta(minutes=50), 2 * HOUR, 31 * HOUR, 17 * DAY, 90 * DAY)
GAPS = (
    *("list_without_results", "empty_object", "missing_dates", "list_without_cursor"),
    *("foreign_rows", "repeat_cursor", "repeat_page", "empty_page", "endless_pages"),
)
NO_ADS = {"empty_object", "empty_body", "huge_json", "political"}
"""If these answer every search for a domain, the archive says that it has no ads. No reader could
tell that from the truth, so here they spare the first page, or hit only one request for it."""
FALSE_ROWS = {"stray_row": 1, "stray_last_row": 1, "late_ads": 3}
"""These give a plausible listing of other facts: one false date on a page, or the last three days'
ads left out. No reader could tell, so a count may be off by so many ads for each page or day."""


def assert_claims_are_true(checker, began_at, tolerance=0):
    shop, count, now = checker.shop, checker.count, checker.site.now
    assert checker.invented == []
    assert (checker.first_new_day or now.date()) > archive_day(began_at) - RECENT_PERIOD
    if count.checked_at:
        day, ads, is_exact = count.checked_on, count.running_ads, not count.is_minimum
    else:
        day, ads, is_exact = count.early_count_day, count.early_count, count.is_early_count_exact
    if day is None:
        return
    assert ads <= shop.running(min(now, end_of(day)))
    if is_exact:
        as_of = count.checked_at or max(began_at, end_of(day - DAY) + MAX_READING_TIME)
        assert ads >= shop.running(as_of - MAX_READING_TIME) - tolerance


def assert_is_repaired(checker):
    checker.passes(DAY)
    assert checker.check(full=True).state == "done"
    listed = checker.shop.listed(checker.shown_at)
    stored = checker.site.postgres.run(
        "SELECT last_shown FROM ads WHERE last_fetch_id = (SELECT max(id) FROM fetches)"
    )
    assert sorted(archive_day(ad.last_shown) for ad in stored) == sorted(
        ad.last_day for ad in listed
    )
    assert checker.count.running_ads == checker.shop.running(checker.shown_at)
    assert not checker.count.is_minimum


def begin(checker_of, random, source):
    """Return a checker whose shop may have been checked before, and whether to check it in full."""
    shop, by_advertiser = random.choice(SHOPS), random.random() < 0.3
    if by_advertiser:
        shop = replace(shop, partner_ads=0)
    if source == "provider":
        source = random.choice(("serpapi", "searchapi"))
    checker = checker_of(shop, source, by_advertiser=by_advertiser)
    if was_checked := random.random() < 0.6:
        checker.check()
        checker.passes(random.choice((DAY, 7 * DAY)))
    return checker, was_checked and random.random() < 0.4


ROUNDS = range(sample(1, soak=10))
FAULT_CASES = [
    (fault, source, seed)
    for seed in (*ROUNDS, *(f"more {number}" for number in range(3)))
    for source in ("provider", "emulator")
    for fault in (GAPS if isinstance(seed, str) else (*GAPS, *sorted(FAULTS.keys() - {*GAPS})))
]


@pytest.mark.parametrize("case", first_only(FAULT_CASES, 4), ids=str)
def test_a_fault_at_any_page(checker_of, case):
    fault, source, seed = case
    random = Random(f"{fault} {source} {seed}")
    checker, is_full = begin(checker_of, random, source)
    after_calls, for_calls = random.randrange(5), random.choice((1, 3, None, None))
    if fault in NO_ADS and not after_calls:
        for_calls = 1
    tolerance = FALSE_ROWS.get(fault, 0) * 4

    for _check in range(random.randint(1, 3)):
        pause = (random.randint(1, 4), random.choice(PAUSES[:4])) if random.random() < 0.3 else None
        checker.check(
            full=is_full, pause=pause, fault=fault, after_calls=after_calls, for_calls=for_calls
        )
        assert_claims_are_true(checker, MORNING, tolerance)
        checker.passes(random.choice((2 * HOUR, DAY, 7 * DAY)))
    checker.check()
    assert_claims_are_true(checker, MORNING)

    assert_is_repaired(checker)
    assert_claims_are_true(checker, MORNING)


PAUSE_CASES = [
    (pause, source, seed)
    for seed in range(sample(3, soak=30))
    for pause in reversed(PAUSES)
    for source in ("provider", "emulator")
]


@pytest.mark.parametrize("case", first_only(PAUSE_CASES, 2), ids=str)
def test_a_pause_at_any_page(checker_of, case):
    pause, source, seed = case
    random = Random(f"{pause} {source} {seed}")
    checker, is_full = begin(checker_of, random, source)

    check = checker.check(full=is_full, pause=(random.randint(1, 4), pause))
    assert check.state == "done"
    assert_claims_are_true(checker, MORNING)
    checker.passes(2 * HOUR)
    checker.check()
    assert not checker.count.is_minimum
    assert_claims_are_true(checker, MORNING)

    assert_is_repaired(checker)
    assert_claims_are_true(checker, MORNING)
