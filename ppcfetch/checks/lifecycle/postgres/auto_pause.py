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
    return _pause_if_restored_or_mismatched(read_origin(connection), pool) or read_pause(
        connection, pool
    )


class ReleasePauses(PostgresPauses):
    """The pauses of a worker without a source of ads, for which the data's origin cannot differ."""

    def pause_of(self, pool: Pool) -> Pause | None:
        """Return the pause for an outdated release or a restore, or else the stored pause."""
        with translate_db_errors(), self._engine.begin() as connection:
            if outdated := _pause_if_outdated(connection, pool):
                return outdated
            if restored := _pause_if_restored(read_origin(connection), pool):
                return restored
            return read_pause(connection, pool)


class GuardedPauses(PostgresPauses):
    """The pauses of a worker with a source of ads, which must match the database's origin.

    The worker asks often, so the origin is read only every few seconds.
    """

    def __init__(
        self, engine: Engine, source: Source, on_unblocked: Callable[[], None] = lambda: None
    ) -> None:
        """`on_unblocked` is called when a drill, closure or mismatch ends, before jobs resume."""
        super().__init__(engine)
        self._source = source
        self._on_unblocked = on_unblocked
        self._blocking_origin: DataOrigin | None = None  # None while the worker may work.
        self._recheck_at = 0.0

    def pause_of(self, pool: Pool) -> Pause | None:
        """Return an automatic pause, or else the stored pause. Raises: DatabaseUnavailable."""
        new_origin = None
        with translate_db_errors(), self._engine.begin() as connection:
            if outdated := _pause_if_outdated(connection, pool):
                return outdated
            if monotonic() >= self._recheck_at:
                new_origin = self._read_origin_and_record_mismatch(connection)
            stored_pause = read_pause(connection, pool)
        if new_origin is not None:
            self._remember_origin(new_origin, pool)
        return self._automatic_pause(pool) or stored_pause

    def _read_origin_and_record_mismatch(self, connection: Connection) -> DataOrigin:
        origin = read_origin(connection)
        # A worker with the wrong source keeps recording it. Once that record is old, a worker with
        # the right source replaces it, so that the site stops showing the problem.
        has_reporter_stopped = origin.problem and origin.source_age > _STALE_PROBLEM_AGE
        if not origin.accepts(self._source) or has_reporter_stopped:
            return record_source(connection, self._source)
        return origin

    def _remember_origin(self, origin: DataOrigin, pool: Pool) -> None:
        may_work = origin.accepts(self._source) and not origin.drill and not origin.closed_since
        if may_work:
            if self._automatic_pause(pool):
                self._on_unblocked()
            self._blocking_origin = None
        else:
            self._blocking_origin = origin
        self._recheck_at = monotonic() + _RECHECK_SECONDS

    def _automatic_pause(self, pool: Pool) -> Pause | None:
        origin = self._blocking_origin  # Read once, because another thread may clear it.
        if origin is None:
            return None
        return _pause_if_restored_or_mismatched(origin, pool)


def _pause_if_outdated(connection: Connection, pool: Pool) -> Pause | None:
    reason = why_outdated(connection)
    if not reason:
        return None
    return Pause(pool, database_time(connection), AUTO_PAUSED_BY, reason)


def _pause_if_restored(origin: DataOrigin, pool: Pool) -> Pause | None:
    if origin.drill:
        return Pause(pool, origin.drill.restored_at, AUTO_PAUSED_BY, origin.problem)
    if origin.closed_since:
        return Pause(pool, origin.closed_since, AUTO_PAUSED_BY, CLOSED_PROBLEM)
    return None


def _pause_if_restored_or_mismatched(origin: DataOrigin, pool: Pool) -> Pause | None:
    """Return the pause for a restore, or else for a worker that has reported a mismatch."""
    if pause := _pause_if_restored(origin, pool):
        return pause
    if origin.source is None or not origin.problem:
        return None
    return Pause(pool, origin.source.at, AUTO_PAUSED_BY, origin.problem)
