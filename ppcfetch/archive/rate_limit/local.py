"""The rate limit of one process while Redis is unavailable."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from threading import Lock

from ppcfetch.archive.egress import Permit
from ppcfetch.infrastructure.clock import Clock

UNKNOWN_ASKERS = 8
"""How many processes share the rate, until Redis has said it once."""
SECONDS_AFTER_A_FAILURE = 10.0


@dataclass(slots=True)
class _Memory:
    """What this process knows about an egress, in seconds of its own clock."""

    last: float = float("-inf")
    rest_until: float = float("-inf")
    is_bad: bool = False


class LocalRateLimiter:
    """Spaces calls evenly and remembers which egresses rest; threads can share it."""

    def __init__(
        self, egresses: Sequence[str], rate_per_second: float | None, clock: Clock
    ) -> None:
        self._rate = rate_per_second
        self._clock = clock
        self._lock = Lock()
        self._askers = UNKNOWN_ASKERS
        self._memories = {egress: _Memory() for egress in egresses}

    def shared_by(self, askers: int) -> None:
        """Set how many processes share the rate."""
        self._askers = max(askers, 1)

    def awake(self) -> list[str]:
        """Return the egresses that do not rest, as far as this process knows."""
        now = self._clock.monotonic()
        return [name for name, memory in self._memories.items() if memory.rest_until <= now]

    def rest(self) -> timedelta | None:
        """Return how long until the first resting egress is free, or None if none rests."""
        now = self._clock.monotonic()
        left = [m.rest_until - now for m in self._memories.values() if m.rest_until > now]
        return timedelta(seconds=min(left)) if left else None

    def acquire(self) -> Permit | timedelta:
        """Count a call and return its permit, or return how long to wait."""
        with self._lock:
            now = self._clock.monotonic()
            egress = min(self._memories, key=lambda name: self._next(self._memories[name]))
            memory = self._memories[egress]
            wait = self._next(memory) - now
            if wait > 0:
                return timedelta(seconds=wait)
            memory.last = now
            return Permit(egress)

    def succeeded(self, egress: str) -> None:
        """Report an answered call."""
        self._memories[egress].is_bad = False

    def failed(self, egress: str, rest: timedelta | None) -> timedelta:
        """Report a failed call and its egress's rest; return the time until any egress is free."""
        with self._lock:
            memory, now = self._memories[egress], self._clock.monotonic()
            memory.is_bad = True
            if rest is not None:
                memory.rest_until = max(memory.rest_until, now + rest.total_seconds())
            first = min(memory.rest_until for memory in self._memories.values())
            return timedelta(seconds=max(first - now, 0.0))

    def _next(self, memory: _Memory) -> float:
        """Return when the egress can be used next."""
        apart = self._askers / self._rate if self._rate else 0.0
        if memory.is_bad:
            apart = max(apart, SECONDS_AFTER_A_FAILURE)
        return max(memory.last + apart, memory.rest_until)
