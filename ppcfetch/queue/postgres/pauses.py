"""Store operators' pauses of worker pools, with one row for each paused pool.

A timed pause stops applying at its `ends_at`. The workers' periodic sweep deletes the row later,
and records the end in the audit log.
"""

from datetime import timedelta

from sqlalchemy import Connection, Engine

from ppcfetch.infrastructure.audit import AuditAction, OperatorAction, pool_target, record_audit
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.restored import IS_CLOSED_SQL
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool
from ppcfetch.queue.pause import Pause


def read_pause(connection: Connection, pool: Pool) -> Pause | None:
    """Return a pool's current pause, or None if the pool is not paused."""
    query = t"""
        SELECT paused_at, paused_by, reason, ends_at FROM pauses
        WHERE pool = {pool} AND (ends_at IS NULL OR ends_at > now())
    """
    row = run_sql(connection, query).one_or_none()
    return None if row is None else Pause(pool, *row)


def _end_expired(connection: Connection) -> None:
    query = t"DELETE FROM pauses WHERE ends_at <= now() RETURNING pool, paused_by"
    for row in run_sql(connection, query).all():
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
        query = t"""
            -- Both pools are suspended while the site is closed after a restore.
            SELECT {IS_CLOSED_SQL} OR EXISTS (
                SELECT FROM pauses
                WHERE pool = {pool}
                    AND (ends_at IS NULL OR ends_at > now() - CAST({within} AS interval))
            ) OR EXISTS (
                SELECT FROM audit
                WHERE (
                    (target = {pool_target(pool)} AND action = 'resume')
                    OR action = 'dismiss restore notice'
                ) AND at BETWEEN now() - CAST({within} AS interval) AND clock_timestamp()
            )
        """
        with translate_db_errors(), self._engine.begin() as connection:
            return bool(run_sql(connection, query).scalar())

    def pause(self, pool: Pool, action: OperatorAction, length: timedelta | None = None) -> bool:
        """Pause a pool for `length`, or indefinitely; return False if nothing changed.

        If the pool is already paused, its pause gets the new end time.
        """
        query = t"""
            INSERT INTO pauses (pool, paused_at, paused_by, reason, ends_at)
            VALUES (
                {pool}, clock_timestamp(), {action.who}, {action.reason},
                clock_timestamp() + CAST({length} AS interval)
            )
            ON CONFLICT (pool) DO UPDATE SET ends_at = excluded.ends_at,
                paused_by = excluded.paused_by, reason = coalesce(excluded.reason, pauses.reason)
            WHERE pauses.ends_at IS DISTINCT FROM excluded.ends_at
        """
        with translate_db_errors(), self._engine.begin() as connection:
            _end_expired(connection)
            if not run_sql(connection, query).rowcount:
                return False
            record_audit(connection, action, pool_target(pool))
            return True

    def resume(self, pool: Pool, action: OperatorAction) -> bool:
        """End a pool's pause; return False if the pool was not paused."""
        with translate_db_errors(), self._engine.begin() as connection:
            _end_expired(connection)
            if not run_sql(connection, t"DELETE FROM pauses WHERE pool = {pool}").rowcount:
                return False
            record_audit(connection, action, pool_target(pool))
            return True

    def end_expired(self) -> None:
        """Delete expired pauses, and record their end in the audit log."""
        with translate_db_errors(), self._engine.begin() as connection:
            _end_expired(connection)
