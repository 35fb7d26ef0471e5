"""An upgrade ends checks that waited for consent, and keeps what was agreed and why jobs wait."""

from contextlib import closing
from datetime import timedelta
from types import SimpleNamespace

import psycopg
import pytest

from ppcfetch.checks.billing.allowance import PAYER_LIMITS
from ppcfetch.checks.lifecycle.check import CheckDepth
from ppcfetch.infrastructure.database import migrate
from ppcfetch.watches.schedule import schedule
from tests.contract.database_rig import RealRig
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

EARLIER = """
INSERT INTO users (email, password_hash) VALUES ('ada@shop.example', 'x');
INSERT INTO domains (domain, checked_at, walked_ads, total_lower) VALUES
    ('asks.example', now() - interval '14 days', 0, 8000), ('waits.example', NULL, NULL, NULL);
INSERT INTO watches (user_id, domain) SELECT id, 'asks.example' FROM users;
INSERT INTO fetches (domain, reason, state, found) VALUES ('asks.example', 'person', 'done', 8000);
INSERT INTO jobs (id, kind, pool, subject, due_at, needs_consent, pages, checkpoint) VALUES
    (901, 'walk', 'bulk', 'asks.example', now() + interval '8 years', true, 20, '{"cursor": "c"}'),
    (902, 'walk', 'bulk', 'waits.example', now() + interval '1 hour', false, 0, '{}');
INSERT INTO fetches (domain, reason, job_id, pages) SELECT subject, 'schedule', id, pages FROM jobs
"""


def test_a_waiting_check_ends_and_its_watch_resumes_from_the_same_page(empty_database_url):
    migrate.upgrade(empty_database_url, to="0047")
    with psycopg.connect(libpq(empty_database_url), autocommit=True) as connection:
        connection.execute(EARLIER)
        for reason, sentence in PAYER_LIMITS.items():
            add = "INSERT INTO jobs (kind, pool, subject, error) VALUES ('other', 'bulk', %s, %s)"
            connection.execute(add, [str(reason), sentence])
    migrate.upgrade(empty_database_url)
    with closing(RealRig(empty_database_url)) as postgres:
        checks = "SELECT state, needs_consent FROM fetches WHERE job_id IS NOT NULL ORDER BY domain"
        assert postgres.run(checks) == [("partial", True), ("active", False)]
        assert postgres.run("SELECT agreed_ads FROM check_sizes ORDER BY domain") == [(8000,), (0,)]
        codes = postgres.run("SELECT subject = wait_reason FROM jobs WHERE kind = 'other'")
        assert codes == [(True,)] * 3

        asked = schedule(
            timedelta(days=1),
            watches=postgres.watches,
            bulk_checks=postgres.imports,
            publisher=SimpleNamespace(publish=len),
            pauses=postgres.pauses,
            depth=CheckDepth(),
        )

        resumed = "SELECT pages, checkpoint FROM jobs WHERE subject = :d AND state = 'queued'"
        assert (asked, postgres.run(resumed, d="asks.example")) == (
            1,
            [(20, {"cursor": "c", "is_old": True})],
        )


LARGE_FIRST_CHECKS = """
INSERT INTO users (id, email, password_hash) VALUES (1, 'ada@shop.example', 'x');
INSERT INTO domains (domain, ads) VALUES ('watched.example', 2000), ('listed.example', 2000);
INSERT INTO fetches (domain, reason, state, finished_at, needs_consent)
SELECT domain, 'person', 'partial', now(), true FROM domains;
INSERT INTO watches (user_id, domain) VALUES (1, 'watched.example'), (1, 'unknown.example');
INSERT INTO lists (user_id, name, refresh_every) VALUES (1, 'daily', '1 day'), (1, 'listed', NULL);
INSERT INTO list_domains (list_id, domain) SELECT id, name || '.example' FROM lists;
INSERT INTO watch_notices (user_id, domain, kind, payer, running_ads)
VALUES (1, 'watched.example', 'cost', 1, 0)
"""


def test_earlier_watches_count_as_agreed_and_a_list_that_nobody_watches_does_not(
    empty_database_url,
):
    migrate.upgrade(empty_database_url, to="0054")
    with closing(RealRig(empty_database_url)) as postgres:
        for statement in LARGE_FIRST_CHECKS.split(";"):
            postgres.run(statement)

        migrate.upgrade(empty_database_url)

        agreed = postgres.run("SELECT domain FROM watch_agreements ORDER BY domain")
        assert agreed == [("daily.example",), ("unknown.example",), ("watched.example",)]
        assert postgres.run("SELECT count(partly_read_at) FROM domains") == [(2,)]
        assert not postgres.run("SELECT FROM watch_notices")
