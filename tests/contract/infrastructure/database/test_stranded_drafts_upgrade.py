"""An upgrade finds the drafts that a site of 0.8.0 has saved after the upgrade to 0.9.0."""

import json

import msgspec
import psycopg
import pytest

from ppcfetch.infrastructure.database import migrate
from ppcfetch.reports.saved_form import ReplacedText
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

CLIENTS = ["untouched", "new period", "continued", "rewritten", "edited since"]
LIST = """
WITH author AS (
    INSERT INTO users (email, password_hash) VALUES ('ann@mail.example', 'x') RETURNING id
), list AS (
    INSERT INTO lists (user_id, name) SELECT id, 'Rivals' FROM author RETURNING id
), known AS (INSERT INTO domains (domain) SELECT unnest(CAST(%s AS text[])) RETURNING domain)
INSERT INTO list_domains (list_id, domain) SELECT id, domain FROM list, known
"""
SAVED_BY_0_8 = """
INSERT INTO report_choices (user_id, list_id, client, rivals, title, sender, draft)
SELECT user_id, id, %s, '{}', '', '', CAST(%s AS jsonb) FROM lists
ON CONFLICT (user_id, list_id, client) DO UPDATE
SET chosen_at = excluded.chosen_at, draft = excluded.draft
"""
SAVED_BY_0_9 = """
WITH chosen AS (UPDATE report_choices SET chosen_at = DEFAULT, draft = NULL WHERE client = %(of)s)
UPDATE report_drafts SET draft = CAST(%(draft)s AS jsonb), edited_at = DEFAULT WHERE client = %(of)s
"""
DRAFTS = "SELECT client, extract(month FROM first_day), draft ->> 'comment' FROM report_drafts"


def draft(comment, month=6):
    period = {"first": f"2026-{month:02}-01", "last": f"2026-{month:02}-30"}
    return json.dumps({"period": period, "comment": comment, "ticked": [], "edits": {}})


def test_the_later_draft_wins_and_a_comment_that_it_replaces_is_kept(empty_database_url):
    migrate.upgrade(empty_database_url, to="0065")
    with psycopg.connect(libpq(empty_database_url), autocommit=True) as connection:
        connection.execute(LIST, [CLIENTS])
        for client in CLIENTS:
            connection.execute(SAVED_BY_0_8, [client, draft("Calm.")])
        migrate.upgrade(empty_database_url, to="0068")
        connection.execute(SAVED_BY_0_8, ["new period", draft("Busy.", month=9)])
        connection.execute(SAVED_BY_0_8, ["continued", draft("Calm. Hold prices.")])
        connection.execute(SAVED_BY_0_8, ["rewritten", draft("Busy.")])
        connection.execute(SAVED_BY_0_9, {"of": "edited since", "draft": draft("Final.")})

        migrate.upgrade(empty_database_url)

        assert set(connection.execute(DRAFTS)) == {
            ("untouched", 6, "Calm."),
            ("new period", 6, "Calm."),
            ("new period", 9, "Busy."),
            ("continued", 6, "Calm. Hold prices."),
            ("rewritten", 6, "Busy."),
            ("edited since", 6, "Final."),
        }
        kept = "SELECT client, replaced FROM report_choices WHERE replaced <> '[]'"
        [(client, replaced)] = connection.execute(kept)
        [text] = msgspec.convert(replaced, list[ReplacedText])
        assert (client, text.field, text.words) == ("rewritten", "comment", "Calm.")
        assert text.period.first.month == 6
