"""Reprocess a domain's ad text after the detection rules change, in batches and without news.

Suppose that a new release learns that "Free delivery over $50" states no price. The price cuts that
the old rules saw in such phrases must go, and nobody may be notified again of the real cuts.
The events that the old rules stored are now *outdated*. Once `read_or_begin_upgrade` has noticed
the new rules, `redetection.continue_upgrade` takes these steps:

1. `reparse_versions` parses each *version* (an ad's text over a range of days) into new phrases.
2. The copy changes are detected again. Each overwrites the outdated event that matches it, if any.
3. `settle_outdated` keeps every other outdated event if it is still valid, or withdraws it.

Meanwhile the domain's new text waits, as do notifications of its old copy changes.

In the SQL, `events.move` is an event's `CopyChange` as JSON, and a *topic* is the ID that
equivalent phrases share.
"""

from collections import defaultdict
from collections.abc import Sequence
from datetime import date, datetime
from functools import cache
from itertools import chain
from typing import Any, NamedTuple
from zlib import crc32

from sqlalchemy import Connection, Engine, Row

from ppcfetch.ad_copy.event_log import CopyEvent
from ppcfetch.ad_copy.history import AdVersion
from ppcfetch.ad_copy.outdated_events import OutdatedEvent
from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.ad_copy.postgres.event_store import EVENT_COLUMNS, event_from_row, update_events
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
from ppcfetch.infrastructure.database.sql import run_for_each_row, run_sql
from ppcfetch.text.languages import vocab_checksum

REVISION = 8
"""Raise this with every change to `text.prices` or `ad_copy` that should reach stored phrases."""

_MAX_VERSIONS_PER_AD = 400
"""An outdated event is checked against this many of the latest versions of each of its ads."""


class RulesState(NamedTuple):
    """Which rules have processed a domain, and how far its upgrade has come."""

    domain: str
    rules: int
    """The checksum of the rules."""
    is_upgrading: bool
    first_phrase_id: int
    """Phrases and topics with lower IDs belong to earlier rules."""
    next_version_id: int | None
    """Where step 1 continues. None if no version is left to parse."""
    dated_at: datetime | None
    """The time of the check that the versions' stored dates reflect."""


_STATE_COLUMNS = t"domain, rules, is_upgrading, first_phrase_id, next_version_id, dated_at"


@cache
def _rules_checksum() -> int:
    return crc32(f"{REVISION} {vocab_checksum()}".encode())


def queue_outdated(engine: Engine) -> None:
    """Queue the domains that were processed with other rules. Raises: DatabaseUnavailable."""
    statement = t"""
        WITH outdated AS (
            SELECT domain FROM phrase_rules WHERE rules <> {_rules_checksum()}
        ), queued AS (
            -- 'endings' is the stored name of the task that detects every kind of copy change.
            INSERT INTO event_queue (domain, task, first_day, last_day)
            SELECT domain, 'endings', current_date, current_date FROM outdated
            ON CONFLICT DO NOTHING
        )
        UPDATE phrase_rules SET is_upgrading = true
        WHERE domain IN (SELECT domain FROM outdated) AND NOT is_upgrading
    """
    with translate_db_errors(), engine.begin() as connection:
        if not why_outdated(connection):
            run_sql(connection, statement)


def read_or_begin_upgrade(connection: Connection, domain: str) -> RulesState:
    """Return a domain's state, after beginning an upgrade if other rules have processed it.

    The domain's row of `event_queue` must be locked.
    """
    state_query = t"SELECT {_STATE_COLUMNS} FROM phrase_rules WHERE domain = {domain}"
    row = run_sql(connection, state_query).one_or_none()
    if row is not None and row.rules == _rules_checksum():
        return RulesState(*row)
    return _begin_upgrade(connection, domain)


def _begin_upgrade(connection: Connection, domain: str) -> RulesState:
    """Record the present rules, and delete the search indexes so that no old phrase is found."""
    begin_upgrade = t"""
        WITH deleted_keys AS (DELETE FROM phrase_keys WHERE domain = {domain}),
            deleted_sightings AS (DELETE FROM sightings WHERE domain = {domain})
        INSERT INTO phrase_rules (domain, rules, first_phrase_id, next_version_id, is_upgrading)
        SELECT {domain}, {_rules_checksum()},
            coalesce(max(id), 0) + 1 AS first_phrase_id,
            -- Start before the first version. A domain without phrases has nothing to upgrade.
            CASE WHEN count(*) > 0 THEN 0 ELSE NULL END AS next_version_id,
            count(*) > 0 AS is_upgrading
        FROM phrases
        WHERE domain = {domain}
        ON CONFLICT (domain) DO UPDATE SET rules = excluded.rules,
            first_phrase_id = excluded.first_phrase_id, next_version_id = excluded.next_version_id,
            is_upgrading = excluded.is_upgrading, first_day = NULL
        RETURNING {_STATE_COLUMNS}
    """
    return RulesState(*run_sql(connection, begin_upgrade).one())


def reparse_versions(connection: Connection, state: RulesState, limit: int) -> bool:
    """Parse up to `limit` versions into new phrases; return whether all versions are done."""
    domain = state.domain
    versions_query = t"""
        SELECT id, advertiser_id, phrase_ids, picture IS NULL AS is_exact
        FROM ad_versions
        -- `id + 0` keeps PostgreSQL from scanning the primary key through all domains' versions.
        WHERE domain = {domain} AND id + 0 >= {state.next_version_id}
        ORDER BY id + 0 LIMIT {limit}
    """
    versions = run_sql(connection, versions_query).all()
    new_phrases = _parse_again(connection, state, versions)

    # Marking a version 'past' makes step 2 search it for copy changes, without making news. Text
    # that OCR has just corrected would not be searched, so it gets that mark too.
    correct_versions(connection, new_phrases, "past")
    mark_corrected_as_past = t"""
        UPDATE ad_versions SET pending = 'past' WHERE domain = {domain} AND pending = 'corrected'
    """
    run_sql(connection, mark_corrected_as_past)

    is_done = len(versions) < limit
    next_id = None if is_done else versions[-1].id + 1
    run_sql(
        connection, t"UPDATE phrase_rules SET next_version_id = {next_id} WHERE domain = {domain}"
    )
    return is_done


def _parse_again(
    connection: Connection, state: RulesState, versions: Sequence[Row[Any]]
) -> dict[int, list[Phrase]]:
    old_ids = set(chain.from_iterable(version.phrase_ids for version in versions))
    old_phrases = read_phrases(connection, state.domain, old_ids)

    # Turn the old phrases back into unparsed pieces of text.
    pieces_by_version = {}
    for version in versions:
        phrases = [old_phrases[phrase_id] for phrase_id in version.phrase_ids]
        whole_ad = ". ".join(phrase.text for phrase in phrases)
        pieces_by_version[version.id] = [
            (version.advertiser_id, Piece(phrase.text, phrase.place, version.is_exact, whole_ad))
            for phrase in phrases
        ]
    extend_idle_timeout(connection, len(versions))
    phrasebook = open_phrasebook(connection, state.domain)
    phrases_by_piece = phrasebook.read(chain.from_iterable(pieces_by_version.values()))
    store_phrases(connection, state.domain, phrasebook.added)
    store_former_ids(connection, state, phrasebook.added)

    new_phrases: dict[int, list[Phrase]] = {}
    for version_id, pieces in pieces_by_version.items():
        new_phrases[version_id] = []
        for piece in pieces:
            new_phrases[version_id] += phrases_by_piece[piece]
    return new_phrases


def store_former_ids(connection: Connection, state: RulesState, new: Sequence[Phrase]) -> None:
    """Store with each new phrase the IDs that its text had before, in `former_topics`.

    Saved reports use those IDs for the rows that a user has deselected. A row is identified by its
    topic, or by its *family* if it groups similar changes, so both kinds of ID are kept.
    """
    domain = state.domain
    texts = [phrase.text for phrase in new]
    families_of_topic = t"""ARRAY(
        SELECT CAST(move ->> 'family' AS integer) FROM events
        -- Only the index by topic matches `domain || ''`, so the planner cannot pick another.
        WHERE domain || '' = {domain} AND CAST(move ->> 'topic' AS integer) = topic
            AND move ->> 'family' IS NOT NULL
    )"""
    former_ids_query = t"""
        SELECT advertiser_id, text, array_agg(DISTINCT former_id) AS former_ids
        FROM phrases
        CROSS JOIN unnest(former_topics || topic || {families_of_topic}) AS former_id
        WHERE domain = {domain} AND id < {state.first_phrase_id}
            AND text = ANY(CAST({texts} AS text[]))
        GROUP BY advertiser_id, text
    """
    rows = run_sql(connection, former_ids_query)
    ids_by_text = {(row.advertiser_id, row.text): row.former_ids for row in rows}

    updates = []
    for phrase in new:
        if former_ids := ids_by_text.get((phrase.advertiser_id, phrase.text)):
            updates.append(t"""
                UPDATE phrases SET former_topics = CAST({former_ids} AS integer[])
                WHERE domain = {domain} AND id = {phrase.id}
            """)
    run_for_each_row(connection, updates)


def read_outdated_near(
    connection: Connection, state: RulesState, versions: Sequence[AdVersion]
) -> list[OutdatedEvent]:
    """Return the outdated events within a week of the period in which the versions began."""
    days = [version.first_day for version in versions]
    return _read_outdated(
        connection, state, min(days) - RECENT_PERIOD, max(days) + RECENT_PERIOD, limit=None
    )


def settle_outdated(connection: Connection, state: RulesState, today: date, limit: int) -> Progress:
    """Keep or withdraw up to `limit` outdated events, and end the upgrade after the last."""
    outdated = _read_outdated(connection, state, date.min, date.max, limit=limit)
    stored_history = StoredHistory(connection, state.domain, today)
    ads = set(chain.from_iterable(_ads_of(event.stored) for event in outdated))
    versions_by_ad = defaultdict(list)
    for version in stored_history.read_ads(ads, _MAX_VERSIONS_PER_AD).values():
        versions_by_ad[version.ad].append(version)
    history, log = stored_history.load_around(list(chain.from_iterable(versions_by_ad.values())))

    revalidator = Revalidator(history, log)
    valid_events = []
    invalid_ids = []
    for event in outdated:
        versions = []
        for ad in _ads_of(event.stored):
            versions += versions_by_ad[ad]
        if revalidated := revalidator.revalidate(event, versions):
            valid_events.append(revalidated)
        else:
            invalid_ids.append(event.stored.event_id)

    update_events(connection, valid_events, history.phrases)
    withdraw_events = t"""
        UPDATE events SET is_withdrawn = true, is_superseded = true,
            -- This changes nothing, but any write to `move` makes the domain's cached pages stale.
            move = move
        WHERE id = ANY(CAST({invalid_ids} AS bigint[]))
    """
    run_sql(connection, withdraw_events)
    if len(outdated) < limit:
        _finish_upgrade(connection, state)
    return Progress.after_batch(len(outdated), limit)


def _finish_upgrade(connection: Connection, state: RulesState) -> None:
    """End the upgrade, and delete the old phrases unless withdrawn events still quote them."""
    statement = t"""
        WITH ended AS (
            UPDATE phrase_rules SET is_upgrading = false WHERE domain = {state.domain}
        ), quoted AS (
            SELECT CAST(move ->> field AS integer) AS id
            FROM events, unnest(ARRAY['phrase_id', 'old_phrase_id']) AS field
            WHERE domain = {state.domain} AND is_withdrawn
        )
        DELETE FROM phrases WHERE domain = {state.domain} AND id = ANY(ARRAY(
            SELECT id FROM phrases WHERE domain = {state.domain} AND id < {state.first_phrase_id}
            EXCEPT SELECT id FROM quoted
        ))
    """
    run_sql(connection, statement)


def _ads_of(stored: CopyEvent) -> set[tuple[str, str]]:
    creatives = (*stored.creative_ids, stored.old_creative_id)
    return {(stored.advertiser_id, creative) for creative in creatives if creative}


def _read_outdated(
    connection: Connection, state: RulesState, first: date, last: date, *, limit: int | None
) -> list[OutdatedEvent]:
    query = t"""
        SELECT {EVENT_COLUMNS},
            (
                SELECT text FROM phrases
                WHERE domain = {state.domain} AND id = CAST(move ->> 'phrase_id' AS integer)
            ) AS new_text,
            (
                SELECT text FROM phrases
                WHERE domain = {state.domain} AND id = CAST(move ->> 'old_phrase_id' AS integer)
            ) AS old_text
        FROM events
        WHERE domain = {state.domain} AND move IS NOT NULL
            AND CAST(move ->> 'topic' AS integer) < {state.first_phrase_id}
            AND NOT is_withdrawn AND day BETWEEN {first} AND {last}
        ORDER BY day, id LIMIT {limit}
    """
    rows = run_sql(connection, query)
    return [OutdatedEvent(event_from_row(row), row.new_text, row.old_text) for row in rows]
