"""Direct access to the psycopg driver, for pipelines and for statements that run very often.

Running a statement through psycopg costs a fifth of running it through SQLAlchemy.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

import psycopg
from psycopg.rows import namedtuple_row
from sqlalchemy import Connection, Engine, PoolProxiedConnection, exc

from ppcfetch.infrastructure.database.connection import SHORT_TIMEOUT_SECONDS, GuardedConnection

type RawConnection = psycopg.Connection[Any]
type Cursor = psycopg.Cursor[Any]
"""A cursor whose rows are named tuples, as `run_prepared` returns it."""


@contextmanager
def driver(connection: Connection) -> Iterator[RawConnection]:
    """Yield the psycopg connection behind a SQLAlchemy connection, in the same transaction.

    psycopg's errors are raised as SQLAlchemy's, which `translate_db_errors` in `engine`
    understands. A broken connection is not returned to the pool.
    """
    raw = _as_psycopg(connection.connection.driver_connection)
    with _as_sqlalchemy_errors(raw, connection.invalidate):
        yield raw


@contextmanager
def borrow_raw(engine: Engine) -> Iterator[RawConnection]:
    """Yield a psycopg connection from the engine's pool. Errors are raised as in `driver`.

    Statements run in autocommit mode. Behind a pooler such as PgBouncer, where our timeouts apply
    only within a transaction, the whole block is one transaction instead.
    """
    proxy = _check_out(engine)
    try:
        raw = _as_psycopg(proxy.driver_connection)
        with _as_sqlalchemy_errors(raw, proxy.invalidate):
            is_pooled = isinstance(raw, GuardedConnection) and raw.is_pooled
            raw.autocommit = not is_pooled
            try:
                yield raw
                if is_pooled:
                    raw.commit()
            finally:
                if not raw.closed:
                    raw.rollback()
                    raw.autocommit = False
    finally:
        if proxy.is_valid:
            proxy.close()


@contextmanager
def extended_timeout(raw: RawConnection) -> Iterator[None]:
    """Inside the block, extend the client-side timeout while the server is still working."""
    if not isinstance(raw, GuardedConnection):
        yield
        return
    previous, raw.waits_while_active = raw.waits_while_active, True
    try:
        yield
    finally:
        raw.waits_while_active = previous


@contextmanager
def short_timeout(raw: RawConnection) -> Iterator[None]:
    """Inside the block, use a short client-side timeout. This suits trivial statements."""
    if not isinstance(raw, GuardedConnection):
        yield
        return
    previous, raw.max_silence = raw.max_silence, SHORT_TIMEOUT_SECONDS
    try:
        yield
    finally:
        raw.max_silence = previous


def run_prepared(raw: RawConnection, statement: bytes, values: Mapping[str, object]) -> Cursor:
    """Run a prepared statement; in a pipeline, its rows can be read later."""
    return raw.cursor(row_factory=namedtuple_row).execute(statement, values, prepare=True)


def array(values: Iterable[str | int | None]) -> str:
    """Format a PostgreSQL array literal: `["a", 1, None]` becomes `{"a",1,NULL}`.

    The statement must cast it. This is much faster than letting psycopg adapt a list.
    """
    items = []
    for value in values:
        if isinstance(value, str):
            items.append('"' + value.replace("\\", "\\\\").replace('"', '\\"') + '"')
        else:
            items.append("NULL" if value is None else str(value))
    return "{" + ",".join(items) + "}"


def _check_out(engine: Engine) -> PoolProxiedConnection:
    """Take a connection from the pool. `raw_connection` does not wrap psycopg's errors itself."""
    try:
        return engine.raw_connection()
    except psycopg.Error as error:
        raise exc.DBAPIError.instance(
            None, None, error, psycopg.Error, connection_invalidated=True
        ) from error


def _as_psycopg(connection: object) -> RawConnection:
    if not isinstance(connection, psycopg.Connection):
        raise TypeError(f"expected a connection of psycopg, not {type(connection).__name__}")
    return connection


@contextmanager
def _as_sqlalchemy_errors(raw: RawConnection, invalidate: Callable[[], None]) -> Iterator[None]:
    try:
        yield
    except psycopg.Error as error:
        if raw.closed:
            invalidate()
        raise exc.DBAPIError.instance(
            None, None, error, psycopg.Error, connection_invalidated=raw.closed
        ) from error
