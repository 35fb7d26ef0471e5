"""Create SQLAlchemy engines for PostgreSQL, with timeouts and in UTC, and translate errors.

`make_engine` is for normal work, and `maintenance_engine` for migrations and backups. Callers wrap
their queries in `translate_db_errors`, so that an outage raises `DatabaseUnavailable`.
"""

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
from sqlalchemy import URL, Connection, Engine, NullPool, create_engine, event, exc, make_url
from sqlalchemy.pool import ConnectionPoolEntry

from ppcfetch.errors import ConfigurationError, DatabaseFull, DatabaseUnavailable, DatabaseUnfit
from ppcfetch.infrastructure.database.cached_plans import ReadingConnection
from ppcfetch.infrastructure.database.connection import SHORT_TIMEOUT_SECONDS, GuardedConnection
from ppcfetch.infrastructure.database.elastic_pool import IDLE_SECONDS, ElasticPool
from ppcfetch.infrastructure.database.host_health import longest_wait
from ppcfetch.infrastructure.database.read_only_spells import replace_read_only_sessions
from ppcfetch.infrastructure.database.sql import run_sql

__all__ = [
    "Connection",
    "Engine",
    "is_read_only",
    "maintenance_engine",
    "make_engine",
    "parse_database_url",
    "settings_not_in_force",
    "translate_db_errors",
]

DRIVER = "postgresql+psycopg"
_POOL_TIMEOUT = timedelta(seconds=5)
_READ_ONLY_GROWTH_DELAY = 0.25
"""In seconds. A new connection must plan every statement again, and costs the server 10 MiB."""
_MAINTENANCE_TIMEOUT = timedelta(seconds=15)
_MIN_LOCK_TIMEOUT = timedelta(seconds=1)
_MIN_STATEMENT_TIMEOUT = timedelta(seconds=2)

_READ_ONLY_SETTINGS = {"default_transaction_read_only": "on"}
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
"""Our SQL and psycopg rely on these, so they override server, database, role and PGOPTIONS."""
_MAINTENANCE_SETTINGS = _COMMON_SETTINGS | {
    "idle_in_transaction_session_timeout": "0",
    "lock_timeout": "0",
    "statement_timeout": "0",
    "transaction_timeout": "0",
}
"""Server-side timeouts are off, so that a long COPY is not cancelled."""
# Splits `postgresql://me@one:5432,two:5432/db` before and after its list of hosts.
_MULTI_HOST_URL_PATTERN = re.compile(
    r"(?P<login>[\w+]+://(?:[^@]*@)?)"  # postgresql://me@
    r"(?P<hosts>[^@/?,]*,[^@/?]*)"  # one:5432,two:5432
    r"(?P<path>[^@]*)"  # /db, and any options
)
# Matches `one`, `one:5432` or `[::1]:5432`.
_HOST_PATTERN = re.compile(r"(?:\[(?P<ipv6>[^]]+)]|(?P<name>[^:]+))(?::(?P<port>[0-9]+))?")
_HOST_ERROR_PATTERN = re.compile(
    r"^- host: '(.*?)', port: '?(\d+)'?, hostaddr: \S+: (?:.*failed: )?(.*)", re.MULTILINE
)
"""Captures host, port and reason from each line of the driver's error about several hosts."""
_PING_AFTER_SECONDS = 1.0
_USED_AT_KEY = "used_at"
_SETTINGS_KEY = "ppcfetch_settings"
"""The name of the execution option that holds the PostgreSQL settings of an engine's sessions."""

_UNAVAILABLE_CLASSES = frozenset({"08", "53", "57", "58"})
"""SQLSTATE classes: connection, resources, intervention (timeout or shutdown), system error."""
_DISK_FULL_STATE = "53100"
NO_ROOM = "the database has no room"
"""The error message for a full disk begins with this text."""
_READ_ONLY_STATE = "25006"
_RECONNECT_FAILED_MESSAGE = "This connection is closed"
"""SQLAlchemy's only sign that both a connection and its replacement have failed their ping."""
_ADVICE_BY_STATE = {
    "42501": "our user may not do this: {}; ppcfetch db grant lets a login do it",
    "42P01": "the schema does not fit: {}; run: ppcfetch db upgrade",
    "42703": "the schema does not fit: {}; run: ppcfetch db upgrade",
}
"""What to do about a missing privilege, table or column, by SQLSTATE."""
_UNAVAILABLE_STATES = frozenset(
    {
        _READ_ONLY_STATE,  # as a standby is until it is promoted
        "25P03",  # idle for too long in a transaction
        "25P04",  # transaction timeout
        "40001",  # serialisation failure
        "40P01",  # deadlock
        "55P03",  # lock timeout
    }
)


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
    growth_delay: float = _READ_ONLY_GROWTH_DELAY,
) -> Engine:
    """Return a pooled engine with timeouts on every wait. It connects on first use.

    - `lease` is how long a worker may hold a job. Timeouts are derived from it, so that a frozen
      worker loses its row locks before another worker takes the job over.
    - `read_only` makes every transaction a read-only snapshot.
    - `one_plan` plans prepared statements only once. Use it for lookups by ID, for which planning
      takes as long as running.
    - After `idle_seconds` without use, all connections but one are closed.
    - Without `ping`, a silently broken connection fails one statement, which is fine for polling.
    - `growth_delay` is how many seconds a read-only engine waits for a busy connection before it
      opens a third or further one.

    Raises: ConfigurationError if the URL is not a PostgreSQL URL.
    """
    parsed_url = parse_database_url(url)
    # JIT compilation, which some distributions enable, takes longer than any of our statements.
    settings = {**_COMMON_SETTINGS, "jit": "off", **_timeout_settings(lease)}
    if one_plan:
        settings["plan_cache_mode"] = "force_generic_plan"
    if read_only:
        settings |= _READ_ONLY_SETTINGS
        isolation_level = "REPEATABLE READ"
    else:
        isolation_level = "READ COMMITTED"
        growth_delay = 0
    pool_timeout = _POOL_TIMEOUT
    if lease is not None:
        pool_timeout = min(_POOL_TIMEOUT, lease / 4)
    engine = create_engine(
        parsed_url,
        connect_args=_connect_args(application),
        execution_options={_SETTINGS_KEY: settings},
        hide_parameters=True,
        isolation_level=isolation_level,
        poolclass=ElasticPool,
        pool_size=pool_size,
        pool_timeout=pool_timeout.total_seconds(),
        idle_seconds=idle_seconds,
        growth_delay=growth_delay,
    )
    # The client waits a little longer than the server, so that the server's timeout fires first.
    statement_timeout = timedelta(milliseconds=int(settings["statement_timeout"]))
    client_timeout = statement_timeout + timedelta(seconds=SHORT_TIMEOUT_SECONDS)
    _use_guarded_connections(engine, settings, client_timeout, read_only=read_only)
    if ping:
        event.listen(engine, "checkin", _record_use)
    event.listen(engine, "checkout", _ping_if_idle)
    if not read_only:
        replace_read_only_sessions(engine, after=pool_timeout)
    return engine


def maintenance_engine(url: str, *, silence: timedelta = _MAINTENANCE_TIMEOUT) -> Engine:
    """Return an unpooled engine for statements that may take hours, such as migrations.

    Whenever `silence` passes without a response, it gives up unless the server is still working.
    Raises: ConfigurationError if the URL is not a PostgreSQL URL.
    """
    engine = create_engine(
        parse_database_url(url),
        connect_args=_connect_args("ppcfetch maintenance"),
        hide_parameters=True,
        isolation_level="READ COMMITTED",
        poolclass=NullPool,
    )
    _use_guarded_connections(engine, _MAINTENANCE_SETTINGS, silence, waits_while_active=True)
    return engine


def is_read_only(engine: Engine) -> bool:
    """Return whether the engine was made with `read_only`, so each transaction is a snapshot."""
    settings: Mapping[str, str] = engine.get_execution_options().get(_SETTINGS_KEY, {})
    return _READ_ONLY_SETTINGS.items() <= settings.items()


def settings_not_in_force(connection: Connection) -> tuple[str, ...]:
    """Return the names of the settings that `make_engine` requested but the session lacks."""
    expected: dict[str, str] = connection.get_execution_options().get(_SETTINGS_KEY, {})
    names = list(expected)
    session_settings = t"""
        SELECT lower(name) AS name, setting FROM pg_settings WHERE lower(name) = ANY({names})
    """
    rows = run_sql(connection, session_settings)
    actual = {row.name: row.setting for row in rows}
    return tuple(name for name, value in expected.items() if actual.get(name) != value)


def parse_database_url(url: str) -> URL:
    """Parse and validate a database URL, and select the psycopg driver in it.

    Raises: ConfigurationError, whose message omits the URL because it may contain a password.
    """
    try:
        parsed_url = _parse_url(url)
    except exc.ArgumentError, ValueError:
        raise ConfigurationError("the database address cannot be read") from None
    if parsed_url.drivername not in {"postgres", "postgresql", DRIVER}:
        raise ConfigurationError(
            f"the database must be PostgreSQL; the address begins with {parsed_url.drivername}://"
        )
    if "@" in (parsed_url.host or ""):
        raise ConfigurationError("the database address has a second @: write one in it as %40")
    try:
        make_conninfo(**{name: str(value) for name, value in parsed_url.query.items()})
    except psycopg.ProgrammingError as error:
        raise ConfigurationError(f"the database address has an {str(error).strip()}") from None
    hosts = ",".join(parsed_url.normalized_query.get("host", ()))
    # Of several hosts, connect to the primary rather than a standby.
    if "," in hosts and "target_session_attrs" not in parsed_url.query:
        parsed_url = parsed_url.update_query_dict({"target_session_attrs": "read-write"})
    return parsed_url.set(drivername=DRIVER)


@contextmanager
def translate_db_errors() -> Iterator[None]:
    """Translate outages to DatabaseUnavailable, and schema or privilege errors to DatabaseUnfit.

    If the response to COMMIT was lost, the transaction may still have committed. Programming
    errors, such as wrong syntax, are not translated.
    """
    try:
        yield
    except exc.TimeoutError as error:
        message = "all connections to the database are busy"
        if cause := longest_wait():
            message += f": {cause}"
        raise DatabaseUnavailable(message) from error
    except exc.InvalidRequestError as error:
        if error.args != (_RECONNECT_FAILED_MESSAGE,):
            raise
        raise DatabaseUnavailable("the database ends each new connection") from error
    except exc.DBAPIError as error:
        state = _sqlstate(error) or ""
        if state in _ADVICE_BY_STATE:
            raise DatabaseUnfit(_ADVICE_BY_STATE[state].format(_error_text(error))) from error
        if not _means_unavailable(error):
            raise
        if state == _DISK_FULL_STATE:
            raise DatabaseFull(f"{NO_ROOM}: {_error_text(error)}") from error
        if state == _READ_ONLY_STATE:
            raise DatabaseUnavailable("the database is read-only and refuses writes") from error
        raise DatabaseUnavailable(f"the database gave no answer: {_error_text(error)}") from error


def _parse_url(url: str) -> URL:
    """Parse a URL, also with libpq's `one:5432,two:5432`, which SQLAlchemy does not know."""
    url_match = _MULTI_HOST_URL_PATTERN.fullmatch(url)
    if url_match is None:
        return make_url(url)
    names, ports = [], []
    for host_text in url_match["hosts"].split(","):
        host = _HOST_PATTERN.fullmatch(host_text)
        if host is None:
            raise ConfigurationError(
                "the database address has a list of hosts that is not like one:5432,two:5432"
            )
        names.append(unquote(host["ipv6"] or host["name"]))
        ports.append(host["port"] or "5432")
    parsed_url = make_url(url_match["login"] + url_match["path"])
    return parsed_url.update_query_dict({"host": ",".join(names), "port": ",".join(ports)})


def _use_guarded_connections(
    engine: Engine,
    settings: Mapping[str, str],
    timeout: timedelta,
    *,
    read_only: bool = False,
    waits_while_active: bool = False,
) -> None:
    """Make the engine open connections that give up after `timeout` without a response.

    With `waits_while_active`, they keep waiting as long as the server is seen to be working.
    """
    connection_class = ReadingConnection if read_only else GuardedConnection

    def connect(
        _dialect: object, _record: object, _args: object, parameters: dict[str, Any]
    ) -> GuardedConnection:
        connection = connection_class.open(parameters, settings)
        connection.max_silence = timeout.total_seconds()
        connection.waits_while_active = waits_while_active
        return connection

    event.listen(engine, "do_connect", connect)


def _connect_args(application: str) -> dict[str, Any]:
    return {
        "application_name": application,
        "client_encoding": "UTF8",
        "connect_timeout": SHORT_TIMEOUT_SECONDS,
        "keepalives": 1,
        "keepalives_idle": 10,
        "keepalives_interval": 5,
        "keepalives_count": 3,
        "tcp_user_timeout": 20_000,
    }


def _timeout_settings(lease: timedelta | None) -> dict[str, str]:
    """Return the server's timeouts: 30, 15 and 40 seconds for a lease of one minute."""
    if lease is None:
        statement = timedelta(seconds=15)
        lock = timedelta(seconds=5)
        idle = timedelta(minutes=1)
    else:
        statement = max(lease / 2, _MIN_STATEMENT_TIMEOUT)
        lock = max(lease / 4, _MIN_LOCK_TIMEOUT)
        idle = lease * 2 / 3
    return {
        "statement_timeout": _milliseconds(statement),
        "lock_timeout": _milliseconds(lock),
        "idle_in_transaction_session_timeout": _milliseconds(idle),
    }


def _milliseconds(length: timedelta) -> str:
    return str(max(1, round(length / timedelta(milliseconds=1))))


def _record_use(_connection: object, record: ConnectionPoolEntry) -> None:
    record.info[_USED_AT_KEY] = monotonic()


def _ping_if_idle(
    connection: GuardedConnection, record: ConnectionPoolEntry, _proxy: object
) -> None:
    """Ping on checkout, so that the pool replaces a connection that broke while idle.

    A ping costs as much as leasing a job. So a recently used connection is pinged only if it has
    unread data, which the server sends before it closes a connection.
    """
    # Without a recorded use (a new connection, or `ping=False`), it counts as recently used.
    used_at = record.info.get(_USED_AT_KEY)
    was_used_recently = used_at is None or monotonic() - used_at < _PING_AFTER_SECONDS
    if was_used_recently and not _has_unread_data(connection):
        return
    try:
        connection.ping()
    except psycopg.Error as error:
        raise exc.InvalidatePoolError from error


def _has_unread_data(connection: psycopg.Connection[Any]) -> bool:
    poller = poll()
    poller.register(connection.fileno(), POLLIN)
    return bool(poller.poll(0))


def _means_unavailable(error: exc.DBAPIError) -> bool:
    if error.connection_invalidated or isinstance(error, exc.InterfaceError):
        return True
    state = _sqlstate(error)
    if state is None:
        # The connection was refused or lost, perhaps during COMMIT, so the server sent no code.
        return isinstance(error, exc.OperationalError)
    return state[:2] in _UNAVAILABLE_CLASSES or state in _UNAVAILABLE_STATES


def _sqlstate(error: exc.DBAPIError) -> str | None:
    state = getattr(error.orig, "sqlstate", None)
    return state if isinstance(state, str) else None


def _error_text(error: exc.DBAPIError) -> str:
    """Summarise the driver's error in one line; if it tried several hosts, name each failure."""
    failures = dict.fromkeys(_HOST_ERROR_PATTERN.findall(str(error.orig)))  # without duplicates
    if failures:
        return ", ".join(f"{host}:{port} ({reason})" for host, port, reason in failures)
    first_line = str(error.orig).strip().partition("\n")[0]
    state = _sqlstate(error)
    return f"{first_line} ({state})" if state else first_line
