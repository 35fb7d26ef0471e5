"""A list and its report, for a client and ten rivals with 1,500 priced ads each, or with 150.

A quarter of the prices changed in the last 30 days. The CPU time is that of the site's Python and
of its PostgreSQL processes together. A first view has a new application and new connections.
"""

from statistics import median

import pytest

from tests.bench.request_cost import cpu_of, series_lengths
from tests.support.rivals import store_rival_list, store_rivals
from tests.support.site import open_test_site

LIMIT, SIZES, ROUNDS = 2, (150, 1_500), 7
RIVALS = 10


@pytest.fixture(scope="module")
def markets(databases, valkey_server):
    urls = [databases.migrated() for _ in SIZES]
    for url, count in zip(urls, SIZES, strict=True):
        with open_test_site(url, valkey_server.url) as site:
            site.clear()
            store_rivals(site, RIVALS, products_each=count)
            store_rival_list(site, RIVALS)
            site.run("ANALYZE")
    yield urls
    for url in urls:
        databases.drop(url)


def first_and_second_view(url, redis_url, path):
    with open_test_site(url, redis_url) as site:
        browser = site.signed_in()
        for limiter in site.app.extensions["limiter"]:
            limiter.reset()

        def view():
            page = browser.get(path).text
            assert "Sofa From <b>£" in page
            assert "−30%" in page

        return cpu_of(site, view), cpu_of(site, view)


@pytest.mark.parametrize("path", ["/lists/10", "/lists/10/report"], ids=["list", "report"])
def test_ten_times_the_priced_ads(markets, valkey_server, path):
    for length in series_lengths(ROUNDS):
        rounds = []
        for _round in range(length):
            small, large = (first_and_second_view(url, valkey_server.url, path) for url in markets)
            rounds.append((*small, *large))
        ratio = median(large / small for small, _, large, _ in rounds)
        if ratio <= LIMIT:
            break

    few, few_again, many, many_again = map(median, zip(*rounds, strict=True))
    print(f"\n{path}, first view: {ratio:.2f} times the CPU ({many:.0f} and {few:.0f} ms)")
    print(f"  second: {many_again / few_again:.2f} times ({many_again:.0f} and {few_again:.0f} ms)")
    assert ratio <= LIMIT
