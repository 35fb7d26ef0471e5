"""Quote a new ad message ("Sleep Better Outdoors") in its original context, despite later edits."""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.ad_copy.messages import quote_message
from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import Event
from ppcfetch.news_kinds import CopyChangeKind


class Message(NamedTuple):
    """The keys of a new message's phrase, and of all phrases of the ad that first showed it."""

    phrase_key: tuple[str, int]
    ad_phrase_keys: Sequence[tuple[str, int]]

    def quote(self, phrases: Mapping[tuple[str, int], Phrase]) -> str:
        """Return the message with its ad's headline or opening."""
        ad_phrases = [phrases[key] for key in self.ad_phrase_keys]
        return sanitise_text(quote_message(phrases[self.phrase_key], ad_phrases))


def read_messages(connection: Connection, events: Iterable[Event]) -> Mapping[int, Message]:
    """Return each new message whose ad is still stored, by event ID."""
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
    messages = {}
    for event_id, domain, phrase_id, ad_phrase_ids in run_sql(
        connection, statement, plan_once=True
    ):
        ad_phrase_keys = [(domain, ad_phrase_id) for ad_phrase_id in ad_phrase_ids]
        messages[event_id] = Message((domain, phrase_id), ad_phrase_keys)
    return messages
