"""Work that is under way at an upgrade keeps the right to the searches that it had."""

import psycopg
import pytest

from ppcfetch.infrastructure.database import migrate
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

EARLIER = """
INSERT INTO quota (source) VALUES ('serpapi');
INSERT INTO domains (domain) VALUES ('unasked'), ('agreed');
INSERT INTO jobs (id, kind, pool, subject, pages, task) OVERRIDING SYSTEM VALUE VALUES
    (1, 'walk', 'bulk', 'unasked', 12, '{"unconfirmed": true}'),
    (2, 'walk', 'bulk', 'agreed', 30, '{"confirmed_by": ["command"]}');
INSERT INTO fetches (domain, reason, job_id, total_lower, total_upper)
SELECT subject, 'command', id, 5000, 6000 FROM jobs
"""


def test_only_an_agreed_check_gets_the_ceiling_of_its_size(empty_database_url):
    migrate.upgrade(empty_database_url, to="0043")
    with psycopg.connect(libpq(empty_database_url), autocommit=True) as connection:
        connection.execute(EARLIER)

        migrate.upgrade(empty_database_url)

        jobs = connection.execute("SELECT searches, max_searches FROM jobs ORDER BY id")
        assert jobs.fetchall() == [(12, None), (30, 130)]
