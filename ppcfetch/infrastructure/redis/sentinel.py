"""Addresses of a Redis whose primary is named by sentinels.

`redis+sentinel://[user:password@]one:26379,two:26379/NAME[/DATABASE]`, or `rediss+sentinel://` for
TLS to all of them. The login is that of Redis; `sentinel_username` and `sentinel_password` are
options.
"""

from typing import Any
from urllib.parse import unquote, urlsplit

from redis.connection import parse_url
from redis.sentinel import MasterNotFoundError, Sentinel, SentinelConnectionPool

from ppcfetch.errors import ConfigurationError

SCHEMES = ("redis+sentinel://", "rediss+sentinel://")
OPTIONS = frozenset({"sentinel_password", "sentinel_username"})
PORT = 26379
MAX_ANSWER_SECONDS = 1.0
"""Then the next sentinel is asked."""
_EXAMPLE = "redis+sentinel://:password@one:26379,two:26379/name/0"


def sentinel_pool(url: str, **options: Any) -> SentinelConnectionPool:
    """Return a pool whose connections ask for the primary each time they connect.

    Raises: ConfigurationError, without the address.
    """
    try:
        hosts, name, given = _parse(url)
    except ValueError:
        raise ConfigurationError(f"the Redis address cannot be read: use {_EXAMPLE}") from None
    wait = min(options["socket_connect_timeout"], MAX_ANSWER_SECONDS)
    for_sentinels = {
        **options,
        **{key: value for key, value in given.items() if key.startswith("ssl")},
        "username": given.pop("sentinel_username", None),
        "password": given.pop("sentinel_password", None),
        "socket_timeout": wait,
        "socket_connect_timeout": wait,
    }
    sentinels = Sentinel(hosts, sentinel_kwargs=for_sentinels)
    return _Pool(name, sentinels, **options, **given)  # type: ignore[no-untyped-call]


def _parse(url: str) -> tuple[list[tuple[str, int]], str, dict[str, Any]]:
    """Return the sentinels, the primary's name and the driver's arguments. Raises: ValueError."""
    scheme, _, rest = url.partition("://")
    rest, _, query = rest.partition("?")
    login, _, rest = rest.rpartition("@")
    listed, name, *database = rest.rstrip("/").split("/")
    parts = [urlsplit(f"//{host}") for host in listed.split(",")]
    hosts = [(part.hostname, part.port or PORT) for part in parts if part.hostname]
    if not name or len(hosts) < len(parts) or {"/", "#"} & set(login):
        raise ValueError
    number = int("/".join(database) or 0)
    given = parse_url(f"redis://{login}@primary/{number}?{query}")  # type: ignore[no-untyped-call]
    del given["host"]
    return hosts, unquote(name), given | {"ssl": scheme.startswith("rediss")}


class _Pool(SentinelConnectionPool):
    def get_connection(self, *args: Any, **options: Any) -> Any:
        """Return a connection. The driver's error begins with all arguments of its clients."""
        try:
            return super().get_connection(*args, **options)
        except MasterNotFoundError as error:
            why = "the name is wrong, or a failover is under way"
            if "AuthenticationError" in str(error):
                why = "they refuse our sentinel_password"
            elif str(error).count("Error") >= len(self.sentinel_manager.sentinels):
                why = "none of them answers; check their addresses and the options of TLS"
            message = f"no sentinel names a working primary {self.service_name!r}: {why}"
            raise MasterNotFoundError(message) from None

    def disconnect(self, inuse_connections: bool = True) -> None:  # noqa: FBT001, FBT002 - the driver's
        """Close connections; with all of them, also those to the sentinels."""
        super().disconnect(inuse_connections)
        if inuse_connections:
            self.sentinel_manager.close()
