"""Repair stored timestamps after the database's clock was set back, so that work does not stall.

Workers call this during their periodic maintenance. A domain's time of its last complete check is
left alone, because `watches.due` schedules such a domain again.
"""

from datetime import timedelta

import structlog
from sqlalchemy import Engine, text

from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.facts import upsert_fact_sql

_TOLERANCE = timedelta(minutes=5)

# How far the latest recorded time is ahead of the clock. The newest job covers periods in which
# only the site was running, so that no worker recorded the time.
_SELECT_CLOCK_JUMP = text("""
SELECT greatest(
    (SELECT CAST(value AS timestamptz) FROM facts WHERE name = 'clock'),
    (SELECT created_at FROM jobs ORDER BY id DESC LIMIT 1)
) - clock_timestamp()
""")

_RECORD_CURRENT_TIME = text(upsert_fact_sql("'clock'", "CAST(now() AS text)"))

# Times of past events are capped at now, and deadlines move back by the size of the jump, `:jump`.
# Some caps use CASE instead of `least`, which would turn a null into the current time.
_CORRECTIONS = (
    """
    UPDATE jobs SET created_at = least(created_at, now()),
        beat_at = CASE WHEN beat_at > now() THEN now() ELSE beat_at END,
        due_at = CASE WHEN due_at > now() THEN greatest(due_at - :jump, now()) ELSE due_at END
    WHERE id = ANY(ARRAY(
        SELECT id FROM jobs WHERE state IN ('queued', 'running') OR created_at > now()
        ORDER BY id FOR UPDATE
    ))
    """,
    """
    UPDATE fetches SET asked_at = least(asked_at, now()),
        started_at = CASE WHEN started_at > now() THEN now() ELSE started_at END,
        as_of = CASE WHEN as_of > now() THEN now() ELSE as_of END,
        finished_at = CASE WHEN finished_at > now() THEN now() ELSE finished_at END
    WHERE greatest(asked_at, finished_at) > now()
    """,
    # Shorten the cooldown after a block by the archive, unless it is already over.
    """
    UPDATE blocks SET rest_until = greatest(rest_until - :jump, least(rest_until, now())),
        tried_at = CASE WHEN tried_at > now() THEN now() ELSE tried_at END,
        lifted_at = CASE WHEN lifted_at > now() THEN now() ELSE lifted_at END
    """,
    "UPDATE quota SET refused_until = refused_until - :jump, searched_at = searched_at - :jump",
    "UPDATE preview_backlog SET due_at = greatest(due_at - :jump, now()) WHERE due_at > now()",
    """
    UPDATE ad_content SET transcribe_at = greatest(transcribe_at - :jump, now())
    WHERE to_transcribe AND transcribe_at > now()
    """,
    "UPDATE suggestion_requests SET asked_at = now() WHERE asked_at > now()",
    "UPDATE domains SET continued_at = now() WHERE continued_at > now()",
    "UPDATE domains SET gap_after = now() WHERE gap_after > now()",
    "UPDATE domains SET may_be_cut_since = now() WHERE may_be_cut_since > now()",
    "UPDATE domains SET partly_read_at = now() WHERE partly_read_at > now()",
    "DELETE FROM standstills WHERE ended_at > now()",
    "UPDATE suggestions SET read_at = now() WHERE read_at > now()",
    "UPDATE brand_alerts SET planned_at = NULL WHERE planned_at > now()",
    "UPDATE pauses SET ends_at = ends_at - :jump",
    "UPDATE alarms SET since = now() WHERE since > now()",
    "UPDATE workers SET expires_at = expires_at - :jump WHERE expires_at > now() + :jump / 2",
    "UPDATE worker_runs SET started_at = started_at - :jump, died_at = died_at - :jump",
    "DELETE FROM facts WHERE name = 'permits'",  # The requesters' turns under the rate limit.
)


def correct_future_times(engine: Engine) -> bool:
    """Repair timestamps if the clock was set back since the last call; return whether it was.

    Raises: DatabaseUnavailable.
    """
    with translate_db_errors(), engine.begin() as connection:
        jump: timedelta | None = connection.scalar(_SELECT_CLOCK_JUMP)
        connection.execute(_RECORD_CURRENT_TIME)
        if jump is None or jump <= _TOLERANCE:
            return False
        for correction in _CORRECTIONS:
            connection.execute(text(correction), {"jump": jump})
    structlog.get_logger().warning("clock.set_back", seconds=round(jump.total_seconds()))
    return True
