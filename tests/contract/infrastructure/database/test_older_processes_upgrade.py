"""The upgrade to 0.17.0 converts queued checks, and drops nothing that somebody else needs."""

import psycopg
import pytest

from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.database import migrate
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

QUEUED = """
INSERT INTO jobs (kind, pool, subject, checkpoint) VALUES
    ('walk', 'bulk', 'first page', '{"mark": "repeat after 0 pages"}'),
    ('walk', 'bulk', 'later page', '{"mark": "repeat after 2 pages", "lap_pages": 2}'),
    ('walk', 'bulk', 'repeated', '{"mark": "repeat after 2 pages", "lap_pages": 3}'),
    ('walk', 'bulk', 'ordinary', '{"mark": "a cursor", "lap_pages": 2}')
"""
ABANDONED = """
INSERT INTO domains (domain) VALUES ('oak.example');
INSERT INTO jobs (id, kind, pool, subject, state, needs_consent, task)
VALUES (900, 'walk', 'bulk', 'oak.example', 'cancelled', true, '{"abandoned": true}');
INSERT INTO fetches (domain, reason, state, needs_consent, job_id, finished_at)
VALUES ('oak.example', 'import', 'partial', true, 900, now())
"""


@pytest.fixture
def earlier(empty_database_url):
    migrate.upgrade(empty_database_url, to="0082")
    with psycopg.connect(libpq(empty_database_url), autocommit=True) as connection:
        yield connection


def test_queued_checks_keep_their_place(earlier, empty_database_url):
    earlier.execute(QUEUED)

    migrate.upgrade(empty_database_url)

    rows = earlier.execute("SELECT subject, checkpoint FROM jobs")
    assert {subject: Checkpoint.from_json(stored) for subject, stored in rows} == {
        "first page": Checkpoint(is_repeat=True),
        "later page": Checkpoint(is_repeat=True, lap_pages=2),
        "repeated": Checkpoint(lap_pages=3),
        "ordinary": Checkpoint(mark="a cursor", lap_pages=2),
    }


def test_a_check_that_was_stored_as_abandoned_is_cancelled(earlier, empty_database_url):
    earlier.execute(ABANDONED)

    migrate.upgrade(empty_database_url)

    checks = earlier.execute("SELECT state, needs_consent FROM fetches").fetchall()
    assert checks == [("cancelled", False)]


def test_an_analysts_view_of_whole_tables_survives(earlier, empty_database_url):
    tables = ("domains", "advertisers", "domain_advertisers", "ads", "ad_content", "phrases")
    for table in (*tables, "events"):
        earlier.execute(f"CREATE VIEW my_{table} AS TABLE {table}")

    migrate.upgrade(empty_database_url)

    assert earlier.execute("SELECT arrived_in FROM my_domain_advertisers").fetchall() == []


def test_a_view_of_a_dropped_column_stops_the_upgrade_and_is_named(earlier, empty_database_url):
    earlier.execute("CREATE VIEW my_jobs AS TABLE jobs")

    with pytest.raises(PpcFetchError, match="my_jobs"):
        migrate.upgrade(empty_database_url)

    assert migrate.revision(empty_database_url) == "0082"
    assert earlier.execute("TABLE my_jobs").fetchall() == []
