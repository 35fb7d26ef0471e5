"""Automatic pauses for workers that must not run jobs against this database.

A worker pauses if its source of ads or its country does not match the database's `DataOrigin`, if
its release is too old for the schema, while the site is closed after a restore, or during a drill
(a rehearsal on a restored backup).

The worker keeps running, so that the site and alarms can show the reason. Each worker tests only
its own source, so one misconfigured worker cannot halt the others. An automatic pause is not stored
like an operator's pause, which `ppcfetch resume` could delete.
"""

from collections.abc import Callable
from datetime import timedelta
from time import monotonic

from sqlalchemy import Connection, Engine

from ppcfetch.archive.postgres.origin import DataOrigin, read_origin, record_source
from ppcfetch.archive.postgres.request_count import database_time
from ppcfetch.archive.sources.source import Source
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.releases import why_outdated
from ppcfetch.infrastructure.database.restored import CLOSED_PROBLEM
from ppcfetch.pool import Pool
from ppcfetch.queue.pause import Pause
from ppcfetch.queue.postgres.pauses import PostgresPauses, read_pause

AUTO_PAUSED_BY = "ppcfetch itself"
"""Shown instead of an operator's name as the author of an automatic pause."""
_RECHECK_SECONDS = 3.0
_STALE_PROBLEM_AGE = timedelta(seconds=30)
"""A paused worker that has not reported for this long is assumed to have stopped."""


def read_any_pause(connection: Connection, pool: Pool) -> Pause | None:
    """Return why a pool starts nothing: a restore, the wrong kind of source, or a pause."""
    return _pause_for_origin(read_origin(connection), pool) or read_pause(connection, pool)


class ReleasePauses(PostgresPauses):
    """The stored and automatic pauses for a worker that has no source of ads."""

    def pause_of(self, pool: Pool) -> Pause | None:
        """Return the pause for an outdated release or a restore, or else the stored pause."""
        with translate_db_errors(), self._engine.begin() as connection:
            return (
                _pause_if_outdated(connection, pool)
                or _pause_if_restored(read_origin(connection), pool)
                or read_pause(connection, pool)
            )


class GuardedPauses(PostgresPauses):
    """The stored and automatic pauses for a worker with a source of ads, judged by that source."""

    def __init__(
        self, engine: Engine, source: Source, on_release: Callable[[], None] = lambda: None
    ) -> None:
        """`on_release` is called when a drill, closure or mismatch ends, before the jobs resume."""
        super().__init__(engine)
        self._source = source
        self._on_release = on_release
        self._blocking_origin = DataOrigin()
        self._recheck_at = 0.0

    def pause_of(self, pool: Pool) -> Pause | None:
        """Return an automatic pause, or else the stored pause. Raises: DatabaseUnavailable."""
        with translate_db_errors(), self._engine.begin() as connection:
            if outdated := _pause_if_outdated(connection, pool):
                return outdated
            origin = self._check_origin(connection) if monotonic() >= self._recheck_at else None
            pause = read_pause(connection, pool)
        if origin is not None:
            may_work = origin.accepts(self._source) and not origin.drill and not origin.closed_since
            if may_work and _pause_for_origin(self._blocking_origin, pool):
                self._on_release()
            self._blocking_origin = DataOrigin() if may_work else origin
            self._recheck_at = monotonic() + _RECHECK_SECONDS
        return _pause_for_origin(self._blocking_origin, pool) or pause

    def _check_origin(self, connection: Connection) -> DataOrigin:
        """Return the origin, after recording for the site that a mismatch has begun or ended."""
        origin = read_origin(connection)
        has_stale_problem = origin.problem and origin.source_age > _STALE_PROBLEM_AGE
        if not origin.accepts(self._source) or has_stale_problem:
            return record_source(connection, self._source)
        return origin


def _pause_if_outdated(connection: Connection, pool: Pool) -> Pause | None:
    reason = why_outdated(connection)
    return Pause(pool, database_time(connection), AUTO_PAUSED_BY, reason) if reason else None


def _pause_if_restored(origin: DataOrigin, pool: Pool) -> Pause | None:
    if origin.drill:
        return Pause(pool, origin.drill.restored_at, AUTO_PAUSED_BY, origin.problem)
    if origin.closed_since:
        return Pause(pool, origin.closed_since, AUTO_PAUSED_BY, CLOSED_PROBLEM)
    return None


def _pause_for_origin(origin: DataOrigin, pool: Pool) -> Pause | None:
    if pause := _pause_if_restored(origin, pool):
        return pause
    if origin.source is None or not origin.problem:
        return None
    return Pause(pool, origin.source.at, AUTO_PAUSED_BY, origin.problem)
