"""A list and its report, for a client and ten rivals with 1,500 priced ads each, or with 150.

A quarter of the prices changed in the last 30 days. The CPU time is that of the site's Python and
of its PostgreSQL processes together. A first view has a new application and new connections.
"""

from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from random import Random
from statistics import median
from time import thread_time

import pytest

from tests.bench.test_news import say
from tests.contract.over_time.year.model import Ad
from tests.contract.pages_rig import ad, fetched
from tests.support.routes import store_list
from tests.support.site import open_test_site
from tests.support.wordings import judge_now

LIMIT, SIZES, ROUNDS = 2, (150, 1_500), 7
CLIENT, *RIVALS = SHOPS = [f"shop{letter}.example" for letter in "abcdefghijk"]
SYLLABLES = [one + other for one in "bdfgklmnprstvz" for other in "aeiou"]

_BACKENDS = """
SELECT pid FROM pg_stat_activity
WHERE datname = current_database() AND backend_type = 'client backend' AND usename <> user
"""


def cpu_of(site, action):
    """Return the milliseconds that an action takes here and in the site's database processes."""

    def backends():
        found = {}
        for (pid,) in site.run(_BACKENDS):
            with suppress(FileNotFoundError, ProcessLookupError):
                found[pid] = int(Path(f"/proc/{pid}/schedstat").read_text().split()[0]) / 1e6
        return found

    before, began = backends(), thread_time()
    action()
    own = 1000 * (thread_time() - began)
    return own + sum(spent - before.get(pid, 0) for pid, spent in backends().items())


def products(count, draw):
    """Yield each ad's headline, and how many days ago it was first and last shown."""
    for number in range(count):
        name, price = "".join(draw.sample(SYLLABLES, 4)).title(), draw.randrange(100, 5_000)
        first = draw.randrange(60, 300)
        if number % 4 == 0:
            changed = draw.randrange(4, 29)
            yield f"{name} Sofa From £{price}", first, changed + 1
            first, price = changed, price + price * draw.choice([-30, -20, -8, -3, 2, 15]) // 100
        yield f"{name} Sofa From £{price}", first, 0


def store_market(site, count):
    site.clear()
    now, day = datetime.now(UTC), timedelta(days=1)
    for place, domain in enumerate(SHOPS, 1):
        shown = dict(enumerate(products(count, Random(place)), place * 10_000))
        payer = {"advertiser_id": f"AR{place:020}", "advertiser_name": f"{domain[:5]} Ltd"}
        ads = [
            ad(number, first_shown=now - first * day, last_shown=now - last * day, **payer)
            for number, (_headline, first, last) in shown.items()
        ]
        fetched(site.engine, *ads, domain=domain)
        say(site, [Ad(number, "", 0, 0) for number in shown], [one[0] for one in shown.values()])
        judge_now(site.engine)
    store_list(site, *SHOPS)
    site.run("UPDATE list_domains SET is_rival = domain <> :client", client=CLIENT)
    site.run("ANALYZE")


@pytest.fixture(scope="module")
def markets(databases, valkey_server):
    urls = [databases.migrated() for _ in SIZES]
    for url, count in zip(urls, SIZES, strict=True):
        with open_test_site(url, valkey_server.url) as site:
            store_market(site, count)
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


@pytest.mark.parametrize("path", ["/lists/5", "/lists/5/report"], ids=["list", "report"])
def test_ten_times_the_priced_ads(markets, valkey_server, path):
    rounds = [
        [spent for url in markets for spent in first_and_second_view(url, valkey_server.url, path)]
        for _ in range(ROUNDS)
    ]
    few, few_again, many, many_again = map(median, zip(*rounds, strict=True))

    print(f"\n{path}, first view: {many / few:.2f} times the CPU ({many:.0f} and {few:.0f} ms)")
    print(f"  second: {many_again / few_again:.2f} times ({many_again:.0f} and {few_again:.0f} ms)")
    assert many / few <= LIMIT
