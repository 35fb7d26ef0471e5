"""PostgreSQL's LISTEN and NOTIFY, so that a waiting process need not poll."""

from threading import Event
from time import monotonic

from sqlalchemy import Connection, Engine

from ppcfetch.infrastructure.database.connection import GuardedConnection
from ppcfetch.infrastructure.database.driver import borrow_raw
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import render_sql, run_sql

_STOP_POLL_SECONDS = 0.25


def notify(connection: Connection, channel: str) -> None:
    """Wake the channel's listeners when the transaction commits."""
    run_sql(connection, t"SELECT pg_notify({channel}, '')")


def wait_for_notification(engine: Engine, channel: str, seconds: float, stopping: Event) -> bool:
    """Wait up to `seconds` for a NOTIFY or for `stopping`. Return whether listening is possible.

    Behind a pooler such as PgBouncer, it returns False immediately. A notification since the last
    call ends the wait. A connection that has only just begun to listen does not wait, because it
    may have missed a notification. The engine should have a single connection.
    Raises: DatabaseUnavailable.
    """
    deadline = monotonic() + seconds
    with translate_db_errors(), borrow_raw(engine) as raw:
        if not isinstance(raw, GuardedConnection) or raw.is_pooled:
            return False
        if channel not in raw.channels:
            sql, values = render_sql(t"LISTEN {channel:identifier}")
            raw.execute(sql.encode(), values)
            raw.channels |= {channel}
            return True
        while not stopping.is_set() and monotonic() < deadline:
            if list(raw.notifies(timeout=_STOP_POLL_SECONDS, stop_after=1)):
                break
    return True
