"""The pages that list domains, and a search, with 10,000 domains that have ads and with 100,000.

The words of only one ad have been read, so the search runs on a site whose ads are mostly unread.
The sitemap's first file lists more domains on the larger site, so its time is compared per domain.
"""

from contextlib import ExitStack
from statistics import median
from time import perf_counter

from ppcfetch.domains.domain_name import DomainName
from tests.support.shops import store_shops
from tests.support.site import a_fetch, an_ad, open_test_site
from web.pages.robots import MAX_SITEMAP_DOMAINS

SIZES = 10_000, 100_000
WARM_UP, ROUNDS, LIMIT = 5, 21, 1.5


def pages_of(site, size):
    """Store the domains; return the address of each page, and how many domains it links."""
    read_ad = an_ad(0)
    site.store(a_fetch(domain=DomainName("shop-0.example")), ads=[read_ad], count=1)
    site.say(read_ad, domain="shop-0.example", headline="Warm Parkas")
    site.run("UPDATE ad_content SET search = CAST(:word AS tsvector)", word="parkas:1")
    store_shops(site, size, without_ads=size // 5)
    with site.engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
        connection.exec_driver_sql("VACUUM ANALYZE")
    for limiter in site.app.extensions["limiter"]:
        limiter.enabled = False
    names = sorted(f"shop-{number}.example" for number in range(1, size + 1))
    idle = sorted(f"shop-{number}.example" for number in range(7, size + 1, 7))
    return {
        "start page": ("/", 12),
        "index by running ads, first page": ("/domains", 50),
        "index by running ads, a page between": ("/domains?after=3:shop-5.example", 50),
        "index by running ads, last page": (f"/domains?after=0:{idle[-51]}", 50),
        "index by name, first page": ("/domains?by=name", 50),
        "index by name, last page": (f"/domains?by=name&after={names[-51]}", 50),
        "sitemap, first file": ("/sitemap-first.xml", min(size, MAX_SITEMAP_DOMAINS)),
        "sitemap, last file": (f"/sitemap-after-{names[-10_000]}.xml", 9_999),
        "search for a word": ("/search?q=parkas", 1),
    }


def test_ten_times_the_domains_cost_the_same(databases, redis_url):
    ratios = []
    with ExitStack() as stack:
        sites = {}
        for size in SIZES:
            url = databases.migrated()
            stack.callback(databases.drop, url)
            site = stack.enter_context(open_test_site(url, redis_url))
            sites[size] = site.visitor(), pages_of(site, size)
        for name in sites[SIZES[0]][1]:
            spans = {size: [] for size in SIZES}
            for size in SIZES * (WARM_UP + ROUNDS):
                browser, pages = sites[size]
                path, links = pages[name]
                begun = perf_counter()
                page = browser.get(path)
                spans[size].append((perf_counter() - begun) * 1000)
                assert page.text.count("/domains/shop-") >= links
            few, many = (median(spans[size][WARM_UP:]) for size in SIZES)
            few_links, many_links = (pages[name][1] for _, pages in sites.values())
            ratio = (many / many_links) / (few / few_links)
            print(f"\n{name}: {few:.0f} and {many:.0f} ms, {ratio:.2f} times per listed domain")
            ratios.append(ratio)
    assert max(ratios) <= LIMIT
