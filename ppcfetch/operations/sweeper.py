"""Read which worker runs the sweep and which of its tasks fail, for `doctor` and alarms.

The sweep is a periodic round of maintenance tasks that one worker runs at a time. See
`ppcfetch.queue.sweep`.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from sqlalchemy import Engine

from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql

MAINTENANCE_TASK_LABELS = {
    "rebuilt": "refilling Redis",
    "admitted": "admitting jobs",
    "published": "publishing jobs",
    "orphans": "deleting messages that nobody receives",
    "forgotten": "removing unused consumer names",
    "alerts": "updating brand alerts",
    "wordings": "finding new wordings and filling in the past",
    "scheduled": "requesting watched domains",
    "messages": "queueing messages",
    "pruned": "deleting old records",
}
"""The display label of each maintenance task, keyed by its field name in `SweepReport`."""


@dataclass(frozen=True, slots=True)
class SweeperTurn:
    """A worker's expiring, exclusive right to run the sweep."""

    holder: str
    remaining: timedelta
    """Zero or less after the turn has expired."""

    @property
    def is_current(self) -> bool:
        """Whether the holder still has the right to sweep."""
        return self.remaining > timedelta(0)


@dataclass(frozen=True, slots=True)
class FailedMaintenanceTask:
    """A maintenance task that failed in the last sweep."""

    name: str
    error: str
    since: datetime

    def __str__(self) -> str:
        since = f"{self.since:%Y-%m-%d %H:%M:%S} UTC"
        label = MAINTENANCE_TASK_LABELS.get(self.name, self.name)
        return f"{label} has failed since {since}: {self.error}"


def read_sweeper_lock(engine: Engine) -> SweeperTurn | None:
    """Return whose turn it is to sweep, None if it was never taken. Raises: DatabaseUnavailable."""
    with translate_db_errors(), engine.begin() as connection:
        sweeper_query = t"""
            SELECT holder, expires_at - clock_timestamp() AS remaining
            FROM turns WHERE name = 'sweeper'
        """
        row = run_sql(connection, sweeper_query).one_or_none()
    if row is None:
        return None
    return SweeperTurn(row.holder, row.remaining)


def read_failed_tasks(engine: Engine) -> Sequence[FailedMaintenanceTask]:
    """Return the tasks that failed in the last sweep, oldest failure first."""
    with translate_db_errors(), engine.connect() as connection:
        failures_query = t"SELECT chore, error, since FROM failed_chores ORDER BY since, chore"
        rows = run_sql(connection, failures_query).all()
    return [FailedMaintenanceTask(row.chore, row.error, row.since) for row in rows]
