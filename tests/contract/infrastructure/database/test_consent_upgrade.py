"""An upgrade finds the checks that earlier releases had postponed until somebody wants the rest."""

import psycopg
import pytest

from ppcfetch.infrastructure.database import migrate
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

EARLIER = """
INSERT INTO domains (domain, checked_at) VALUES ('asks', NULL), ('rests', NULL), ('known', now());
INSERT INTO jobs (id, kind, pool, subject, due_at) OVERRIDING SYSTEM VALUE VALUES
    (1, 'walk', 'bulk', 'asks', now() + interval '8 years'),
    (2, 'walk', 'bulk', 'rests', now() + interval '1 day'),
    (3, 'walk', 'bulk', 'known', now());
INSERT INTO fetches (domain, reason, job_id) SELECT subject, 'person', id FROM jobs
"""


def test_postponed_checks_still_wait_and_other_first_checks_will_ask(empty_database_url):
    migrate.upgrade(empty_database_url, to="0034")
    with psycopg.connect(libpq(empty_database_url), autocommit=True) as connection:
        connection.execute(EARLIER)

        migrate.upgrade(empty_database_url)

        jobs = "SELECT needs_consent, task ? 'unconfirmed' FROM jobs ORDER BY id"
        assert connection.execute(jobs).fetchall() == [(True, True), (False, True), (False, False)]
