"""Count a domain's ads by day after a complete check, and store its volume changes, such as stops.

When a check of oak.example ends, Oak's chart needs new figures, and its watchers need to hear of a
launch or a stop. The check only queues this work, so that ending costs the same for any number of
ads. A worker's periodic maintenance then calls `count_queued`. The whole year is counted again,
since ads that Google lists late or removes change the past too.

A *full* check reads a domain's whole year of ads, and other checks read only the recent ones. A
check is *trusted* unless it found suspiciously few ads (`is_doubted`).

A check that could not read all ads leaves a *gap*; see `ppcfetch.checks.lifecycle.gaps`. Missing
ads look like a cutback, and their later arrival like a launch, so gaps limit what is reported.

Each count records the version of its rules. Workers recount domains with an earlier version, and
notify nobody.
"""

import time
from datetime import date, datetime, timedelta
from typing import NamedTuple

from sqlalchemy import Connection, Engine

from ppcfetch.ad_volume.activity import Completeness
from ppcfetch.ad_volume.counting import count_by_day
from ppcfetch.ad_volume.store import read_activity, store_activity
from ppcfetch.ad_volume.thresholds import HORIZON, LAG_DAYS
from ppcfetch.checks.lifecycle.gaps import ALL_RUNNING_READ_AT_SQL, Gaps
from ppcfetch.days import archive_day
from ppcfetch.events.day_queue import Progress, QueuedDays, process_day_queue, take_step
from ppcfetch.events.volume_changes import CountedCheck, write_volume_changes
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news_kinds import Kind

COUNTING_RULES = 3
"""The version of the rules. Increment it to have stored counts and volume changes recomputed."""

_TASK = "activity"
MAX_INLINE_ADS = 10_000
"""A domain with at most this many ads can be counted while a user waits."""


class _LastCheck(NamedTuple):
    """A domain's last complete, trusted check."""

    id: int
    checked_at: datetime
    finished_at: datetime
    gaps: Gaps
    tracked_from: date | None
    """The day of the domain's first complete check."""
    all_running_read_at: datetime | None
    """The time of the last trusted check that has read all running ads."""
    lacks_only_oldest_ads: bool
    """Whether the only doubt is that the archive's listing may have ended before the oldest ads."""
    has_earlier_rules: bool
    """Whether the previous count used an earlier version of the rules."""
    follows_full_check: bool
    """Whether a full check has ended since the previous count."""
    previous_full_check_id: int
    """The last trusted full check without gaps before the latest full check, or 0 if none."""


def count_queued(engine: Engine, length: timedelta) -> int:
    """Count queued domains, then those with outdated rules, for `length`; return how many.

    Raises: DatabaseUnavailable.
    """
    deadline = time.monotonic() + length.total_seconds()
    counted = process_day_queue(engine, _TASK, length, _record_queued)
    while True:
        remaining = deadline - time.monotonic()
        # If nothing was counted yet, try the outdated domains even after the deadline.
        if remaining <= 0 and counted:
            break
        with translate_db_errors(), engine.begin() as connection:
            if not _queue_outdated(connection):
                break
        counted += process_day_queue(engine, _TASK, timedelta(seconds=remaining), _record_queued)
    return counted


def _queue_outdated(connection: Connection) -> int:
    """Queue a few domains with outdated rules, so that checks which end meanwhile come first.

    Return how many. Domains that are being checked are skipped: a silent recount could find a
    launch in the ads saved so far and never report it.
    """
    queue_domains = t"""
        INSERT INTO event_queue (domain, task, first_day, last_day)
        SELECT domain, {_TASK:literal}, checked_on, checked_on
        FROM domain_activity
        WHERE rules < {COUNTING_RULES:literal}
            AND NOT EXISTS (
                SELECT FROM event_queue
                WHERE domain = domain_activity.domain AND task = {_TASK:literal}
            )
            AND NOT EXISTS (
                SELECT FROM fetches WHERE domain = domain_activity.domain AND state = 'active'
            )
        LIMIT 5
        ON CONFLICT (domain, task) DO NOTHING
    """
    return run_sql(connection, queue_domains).rowcount


def count_if_awaited(connection: Connection, domain: str) -> None:
    """Record a small domain's activity immediately if a user is waiting for its check."""
    select_is_awaited = t"""
        SELECT ads <= {MAX_INLINE_ADS} AND (
            -- Somebody has promoted the check to run sooner.
            (promoted_at >= asked_at) IS true
            -- Otherwise nobody waits for a scheduled check or an import.
            OR reason NOT IN ('schedule', 'import')
            -- But at a first import the user watches the list fill up, with no count to show.
            OR (
                reason = 'import'
                AND NOT EXISTS (SELECT FROM domain_activity WHERE domain = {domain})
            )
        )
        FROM domains
        JOIN fetches ON fetches.id = complete_fetch_id
        WHERE domains.domain = {domain}
    """
    if run_sql(connection, select_is_awaited).scalar():
        take_step(connection, {"task": _TASK, "domain": domain}, _record_queued)


def record_activity(connection: Connection, domain: str, news_from: date | None = None) -> None:
    """Store a domain's daily counts and volume changes as of its last complete, trusted check.

    `news_from` is the first day that no earlier check has covered; if None, nobody is notified.
    """
    last_check = _read_last_check(connection, domain)
    if last_check is not None:
        _count_and_store(connection, domain, last_check, news_from)
    run_sql(
        connection,
        t"UPDATE domain_activity SET rules = {COUNTING_RULES:literal} WHERE domain = {domain}",
    )


def _read_last_check(connection: Connection, domain: str) -> _LastCheck | None:
    # `domains.walked_in` is the ID of the latest full check.
    select_check = t"""
        SELECT complete_checks.id, complete_checks.checked_at, complete_checks.finished_at,
            stays_short, gap_before, gap_after,  -- The fields of `Gaps`.
            (
                SELECT min(day)
                FROM events
                WHERE domain = {domain} AND kind = {Kind.TRACKING_BEGAN} AND advertiser_id IS NULL
            ) AS tracked_from,
            (domain_activity.rules < {COUNTING_RULES:literal}) IS true AS has_earlier_rules,
            {ALL_RUNNING_READ_AT_SQL} AS all_running_read_at,
            (stays_short AND may_be_cut_since IS NOT NULL) AS lacks_only_oldest_ads,
            (walked_in > domain_activity.fetch_id) IS true AS follows_full_check,
            (
                SELECT coalesce(max(id), 0)
                FROM fetches
                WHERE domain = {domain} AND id < walked_in AND kind = 'full' AND state = 'done'
                    AND NOT (broke_off OR has_recent_gap OR is_doubted)
            ) AS previous_full_check_id
        FROM complete_checks
        JOIN domains USING (domain)
        LEFT JOIN domain_activity USING (domain)
        WHERE domain = {domain} AND NOT is_doubted
        ORDER BY complete_checks.id DESC
        LIMIT 1
    """
    row = run_sql(connection, select_check).one_or_none()
    if row is None:
        return None
    return _LastCheck(
        id=row.id,
        checked_at=row.checked_at,
        finished_at=row.finished_at,
        gaps=Gaps(row.stays_short, row.gap_before, row.gap_after),
        tracked_from=row.tracked_from,
        all_running_read_at=row.all_running_read_at,
        lacks_only_oldest_ads=row.lacks_only_oldest_ads,
        has_earlier_rules=row.has_earlier_rules,
        follows_full_check=row.follows_full_check,
        previous_full_check_id=row.previous_full_check_id,
    )


def _count_and_store(
    connection: Connection, domain: str, last_check: _LastCheck, news_from: date | None
) -> None:
    today = archive_day(last_check.checked_at)
    tracked_from = last_check.tracked_from or today
    completeness = _complete_days(last_check.gaps, last_check.all_running_read_at)

    # Find the last day on which we looked for volume changes. That can be earlier than the previous
    # count, because we do not look while running ads are missing.
    last_examined_on = None
    previous_completeness = completeness
    if previous := read_activity(connection, [domain]).get(domain):
        last_examined_on = previous.known_until
        previous_completeness = previous.completeness
    days_since_examined = 0
    if last_examined_on:
        days_since_examined = max((today - last_examined_on).days, 0)

    counts = count_by_day(connection, domain, today, days_since_examined)
    store_activity(
        connection,
        domain,
        counts,
        check_id=last_check.id,
        checked_on=today,
        tracked_from=tracked_from,
        completeness=completeness,
    )
    if last_check.gaps.gap_after:
        return  # The missing running ads could turn a steady shop into a launch or a cutback.

    check = CountedCheck(
        domain=domain,
        id=last_check.id,
        day=today,
        tracked_from=tracked_from,
        last_examined_on=last_examined_on,
        news_from=news_from,
        has_earlier_rules=last_check.has_earlier_rules,
        complete_from=_first_complete_day(last_check, completeness, last_examined_on),
        lacks_only_oldest_ads=last_check.lacks_only_oldest_ads,
        has_filled_past_gap=completeness.first_day < previous_completeness.first_day,
        reviews_from_id=_first_check_to_review(last_check, previous_completeness),
    )
    write_volume_changes(connection, check, counts)


def _first_complete_day(
    last_check: _LastCheck, completeness: Completeness, last_examined_on: date | None
) -> date:
    finished_on = archive_day(last_check.finished_at)
    was_delayed = finished_on > archive_day(last_check.checked_at)
    if last_examined_on is None and was_delayed:
        # While the first check was delayed, the archive has dropped the oldest ads of its year.
        return max(completeness.first_day, finished_on - timedelta(days=HORIZON))
    return completeness.first_day


def _first_check_to_review(last_check: _LastCheck, previous: Completeness) -> int | None:
    """Return the first check whose volume changes may be due to missed ads that are now found."""
    if last_check.gaps.exist:
        return None  # Ads are still missing, so this count disproves nothing.
    if last_check.follows_full_check or previous.is_lower_bound:
        return last_check.previous_full_check_id
    return None


def _complete_days(gaps: Gaps, all_running_read_at: datetime | None) -> Completeness:
    """Return the range of days whose counts a domain's gaps leave complete."""
    lacks_running_ads = gaps.gap_after is not None
    # A delayed first check seems to lack old ads too. But the missing ads have probably just been
    # shown again, and so moved to the start of the archive's listing. Keep the whole chart until
    # the next check shows whether the listing really breaks off (`stays_short`).
    is_only_delayed = lacks_running_ads and not all_running_read_at and not gaps.stays_short

    first_day = date.min
    if gaps.gap_before and not is_only_delayed:
        # Old ads are missing. They would count as running for some days after their last showing.
        first_day = archive_day(gaps.gap_before) + timedelta(days=LAG_DAYS + 1)

    if not lacks_running_ads:
        last_day = date.max
    elif all_running_read_at:
        last_day = archive_day(all_running_read_at)
    else:
        last_day = date.min  # No check has ever read all running ads.
    return Completeness(gaps.exist, first_day, last_day)


def _record_queued(connection: Connection, queued: QueuedDays) -> Progress:
    record_activity(connection, queued.domain, queued.news_from)
    return Progress.FINISHED
