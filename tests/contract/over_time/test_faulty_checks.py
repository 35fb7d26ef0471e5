"""Under any fault or pause, a check claims no more than it has read, and later checks repair it."""

from dataclasses import replace
from datetime import timedelta
from random import Random

import pytest

from fixtures.emulator.faults import FAULTS
from ppcfetch.checks.lifecycle.reading import MAX_READING_TIME
from ppcfetch.days import RECENT_PERIOD, archive_day, end_of
from ppcfetch.domains.domain_name import DomainName
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.steady_shop import MORNING, SteadyShop, shop_ad
from tests.support.tiers import sample

pytestmark = pytest.mark.proof

CHANGING_ADS = tuple(
    shop_ad(500 + age, MORNING.date() - (age + 19) * DAY, MORNING.date() - age * DAY)
    for age in range(-45, 380)
    if age % 3
)
SHOPS = (SteadyShop(20, 1), SteadyShop(130, 1), SteadyShop(290, 1), SteadyShop(40, 2))
"""Each has over 300 ads, so that most cuts leave its listing below its total."""
SMALL_SHOPS = (SteadyShop(296, 0), SteadyShop(250, 0), SteadyShop(20, 0, CHANGING_ADS))
"""A listing that is cut after 200 of these "200 to 300" ads looks like a whole one."""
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


def begin(checker_of, random, source, shops=SHOPS, *, checked_share=0.6):
    """Return a checker whose shop may have been checked before, and whether to check it in full."""
    shop, by_advertiser = random.choice(shops), random.random() < 0.3
    if by_advertiser:
        shop = replace(shop, partner_ads=0)
    if source == "provider":
        source = random.choice(("serpapi", "searchapi"))
    checker = checker_of(shop, source, by_advertiser=by_advertiser)
    if was_checked := random.random() < checked_share:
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


@pytest.mark.ci_cases(
    "('bad_request_400', 'provider', 0)",
    "('empty_object', 'provider', 0)",
    "('list_without_cursor', 'provider', 0)",
    "('list_without_results', 'provider', 0)",
    "('missing_dates', 'provider', 0)",
)
@pytest.mark.parametrize("case", FAULT_CASES, ids=str)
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


def assert_part_is_marked(checker):
    """Assert that the domain passes for whole only if all its ads are stored."""
    page = checker.site.site.services.catalogue.state(DomainName(checker.target))
    if not page.extent.is_partial:
        assert page.ads >= len(checker.shop.listed(page.freshness.checked_at - MAX_READING_TIME))


RETRY_STARTS = {
    "new, large": (SHOPS, 0),
    "new, small": (SMALL_SHOPS, 0),
    "known": (SHOPS + SMALL_SHOPS, 1),
}
"""The shops to choose from, and the share of them that have had a complete check."""
RETRY_CASES = [(fault, start, seed) for seed in ROUNDS for fault in GAPS for start in RETRY_STARTS]


@pytest.mark.ci_cases(
    "('empty_object', 'new, large', 0)",
    "('list_without_results', 'known', 0)",
    "('list_without_results', 'new, large', 0)",
    "('list_without_results', 'new, small', 0)",
)
@pytest.mark.parametrize("case", RETRY_CASES, ids=str)
def test_a_user_retries_at_any_moment(checker_of, case):
    """The fault ends within a day. After that, an archive that keeps to its answer is believed."""
    fault, start, _seed = case
    random = Random(str(case))
    source = random.choice(("provider", "emulator"))
    shops, checked_share = RETRY_STARTS[start]
    checker, is_full = begin(checker_of, random, source, shops, checked_share=checked_share)
    checker.check(full=is_full, fault=fault, after_calls=random.choice((1, 2, 2)))

    for _retry in range(3):
        checker.passes(random.choice((timedelta(0), PAUSES[0], 4 * HOUR)))
        checker.retry(fault=fault, after_calls=random.choice((0, 0, 1, 2)))
        assert_claims_are_true(checker, MORNING)
        assert_part_is_marked(checker)

    pause = random.choice((timedelta(0), HOUR, 2 * DAY))
    checker.passes(pause)
    if pause > DAY:  # Opening an outdated page starts the usual check first.
        checker.retry()
    checker.retry()
    assert_claims_are_true(checker, MORNING)
    assert_part_is_marked(checker)
    assert not checker.count.is_minimum


PAUSE_CASES = [
    (pause, source, seed)
    for seed in range(sample(3, soak=30))
    for pause in reversed(PAUSES)
    for source in ("provider", "emulator")
]


@pytest.mark.ci_cases(
    "(datetime.timedelta(days=90), 'emulator', 0)", "(datetime.timedelta(days=90), 'provider', 0)"
)
@pytest.mark.parametrize("case", PAUSE_CASES, ids=str)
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
