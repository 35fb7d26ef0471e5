"""An upgrade makes a row a rival only if its owner's reports have always called it that."""

import psycopg
import pytest

from ppcfetch.infrastructure.database import migrate
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

EARLIER = """
INSERT INTO users (id, email, password_hash) OVERRIDING SYSTEM VALUE
VALUES (1, 'ada@mail.example', ''), (2, 'bob@mail.example', '');
INSERT INTO lists (id, user_id, name, shared) OVERRIDING SYSTEM VALUE
VALUES (1, 1, 'Chosen', true), (2, 1, 'All', false);
INSERT INTO list_domains (list_id, domain, added_at)
SELECT 1, unnest('{client,named,both,guarded,unnamed,bobs}'::text[]), '2026-01-01';
INSERT INTO list_domains (list_id, domain, added_at)
VALUES (2, 'both', NULL), (2, 'early', '2026-01-01'), (2, 'late', '2026-03-01');
INSERT INTO reports (user_id, list_id, client, rivals, first_day, last_day, created_at)
SELECT *, '2026-01-01', '2026-01-31', '2026-02-01' FROM (
    VALUES (1, 1, 'client', '{named,both,guarded}'::text[]), (2, 1, 'named', '{bobs}'),
        (1, 2, 'both', NULL)
) given;
INSERT INTO brand_alerts (user_id, domain, words, searches) VALUES (1, 'guarded', '{}', '{}')
"""


def test_rows_become_rivals_by_their_owners_reports_and_lists_stay_closed(empty_database_url):
    migrate.upgrade(empty_database_url, to="0034")
    with psycopg.connect(libpq(empty_database_url), autocommit=True) as connection:
        connection.execute(EARLIER)

        migrate.upgrade(empty_database_url)

        rivals = "SELECT list_id, domain FROM list_domains WHERE is_rival ORDER BY 1"
        assert connection.execute(rivals).fetchall() == [(1, "named"), (2, "early")]
        assert not connection.execute("SELECT FROM lists WHERE for_team").fetchall()
