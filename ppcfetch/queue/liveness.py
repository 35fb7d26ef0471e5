"""Decide whether a worker that holds jobs is dead, for job recovery and for status displays.

Both servers must agree: PostgreSQL has no session of the worker (see `postgres.presence`), and the
worker's sign of life, a short-lived Redis key, has expired. A wrong guess cannot corrupt stored
data, but could repeat a billed search or an e-mail. So when a server cannot tell, the worker counts
as alive until its lease expires.
"""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import timedelta
from typing import Protocol

from ppcfetch.errors import StreamUnavailable
from ppcfetch.queue.lease import SessionlessLease


@dataclass(frozen=True, slots=True)
class StartupScan:
    """The leases whose holders seemed dead to both servers while a new worker was starting."""

    leases: frozenset[SessionlessLease]
    ended_at: float


class SignsOfLife(Protocol):
    """Keys in Redis that expire unless their worker renews them. Raises: StreamUnavailable."""

    def mark_alive(self, process_key: int, length: timedelta) -> None:
        """Set a key that marks the process as alive for `length` from now."""
        ...

    def missing(self, process_keys: Collection[int]) -> frozenset[int]:
        """Return the processes whose key is absent; raise if Redis is refusing writes."""
        ...


def find_dead(without_session: Collection[int], signs: SignsOfLife) -> frozenset[int]:
    """Return the keys of the dead processes, given those with jobs but no database session."""
    try:
        return signs.missing(without_session) if without_session else frozenset()
    except StreamUnavailable:
        return frozenset()
