"""Pauses of pools: one row while a pool is paused."""

from sqlalchemy import Connection, Engine, text

from ppcfetch.infrastructure.audit import OperatorAction, note, pool_target
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.pool import Pool
from ppcfetch.queue.pause import Pause

_OF = text("SELECT paused_at, paused_by, reason FROM pauses WHERE pool = :pool")

_PAUSE = text("""
INSERT INTO pauses (pool, paused_at, paused_by, reason)
VALUES (:pool, clock_timestamp(), :by, :reason)
ON CONFLICT (pool) DO NOTHING
""")

_RESUME = text("DELETE FROM pauses WHERE pool = :pool")


def read_pause(connection: Connection, pool: Pool) -> Pause | None:
    """Return who has paused a pool; None if it is not paused."""
    row = connection.execute(_OF, {"pool": str(pool)}).one_or_none()
    return None if row is None else Pause(pool, row.paused_at, row.paused_by, row.reason)


class PostgresPauses:
    """The port `ppcfetch.queue.pause.Pauses` on PostgreSQL."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def pause_of(self, pool: Pool) -> Pause | None:
        """Read the pool's row by its key."""
        with translated(), self._engine.begin() as connection:
            return read_pause(connection, pool)

    def pause(self, pool: Pool, action: OperatorAction) -> bool:
        """Add the pool's row; an older pause stays as it is."""
        with translated(), self._engine.begin() as connection:
            values = {"pool": str(pool), "by": action.who, "reason": action.reason}
            if not connection.execute(_PAUSE, values).rowcount:
                return False
            note(connection, action, pool_target(pool))
            return True

    def resume(self, pool: Pool, action: OperatorAction) -> bool:
        """Delete the pool's row."""
        with translated(), self._engine.begin() as connection:
            if not connection.execute(_RESUME, {"pool": str(pool)}).rowcount:
                return False
            note(connection, action, pool_target(pool))
            return True
