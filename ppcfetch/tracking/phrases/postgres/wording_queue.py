"""Take the ads whose words have arrived or changed, store their versions, and have those judged.

Reading can lag hours behind a check, so words are news from that moment on, not from their check.
A trigger queues every ad that gets new words, whoever stores them and in whichever order.
"""

import time
from collections.abc import Sequence
from datetime import date, datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.catalogue.figures import ACTIVE, RECENT, new_from
from ppcfetch.days import LAG, archive_day, first_new_day, start_of
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.tracking.events.day_queue import (
    BACKOFF,
    IS_DUE,
    MERGE,
    Failures,
    take_step,
    work_through,
)
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.phrases.postgres.moves import write_moves
from ppcfetch.tracking.phrases.postgres.phrase_store import NewWords, Telling, record_words
from ppcfetch.tracking.phrases.postgres.rules_upgrade import read_rules

BATCH = 2_000
"""Ads of one domain whose words are stored together."""

_NOW = text("SELECT clock_timestamp()")

_TAKE = text(f"""
UPDATE wording_queue SET retry_at = {BACKOFF}
WHERE id = ANY(ARRAY(
    SELECT id FROM wording_queue
    WHERE domain = (
        SELECT domain FROM (
            (SELECT domain, retry_at FROM wording_queue ORDER BY retry_at NULLS FIRST, id LIMIT 1)
            UNION ALL
            (SELECT domain, retry_at FROM wording_queue ORDER BY retry_at DESC NULLS LAST LIMIT 1)
        ) first_and_last
        WHERE {IS_DUE} LIMIT 1
    )
    ORDER BY {IS_DUE} DESC, retry_at NULLS FIRST, id LIMIT {BATCH}
    FOR UPDATE SKIP LOCKED
))
RETURNING domain, id
""")

# Two sweeps at once would each find a phrase unknown.
_LOCK = text(f"""
SELECT checked_at, complete_fetch_id, clock_timestamp() AS now, began.fetch_id
FROM domains JOIN events began USING (domain)
WHERE domain = :domain AND kind = '{Kind.TRACKING_BEGAN}' AND advertiser_id IS NULL
    AND pg_try_advisory_xact_lock(hashtextextended('ppcfetch.wordings ' || domain, 0))
LIMIT 1
""")

_QUEUED = text("""
SELECT queued.id, queued.advertiser_id, queued.creative_id, is_inherited, is_past, first_shown,
    last_shown, first_fetch_id,
    least(queued_at, (SELECT finished_at FROM fetches WHERE id = last_fetch_id))
        AS seen_at,
    own.id AS fetch_id, own.finished_at AS found_at, base.id AS base, base.finished_at AS compared
FROM wording_queue queued
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE domain = queued.domain AND advertiser_id = queued.advertiser_id
        AND creative_id = queued.creative_id
    OFFSET 0
) kept
LEFT JOIN LATERAL (
    SELECT id, finished_at FROM complete_checks
    WHERE domain = kept.domain AND id < first_fetch_id
    ORDER BY id DESC LIMIT 1
) base ON true
LEFT JOIN LATERAL (
    SELECT id, finished_at FROM complete_checks
    WHERE domain = kept.domain AND id >= first_fetch_id
    ORDER BY id LIMIT 1
) own ON true
WHERE queued.id = ANY(CAST(:ids AS bigint[]))
ORDER BY is_past DESC, queued.id
""")

_QUEUE_MOVES = text(f"""
INSERT INTO event_queue (domain, task, first_day, last_day)
VALUES (:domain, 'endings', :day, :day) {MERGE}
""")

_PUT_BACK = text("""
UPDATE wording_queue SET retry_at = NULL WHERE id = ANY(CAST(:ids AS bigint[])) AND is_inherited
""")

# What has to wait was not told by an earlier release either. Only what waits from earlier checks
# may have been, before an unread ad was listed.
_UNTOLD = text("""
UPDATE ad_versions SET pending = 'news'
WHERE domain = :domain AND pending = 'inherited'
    AND fetch_id IN (SELECT id FROM fetches WHERE domain = :domain AND finished_at >= :checked_at)
""")

# Rows that no sweep has taken yet come first.
_LET_OTHERS_PASS = text("""
UPDATE wording_queue SET retry_at = queued_at WHERE id = ANY(ARRAY(
    SELECT id FROM wording_queue WHERE domain = :domain AND retry_at IS NULL AND NOT is_inherited
    FOR UPDATE SKIP LOCKED
))
""")

_END = text("DELETE FROM wording_queue WHERE id = ANY(CAST(:ids AS bigint[]))")


def judge_wordings(engine: Engine, length: timedelta) -> int:
    """Judge queued ads for this long, at least those of one domain; return how many left the queue.

    Then write the moves that have waited, or that a check has brought, of at least one domain.
    Raises: DatabaseUnavailable; at the end, the first error that a domain has caused.
    """
    end = time.monotonic() + length.total_seconds()
    with translated(), Failures() as failures:
        with engine.connect() as connection:
            judged = _judge_queued(connection, end, failures)
        work_through(engine, "endings", timedelta(seconds=end - time.monotonic()), write_moves)
    return judged


def _judge_queued(connection: Connection, end: float, failures: Failures) -> int:
    judged = 0
    with connection.begin():
        began = connection.scalar(_NOW)
    while True:
        # Committed apart, so that a domain that fails does not stay first in line.
        with connection.begin():
            taken = take_next(connection, began)
        if taken is None:
            return judged
        with failures.kept(), connection.begin():
            judged += judge_domain(connection, *taken)
        if time.monotonic() >= end:
            return judged


def take_next(
    connection: Connection, until: datetime | None = None
) -> tuple[str, Sequence[int]] | None:
    """Return the next domain with ads that are due by some time, and its rows in the queue."""
    rows = connection.execute(_TAKE, {"until": until or connection.scalar(_NOW)}).all()
    if len(rows) == BATCH:
        connection.execute(_LET_OTHERS_PASS, {"domain": rows[0].domain})
    return (rows[0].domain, [row.id for row in rows]) if rows else None


def judge_domain(connection: Connection, domain: str, ids: Sequence[int]) -> int:
    """Store the words of queued ads and write their events; return how many left the queue.

    An ad waits in the queue until a complete check has listed it.
    """
    values = {"domain": domain, "ids": list(ids)}
    held = connection.execute(_LOCK, values).one_or_none()
    if held is None:
        connection.execute(_PUT_BACK, values)  # so that notifications go on waiting for them
        return 0
    rows = connection.execute(_QUEUED, values).all()
    waiting = {
        row.id for row in rows if row.fetch_id is None and row.first_fetch_id > held.fetch_id
    }
    done = [one for one in ids if one not in waiting]
    if done:
        if not _lock_for_new_words(connection, domain, archive_day(held.checked_at)):
            connection.execute(_PUT_BACK, values)
            return 0
        record_words(
            connection, domain, [_new_words(row, held) for row in rows if row.id not in waiting]
        )
        connection.execute(_END, {"ids": done})
        take_step(connection, {"task": "endings", "domain": domain}, write_moves)
        if any(row.is_inherited for row in rows):
            connection.execute(_UNTOLD, {"domain": domain, "checked_at": held.checked_at})
    return len(done)


def _lock_for_new_words(connection: Connection, domain: str, today: date) -> bool:
    """Keep other sweeps from judging a domain; return whether today's rules have read its past."""
    connection.execute(_QUEUE_MOVES, {"domain": domain, "day": today})
    if read_rules(connection, domain).is_upgrading:
        take_step(connection, {"task": "endings", "domain": domain}, write_moves)
        connection.execute(_QUEUE_MOVES, {"domain": domain, "day": today})
    return not read_rules(connection, domain).is_upgrading


def _new_words(row: Row[Any], held: Row[Any]) -> NewWords:
    past = Telling(row.fetch_id or held.fetch_id, "past")
    first = Telling(row.fetch_id, "inherited" if row.is_inherited else "news")
    if not _is_news(row, held.now):
        first = Telling(held.fetch_id, "first") if _is_of_first_week(row, held) else past
    has_stopped = row.last_shown is not None and row.last_shown < row.seen_at - RECENT
    return NewWords(
        row.advertiser_id,
        row.creative_id,
        if_first=first,
        if_edit=None if row.is_past or has_stopped else Telling(held.complete_fetch_id, "news"),
        seen_on=archive_day(row.seen_at),
    )


def _is_of_first_week(row: Row[Any], held: Row[Any]) -> bool:
    """Return whether a recent first check found an ad that had begun in the week before it."""
    if row.is_past or row.is_inherited or row.first_shown is None:
        return False
    is_recent = row.fetch_id == held.fetch_id and row.found_at > held.now - RECENT
    return bool(is_recent and row.first_shown >= new_from(row.found_at))


def _is_news(row: Row[Any], now: datetime) -> bool:
    """Return whether an ad was new in a recent check. A first one has nothing to compare with.

    Of a late ad that had already stopped, the words are no news: a full check may find hundreds.
    """
    if row.is_past or None in (row.base, row.found_at, row.first_shown):
        return False
    is_recent = row.is_inherited or row.found_at > now - ACTIVE
    compared = min(row.compared, row.found_at)  # The clock may have been set back.
    then, earliest = archive_day(compared), new_from(compared)
    if row.last_shown and row.last_shown >= start_of(then - LAG) and not row.is_inherited:
        earliest = start_of(first_new_day(archive_day(row.found_at), then))
    return bool(is_recent and row.first_shown >= earliest)
