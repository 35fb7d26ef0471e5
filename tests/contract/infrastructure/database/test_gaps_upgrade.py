"""The upgrade marks the listings that were cut short, and dates the checks that are half done."""

from datetime import UTC, datetime

import psycopg
import pytest

from ppcfetch.fetching.refresh.reading import ListingEnd, Reading
from ppcfetch.fetching.walk.checkpoint import Checkpoint
from ppcfetch.infrastructure.database import migrate
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

BEGAN, OLDEST = datetime(2026, 11, 1, tzinfo=UTC), datetime(2026, 10, 1, tzinfo=UTC)
EARLIER = f"""
INSERT INTO domains (domain, checked_at, walked_ads, total_lower) VALUES
    ('cut.example', now(), 200, 1000), ('whole.example', now(), 1100, 1000),
    ('begun.example', NULL, NULL, NULL), ('rereading.example', NULL, NULL, NULL);
INSERT INTO jobs (id, kind, pool, subject, checkpoint) VALUES
    (901, 'walk', 'bulk', 'begun.example', '{{"cursor": "c", "oldest": "{OLDEST.isoformat()}"}}'),
    (902, 'walk', 'bulk', 'rereading.example', '{{"lap": 1, "whole": true}}');
INSERT INTO fetches (domain, reason, job_id, started_at)
SELECT subject, 'person', id, '{BEGAN}' FROM jobs
"""  # noqa: S608 - our own text


def test_stored_domains_and_checks_get_their_gaps(empty_database_url):
    migrate.upgrade(empty_database_url, to="0083")
    with psycopg.connect(libpq(empty_database_url), autocommit=True) as connection:
        connection.execute(EARLIER)
        migrate.upgrade(empty_database_url)

        short = connection.execute("SELECT domain FROM domains WHERE stays_short").fetchall()
        checkpoints = connection.execute("SELECT checkpoint FROM jobs ORDER BY id").fetchall()

    assert short == [("cut.example",)]
    assert [Checkpoint.from_json(stored).reading for (stored,) in checkpoints] == [
        Reading(BEGAN, OLDEST),
        Reading(BEGAN, end=ListingEnd.LAST_PAGE),
    ]
