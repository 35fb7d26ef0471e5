"""Detect a backup that has failed or is overdue.

`alarms.build_alarm_causes` registers this detector as `backup_fails`.
"""

from collections.abc import Callable
from datetime import timedelta
from time import monotonic

from sqlalchemy import Engine

from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.facts import read_fact
from ppcfetch.infrastructure.database.restored import is_closed_after_restore
from ppcfetch.operations.alarms.lifecycle import is_problem_stored
from ppcfetch.operations.alarms.problem import AlarmProblem
from ppcfetch.operations.upkeep import (
    read_failed_automatic_backup,
    read_failed_backup,
    read_overdue_backup,
)

_CATCH_UP_TIME = timedelta(hours=1)


class FailingBackup:
    """Reports that the last backup failed, or that none was made within `overdue`, unless zero.

    A laptop that was off for a week wakes up with an overdue backup, which `ppcfetch up` is about
    to make. So if backups are automatic, they get an hour of running time to catch up.
    """

    def __init__(
        self,
        engine: Engine,
        overdue: timedelta,
        grace_period: timedelta,
        *,
        is_automatic: bool,
        clock: Callable[[], float] = monotonic,
    ) -> None:
        """Store the options. `clock` counts seconds, and stands still while the computer sleeps."""
        self._engine = engine
        self._overdue = overdue
        self._grace_period = grace_period
        self._is_automatic = is_automatic
        self._clock = clock
        self._last_backup: str | None = None
        self._overdue_since: float | None = None
        """When this process first found that `_last_backup` was too old."""

    def __call__(self) -> AlarmProblem | None:
        """Return the problem, backdated by the grace period because it will not fix itself."""
        if not self._overdue:
            return None
        with translate_db_errors(), self._engine.connect() as connection:
            message = read_failed_backup(connection)
            # Once `up` is no longer used, nothing would clear the failure of its backup.
            if message is None and self._is_automatic:
                message = read_failed_automatic_backup(connection)
            lateness = read_overdue_backup(connection, self._overdue)
            last_backup = read_fact(connection, "last backup")
            if self._is_automatic and is_closed_after_restore(connection):
                lateness = None  # Automatic backups wait until the site is open.
        if message is None and lateness is not None and not self._may_catch_up(last_backup):
            message = lateness
        return AlarmProblem(message, lasted=self._grace_period) if message else None

    def _may_catch_up(self, last_backup: str | None) -> bool:
        """Return whether the automatic backups still have time to make an overdue backup."""
        if not self._is_automatic:
            return False
        if self._overdue_since is None or last_backup != self._last_backup:
            self._last_backup, self._overdue_since = last_backup, self._clock()
        if self._clock() - self._overdue_since >= _CATCH_UP_TIME.total_seconds():
            return False
        # An alarm that another process has begun goes on.
        return not is_problem_stored(self._engine, "backup_fails")
