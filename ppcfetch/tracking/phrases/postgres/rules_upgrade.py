"""Read a domain's phrases again when the rules have changed, in bounded steps and without news.

1. The texts of its versions become new phrases, and the versions pending.
2. They are judged as the past. A move that was stored for the same words corrects that event in
   place, so the event is still owed if it was owed, and is not sent again.
3. Every other stored move is kept if it still holds, and is withdrawn otherwise.

Until then the domain's new words wait, and so do notifications that would report its old moves.
"""

from collections import defaultdict
from collections.abc import Sequence
from datetime import date
from functools import cache
from typing import Any
from zlib import crc32

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.days import RECENT
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.database.releases import why_outdated
from ppcfetch.text.languages import fingerprint
from ppcfetch.tracking.phrases.claims import Claim, ClaimReview
from ppcfetch.tracking.phrases.history import Version
from ppcfetch.tracking.phrases.judging import Judge
from ppcfetch.tracking.phrases.phrase import Phrase
from ppcfetch.tracking.phrases.postgres.move_store import finding_from, revise_findings
from ppcfetch.tracking.phrases.postgres.phrase_store import (
    allow_time,
    correct_versions,
    open_phrasebook,
    read_phrases,
    store_phrases,
)
from ppcfetch.tracking.phrases.postgres.stored_history import StoredHistory
from ppcfetch.tracking.phrases.splitting import Piece

REVISION = 7
"""Raise this with every change to `prices` or `phrases` that should reach stored phrases."""

_VERSIONS_OF_AN_AD = 400
"""A stored move is looked for in so many versions of its ads, the latest."""

_STATE = text("SELECT * FROM phrase_rules WHERE domain = :domain")

_BEGIN = text("""
WITH unkeyed AS (DELETE FROM phrase_keys WHERE domain = :domain),
    unsighted AS (DELETE FROM sightings WHERE domain = :domain)
INSERT INTO phrase_rules (domain, rules, first_phrase_id, next_version_id, is_upgrading)
SELECT :domain, :rules, coalesce(max(id), 0) + 1, CASE WHEN count(*) > 0 THEN 0 END, count(*) > 0
FROM phrases WHERE domain = :domain
ON CONFLICT (domain) DO UPDATE SET rules = excluded.rules,
    first_phrase_id = excluded.first_phrase_id, next_version_id = excluded.next_version_id,
    is_upgrading = excluded.is_upgrading, first_day = NULL
RETURNING *
""")

_QUEUE_OUTDATED = text("""
WITH outdated AS (
    SELECT domain FROM phrase_rules WHERE rules <> :rules
), queued AS (
    INSERT INTO event_queue (domain, task, first_day, last_day)
    SELECT domain, 'endings', current_date, current_date FROM outdated
    ON CONFLICT DO NOTHING
)
UPDATE phrase_rules SET is_upgrading = true
WHERE domain IN (SELECT domain FROM outdated) AND NOT is_upgrading
""")

_OLD_VERSIONS = text("""
SELECT id, advertiser_id, phrase_ids, picture IS NULL AS is_exact FROM ad_versions
WHERE domain = :domain AND id + 0 >= :next ORDER BY id + 0 LIMIT :most
""")

_NOTE_PROGRESS = text("UPDATE phrase_rules SET next_version_id = :next WHERE domain = :domain")

_UNCORRECT = text("""
UPDATE ad_versions SET pending = 'past' WHERE domain = :domain AND pending = 'corrected'
""")

_FORMER_TOPICS = text("""
SELECT advertiser_id, text, array_agg(DISTINCT known) FROM phrases
CROSS JOIN unnest(former_topics || topic || ARRAY(
    SELECT CAST(move ->> 'family' AS integer) FROM events
    WHERE domain || '' = :domain AND CAST(move ->> 'topic' AS integer) = topic
        AND move ->> 'family' IS NOT NULL
)) AS known
WHERE domain = :domain AND id < :first_phrase_id AND text = ANY(CAST(:texts AS text[]))
GROUP BY advertiser_id, text
""")

_NOTE_TOPICS = text("""
UPDATE phrases SET former_topics = CAST(:topics AS integer[]) WHERE domain = :domain AND id = :id
""")

_CLAIMS = text("""
SELECT CAST(move AS text), day, advertiser_id, ads, creative_ids, old_creative_id, is_doubted,
    away_since, id,
    (
        SELECT text FROM phrases
        WHERE domain = :domain AND id = CAST(move ->> 'phrase_id' AS integer)
    ),
    (
        SELECT text FROM phrases
        WHERE domain = :domain AND id = CAST(move ->> 'old_phrase_id' AS integer)
    )
FROM events
WHERE domain = :domain AND move IS NOT NULL AND CAST(move ->> 'topic' AS integer) < :first_phrase_id
    AND NOT is_withdrawn AND day BETWEEN :first_day AND :last_day
ORDER BY day, id LIMIT :most
""")

# Setting `move` makes the domain's cached pages stale.
_WITHDRAW = text("""
UPDATE events SET is_withdrawn = true, is_superseded = true, move = move
WHERE id = ANY(CAST(:ids AS bigint[]))
""")

_END = text("""
WITH ended AS (UPDATE phrase_rules SET is_upgrading = false WHERE domain = :domain), quoted AS (
    SELECT CAST(move ->> field AS integer) AS id
    FROM events, unnest(ARRAY['phrase_id', 'old_phrase_id']) AS field
    WHERE domain = :domain AND is_withdrawn
)
DELETE FROM phrases WHERE domain = :domain AND id = ANY(ARRAY(
    SELECT id FROM phrases WHERE domain = :domain AND id < :first_phrase_id
    EXCEPT SELECT id FROM quoted
))
""")


@cache
def _rules() -> int:
    """Return the version of the rules. It also changes with the words of any language."""
    return crc32(f"{REVISION} {fingerprint()}".encode())


def queue_outdated(engine: Engine) -> None:
    """Queue the domains whose phrases other rules have read. Raises: DatabaseUnavailable."""
    with translated(), engine.begin() as connection:
        if not why_outdated(connection):
            connection.execute(_QUEUE_OUTDATED, {"rules": _rules()})


def read_rules(connection: Connection, domain: str) -> Row[Any]:
    """Return a domain's row of `phrase_rules`, and begin an upgrade if one is due.

    The domain's row of `event_queue` must be locked.
    """
    state = connection.execute(_STATE, {"domain": domain}).one_or_none()
    if state is None or state.rules != _rules():
        return connection.execute(_BEGIN, {"domain": domain, "rules": _rules()}).one()
    return state


def read_again(connection: Connection, state: Row[Any], most: int) -> bool:
    """Give at most so many versions new phrases; return whether all have them now."""
    domain = state.domain
    values = {"domain": domain, "next": state.next_version_id, "most": most}
    rows = connection.execute(_OLD_VERSIONS, values).all()
    old = read_phrases(connection, domain, {one for row in rows for one in row.phrase_ids})
    pieces = {}
    for row in rows:
        phrases = [old[one] for one in row.phrase_ids]
        context = ". ".join(one.text for one in phrases)
        own = (Piece(one.text, one.place, row.is_exact, context) for one in phrases)
        pieces[row.id] = [(row.advertiser_id, piece) for piece in own]
    allow_time(connection, len(rows))
    book = open_phrasebook(connection, domain)
    found = book.read(piece for own in pieces.values() for piece in own)
    store_phrases(connection, domain, book.added)
    inherit_topics(connection, state, book.added)
    new = {key: [one for piece in own for one in found[piece]] for key, own in pieces.items()}
    correct_versions(connection, new, "past")
    connection.execute(_UNCORRECT, values)
    is_done = len(rows) < most
    connection.execute(_NOTE_PROGRESS, values | {"next": None if is_done else rows[-1].id + 1})
    return is_done


def inherit_topics(connection: Connection, state: Row[Any], new: Sequence[Phrase]) -> None:
    """Give new phrases the topics that their texts had under earlier rules."""
    values = {"domain": state.domain, "first_phrase_id": state.first_phrase_id}
    rows = connection.execute(_FORMER_TOPICS, values | {"texts": [one.text for one in new]})
    former = {(payer, words): topics for payer, words, topics in rows}
    found = [(one.id, former.get((one.advertiser_id, one.text))) for one in new]
    if changed := [{**values, "id": key, "topics": topics} for key, topics in found if topics]:
        connection.execute(_NOTE_TOPICS, changed)


def read_claims_near(
    connection: Connection, state: Row[Any], versions: Sequence[Version]
) -> list[Claim]:
    """Return the moves of earlier rules that the moves of some versions may correct."""
    days = [one.first_day for one in versions]
    return _read_claims(connection, state, min(days) - RECENT, max(days) + RECENT, most=None)


def settle_claims(connection: Connection, state: Row[Any], today: date, most: int) -> bool:
    """Keep or withdraw at most so many uncorrected moves; return whether the upgrade has ended."""
    claims = _read_claims(connection, state, date.min, date.max, most=most)
    stored, by_ad = StoredHistory(connection, state.domain, today), defaultdict(list)
    ads = {ad for claim in claims for ad in _ads_of(claim)}
    for version in stored.read_ads(ads, _VERSIONS_OF_AN_AD).values():
        by_ad[version.ad].append(version)
    history, found = stored.around([one for own in by_ad.values() for one in own])
    judge = Judge(history, found, date.min)
    review, held = ClaimReview(judge, history, found), {}
    for claim in claims:
        versions = [one for ad in _ads_of(claim) for one in by_ad[ad]]
        held[claim.finding.event_id] = review.uphold(claim, versions)
    revise_findings(connection, filter(None, held.values()), history.phrases)
    connection.execute(_WITHDRAW, {"ids": [key for key, one in held.items() if one is None]})
    if len(claims) < most:
        connection.execute(_END, state._asdict())
    return len(claims) < most


def _ads_of(claim: Claim) -> set[tuple[str, str]]:
    stored = claim.finding
    creatives = (*stored.creative_ids, stored.old_creative_id)
    return {(stored.advertiser_id, one) for one in creatives if one}


def _read_claims(
    connection: Connection, state: Row[Any], first: date, last: date, *, most: int | None
) -> list[Claim]:
    values = state._asdict() | {"first_day": first, "last_day": last, "most": most}
    return [Claim(finding_from(row[:-2]), *row[-2:]) for row in connection.execute(_CLAIMS, values)]
