"""Pauses: a pool that starts nothing until somebody resumes it, or its time is up.

A pause is a row, so it outlives workers and Redis.
"""

import re
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Protocol

from ppcfetch.errors import NotAllowedNow
from ppcfetch.infrastructure.audit import OperatorAction
from ppcfetch.pool import Pool
from ppcfetch.words import _

_LENGTH = re.compile("".join(rf"(?:([0-9]{{1,7}}) *{unit} *)?" for unit in "dhms"))
_MAX_LENGTH = timedelta(days=7)
"""A timed pause raises no alarm, so a typing error must not stop a pool for months."""


@dataclass(frozen=True, slots=True)
class Pause:
    """A pool that starts nothing until somebody resumes it, or until `ends_at`."""

    pool: Pool
    since: datetime
    by: str
    reason: str | None = None
    ends_at: datetime | None = None

    @property
    def told(self) -> str:
        """Since and until when, by whom and why, for the end of a sentence."""
        why = f": {self.reason}" if self.reason else ""
        until = f" until {self.ends_at:%Y-%m-%d %H:%M:%S} UTC" if self.ends_at else ""
        return f"since {self.since:%Y-%m-%d %H:%M:%S} UTC{until} by {self.by}{why}"


def parse_pause_length(text: str) -> timedelta:
    """Return the length that a text such as `30m` or `1h30m` names. Raises: NotAllowedNow."""
    match = _LENGTH.fullmatch(text.strip().lower())
    if match is None:
        raise NotAllowedNow(_("Write the length like 90s, 30m, 1h30m or 2d."))
    days, hours, minutes, seconds = map(int, match.groups("0"))
    length = timedelta(days=days, hours=hours, minutes=minutes, seconds=seconds)
    if not timedelta(0) < length <= _MAX_LENGTH:
        words = _("A timed pause lasts from 1 second to {} days.")
        raise NotAllowedNow(words.format(_MAX_LENGTH.days))
    return length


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
