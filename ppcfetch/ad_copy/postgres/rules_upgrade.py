"""Reprocess a domain's ad text after the detection rules change, in batches and without news.

1. Each *version* (an ad's text over a range of days) is parsed into new phrases.
2. `redetection` detects the copy changes again. Each updates a matching *outdated* event, which
   earlier rules have stored.
3. Every other outdated event is kept if it is still valid, and withdrawn otherwise.

Meanwhile the domain's new text waits, as do notifications of its old copy changes. `state` is its
row of `phrase_rules`; phrase IDs below `state.first_phrase_id` belong to earlier rules.
"""

from collections import defaultdict
from collections.abc import Sequence
from datetime import date
from functools import cache
from typing import Any
from zlib import crc32

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.ad_copy.event_log import CopyEvent
from ppcfetch.ad_copy.history import AdVersion
from ppcfetch.ad_copy.outdated_events import OutdatedEvent
from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.ad_copy.postgres.event_store import event_from_row, update_events
from ppcfetch.ad_copy.postgres.phrase_store import (
    correct_versions,
    extend_idle_timeout,
    open_phrasebook,
    read_phrases,
    store_phrases,
)
from ppcfetch.ad_copy.postgres.stored_history import StoredHistory
from ppcfetch.ad_copy.revalidation import Revalidator
from ppcfetch.ad_copy.splitting import Piece
from ppcfetch.days import RECENT_PERIOD
from ppcfetch.events.day_queue import Progress
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.releases import why_outdated
from ppcfetch.text.languages import vocab_checksum

REVISION = 8
"""Raise this with every change to `text.prices` or `ad_copy` that should reach stored phrases."""

_MAX_VERSIONS_PER_AD = 400
"""An outdated event is checked against this many of the latest versions of each of its ads."""

_SELECT_STATE = text("SELECT * FROM phrase_rules WHERE domain = :domain")

# Deletes the domain's search keys and sightings, and records where the new phrase IDs will start.
# `next_version_id` is the cursor of step 1. A domain without phrases has nothing to upgrade.
_BEGIN_UPGRADE = text("""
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

# `rules` is a checksum of the rules. Despite its name, the task 'endings' detects all copy changes.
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

# `id + 0` keeps PostgreSQL from scanning the primary key through the versions of all domains.
_SELECT_OLD_VERSIONS = text("""
SELECT id, advertiser_id, phrase_ids, picture IS NULL AS is_exact FROM ad_versions
WHERE domain = :domain AND id + 0 >= :next ORDER BY id + 0 LIMIT :most
""")

_SAVE_PROGRESS = text("UPDATE phrase_rules SET next_version_id = :next WHERE domain = :domain")

_MARK_CORRECTED_AS_PAST = text("""
UPDATE ad_versions SET pending = 'past' WHERE domain = :domain AND pending = 'corrected'
""")

# One row per advertiser and text, with all IDs that grouped the text under earlier rules: its
# topics (groups of equivalent phrases) and the families (groups of similar changes) of its events.
_SELECT_FORMER_TOPICS = text("""
SELECT advertiser_id, text, array_agg(DISTINCT known) FROM phrases
CROSS JOIN unnest(former_topics || topic || ARRAY(
    SELECT CAST(move ->> 'family' AS integer) FROM events
    WHERE domain || '' = :domain AND CAST(move ->> 'topic' AS integer) = topic
        AND move ->> 'family' IS NOT NULL
)) AS known
WHERE domain = :domain AND id < :first_phrase_id AND text = ANY(CAST(:texts AS text[]))
GROUP BY advertiser_id, text
""")

_SAVE_FORMER_TOPICS = text("""
UPDATE phrases SET former_topics = CAST(:topics AS integer[]) WHERE domain = :domain AND id = :id
""")

# One row per event from earlier rules, followed by the texts of its new and old phrase.
_SELECT_OUTDATED_EVENTS = text("""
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
_WITHDRAW_EVENTS = text("""
UPDATE events SET is_withdrawn = true, is_superseded = true, move = move
WHERE id = ANY(CAST(:ids AS bigint[]))
""")

# Also deletes the old phrases, except those that withdrawn events still quote.
_FINISH_UPGRADE = text("""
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
def _rules_checksum() -> int:
    """Return a checksum of `REVISION` and the vocabulary of all languages."""
    return crc32(f"{REVISION} {vocab_checksum()}".encode())


def queue_outdated(engine: Engine) -> None:
    """Queue the domains that were processed with other rules. Raises: DatabaseUnavailable."""
    with translate_db_errors(), engine.begin() as connection:
        if not why_outdated(connection):
            connection.execute(_QUEUE_OUTDATED, {"rules": _rules_checksum()})


def read_rules(connection: Connection, domain: str) -> Row[Any]:
    """Return a domain's row of `phrase_rules`, and begin an upgrade if one is due.

    The domain's row of `event_queue` must be locked.
    """
    state = connection.execute(_SELECT_STATE, {"domain": domain}).one_or_none()
    if state is None or state.rules != _rules_checksum():
        return connection.execute(
            _BEGIN_UPGRADE, {"domain": domain, "rules": _rules_checksum()}
        ).one()
    return state


def reparse_versions(connection: Connection, state: Row[Any], limit: int) -> bool:
    """Parse up to `limit` versions into new phrases; return whether all versions are done."""
    domain = state.domain
    parameters = {"domain": domain, "next": state.next_version_id, "most": limit}
    rows = connection.execute(_SELECT_OLD_VERSIONS, parameters).all()
    old_phrases = read_phrases(connection, domain, {key for row in rows for key in row.phrase_ids})
    pieces = {}
    for row in rows:
        phrases = [old_phrases[phrase_id] for phrase_id in row.phrase_ids]
        context = ". ".join(phrase.text for phrase in phrases)
        parts = (Piece(phrase.text, phrase.place, row.is_exact, context) for phrase in phrases)
        pieces[row.id] = [(row.advertiser_id, piece) for piece in parts]
    extend_idle_timeout(connection, len(rows))
    book = open_phrasebook(connection, domain)
    by_piece = book.read(piece for parts in pieces.values() for piece in parts)
    store_phrases(connection, domain, book.added)
    inherit_topics(connection, state, book.added)
    new = {
        key: [phrase for piece in parts for phrase in by_piece[piece]]
        for key, parts in pieces.items()
    }
    correct_versions(connection, new, "past")
    connection.execute(_MARK_CORRECTED_AS_PAST, parameters)
    is_done = len(rows) < limit
    connection.execute(_SAVE_PROGRESS, parameters | {"next": None if is_done else rows[-1].id + 1})
    return is_done


def inherit_topics(connection: Connection, state: Row[Any], new: Sequence[Phrase]) -> None:
    """Record on new phrases the topic (group) IDs that their texts had under earlier rules."""
    parameters = {"domain": state.domain, "first_phrase_id": state.first_phrase_id}
    rows = connection.execute(
        _SELECT_FORMER_TOPICS, parameters | {"texts": [phrase.text for phrase in new]}
    )
    former = {(advertiser, words): topics for advertiser, words, topics in rows}
    pairs = [(phrase.id, former.get((phrase.advertiser_id, phrase.text))) for phrase in new]
    changed = [{**parameters, "id": key, "topics": topics} for key, topics in pairs if topics]
    if changed:
        connection.execute(_SAVE_FORMER_TOPICS, changed)


def read_outdated_near(
    connection: Connection, state: Row[Any], versions: Sequence[AdVersion]
) -> list[OutdatedEvent]:
    """Return the outdated events within a week of the period in which the versions began."""
    days = [version.first_day for version in versions]
    return _read_outdated(
        connection, state, min(days) - RECENT_PERIOD, max(days) + RECENT_PERIOD, limit=None
    )


def settle_outdated(connection: Connection, state: Row[Any], today: date, limit: int) -> Progress:
    """Keep or withdraw up to `limit` outdated events, and end the upgrade after the last."""
    outdated = _read_outdated(connection, state, date.min, date.max, limit=limit)
    loader = StoredHistory(connection, state.domain, today)
    by_ad = defaultdict(list)
    ads = {ad for event in outdated for ad in _ads_of(event.stored)}
    for version in loader.read_ads(ads, _MAX_VERSIONS_PER_AD).values():
        by_ad[version.ad].append(version)
    history, log = loader.load_around([version for group in by_ad.values() for version in group])
    revalidator, upheld = Revalidator(history, log), {}
    for event in outdated:
        versions = [version for ad in _ads_of(event.stored) for version in by_ad[ad]]
        upheld[event.stored.event_id] = revalidator.revalidate(event, versions)
    update_events(connection, filter(None, upheld.values()), history.phrases)
    connection.execute(
        _WITHDRAW_EVENTS, {"ids": [key for key, event in upheld.items() if event is None]}
    )
    if len(outdated) < limit:
        connection.execute(_FINISH_UPGRADE, state._asdict())
    return Progress.after_batch(len(outdated), limit)


def _ads_of(stored: CopyEvent) -> set[tuple[str, str]]:
    creatives = (*stored.creative_ids, stored.old_creative_id)
    return {(stored.advertiser_id, creative) for creative in creatives if creative}


def _read_outdated(
    connection: Connection, state: Row[Any], first: date, last: date, *, limit: int | None
) -> list[OutdatedEvent]:
    parameters = state._asdict() | {"first_day": first, "last_day": last, "most": limit}
    return [
        OutdatedEvent(event_from_row(row[:-2]), *row[-2:])
        for row in connection.execute(_SELECT_OUTDATED_EVENTS, parameters)
    ]
