"""Pauses: a pool that starts nothing until somebody resumes it.

A pause is a row, so it outlives workers and Redis.
"""

from dataclasses import dataclass
from datetime import datetime
from typing import Protocol

from ppcfetch.infrastructure.audit import OperatorAction
from ppcfetch.pool import Pool


@dataclass(frozen=True, slots=True)
class Pause:
    """A pool that starts nothing until somebody resumes it."""

    pool: Pool
    since: datetime
    by: str
    reason: str | None = None

    @property
    def told(self) -> str:
        """Since when, by whom and why, for the end of a sentence."""
        why = f": {self.reason}" if self.reason else ""
        return f"since {self.since:%Y-%m-%d %H:%M:%S} UTC by {self.by}{why}"


class Pauses(Protocol):
    """Which pools are paused; kept in the database, so that it outlives workers and Redis."""

    def pause_of(self, pool: Pool) -> Pause | None:
        """Return a pool's pause, None while it may work. Workers ask twice a second."""
        ...

    def pause(self, pool: Pool, action: OperatorAction) -> bool:
        """Pause a pool and record the action, in one transaction; return False if it was paused."""
        ...

    def resume(self, pool: Pool, action: OperatorAction) -> bool:
        """Let a pool work again and record the action; return False if it was not paused."""
        ...
