"""Simulated months: 200 domains on a plan of 15,000 searches, and five brands on the free one."""

from statistics import mean

import pytest

from tests.bench.test_requests import DOMAINS
from tests.contract.over_time import small_plans
from tests.contract.over_time.billed_rig import DAY, HOUR, RENEWAL, START, BilledSite
from tests.contract.over_time.test_month import live_a_month
from tests.contract.over_time.year.installation import installed, prepare_for_installing


def test_200_domains_are_checked_daily(empty_database_url, redis_url):
    prepare_for_installing(empty_database_url)
    with installed(empty_database_url, redis_url) as product:
        site = BilledSite(product, per_month=15_000, renews_on=RENEWAL)
        with site.worker.stack:
            month = live_a_month(site, DOMAINS, 2 * HOUR)
            print(f"\n{site.billed:,} searches, {site.quota.automatic:,} of them automatic")
            print(
                f"{mean(month.gaps) * 24:.1f} h between checks, {max(month.gaps) * 24:.1f} at most"
            )
            assert site.alarms() == {}
    assert month.sentences == {"Checked about once a day"}
    assert max(month.gaps) <= 1.25 + 3 / 24


def agree_to_all(site):
    small_plans.watch_brands(site, small_plans.BRANDS)
    site.agree()


def read_before(site):
    small_plans.watch_read_brands(site, small_plans.DEAR_BRANDS)


@pytest.mark.parametrize(("begin", "plan"), [(agree_to_all, 250), (read_before, 5000)])
def test_five_brands_get_their_turns_for_three_periods(empty_database_url, redis_url, begin, plan):
    prepare_for_installing(empty_database_url)
    with installed(empty_database_url, redis_url) as product:
        # Early enough to end in the past: the readers refuse dates after the real day.
        site = BilledSite(product, per_month=plan, start=START - 50 * DAY)
        with site.worker.stack:
            begin(site)
            told = small_plans.live_days(site, 30)
            renewed = site.quota.began_at
            told += small_plans.live_days(site, 61)
            gaps = small_plans.gaps_since(site, renewed)
            costs = dict(site.postgres.run("SELECT domain, short_requests FROM check_sizes"))
            print(f"\n{site.billed} searches; days between checks after the first period:")
    for name in small_plans.NAMES:
        usual, longest = mean(gaps[name][1:-1]), max(gaps[name])
        print(f"{name}, {costs[name]} searches: {usual:.1f} on average, {longest:.1f} at most")
    assert max(map(max, gaps.values())) <= 18
    assert max(gaps[small_plans.YEW]) <= 6
    assert "Not checked since" not in told
    assert "have stopped" not in told
