"""Queue the messages that are due: `due_facts` reads how things stand, and `due_rule` decides.

A subscription that is due gets a job in the same transaction that moves its next time on. While
that job is tried again, no other is queued: what is new in the meantime follows afterwards.
"""

from collections.abc import Sequence
from datetime import timedelta
from typing import Any

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.pool import Pool
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.postgres.kinds import promote, put
from ppcfetch.reporting.messages.due_facts import read_candidates, read_news
from ppcfetch.reporting.messages.due_rule import Candidate, Step, decide, is_quiet
from ppcfetch.reporting.messages.rhythm import PAUSE, Rhythm, next_time
from ppcfetch.tracking.lateness.late_reasons import note_reasons
from ppcfetch.tracking.lateness.lateness import note_late_watches
from ppcfetch.tracking.lateness.stoppages import why_checks_stopped

MESSAGE = "message"
"""The kind of job that sends a message."""
MAX_PER_ROUND = 200

# A day or a week has an hour more when summer time ends.
_AHEAD_OF_CLOCK = text("""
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
_CORRECT_TIMES = text("""
UPDATE subscriptions SET told_until = least(told_until, clock_timestamp()),
    chosen_at = CASE WHEN chosen_at <= clock_timestamp() THEN chosen_at
        WHEN chosen_at >= told_until THEN clock_timestamp() + interval '1 second' END
WHERE told_until > clock_timestamp()
""")

# Candidates are read without a lock. One that has changed since then is left to the next round.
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
_MOVE_ON = text("UPDATE subscriptions SET next_at = :next WHERE id = :id")
_WAIT = text("UPDATE subscriptions SET waiting_since = :now WHERE id = :id")

# The notice that the bulk pool stands still must not wait in that pool, nor behind a message there.
_STRANDED = text("""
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
    """Queue a job for each subscription that is due; return how many. The next sweep admits them.

    Times that lie too far ahead, because the clock was set back, are corrected first. `every` is
    the rhythm of watches, by which they are late.

    Raises: DatabaseUnavailable.
    """
    with translated(), engine.begin() as connection:
        note_late_watches(connection, every)
    with translated(), engine.begin() as connection:
        note_reasons(connection)
        _correct_times(connection)
        candidates = read_candidates(connection)
        news = read_news(connection, [one.id for one in candidates])
        candidates = [one for one in candidates if one.id in news]  # Others were just deleted.
        is_any_at_once = any(one.rhythm == Rhythm.AT_ONCE for one in candidates)
        has_stopped = is_any_at_once and bool(why_checks_stopped(connection))
        steps = {one.id: decide(one, news[one.id], has_stopped=has_stopped) for one in candidates}
        locked = _lock(connection, [one for one in candidates if steps[one.id] is not Step.NOTHING])
        _skip_quiet_days(connection, [one for one in candidates if is_quiet(one, news[one.id])])
        for row in locked:
            if steps[row.id] is Step.BEGIN_WAITING:
                connection.execute(_WAIT, {"id": row.id, "now": row.now})
            else:
                _plan_next(connection, row)
                put_message(connection, row.id, row.user_id)
    with translated(), engine.begin() as connection:
        for job in connection.execute(_STRANDED).all():
            promote(connection, job.id, job.requester)
    return sum(steps[row.id] is Step.SEND for row in locked)


def _correct_times(connection: Connection) -> None:
    if ahead := connection.execute(_AHEAD_OF_CLOCK, {"pause": PAUSE}).all():
        connection.execute(_CORRECT_TIMES)
    for row in ahead:
        if row.is_planned_too_late:
            _plan_next(connection, row)


def _lock(connection: Connection, candidates: Sequence[Candidate]) -> Sequence[Row[Any]]:
    values = {"versions": [one.version for one in candidates], "count": MAX_PER_ROUND}
    return connection.execute(_LOCK_UNCHANGED, values).all() if candidates else ()


def _skip_quiet_days(connection: Connection, quiet: Sequence[Candidate]) -> None:
    if quiet:
        values = {"versions": [one.version for one in quiet], "count": MAX_PER_ROUND}
        connection.execute(_SKIP_QUIET_DAYS, {**values, "position": quiet[0].last_position})


def _plan_next(connection: Connection, row: Row[Any]) -> None:
    following = next_time(
        Rhythm(row.rhythm), row.now, weekday=row.weekday, hour=row.hour, time_zone=row.time_zone
    )
    connection.execute(_MOVE_ON, {"id": row.id, "next": following})


def put_message(
    connection: Connection, subscription: int, user: int, *, is_test: bool = False
) -> int:
    """Queue one message; return its job. A test is sent before what nobody waits for."""
    job = NewJob(
        MESSAGE,
        {"subscription": subscription, "test": is_test},
        subject=f"message {subscription}",
        requester=f"{MESSAGE}:{user}",
        pool=Pool.INTERACTIVE if is_test else Pool.BULK,
    )
    return put(connection, [job])[0]
