"""Create Redis clients with explicit timeouts and no automatic retries, and translate errors.

An automatic retry would repeat commands that are not idempotent. The client for blocking reads gets
a socket timeout above the blocking time, or every read of an empty stream would fail.
"""

import ssl
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import timedelta
from typing import Any
from urllib.parse import parse_qs

from redis import ConnectionPool, Redis
from redis.backoff import NoBackoff
from redis.exceptions import (
    AskError,
    BusyLoadingError,
    ClusterDownError,
    MasterDownError,
    ReadOnlyError,
    RedisError,
    ResponseError,
)
from redis.exceptions import ConnectionError as RedisConnectionError
from redis.exceptions import TimeoutError as RedisTimeoutError
from redis.retry import Retry

from ppcfetch.errors import ConfigurationError, StreamUnavailable
from ppcfetch.infrastructure.redis import sentinel
from ppcfetch.infrastructure.tls import find_system_authorities

REDIS_TIMEOUT = timedelta(seconds=5)
BLOCKING_MARGIN = timedelta(seconds=3)
"""The time that a blocking read may take beyond its blocking time."""
HEALTH_CHECK_SECONDS = 30
_MAX_ERROR_LENGTH = 200
_URL_OPTIONS = frozenset(
    {"client_name", "db", "max_connections", "password", "socket_keepalive", "username"}
)
"""The query parameters that a Redis URL may have, besides the `ssl_*` options."""


@dataclass(frozen=True, slots=True)
class Connections:
    """Separate clients for blocking stream reads, lease renewals, and all other commands.

    Renewing a job's lease must never wait for a connection that a job or the reader is using.
    """

    reading: Redis
    renewing: Redis
    general: Redis

    def close(self) -> None:
        """Close every connection."""
        for client in (self.reading, self.renewing, self.general):
            client.close()


def connect(url: str, *, block: timedelta, answer: timedelta = REDIS_TIMEOUT) -> Connections:
    """Create the clients. They do not connect until their first command.

    `block` is the longest blocking read, and `answer` is the timeout for all other responses.
    Raises: ConfigurationError if the URL is invalid.
    """
    blocking_timeout = max(answer, block + min(BLOCKING_MARGIN, answer))
    return Connections(
        reading=_make_client(url, timeout=blocking_timeout, connect_timeout=answer),
        renewing=_make_client(url, timeout=answer, connect_timeout=answer),
        general=_make_client(url, timeout=answer, connect_timeout=answer),
    )


@contextmanager
def translate_redis_errors() -> Iterator[None]:
    """Turn every error of the driver or the server into StreamUnavailable."""
    try:
        yield
    except RedisTimeoutError as exc:
        raise StreamUnavailable("Redis did not answer in time") from exc
    except RedisConnectionError as exc:
        raise StreamUnavailable(f"Redis cannot be reached: {_error_text(exc)}") from exc
    except (AskError, ClusterDownError) as exc:  # MovedError is an AskError
        raise StreamUnavailable("this Redis is a cluster; ppcfetch needs a single server") from exc
    except RedisError as exc:
        raise StreamUnavailable(f"Redis refused: {_error_text(exc)}") from exc


def command(client: Redis, *words: str | int) -> Any:
    """Run a raw command and return its response. Call this inside `translate_redis_errors`."""
    return client.execute_command(*words)  # type: ignore[no-untyped-call]


class _FailoverClient(Redis):
    """A client that drops its idle connections when the server is no longer the primary.

    After a failover the URL may lead to a new server, while open connections still lead to the old.
    """

    def execute_command(self, *args: Any, **options: Any) -> Any:
        """Run a command. If the server is not a working primary, reconnect for the next one."""
        try:
            return super().execute_command(*args, **options)  # type: ignore[no-untyped-call]
        except (BusyLoadingError, ResponseError) as exc:
            if _is_from_wrong_server(exc):
                self.connection_pool.disconnect(inuse_connections=False)
            raise


def _is_from_wrong_server(exc: RedisError) -> bool:
    # Redis 6.2 wraps the refusal of a script's write in an error about the script.
    refusals = (BusyLoadingError, MasterDownError, ReadOnlyError)
    return isinstance(exc, refusals) or "-READONLY " in str(exc)


def _make_client(url: str, *, timeout: timedelta, connect_timeout: timedelta) -> Redis:
    pool = make_pool(url, timeout=timeout, connect_timeout=connect_timeout)
    return _FailoverClient.from_pool(pool)


def make_pool(url: str, *, timeout: timedelta, connect_timeout: timedelta) -> ConnectionPool:
    """Return a connection pool. Raises: ConfigurationError if the URL is invalid."""
    create_pool: Callable[..., ConnectionPool]
    if url.startswith(sentinel.SCHEMES):
        allowed_options = _URL_OPTIONS | sentinel.OPTIONS
        create_pool = sentinel.sentinel_pool
    else:
        _validate_database_number(url)
        allowed_options = _URL_OPTIONS
        create_pool = ConnectionPool.from_url
    try:
        _validate_options(url, allowed_options)
        pool = create_pool(
            url,
            # RESP2 on purpose: replies have one shape on all servers, and the client sends no
            # commands of its own about maintenance or caching.
            protocol=2,
            decode_responses=False,
            retry=Retry(NoBackoff(), 0),
            socket_timeout=timeout.total_seconds(),
            socket_connect_timeout=connect_timeout.total_seconds(),
            health_check_interval=HEALTH_CHECK_SECONDS,
            **_tls_options(url),
        )
        pool.make_connection()  # validates the options without connecting
    except TypeError, RedisError:
        raise ConfigurationError(
            "the Redis address has an option of TLS that is wrong, or that only rediss:// takes"
        ) from None
    except ValueError:
        # The driver's text may quote the URL, and with it the password.
        raise ConfigurationError(
            "the Redis address cannot be read: use redis://, rediss:// or unix://, and write"
            " a / in the password as %2F"
        ) from None
    return pool


def _tls_options(url: str) -> dict[str, Any]:
    """Return the driver's options for a `rediss://` URL, except those that the URL sets itself.

    The connection trusts the system's authorities. A company's own authority may be among them, so
    Python's strict checks are turned off, as `tls.py` does for mail.
    """
    options: dict[str, Any] = {}
    if not url.startswith("rediss"):
        return options
    names = parse_qs(url.partition("?")[2])
    if "ssl_ca_certs" not in names:
        options["ssl_ca_certs"] = find_system_authorities()
    if not any(name.endswith("_verify_flags") for name in names):
        options["ssl_exclude_verify_flags"] = [ssl.VERIFY_X509_STRICT]
    return options


def _validate_options(url: str, allowed: frozenset[str]) -> None:
    """Raise ConfigurationError for URL options that could change responses or timeouts."""
    options = url.partition("?")[2]
    if "@" in options:  # The question mark is a part of the password.
        raise ConfigurationError("the Redis address has a ? before its @: write it as %3F")
    for name in parse_qs(options):
        if not name.startswith("ssl_") and name not in allowed:
            raise ConfigurationError(
                f"the Redis address has an option that ppcfetch does not take: {name[:30]!r}"
            )


def _validate_database_number(url: str) -> None:
    """Reject a URL whose path is not a number: the driver would silently use database 0."""
    scheme, _, location = url.partition("://")
    host_and_path = location.partition("?")[0].rpartition("@")[2]
    database = host_and_path.partition("/")[2].rstrip("/")
    is_number = database.isascii() and database.isdigit()
    if scheme != "unix" and database and not is_number:
        raise ConfigurationError(
            "the Redis address must end with the number of a database, such as redis://host:6379/0"
        )


def _error_text(error: Exception) -> str:
    """Return the driver's message, truncated. It names host and port, but never credentials."""
    return str(error)[:_MAX_ERROR_LENGTH].rstrip(".")
