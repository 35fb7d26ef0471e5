"""Distinguish a deliberately throttled worker pool from a stuck one, for status and alarms."""

from datetime import timedelta

from sqlalchemy import Engine

from ppcfetch.archive.pace import RequestKind, read_pace, read_pace_limits
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.pool import Pool

_RECENT_PERIOD = timedelta(seconds=30)
"""How recent a rate-limit wait must be to count. Waiting jobs poll far more often than this."""


def is_pool_throttled(engine: Engine, inspector: RedisInspector, pool: Pool) -> bool:
    """Return whether the rate limit, a cooldown or a budget holds a pool's workers back."""
    with translate_db_errors(), engine.connect() as connection:
        limits = read_pace_limits(connection)
        if limits is None:
            return False
        if read_pace(
            connection, RequestKind.SEARCHES, pool, is_automatic=pool is Pool.BULK
        ).continues_at:
            return True
    return inspector.has_waited(pool, limits.egresses, within=_RECENT_PERIOD)
