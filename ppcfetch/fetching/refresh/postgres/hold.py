"""Workers whose source has the wrong kind of ads for the database hold all jobs, as in a pause.

Such a worker keeps running, so that pages and alarms can say why. Each compares its own source, so
a stray one cannot halt the others. The hold is not stored as a pause, which `resume` could delete.
A worker whose release is too old for the schema holds its jobs in the same way, and so does every
worker of a drill, and a worker that is set to another country than the database's.
"""

from collections.abc import Callable
from datetime import timedelta
from time import monotonic

from sqlalchemy import Connection, Engine

from ppcfetch.archive.postgres.origin import Origin, note_source, read_origin
from ppcfetch.archive.postgres.request_count import database_time
from ppcfetch.archive.sources.source import Source
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.database.releases import why_outdated
from ppcfetch.pool import Pool
from ppcfetch.queue.pause import Pause
from ppcfetch.queue.postgres.pauses import PostgresPauses, read_pause

HELD_BY = "ppcfetch itself"
"""In place of an operator's name. `ppcfetch resume` cannot end such a pause."""
_RECHECK_SECONDS = 3.0
_SILENCE = timedelta(seconds=30)
"""After it, a worker that was holding its jobs is taken to have stopped."""


def read_any_pause(connection: Connection, pool: Pool) -> Pause | None:
    """Return why a pool starts nothing: a drill, the wrong kind of source, or a pause."""
    return _hold(read_origin(connection), pool) or read_pause(connection, pool)


class ReleasePauses(PostgresPauses):
    """The pauses as a worker without a source sees them."""

    def pause_of(self, pool: Pool) -> Pause | None:
        """Return the hold of an outdated release or of a drill, or else the pool's pause."""
        with translated(), self._engine.begin() as connection:
            return (
                _hold_if_outdated(connection, pool)
                or _hold_if_drill(read_origin(connection), pool)
                or read_pause(connection, pool)
            )


class GuardedPauses(PostgresPauses):
    """The pauses as one worker sees them. Only its own source counts, not that of other workers."""

    def __init__(
        self, engine: Engine, source: Source, on_release: Callable[[], None] = lambda: None
    ) -> None:
        """`on_release` is called before a worker that was held goes to work."""
        super().__init__(engine)
        self._source = source
        self._on_release = on_release
        self._held = Origin()
        self._recheck_at = 0.0

    def pause_of(self, pool: Pool) -> Pause | None:
        """Return the hold or the pool's pause. Raises: DatabaseUnavailable."""
        with translated(), self._engine.begin() as connection:
            if outdated := _hold_if_outdated(connection, pool):
                return outdated
            origin = self._check_origin(connection) if monotonic() >= self._recheck_at else None
            pause = read_pause(connection, pool)
        if origin is not None:
            may_work = origin.accepts(self._source) and not origin.drill
            if may_work and self._held.problem:
                self._on_release()
            self._held = Origin() if may_work else origin
            self._recheck_at = monotonic() + _RECHECK_SECONDS
        return _hold(self._held, pool) or pause

    def _check_origin(self, connection: Connection) -> Origin:
        """Return the origin, after telling pages of a problem that has begun or ended."""
        origin = read_origin(connection)
        is_left_over = origin.problem and origin.source_age > _SILENCE
        if not origin.accepts(self._source) or is_left_over:
            return note_source(connection, self._source)
        return origin


def _hold_if_outdated(connection: Connection, pool: Pool) -> Pause | None:
    reason = why_outdated(connection)
    return Pause(pool, database_time(connection), HELD_BY, reason) if reason else None


def _hold_if_drill(origin: Origin, pool: Pool) -> Pause | None:
    return Pause(pool, origin.drill.restored_at, HELD_BY, origin.problem) if origin.drill else None


def _hold(origin: Origin, pool: Pool) -> Pause | None:
    if drill := _hold_if_drill(origin, pool):
        return drill
    if origin.source is None or not origin.problem:
        return None
    return Pause(pool, origin.source.at, HELD_BY, origin.problem)
