"""Saving a page only reads the rows of its ads, whatever the planner expects."""

from collections.abc import Iterator
from datetime import timedelta

import pytest
from sqlalchemy import Engine, text

from ppcfetch.infrastructure.database.engine import make_engine
from tests.contract.pages_rig import ad, fetched, row

pytestmark = pytest.mark.proof

ADS = 20_000
PAGE_SIZE = 100
PICKED = range(1, ADS + 1, ADS // PAGE_SIZE)
MAX_BLOCKS = 40 * PAGE_SIZE
"""Each lookup by key reads a few blocks; reading a whole table would take hundreds."""
GENERIC = 9
"""PostgreSQL keeps the plan of a prepared statement from its sixth run on."""

FILL = f"""
INSERT INTO ads (domain, advertiser_id, creative_id, format, preview_kind, first_shown, last_shown,
    first_fetch_id, last_fetch_id)
SELECT 'huge.example', 'AR' || mod(n, 500), 'CR' || n, 1, 0,
    now() - n * interval '2 minutes', now() - n * interval '1 minute', 1, 1
FROM generate_series(1, {ADS}) n;
INSERT INTO domain_advertisers (domain, advertiser_id, ads, state)
SELECT domain, advertiser_id, count(*), 'quiet' FROM ads
WHERE domain = 'huge.example' GROUP BY 1, 2;
INSERT INTO advertisers (advertiser_id) SELECT 'AR' || n FROM generate_series(0, {ADS}) n
"""  # noqa: S608 -- our own numbers

READ = """
SELECT sum(heap_blks_read + heap_blks_hit + idx_blks_read + idx_blks_hit) AS blocks
FROM pg_statio_user_tables WHERE relname IN ('ads', 'advertisers', 'domain_advertisers')
"""


@pytest.fixture
def engine(database_url: str) -> Iterator[Engine]:
    """Open one connection, which keeps its prepared statements."""
    made = make_engine(database_url, application="test", pool_size=1, lease=timedelta(seconds=30))
    yield made
    made.dispose()


def blocks(engine: Engine) -> int:
    """Return how many blocks have been read; commits, because a rollback drops statements."""
    with engine.begin() as connection:
        connection.execute(text("SELECT pg_stat_force_next_flush()"))
    with engine.begin() as connection:
        return int(connection.execute(text(READ)).scalar_one())


def test_plans_made_for_small_tables_do_not_read_large_ones(engine: Engine) -> None:
    with engine.begin() as connection:
        for table in ("ads", "advertisers", "domain_advertisers"):
            connection.execute(text(f"ALTER TABLE {table} SET (autovacuum_enabled = false)"))
    fetched(engine, ad(1))
    with engine.begin() as connection:
        connection.execute(text("ANALYZE"))
    for _ in range(GENERIC):
        fetched(engine, ad(1))
    with engine.begin() as connection:
        connection.execute(text(FILL))
    known = [ad(n, advertiser_id=f"AR{n % 500}", creative_id=f"CR{n}") for n in PICKED]
    before = blocks(engine)

    check = fetched(engine, *known, domain="huge.example")

    assert row(engine, "SELECT found, new FROM fetches WHERE id = :id", id=check) == {
        "found": PAGE_SIZE,
        "new": 0,
    }
    assert blocks(engine) - before < MAX_BLOCKS
