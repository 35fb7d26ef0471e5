"""Pauses of pools: one row while a pool is paused.

A timed pause is over at its `ends_at`. A sweep deletes the row afterwards, and records the end.
"""

from datetime import timedelta

from sqlalchemy import Connection, Engine, text

from ppcfetch.infrastructure.audit import Action, OperatorAction, note, pool_target
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.pool import Pool
from ppcfetch.queue.pause import Pause

_OF = text("""
SELECT paused_at, paused_by, reason, ends_at FROM pauses
WHERE pool = :pool AND (ends_at IS NULL OR ends_at > now())
""")

_PAUSE = text("""
INSERT INTO pauses (pool, paused_at, paused_by, reason, ends_at)
VALUES (:pool, clock_timestamp(), :by, :reason, clock_timestamp() + CAST(:length AS interval))
ON CONFLICT (pool) DO UPDATE SET ends_at = excluded.ends_at, paused_by = excluded.paused_by,
    reason = coalesce(excluded.reason, pauses.reason)
WHERE pauses.ends_at IS DISTINCT FROM excluded.ends_at
""")

_RESUME = text("DELETE FROM pauses WHERE pool = :pool")

_END_EXPIRED = text("DELETE FROM pauses WHERE ends_at <= now() RETURNING pool, paused_by")

# `db go-live` names a backup as its target if it ends a drill, which has held both pools.
_WAS_PAUSED = text("""
SELECT EXISTS (
    SELECT FROM pauses
    WHERE pool = :pool AND (ends_at IS NULL OR ends_at > now() - CAST(:within AS interval))
) OR EXISTS (
    SELECT FROM audit
    WHERE (target = :target AND action = 'resume' OR action = 'go live' AND target <> 'database')
        AND at BETWEEN now() - CAST(:within AS interval) AND clock_timestamp()
)
""")


def read_pause(connection: Connection, pool: Pool) -> Pause | None:
    """Return who has paused a pool; None if it is not paused."""
    row = connection.execute(_OF, {"pool": str(pool)}).one_or_none()
    return None if row is None else Pause(pool, *row)


def _end_expired(connection: Connection) -> None:
    for row in connection.execute(_END_EXPIRED).all():
        action = OperatorAction(row.paused_by, Action.RESUME, "the timed pause ended by itself")
        note(connection, action, pool_target(Pool(row.pool)))


class PostgresPauses:
    """The port `ppcfetch.queue.pause.Pauses` on PostgreSQL."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def pause_of(self, pool: Pool) -> Pause | None:
        """Read the pool's row by its key."""
        with translated(), self._engine.begin() as connection:
            return read_pause(connection, pool)

    def was_paused(self, pool: Pool, within: timedelta) -> bool:
        """Return whether a pool is paused, or was paused or in a drill at most so long ago."""
        values = {"pool": str(pool), "target": pool_target(pool), "within": within}
        with translated(), self._engine.begin() as connection:
            return bool(connection.scalar(_WAS_PAUSED, values))

    def pause(self, pool: Pool, action: OperatorAction, length: timedelta | None = None) -> bool:
        """Pause a pool for `length` from now, or without an end; a current pause gets that end."""
        with translated(), self._engine.begin() as connection:
            _end_expired(connection)
            values = {
                "pool": str(pool),
                "by": action.who,
                "reason": action.reason,
                "length": length,
            }
            if not connection.execute(_PAUSE, values).rowcount:
                return False
            note(connection, action, pool_target(pool))
            return True

    def resume(self, pool: Pool, action: OperatorAction) -> bool:
        """Delete the pool's row."""
        with translated(), self._engine.begin() as connection:
            _end_expired(connection)
            if not connection.execute(_RESUME, {"pool": str(pool)}).rowcount:
                return False
            note(connection, action, pool_target(pool))
            return True

    def end_expired(self) -> None:
        """Delete the pauses whose time is up, which release 0.9.0 would take for endless."""
        with translated(), self._engine.begin() as connection:
            _end_expired(connection)
