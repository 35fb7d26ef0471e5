"""A site after a year of use: 300 domains, 300,000 ads, 60,000 of them read, and 20 people.

It is loaded at the schema of release 0.4.0, so that this release can serve the same data, and then
upgraded as an installation would be. The first of its ten markets alone is a tenth of it.

Person n has list n, the session `session-n`, the API key `ppcfetch_key-n`, the report link
`report-n` and the address personN@mail.example with `PASSWORD`. Person 2 is an operator.
"""

from datetime import UTC, datetime, timedelta
from pathlib import Path

import psycopg
from sqlalchemy import create_engine

from ppcfetch.accounts.passwords import Passwords
from ppcfetch.database.migrate import upgrade
from ppcfetch.events.past import fill_past
from ppcfetch.events.wording_queue import judge_wordings
from ppcfetch.following.summary import store_missing
from tests.bench.huge import COUNTERS
from tests.bench.used_site.market import DOMAINS, MARKET, invent_markets
from tests.bench.used_site.wordings import BRANDS
from tests.support.servers.embedded import libpq
from tests.support.site import PASSWORD

MARKETS, SCHEMA = 10, "0034"

# What checks and sweeps would have noted: who arrived, and the first ad of each wording.
_NEWS = """
UPDATE domain_advertisers held SET arrived_in = (
    SELECT min(first_fetch_id) FROM ads
    WHERE domain = held.domain AND advertiser_id = held.advertiser_id
);
INSERT INTO new_wordings (domain, advertiser_id, creative_id, fetch_id, known_at)
SELECT * FROM (
    SELECT DISTINCT ON (domain, wording) domain, advertiser_id, creative_id, first_fetch_id, read_at
    FROM ad_content JOIN ads USING (domain, advertiser_id, creative_id)
    WHERE wording IS NOT NULL ORDER BY domain, wording, first_shown
) firsts
WHERE first_fetch_id > %(domains)s ORDER BY read_at
"""

# What only later releases have. Nothing in the queue waits for more ads to be read.
_SINCE_THE_UPGRADE = """
UPDATE list_domains SET is_rival = domain = ANY(rivals) FROM reports
WHERE reports.list_id = list_domains.list_id;
INSERT INTO offer_links SELECT id, user_id, 'offers-' || id FROM lists;
INSERT INTO saved_ads (list_id, domain, advertiser_id, creative_id, note, user_id)
SELECT list_id, domain, advertiser_id, creative_id, 'Worth a test', list_id
FROM list_domains, LATERAL (
    SELECT advertiser_id, creative_id FROM ad_content WHERE domain = list_domains.domain
    ORDER BY advertiser_id, creative_id LIMIT 1
) one WHERE is_rival;
UPDATE wording_queue SET queued_at = now() - interval '2 days'
"""


def load_site(url, markets=MARKETS, now=None):
    """Fill an empty database, and bring it to the newest schema."""
    load_old_site(url, markets, now)
    upgrade_site(url)


def load_old_site(url, markets=MARKETS, now=None):
    """Fill an empty database, and leave it at `SCHEMA`."""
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
        for table, rows in invent_markets(markets, now or datetime.now(UTC)).items():
            _copy(connection, table, rows)
        connection.execute("ANALYZE")
        for domain in domains:
            connection.execute(COUNTERS, {"domain": domain})
        connection.execute("ANALYZE ad_days, domain_advertisers")
        connection.execute(_NEWS, {"domains": len(DOMAINS)})
        connection.execute(Path(__file__).with_name("people.sql").read_text("utf-8"), people)
        connection.execute("VACUUM ANALYZE")


def upgrade_site(url):
    """Migrate what `load_old_site` has loaded, and do what sweeps do after an upgrade."""
    upgrade(url)
    engine = create_engine(url, connect_args={"options": "-c jit=off"})
    with _connect(url) as connection:
        connection.execute(_SINCE_THE_UPGRADE)
        connection.execute("ANALYZE")
        for chore in (fill_past, judge_wordings):
            chore(engine, timedelta(hours=1))
        while store_missing(engine):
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
