"""Clients of one server, each with its own connections and without hidden retries.

A client that silently repeats a command doubles every step that is not idempotent, and a
socket timeout below the blocking time turns each quiet read into an error.
"""

from collections.abc import Iterator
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

ANSWER = timedelta(seconds=5)
MARGIN = timedelta(seconds=3)
HEALTH_CHECK_SECONDS = 30
MAX_TEXT_LENGTH = 200
_OPTIONS = frozenset(
    {"client_name", "db", "max_connections", "password", "socket_keepalive", "username"}
)
"""What an address may say behind its question mark, beside options of TLS."""


@dataclass(frozen=True, slots=True)
class Connections:
    """One client for the blocking read, one for renewals and one for the rest.

    A renewal must never wait for a connection that a handler or the reader has in use.
    """

    reading: Redis
    renewing: Redis
    rest: Redis

    def close(self) -> None:
        """Close every connection."""
        for client in (self.reading, self.renewing, self.rest):
            client.close()


def connect(url: str, *, block: timedelta, answer: timedelta = ANSWER) -> Connections:
    """Make the clients; nothing is sent before the first command.

    `block` is the longest blocking read, `answer` how long any other reply may take.
    Raises: ConfigurationError when the address cannot be read.
    """
    margin = min(MARGIN, answer)
    return Connections(
        reading=_client(url, answer=max(answer, block + margin), connecting=answer),
        renewing=_client(url, answer=answer, connecting=answer),
        rest=_client(url, answer=answer, connecting=answer),
    )


@contextmanager
def translated() -> Iterator[None]:
    """Turn every error of the driver or the server into StreamUnavailable."""
    try:
        yield
    except RedisTimeoutError as exc:
        raise StreamUnavailable("Redis did not answer in time") from exc
    except RedisConnectionError as exc:
        raise StreamUnavailable(f"Redis cannot be reached: {_short(exc)}") from exc
    except (AskError, ClusterDownError) as exc:  # MovedError is an AskError
        raise StreamUnavailable("this Redis is a cluster; ppcfetch needs a single server") from exc
    except RedisError as exc:
        raise StreamUnavailable(f"Redis refused: {_short(exc)}") from exc


def command(client: Redis, *words: str | int) -> Any:
    """Return the reply to one command; raises the driver's errors: call it in `translated`."""
    return client.execute_command(*words)  # type: ignore[no-untyped-call]


class _Client(Redis):
    """Drops its connections when the server stops being the one that takes writes.

    After a fail-over the address may lead to another server, but open connections still lead to
    the old one.
    """

    def execute_command(self, *args: Any, **options: Any) -> Any:
        """Run one command; after such a refusal the next one connects again."""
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


def _client(url: str, *, answer: timedelta, connecting: timedelta) -> Redis:
    return _Client.from_pool(make_pool(url, answer=answer, connecting=connecting))


def make_pool(url: str, *, answer: timedelta, connecting: timedelta) -> ConnectionPool:
    """Return connections with these deadlines. Raises: ConfigurationError."""
    has_sentinels = url.startswith(sentinel.SCHEMES)
    if not has_sentinels:
        _require_database(url)
    try:
        _refuse_options(url, _OPTIONS | sentinel.OPTIONS if has_sentinels else _OPTIONS)
        pool = (sentinel.sentinel_pool if has_sentinels else ConnectionPool.from_url)(
            url,
            # RESP2 on purpose: replies have one shape on all servers, and the client sends no
            # commands of its own about maintenance or caching.
            protocol=2,
            decode_responses=False,
            retry=Retry(NoBackoff(), 0),
            socket_timeout=answer.total_seconds(),
            socket_connect_timeout=connecting.total_seconds(),
            health_check_interval=HEALTH_CHECK_SECONDS,
        )
        pool.make_connection()  # not connected, but all options are read
    except (TypeError, RedisError):
        raise ConfigurationError(
            "the Redis address has an option of TLS that is wrong, or that only rediss:// takes"
        ) from None
    except ValueError:
        # The driver's text may quote the address, and with it the password.
        raise ConfigurationError(
            "the Redis address cannot be read: use redis://, rediss:// or unix://, and write"
            " a / in the password as %2F"
        ) from None
    return pool


def _refuse_options(url: str, allowed: frozenset[str]) -> None:
    """Refuse options that would change the client's replies or time limits. Raises: ValueError."""
    options = url.partition("?")[2]
    if "@" in options:  # The question mark is a part of the password.
        raise ConfigurationError("the Redis address has a ? before its @: write it as %3F")
    for name in parse_qs(options):
        if not name.startswith("ssl_") and name not in allowed:
            raise ConfigurationError(
                f"the Redis address has an option that ppcfetch does not take: {name[:30]!r}"
            )


def _require_database(url: str) -> None:
    """Refuse an address whose last part is not a number: the driver would use database 0."""
    scheme, _, rest = url.partition("://")
    database = rest.partition("?")[0].rpartition("@")[2].partition("/")[2].rstrip("/")
    if scheme != "unix" and database and not (database.isascii() and database.isdigit()):
        raise ConfigurationError(
            "the Redis address must end with the number of a database, such as redis://host:6379/0"
        )


def _short(error: Exception) -> str:
    """Return the driver's own words; they name host and port but never a user or a password."""
    return str(error)[:MAX_TEXT_LENGTH].rstrip(".")
