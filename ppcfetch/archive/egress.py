"""Egresses: the ways out to the archive, directly or through proxies."""

import re
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import timedelta
from itertools import takewhile
from urllib.parse import SplitResult, unquote_to_bytes, urlsplit

DIRECT = "direct"
"""The name of the egress without a proxy."""

SCHEMES = {"http": "http", "https": "https", "socks5": "socks5h", "socks5h": "socks5h"}
"""What can be set, and what is used: a SOCKS proxy always looks up the archive's name itself."""
MAX_PROXIES = 100
MAX_CREDENTIAL_BYTES = 255
MAX_PORT = 65_535

_HOST = re.compile(r"[a-z0-9_.-]{1,253}|[0-9a-f:.]{2,45}", re.IGNORECASE)
_EXPECTED = (
    "must be http://, https:// or socks5://, then host:port or user:password@host:port;"
    " write / ? # @ and , in a user name or password as %2F %3F %23 %40 and %2C"
)


@dataclass(frozen=True, slots=True)
class Permit:
    """Permission for one call to the archive over one egress."""

    egress: str


@dataclass(frozen=True, slots=True)
class Proxy:
    """A proxy."""

    name: str
    """Its host:port, used in keys, logs and tables; later ones at the same place get #2, #3 …"""
    url: str
    """Without credentials."""
    credentials: tuple[bytes, bytes] | None = field(default=None, repr=False)
    """User and password."""


@dataclass(frozen=True, slots=True)
class EgressFacts:
    """How an egress is doing."""

    name: str
    rest: timedelta
    """How long nobody may use it."""
    trying: bool
    """Its rest is over, and one call may find out whether it works again."""
    rate: float
    """The part of the full rate that it may use at the moment."""
    why: str
    """What it was rested or slowed for; empty if all is well."""

    @property
    def state(self) -> str:
        """One word for people."""
        if self.rest:
            return "resting"
        if self.trying:
            return "on trial"
        return "slowed" if self.rate < 1 else "well"


def parse_proxies(text: str) -> tuple[Proxy, ...]:
    """Return the proxies in a list separated by commas or spaces.

    Raises: ValueError that names the wrong entry without repeating it.
    """
    words = [word for word in re.split(r"[\s,]+", text) if word]
    if len(words) > MAX_PROXIES:
        message = f"are {len(words)}, at most {MAX_PROXIES} are allowed"
        raise ValueError(message)
    return tuple(_proxies(words))


def egress_names(proxies: tuple[Proxy, ...]) -> tuple[str, ...]:
    """Return the names of all egresses: the proxies, or the direct one if there are none."""
    return tuple(proxy.name for proxy in proxies) or (DIRECT,)


def _proxies(words: list[str]) -> Iterator[Proxy]:
    seen: Counter[str] = Counter()
    for number, word in enumerate(words, 1):
        parts, wrong = urlsplit(""), "its host"
        with suppress(ValueError):  # its text may contain the password
            parts = urlsplit(word)
            wrong = _wrong_part(parts)
        if wrong and "@" not in word and _ends_a_login(words[number:]):
            message = (
                f"number {number}: a comma or a space cuts its user name or password in two;"
                " write them as %2C and %20"
            )
            raise ValueError(message)
        if wrong:
            message = f"number {number}: {wrong} is wrong; it {_EXPECTED}"
            raise ValueError(message)
        place = parts.netloc.rpartition("@")[2].lower()
        seen[place] += 1
        name = place if seen[place] == 1 else f"{place}#{seen[place]}"
        yield Proxy(name, f"{SCHEMES[parts.scheme]}://{place}", _credentials(parts, number))


def _ends_a_login(following: list[str]) -> bool:
    """Return whether an @ comes before the next proxy begins."""
    return any("@" in word for word in takewhile(lambda word: "://" not in word, following))


def _wrong_part(parts: SplitResult) -> str:
    """Return which part of a URL is wrong, or an empty string."""
    if parts.scheme not in SCHEMES:
        return "its scheme"
    if not _HOST.fullmatch(parts.hostname or ""):
        return "its host"
    port = parts.netloc.rpartition(":")[2]
    if not re.fullmatch("[0-9]{1,5}", port) or not 0 < int(port) <= MAX_PORT:
        return f"its port (1 to {MAX_PORT})"
    if parts.path not in {"", "/"} or parts.query or parts.fragment:
        return "what follows its port"
    return ""


def _credentials(parts: SplitResult, number: int) -> tuple[bytes, bytes] | None:
    if parts.username is None:
        return None
    pair = unquote_to_bytes(parts.username), unquote_to_bytes(parts.password or "")
    if not pair[0] or max(map(len, pair)) > MAX_CREDENTIAL_BYTES:
        message = f"number {number}: user and password may have {MAX_CREDENTIAL_BYTES} bytes each"
        raise ValueError(message)
    return pair
