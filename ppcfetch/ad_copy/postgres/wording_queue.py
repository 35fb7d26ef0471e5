"""Process `wording_queue`: store new or changed ad text, then detect copy changes in it.

A check lists a new ad at noon, and OCR reads "20% off" in its picture at three. A trigger queues
every ad that gets new text, whoever stores it and in whatever order. Workers call
`process_wording_queue` periodically. It decides whether the text can be news, and stores it as a
*version* of the ad. The text is news from its arrival, not from the check.

An *inherited* ad was queued by a database migration. A release before 0.5 may have reported
its text already, so notifications wait until it is processed. The module `pending` lists all the
ways in which a version can be reported.
"""

import time
from collections.abc import Collection, Sequence
from dataclasses import replace
from datetime import date, datetime, timedelta
from typing import NamedTuple

from sqlalchemy import Connection, Engine

from ppcfetch.ad_copy.postgres.detection import write_copy_changes
from ppcfetch.ad_copy.postgres.pending import PendingState
from ppcfetch.ad_copy.postgres.phrase_store import NewWords, ReportingMode, record_words
from ppcfetch.ad_copy.postgres.rules_upgrade import read_or_begin_upgrade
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
from ppcfetch.text.prices.amounts import find_amounts

BATCH = 2_000
"""At most this many ads of one domain are stored per transaction."""
_DETECTION_TASK = "endings"
"""The stored name of the task in `event_queue` that detects every kind of copy change."""


class _LockedDomain(NamedTuple):
    checked_at: datetime
    """The time of the check that the dates of the domain's ads reflect."""
    now: datetime
    first_check_id: int
    last_check_id: int


class _QueuedAd(NamedTuple):
    id: int
    """The ID of its row in the queue."""
    advertiser_id: str
    creative_id: str
    is_inherited: bool
    is_past: bool
    """Whether the text cannot be news, for example because a picture was only read again."""
    first_shown: datetime | None
    last_shown: datetime | None
    listing_check_id: int
    """The ID of the check that first listed the ad, even if that check is not complete."""
    seen_at: datetime
    """When a check last listed the ad, or when the ad was queued, whichever is earlier."""
    check_id: int | None
    """The first complete check since the ad was listed."""
    checked_at: datetime | None
    """When that check ended."""
    previous_check_at: datetime | None
    """When the last complete check before the ad was listed ended."""
    has_previous_check_missed_ads: bool | None
    """Only possible if the previous check was the domain's first."""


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
        time_left = timedelta(seconds=deadline - time.monotonic())
        process_day_queue(engine, _DETECTION_TASK, time_left, write_copy_changes)
    return processed


def _drain_queue(connection: Connection, deadline: float, failures: DeferredErrors) -> int:
    processed = 0
    with connection.begin():
        began = _read_clock(connection)
    while True:
        # Commit separately, so that a failing domain does not stay at the head of the queue.
        with connection.begin():
            batch = take_next_batch(connection, began)
        if batch is None:
            return processed
        domain, ids = batch
        with failures.kept(), connection.begin():
            processed += process_queued_ads(connection, domain, ids)
        if time.monotonic() >= deadline:
            return processed


def _read_clock(connection: Connection) -> datetime:
    now: datetime = run_sql(connection, t"SELECT clock_timestamp()").scalar_one()
    return now


def take_next_batch(
    connection: Connection, until: datetime | None = None
) -> tuple[str, Sequence[int]] | None:
    """Take a batch that is due by `until`; return its domain and queue row IDs, or None."""
    until = until or _read_clock(connection)
    is_due = is_due_sql(until)
    # `retry_at` orders the queue: new rows have none and come first, and the others follow by time.
    # So if any row is due, the first row is. The exception is a clock that was set back: a row
    # whose time is implausibly far ahead is due too, and that would be the last row.
    first_row = t"""
        SELECT domain, retry_at FROM wording_queue ORDER BY retry_at NULLS FIRST, id LIMIT 1
    """
    last_row = t"""
        SELECT domain, retry_at FROM wording_queue ORDER BY retry_at DESC NULLS LAST LIMIT 1
    """
    next_domain = t"""
        SELECT domain FROM (({first_row}) UNION ALL ({last_row})) ends WHERE {is_due} LIMIT 1
    """
    # The rows stay in the queue, with a retry time in case their processing fails.
    take_batch = t"""
        UPDATE wording_queue SET retry_at = {BACKOFF}
        WHERE id = ANY(ARRAY(
            SELECT id FROM wording_queue
            WHERE domain = ({next_domain})
            ORDER BY {is_due} DESC, retry_at NULLS FIRST, id
            LIMIT {BATCH:literal}
            FOR UPDATE SKIP LOCKED
        ))
        RETURNING domain, id
    """
    rows = run_sql(connection, take_batch).all()
    if not rows:
        return None

    domain = rows[0].domain
    if len(rows) == BATCH:
        # Give a large domain's rows a past `retry_at`. They stay due, but new rows now come first.
        let_others_overtake = t"""
            UPDATE wording_queue SET retry_at = queued_at WHERE id = ANY(ARRAY(
                SELECT id FROM wording_queue
                WHERE domain = {domain} AND retry_at IS NULL AND NOT is_inherited
                FOR UPDATE SKIP LOCKED
            ))
        """
        run_sql(connection, let_others_overtake)
    return domain, [row.id for row in rows]


def process_queued_ads(connection: Connection, domain: str, ids: Sequence[int]) -> int:
    """Store the words of queued ads and write their events; return how many left the queue.

    An ad waits in the queue until a complete check has listed it and read all running ads. If a
    listing is always cut, that never happens, so an ad whose amount was edited stops waiting.
    """
    locked = _lock_domain(connection, domain)
    if locked is None:
        _keep_inherited_due(connection, ids)
        return 0

    ads = _read_queued_ads(connection, ids, locked.first_check_id)
    waiting_ids = set()
    for ad in ads:
        if ad.check_id is None and ad.listing_check_id > locked.first_check_id:
            waiting_ids.add(ad.id)
    edited_ids = _select_edited_amounts(connection, waiting_ids, locked.last_check_id)
    waiting_ids -= edited_ids
    ready_ids = [row_id for row_id in ids if row_id not in waiting_ids]
    if not ready_ids:
        return 0

    today = archive_day(locked.checked_at)
    _queue_detection(connection, domain, today)
    if not _try_to_finish_upgrade(connection, domain, today):
        _keep_inherited_due(connection, ids)
        return 0

    new_words = []
    for ad in ads:
        if ad.id not in waiting_ids:
            words = _classify_ad(ad, locked)
            new_words.append(replace(words, has_edited_amount=ad.id in edited_ids))
    record_words(connection, domain, new_words)
    run_sql(connection, t"DELETE FROM wording_queue WHERE id = ANY(CAST({ready_ids} AS bigint[]))")
    _run_detection_step(connection, domain)
    if any(ad.is_inherited for ad in ads):
        _treat_unreported_as_news(connection, domain, locked.checked_at)
    return len(ready_ids)


def _try_to_finish_upgrade(connection: Connection, domain: str, today: date) -> bool:
    """Return whether the domain's old text follows the present rules, as new text requires.

    If the rules have changed, take one step of the upgrade, which suffices for a small domain.
    """
    if read_or_begin_upgrade(connection, domain).is_upgrading:
        _run_detection_step(connection, domain)
        _queue_detection(connection, domain, today)  # The step may have dequeued the domain.
    return not read_or_begin_upgrade(connection, domain).is_upgrading


def _lock_domain(connection: Connection, domain: str) -> _LockedDomain | None:
    """Lock a domain. Return None if another worker has the lock, or before the first check ends."""
    # Without the lock, two workers could both add the same new phrase.
    statement = t"""
        SELECT {DATES_AS_OF_SQL} AS checked_at, clock_timestamp() AS now,
            began.fetch_id AS first_check_id, complete_fetch_id AS last_check_id
        FROM domains JOIN events began USING (domain)
        WHERE domain = {domain} AND kind = {Kind.TRACKING_BEGAN} AND advertiser_id IS NULL
            AND pg_try_advisory_xact_lock(hashtextextended('ppcfetch.wordings ' || domain, 0))
        LIMIT 1
    """
    row = run_sql(connection, statement).one_or_none()
    if row is None:
        return None
    return _LockedDomain(**row._asdict())


def _keep_inherited_due(connection: Connection, ids: Sequence[int]) -> None:
    """Clear the retry time of inherited ads, so that notifications keep waiting for them."""
    statement = t"""
        UPDATE wording_queue SET retry_at = NULL
        WHERE id = ANY(CAST({list(ids)} AS bigint[])) AND is_inherited
    """
    run_sql(connection, statement)


def _treat_unreported_as_news(connection: Connection, domain: str, checked_at: datetime) -> None:
    """Turn the latest check's `inherited` versions into `news`, if they still wait for other ads.

    The old release waited for those ads too, so it cannot have reported these versions. It may have
    reported those of earlier checks, before the unread ads were listed.
    """
    statement = t"""
        UPDATE ad_versions SET pending = 'news'
        WHERE domain = {domain} AND pending = 'inherited' AND fetch_id IN (
            SELECT id FROM fetches WHERE domain = {domain} AND finished_at >= {checked_at}
        )
    """
    run_sql(connection, statement)


def _read_queued_ads(
    connection: Connection, ids: Sequence[int], first_check_id: int
) -> list[_QueuedAd]:
    # A check with a recent gap has missed some running ads, and cannot tell which texts have
    # stopped. So it normally counts as neither the ad's own check nor the previous one.
    query = t"""
        SELECT queued.id, queued.advertiser_id, queued.creative_id, is_inherited, is_past,
            first_shown, last_shown, first_fetch_id AS listing_check_id,
            least(
                queued_at,
                (SELECT coalesce(as_of, finished_at) FROM fetches WHERE id = last_fetch_id)
            ) AS seen_at,
            own.id AS check_id, own.finished_at AS checked_at,
            previous.finished_at AS previous_check_at,
            previous.has_recent_gap AS has_previous_check_missed_ads
        FROM wording_queue queued
        CROSS JOIN LATERAL (
            SELECT * FROM ads
            WHERE domain = queued.domain AND advertiser_id = queued.advertiser_id
                AND creative_id = queued.creative_id
            OFFSET 0 -- This forces one index lookup per ad.
        ) ad
        LEFT JOIN LATERAL (
            SELECT finished_at, has_recent_gap FROM complete_checks
            WHERE domain = ad.domain AND id < first_fetch_id
                -- The first check counts even with a gap, or nothing after it would ever be news.
                AND (NOT has_recent_gap OR id = {first_check_id})
            ORDER BY id DESC LIMIT 1
        ) previous ON true
        LEFT JOIN LATERAL (
            SELECT id, finished_at FROM complete_checks
            WHERE domain = ad.domain AND id >= first_fetch_id AND NOT has_recent_gap
            ORDER BY id LIMIT 1
        ) own ON true
        WHERE queued.id = ANY(CAST({list(ids)} AS bigint[]))
        ORDER BY is_past DESC, queued.id
    """
    return [_QueuedAd(**row._asdict()) for row in run_sql(connection, query)]


def _select_edited_amounts(
    connection: Connection, ids: Collection[int], last_check_id: int
) -> set[int]:
    """Return the queue's row IDs of the ads whose amount was edited, now or on an earlier day."""
    if not ids:
        return set()
    # One row for each edited ad, with its text before and after the latest edit.
    edits_query = t"""
        SELECT queued.id, before, after,
            EXISTS (
                SELECT FROM ad_versions
                WHERE domain = queued.domain AND advertiser_id = queued.advertiser_id
                    AND creative_id = queued.creative_id
                OFFSET 0
            ) AS has_stopped_waiting
        FROM wording_queue queued
        CROSS JOIN LATERAL (
            SELECT concat_ws(' | ', headline, description) AS after,
                concat_ws(' | ', earlier -> -1 ->> 'headline', earlier -> -1 ->> 'description')
                    AS before
            FROM ad_content JOIN ads USING (domain, advertiser_id, creative_id)
            WHERE domain = queued.domain AND advertiser_id = queued.advertiser_id
                AND creative_id = queued.creative_id AND earlier <> '[]'
                AND first_fetch_id <= {last_check_id} -- The ad's check has ended.
            OFFSET 0 -- This forces one index lookup per ad.
        ) edit
        WHERE queued.id = ANY(CAST({list(ids)} AS bigint[]))
    """
    edited_ids = set()
    for edit in run_sql(connection, edits_query):
        before = {(amount.value, amount.currency) for amount in find_amounts(edit.before)}
        after = {(amount.value, amount.currency) for amount in find_amounts(edit.after)}
        dropped_units = {unit for _value, unit in before - after}
        added_units = {unit for _value, unit in after - before}
        if edit.has_stopped_waiting or dropped_units & added_units:
            edited_ids.add(edit.id)
    return edited_ids


def _run_detection_step(connection: Connection, domain: str) -> None:
    take_step(connection, {"task": _DETECTION_TASK, "domain": domain}, write_copy_changes)


def _queue_detection(connection: Connection, domain: str, today: date) -> None:
    """Queue the domain for detection. That also locks its row of `event_queue`."""
    statement = t"""
        INSERT INTO event_queue (domain, task, first_day, last_day)
        VALUES ({domain}, {_DETECTION_TASK:literal}, {today}, {today}) {MERGE_DAYS_SQL}
    """
    run_sql(connection, statement)


def _classify_ad(ad: _QueuedAd, domain: _LockedDomain) -> NewWords:
    """Decide whether a queued ad's text is news, both as its first text and as an edit."""
    check_id = ad.check_id or domain.first_check_id
    pending: PendingState = "past"  # The text is stored as history, and nobody is notified.
    if _is_new_ad(ad, domain.now):
        pending = "inherited" if ad.is_inherited else "news"
    elif _is_of_first_week(ad, domain):
        pending = "first"  # Only major offers are news.

    # Other text in an ad that stopped over a week ago is a correction, and no edit.
    has_stopped = ad.last_shown is not None and ad.last_shown < ad.seen_at - RECENT_PERIOD
    if_edit = None
    if not ad.is_past and not has_stopped:
        if_edit = ReportingMode(domain.last_check_id, "news")

    return NewWords(
        ad.advertiser_id,
        ad.creative_id,
        if_first=ReportingMode(check_id, pending),
        if_edit=if_edit,
        seen_on=archive_day(ad.seen_at),
    )


def _is_of_first_week(ad: _QueuedAd, domain: _LockedDomain) -> bool:
    """Return whether a recent first check found an ad that had begun in the week before it."""
    if ad.is_past or ad.is_inherited or ad.check_id != domain.first_check_id:
        return False
    if ad.first_shown is None or ad.checked_at is None:
        return False
    is_check_recent = ad.checked_at > domain.now - RECENT_PERIOD
    return is_check_recent and ad.first_shown >= new_ad_cutoff(ad.checked_at)


def _is_new_ad(ad: _QueuedAd, now: datetime) -> bool:
    """Return whether an ad was new in a recent check, other than the domain's first check."""
    if ad.is_past or ad.first_shown is None:
        return False
    if ad.checked_at is None or ad.previous_check_at is None:
        return False
    if ad.checked_at <= now - ACTIVE_PERIOD and not ad.is_inherited:
        return False  # The text was read over 30 days after the check.

    previous_at = min(ad.previous_check_at, ad.checked_at)  # The clock may have been set back.
    previous_day = archive_day(previous_at)
    if ad.has_previous_check_missed_ads:
        # An ad that began before that check was probably not listed late, but missed by it.
        return ad.first_shown >= start_of(previous_day)

    # Google lists some ads late, so an ad that ran until the previous check may be 30 days old.
    # That does not apply to ads that had already stopped: a full check may find hundreds.
    ran_until_previous = ad.last_shown and ad.last_shown >= start_of(previous_day - ARCHIVE_LAG)
    if ran_until_previous and not ad.is_inherited:
        return ad.first_shown >= start_of(first_new_day(archive_day(ad.checked_at), previous_day))

    # Any other ad is new if it began in the week up to the previous check, or later.
    return ad.first_shown >= new_ad_cutoff(previous_at)
