"""Read and write copy changes, such as a price cut, as rows of `events`.

The column `move` holds a `CopyChange` as JSON. A *topic* is the ID that equivalent phrases share.
For a cut from $80 to $60, `topic` identifies the $60 offer and `old_topic` the $80 offer. Only
endings have `away_since`, the last day on which the phrase was shown.
"""

from collections.abc import Collection, Iterable, Mapping
from datetime import datetime
from string.templatelib import Template
from typing import Any, NamedTuple

import msgspec
from sqlalchemy import Connection, Row

from ppcfetch.ad_copy.copy_changes import ENDING_KINDS, CopyChange
from ppcfetch.ad_copy.event_log import CopyEvent
from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.events.kinds import MAX_AD_IDS
from ppcfetch.infrastructure.database.sql import run_for_each_row, run_sql
from ppcfetch.news_kinds import CopyChangeKind, Kind

_COPY_CHANGE_DECODER = msgspec.json.Decoder(CopyChange)
_MAX_EVENTS_PER_TOPIC = 2_000

EVENT_COLUMNS = t"""
    CAST(move AS text) AS move, day, advertiser_id, ads, creative_ids, old_creative_id, is_doubted,
    away_since, id
"""
"""The columns that `event_from_row` needs."""
_CHANGE_COLUMNS = t"""
    kind, day, away_since, advertiser_id, ads, creative_ids, old_creative_id, is_offer, is_doubted,
    move
"""
"""The columns that describe the copy change itself, and that a revision may alter."""


class Origin(NamedTuple):
    """The check and the time with which an event is stored."""

    check_id: int
    known_at: datetime
    position: int | None = None
    """The serial number in the news. If None, an event that is news gets the next number."""


class NewEvent(NamedTuple):
    """An event to insert. Users are only notified of news."""

    event: CopyEvent
    is_news: bool
    origin: Origin


def read_topic_events(
    connection: Connection, domain: str, topics: Collection[int], *, with_revisable: bool = False
) -> list[CopyEvent]:
    """Return each topic's latest start, ending and replacement.

    `with_revisable` adds its other recent starts and changes, which may still be revised. Products
    with the same price share a topic, so the latest event need not be about the right product.
    """
    # Only the indexes by topic match `domain || ''`, so stale statistics cannot favour another.
    to_topic = t"domain || '' = {domain} AND CAST(move ->> 'topic' AS integer) = topic"
    from_topic = t"domain || '' = {domain} AND CAST(move ->> 'old_topic' AS integer) = topic"
    # A variant is a known phrase for another product, so it replaces nothing.
    is_not_variant = t"move ->> 'kind' <> {CopyChangeKind.VARIANT}"

    # A variant whose `family` is its own topic only adds a product to an offer that began before.
    latest_start = t"""
        SELECT * FROM events
        WHERE {to_topic} AND away_since IS NULL
            AND ({is_not_variant} OR move -> 'family' IS DISTINCT FROM move -> 'topic')
        ORDER BY day DESC, id DESC LIMIT 1
    """
    latest_ending = t"""
        SELECT * FROM events WHERE {to_topic} AND away_since IS NOT NULL
        ORDER BY day DESC LIMIT 1
    """
    latest_replacement = t"""
        SELECT * FROM events WHERE {from_topic} AND {is_not_variant}
        ORDER BY day DESC LIMIT 1
    """
    # These two select no rows unless `with_revisable` is true.
    recent_changes = t"""
        SELECT * FROM events WHERE {from_topic} AND {with_revisable}
        ORDER BY day DESC LIMIT {_MAX_EVENTS_PER_TOPIC:literal}
    """
    recent_starts = t"""
        SELECT * FROM events WHERE {to_topic} AND away_since IS NULL AND {with_revisable}
        ORDER BY day DESC, id DESC LIMIT {_MAX_EVENTS_PER_TOPIC:literal}
    """
    query = t"""
        SELECT {EVENT_COLUMNS}
        FROM unnest(CAST({list(topics)} AS integer[])) AS topic
        CROSS JOIN LATERAL (
            ({latest_start}) UNION ALL ({latest_ending}) UNION ALL ({latest_replacement})
            UNION ALL ({recent_changes}) UNION ALL ({recent_starts})
        ) topic_events
    """
    rows_by_id = {row.id: row for row in run_sql(connection, query)}
    return [event_from_row(row) for row in rows_by_id.values()]


def event_from_row(row: Row[*tuple[Any, ...]]) -> CopyEvent:
    """Build an event from a row that has `EVENT_COLUMNS`."""
    return CopyEvent(
        change=_COPY_CHANGE_DECODER.decode(row.move),
        day=row.day,
        advertiser_id=row.advertiser_id,
        ads=row.ads,
        creative_ids=row.creative_ids,
        old_creative_id=row.old_creative_id,
        is_doubted=row.is_doubted,
        away_since=row.away_since,
        event_id=row.id,
    )


def insert_events(
    connection: Connection,
    domain: str,
    events: Iterable[NewEvent],
    phrases: Mapping[int, Phrase],
    *,
    read_ads: int | None,
) -> None:
    """Insert events. `read_ads` is how many of the domain's active ads were read, if not all."""
    inserts = [
        t"""
        INSERT INTO events (
            domain, fetch_id, known_at, position, is_news, read_ads, {_CHANGE_COLUMNS}
        ) VALUES (
            {domain}, {origin.check_id}, {origin.known_at}, {origin.position}, {is_news},
            {read_ads}, {_change_values(event, phrases)}
        )
        """
        for event, is_news, origin in events
    ]
    run_for_each_row(connection, inserts)


def update_events(
    connection: Connection, events: Iterable[CopyEvent], phrases: Mapping[int, Phrase]
) -> None:
    """Update stored copy changes. Each keeps its position in the news, so it is not sent again."""
    updates = [
        t"""
        UPDATE events SET ({_CHANGE_COLUMNS}) = ({_change_values(event, phrases)})
        WHERE id = {event.event_id}
        """
        for event in events
    ]
    run_for_each_row(connection, updates)


def _change_values(event: CopyEvent, phrases: Mapping[int, Phrase]) -> Template:
    """Return an event's values for `_CHANGE_COLUMNS`."""
    if event.change.kind in ENDING_KINDS:
        kind = Kind.WORDING_ENDED
    elif event.change.old_phrase_id:
        kind = Kind.WORDING_CHANGED
    else:
        kind = Kind.WORDING_NEW
    creative_ids = list(event.creative_ids[:MAX_AD_IDS])
    is_offer = phrases[event.change.phrase_id].terms is not None
    change_json = msgspec.json.encode(event.change).decode()
    return t"""
        {kind.value}, {event.day}, {event.away_since}, {event.advertiser_id}, {event.ads},
        CAST({creative_ids} AS text[]), {event.old_creative_id}, {is_offer}, {event.is_doubted},
        CAST({change_json} AS jsonb)
    """
