"""The first page of a long list against that of a short one, through the site."""

from statistics import median
from time import perf_counter

from tests.support.long_lists import store_long_list
from tests.support.site import ADA, open_test_site

SIZES = (200, 2_000, 10_000)
WARM_UP, ROUNDS = 12, 25


def test_the_first_page_of_2000_domains_against_200(database_url, redis_url):
    with open_test_site(database_url, redis_url) as site:
        site.clear()
        for size in SIZES:
            store_long_list(site, size, size, ADA)
        with site.engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
            connection.exec_driver_sql("VACUUM ANALYZE")
        ada, spans = site.signed_in(), {size: [] for size in SIZES}
        for size in SIZES * (WARM_UP + ROUNDS):
            begun = perf_counter()
            page = ada.get(f"/lists/{size}")
            spans[size].append((perf_counter() - begun) * 1000)
            assert page.text.count('<th scope="row">') == 100
    took = {size: median(spans[size][WARM_UP:]) for size in SIZES}
    for size in SIZES:
        print(
            f"\nlists, {size:,} domains: {took[size]:.0f} ms, {took[size] / took[200]:.2f} of 200"
        )
    assert took[2_000] / took[200] < 2
