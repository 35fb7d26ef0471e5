"""Remember which PostgreSQL hosts have failed this process, and which keep it waiting.

A database address may list several hosts, such as a primary and its standby. Trying a frozen host
costs seconds, so all connection pools share this record, and try the other hosts first.
"""

from collections.abc import Mapping
from time import monotonic
from typing import Any, NamedTuple


class Host(NamedTuple):
    """One server of a database address."""

    name: str
    port: str

    def __str__(self) -> str:
        return f"{self.name}:{self.port}"


_failed_at: dict[Host, float] = {}
"""When each host last failed."""
_pending_waits: dict[int, tuple[float, Host]] = {}
"""The start time and host of each wait for a response, by the connection's `id()`."""


def record_failure(*hosts: Host) -> None:
    """Move hosts to the end of the order in which they are tried."""
    _failed_at.update(dict.fromkeys(hosts, monotonic()))


def hosts_to_try(parameters: Mapping[str, Any]) -> list[Host]:
    """Return the hosts in libpq's parameters, or [] if there is nothing to reorder.

    Hosts that have never failed come first, and the host with the latest failure comes last.
    """
    names = str(parameters.get("host", "")).split(",")
    ports = str(parameters.get("port", "")).split(",")
    if len(names) == 1 or len(names) != len(ports) or "hostaddr" in parameters:
        return []
    hosts = [Host(name, port or "5432") for name, port in zip(names, ports, strict=True)]
    return sorted(hosts, key=lambda host: _failed_at.get(host, 0))


def begin_wait(connection: object, host: Host, since: float) -> None:
    """Record that a connection is waiting for a response."""
    _pending_waits[id(connection)] = since, host


def end_wait(connection: object) -> None:
    """Record that a connection is not waiting."""
    _pending_waits.pop(id(connection), None)


def longest_wait() -> str:
    """Describe this process's longest pending wait for a server; empty if there is none."""
    waits = _pending_waits.copy()  # Other threads change the original.
    if not waits:
        return ""
    since, host = min(waits.values())
    return f"{host} has not answered for {monotonic() - since:.0f} s"
