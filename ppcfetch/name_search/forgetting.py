"""Prune the cache of name searches, and hide advertisers that appear only in that cache."""

import json

from sqlalchemy import Connection, Engine, text

from ppcfetch.infrastructure.database.engine import translate_db_errors

KEEP_DAYS = 30

_DELETE_OLD_REQUESTS = text("""
DELETE FROM suggestion_requests WHERE id IN (
    SELECT id FROM suggestion_requests WHERE asked_at < now() - :days * interval '1 day'
    LIMIT :count
)
""")

# `wanted_at` protects a text whose new request this statement cannot see yet.
_DELETE_UNREQUESTED = text("""
DELETE FROM suggestions WHERE id IN (
    SELECT id FROM suggestions
    WHERE wanted_at < now() - interval '1 hour'
        AND NOT EXISTS (SELECT FROM suggestion_requests WHERE text = suggestions.text)
    LIMIT :count
    FOR UPDATE SKIP LOCKED
)
""")

_HIDE_ADVERTISER = text("""
INSERT INTO advertisers (advertiser_id, hidden)
SELECT :advertiser, true
WHERE EXISTS (SELECT FROM suggestions WHERE advertisers @> CAST(:entry AS jsonb))
ON CONFLICT (advertiser_id) DO UPDATE SET hidden = true
""")


def prune_suggestions(engine: Engine, count: int) -> int:
    """Delete up to `count` old requests and `count` unrequested results; return the row count."""
    values = {"days": KEEP_DAYS, "count": count}
    with translate_db_errors(), engine.begin() as connection:
        return sum(
            connection.execute(statement, values).rowcount
            for statement in (_DELETE_OLD_REQUESTS, _DELETE_UNREQUESTED)
        )


def hide_suggested(connection: Connection, advertiser_id: str) -> None:
    """Hide an advertiser that a cached result names, even if none of its ads is stored."""
    values = {"advertiser": advertiser_id, "entry": json.dumps([{"advertiser_id": advertiser_id}])}
    connection.execute(_HIDE_ADVERTISER, values)
