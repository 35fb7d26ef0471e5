"""Whether a worker that holds jobs is dead: the one rule for recovery and for what operators see.

Both servers must agree. PostgreSQL has no session of the worker (`postgres.presence`), and Redis
has no sign of life from it. A fence protects what is stored, but undoes neither a billed search nor
a mail. So a worker counts as alive when a server cannot say, and then its lease decides.
"""

from collections.abc import Collection
from datetime import timedelta
from typing import Protocol

from ppcfetch.errors import StreamUnavailable


class SignsOfLife(Protocol):
    """Keys in Redis that expire unless their worker renews them. Raises: StreamUnavailable."""

    def leave(self, process_key: int, length: timedelta) -> None:
        """Show for so long from now that a process is alive."""
        ...

    def missing(self, process_keys: Collection[int]) -> frozenset[int]:
        """Return the processes without a sign; fail if Redis would refuse to store one."""
        ...


def find_dead(without_session: Collection[int], signs: SignsOfLife) -> frozenset[int]:
    """Return the dead among the processes that hold jobs and have no database session, by key."""
    try:
        return signs.missing(without_session) if without_session else frozenset()
    except StreamUnavailable:
        return frozenset()
