"""Let operators pause a pool of workers, indefinitely or for a set time.

Pauses are stored in the database, so they survive restarts of the workers and of Redis.
"""

import re
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Protocol

from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _
from ppcfetch.infrastructure.audit import OperatorAction
from ppcfetch.pool import Pool

_AMOUNT = "([0-9]{1,7}) *"
_DURATION_PATTERN = re.compile(
    f"(?:{_AMOUNT}d *)?(?:{_AMOUNT}h *)?(?:{_AMOUNT}m *)?(?:{_AMOUNT}s *)?"
)
"""Matches days, hours, minutes and seconds in that order, each optional: `2d`, or `1h 30m`."""
_MAX_DURATION = timedelta(days=7)
"""A timed pause raises no alarm, so a typing error must not stop a pool for months."""


@dataclass(frozen=True, slots=True)
class Pause:
    """A pause, during which a pool starts no jobs. It lasts until resumed, or to `ends_at`."""

    pool: Pool
    since: datetime
    by: str
    reason: str | None = None
    ends_at: datetime | None = None

    @property
    def told(self) -> str:
        """The pause in words: "since <time> until <time> by <operator>: <reason>"."""
        text = f"since {self.since:%Y-%m-%d %H:%M:%S} UTC"
        if self.ends_at:
            text += f" until {self.ends_at:%Y-%m-%d %H:%M:%S} UTC"
        text += f" by {self.by}"
        if self.reason:
            text += f": {self.reason}"
        return text


def parse_pause_length(text: str) -> timedelta:
    """Parse a duration such as `30m` or `1h30m`. Raises: NotAllowedNow."""
    match = _DURATION_PATTERN.fullmatch(text.strip().lower())
    if match is None:
        raise NotAllowedNow(_("Write the length like 90s, 30m, 1h30m or 2d."))
    days, hours, minutes, seconds = map(int, match.groups("0"))
    length = timedelta(days=days, hours=hours, minutes=minutes, seconds=seconds)
    if not timedelta(0) < length <= _MAX_DURATION:
        message = _("A timed pause lasts from 1 second to {} days.")
        raise NotAllowedNow(message.format(_MAX_DURATION.days))
    return length


class Pauses(Protocol):
    """Storage for the pauses of pools."""

    def pause_of(self, pool: Pool) -> Pause | None:
        """Return a pool's current pause, or None. Busy workers poll this twice a second."""
        ...

    def pause(self, pool: Pool, action: OperatorAction) -> bool:
        """Pause a pool and audit the action atomically; return False if already paused."""
        ...

    def resume(self, pool: Pool, action: OperatorAction) -> bool:
        """Let a pool work again and record the action; return False if it was not paused."""
        ...
