"""Read and write copy changes, such as a price cut, as rows of `events`.

The column `move` holds a `CopyChange` as JSON. Its `topic` identifies the phrase or offer that the
copy change leads to, and `old_topic` the one replaced. Only endings have `away_since`.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any, NamedTuple

import msgspec
from sqlalchemy import Connection, text

from ppcfetch.ad_copy.copy_changes import ENDINGS, CopyChange
from ppcfetch.ad_copy.event_log import CopyEvent
from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.events.kinds import MAX_AD_IDS
from ppcfetch.news_kinds import CopyChangeKind, Kind

_COPY_CHANGE_DECODER = msgspec.json.Decoder(CopyChange)
_MAX_EVENTS_PER_TOPIC = 2_000

# One row per event. `domain || ''` matches only the indexes by topic, so stale statistics cannot
# favour another.
_SELECT_TOPIC_EVENTS = text(f"""
SELECT CAST(move AS text), day, advertiser_id, ads, creative_ids, old_creative_id, is_doubted,
    away_since, id
FROM unnest(CAST(:topics AS integer[])) AS topic
CROSS JOIN LATERAL (
    (
        -- The latest start of the topic. A `variant` (a known phrase for another product) is no
        -- start if its `family` is the topic itself.
        SELECT * FROM events
        WHERE domain || '' = :domain AND CAST(move ->> 'topic' AS integer) = topic
            AND away_since IS NULL AND (
                move ->> 'kind' <> '{CopyChangeKind.VARIANT}'
                OR move -> 'family' IS DISTINCT FROM move -> 'topic'
            )
        ORDER BY day DESC, id DESC LIMIT 1
    ) UNION ALL (
        -- Its latest ending.
        SELECT * FROM events
        WHERE domain || '' = :domain AND CAST(move ->> 'topic' AS integer) = topic
            AND away_since IS NOT NULL
        ORDER BY day DESC LIMIT 1
    ) UNION ALL (
        -- Its latest replacement. A `variant` replaces nothing.
        SELECT * FROM events
        WHERE domain || '' = :domain AND CAST(move ->> 'old_topic' AS integer) = topic
            AND move ->> 'kind' <> '{CopyChangeKind.VARIANT}'
        ORDER BY day DESC LIMIT 1
    ) UNION ALL (
        -- Products with one price share a topic, so add the other recent events from and to it.
        SELECT * FROM events
        WHERE domain || '' = :domain AND CAST(move ->> 'old_topic' AS integer) = topic
            AND :with_unsettled
        ORDER BY day DESC LIMIT {_MAX_EVENTS_PER_TOPIC}
    ) UNION ALL (
        SELECT * FROM events
        WHERE domain || '' = :domain AND CAST(move ->> 'topic' AS integer) = topic
            AND away_since IS NULL AND :with_unsettled
        ORDER BY day DESC, id DESC LIMIT {_MAX_EVENTS_PER_TOPIC}
    )
) last
""")

_INSERT_EVENT = text("""
INSERT INTO events (
    domain, kind, fetch_id, known_at, position, is_news, day, away_since, advertiser_id, ads,
    creative_ids, old_creative_id, read_ads, is_offer, is_doubted, move
) VALUES (
    :domain, :kind, :check_id, :known_at, :position, :is_news, :day, :away_since, :advertiser, :ads,
    CAST(:creatives AS text[]), :old, :read_ads, :is_offer, :is_doubted, CAST(:move AS jsonb)
)
""")

_UPDATE_EVENT = text("""
UPDATE events SET kind = :kind, day = :day, away_since = :away_since, advertiser_id = :advertiser,
    ads = :ads, creative_ids = CAST(:creatives AS text[]), old_creative_id = :old,
    is_offer = :is_offer, is_doubted = :is_doubted, move = CAST(:move AS jsonb)
WHERE id = :id
""")


class Origin(NamedTuple):
    """The check and the time with which an event is stored."""

    check_id: int
    known_at: datetime
    position: int | None = None  # Its serial number in the news. None gives news the next one.


class NewEvent(NamedTuple):
    """An event to insert. Users are only notified of news."""

    event: CopyEvent
    is_news: bool
    origin: Origin


def read_topic_events(
    connection: Connection, domain: str, topics: Collection[int], *, with_unsettled: bool = False
) -> list[CopyEvent]:
    """Return the topics' latest events; `with_unsettled` adds all that may still be revised."""
    parameters = {"domain": domain, "topics": list(topics)}
    rows = connection.execute(_SELECT_TOPIC_EVENTS, parameters | {"with_unsettled": with_unsettled})
    return list(map(event_from_row, {row.id: row for row in rows}.values()))


def event_from_row(row: Sequence[Any]) -> CopyEvent:
    """Build a `CopyEvent` from a row of its fields in order, with the copy change as JSON."""
    return CopyEvent(_COPY_CHANGE_DECODER.decode(row[0]), *row[1:])


def insert_events(
    connection: Connection,
    domain: str,
    events: Iterable[NewEvent],
    phrases: Mapping[int, Phrase],
    *,
    read_ads: int | None,
) -> None:
    """Insert events. `read_ads` is how many of the domain's active ads were read, if not all."""
    shared = {"domain": domain, "read_ads": read_ads}
    if rows := [
        _event_parameters(event, phrases) | origin._asdict() | shared | {"is_news": is_news}
        for event, is_news, origin in events
    ]:
        connection.execute(_INSERT_EVENT, rows)


def update_events(
    connection: Connection, events: Iterable[CopyEvent], phrases: Mapping[int, Phrase]
) -> None:
    """Update stored copy changes. Each keeps its position in the news, so it is not sent again."""
    if rows := [_event_parameters(event, phrases) for event in events]:
        connection.execute(_UPDATE_EVENT, rows)


def _event_parameters(event: CopyEvent, phrases: Mapping[int, Phrase]) -> dict[str, Any]:
    copy_change = event.change
    kind = Kind.WORDING_CHANGED if copy_change.old_phrase_id else Kind.WORDING_NEW
    return {
        "id": event.event_id,
        "kind": (Kind.WORDING_ENDED if copy_change.kind in ENDINGS else kind).value,
        "day": event.day,
        "away_since": event.away_since,
        "advertiser": event.advertiser_id,
        "ads": event.ads,
        "creatives": list(event.creative_ids[:MAX_AD_IDS]),
        "old": event.old_creative_id,
        "is_offer": phrases[copy_change.phrase_id].terms is not None,
        "is_doubted": event.is_doubted,
        "move": msgspec.json.encode(copy_change).decode(),
    }
