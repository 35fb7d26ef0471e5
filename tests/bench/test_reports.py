"""A list's page, offers and report: two million ads and a year of events, or 20,000 and a week."""

from contextlib import contextmanager
from functools import partial
from statistics import median

import pytest

from ppcfetch.following.summary import store_summaries
from tests.bench.huge import HUGE, SMALL, load
from tests.bench.test_pages import times
from tests.support.routes import store_list
from tests.support.site import ADA, open_test_site

LIMIT, FEWER = 1.5, 20_000
PAGES = {"page": "/lists/5", "offers": "/lists/5/offers.csv", "report": "/lists/5/report"}

_USER = (
    "INSERT INTO users (id, email, password_hash) VALUES (:id, :email, '') ON CONFLICT DO NOTHING"
)

# What checks would have written: each advertiser's new ads of each day, who came and who went
# quiet, and a new headline every other day.
_EVENTS = """
INSERT INTO events
    (domain, kind, advertiser_id, day, known_at, ads, creative_ids, fetch_id, is_news)
SELECT domain, kind, advertiser_id, day, day, ads, creative_ids, complete_fetch_id,
    day > current_date - 7
FROM (
    SELECT domain, 'new_ads' AS kind, advertiser_id, day, sum(started) AS ads,
        CAST('{}' AS text[]) AS creative_ids
    FROM ad_days WHERE advertiser_id <> '' AND started > 0 GROUP BY domain, advertiser_id, day
    UNION ALL
    SELECT domain, 'advertiser_active', advertiser_id, CAST(first_shown AS date), 1, '{}'
    FROM domain_advertisers
    UNION ALL
    SELECT domain, 'advertiser_quiet', advertiser_id, CAST(last_shown AS date) + 30, 0, '{}'
    FROM domain_advertisers
    UNION ALL
    SELECT domain, 'wording_new', advertiser_id,
        current_date - 2 * CAST(row_number() OVER (PARTITION BY domain) AS integer), 1,
        ARRAY[creative_id]
    FROM ad_content WHERE headline IS NOT NULL
) happened JOIN (SELECT domain, complete_fetch_id FROM domains) checked USING (domain)
WHERE day BETWEEN current_date - CAST(:days AS integer) AND current_date - 1
ORDER BY day
"""

_OFFERS = "UPDATE ad_content SET headline = replace(headline, :old, :new) WHERE headline LIKE '%0'"


@contextmanager
def agency(url, redis_url, days):
    """Yield an author whose list has the large domain, and leave the shared database as it was."""
    with open_test_site(url, redis_url) as site:
        site.run(_USER, id=ADA.id, email=ADA.email)
        site.run("DELETE FROM events")
        site.run(_EVENTS, days=days)
        site.run(_OFFERS, old="of kind ", new="from £")
        store_list(site, HUGE, SMALL)
        with site.engine.begin() as connection:
            store_summaries(connection, [HUGE, SMALL])  # as the end of a check does
        site.run("ANALYZE events, ad_content")
        try:
            yield site
        finally:
            site.run("DELETE FROM lists WHERE id = 5")
            site.run("DELETE FROM events")
            site.run(_OFFERS, old="from £", new="of kind ")


def look(site, browser, path):
    for limiter in site.app.extensions["limiter"]:
        limiter.reset()
    assert browser.get(path).status_code == 200


@pytest.fixture(scope="module")
def sites(address, databases, valkey_server):
    smaller = databases.migrated()
    load(smaller, FEWER)
    with (
        agency(smaller, valkey_server.url, days=7) as few,
        agency(address, valkey_server.url, days=365) as many,
    ):
        yield few, many
    databases.drop(smaller)


@pytest.mark.parametrize("role", ["client", "rival"])
@pytest.mark.parametrize("page", PAGES)
def test_two_million_ads_and_a_year_against_20_000_and_a_week(sites, page, role):
    looks = []
    for site in sites:
        rival = HUGE if role == "rival" else SMALL
        site.run(
            "UPDATE list_domains SET is_rival = domain = :rival WHERE list_id = 5", rival=rival
        )
        looks.append(partial(look, site, site.signed_in(), PAGES[page]))

    few, many = map(median, times(*looks))

    print(
        f"\na list's {page}, large {role}: {many / few:.2f} times ({many:.0f} against {few:.0f} ms)"
    )
    assert many / few < LIMIT
