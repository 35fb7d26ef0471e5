"""Record standstills, periods in which no automatic check could run, to explain late watches.

The scheduler regularly records what is blocking it, if anything. A long gap between records means
that ppcfetch was not running.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from sqlalchemy import Connection

from ppcfetch.checks.lifecycle.postgres.auto_pause import read_any_pause
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool
from ppcfetch.watches.lateness.stoppages import why_checks_stopped

_RECORD_INTERVAL = timedelta(minutes=5)
_MIN_DOWNTIME = timedelta(hours=1)

_REASONS = {
    "off": _("ppcfetch was not running, and is catching up."),
    "paused": _("Automatic checks were paused, and are catching up."),
    "no worker": _("No worker was running, and the checks are catching up."),
    "refused": _("The source allowed no automatic checks for a while. They are catching up."),
}


@dataclass(frozen=True, slots=True)
class Standstill:
    """The latest period in which one cause stopped all automatic checks."""

    reason: str
    began_at: datetime
    ended_at: datetime
    now: datetime

    def explains(self, checked_at: datetime) -> bool:
        """Return whether the standstill covers over a quarter of the time since `checked_at`."""
        return self.ended_at - max(self.began_at, checked_at) > (self.now - checked_at) / 4


def record_standstill(connection: Connection) -> None:
    """Store what has stopped automatic checks since the last record, or that nothing has."""
    last_record = t"""
        SELECT now() AS now,
            max(ended_at) AS recorded_at,
            EXISTS (
                SELECT FROM workers WHERE consumer LIKE 'bulk.%' AND expires_at > now()
            ) AS has_worker
        FROM standstills
    """
    last = run_sql(connection, last_record).one()
    since = last.recorded_at or last.now
    if last.recorded_at and last.now - since < _RECORD_INTERVAL:
        return
    if read_any_pause(connection, Pool.BULK):
        cause = "paused"
    elif last.now - since > _MIN_DOWNTIME + _RECORD_INTERVAL:
        cause = "off"
    elif not last.has_worker:
        cause = "no worker"
    elif why_checks_stopped(connection):
        cause = "refused"
    else:
        cause = "none"
    if cause == "off" and _has_longer_downtime(connection, since):
        cause = "none"  # The checks are still catching up on the longer stop.

    # Each cause has one row. Its period is extended if it reaches `since`, or else starts anew.
    record = t"""
        INSERT INTO standstills AS stored (cause, began_at, ended_at)
        VALUES ({cause}, {since}, now())
        ON CONFLICT (cause) DO UPDATE
        SET ended_at = now(),
            began_at = CASE WHEN stored.ended_at >= {since} THEN stored.began_at ELSE {since} END
    """
    run_sql(connection, record)


def _has_longer_downtime(connection: Connection, since: datetime) -> bool:
    """Return whether the downtime from `since` until now would overwrite an earlier, longer one."""
    longer_downtime = t"""
        SELECT true FROM standstills
        WHERE cause = 'off'
            AND ended_at < {since}
            AND ended_at - began_at > now() - {since}
            -- A downtime explains late watches until three times its length has passed.
            AND now() - ended_at < 3 * (ended_at - began_at)
    """
    return bool(run_sql(connection, longer_downtime).scalar())


def read_standstills(connection: Connection) -> Sequence[Standstill]:
    """Return the last standstill of each cause, the longest first."""
    standstills = t"""
        SELECT cause, began_at, ended_at, now() AS now FROM standstills WHERE cause <> 'none'
    """
    rows = list(run_sql(connection, standstills))
    rows.sort(key=lambda row: row.ended_at - row.began_at, reverse=True)
    return [Standstill(_REASONS[row.cause], row.began_at, row.ended_at, row.now) for row in rows]
