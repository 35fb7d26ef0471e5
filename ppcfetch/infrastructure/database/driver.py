"""The driver below SQLAlchemy, for pipelines and for statements that run very often.

A statement costs the driver a fifth of what it costs through SQLAlchemy.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, TypeAlias

import psycopg
from psycopg.rows import namedtuple_row
from sqlalchemy import Connection, Engine, PoolProxiedConnection, exc

from ppcfetch.infrastructure.database.connection import PROMPT_SECONDS, GuardedConnection

Raw: TypeAlias = psycopg.Connection[Any]
"""The driver's connection."""
Cursor: TypeAlias = psycopg.Cursor[Any]
"""Rows of a statement, by the names of their columns."""


@contextmanager
def driver(connection: Connection) -> Iterator[Raw]:
    """Lend the driver's connection inside SQLAlchemy's transaction.

    Errors of the driver are raised as those of SQLAlchemy, which `translated` understands. A broken
    connection does not return to the pool.
    """
    raw = _raw(connection.connection.driver_connection)
    with _errors_of_sqlalchemy(raw, connection.invalidate):
        yield raw


@contextmanager
def lent(engine: Engine) -> Iterator[Raw]:
    """Lend a connection of the pool without SQLAlchemy; errors are those of `driver`.

    Each statement is its own transaction. Behind a pooler, where time limits exist only within
    a transaction, all are in one.
    """
    taken = _borrowed(engine)
    try:
        raw = _raw(taken.driver_connection)
        with _errors_of_sqlalchemy(raw, taken.invalidate):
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
        if taken.is_valid:
            taken.close()


@contextmanager
def patient(raw: Raw) -> Iterator[None]:
    """Wait for long statements for as long as the server is seen to work on them."""
    if not isinstance(raw, GuardedConnection):
        yield
        return
    before, raw.is_patient = raw.is_patient, True
    try:
        yield
    finally:
        raw.is_patient = before


@contextmanager
def impatient(raw: Raw) -> Iterator[None]:
    """Give up on a silent server soon, for statements that give it almost nothing to do."""
    if not isinstance(raw, GuardedConnection):
        yield
        return
    before, raw.max_silence = raw.max_silence, PROMPT_SECONDS
    try:
        yield
    finally:
        raw.max_silence = before


def ask(raw: Raw, statement: bytes, values: Mapping[str, object]) -> Cursor:
    """Run a prepared statement; in a pipeline, its rows can be read later."""
    return raw.cursor(row_factory=namedtuple_row).execute(statement, values, prepare=True)


def array(values: Iterable[str | int | None]) -> str:
    """Write an array for a statement that casts it; the driver takes much longer for a list."""
    items = [
        '"' + value.replace("\\", "\\\\").replace('"', '\\"') + '"'
        if isinstance(value, str)
        else "NULL"
        if value is None
        else str(value)
        for value in values
    ]
    return "{" + ",".join(items) + "}"


def _borrowed(engine: Engine) -> PoolProxiedConnection:
    """Return a connection of the pool; here SQLAlchemy does not translate the driver's errors."""
    try:
        return engine.raw_connection()
    except psycopg.Error as error:
        raise exc.DBAPIError.instance(
            None, None, error, psycopg.Error, connection_invalidated=True
        ) from error


def _raw(connection: object) -> Raw:
    if not isinstance(connection, psycopg.Connection):
        raise TypeError(f"expected a connection of psycopg, not {type(connection).__name__}")
    return connection


@contextmanager
def _errors_of_sqlalchemy(raw: Raw, invalidate: Callable[[], None]) -> Iterator[None]:
    try:
        yield
    except psycopg.Error as error:
        if raw.closed:
            invalidate()
        raise exc.DBAPIError.instance(
            None, None, error, psycopg.Error, connection_invalidated=raw.closed
        ) from error
