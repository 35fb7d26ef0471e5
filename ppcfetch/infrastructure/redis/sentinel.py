"""Connect to a Redis primary that is discovered through Redis Sentinel.

The URL is `redis+sentinel://[user:password@]one:26379,two:26379/NAME[/DATABASE]`, or
`rediss+sentinel://` for TLS to all servers. Its credentials are for Redis itself. Those for the
sentinels go in the query parameters `sentinel_username` and `sentinel_password`.
"""

from typing import Any
from urllib.parse import unquote, urlsplit

from redis.connection import parse_url
from redis.sentinel import MasterNotFoundError, Sentinel, SentinelConnectionPool

from ppcfetch.errors import ConfigurationError

SCHEMES = ("redis+sentinel://", "rediss+sentinel://")
OPTIONS = frozenset({"sentinel_password", "sentinel_username"})
DEFAULT_PORT = 26379
MAX_TIMEOUT_SECONDS = 1.0
"""After this timeout, the next sentinel is tried."""
_EXAMPLE = "redis+sentinel://:password@one:26379,two:26379/name/0"


def sentinel_pool(url: str, **options: Any) -> SentinelConnectionPool:
    """Return a pool whose connections ask for the primary each time they connect.

    Raises: ConfigurationError, whose message omits the URL.
    """
    try:
        hosts, name, url_options = _parse_sentinel_url(url)
    except ValueError:
        raise ConfigurationError(f"the Redis address cannot be read: use {_EXAMPLE}") from None
    timeout = min(options["socket_connect_timeout"], MAX_TIMEOUT_SECONDS)
    sentinel_options = {
        **options,
        **{key: value for key, value in url_options.items() if key.startswith("ssl")},
        "username": url_options.pop("sentinel_username", None),
        "password": url_options.pop("sentinel_password", None),
        "socket_timeout": timeout,
        "socket_connect_timeout": timeout,
    }
    sentinels = Sentinel(hosts, sentinel_kwargs=sentinel_options)
    return _SentinelPool(name, sentinels, **options, **url_options)  # type: ignore[no-untyped-call]


def _parse_sentinel_url(url: str) -> tuple[list[tuple[str, int]], str, dict[str, Any]]:
    """Return the sentinels, the primary's name and the driver's arguments. Raises: ValueError."""
    scheme, _, after_scheme = url.partition("://")
    before_query, _, query = after_scheme.partition("?")
    login, _, location = before_query.rpartition("@")
    host_list, name, *path_rest = location.rstrip("/").split("/")
    if not name or "/" in login or "#" in login:
        raise ValueError
    hosts = []
    for host_text in host_list.split(","):
        host = urlsplit(f"//{host_text}")
        if not host.hostname:
            raise ValueError
        hosts.append((host.hostname, host.port or DEFAULT_PORT))
    database = int("/".join(path_rest) or 0)  # This also rejects any further parts of the path.
    # Let the driver parse the credentials and options, from a URL with a dummy host.
    url_options = parse_url(f"redis://{login}@primary/{database}?{query}")  # type: ignore[no-untyped-call]
    del url_options["host"]
    return hosts, unquote(name), url_options | {"ssl": scheme.startswith("rediss")}


class _SentinelPool(SentinelConnectionPool):
    def get_connection(self, *args: Any, **options: Any) -> Any:
        """Return a connection. Replace the driver's error, which dumps all client arguments."""
        try:
            return super().get_connection(*args, **options)
        except MasterNotFoundError as error:
            # The driver's text quotes one exception for each sentinel that failed.
            reason = "the name is wrong, or a failover is under way"
            if "AuthenticationError" in str(error):
                reason = "they refuse our sentinel_password"
            elif str(error).count("Error") >= len(self.sentinel_manager.sentinels):
                reason = "none of them answers; check their addresses and the options of TLS"
            message = f"no sentinel names a working primary {self.service_name!r}: {reason}"
            raise MasterNotFoundError(message) from None

    def disconnect(self, inuse_connections: bool = True) -> None:  # noqa: FBT001, FBT002 - the driver's
        """Close connections. With `inuse_connections`, also disconnect from the sentinels."""
        super().disconnect(inuse_connections)
        if inuse_connections:
            self.sentinel_manager.close()
