"""Count a domain's ads by day after a complete check, and store its volume changes, such as stops.

The end of a check only queues this work, so that ending costs the same for any number of ads. A
sweep, a worker's periodic maintenance round, calls `count_queued`. The whole year is counted again,
since late-listed and removed ads change the past too.

Each count records the version of its rules. Sweeps recount domains with an earlier version, and
notify nobody.
"""

import time
from datetime import date, datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.ad_volume.activity import Completeness
from ppcfetch.ad_volume.counting import count_by_day
from ppcfetch.ad_volume.store import read_activity, store_activity
from ppcfetch.ad_volume.thresholds import HORIZON, LAG_DAYS
from ppcfetch.checks.lifecycle.gaps import ALL_RUNNING_READ_AT_SQL, Gaps
from ppcfetch.days import archive_day
from ppcfetch.events.day_queue import QueuedDays, process_day_queue, take_step
from ppcfetch.events.volume_changes import CountedCheck, write_volume_changes
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news_kinds import Kind

COUNTING_RULES = 2
"""The version of the rules. Increment it to have stored counts and volume changes recomputed."""

_TASK = "activity"
MAX_INLINE_ADS = 10_000
"""A domain with at most this many ads can be counted while a user waits."""


def count_queued(engine: Engine, length: timedelta) -> int:
    """Count queued domains, then those with outdated rules, for `length`; return how many.

    Raises: DatabaseUnavailable.
    """
    deadline = time.monotonic() + length.total_seconds()
    counted = process_day_queue(engine, _TASK, length, _record_queued)
    # If nothing was counted yet, try the outdated domains even after the deadline.
    while (remaining := deadline - time.monotonic()) > 0 or not counted:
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
    query = t"""
        INSERT INTO event_queue (domain, task, first_day, last_day)
        SELECT domain, {_TASK:literal}, checked_on, checked_on FROM domain_activity counted
        WHERE rules < {COUNTING_RULES:literal}
            AND NOT EXISTS (
                SELECT FROM event_queue WHERE domain = counted.domain AND task = {_TASK:literal}
            )
            AND NOT EXISTS (SELECT FROM fetches WHERE domain = counted.domain AND state = 'active')
        LIMIT 5
        ON CONFLICT (domain, task) DO NOTHING
    """
    return run_sql(connection, query).rowcount


def count_if_awaited(connection: Connection, domain: str) -> None:
    """Record a small domain's activity immediately if a user is waiting for its check."""
    # Whether the domain is small and a user is waiting for its check (a row of `fetches`). Nobody
    # waits for a scheduled check or an import, unless it was promoted to run sooner. A first import
    # is the exception: the user watches the new domain list fill up, with no earlier count to show.
    query = t"""
        SELECT ads <= {MAX_INLINE_ADS} AND (
            (promoted_at >= asked_at) IS true OR reason NOT IN ('schedule', 'import')
            OR reason = 'import'
                AND NOT EXISTS (SELECT FROM domain_activity WHERE domain = {domain})
        )
        FROM domains JOIN fetches ON fetches.id = complete_fetch_id WHERE domains.domain = {domain}
    """
    if run_sql(connection, query).scalar():
        take_step(connection, {"task": _TASK, "domain": domain}, _record_queued)


def record_activity(connection: Connection, domain: str, news_from: date | None = None) -> None:
    """Store a domain's daily counts and volume changes as of its last complete, trusted check.

    `news_from` is the first day that no earlier check has covered; if None, nobody is notified.
    """
    row = _read_last_check(connection, domain)
    if row is not None:
        _count_and_store(connection, domain, row, news_from)
    query = t"UPDATE domain_activity SET rules = {COUNTING_RULES:literal} WHERE domain = {domain}"
    run_sql(connection, query)


def _read_last_check(connection: Connection, domain: str) -> Row[Any] | None:
    """Return a domain's last complete, trusted check, with its gaps and its previous count."""
    query = t"""
        SELECT checks.id, checks.checked_at, checks.finished_at, stays_short, gap_before, gap_after,
            (
                SELECT min(day) FROM events
                WHERE domain = {domain} AND kind = {Kind.TRACKING_BEGAN} AND advertiser_id IS NULL
            ) AS tracked_from,
            (counted.rules < {COUNTING_RULES:literal}) IS true AS has_earlier_rules,
            {ALL_RUNNING_READ_AT_SQL} AS all_running_read_at,
            stays_short AND may_be_cut_since IS NOT NULL AS may_be_cut,
            -- Whether a full check has ended since the previous count.
            (walked_in > counted.fetch_id) IS true AS follows_full_check,
            -- The whole, full check before the latest one.
            (
                SELECT coalesce(max(id), 0) FROM fetches
                WHERE domain = {domain} AND id < walked_in AND kind = 'full' AND state = 'done'
                    AND NOT (broke_off OR has_recent_gap OR is_doubted)
            ) AS previous_whole_id
        FROM complete_checks checks JOIN domains USING (domain)
        LEFT JOIN domain_activity counted USING (domain)
        WHERE domain = {domain} AND NOT is_doubted ORDER BY checks.id DESC LIMIT 1
    """
    return run_sql(connection, query).one_or_none()


def _count_and_store(
    connection: Connection, domain: str, last_check: Row[Any], news_from: date | None
) -> None:
    today = archive_day(last_check.checked_at)
    tracked_from = last_check.tracked_from or today
    previous = read_activity(connection, [domain]).get(domain)
    judged_on = previous.known_until if previous else None  # No count in a gap looks for changes.
    days_since_judged = max((today - judged_on).days, 0) if judged_on else 0
    counts = count_by_day(connection, domain, today, days_since_judged)
    gaps = Gaps(last_check.stays_short, last_check.gap_before, last_check.gap_after)
    completeness = _completeness(gaps, last_check.all_running_read_at)
    store_activity(
        connection,
        domain,
        counts,
        check_id=last_check.id,
        checked_on=today,
        tracked_from=tracked_from,
        completeness=completeness,
    )
    if gaps.gap_after:
        return  # The missing running ads could turn a steady shop into a launch or a cutback.

    complete_from, ended_on = completeness.first_day, archive_day(last_check.finished_at)
    if judged_on is None and ended_on > today:
        # While the check was delayed, the archive has dropped the oldest ads of its year.
        complete_from = max(complete_from, ended_on - timedelta(days=HORIZON))
    earlier = previous.completeness if previous else completeness
    is_whole = not gaps.exist and (last_check.follows_full_check or earlier.is_lower_bound)
    check = CountedCheck(
        domain=domain,
        id=last_check.id,
        day=today,
        tracked_from=tracked_from,
        counted_before=judged_on,
        news_from=news_from,
        has_earlier_rules=last_check.has_earlier_rules,
        complete_from=complete_from,
        shows_all_falls=last_check.may_be_cut,
        fills_past=completeness.first_day < earlier.first_day,
        reviews_from_id=last_check.previous_whole_id if is_whole else None,
    )
    write_volume_changes(connection, check, counts)


def _completeness(gaps: Gaps, all_running_read_at: datetime | None) -> Completeness:
    """Return the days that a domain's gaps leave complete, which decides its `known_until`."""
    first_day, last_day = date.min, date.max
    # The ads that a delayed first check lacks have probably moved to the top. Its chart stays, with
    # every day marked as a minimum, unless the next check finds that the listing is short.
    is_only_delayed = gaps.gap_after and not (all_running_read_at or gaps.stays_short)
    if gaps.gap_before and not is_only_delayed:
        # An ad counts as running for some days after it was last shown.
        first_day = archive_day(gaps.gap_before) + timedelta(days=LAG_DAYS + 1)
    if gaps.gap_after:
        last_day = archive_day(all_running_read_at) if all_running_read_at else date.min
    return Completeness(gaps.exist, first_day, last_day)


def _record_queued(connection: Connection, queued: QueuedDays) -> date:
    """Process a queue entry. Returning its first day tells `process_day_queue` that it is done."""
    record_activity(connection, queued.domain, queued.news_from)
    return queued.first_day
