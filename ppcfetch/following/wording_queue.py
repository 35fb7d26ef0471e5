"""Decide once whether the wording of an ad is new, and store when that became known.

Reading can lag hours behind a check, so a wording is news from that moment on, not from its check.
A trigger queues every ad that gets its first words, whoever stores them and in whichever order.
"""

import time
from collections import defaultdict
from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.catalogue.ads import CONTENT, WITH_CONTENT, stored_ad
from ppcfetch.catalogue.figures import ACTIVE, AsOf, new_from
from ppcfetch.catalogue.payers import DAY
from ppcfetch.database.engine import translated
from ppcfetch.days import archive_day, start_of
from ppcfetch.following import news_sql
from ppcfetch.following.new_wordings import NewAds, is_rereading, read_ready, read_unsaid
from ppcfetch.following.news import read_now

BATCH = 5_000
"""Ads of one domain that are judged together."""
REREADING = timedelta(days=7)
"""How long a wording waits for pictures to be read again. The transcriber may have stopped."""

IS_UPGRADING = "EXISTS (SELECT FROM wording_queue WHERE retry_at IS NULL AND is_inherited)"
"""Whether wordings from before an upgrade are still to be stored, each with a time in the past."""

# Ads that have to wait are taken again after a tenth of their time in the queue, or a day.
_TAKE = text(f"""
UPDATE wording_queue
SET retry_at = clock_timestamp()
    + least(greatest(clock_timestamp() - queued_at, interval '0') / 10, interval '1 day')
WHERE id = ANY(ARRAY(
    SELECT id FROM wording_queue
    WHERE domain = (
        SELECT domain FROM (
            SELECT domain, retry_at FROM wording_queue ORDER BY retry_at NULLS FIRST, id LIMIT 1
        ) first
        WHERE retry_at IS NULL OR retry_at <= coalesce(:until, clock_timestamp())
    )
    ORDER BY retry_at NULLS FIRST, id LIMIT {BATCH}
    FOR UPDATE SKIP LOCKED
))
RETURNING domain, id
""")

# A notification takes this lock too, so it misses no wording with an earlier time.
_LOCK = text("SELECT checked_at FROM domains WHERE domain = :domain FOR NO KEY UPDATE SKIP LOCKED")

# A first check has nothing to compare with.
_DROP_OLD = text("""
DELETE FROM wording_queue queued
WHERE id = ANY(CAST(:ids AS bigint[])) AND NOT EXISTS (
    SELECT FROM ads
    WHERE domain = queued.domain AND advertiser_id = queued.advertiser_id
        AND creative_id = queued.creative_id AND first_fetch_id > (
            SELECT min(id) FROM fetches WHERE domain = :domain AND state = 'done' AND NOT shrunk
        )
    OFFSET 0
)
""")

_QUEUED = text(f"""
SELECT queued.id, is_inherited, own.id AS fetch_id, own.finished_at AS found_at,
    base.id AS base, base.finished_at AS compared, kept.*, NULL AS name, {CONTENT}
FROM wording_queue queued
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE domain = queued.domain AND advertiser_id = queued.advertiser_id
        AND creative_id = queued.creative_id
    OFFSET 0
) kept
CROSS JOIN LATERAL (
    SELECT id, finished_at FROM fetches
    WHERE domain = kept.domain AND id < first_fetch_id AND state = 'done' AND NOT shrunk
    ORDER BY id DESC LIMIT 1
) base
LEFT JOIN LATERAL (
    SELECT id, finished_at FROM fetches
    WHERE domain = kept.domain AND id >= first_fetch_id AND state = 'done' AND NOT shrunk
    ORDER BY id LIMIT 1
) own ON true
{WITH_CONTENT}
WHERE queued.id = ANY(CAST(:ids AS bigint[]))
ORDER BY own.id, queued.id
""")

# Ads of the same or a later check that were read sooner.
_TOLD = text(f"""
SELECT kept.*, NULL AS name, {CONTENT}
FROM new_wordings told
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE domain = told.domain AND advertiser_id = told.advertiser_id
        AND creative_id = told.creative_id
    OFFSET 0
) kept
{WITH_CONTENT}
WHERE told.domain = :domain AND known_at >= :found_at AND fetch_id >= :fetch
""")

_STORE = text("""
INSERT INTO new_wordings (domain, advertiser_id, creative_id, fetch_id, known_at, read_ads)
SELECT :domain, advertiser, creative, :fetch, :known_at, :read_ads
FROM unnest(CAST(:advertisers AS text[]), CAST(:creatives AS text[])) AS ad (advertiser, creative)
ON CONFLICT DO NOTHING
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

    Raises: DatabaseUnavailable.
    """
    end, judged = time.monotonic() + length.total_seconds(), 0
    with translated(), engine.connect() as connection:
        with connection.begin():
            began = read_now(connection)
        while True:
            # Committed apart, so that a domain that fails does not stay first in line.
            with connection.begin():
                taken = take_next(connection, began)
            if taken is None:
                return judged
            with connection.begin():
                judged += judge_domain(connection, *taken)
            if time.monotonic() >= end:
                return judged


def take_next(
    connection: Connection, until: datetime | None = None
) -> tuple[str, Sequence[int]] | None:
    """Return the next domain with ads that are due by some time, and its rows in the queue."""
    rows = connection.execute(_TAKE, {"until": until}).all()
    return (rows[0].domain, [row.id for row in rows]) if rows else None


def judge_domain(connection: Connection, domain: str, ids: Sequence[int]) -> int:
    """Store which of these queued ads have a new wording; return how many need not wait."""
    values = {"domain": domain, "ids": list(ids)}
    dropped = connection.execute(_DROP_OLD, values).rowcount
    checked_at = connection.scalar(_LOCK, values) if dropped < len(ids) else None
    if checked_at is None:
        connection.execute(_PUT_BACK, values)  # so that notifications go on waiting for them
        return dropped
    rows, now = connection.execute(_QUEUED, values).all(), read_now(connection)
    waiting: set[int] = set()
    by_check = defaultdict(list)
    for row in rows:
        if not (row.wording and row.first_shown and row.first_shown >= new_from(row.compared)):
            continue
        if row.fetch_id is None:
            waiting.add(row.id)
        elif row.is_inherited or row.found_at > now - ACTIVE:
            by_check[row.fetch_id, row.is_inherited].append(row)
    for found in by_check.values():
        if not _judge_check(connection, found, checked_at):
            waiting.update(row.id for row in found)
    judged = [row.id for row in rows if row.id not in waiting]
    # What waits from earlier checks may have been told before an unread ad was listed.
    latest = (row for row in rows if row.found_at is None or row.found_at >= checked_at)
    untold = [row.id for row in latest if row.id in waiting]
    connection.execute(_END, {"judged": judged, "untold": untold})
    return dropped + len(judged)


def _judge_check(connection: Connection, rows: Sequence[Row[Any]], checked_at: datetime) -> bool:
    """Store the new wordings of ads that were new in one check; return False if it is too early."""
    check, day = rows[0], archive_day(checked_at)
    days = {"domains": [check.domain], "bases": [check.base], "then": [day], "now": [day]}
    new = NewAds(
        check.domain,
        list(map(stored_ad, rows)),
        check.base,
        new_from(check.compared),
        start_of(AsOf(day).quiet + DAY),
        connection.execute(news_sql.FIGURES, days).one().active,
    )
    ready = read_ready(connection, [new])
    may_wait = not check.is_inherited and check.found_at > read_now(connection) - REREADING
    if not ready or (may_wait and is_rereading(connection, new)):
        return False
    values = {"domain": check.domain, "fetch": check.fetch_id, "found_at": check.found_at}
    told = list(map(stored_ad, connection.execute(_TOLD, values)))
    if ads := [one.ad for same in read_unsaid(connection, new, told) for one in same.ads]:
        values |= {
            "advertisers": [ad.advertiser_id for ad in ads],
            "creatives": [ad.creative_id for ad in ads],
            "known_at": check.found_at if check.is_inherited else read_now(connection),
            "read_ads": ready[check.domain],
        }
        connection.execute(_STORE, values)
    return True
