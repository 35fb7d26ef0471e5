"""A list's page, offers and report: two million ads and a year of events, or 20,000 and a week."""

from contextlib import contextmanager
from functools import partial
from statistics import median

import pytest

from ppcfetch.ad_copy.postgres.offer_store import store_offers
from ppcfetch.days import archive_today
from ppcfetch.events.activity import record_activity
from ppcfetch.lists.summary import store_summaries
from tests.bench.huge import HUGE, SMALL, load
from tests.bench.test_pages import open_page, times
from tests.support.routes import store_list
from tests.support.site import ADA, open_test_site
from tests.support.wordings import judge_now

LIMIT, FEWER = 1.5, 20_000
MAX_FOR_FILE = 2
"""Each page picks its payers among 5,000 accounts; the file of offers has little else to do."""
PAGES = {"page": "/lists/5", "offers": "/lists/5/offers.csv", "report": "/lists/5/report"}

_USER = (
    "INSERT INTO users (id, email, password_hash) VALUES (:id, :email, '') ON CONFLICT DO NOTHING"
)

# What checks would have written: each advertiser's new ads of each day, and who came and went.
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
) happened JOIN (SELECT domain, complete_fetch_id FROM domains) checked USING (domain)
WHERE day BETWEEN current_date - CAST(:days AS integer) AND current_date - 1
ORDER BY day
"""

_BEGIN = """
INSERT INTO events (domain, kind, day, known_at, ads, fetch_id, is_news)
SELECT domain, 'tracking_began', day, day, ads, complete_fetch_id, false
FROM domains, coalesce(current_date - CAST(:days AS integer)) day
"""

_QUEUE = """
INSERT INTO wording_queue (domain, advertiser_id, creative_id, is_past)
SELECT domain, advertiser_id, creative_id, true FROM ad_content WHERE wording IS NOT NULL
"""

# The sweep stores phrases and versions. Their moves are planted: a new headline every other day.
_MOVES = """
INSERT INTO events (
    domain, kind, advertiser_id, day, known_at, ads, creative_ids, fetch_id, is_news, is_offer, move
)
SELECT domain, 'wording_new', advertiser_id, day, day, 1, ARRAY[creative_id], fetch_id,
    day > current_date - 7, is_offer, jsonb_build_object(
        'kind', CASE WHEN is_offer THEN 'new_offer' ELSE 'new_phrase' END,
        'phrase_id', phrase_id, 'topic', topic, 'share', 0.1
    )
FROM (
    SELECT domain, shown.*, id AS phrase_id, topic, terms IS NOT NULL AS is_offer,
        current_date - 2 * CAST(rank() OVER (PARTITION BY domain ORDER BY id) AS integer) AS day
    FROM phrases CROSS JOIN LATERAL (
        SELECT advertiser_id, creative_id, fetch_id FROM ad_versions
        WHERE domain = phrases.domain AND phrase_ids[1] = phrases.id LIMIT 1
    ) shown
    WHERE id = topic
) launched
WHERE day >= current_date - CAST(:days AS integer) ORDER BY day
"""

# Reports leave out what resellers advertise.
_OWN = """
INSERT INTO verdicts (domain, advertiser_id, verdict, set_by)
SELECT DISTINCT ON (domain) domain, advertiser_id, 'own', :user FROM domain_advertisers
ORDER BY domain, ads DESC
"""

_FORGET = """
TRUNCATE verdicts, events, event_queue, wording_queue, phrases, ad_versions, offer_ads, offer_runs,
    domain_activity
"""

_OFFERS = "UPDATE ad_content SET headline = replace(headline, :old, :new) WHERE headline LIKE '%0'"


@contextmanager
def agency(url, redis_url, days):
    """Yield an author whose list has the large domain, and leave the shared database as it was."""
    with open_test_site(url, redis_url) as site:
        site.run(_USER, id=ADA.id, email=ADA.email)
        site.run(_OFFERS, old="of kind ", new="from £")
        site.run(_FORGET)
        site.run(_BEGIN, days=days)
        site.run(_QUEUE)
        judge_now(site.engine)
        site.run("DELETE FROM events WHERE move IS NOT NULL")
        site.run("UPDATE ad_versions SET pending = NULL, shown_until = shown_until")  # queues them
        site.run(_EVENTS, days=days)
        site.run(_MOVES, days=days)
        site.run(_OWN, user=ADA.id)
        store_list(site, HUGE, SMALL)
        with site.engine.begin() as connection:
            store_summaries(connection, [HUGE, SMALL])  # as the end of a check does
            for domain in (HUGE, SMALL):
                record_activity(connection, domain)
                assert store_offers(connection, domain, archive_today(), FEWER)
        site.run("ANALYZE events, ad_content, phrases, ad_versions, offer_ads, offer_runs")
        try:
            yield site
        finally:
            site.run("DELETE FROM lists WHERE id = 5")
            site.run(_OFFERS, old="from £", new="of kind ")
            site.run(_FORGET)


def look(site, browser, path):
    return open_page(site, browser, path).text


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

    assert role == "client" or all("Jackets from £" in one() for one in looks)
    assert page == "offers" or all("As a table" in one() for one in looks), "a chart is missing"
    few, many = map(median, times(*looks))

    print(
        f"\na list's {page}, large {role}: {many / few:.2f} times ({many:.0f} against {few:.0f} ms)"
    )
    assert many / few < (MAX_FOR_FILE if page == "offers" else LIMIT)
