"""Verdicts and report links of an earlier release keep their meaning."""

import psycopg
import pytest

from ppcfetch.infrastructure.database import migrate
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

EARLIER = """
INSERT INTO users (id, email, password_hash, operator)
VALUES (1, 'ada@mail.example', 'x', false), (2, 'olga@mail.example', 'x', true);
INSERT INTO domains (domain, attempted_at) VALUES ('a.example', now());
INSERT INTO domain_summaries (domain, fetch_id, active, payers, own, attempted_at)
VALUES ('a.example', 1, 1, 1, true, now());
INSERT INTO verdicts (domain, advertiser_id, verdict, set_by)
VALUES ('a.example', 'AR1', 'other', 1), ('a.example', 'AR1', 'partner', 2);
INSERT INTO lists (id, user_id, name) VALUES (1, 1, 'Clients');
INSERT INTO list_domains (list_id, domain) VALUES (1, 'a.example');
INSERT INTO reports (user_id, list_id, client, first_day, last_day)
VALUES (1, 1, 'a.example', '2026-01-01', '2026-01-31');
"""


def test_an_upgrade_keeps_verdicts_and_links_and_weighs_the_evidence_again(empty_database_url):
    migrate.upgrade(empty_database_url, to="0022")
    with psycopg.connect(libpq(empty_database_url), autocommit=True) as connection:
        connection.execute(EARLIER)

        migrate.upgrade(empty_database_url)

        for query, wanted in {
            "verdict, by_operator FROM verdicts ORDER BY 1": [("other", False), ("partner", True)],
            "rivals, sender, comment FROM reports": [(None, "", "")],
            "attempted_at FROM domain_summaries": [(None,)],
        }.items():
            assert connection.execute(f"SELECT {query}").fetchall() == wanted
