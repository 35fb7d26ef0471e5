"""A site after a year of use: 300 domains, 300,000 ads, 60,000 of them read, and 20 people.

It is loaded at the schema of release 0.4.0 and then upgraded as an installation would be, so the
migrations and sweeps fill the later tables. The first of its ten markets alone is a tenth of it.

Person n has list n, the session `session-n`, the API key `ppcfetch_key-n`, the report link
`report-n` and the address personN@mail.example with `PASSWORD`. Person 2 is an operator.
"""

from datetime import UTC, datetime, timedelta
from pathlib import Path
from threading import Lock

import psycopg
from sqlalchemy import create_engine

from ppcfetch.accounts.passwords import Passwords
from ppcfetch.ad_copy.postgres.wording_queue import process_wording_queue
from ppcfetch.events.activity import count_queued
from ppcfetch.events.past import backfill_events
from ppcfetch.infrastructure.database.migrate import upgrade
from ppcfetch.lists.summary import store_missing_summaries
from tests.bench.huge import COUNTERS
from tests.bench.used_site.market import DOMAINS, MARKET, invent_markets, reseller_of
from tests.bench.used_site.wordings import BRANDS
from tests.support.servers.embedded import libpq
from tests.support.site import PASSWORD

MARKETS, SCHEMA = 10, "0034"
ADVERTISER_CHECK = 40_000
"""The check of the first market's first reseller."""
_MIGRATING = Lock()
"""Several sites are loaded in threads, but Alembic keeps its state in global variables."""

# An advertiser that was checked as a whole has its ads a second time, under its own ID.
_CHECK_ADVERTISER = """
INSERT INTO domains (domain, checked_at, attempted_at, complete_fetch_id)
VALUES (%(domain)s, now(), now(), %(check)s);
INSERT INTO fetches (id, domain, state, reason, started_at, finished_at, pages, found)
SELECT %(check)s, %(domain)s, 'done', 'person', now(), now(), 1, count(*) FROM ads
WHERE advertiser_id = %(domain)s;
INSERT INTO ads
SELECT copy.* FROM ads, jsonb_populate_record(ads, jsonb_build_object(
    'domain', advertiser_id, 'first_fetch_id', %(check)s, 'last_fetch_id', %(check)s
)) copy WHERE ads.advertiser_id = %(domain)s;
INSERT INTO ad_content
SELECT copy.* FROM ad_content said,
    jsonb_populate_record(said, jsonb_build_object('domain', advertiser_id)) copy
WHERE said.advertiser_id = %(domain)s
"""

# What workers would have noted: the jobs of the last two weeks, each with the number of its check.
_TRACES = """
INSERT INTO jobs (id, fetch_id, kind, pool, subject, state, created_at, finished_at, pages)
SELECT id, id, 'walk', 'bulk', domain, 'done', asked_at, finished_at, pages FROM fetches
WHERE finished_at > now() - interval '14 days' ORDER BY id;
UPDATE fetches SET job_id = id WHERE id IN (SELECT id FROM jobs);
INSERT INTO page_log (job_id, page, fence, holder, ads, new, changed, written_at)
SELECT id, page, 1, 'bulk.1', 100, 0, 0, finished_at FROM jobs, generate_series(1, pages) page;
INSERT INTO jobs (id, kind, pool, subject, state, finished_at, error)
SELECT 50000 + complete_fetch_id, 'previews', 'bulk', domain, 'dead', now(), 'no answer'
FROM domains WHERE ads > 4000;
"""

# What only later releases have. Nothing in the queue waits for more ads to be read.
_SINCE_THE_UPGRADE = """
UPDATE list_domains SET is_rival = domain = ANY(rivals) FROM reports
WHERE reports.list_id = list_domains.list_id;
INSERT INTO offer_links (list_id, user_id, secret, domains_secret, client_secrets)
SELECT id, user_id, 'offers-' || id, 'table-' || id, coalesce((
    SELECT jsonb_build_object(domain, 'client-' || id) FROM list_domains
    WHERE list_id = id AND NOT is_rival ORDER BY domain LIMIT 1
), '{}') FROM lists;
INSERT INTO saved_ads (list_id, domain, advertiser_id, creative_id, note, user_id)
SELECT list_id, domain, advertiser_id, creative_id, 'Worth a test', list_id
FROM list_domains, LATERAL (
    SELECT advertiser_id, creative_id FROM ad_content WHERE domain = list_domains.domain
    ORDER BY advertiser_id, creative_id LIMIT 1
) one WHERE is_rival;
UPDATE wording_queue SET queued_at = now() - interval '2 days'
"""

# Until then, the past of a domain waits for ads that are not read.
_A_DAY_LATER = """
UPDATE ad_versions SET recorded_at = now() - interval '2 days' WHERE pending IS NOT NULL;
UPDATE event_queue SET retry_at = NULL;
ANALYZE phrases, ad_versions, offer_ads, offer_runs
"""


def load_site(url, markets=MARKETS):
    """Fill an empty database, and bring it to the newest schema."""
    _load_old_site(url, markets)
    _upgrade_site(url)


def _load_old_site(url, markets):
    """Fill an empty database, and leave it at `SCHEMA`."""
    with _MIGRATING:
        upgrade(url, to=SCHEMA)
    domains = DOMAINS[: markets * MARKET]
    people = {
        "domains": domains,
        "brands": BRANDS[: len(domains)],
        "people": 2 * markets,
        "password": Passwords().hash(PASSWORD),
    }
    with _connect(url) as connection:
        connection.execute("SET session_replication_role = replica")  # no triggers
        for table, rows in invent_markets(markets, datetime.now(UTC)).items():
            _copy(connection, table, rows)
        connection.execute("ANALYZE")
        checked = [reseller_of(market, 0) for market in range(markets)]
        for check, advertiser in enumerate(checked, ADVERTISER_CHECK):
            connection.execute(_CHECK_ADVERTISER, {"domain": advertiser, "check": check})
        for domain in (*domains, *checked):
            connection.execute(COUNTERS, {"domain": domain})
        connection.execute("ANALYZE ad_days, domain_advertisers")
        connection.execute(_TRACES, {"domains": len(DOMAINS)})
        connection.execute(Path(__file__).with_name("people.sql").read_text("utf-8"), people)
        connection.execute("VACUUM ANALYZE")


def _upgrade_site(url):
    """Migrate what `_load_old_site` has loaded, and do what sweeps do after an upgrade."""
    with _MIGRATING:
        upgrade(url)
    engine = create_engine(url, connect_args={"options": "-c jit=off"})
    with _connect(url) as connection:
        connection.execute(_SINCE_THE_UPGRADE)
        connection.execute("ANALYZE")
        for chore in (backfill_events, count_queued, process_wording_queue):
            chore(engine, timedelta(seconds=5))
            connection.execute("ANALYZE")  # as autovacuum would: the new tables are no longer empty
            chore(engine, timedelta(hours=1))
        connection.execute(_A_DAY_LATER)
        process_wording_queue(engine, timedelta(hours=1))
        while store_missing_summaries(engine):
            pass
        connection.execute("VACUUM ANALYZE")
    engine.dispose()


def _connect(url):
    connection = psycopg.connect(libpq(url), autocommit=True, cursor_factory=psycopg.ClientCursor)
    connection.execute("SET statement_timeout = 0; SET jit = off")
    return connection


def _copy(connection, table, rows):
    with connection.cursor().copy(f"COPY {table} ({', '.join(rows[0])}) FROM STDIN") as copy:
        for row in rows:
            copy.write_row(tuple(row.values()))
