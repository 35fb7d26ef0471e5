"""The pages that the people of the used site open, with how often they open each kind."""

from random import Random

import psycopg

from tests.bench.used_site.market import DOMAINS, MARKET, owner_of
from tests.bench.used_site.wordings import BRANDS
from tests.support.servers.embedded import libpq

PEOPLE = range(1, 21)
_SHARES = {
    "/": 20,
    "/domains/{domain}": 30,
    "/domains/{domain}?format=text": 3,
    "/domains/{domain}?shown=new": 2,
    "/ads/{ad}": 12,
    "/advertisers/{owner}": 5,
    "/lists/{person}": 10,
    "/lists/{person}/review": 3,
    "/brands/{guarded}": 5,
    "/search?q={brand}": 6,
    "/compare?domains={domain}+{guarded}": 2,
    "/lists/{person}/report?client={client}": 2,
}
"""Of 100 pages. A search without a match is left out: it alone would decide the baseline's cost."""
_ADS = """
SELECT domain, (array_agg(advertiser_id || '/' || creative_id ORDER BY read_at DESC))[:10]
FROM ad_content GROUP BY domain
"""


def read_ads(url):
    """Return the addresses of some ads that were read, by domain."""
    with psycopg.connect(libpq(url)) as connection:
        return dict(connection.execute(_ADS).fetchall())


def choose_pages(person, ads, count, seed):
    """Yield the addresses of pages of a person's market, mostly of its large domains."""
    random, first = Random(f"{person} {seed}"), (person - 1) // 2 * MARKET
    for kind in random.choices(list(_SHARES), list(_SHARES.values()), k=count):
        number = first + int(MARKET * random.random() ** 2)
        named = {
            "person": person,
            "domain": DOMAINS[number],
            "brand": BRANDS[number],
            "owner": owner_of(number),
            "ad": random.choice(ads[DOMAINS[number]]),
            "client": DOMAINS[first],
            "guarded": DOMAINS[first + 12],
        }
        yield kind.format(**named)
