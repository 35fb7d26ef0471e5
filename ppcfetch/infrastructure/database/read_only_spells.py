"""Let a writing engine recover from a spell in which PostgreSQL was read-only.

Hosted databases turn on `default_transaction_read_only` while their disk is full. A session that
was opened meanwhile keeps that setting for good, so only a new session can write again.
"""

import math
from datetime import timedelta
from time import monotonic

from sqlalchemy import Engine, event, exc
from sqlalchemy.pool import ConnectionPoolEntry

from ppcfetch.infrastructure.database.connection import GuardedConnection

_LAST_SEEN = "ppcfetch_read_only_at"
"""The execution option that holds when the engine last had a read-only session."""


def replace_read_only_sessions(engine: Engine, *, after: timedelta) -> None:
    """Make the engine's pool replace each session that has been read-only for `after`.

    Until then the session is reused, so that retries cause no storm of connections.
    """

    def check(connection: GuardedConnection, record: ConnectionPoolEntry, _proxy: object) -> None:
        # A pooler keeps its own sessions, and may report the settings of one that has long ended.
        if connection.is_pooled or not _refuses_writes(connection):
            return
        now = monotonic()
        engine.update_execution_options(**{_LAST_SEEN: now})
        if now - record.info.setdefault("read_only_since", now) > after.total_seconds():
            raise exc.DisconnectionError("the session is read-only")

    event.listen(engine, "checkout", check)


def was_read_only(engine: Engine, *, within: timedelta) -> bool:
    """Return whether a writing engine has lately had a read-only session."""
    last_seen: float = engine.get_execution_options().get(_LAST_SEEN, -math.inf)
    return monotonic() - last_seen < within.total_seconds()


def _refuses_writes(connection: GuardedConnection) -> bool:
    reported = connection.pgconn.parameter_status  # This needs no round trip.
    return b"on" in (reported(b"default_transaction_read_only"), reported(b"in_hot_standby"))
