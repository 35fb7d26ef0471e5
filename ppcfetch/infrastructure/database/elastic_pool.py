"""A connection pool that closes idle connections and copes with a low `max_connections`.

SQLAlchemy's own pool keeps a connection either forever or, as overflow, for a single transaction.

A server is "crowded" when it has few or no free connection slots. Threads then wait briefly for a
returned connection before opening another, and extra connections are closed after one use.
"""

from collections import deque
from contextlib import suppress
from threading import Condition, Timer
from time import monotonic
from typing import Any, NamedTuple

import psycopg
from sqlalchemy import exc
from sqlalchemy.pool import ConnectionPoolEntry, Pool

from ppcfetch.infrastructure.database.connection import GuardedConnection, is_server_full

IDLE_SECONDS = 5.0
RESERVED_SLOTS = 6
"""This many server slots are left for each pool's first connection and for CLI commands."""
_CROWDED_SECONDS = 10.0
"""How long a server counts as crowded after it was found full or nearly full."""
_MAX_CONNECT_TRIES = 8
"""How many times a thread tries to connect to a full server within the pool's timeout."""
_SINGLE_USE = "single_use"


class _IdleConnection(NamedTuple):
    since: float
    record: ConnectionPoolEntry


class ElasticPool(Pool):
    """A pool of up to `pool_size` connections, which shrinks to one when idle."""

    def __init__(  # noqa: PLR0917 - `create_engine` passes on no keyword-only argument
        self,
        creator: Any,
        pool_size: int = 1,
        timeout: float = 5,
        idle_seconds: float = IDLE_SECONDS,
        growth_delay: float = 0,
        **options: Any,
    ) -> None:
        """Take the arguments that `create_engine` passes on.

        While two connections are in use, a thread waits up to `growth_delay` seconds for one of
        them before it opens another.
        """
        super().__init__(creator, **options)
        self._max_size = pool_size
        self._timeout = timeout
        self._idle_seconds = idle_seconds
        self._growth_delay = growth_delay
        self._options = options
        self._changed = Condition()
        self._idle: deque[_IdleConnection] = deque()  # oldest first
        self._open_count = 0
        self._waiters = 0
        self._crowded_until = 0.0
        self._trim_timer: Timer | None = None
        self._is_disposed = False

    def size(self) -> int:
        """Return the maximum number of connections."""
        return self._max_size

    def checkedout(self) -> int:
        """Return how many connections are in use."""
        return self._open_count - len(self._idle)

    def status(self) -> str:
        """Describe the pool in the same format as SQLAlchemy's own pool."""
        return f"Pool size: {self._max_size} Current Checked out connections: {self.checkedout()}"

    def recreate(self) -> ElasticPool:
        """Return an empty pool with the same arguments and listeners."""
        options = self._options.copy()
        options.update(_dispatch=self.dispatch, growth_delay=self._growth_delay)
        return ElasticPool(
            self._creator, self._max_size, self._timeout, self._idle_seconds, **options
        )

    def dispose(self) -> None:
        """Close idle connections now, and the others when they are returned."""
        with self._changed:
            self._is_disposed = True
            if self._trim_timer:
                self._trim_timer.cancel()
                self._trim_timer = None
            while self._idle:
                self._discard(self._idle.pop().record)

    def _do_get(self) -> ConnectionPoolEntry:
        """Check out the most recently used idle connection, or open a new one."""
        deadline = monotonic() + self._timeout
        while True:
            with self._changed:
                self._wait_for_returned_connection()
                # Take an idle connection, or reserve a slot and connect outside the lock.
                if not self._changed.wait_for(self._has_capacity, deadline - monotonic()):
                    raise exc.TimeoutError(self.status())
                if self._idle:
                    return self._idle.pop().record
                self._open_count += 1
            try:
                return self._open()
            except psycopg.OperationalError as error:
                if not is_server_full(error) or monotonic() > deadline:
                    raise
                self._crowded_until = monotonic() + _CROWDED_SECONDS

    def _do_return_conn(self, record: ConnectionPoolEntry) -> None:
        with self._changed:
            is_single_use = record.info.pop(_SINGLE_USE, False) and self._open_count > 1
            if is_single_use or self._is_disposed or record.dbapi_connection is None:
                self._discard(record)
                return
            self._idle.append(_IdleConnection(monotonic(), record))
            self._changed.notify()
            self._schedule_trim()

    def _wait_for_returned_connection(self) -> None:
        """Wait briefly if the pool should not grow at once. The caller must hold `_changed`."""
        if monotonic() < self._crowded_until:
            self._changed.wait_for(lambda: self._idle, self._timeout / _MAX_CONNECT_TRIES)
            return
        has_spare_connection = len(self._idle) > self._waiters
        if self._growth_delay and self._open_count > 1 and not has_spare_connection:
            self._waiters += 1
            self._changed.wait(self._growth_delay)
            self._waiters -= 1

    def _has_capacity(self) -> bool:
        return bool(self._idle) or self._open_count < self._max_size

    def _open(self) -> ConnectionPoolEntry:
        """Open a connection that `_open_count` already includes, and check for crowding."""
        record = None
        try:
            record = self._create_connection()
        finally:
            if record is None:
                self._discard(None)
        raw = record.driver_connection
        # Behind an external pooler such as PgBouncer (`is_pooled`), we hold no server slot.
        if self._open_count > 1 and isinstance(raw, GuardedConnection) and not raw.is_pooled:
            try:
                is_crowded = raw.free_slots() < RESERVED_SLOTS
            except psycopg.Error:
                self._discard(record)
                raise
            if is_crowded:
                record.info[_SINGLE_USE] = True
                self._crowded_until = monotonic() + _CROWDED_SECONDS
        return record

    def _discard(self, record: ConnectionPoolEntry | None) -> None:
        """Close a connection and free its slot. None frees the slot of a failed connect."""
        if record is not None:
            record.close()
        with self._changed:
            self._open_count -= 1
            self._changed.notify()

    def _schedule_trim(self) -> None:
        if self._trim_timer is None and len(self._idle) > 1:
            timer = Timer(self._idle[0].since + self._idle_seconds - monotonic(), self._trim)
            timer.daemon = True
            with suppress(RuntimeError):  # The interpreter is ending.
                timer.start()
                self._trim_timer = timer

    def _trim(self) -> None:
        """Close the connections that have been idle for too long, but keep one."""
        with self._changed:
            while len(self._idle) > 1 and monotonic() - self._idle[0].since >= self._idle_seconds:
                self._discard(self._idle.popleft().record)
            self._trim_timer = None
            self._schedule_trim()
