"""Repair stored timestamps after the database's clock was set back, so that work does not stall.

Workers call this during their periodic maintenance. A domain's time of its last complete check is
left alone, because `watches.due` schedules such a domain again.
"""

from datetime import timedelta

import structlog
from sqlalchemy import Connection, Engine

from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.facts import upsert_fact_sql
from ppcfetch.infrastructure.database.sql import run_sql

_TOLERANCE = timedelta(minutes=5)


def correct_future_times(engine: Engine) -> bool:
    """Repair timestamps if the clock was set back since the last call; return whether it was.

    Raises: DatabaseUnavailable.
    """
    with translate_db_errors(), engine.begin() as connection:
        # How far the latest recorded time is ahead of the clock. The newest job covers periods in
        # which only the site was running, so that no worker recorded the time.
        clock_jump_query = t"""
            SELECT greatest(
                (SELECT CAST(value AS timestamptz) FROM facts WHERE name = 'clock'),
                (SELECT created_at FROM jobs ORDER BY id DESC LIMIT 1)
            ) - clock_timestamp()
        """
        jump: timedelta | None = run_sql(connection, clock_jump_query).scalar()
        run_sql(connection, upsert_fact_sql(t"'clock'", t"CAST(now() AS text)"))
        if jump is None or jump <= _TOLERANCE:
            return False
        _correct_times(connection, jump)
    structlog.get_logger().warning("clock.set_back", seconds=round(jump.total_seconds()))
    return True


def _correct_times(connection: Connection, jump: timedelta) -> None:
    """Cap the times of past events at now, and move deadlines back by the size of the jump."""
    # Some caps use CASE instead of `least`, which would turn a null into the current time.
    corrections = (
        t"""
        UPDATE jobs SET created_at = least(created_at, now()),
            beat_at = CASE WHEN beat_at > now() THEN now() ELSE beat_at END,
            due_at = CASE WHEN due_at > now() THEN greatest(due_at - {jump}, now()) ELSE due_at END
        WHERE id = ANY(ARRAY(
            SELECT id FROM jobs WHERE state IN ('queued', 'running') OR created_at > now()
            ORDER BY id FOR UPDATE
        ))
        """,
        t"""
        UPDATE fetches SET asked_at = least(asked_at, now()),
            started_at = CASE WHEN started_at > now() THEN now() ELSE started_at END,
            as_of = CASE WHEN as_of > now() THEN now() ELSE as_of END,
            finished_at = CASE WHEN finished_at > now() THEN now() ELSE finished_at END
        WHERE greatest(asked_at, finished_at) > now()
        """,
        # Shorten the cooldown after a block by the archive, unless it is already over.
        t"""
        UPDATE blocks SET rest_until = greatest(rest_until - {jump}, least(rest_until, now())),
            tried_at = CASE WHEN tried_at > now() THEN now() ELSE tried_at END,
            lifted_at = CASE WHEN lifted_at > now() THEN now() ELSE lifted_at END
        """,
        t"""
        UPDATE quota SET refused_until = refused_until - {jump}, searched_at = searched_at - {jump}
        """,
        t"""
        UPDATE preview_backlog SET due_at = greatest(due_at - {jump}, now()) WHERE due_at > now()
        """,
        t"""
        UPDATE ad_content SET transcribe_at = greatest(transcribe_at - {jump}, now())
        WHERE to_transcribe AND transcribe_at > now()
        """,
        t"UPDATE suggestion_requests SET asked_at = now() WHERE asked_at > now()",
        t"UPDATE domains SET continued_at = now() WHERE continued_at > now()",
        t"UPDATE domains SET gap_after = now() WHERE gap_after > now()",
        t"UPDATE domains SET may_be_cut_since = now() WHERE may_be_cut_since > now()",
        t"UPDATE domains SET partly_read_at = now() WHERE partly_read_at > now()",
        t"DELETE FROM standstills WHERE ended_at > now()",
        t"UPDATE suggestions SET read_at = now() WHERE read_at > now()",
        t"UPDATE brand_alerts SET planned_at = NULL WHERE planned_at > now()",
        t"UPDATE pauses SET ends_at = ends_at - {jump}",
        t"UPDATE alarms SET since = now() WHERE since > now()",
        t"""
        UPDATE workers SET expires_at = expires_at - {jump} WHERE expires_at > now() + {jump} / 2
        """,
        t"UPDATE worker_runs SET started_at = started_at - {jump}, died_at = died_at - {jump}",
        # The requesters' turns under the rate limit.
        t"DELETE FROM facts WHERE name = 'permits'",
    )
    for correction in corrections:
        run_sql(connection, correction)
