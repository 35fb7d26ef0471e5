"""Causes of alarms about people who wait for mail, or for checks of what they watch."""

from datetime import timedelta

from sqlalchemy import Engine, text

from ppcfetch.accounts.account_mail import ALARM_AFTER, lasting_failure
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.operations.alarms.problem import Problem
from ppcfetch.pool import Pool
from ppcfetch.queue.postgres.pauses import PostgresPauses
from ppcfetch.tracking.lateness.lateness import count_stopped

_CATCHING_UP = timedelta(hours=3)
"""How long watched domains have for their checks after a pause, before they raise an alarm."""

_WAITING_NOTIFICATION = text("""
SELECT left(jobs.error, 300) FROM subscriptions
JOIN jobs ON kind = 'message' AND subject = 'message ' || subscriptions.id AND kind <> 'walk'
WHERE mail_failing_since < now() - CAST(:age AS interval)
    AND state IN ('queued', 'running') AND jobs.error IS NOT NULL
LIMIT 1
""")
_TRY_MAIL = "ppcfetch mail test tries the settings"

_HAVE_WATCHES_STOPPED = text("""
SELECT EXISTS (
    SELECT FROM alarms WHERE name = 'watches_stopped' AND began_at IS NOT NULL AND ended_at IS NULL
)
""")


def failing_mail(engine: Engine) -> Problem | None:
    """Report that invitations, password links or notifications cannot be sent."""
    if error := lasting_failure(engine):
        return Problem(f"people wait for invitations or password links: {error}; {_TRY_MAIL}")
    with translated(), engine.connect() as connection:
        error = connection.scalar(_WAITING_NOTIFICATION, {"age": ALARM_AFTER})
    return Problem(f"people wait for notifications: {error}; {_TRY_MAIL}") if error else None


def stopped_watches(engine: Engine, every: timedelta | None) -> Problem | None:
    """Report watched domains without checks, unless a recent pause explains the delay."""
    with translated(), engine.connect() as connection:
        domains, oldest = count_stopped(connection, every, is_for_alarm=True)
        if not domains:
            return None
        is_on = connection.scalar(_HAVE_WATCHES_STOPPED)
    pauses = PostgresPauses(engine)
    pause = pauses.pause_of(Pool.BULK)
    is_endless = pause is not None and pause.ends_at is None
    if not (is_on or is_endless) and pauses.was_paused(Pool.BULK, _CATCHING_UP):
        return None
    return Problem(
        f"watched domains without a check for two intervals: {domains:,}, longest {oldest}; their"
        f" watchers are told why, and ppcfetch explain {oldest} shows its last check"
    )
