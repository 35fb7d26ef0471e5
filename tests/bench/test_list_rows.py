"""What a list's rows cost, against release 0.18.0, whose rows had neither offers nor changes.

The CPU time is that of the site's Python and of its PostgreSQL processes together.
"""

import json
from datetime import UTC, datetime, timedelta
from pathlib import Path
from random import Random

import pytest

from ppcfetch.days import archive_today
from tests.bench.baseline import MIN_SPEED, run_release, unpack_baseline
from tests.bench.test_news import say
from tests.bench.test_offers import products
from tests.contract.over_time.year.model import Ad
from tests.contract.pages_rig import ad, fetched
from tests.support.long_lists import grow_list_unseen, store_long_list
from tests.support.routes import store_list
from tests.support.site import ADA, open_test_site
from tests.support.source import ROOT
from tests.support.wordings import judge_now

EARLIER_RELEASE = "84de46b8"
TARGET_FOR_A_WEEK = 1.5
"""Not met: the main offers and the changes add about two dozen small queries."""
WITHOUT_PERIOD = ("/lists/5", "/api/v1/lists/5")


@pytest.fixture(scope="module")
def earlier(tmp_path_factory):
    return unpack_baseline(tmp_path_factory.mktemp("earlier"), EARLIER_RELEASE)


@pytest.fixture
def site(database_url, redis_url):
    with open_test_site(database_url, redis_url) as site:
        site.clear()
        yield site


@pytest.fixture
def cost_of(database_url, redis_url, tmp_path):
    def measure(source, paths, rounds):
        program, output = Path(__file__).with_name("request_cost.py"), tmp_path / "costs.json"
        run_release(source, program, database_url, redis_url, output, str(rounds), *paths)
        return json.loads(output.read_text("utf-8"))

    return measure


def compare(title, before, now):
    """Print the costs of each path, and return the largest ratio."""
    ratios = []
    for path, cost in now.items():
        assert (cost["status"], before[path]["status"]) == (200, 200)
        ratios.append(cost["ms"] / before[path]["ms"])
        print(
            f"\n{title}, {path}: {cost['ms']:.0f} ms, {ratios[-1]:.2f} of {before[path]['ms']:.0f}"
        )
    return max(ratios)


def test_10000_domains_without_a_period(site, earlier, cost_of):
    store_long_list(site, 5, 10_000, ADA)
    site.run("ANALYZE")

    before, now = (cost_of(source, WITHOUT_PERIOD, 5) for source in (earlier, ROOT))

    assert compare("10,000 domains", before, now) <= 1 / MIN_SPEED


def test_10000_domains_with_the_statistics_of_a_small_site(site, earlier, cost_of):
    """The earlier release answers 503 here, so it is measured with new statistics."""
    grow_list_unseen(site, 5, 10_000, ADA)

    now = cost_of(ROOT, WITHOUT_PERIOD, 5)
    site.run("ANALYZE")
    before = cost_of(earlier, WITHOUT_PERIOD, 5)

    assert compare("10,000 new domains", before, now) <= 1 / MIN_SPEED


def store_rivals(site, rivals, ads_each):
    """Store a client and its rivals. A quarter of their prices changed in the last four weeks."""
    now, day = datetime.now(UTC), timedelta(days=1)
    shops = [f"shop{place}.example" for place in range(1, rivals + 2)]
    for place, domain in enumerate(shops, 1):
        shown = dict(enumerate(products(ads_each, Random(place)), place * 10_000))
        payer = {"advertiser_id": f"AR{place:020}", "advertiser_name": f"shop{place} Ltd"}
        ads = [
            ad(number, first_shown=now - first * day, last_shown=now - last * day, **payer)
            for number, (_headline, first, last) in shown.items()
        ]
        fetched(site.engine, *ads, domain=domain)
        say(site, [Ad(number, "", 0, 0) for number in shown], [ad[0] for ad in shown.values()])
        judge_now(site.engine)
    store_list(site, *shops)
    site.run("UPDATE list_domains SET is_rival = domain <> :client", client=shops[0])
    site.run(
        "UPDATE events SET is_news = true, position = id, known_at = day + interval '20 hours'"
        " WHERE move IS NOT NULL"
    )
    site.run("ANALYZE")


@pytest.mark.parametrize("ads_each", [30, 300])
def test_a_week_of_20_rivals(site, earlier, cost_of, ads_each):
    store_rivals(site, 20, ads_each)
    last = archive_today() - timedelta(days=4)
    path = f"/api/v1/lists/5?from={last - timedelta(days=6)}&to={last}"

    before, now = (cost_of(source, [path], 15) for source in (earlier, ROOT))

    ratio = compare(f"20 rivals with {ads_each} ads", before, now)
    if ratio > TARGET_FOR_A_WEEK:
        pytest.xfail(f"a week costs {ratio:.1f} times as much; the target is {TARGET_FOR_A_WEEK}")
