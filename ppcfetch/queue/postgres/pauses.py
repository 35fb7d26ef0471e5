"""Store operators' pauses of worker pools, with one row for each paused pool.

A timed pause stops applying at its `ends_at`. The workers' periodic sweep deletes the row later,
and records the end in the audit log.
"""

from datetime import timedelta

from sqlalchemy import Connection, Engine, text

from ppcfetch.infrastructure.audit import AuditAction, OperatorAction, pool_target, record_audit
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.restored import IS_CLOSED_SQL
from ppcfetch.pool import Pool
from ppcfetch.queue.pause import Pause

_SELECT_PAUSE = text("""
SELECT paused_at, paused_by, reason, ends_at FROM pauses
WHERE pool = :pool AND (ends_at IS NULL OR ends_at > now())
""")

_UPSERT_PAUSE = text("""
INSERT INTO pauses (pool, paused_at, paused_by, reason, ends_at)
VALUES (:pool, clock_timestamp(), :by, :reason, clock_timestamp() + CAST(:length AS interval))
ON CONFLICT (pool) DO UPDATE SET ends_at = excluded.ends_at, paused_by = excluded.paused_by,
    reason = coalesce(excluded.reason, pauses.reason)
WHERE pauses.ends_at IS DISTINCT FROM excluded.ends_at
""")

_DELETE_PAUSE = text("DELETE FROM pauses WHERE pool = :pool")

_DELETE_EXPIRED = text("DELETE FROM pauses WHERE ends_at <= now() RETURNING pool, paused_by")

_WAS_PAUSED = text(f"""
-- Both pools are suspended while the site is closed after a restore.
SELECT {IS_CLOSED_SQL} OR EXISTS (
    SELECT FROM pauses
    WHERE pool = :pool AND (ends_at IS NULL OR ends_at > now() - CAST(:within AS interval))
) OR EXISTS (
    SELECT FROM audit
    WHERE ((target = :target AND action = 'resume') OR action = 'dismiss restore notice')
        AND at BETWEEN now() - CAST(:within AS interval) AND clock_timestamp()
)
""")  # noqa: S608 -- our own text


def read_pause(connection: Connection, pool: Pool) -> Pause | None:
    """Return a pool's current pause, or None if the pool is not paused."""
    row = connection.execute(_SELECT_PAUSE, {"pool": str(pool)}).one_or_none()
    return None if row is None else Pause(pool, *row)


def _end_expired(connection: Connection) -> None:
    for row in connection.execute(_DELETE_EXPIRED).all():
        action = OperatorAction(
            row.paused_by, AuditAction.RESUME, "the timed pause ended by itself"
        )
        record_audit(connection, action, pool_target(Pool(row.pool)))


class PostgresPauses:
    """The port `ppcfetch.queue.pause.Pauses` on PostgreSQL."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def pause_of(self, pool: Pool) -> Pause | None:
        """Return a pool's current pause, or None."""
        with translate_db_errors(), self._engine.begin() as connection:
            return read_pause(connection, pool)

    def was_paused(self, pool: Pool, within: timedelta) -> bool:
        """Return whether a pool was paused, or the site closed, within the last `within`."""
        parameters = {"pool": str(pool), "target": pool_target(pool), "within": within}
        with translate_db_errors(), self._engine.begin() as connection:
            return bool(connection.scalar(_WAS_PAUSED, parameters))

    def pause(self, pool: Pool, action: OperatorAction, length: timedelta | None = None) -> bool:
        """Pause a pool for `length`, or indefinitely; return False if nothing changed.

        If the pool is already paused, its pause gets the new end time.
        """
        with translate_db_errors(), self._engine.begin() as connection:
            _end_expired(connection)
            parameters = {
                "pool": str(pool),
                "by": action.who,
                "reason": action.reason,
                "length": length,
            }
            if not connection.execute(_UPSERT_PAUSE, parameters).rowcount:
                return False
            record_audit(connection, action, pool_target(pool))
            return True

    def resume(self, pool: Pool, action: OperatorAction) -> bool:
        """End a pool's pause; return False if the pool was not paused."""
        with translate_db_errors(), self._engine.begin() as connection:
            _end_expired(connection)
            if not connection.execute(_DELETE_PAUSE, {"pool": str(pool)}).rowcount:
                return False
            record_audit(connection, action, pool_target(pool))
            return True

    def end_expired(self) -> None:
        """Delete expired pauses, and record their end in the audit log."""
        with translate_db_errors(), self._engine.begin() as connection:
            _end_expired(connection)
