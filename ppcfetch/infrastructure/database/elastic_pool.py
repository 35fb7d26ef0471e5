"""A connection pool that gives idle connections back, and makes do on a server with few slots.

SQLAlchemy's pool keeps a connection either forever or, as overflow, for a single transaction.
"""

from collections import deque
from contextlib import suppress
from threading import Condition, Timer
from time import monotonic
from typing import Any

import psycopg
from sqlalchemy import exc
from sqlalchemy.pool import ConnectionPoolEntry, Pool

from ppcfetch.infrastructure.database.connection import GuardedConnection, has_no_slot

IDLE_SECONDS = 5.0
RESERVED_SLOTS = 6
"""The server's last slots are for the first connection of each pool, and for commands."""
_CROWDED_SECONDS = 10.0
"""For this long after meeting a full server, threads take turns before they connect."""
_TURNS = 8
"""How often a thread tries a full server before its time is up."""
_SINGLE_USE = "single_use"


class ElasticPool(Pool):
    """Up to `pool_size` connections, of which one stays open when nothing happens."""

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
        self._size = pool_size
        self._timeout = timeout
        self._idle_seconds = idle_seconds
        self._growth_delay = growth_delay
        self._options = options
        self._changed = Condition()
        self._idle: deque[tuple[float, ConnectionPoolEntry]] = deque()
        self._count = 0
        self._waiting = 0
        self._crowded_until = 0.0
        self._timer: Timer | None = None
        self._is_disposed = False

    def size(self) -> int:
        """Return how many connections there may be."""
        return self._size

    def checkedout(self) -> int:
        """Return how many connections are in use."""
        return self._count - len(self._idle)

    def status(self) -> str:
        """Describe the pool in the words of SQLAlchemy's."""
        return f"Pool size: {self._size} Current Checked out connections: {self.checkedout()}"

    def recreate(self) -> "ElasticPool":
        """Return an empty pool with the same arguments and listeners."""
        options = self._options.copy()
        options.update(_dispatch=self.dispatch, growth_delay=self._growth_delay)
        return ElasticPool(self._creator, self._size, self._timeout, self._idle_seconds, **options)

    def dispose(self) -> None:
        """Close the idle connections, and from now on each that is given back."""
        with self._changed:
            self._is_disposed = True
            if self._timer:
                self._timer.cancel()
                self._timer = None
            while self._idle:
                self._discard(self._idle.pop()[1])

    def _do_get(self) -> ConnectionPoolEntry:
        deadline = monotonic() + self._timeout
        while True:
            with self._changed:
                if monotonic() < self._crowded_until:
                    self._changed.wait_for(lambda: self._idle, self._timeout / _TURNS)
                elif self._growth_delay and self._count > 1 and len(self._idle) <= self._waiting:
                    self._waiting += 1
                    self._changed.wait(self._growth_delay)
                    self._waiting -= 1
                if not self._changed.wait_for(self._has_room, deadline - monotonic()):
                    raise exc.TimeoutError(self.status())
                if self._idle:
                    return self._idle.pop()[1]
                self._count += 1
            try:
                return self._open()
            except psycopg.OperationalError as error:
                if not has_no_slot(error) or monotonic() > deadline:
                    raise
                self._crowded_until = monotonic() + _CROWDED_SECONDS

    def _do_return_conn(self, record: ConnectionPoolEntry) -> None:
        with self._changed:
            is_single_use = record.info.pop(_SINGLE_USE, False) and self._count > 1
            if is_single_use or self._is_disposed or record.dbapi_connection is None:
                self._discard(record)
                return
            self._idle.append((monotonic(), record))
            self._changed.notify()
            self._schedule_trim()

    def _has_room(self) -> bool:
        return bool(self._idle) or self._count < self._size

    def _open(self) -> ConnectionPoolEntry:
        """Fill a place that was already counted."""
        record = None
        try:
            record = self._create_connection()
        finally:
            if record is None:
                self._discard(None)
        raw = record.driver_connection
        if self._count > 1 and isinstance(raw, GuardedConnection) and not raw.is_pooled:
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
        if record is not None:
            record.close()
        with self._changed:
            self._count -= 1
            self._changed.notify()

    def _schedule_trim(self) -> None:
        if self._timer is None and len(self._idle) > 1:
            timer = Timer(self._idle[0][0] + self._idle_seconds - monotonic(), self._trim)
            timer.daemon = True
            with suppress(RuntimeError):  # The interpreter is ending.
                timer.start()
                self._timer = timer

    def _trim(self) -> None:
        with self._changed:
            while len(self._idle) > 1 and monotonic() - self._idle[0][0] >= self._idle_seconds:
                self._discard(self._idle.popleft()[1])
            self._timer = None
            self._schedule_trim()
