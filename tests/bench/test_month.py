"""A simulated month of 200 watched domains on a plan of 15,000 searches."""

from statistics import mean

from tests.bench.test_requests import DOMAINS
from tests.contract.tracking.over_time.billed_rig import HOUR, RENEWAL, BilledSite
from tests.contract.tracking.over_time.test_month import live_a_month
from tests.contract.tracking.over_time.year.installation import installed, prepare_for_installing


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
