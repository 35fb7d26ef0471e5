"""What brand alerts cost for the same new ads, in a store and in one ten times as large."""

from datetime import timedelta
from statistics import median
from time import perf_counter

from ppcfetch.brand_alerts.editing import AlertEditor
from ppcfetch.brand_alerts.maintenance import update_alerts
from ppcfetch.brand_alerts.news import read_alert_events
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news.queries.event_filter import EventFilter
from tests.contract.database_rig import RealRig

STORED, NEW, ROUNDS = 20_000, 1_000, 9
BRANDS = ("Bluebird", "Larkspur", "Meridian", "Copper Kettle", "Halfmoon")
UNLIMITED = timedelta(hours=1)

# One ad in 101 uses the first brand, so the findings grow with the store.
_ADS = """
WITH listed AS (
    INSERT INTO ads (domain, advertiser_id, creative_id, format, preview_kind, first_shown,
        first_fetch_id, last_fetch_id)
    SELECT n % 500 || '.example', 'AR' || lpad(CAST(n % 100 AS text), 20, '0'), 'CR' || n, 1, 2,
        now(), n, n
    FROM generate_series(CAST(:first AS int), CAST(:first AS int) + :count - 1) n
    RETURNING *
)
INSERT INTO ad_content
    (domain, advertiser_id, creative_id, source, headline, description, display_url)
SELECT domain, advertiser_id, creative_id, 'script',
    CASE first_fetch_id % 101 WHEN 0 THEN 'Bluebird' ELSE 'Warm' END || ' parkas ' || creative_id,
    'Free delivery and returns on every order. See our new range for the winter.', domain
FROM listed
"""
# An ad is news only if a recent check has found it.
_CHECKS = """
WITH known AS (
    INSERT INTO domains (domain) SELECT DISTINCT domain FROM ads WHERE first_fetch_id >= :first
    ON CONFLICT DO NOTHING
)
INSERT INTO fetches (id, domain, state, reason, finished_at)
SELECT first_fetch_id, domain, 'done', 'schedule', now() FROM ads WHERE first_fetch_id >= :first
"""


def fill(rig, ads):
    for first in range(0, ads, STORED):
        rig.run(_ADS, first=first, count=STORED)
    rig.run("TRUNCATE brand_queue")
    rig.run("ANALYZE")
    person = rig.person(1)
    for number, words in enumerate(BRANDS):
        AlertEditor(rig.engine).save(person, DomainName(f"brand-{number}.example"), words, {})
    start = perf_counter()
    update_alerts(rig.engine, UNLIMITED)
    seconds = (perf_counter() - start) / len(BRANDS)
    print(f"\n{ads:,} stored ads: {seconds:.2f} s for an alert's first search")


def match_and_report(rig, first):
    spans = {
        key: EventFilter(known_after=now)
        for key, now in rig.run("SELECT id, now() FROM brand_alerts")
    }
    [(user_id,)] = rig.run("SELECT DISTINCT user_id FROM brand_alerts")
    rig.run(_ADS, first=first, count=NEW)
    rig.run(_CHECKS, first=first)
    start = perf_counter()
    update_alerts(rig.engine, UNLIMITED)
    with rig.engine.connect() as connection:
        news = [one.finding for one in read_alert_events(connection, user_id, spans)]
    seconds = perf_counter() - start
    assert sum(one.new_ads for one in news) == sum(n % 101 == 0 for n in range(first, first + NEW))
    return seconds


def test_alerts_cost_by_new_ads_not_by_stored_ones(databases):
    rigs = {ads: RealRig(databases.migrated()) for ads in (STORED, 10 * STORED)}
    try:
        for ads, rig in rigs.items():
            fill(rig, ads)
        rounds = [
            [match_and_report(rig, 10 * STORED + turn * NEW) for rig in rigs.values()]
            for turn in range(ROUNDS)
        ]
    finally:
        for rig in rigs.values():
            rig.close()
            databases.drop(rig.url)

    small, large = map(median, zip(*rounds, strict=True))
    print(
        f"{NEW:,} new ads: {small * 1000:.0f} and {large * 1000:.0f} ms, ratio {large / small:.2f}"
    )
    assert large / small < 1.5
