"""The rows of `events` that are about phrases and offers, as the findings of the rules."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any

import msgspec
from sqlalchemy import Connection, text

from ppcfetch.tracking.events.kinds import SHOWN, Kind
from ppcfetch.tracking.phrases.findings import Finding
from ppcfetch.tracking.phrases.moves import ENDINGS, Move, MoveKind
from ppcfetch.tracking.phrases.phrase import Phrase

_MOVES = msgspec.json.Decoder(Move)
_CLAIMS = 2_000

# For each topic: how it last began, how it last ended, and how it was last replaced. Products
# with one price share a topic, so the latest claims from and to a topic can be asked for too.
# Only the indexes by topic serve `domain || ''`, so stale statistics cannot favour another.
_OF_TOPICS = text(f"""
SELECT CAST(move AS text), day, advertiser_id, ads, creative_ids, old_creative_id, is_doubted,
    away_since, id
FROM unnest(CAST(:topics AS integer[])) AS topic
CROSS JOIN LATERAL (
    (
        SELECT * FROM events
        WHERE domain || '' = :domain AND CAST(move ->> 'topic' AS integer) = topic
            AND away_since IS NULL AND (
                move ->> 'kind' <> '{MoveKind.VARIANT}'
                OR move -> 'family' IS DISTINCT FROM move -> 'topic'
            )
        ORDER BY day DESC, id DESC LIMIT 1
    ) UNION ALL (
        SELECT * FROM events
        WHERE domain || '' = :domain AND CAST(move ->> 'topic' AS integer) = topic
            AND away_since IS NOT NULL
        ORDER BY day DESC LIMIT 1
    ) UNION ALL (
        SELECT * FROM events
        WHERE domain || '' = :domain AND CAST(move ->> 'old_topic' AS integer) = topic
            AND move ->> 'kind' <> '{MoveKind.VARIANT}'
        ORDER BY day DESC LIMIT 1
    ) UNION ALL (
        SELECT * FROM events
        WHERE domain || '' = :domain AND CAST(move ->> 'old_topic' AS integer) = topic
            AND :with_unsettled
        ORDER BY day DESC LIMIT {_CLAIMS}
    ) UNION ALL (
        SELECT * FROM events
        WHERE domain || '' = :domain AND CAST(move ->> 'topic' AS integer) = topic
            AND away_since IS NULL AND :with_unsettled
        ORDER BY day DESC, id DESC LIMIT {_CLAIMS}
    )
) last
""")

_STORE = text("""
INSERT INTO events (
    domain, kind, fetch_id, known_at, position, is_news, day, away_since, advertiser_id, ads,
    creative_ids, old_creative_id, read_ads, is_offer, is_doubted, move
) VALUES (
    :domain, :kind, :fetch, :known_at, :position, :is_news, :day, :away_since, :advertiser, :ads,
    CAST(:creatives AS text[]), :old, :read_ads, :is_offer, :is_doubted, CAST(:move AS jsonb)
)
""")

_REVISE = text("""
UPDATE events SET kind = :kind, day = :day, away_since = :away_since, advertiser_id = :advertiser,
    ads = :ads, creative_ids = CAST(:creatives AS text[]), old_creative_id = :old,
    is_offer = :is_offer, is_doubted = :is_doubted, move = CAST(:move AS jsonb)
WHERE id = :id
""")


def read_findings(
    connection: Connection, domain: str, topics: Collection[int], *, with_unsettled: bool = False
) -> list[Finding]:
    """Return the last moves of some topics, and perhaps all that may still rise or be undone."""
    values = {"domain": domain, "topics": list(topics)}
    rows = connection.execute(_OF_TOPICS, values | {"with_unsettled": with_unsettled})
    return list(map(finding_from, {row.id: row for row in rows}.values()))


def finding_from(row: Sequence[Any]) -> Finding:
    """Return the finding in a row whose columns are its fields, with the move as JSON."""
    return Finding(_MOVES.decode(row[0]), *row[1:])


def store_findings(
    connection: Connection,
    found: Iterable[tuple[Finding, Mapping[str, Any]]],
    phrases: Mapping[int, Phrase],
) -> None:
    """Store new findings, each with the columns that say how it is told."""
    if rows := [_columns(one, phrases) | {**telling} for one, telling in found]:
        connection.execute(_STORE, rows)


def revise_findings(
    connection: Connection, found: Iterable[Finding], phrases: Mapping[int, Phrase]
) -> None:
    """Change what stored findings say. They keep their positions, so none is sent again."""
    if rows := [_columns(one, phrases) for one in found]:
        connection.execute(_REVISE, rows)


def _columns(finding: Finding, phrases: Mapping[int, Phrase]) -> dict[str, Any]:
    move = finding.move
    kind = Kind.WORDING_CHANGED if move.old_phrase_id else Kind.WORDING_NEW
    return {
        "id": finding.event_id,
        "kind": (Kind.WORDING_ENDED if move.kind in ENDINGS else kind).value,
        "day": finding.day,
        "away_since": finding.away_since,
        "advertiser": finding.advertiser_id,
        "ads": finding.ads,
        "creatives": list(finding.creative_ids[:SHOWN]),
        "old": finding.old_creative_id,
        "is_offer": phrases[move.phrase_id].terms is not None,
        "is_doubted": finding.is_doubted,
        "move": msgspec.json.encode(move).decode(),
    }
