"""Connections to PostgreSQL with time limits, in UTC, and the errors that they raise."""

import math
import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from datetime import timedelta
from select import POLLIN, poll
from time import monotonic
from typing import Any
from urllib.parse import unquote

import psycopg
from psycopg.conninfo import make_conninfo
from sqlalchemy import URL, Connection, Engine, NullPool, create_engine, event, exc, make_url, text
from sqlalchemy.pool import ConnectionPoolEntry

from ppcfetch.errors import ConfigurationError, DatabaseFull, DatabaseUnavailable, DatabaseUnfit
from ppcfetch.infrastructure.database.connection import (
    PROMPT_SECONDS,
    GuardedConnection,
    longest_wait,
)
from ppcfetch.infrastructure.database.elastic_pool import IDLE_SECONDS, ElasticPool
from ppcfetch.infrastructure.database.reading import ReadingConnection

__all__ = [
    "Engine",
    "address_of",
    "forgotten_settings",
    "is_read_only",
    "maintenance_engine",
    "make_engine",
    "translated",
]

READER_ROLE = "ppcfetch_reader"
"""May read what pages show, and no secrets; `db upgrade` creates it."""

DRIVER = "postgresql+psycopg"
_POOL_WAIT = timedelta(seconds=5)
_READERS_GROWTH_DELAY = 0.25
"""Seconds. A further connection must plan every statement again, and takes the server 10 MiB."""
_MAINTENANCE_SILENCE = timedelta(seconds=15)
_MIN_LOCK_WAIT = timedelta(seconds=1)
_MIN_STATEMENT = timedelta(seconds=2)

_READER_SETTINGS = {"default_transaction_read_only": "on"}
_COMMON_SETTINGS = {
    "array_nulls": "on",
    "bytea_output": "hex",
    "datestyle": "ISO, MDY",
    "default_transaction_isolation": "read committed",
    "extra_float_digits": "3",
    "gin_fuzzy_search_limit": "0",
    "intervalstyle": "postgres",
    "quote_all_identifiers": "off",
    "standard_conforming_strings": "on",
    "timezone": "UTC",
}
"""What statements and the driver rely on, whatever a server, database, role or PGOPTIONS says."""
_MAINTENANCE_SETTINGS = _COMMON_SETTINGS | {
    "idle_in_transaction_session_timeout": "0",
    "lock_timeout": "0",
    "statement_timeout": "0",
    "transaction_timeout": "0",
}
"""The server ends no long copy."""
_HOST_LIST = re.compile(
    r"(?P<login>[\w+]+://(?:[^@]*@)?)(?P<hosts>[^@/?,]*,[^@/?]*)(?P<rest>[^@]*)"
)
_HOST = re.compile(r"(?:\[(?P<ipv6>[^]]+)]|(?P<name>[^:]+))(?::(?P<port>[0-9]+))?")
_ATTEMPT = re.compile(
    r"^- host: '(.*?)', port: '?(\d+)'?, hostaddr: \S+: (?:.*failed: )?(.*)", re.MULTILINE
)
"""A line of the driver's error after it has tried several hosts."""
_REST_SECONDS = 1.0
_USED_AT = "used_at"
_SETTINGS = "ppcfetch_settings"
"""The execution option that holds what each connection of an engine sets at its start."""
_IN_FORCE = text("""
SELECT lower(name) AS name, setting FROM pg_settings WHERE lower(name) = ANY(:names)
""")

_AWAY_CLASSES = frozenset({"08", "53", "57", "58"})
"""SQLSTATE classes: connection, resources, operator or timeout, system. 57 holds 57014, 57P01."""
_DISK_FULL = "53100"
NO_ROOM = "the database has no room"
"""The beginning of the error of a full disk."""
_READ_ONLY = "25006"
_POOL_GAVE_UP = "This connection is closed"
"""SQLAlchemy's only sign that both a connection and its replacement have failed their ping."""
_UNFIT = {
    "42501": "our user may not do this: {}; ppcfetch db grant lets a login do it",
    "42P01": "the schema does not fit: {}; run: ppcfetch db upgrade",
    "42703": "the schema does not fit: {}; run: ppcfetch db upgrade",
}
"""What to do about a missing privilege, table or column, by SQLSTATE."""
_AWAY_STATES = frozenset({_READ_ONLY, "25P03", "25P04", "40001", "40P01", "55P03"})
"""Read-only, as a standby is until it is promoted; idle too long in a transaction, transaction
timeout, serialisation, deadlock, lock timeout."""


def make_engine(  # noqa: PLR0913 - keywords with defaults
    url: str,
    *,
    application: str,
    pool_size: int,
    lease: timedelta | None = None,
    read_only: bool = False,
    one_plan: bool = False,
    idle_seconds: float = IDLE_SECONDS,
    ping: bool = True,
    growth_delay: float = _READERS_GROWTH_DELAY,
) -> Engine:
    """Return a pool of connections that never wait for long; nothing is connected yet.

    Workers pass their lease: a process that was paused inside a transaction loses the transaction
    before its lease ends, so that the row is free for the next holder. A read-only engine
    cannot write even where the reader's role could not be created. With one_plan, prepared
    statements are planned once instead of at each run; use it for statements that only find rows
    by ID, for which planning takes as long as running. All connections but one are closed after
    idle_seconds without use. Without ping, a connection that broke silently fails one statement;
    that suits a poll, which is repeated anyway. A read-only engine waits growth_delay seconds for
    a connection in use before it opens a third or further one.
    Raises: ConfigurationError if the address is not one of PostgreSQL.
    """
    address = address_of(url)
    # Compiling takes longer than any of our statements, where a distributor has turned it on.
    options = {**_COMMON_SETTINGS, "jit": "off", **_timeouts(lease)}
    if one_plan:
        options["plan_cache_mode"] = "force_generic_plan"
    if read_only:
        options |= _READER_SETTINGS
    engine = create_engine(
        address,
        connect_args=_connect_args(application),
        execution_options={_SETTINGS: options},
        hide_parameters=True,
        isolation_level="REPEATABLE READ" if read_only else "READ COMMITTED",
        poolclass=ElasticPool,
        pool_size=pool_size,
        pool_timeout=_pool_wait(lease).total_seconds(),
        idle_seconds=idle_seconds,
        growth_delay=growth_delay if read_only else 0,
    )
    silence = timedelta(milliseconds=int(options["statement_timeout"]), seconds=PROMPT_SECONDS)
    _guard(engine, options, silence, is_reading=read_only)
    if ping:
        event.listen(engine, "checkin", _note_use)
    event.listen(engine, "checkout", _ping_after_a_rest)
    return engine


def maintenance_engine(url: str, *, silence: timedelta = _MAINTENANCE_SILENCE) -> Engine:
    """Return unpooled connections for statements that may take hours, such as migrations.

    After each such silence they check that the server is still at work, and otherwise give up.
    Raises: ConfigurationError if the address is not one of PostgreSQL.
    """
    engine = create_engine(
        address_of(url),
        connect_args=_connect_args("ppcfetch maintenance"),
        hide_parameters=True,
        isolation_level="READ COMMITTED",
        poolclass=NullPool,
    )
    _guard(engine, _MAINTENANCE_SETTINGS, silence, is_patient=True)
    return engine


def is_read_only(engine: Engine) -> bool:
    """Return whether `make_engine` has made it so. Each of its transactions is one snapshot."""
    settings: Mapping[str, str] = engine.get_execution_options().get(_SETTINGS, {})
    return _READER_SETTINGS.items() <= settings.items()


def forgotten_settings(connection: Connection) -> tuple[str, ...]:
    """Return the names of settings of `make_engine` that are not in force."""
    wanted: dict[str, str] = connection.get_execution_options().get(_SETTINGS, {})
    rows = connection.execute(_IN_FORCE, {"names": list(wanted)})
    in_force = {row.name: row.setting for row in rows}
    return tuple(name for name, value in wanted.items() if in_force.get(name) != value)


def address_of(url: str) -> URL:
    """Return the address with our driver named.

    Raises: ConfigurationError, without the address, since it may hold a password.
    """
    try:
        address = _parsed(url)
    except (exc.ArgumentError, ValueError):
        raise ConfigurationError("the database address cannot be read") from None
    if address.drivername not in {"postgres", "postgresql", DRIVER}:
        raise ConfigurationError(
            f"the database must be PostgreSQL; the address begins with {address.drivername}://"
        )
    if "@" in (address.host or ""):
        raise ConfigurationError("the database address has a second @: write one in it as %40")
    try:
        make_conninfo(**{name: str(value) for name, value in address.query.items()})
    except psycopg.ProgrammingError as error:
        raise ConfigurationError(f"the database address has an {str(error).strip()}") from None
    hosts = ",".join(address.normalized_query.get("host", ()))
    if "," in hosts and "target_session_attrs" not in address.query:
        address = address.update_query_dict({"target_session_attrs": "read-write"})
    return address.set(drivername=DRIVER)


@contextmanager
def translated() -> Iterator[None]:
    """Raise DatabaseUnavailable for errors that mean that the database did not answer.

    If the answer to COMMIT was lost, the work may have been done. Errors of our own making, such as
    wrong syntax, are not translated.
    """
    try:
        yield
    except exc.TimeoutError as error:
        parts = "all connections to the database are busy", longest_wait()
        raise DatabaseUnavailable(": ".join(filter(None, parts))) from error
    except exc.InvalidRequestError as error:
        if error.args != (_POOL_GAVE_UP,):
            raise
        raise DatabaseUnavailable("the database ends each new connection") from error
    except exc.DBAPIError as error:
        if advice := _UNFIT.get(_sqlstate(error) or ""):
            raise DatabaseUnfit(advice.format(_words(error))) from error
        if not _means_away(error):
            raise
        if _sqlstate(error) == _DISK_FULL:
            raise DatabaseFull(f"{NO_ROOM}: {_words(error)}") from error
        if _sqlstate(error) == _READ_ONLY:
            raise DatabaseUnavailable("the database is read-only and refuses writes") from error
        raise DatabaseUnavailable(f"the database gave no answer: {_words(error)}") from error


def _parsed(url: str) -> URL:
    """Read an address, also with libpq's `one:5432,two:5432`, which SQLAlchemy does not know."""
    listed = _HOST_LIST.fullmatch(url)
    if listed is None:
        return make_url(url)
    names, ports = [], []
    for given in listed["hosts"].split(","):
        host = _HOST.fullmatch(given)
        if host is None:
            raise ConfigurationError(
                "the database address has a list of hosts that is not like one:5432,two:5432"
            )
        names.append(unquote(host["ipv6"] or host["name"]))
        ports.append(host["port"] or "5432")
    address = make_url(listed["login"] + listed["rest"])
    return address.update_query_dict({"host": ",".join(names), "port": ",".join(ports)})


def _guard(
    engine: Engine,
    settings: Mapping[str, str],
    silence: timedelta,
    *,
    is_reading: bool = False,
    is_patient: bool = False,
) -> None:
    kind, role = (ReadingConnection, READER_ROLE) if is_reading else (GuardedConnection, None)

    def connect(
        _dialect: object, _record: object, _args: object, parameters: dict[str, Any]
    ) -> GuardedConnection:
        connection = kind.open(parameters, settings, role)
        connection.max_silence = silence.total_seconds()
        connection.is_patient = is_patient
        return connection

    event.listen(engine, "do_connect", connect)


def _connect_args(application: str) -> dict[str, Any]:
    return {
        "application_name": application,
        "client_encoding": "UTF8",
        "connect_timeout": PROMPT_SECONDS,
        "keepalives": 1,
        "keepalives_idle": 10,
        "keepalives_interval": 5,
        "keepalives_count": 3,
        "tcp_user_timeout": 20_000,
    }


def _pool_wait(lease: timedelta | None) -> timedelta:
    return _POOL_WAIT if lease is None else min(_POOL_WAIT, lease / 4)


def _timeouts(lease: timedelta | None) -> dict[str, str]:
    statement, lock, idle = timedelta(seconds=15), timedelta(seconds=5), timedelta(minutes=1)
    if lease is not None:
        statement = max(lease / 2, _MIN_STATEMENT)
        lock = max(lease / 4, _MIN_LOCK_WAIT)
        idle = lease * 2 / 3
    return {
        "statement_timeout": _milliseconds(statement),
        "lock_timeout": _milliseconds(lock),
        "idle_in_transaction_session_timeout": _milliseconds(idle),
    }


def _milliseconds(length: timedelta) -> str:
    return str(max(1, round(length / timedelta(milliseconds=1))))


def _note_use(_connection: object, record: ConnectionPoolEntry) -> None:
    record.info[_USED_AT] = monotonic()


def _ping_after_a_rest(
    connection: GuardedConnection, record: ConnectionPoolEntry, _proxy: object
) -> None:
    """Let the pool replace a connection that broke while nobody used it.

    A ping costs as much as leasing a job. After a short rest it is only sent if the server has said
    something, as it does before it ends a connection.
    """
    is_fresh = monotonic() - record.info.get(_USED_AT, math.inf) < _REST_SECONDS
    if is_fresh and not _has_answer(connection):
        return
    try:
        connection.ping()
    except psycopg.Error as error:
        raise exc.InvalidatePoolError from error


def _has_answer(connection: psycopg.Connection[Any]) -> bool:
    waiting = poll()
    waiting.register(connection.fileno(), POLLIN)
    return bool(waiting.poll(0))


def _means_away(error: exc.DBAPIError) -> bool:
    if error.connection_invalidated or isinstance(error, exc.InterfaceError):
        return True
    state = _sqlstate(error)
    if state is None:
        # Refused, cut off, or the answer to COMMIT lost: the server had no chance to name it.
        return isinstance(error, exc.OperationalError)
    return state[:2] in _AWAY_CLASSES or state in _AWAY_STATES


def _sqlstate(error: exc.DBAPIError) -> str | None:
    state = getattr(error.orig, "sqlstate", None)
    return state if isinstance(state, str) else None


def _words(error: exc.DBAPIError) -> str:
    if attempts := dict.fromkeys(_ATTEMPT.findall(str(error.orig))):
        return ", ".join(f"{host}:{port} ({why})" for host, port, why in attempts)
    first_line = str(error.orig).strip().partition("\n")[0]
    state = _sqlstate(error)
    return f"{first_line} ({state})" if state else first_line
