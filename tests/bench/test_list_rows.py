"""What the main pages of a signed-in user cost, against the earlier release.

The user has a list with 4 rivals and one with 20, and watches all of their domains. The figures are
CPU times of repeated views, as `request_cost` measures them.
"""

from datetime import timedelta

import pytest

from ppcfetch.lists.summary import store_missing_summaries
from tests.bench.request_cost import Request, open_releases, with_key, with_session
from tests.support.long_lists import grow_list_unseen
from tests.support.rivals import SHOPS, recent_week, store_rival_list, store_rivals, watch_shops
from tests.support.site import ADA, open_test_site

PAIRS, WARM_UPS = 7, 2

# Each limit is a multiple of the earlier release's CPU time.
LIST_LIMITS = {
    "the page": ("/lists/{list}", 0.88),
    "the report": ("/lists/{list}/report", 0.88),
    "a week's rows in the API": ("/api/v1/lists/{list}?{week}", 0.92),
    "a week's rows as a file": ("/lists/{list}/domains.csv?{week}", 0.92),
}
PAGE_LIMITS = {
    "a domain's page": (f"/domains/{SHOPS[1]}", 0.95),
    "the inbox": ("/", 0.95),
}
BUSY_WEEK_LIMIT = 1.05
GROWN_LIST_LIMIT = 1.1


@pytest.fixture
def site(database_url, redis_url):
    with open_test_site(database_url, redis_url) as site:
        site.clear()
        yield site


@pytest.fixture
def releases(guarded_source, database_url, redis_url):
    with open_releases(guarded_source, database_url, redis_url) as releases:
        yield releases


def as_ada(site, path):
    if path.startswith("/api/"):
        return Request(
            path, with_key(site.services.keys.create(ADA.id, "bench", may_request=False))
        )
    return Request(path, with_session(site.services.sessions.begin(ADA.id, timedelta(days=1))))


def test_lists_of_4_and_20_rivals_a_domain_and_the_inbox(site, releases):
    store_rivals(site, 20, products_each=30)
    watch_shops(site, 20)
    limits = []
    for rivals in (4, 20):
        store_rival_list(site, rivals)
        for name, (path, limit) in LIST_LIMITS.items():
            request = as_ada(site, path.format(list=rivals, week=recent_week()))
            limits.append((f"{name} of {rivals} rivals", request, limit))
    for name, (path, limit) in PAGE_LIMITS.items():
        limits.append((name, as_ada(site, path), limit))
    store_missing_summaries(site.engine)  # Workers do this after each check.
    site.run("ANALYZE")

    assert releases.over_limits("main pages", limits, pairs=PAIRS, warm_ups=WARM_UPS) == {}


def test_a_week_of_20_rivals_whose_prices_change_daily(site, releases):
    store_rivals(site, 20, products_each=300)
    store_rival_list(site, 20)
    site.run("ANALYZE")
    request = as_ada(site, f"/api/v1/lists/20?{recent_week()}")
    limits = [("a week's rows in the API", request, BUSY_WEEK_LIMIT)]

    assert releases.over_limits("busy rivals", limits, pairs=PAIRS, warm_ups=WARM_UPS) == {}


def test_10000_domains_with_the_statistics_of_a_small_site(site, releases):
    grow_list_unseen(site, 5, 10_000, ADA)
    limits = [
        ("the page", as_ada(site, "/lists/5"), GROWN_LIST_LIMIT),
        ("the API", as_ada(site, "/api/v1/lists/5"), GROWN_LIST_LIMIT),
    ]

    assert releases.over_limits("10,000 new domains", limits, pairs=3, warm_ups=1) == {}
