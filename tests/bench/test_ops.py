"""What the operators' overview costs with many jobs, compared with few."""

from contextlib import ExitStack
from statistics import median
from time import perf_counter

import pytest

from tests.support.jobs import store_jobs
from tests.support.site import OPERATOR, open_test_site

SIZES = (200, 200_000)
VIEWS = 60
MIXES = {
    "a week of history": {"done": 0.98, "queued": 0.01, "dead": 0.01},
    "a large import": {"done": 0.09, "queued": 0.9, "dead": 0.01},
    "after an outage": {"done": 0.4, "queued": 0.3, "dead": 0.3},
}


@pytest.mark.parametrize("mix", MIXES)
def test_the_overview_costs_little_more_with_many_jobs(databases, redis_url, mix):
    with ExitStack() as stack:
        browsers = []
        for size in SIZES:
            url = databases.migrated()
            stack.callback(databases.drop, url)
            site = stack.enter_context(open_test_site(url, redis_url))
            site.clear()
            for state, share in MIXES[mix].items():
                store_jobs(site, round(size * share), state, over="7 days")
            with site.engine.connect().execution_options(isolation_level="AUTOCOMMIT") as owner:
                owner.exec_driver_sql("VACUUM ANALYZE jobs")
            browsers.append(site.signed_in(OPERATOR))
        rounds = [list(map(view, browsers)) for _ in range(VIEWS)]
    few, many = map(median, zip(*rounds, strict=True))
    print(f"\nops, {mix}: {many / few:.2f} times ({few:.0f} to {many:.0f} ms)")
    assert many / few < 3


def view(browser):
    """Return how many milliseconds the page takes."""
    begun = perf_counter()
    assert browser.get("/ops").status_code == 200
    return (perf_counter() - begun) * 1000
