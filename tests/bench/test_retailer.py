"""What a month of watching a large retailer costs, and how long its words take to read."""

from datetime import timedelta

from tests.contract.over_time.billed_rig import HOUR, BilledSite
from tests.contract.over_time.conftest import product as product  # noqa: PLC0414 - a fixture
from tests.contract.over_time.retailer import RETAILER, watch_a_retailer
from tests.contract.over_time.shops import Account

READ = """
SELECT count(*) AS ads, count(DISTINCT read_from) AS previews
FROM ad_content WHERE state <> 'waiting'
"""


def test_a_retailer_with_8000_ads_is_watched_for_a_month(product):
    site = BilledSite(product, per_month=15_000, per_hour=3000)
    with site.worker.stack:
        month = watch_a_retailer(site, 8000)

    print(f"\n{month.quote}\n{month.searches:,} searches")
    for news, delay in month.delays.items():
        print(f"  {news}: after {delay / HOUR:.0f} hours")
    assert month.searches <= 0.8 * 15_000


def test_how_long_the_retailer_s_words_take_to_read(product):
    """The time is that of the default rates. Emulated ads share previews, and real ones rarely."""
    site = BilledSite(product, "serpapi", {"previews": 2000}, per_month=15_000, per_hour=3000)
    with site.worker.stack:
        site.shops[RETAILER] = [Account(8000, 5000)]
        site.look_up(RETAILER)
        site.press(RETAILER)
        began = site.worker.now
        site.worker.finish()
        took = timedelta(seconds=site.worker.now - began)
        [read] = site.postgres.run(READ)

    each = took / read.previews
    print(f"\n{read.ads:,} ads with {read.previews:,} previews in {took / HOUR:.2f} hours")
    print(f"  with a preview for each: {each * read.ads / HOUR:.1f} hours")
    assert read.ads >= 2000
    assert each < timedelta(seconds=3)
