"""Decide once for each ad whether a wording began with it.

Reading can lag hours behind a check, so a wording is news from that moment on, not from its check.
A trigger queues every ad that gets its first words, whoever stores them and in whichever order.

It does not wait for a picture that was pruned unread: fetching that again could repeat forever
while the transcriber is off.
"""

import time
from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.catalogue.ads import CONTENT, WITH_CONTENT, stored_ad
from ppcfetch.catalogue.figures import ACTIVE, new_from
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.database.engine import translated
from ppcfetch.days import archive_day
from ppcfetch.events.checks import PAST, UNSHOWN
from ppcfetch.events.day_queue import BACKOFF, IS_DUE, MERGE, work_through
from ppcfetch.events.kinds import Kind
from ppcfetch.events.older_ads import is_rereading, read_all_older, read_ready
from ppcfetch.events.wordings import write_endings, write_news, write_past

BATCH = 5_000
"""Ads of one domain that are judged together."""
REREADING = timedelta(days=7)
"""How long a wording waits for pictures to be read again. The transcriber may have stopped."""
_PAST_WAITS = timedelta(days=1)
"""How long the past waits for the domain's other ads to be read."""

IS_UPGRADING = "EXISTS (SELECT FROM wording_queue WHERE retry_at IS NULL AND is_inherited)"
"""Whether wordings from before an upgrade are still to be stored, each with an earlier position."""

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

# Two sweeps at once would each find a wording unreported.
_LOCK = text(f"""
SELECT checked_at, clock_timestamp() AS now, began.day AS tracked_from, began.fetch_id
FROM domains JOIN events began USING (domain)
WHERE domain = :domain AND kind = '{Kind.TRACKING_BEGAN}' AND advertiser_id IS NULL
    AND pg_try_advisory_xact_lock(hashtextextended('ppcfetch.wordings ' || domain, 0))
LIMIT 1
""")

_QUEUED = text("""
SELECT queued.id, queued_at, is_inherited, is_past, first_shown, last_shown, first_fetch_id,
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
ORDER BY own.id, queued.id
""")

_ADS = text(f"""
SELECT kept.*, NULL AS name, {CONTENT}
FROM (
    SELECT DISTINCT domain, advertiser_id, creative_id FROM wording_queue
    WHERE id = ANY(CAST(:ids AS bigint[]))
) queued
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE domain = queued.domain AND advertiser_id = queued.advertiser_id
        AND creative_id = queued.creative_id
    OFFSET 0
) kept
{WITH_CONTENT}
WHERE said.wording IS NOT NULL ORDER BY kept.advertiser_id, kept.creative_id
""")

_POSITION_THEN = text("""
SELECT coalesce(max(position), 0) FROM events
WHERE domain = :domain AND is_news AND known_at <= :known_at
""")

_QUEUE_ENDINGS = text(f"""
INSERT INTO event_queue (domain, task, first_day, last_day)
VALUES (:domain, 'endings', :first_day, :last_day) {MERGE}
""")

_PUT_BACK = text("""
UPDATE wording_queue SET retry_at = NULL WHERE id = ANY(CAST(:ids AS bigint[])) AND is_inherited
""")

_END = text("""
WITH judged AS (DELETE FROM wording_queue WHERE id = ANY(CAST(:judged AS bigint[])))
UPDATE wording_queue SET is_inherited = false
WHERE id = ANY(CAST(:untold AS bigint[])) AND is_inherited
""")


def judge_wordings(engine: Engine, length: timedelta) -> int:
    """Judge queued ads for this long, at least those of one domain; return how many left the queue.

    Then look for wordings that have ended, in at least one domain.
    Raises: DatabaseUnavailable.
    """
    end, judged = time.monotonic() + length.total_seconds(), 0
    with translated(), engine.connect() as connection:
        with connection.begin():
            began = connection.scalar(_NOW)
        while True:
            # Committed apart, so that a domain that fails does not stay first in line.
            with connection.begin():
                taken = take_next(connection, began)
            if taken is None:
                break
            with connection.begin():
                judged += judge_domain(connection, *taken)
            if time.monotonic() >= end:
                break
    work_through(engine, "endings", timedelta(seconds=end - time.monotonic()), write_endings)
    return judged


def take_next(
    connection: Connection, until: datetime | None = None
) -> tuple[str, Sequence[int]] | None:
    """Return the next domain with ads that are due by some time, and its rows in the queue."""
    rows = connection.execute(_TAKE, {"until": until or connection.scalar(_NOW)}).all()
    return (rows[0].domain, [row.id for row in rows]) if rows else None


def judge_domain(connection: Connection, domain: str, ids: Sequence[int]) -> int:
    """Write the events of the wordings of these queued ads; return how many need not wait."""
    values = {"domain": domain, "ids": list(ids)}
    held = connection.execute(_LOCK, values).one_or_none()
    if held is None:
        connection.execute(_PUT_BACK, values)  # so that notifications go on waiting for them
        return 0
    rows = connection.execute(_QUEUED, values).all()
    waiting, past, by_check = [], [], defaultdict(list)
    for row in rows:
        if row.first_shown is None or archive_day(row.first_shown) < held.tracked_from - PAST:
            continue
        if row.fetch_id is None and row.first_fetch_id > held.fetch_id:
            waiting.append(row)
        elif _is_news(row, held.now):
            by_check[row.fetch_id, row.is_inherited].append(row)
        else:
            past.append(row)
    if past and not _judge_past(connection, domain, past, held):
        waiting += past
    for found in by_check.values():
        if not _judge_check(connection, domain, found, held):
            waiting += found
    judged = set(ids).difference(row.id for row in waiting)
    _queue_endings(connection, domain, [row for row in rows if row.id in judged], held)
    # What waits from earlier checks may have been told before an unread ad was listed.
    untold = [row.id for row in waiting if row.found_at is None or row.found_at >= held.checked_at]
    connection.execute(_END, {"judged": list(judged), "untold": untold})
    return len(judged)


def _is_news(row: Row[Any], now: datetime) -> bool:
    """Return whether an ad was new in a recent check. A first one has nothing to compare with."""
    if row.is_past or row.base is None or row.found_at is None:
        return False
    is_recent = row.is_inherited or row.found_at > now - ACTIVE
    return bool(is_recent and row.first_shown >= _new_from(row))


def _new_from(row: Row[Any]) -> datetime:
    return new_from(min(row.compared, row.found_at))  # The clock may have been set back.


def _judge_check(
    connection: Connection, domain: str, rows: Sequence[Row[Any]], held: Row[Any]
) -> bool:
    """Write the wordings of ads that were new in one check; return False if it is too early."""
    check = rows[0]
    every = read_all_older(connection, domain, held.checked_at)
    new = replace(every, base=check.base, start=_new_from(check))
    if not (ready := read_ready(connection, [new])):
        return False
    new = replace(new, ads=_read_ads(connection, rows))
    may_wait = not check.is_inherited and check.found_at > held.now - REREADING
    if may_wait and is_rereading(connection, new):
        return False
    columns = {"domain": domain, "fetch": check.fetch_id, "known_at": held.now, "is_news": True}
    if check.is_inherited:
        columns["known_at"] = check.found_at
        columns["position"] = connection.scalar(_POSITION_THEN, columns)
    write_news(connection, new, {**columns, "read_ads": ready[domain]})
    return True


def _judge_past(
    connection: Connection, domain: str, rows: Sequence[Row[Any]], held: Row[Any]
) -> bool:
    """Write the wordings of ads that are no news; return False if it is too early."""
    ready = read_ready(connection, [read_all_older(connection, domain, held.checked_at)])
    if not ready and min(row.queued_at for row in rows) > held.now - _PAST_WAITS:
        return False
    if ads := _read_ads(connection, rows):
        columns = {"domain": domain, "fetch": held.fetch_id, "known_at": held.now, "is_news": False}
        write_past(connection, ads, {**columns, "read_ads": ready.get(domain)})
    return True


def _read_ads(connection: Connection, rows: Collection[Row[Any]]) -> Sequence[StoredAd]:
    return list(map(stored_ad, connection.execute(_ADS, {"ids": [row.id for row in rows]})))


def _queue_endings(
    connection: Connection, domain: str, rows: Collection[Row[Any]], held: Row[Any]
) -> None:
    """Queue the days on which these ads had ended before their words were known."""
    ends = (archive_day(row.last_shown) + UNSHOWN for row in rows if row.last_shown)
    days = [day for day in ends if held.tracked_from - PAST <= day <= archive_day(held.checked_at)]
    if days:
        values = {"domain": domain, "first_day": min(days), "last_day": max(days)}
        connection.execute(_QUEUE_ENDINGS, values)
