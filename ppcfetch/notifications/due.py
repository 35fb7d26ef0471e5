"""Queue a job for each subscription whose notification is due. Workers call this periodically.

The job is inserted in the same transaction that advances the subscription's due time, `next_at`.
While a job is being retried, its subscription gets no second job; news that arrives meanwhile goes
into the next notification.
"""

from collections.abc import Sequence
from datetime import timedelta
from typing import Any

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.restored import is_closed_after_restore
from ppcfetch.notifications.due_facts import read_candidates, read_due_facts
from ppcfetch.notifications.due_rule import Candidate, DueAction, decide, is_quiet
from ppcfetch.notifications.frequency import BATCHING_DELAY, Frequency, next_time
from ppcfetch.pool import Pool
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.postgres.kinds import enqueue_jobs, promote
from ppcfetch.watches.lateness.late_reasons import record_late_reasons
from ppcfetch.watches.lateness.lateness import record_late_watches
from ppcfetch.watches.lateness.stoppages import why_checks_stopped

MESSAGE = "message"
"""The kind of job that sends a notification."""
MAX_PER_ROUND = 200

# Subscriptions with times too far in the future, which means that the clock was set back. 169 and
# 25 hours are a week and a day, plus the extra hour when daylight saving ends.
_LOCK_AHEAD_OF_CLOCK = text("""
SELECT subscriptions.id, rhythm, weekday, hour, time_zone, now, is_planned_too_late
FROM subscriptions JOIN users ON users.id = user_id, clock_timestamp() AS now, LATERAL (
    SELECT next_at > now + CASE rhythm
        WHEN 'weekly' THEN interval '169 hours' WHEN 'daily' THEN interval '25 hours'
        ELSE 2 * CAST(:pause AS interval)
    END AS is_planned_too_late
) planned
WHERE is_planned_too_late OR told_until > now
FOR UPDATE OF subscriptions SKIP LOCKED
""")
# Moves a future `told_until` back to now. A subscription's domains count as new while `chosen_at`,
# when the user chose them, is not before `told_until`. The CASE preserves that: a future
# `chosen_at` becomes just after now if the domains were new, and NULL otherwise.
_CORRECT_TIMES = text("""
UPDATE subscriptions SET told_until = least(told_until, clock_timestamp()),
    chosen_at = CASE WHEN chosen_at <= clock_timestamp() THEN chosen_at
        WHEN chosen_at >= told_until THEN clock_timestamp() + interval '1 second' END
WHERE told_until > clock_timestamp()
""")

# Candidates are read without a lock. A row that has changed since (`xmin`) waits for the next call.
_LOCK_UNCHANGED = text("""
SELECT subscriptions.id, user_id, rhythm, weekday, hour, time_zone, clock_timestamp() AS now
FROM subscriptions JOIN users ON users.id = user_id
WHERE subscriptions.id || '/' || subscriptions.xmin = ANY(:versions)
ORDER BY next_at, subscriptions.id LIMIT :count
FOR UPDATE OF subscriptions SKIP LOCKED
""")
_SKIP_QUIET_DAYS = text("""
UPDATE subscriptions SET told_until = now(), told_position = greatest(told_position, :position)
WHERE id IN (
    SELECT id FROM subscriptions WHERE id || '/' || xmin = ANY(:versions)
    LIMIT :count FOR UPDATE SKIP LOCKED
)
""")
_SET_NEXT_TIME = text("UPDATE subscriptions SET next_at = :next WHERE id = :id")
_BEGIN_WAITING = text("UPDATE subscriptions SET waiting_since = :now WHERE id = :id")

# Notification jobs stuck in the bulk pool, which is paused or has no workers. They move to the
# interactive pool, or the notification about that very outage would be stuck too.
_SELECT_STRANDED_JOBS = text("""
SELECT id, requester FROM jobs
WHERE kind = 'message' AND state = 'queued' AND pool = 'bulk' AND due_at <= clock_timestamp()
    AND NOT EXISTS (SELECT FROM pauses WHERE pool = 'interactive')
    AND (EXISTS (SELECT FROM pauses WHERE pool = 'bulk') OR (
        SELECT bool_and(consumer LIKE 'interactive.%') FROM workers
        WHERE expires_at > now() AND consumer ~ '^(bulk|interactive)[.]'
    ))
ORDER BY id
""")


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
        _correct_times(connection)
        if is_closed_after_restore(connection):
            return 0
        queued_count = _queue_due_jobs(connection)
    with translate_db_errors(), engine.begin() as connection:
        for job in connection.execute(_SELECT_STRANDED_JOBS).all():
            promote(connection, job.id, job.requester)
    return queued_count


def _queue_due_jobs(connection: Connection) -> int:
    """Queue each due notification, or let it wait for checks. Return the number of jobs."""
    # Decide without locks whether each subscription is sent, starts to wait or is left alone.
    candidates = read_candidates(connection)
    facts = read_due_facts(connection, [sub.id for sub in candidates])
    # Skip subscriptions deleted since the previous query.
    candidates = [sub for sub in candidates if sub.id in facts]
    is_any_at_once = any(sub.frequency == Frequency.AT_ONCE for sub in candidates)
    checks_stopped = is_any_at_once and bool(why_checks_stopped(connection))
    actions = {sub.id: decide(sub, facts[sub.id], has_stopped=checks_stopped) for sub in candidates}
    # Apply the decisions, but only to subscriptions that nobody has changed meanwhile.
    to_update = [sub for sub in candidates if actions[sub.id] is not DueAction.NOTHING]
    locked = _lock_unchanged(connection, to_update)
    _skip_quiet_days(connection, [sub for sub in candidates if is_quiet(sub, facts[sub.id])])
    for row in locked:
        if actions[row.id] is DueAction.BEGIN_WAITING:
            connection.execute(_BEGIN_WAITING, {"id": row.id, "now": row.now})
        else:
            _schedule_next(connection, row)
            queue_notification(connection, row.id, row.user_id)
    return sum(actions[row.id] is DueAction.SEND for row in locked)


def _correct_times(connection: Connection) -> None:
    """Repair subscription times after the system clock was set back."""
    ahead_of_clock = connection.execute(_LOCK_AHEAD_OF_CLOCK, {"pause": BATCHING_DELAY}).all()
    if ahead_of_clock:
        connection.execute(_CORRECT_TIMES)
    for row in ahead_of_clock:
        if row.is_planned_too_late:
            _schedule_next(connection, row)


def _lock_unchanged(connection: Connection, candidates: Sequence[Candidate]) -> Sequence[Row[Any]]:
    parameters = {"versions": [sub.version for sub in candidates], "count": MAX_PER_ROUND}
    return connection.execute(_LOCK_UNCHANGED, parameters).all() if candidates else ()


def _skip_quiet_days(connection: Connection, quiet: Sequence[Candidate]) -> None:
    """Mark subscriptions without news as reported up to now.

    Otherwise, a domain added after months without news would bring the news of all those months.
    """
    if quiet:
        parameters = {"versions": [sub.version for sub in quiet], "count": MAX_PER_ROUND}
        # `last_position` numbers the site's newest event, so it is the same for all candidates.
        connection.execute(_SKIP_QUIET_DAYS, {**parameters, "position": quiet[0].last_position})


def _schedule_next(connection: Connection, row: Row[Any]) -> None:
    next_at = next_time(
        Frequency(row.rhythm), row.now, weekday=row.weekday, hour=row.hour, time_zone=row.time_zone
    )
    connection.execute(_SET_NEXT_TIME, {"id": row.id, "next": next_at})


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
