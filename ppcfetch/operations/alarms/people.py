"""Detect problems that keep users waiting: failing e-mail and overdue scheduled checks.

`alarms.build_alarm_causes` registers these detectors. Each returns the current problem, or None.
"""

from datetime import timedelta

from sqlalchemy import Engine

from ppcfetch.accounts.account_mail import MAIL_ALARM_DELAY, read_mail_failure
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.operations.alarms.problem import AlarmProblem
from ppcfetch.pool import Pool
from ppcfetch.queue.postgres.pauses import PostgresPauses
from ppcfetch.watches.lateness.lateness import count_stopped

_CATCH_UP_TIME = timedelta(hours=3)
"""How long scheduled checks may take to catch up after a pause, before the alarm is raised."""

_MAIL_TEST_ADVICE = "ppcfetch mail test tries the settings"


def failing_mail(engine: Engine) -> AlarmProblem | None:
    """Report that invitations, password links or notifications cannot be sent."""
    if error := read_mail_failure(engine):
        return AlarmProblem(
            f"people wait for invitations or password links: {error}; {_MAIL_TEST_ADVICE}"
        )
    with translate_db_errors(), engine.connect() as connection:
        notification_error_query = t"""
            SELECT left(jobs.error, 300) FROM subscriptions
            JOIN jobs ON kind = 'message' AND subject = 'message ' || subscriptions.id
                AND kind <> 'walk'  -- This redundant test matches a partial index.
            WHERE mail_failing_since < now() - CAST({MAIL_ALARM_DELAY} AS interval)
                AND state IN ('queued', 'running') AND jobs.error IS NOT NULL
            LIMIT 1
        """
        error = run_sql(connection, notification_error_query).scalar()
    if not error:
        return None
    return AlarmProblem(f"people wait for notifications: {error}; {_MAIL_TEST_ADVICE}")


def stopped_watches(engine: Engine, every: timedelta | None) -> AlarmProblem | None:
    """Report watched domains whose ads have not been checked for two intervals (`every`).

    A recent pause of the bulk pool excuses the delay, unless the pool is paused indefinitely or the
    alarm is already active.
    """
    with translate_db_errors(), engine.connect() as connection:
        domains, oldest = count_stopped(connection, every, is_for_alarm=True)
        if not domains:
            return None
        active_alarm_query = t"""
            SELECT EXISTS (
                SELECT FROM alarms
                WHERE name = 'watches_stopped' AND began_at IS NOT NULL AND ended_at IS NULL
            )
        """
        is_alarm_active = run_sql(connection, active_alarm_query).scalar()
    pauses = PostgresPauses(engine)
    pause = pauses.pause_of(Pool.BULK)
    is_indefinite = pause is not None and pause.ends_at is None
    may_be_excused = not is_alarm_active and not is_indefinite
    if may_be_excused and pauses.was_paused(Pool.BULK, _CATCH_UP_TIME):
        return None
    return AlarmProblem(
        f"watched domains without a check for two intervals: {domains:,}, longest {oldest}; their"
        f" watchers are told why, and ppcfetch explain {oldest} shows its last check"
    )
