"""Queue a job for each subscription whose notification is due. Workers call this periodically.

For example, a user wants an e-mail every Monday at 8:00. Soon after that time, `queue_due` inserts
the job that sends it, and moves the subscription's due time, `next_at`, to the next Monday. Both
happen in one transaction. While a job is being retried, its subscription gets no second job; news
that arrives meanwhile goes into the next notification.

In `subscriptions`, `rhythm` is the chosen frequency. `told_position` is the serial number of the
last event reported, and `told_until` is the time up to which news has been reported.
"""

from collections.abc import Sequence
from datetime import timedelta
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.restored import is_closed_after_restore
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.notifications.due_facts import read_candidates, read_due_facts
from ppcfetch.notifications.due_rule import Candidate, DueAction, decide, is_quiet
from ppcfetch.notifications.frequency import BATCHING_DELAY, Frequency, next_time
from ppcfetch.notifications.paused_alerts import record_alerts_relied_on
from ppcfetch.pool import Pool
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.postgres.kinds import enqueue_jobs, promote
from ppcfetch.watches.lateness.late_reasons import record_late_reasons
from ppcfetch.watches.lateness.notices import record_late_watches
from ppcfetch.watches.lateness.stoppages import why_checks_stopped

MESSAGE = "message"
MAX_PER_ROUND = 200


def queue_due(engine: Engine, every: timedelta | None = None) -> int:
    """Queue a job for each due subscription, and return the number of jobs.

    The queue's next sweep releases the jobs to workers. `every` is the interval at which watched
    domains should be checked; late checks are recorded first, so that notifications can name them.
    Nothing is queued while the site is closed after a restore.

    Raises: DatabaseUnavailable.
    """
    with translate_db_errors(), engine.begin() as connection:
        record_late_watches(connection, every)
    with translate_db_errors(), engine.begin() as connection:
        record_late_reasons(connection)
        _repair_future_times(connection)
        record_alerts_relied_on(connection)
        if is_closed_after_restore(connection):
            return 0
        queued_count = _queue_due_jobs(connection)
    with translate_db_errors(), engine.begin() as connection:
        _promote_stranded_jobs(connection)
    return queued_count


def _queue_due_jobs(connection: Connection) -> int:
    """Queue each due notification, or let it wait for checks. Return the number of jobs."""
    # Decide without locks whether each subscription is sent, starts to wait or is left alone.
    candidates = read_candidates(connection)
    facts = read_due_facts(connection, [candidate.id for candidate in candidates])
    # Skip subscriptions deleted since the previous query.
    candidates = [candidate for candidate in candidates if candidate.id in facts]
    is_any_at_once = any(candidate.frequency == Frequency.AT_ONCE for candidate in candidates)
    checks_stopped = is_any_at_once and bool(why_checks_stopped(connection))
    actions = {}
    to_send_or_delay = []  # A digest is delayed a little if checks of its domains are running.
    idle = []  # These have had no news for a day; `is_quiet` says why that matters.
    for candidate in candidates:
        action = decide(candidate, facts[candidate.id], has_stopped=checks_stopped)
        actions[candidate.id] = action
        if action is not DueAction.NOTHING:
            to_send_or_delay.append(candidate)
        if is_quiet(candidate, facts[candidate.id]):
            idle.append(candidate)

    # Apply the decisions, but only to subscriptions that nobody has changed meanwhile.
    locked = _lock_unchanged(connection, to_send_or_delay)
    _mark_idle_as_reported(connection, idle)
    queued_count = 0
    for row in locked:
        if actions[row.id] is DueAction.BEGIN_WAITING:
            begin_wait = t"UPDATE subscriptions SET waiting_since = {row.now} WHERE id = {row.id}"
            run_sql(connection, begin_wait)
        else:
            _schedule_next(connection, row)
            queue_notification(connection, row.id, row.user_id)
            queued_count += 1
    return queued_count


def _lock_unchanged(connection: Connection, candidates: Sequence[Candidate]) -> Sequence[Row[Any]]:
    """Lock the subscriptions that are unchanged since they were read. Others wait for next time."""
    if not candidates:
        return ()
    versions = [candidate.version for candidate in candidates]
    unchanged = t"""
        SELECT subscriptions.id, user_id, rhythm, weekday, hour, time_zone, clock_timestamp() AS now
        FROM subscriptions JOIN users ON users.id = user_id
        -- A version is the row's ID with its `xmin`, which PostgreSQL changes on every update.
        WHERE subscriptions.id || '/' || subscriptions.xmin = ANY({versions})
        ORDER BY next_at, subscriptions.id
        LIMIT {MAX_PER_ROUND}
        FOR UPDATE OF subscriptions SKIP LOCKED
    """
    return run_sql(connection, unchanged).all()


def _mark_idle_as_reported(connection: Connection, idle: Sequence[Candidate]) -> None:
    """Mark subscriptions without news as reported up to now, unless they have changed."""
    if not idle:
        return
    versions = [candidate.version for candidate in idle]
    newest_event = idle[0].last_position  # It is the same for all candidates.
    mark_reported = t"""
        UPDATE subscriptions
        SET told_until = now(), told_position = greatest(told_position, {newest_event})
        WHERE id IN (
            SELECT id FROM subscriptions
            WHERE id || '/' || xmin = ANY({versions})
            LIMIT {MAX_PER_ROUND}
            FOR UPDATE SKIP LOCKED
        )
    """
    run_sql(connection, mark_reported)


def _schedule_next(connection: Connection, row: Row[Any]) -> None:
    next_at = next_time(
        Frequency(row.rhythm), row.now, weekday=row.weekday, hour=row.hour, time_zone=row.time_zone
    )
    run_sql(connection, t"UPDATE subscriptions SET next_at = {next_at} WHERE id = {row.id}")


def _repair_future_times(connection: Connection) -> None:
    """Repair the times that lie too far in the future because the system clock was set back."""
    ahead_of_clock = t"""
        SELECT subscriptions.id, rhythm, weekday, hour, time_zone, clock.now, is_planned_too_late
        FROM subscriptions
        JOIN users ON users.id = user_id,
        clock_timestamp() AS clock (now),
        LATERAL (
            -- The next notification is more than one interval away. A week or a day has an extra
            -- hour when daylight saving ends.
            SELECT next_at > clock.now + CASE rhythm
                WHEN 'weekly' THEN interval '169 hours'
                WHEN 'daily' THEN interval '25 hours'
                ELSE 2 * CAST({BATCHING_DELAY} AS interval)
            END AS is_planned_too_late
        ) planned
        WHERE is_planned_too_late OR told_until > clock.now
        FOR UPDATE OF subscriptions SKIP LOCKED
    """
    rows = run_sql(connection, ahead_of_clock).all()
    if not rows:
        return
    move_back_to_now = t"""
        UPDATE subscriptions
        SET told_until = least(told_until, clock_timestamp()),
            -- `chosen_at` is when the user chose the subscription's list. Its domains count as new
            -- until `told_until` has passed that time, and the repair must not change that.
            chosen_at = CASE
                -- The time is in the past, and needs no repair.
                WHEN chosen_at <= clock_timestamp() THEN chosen_at
                -- The domains are still new, so stay just ahead of `told_until`.
                WHEN chosen_at >= told_until THEN clock_timestamp() + interval '1 second'
                ELSE NULL
            END
        WHERE told_until > clock_timestamp()
    """
    run_sql(connection, move_back_to_now)
    for row in rows:
        if row.is_planned_too_late:
            _schedule_next(connection, row)


def _promote_stranded_jobs(connection: Connection) -> None:
    """Move notification jobs to the interactive pool if the bulk pool cannot run them.

    Otherwise, the notification about that very outage would be stuck too.
    """
    stranded_jobs = t"""
        SELECT id, requester FROM jobs
        WHERE kind = 'message' AND state = 'queued' AND pool = 'bulk'
            AND due_at <= clock_timestamp()
            AND NOT EXISTS (SELECT FROM pauses WHERE pool = 'interactive')
            AND (
                EXISTS (SELECT FROM pauses WHERE pool = 'bulk')
                OR (
                    -- All live workers are interactive. With none at all, this is null: nobody
                    -- could run the job in either pool.
                    SELECT bool_and(consumer LIKE 'interactive.%') FROM workers
                    WHERE expires_at > now() AND consumer ~ '^(bulk|interactive)[.]'
                )
            )
        ORDER BY id
    """
    for job in run_sql(connection, stranded_jobs).all():
        promote(connection, job.id, job.requester)


def queue_notification(
    connection: Connection, subscription: int, user: int, *, is_test: bool = False
) -> int:
    """Queue a notification job and return its ID. A test has priority, as its user is waiting."""
    job = NewJob(
        MESSAGE,
        {"subscription": subscription, "test": is_test},
        subject=f"message {subscription}",
        requester=f"{MESSAGE}:{user}",
        pool=Pool.INTERACTIVE if is_test else Pool.BULK,
    )
    return enqueue_jobs(connection, [job])[0]
