"""Quote a new ad message ("Sleep Better Outdoors") in its original context, despite later edits."""

from collections.abc import Iterable, Mapping

from sqlalchemy import Connection

from ppcfetch.ad_copy.messages import quote_message
from ppcfetch.ad_copy.postgres.phrase_store import read_phrases_by_key
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import Event
from ppcfetch.news_kinds import CopyChangeKind


def read_message_quotes(connection: Connection, events: Iterable[Event]) -> Mapping[int, str]:
    """Return the quotation of each new message whose ad is still stored, by event ID."""
    ids = [
        event.id
        for event in events
        if event.copy_change and event.copy_change.kind is CopyChangeKind.NEW_PHRASE
    ]
    if not ids:
        return {}
    # One row per event: the phrases in the earliest version of its first ad that has the message.
    statement = t"""
        SELECT events.id, events.domain, message.phrase_id, version.phrase_ids
        FROM events
        CROSS JOIN LATERAL (SELECT CAST(move ->> 'phrase_id' AS integer) AS phrase_id) message
        CROSS JOIN LATERAL (
            SELECT phrase_ids
            FROM (
                SELECT id, phrase_ids
                FROM ad_versions
                WHERE domain = events.domain
                    AND advertiser_id = events.advertiser_id
                    AND creative_id = events.creative_ids[1]
                OFFSET 0
            ) versions
            WHERE message.phrase_id = ANY(phrase_ids)
            ORDER BY id
            LIMIT 1
        ) version
        WHERE events.id = ANY(CAST({ids} AS bigint[]))
    """
    rows = run_sql(connection, statement, plan_once=True).all()
    keys = {(row.domain, phrase_id) for row in rows for phrase_id in row.phrase_ids}
    phrases = read_phrases_by_key(connection, keys) if keys else {}
    quotes = {}
    for row in rows:
        ad_phrases = [phrases[row.domain, phrase_id] for phrase_id in row.phrase_ids]
        message = phrases[row.domain, row.phrase_id]
        quotes[row.id] = sanitise_text(quote_message(message, ad_phrases))
    return quotes
