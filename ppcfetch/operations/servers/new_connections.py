"""Test that PostgreSQL and Redis accept new connections, for site and worker health checks.

A pooled connection proves nothing, because it stays open when new logins are refused.
"""

import time
from collections.abc import Callable
from contextlib import closing, suppress
from math import inf

from redis.exceptions import AuthenticationError, RedisError

from ppcfetch.errors import DatabaseUnavailable, StreamUnavailable
from ppcfetch.infrastructure.database.connection import is_server_full
from ppcfetch.infrastructure.database.engine import maintenance_engine, translate_db_errors
from ppcfetch.infrastructure.redis.connections import REDIS_TIMEOUT, connect

_SUCCESS_TTL_SECONDS = 20.0


class ConnectionProbe:
    """Opens and closes a database connection, unless that has worked in the last 20 seconds."""

    def __init__(self, url: str, now: Callable[[], float] = time.monotonic) -> None:
        self._engine = maintenance_engine(url)
        self._now = now
        self._last_success_at = -inf

    def check(self) -> None:
        """Raise DatabaseUnavailable if connecting fails, except at the server's connection limit.

        That limit is temporary, and meanwhile threads share the connections that are already open.
        """
        if self._now() - self._last_success_at < _SUCCESS_TTL_SECONDS:
            return
        try:
            with translate_db_errors():
                self._engine.connect().close()
        except DatabaseUnavailable as refusal:
            if not is_server_full(refusal):
                raise
        self._last_success_at = self._now()


def check_redis_login(url: str) -> None:
    """Raise StreamUnavailable if Redis refuses the password, but not if Redis is merely down."""
    with closing(connect(url, block=REDIS_TIMEOUT)) as clients, suppress(RedisError):
        try:
            clients.general.ping()
        except AuthenticationError as refusal:
            raise StreamUnavailable("Redis refuses the user or password") from refusal
