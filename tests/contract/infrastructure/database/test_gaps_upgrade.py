"""The upgrade marks the listings that were cut short, and dates the checks that are half done."""

import json
from datetime import UTC, datetime, timedelta

import psycopg
import pytest

from ppcfetch.checks.lifecycle.reading import ListingEnd, Reading
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.infrastructure.database import migrate
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

BEGAN, OLDEST = datetime(2026, 11, 1, tzinfo=UTC), datetime(2026, 10, 1, tzinfo=UTC)
LATER = BEGAN + timedelta(hours=1)
PAGING = json.dumps({"cursor": "c", "oldest": OLDEST.isoformat()})
REREADING = json.dumps({"lap": 1, "lap_pages": 1, "whole": True})
EARLIER = f"""
INSERT INTO domains (domain, checked_at, walked_ads, total_lower) VALUES
    ('cut.example', now(), 200, 1000), ('whole.example', now(), 1100, 1000),
    ('begun.example', NULL, NULL, NULL), ('rereading.example', NULL, NULL, NULL),
    ('newest-ads.example', NULL, NULL, NULL);
INSERT INTO jobs (id, kind, pool, subject, progressed_at, checkpoint) VALUES
    (901, 'walk', 'bulk', 'begun.example', '{BEGAN}', '{PAGING}'),
    (902, 'walk', 'bulk', 'rereading.example', '{LATER}', '{REREADING}'),
    (903, 'walk', 'bulk', 'newest-ads.example', '{BEGAN}', '{PAGING}');
INSERT INTO fetches (domain, reason, job_id, started_at)
SELECT subject, 'person', id, '{BEGAN}' FROM jobs;
-- The short check of a partly read domain can continue, although its job is done.
UPDATE jobs SET state = 'done', finished_at = now() WHERE id = 903;
UPDATE fetches SET state = 'partial', needs_consent = true, finished_at = now() WHERE job_id = 903
"""  # noqa: S608 - our own text


def test_stored_domains_and_checks_get_their_gaps(empty_database_url):
    migrate.upgrade(empty_database_url, to="0083")
    with psycopg.connect(libpq(empty_database_url), autocommit=True) as connection:
        connection.execute(EARLIER)
        migrate.upgrade(empty_database_url)

        short = connection.execute("SELECT domain FROM domains WHERE stays_short").fetchall()
        to_count = connection.execute("SELECT domain FROM event_queue").fetchall()
        rows = connection.execute("SELECT checkpoint FROM jobs ORDER BY id").fetchall()

    assert short == to_count == [("cut.example",)]
    walks = [Checkpoint.from_json(stored) for (stored,) in rows]
    assert [(walk.reading, walk.rereading, walk.read_at) for walk in walks] == [
        (Reading(BEGAN, OLDEST), Reading(), BEGAN),
        (Reading(BEGAN, delayed_from=BEGAN, end=ListingEnd.LAST_PAGE), Reading(BEGAN), LATER),
        (Reading(BEGAN, OLDEST), Reading(), BEGAN),
    ]
