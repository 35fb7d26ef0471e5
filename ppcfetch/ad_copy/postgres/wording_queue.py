"""Process `wording_queue`: store new or changed ad text, then detect copy changes in it.

A trigger queues every ad that gets new text, whoever stores it and in whatever order. Workers call
`process_wording_queue` periodically. Text can arrive hours after the check that listed the ad, so
it is news from its arrival, not from the check.

An *inherited* ad may have been reported by a release before 0.5; see `pending` for all such states.
Despite its name, the task "endings" in `event_queue` detects every kind of copy change.
"""

import time
from collections.abc import Sequence
from datetime import date, datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.ad_copy.postgres.detection import write_copy_changes
from ppcfetch.ad_copy.postgres.phrase_store import NewWords, ReportingMode, record_words
from ppcfetch.ad_copy.postgres.rules_upgrade import read_rules
from ppcfetch.catalogue.figures import new_ad_cutoff
from ppcfetch.checks.lifecycle.gaps import DATES_AS_OF_SQL
from ppcfetch.days import (
    ACTIVE_PERIOD,
    ARCHIVE_LAG,
    RECENT_PERIOD,
    archive_day,
    first_new_day,
    start_of,
)
from ppcfetch.events.day_queue import (
    BACKOFF,
    MERGE_DAYS_SQL,
    DeferredErrors,
    is_due_sql,
    process_day_queue,
    take_step,
)
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news_kinds import Kind

BATCH = 2_000
"""At most this many ads of one domain are stored per transaction."""


def process_wording_queue(engine: Engine, length: timedelta) -> int:
    """Process queued ads for about `length`; return how many left the queue.

    Then write the copy changes that were postponed or that a check has caused. Each phase handles
    at least one domain. Raises: DatabaseUnavailable; at the end, the first error that a domain has
    caused.
    """
    deadline = time.monotonic() + length.total_seconds()
    with translate_db_errors(), DeferredErrors() as failures:
        with engine.connect() as connection:
            processed = _drain_queue(connection, deadline, failures)
        process_day_queue(
            engine, "endings", timedelta(seconds=deadline - time.monotonic()), write_copy_changes
        )
    return processed


def _drain_queue(connection: Connection, deadline: float, failures: DeferredErrors) -> int:
    processed = 0
    with connection.begin():
        began = _read_clock(connection)
    while True:
        # Commit separately, so that a failing domain does not stay at the head of the queue.
        with connection.begin():
            batch = take_next(connection, began)
        if batch is None:
            return processed
        with failures.kept(), connection.begin():
            processed += process_queued_ads(connection, *batch)
        if time.monotonic() >= deadline:
            return processed


def _read_clock(connection: Connection) -> datetime:
    now: datetime = run_sql(connection, t"SELECT clock_timestamp()").scalar_one()
    return now


def take_next(
    connection: Connection, until: datetime | None = None
) -> tuple[str, Sequence[int]] | None:
    """Take a batch that is due by `until`; return its domain and queue row IDs, or None."""
    until = until or _read_clock(connection)
    # Takes a batch of the next due domain's rows, and sets their retry time in case processing
    # fails. The latest `retry_at` is tried too: it counts as due if it shows that the clock was set
    # back.
    statement = t"""
        UPDATE wording_queue SET retry_at = {BACKOFF}
        WHERE id = ANY(ARRAY(
            SELECT id FROM wording_queue
            WHERE domain = (
                SELECT domain FROM (
                    (
                        SELECT domain, retry_at FROM wording_queue
                        ORDER BY retry_at NULLS FIRST, id LIMIT 1
                    ) UNION ALL (
                        SELECT domain, retry_at FROM wording_queue
                        ORDER BY retry_at DESC NULLS LAST LIMIT 1
                    )
                ) first_and_last
                WHERE {is_due_sql(until)} LIMIT 1
            )
            ORDER BY {is_due_sql(until)} DESC, retry_at NULLS FIRST, id LIMIT {BATCH:literal}
            FOR UPDATE SKIP LOCKED
        ))
        RETURNING domain, id
    """
    rows = run_sql(connection, statement).all()
    if len(rows) == BATCH:
        # Rows without `retry_at` come first, so setting it lets other domains overtake a large one.
        defer_domain = t"""
            UPDATE wording_queue SET retry_at = queued_at WHERE id = ANY(ARRAY(
                SELECT id FROM wording_queue
                WHERE domain = {rows[0].domain} AND retry_at IS NULL AND NOT is_inherited
                FOR UPDATE SKIP LOCKED
            ))
        """
        run_sql(connection, defer_domain)
    return (rows[0].domain, [row.id for row in rows]) if rows else None


def process_queued_ads(connection: Connection, domain: str, ids: Sequence[int]) -> int:
    """Store the words of queued ads and write their events; return how many left the queue.

    An ad waits in the queue until a complete check has listed it.
    """
    domain_row = _lock_domain(connection, domain)
    if domain_row is None:
        _release_inherited(connection, ids)  # Notifications keep waiting for them.
        return 0
    rows = _select_queued_ads(connection, ids, domain_row.fetch_id)
    waiting = {
        row.id for row in rows if row.fetch_id is None and row.first_fetch_id > domain_row.fetch_id
    }
    ready_ids = [row_id for row_id in ids if row_id not in waiting]
    if not ready_ids:
        return 0
    if not _lock_for_new_words(connection, domain, archive_day(domain_row.checked_at)):
        _release_inherited(connection, ids)
        return 0
    ads = [_classify_ad(row, domain_row) for row in rows if row.id not in waiting]
    record_words(connection, domain, ads)
    run_sql(connection, t"DELETE FROM wording_queue WHERE id = ANY(CAST({ready_ids} AS bigint[]))")
    take_step(connection, {"task": "endings", "domain": domain}, write_copy_changes)
    if any(row.is_inherited for row in rows):
        # An *inherited* ad was queued by a migration, and stored events may have reported its
        # words. If its versions from the latest check must wait, they cannot have been reported
        # yet. Those from earlier checks may have been reported, before an unread ad was listed.
        mark_as_news = t"""
            UPDATE ad_versions SET pending = 'news'
            WHERE domain = {domain} AND pending = 'inherited' AND fetch_id IN (
                SELECT id FROM fetches
                WHERE domain = {domain} AND finished_at >= {domain_row.checked_at}
            )
        """
        run_sql(connection, mark_as_news)
    return len(ready_ids)


def _lock_domain(connection: Connection, domain: str) -> Row[Any] | None:
    # Without the lock, two workers could both add the same new phrase. `fetch_id` is the first
    # check.
    statement = t"""
        SELECT {DATES_AS_OF_SQL} AS checked_at, complete_fetch_id, clock_timestamp() AS now,
            began.fetch_id
        FROM domains JOIN events began USING (domain)
        WHERE domain = {domain} AND kind = {Kind.TRACKING_BEGAN} AND advertiser_id IS NULL
            AND pg_try_advisory_xact_lock(hashtextextended('ppcfetch.wordings ' || domain, 0))
        LIMIT 1
    """
    return run_sql(connection, statement).one_or_none()


def _release_inherited(connection: Connection, ids: Sequence[int]) -> None:
    statement = t"""
        UPDATE wording_queue SET retry_at = NULL
        WHERE id = ANY(CAST({list(ids)} AS bigint[])) AND is_inherited
    """
    run_sql(connection, statement)


def _select_queued_ads(
    connection: Connection, ids: Sequence[int], first_check_id: int
) -> Sequence[Row[Any]]:
    # One row per queued ad. `fetch_id` is the first complete check since the ad was found, and
    # ended at `found_at`. `base` is the complete check before that, and ended at `compared`. A
    # check with a recent gap is normally neither, because it cannot tell which texts have stopped.
    # `is_past` marks text that cannot be news, such as a picture read again. `OFFSET 0` forces one
    # lookup per ad.
    query = t"""
        SELECT queued.id, queued.advertiser_id, queued.creative_id, is_inherited, is_past,
            first_shown, last_shown, first_fetch_id,
            least(
                queued_at,
                (SELECT coalesce(as_of, finished_at) FROM fetches WHERE id = last_fetch_id)
            ) AS seen_at,
            own.id AS fetch_id, own.finished_at AS found_at, base.id AS base,
            base.finished_at AS compared, base.has_recent_gap AS base_has_gap
        FROM wording_queue queued
        CROSS JOIN LATERAL (
            SELECT * FROM ads
            WHERE domain = queued.domain AND advertiser_id = queued.advertiser_id
                AND creative_id = queued.creative_id
            OFFSET 0
        ) ad
        LEFT JOIN LATERAL (
            SELECT id, finished_at, has_recent_gap FROM complete_checks
            WHERE domain = ad.domain AND id < first_fetch_id
                -- The first check counts even with a gap, or nothing after it would ever be news.
                AND (NOT has_recent_gap OR id = {first_check_id})
            ORDER BY id DESC LIMIT 1
        ) base ON true
        LEFT JOIN LATERAL (
            SELECT id, finished_at FROM complete_checks
            WHERE domain = ad.domain AND id >= first_fetch_id AND NOT has_recent_gap
            ORDER BY id LIMIT 1
        ) own ON true
        WHERE queued.id = ANY(CAST({list(ids)} AS bigint[]))
        ORDER BY is_past DESC, queued.id
    """
    return run_sql(connection, query).all()


def _lock_for_new_words(connection: Connection, domain: str, today: date) -> bool:
    """Lock the domain's `event_queue` row; return False if a rules upgrade is unfinished."""
    _queue_detection(connection, domain, today)
    if read_rules(connection, domain).is_upgrading:
        take_step(connection, {"task": "endings", "domain": domain}, write_copy_changes)
        _queue_detection(connection, domain, today)
    return not read_rules(connection, domain).is_upgrading


def _queue_detection(connection: Connection, domain: str, today: date) -> None:
    statement = t"""
        INSERT INTO event_queue (domain, task, first_day, last_day)
        VALUES ({domain}, 'endings', {today}, {today}) {MERGE_DAYS_SQL}
    """
    run_sql(connection, statement)


def _classify_ad(row: Row[Any], domain_row: Row[Any]) -> NewWords:
    """Decide whether a queued ad's text is news, both as its first text and as an edit."""
    if _is_news(row, domain_row.now):
        if_first = ReportingMode(row.fetch_id, "inherited" if row.is_inherited else "news")
    elif _is_of_first_week(row, domain_row):
        if_first = ReportingMode(domain_row.fetch_id, "first")
    else:
        if_first = ReportingMode(row.fetch_id or domain_row.fetch_id, "past")
    has_stopped = row.last_shown is not None and row.last_shown < row.seen_at - RECENT_PERIOD
    is_correction = row.is_past or has_stopped
    return NewWords(
        row.advertiser_id,
        row.creative_id,
        if_first=if_first,
        if_edit=None if is_correction else ReportingMode(domain_row.complete_fetch_id, "news"),
        seen_on=archive_day(row.seen_at),
    )


def _is_of_first_week(row: Row[Any], domain_row: Row[Any]) -> bool:
    """Return whether a recent first check found an ad that had begun in the week before it."""
    if row.is_past or row.is_inherited or row.first_shown is None:
        return False
    is_recent = (
        row.fetch_id == domain_row.fetch_id and row.found_at > domain_row.now - RECENT_PERIOD
    )
    return bool(is_recent and row.first_shown >= new_ad_cutoff(row.found_at))


def _is_news(row: Row[Any], now: datetime) -> bool:
    """Return whether an ad was new in a recent check, other than the domain's first check.

    Text that is read over 30 days after that check is not news. Nor is an ad that was listed late
    and had already stopped: a full check may find hundreds.
    """
    if row.is_past or None in (row.base, row.found_at, row.first_shown):
        return False
    is_recent = row.is_inherited or row.found_at > now - ACTIVE_PERIOD
    compared = min(row.compared, row.found_at)  # The clock may have been set back.
    if row.base_has_gap:  # An older ad was probably not listed late, but missed by that check.
        return bool(is_recent and row.first_shown >= start_of(archive_day(compared)))
    # An ad is new if it began in the week up to the previous check, or later. Google lists some ads
    # late, so an ad that ran until that check or beyond may also be up to 30 days old.
    compared_day, earliest = archive_day(compared), new_ad_cutoff(compared)
    ran_until_check = row.last_shown and row.last_shown >= start_of(compared_day - ARCHIVE_LAG)
    if ran_until_check and not row.is_inherited:
        earliest = start_of(first_new_day(archive_day(row.found_at), compared_day))
    return bool(is_recent and row.first_shown >= earliest)
