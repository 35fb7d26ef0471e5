"""Prune the cache of name searches, and hide advertisers that appear only in that cache."""

import json

from sqlalchemy import Connection, Engine

from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql

KEEP_DAYS = 30


def prune_suggestions(engine: Engine, count: int) -> int:
    """Delete up to `count` old requests and `count` unrequested results; return the row count."""
    delete_old_requests = t"""
        DELETE FROM suggestion_requests WHERE id IN (
            SELECT id FROM suggestion_requests
            WHERE asked_at < now() - {KEEP_DAYS} * interval '1 day'
            LIMIT {count}
        )
    """
    delete_unrequested_results = t"""
        DELETE FROM suggestions WHERE id IN (
            SELECT id FROM suggestions
            -- This hour protects a text whose new request the statement cannot see yet.
            WHERE wanted_at < now() - interval '1 hour'
                AND NOT EXISTS (SELECT FROM suggestion_requests WHERE text = suggestions.text)
            LIMIT {count}
            FOR UPDATE SKIP LOCKED
        )
    """
    with translate_db_errors(), engine.begin() as connection:
        deleted_requests = run_sql(connection, delete_old_requests).rowcount
        deleted_results = run_sql(connection, delete_unrequested_results).rowcount
    return deleted_requests + deleted_results


def hide_suggested(connection: Connection, advertiser_id: str) -> None:
    """Hide an advertiser that a cached result names, even if none of its ads is stored."""
    entry = json.dumps([{"advertiser_id": advertiser_id}])
    statement = t"""
        INSERT INTO advertisers (advertiser_id, hidden)
        SELECT {advertiser_id}, true
        WHERE EXISTS (SELECT FROM suggestions WHERE advertisers @> CAST({entry} AS jsonb))
        ON CONFLICT (advertiser_id) DO UPDATE SET hidden = true
    """
    run_sql(connection, statement)
