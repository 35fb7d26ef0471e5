"""What a list of 10,000 domains costs a script, against the earlier release.

The figures are CPU times, as `request_cost` measures them. Every checked domain has a year of daily
counts in three formats, and each of the 200 domains whose offers are shown has 300 read ads.
"""

from datetime import timedelta

import pytest
from sqlalchemy import text

from ppcfetch.days import archive_today
from ppcfetch.events.activity import COUNTING_RULES
from ppcfetch.reports.report import MAX_COMPARED
from tests.bench.request_cost import Request, open_releases, with_key, with_session
from tests.support.long_lists import store_long_list
from tests.support.site import ADA, open_test_site

SIZE, PAIRS = 10_000, 3

# Each limit is a multiple of the earlier release's CPU time.
LIMITS = {
    "the API without a period": ("/api/v1/lists/1", 1.15),
    "the API with a period": ("/api/v1/lists/1?to={today}", 1.15),
    "the file": ("/lists/1/domains.csv", 1.15),
    "the page": ("/lists/1", 1.15),
}

_COUNT = """
INSERT INTO domain_activity
    (domain, fetch_id, running_ads, is_minimum, rules, checked_on, tracked_from, series)
SELECT domain, complete_fetch_id, 60, false, :rules, :today, :today, json_build_object(
    'running', json_build_object('text', 20, 'image', 20, 'video', 20),
    'levels', json_build_object('text', year, 'image', year, 'video', year),
    'starts', json_build_object('text', zeros, 'image', zeros, 'video', zeros),
    'regular', year, 'rare', zeros, 'ended', zeros, 'uncounted', ones
)
FROM domains, array_fill(20, ARRAY[365]) AS year, array_fill(0, ARRAY[365]) AS zeros,
    array_fill(1, ARRAY[365]) AS ones
WHERE checked_at IS NOT NULL
"""
_READ_ADS = """
WITH stored AS (
    INSERT INTO ads (
        domain, advertiser_id, creative_id, format, first_shown, last_shown, preview_kind,
        first_fetch_id, last_fetch_id
    )
    SELECT domain, 'AR1', md5(domain || n), 1, now() - interval '90 days', now(), 0, 1, 1
    FROM (SELECT domain FROM list_domains ORDER BY domain LIMIT :domains) compared,
        generate_series(1, 300) AS n
    RETURNING domain, advertiser_id, creative_id
)
INSERT INTO ad_content (domain, advertiser_id, creative_id, state) SELECT *, 'read' FROM stored
"""


@pytest.fixture
def credentials(database_url, redis_url):
    """Store the list, and return the headers of its owner."""
    with open_test_site(database_url, redis_url) as site:
        site.clear()
        store_long_list(site, 1, SIZE, ADA)
        site.run(_COUNT, rules=COUNTING_RULES, today=archive_today())
        with site.engine.begin() as connection:
            connection.execute(text("SET LOCAL session_replication_role = replica"))  # no triggers
            connection.execute(text(_READ_ADS), {"domains": MAX_COMPARED})
        with site.engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
            connection.exec_driver_sql("VACUUM ANALYZE")
        key = site.services.keys.create(ADA.id, "bench", may_request=False)
        session = site.services.sessions.begin(ADA.id, timedelta(days=1))
    return with_key(key) | with_session(session)


def test_a_list_of_10000_domains(credentials, guarded_source, database_url, redis_url):
    limits = []
    for name, (path, limit) in LIMITS.items():
        limits.append((name, Request(path.format(today=archive_today()), credentials), limit))

    with open_releases(guarded_source, database_url, redis_url) as releases:
        assert releases.over_limits("10,000 domains", limits, pairs=PAIRS, warm_ups=1) == {}
