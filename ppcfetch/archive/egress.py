"""Egresses, and the parser for the PPCFETCH_PROXIES setting that defines them.

An egress is a network route to Google's ad archive: a proxy such as ``proxy.example:8080``, or the
direct connection. Each egress has its own rate limit, and cools down separately after failures.
"""

import re
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import timedelta
from itertools import takewhile
from urllib.parse import SplitResult, unquote_to_bytes, urlsplit

DIRECT = "direct"
"""The name of the egress without a proxy."""

SCHEMES = {"http": "http", "https": "https", "socks5": "socks5h", "socks5h": "socks5h"}
"""Maps each accepted scheme to the one used. With socks5h, the proxy does the DNS resolution."""
MAX_PROXIES = 100
MAX_CREDENTIAL_BYTES = 255
MAX_PORT = 65_535

_HOST_PATTERN = re.compile(r"[a-z0-9_.-]{1,253}|[0-9a-f:.]{2,45}", re.IGNORECASE)
_FORMAT_HINT = (
    "must be http://, https:// or socks5://, then host:port or user:password@host:port;"
    " write / ? # @ and , in a user name or password as %2F %3F %23 %40 and %2C"
)


@dataclass(frozen=True, slots=True)
class Permit:
    """The rate limiter's permission for one call to the archive over the named egress."""

    egress: str


@dataclass(frozen=True, slots=True)
class Proxy:
    """A configured HTTP or SOCKS proxy."""

    name: str
    """The host:port, as used in Redis keys, logs and tables. Duplicates get a suffix: #2, #3 …"""
    url: str
    """The proxy's URL without credentials."""
    credentials: tuple[bytes, bytes] | None = field(default=None, repr=False)
    """User and password."""


@dataclass(frozen=True, slots=True)
class EgressStatus:
    """The current rate-limit status of an egress, for display to operators."""

    name: str
    rest: timedelta
    """The remaining cooldown, during which the egress must not be used."""
    trying: bool
    """Whether the cooldown is over and one trial call may test the egress."""
    rate: float
    """The fraction of the full request rate that is currently allowed."""
    why: str
    """The reason for the cooldown or slowdown; empty if there is neither."""

    @property
    def state(self) -> str:
        """A short label for the status."""
        if self.rest:
            return "resting"
        if self.trying:
            return "on trial"
        return "slowed" if self.rate < 1 else "well"


def parse_proxies(text: str) -> tuple[Proxy, ...]:
    """Parse a list of proxy URLs separated by commas or spaces.

    Raises: ValueError, worded to follow the setting's name. It gives the invalid entry's number but
    not its text, which may contain a password.
    """
    entries = [entry for entry in re.split(r"[\s,]+", text) if entry]
    if len(entries) > MAX_PROXIES:
        message = f"are {len(entries)}, at most {MAX_PROXIES} are allowed"
        raise ValueError(message)
    proxies = []
    occurrences: Counter[str] = Counter()
    for index, entry in enumerate(entries):
        number = index + 1
        parts = _split_url(entry, number, later_entries=entries[index + 1 :])
        host_port = parts.netloc.rpartition("@")[2].lower()
        occurrences[host_port] += 1
        name = host_port
        if occurrences[host_port] > 1:
            name += f"#{occurrences[host_port]}"
        url = f"{SCHEMES[parts.scheme]}://{host_port}"
        proxies.append(Proxy(name, url, _parse_credentials(parts, number)))
    return tuple(proxies)


def egress_names(proxies: tuple[Proxy, ...]) -> tuple[str, ...]:
    """Return the names of all egresses: the proxies, or the direct one if there are none."""
    return tuple(proxy.name for proxy in proxies) or (DIRECT,)


def _split_url(entry: str, number: int, later_entries: list[str]) -> SplitResult:
    """Split a proxy's URL, or raise a ValueError that names the wrong part of entry `number`."""
    invalid_part = "its host"
    with suppress(ValueError):  # Python's own message may contain the password.
        parts = urlsplit(entry)
        invalid_part = _find_invalid_part(parts)
        if not invalid_part:
            return parts
    if "@" not in entry and _continues_credentials(later_entries):
        problem = (
            "a comma or a space cuts its user name or password in two; write them as %2C and %20"
        )
    else:
        problem = f"{invalid_part} is wrong; it {_FORMAT_HINT}"
    message = f"number {number}: {problem}"
    raise ValueError(message)


def _continues_credentials(later_entries: list[str]) -> bool:
    """Return whether an @ precedes the next URL, as when ``http://me:a,b@host:80`` was split."""
    return any("@" in entry for entry in takewhile(lambda entry: "://" not in entry, later_entries))


def _find_invalid_part(parts: SplitResult) -> str:
    """Name the invalid part of a proxy URL for an error message; empty if the URL is valid."""
    if parts.scheme not in SCHEMES:
        return "its scheme"
    if not _HOST_PATTERN.fullmatch(parts.hostname or ""):
        return "its host"
    port = parts.netloc.rpartition(":")[2]
    if not re.fullmatch("[0-9]{1,5}", port) or not 0 < int(port) <= MAX_PORT:
        return f"its port (1 to {MAX_PORT})"
    if parts.path not in {"", "/"} or parts.query or parts.fragment:
        return "what follows its port"
    return ""


def _parse_credentials(parts: SplitResult, number: int) -> tuple[bytes, bytes] | None:
    if parts.username is None:
        return None
    user, password = unquote_to_bytes(parts.username), unquote_to_bytes(parts.password or "")
    if not user or max(len(user), len(password)) > MAX_CREDENTIAL_BYTES:
        message = f"number {number}: user and password may have {MAX_CREDENTIAL_BYTES} bytes each"
        raise ValueError(message)
    return user, password
