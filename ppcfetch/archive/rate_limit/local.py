"""The in-process fallback that `RedisRateLimiter` uses while Redis is unavailable.

Each process takes an equal part of the rate of each egress (a proxy, or the direct connection).
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from threading import Lock

from ppcfetch.archive.egress import Permit
from ppcfetch.infrastructure.clock import Clock

DEFAULT_PROCESS_COUNT = 8
"""The number of processes assumed to share the rate, until Redis has reported the real number."""
SECONDS_AFTER_A_FAILURE = 10.0


@dataclass(slots=True)
class _EgressState:
    """What this process knows of an egress. Times are in seconds on the monotonic clock."""

    last_call_at: float = float("-inf")
    cooldown_until: float = float("-inf")
    last_call_failed: bool = False


class LocalRateLimiter:
    """A thread-safe rate limiter that spaces calls evenly and tracks cooldowns."""

    def __init__(
        self, egresses: Sequence[str], rate_per_second: float | None, clock: Clock
    ) -> None:
        self._rate = rate_per_second
        self._clock = clock
        self._lock = Lock()
        self._process_count = DEFAULT_PROCESS_COUNT
        self._states = {egress: _EgressState() for egress in egresses}

    def shared_by(self, process_count: int) -> None:
        """Set how many processes share the rate."""
        self._process_count = max(process_count, 1)

    def available_egresses(self) -> list[str]:
        """Return the egresses that are not cooling down, as far as this process knows."""
        now = self._clock.monotonic()
        return [name for name, state in self._states.items() if state.cooldown_until <= now]

    def shortest_cooldown(self) -> timedelta | None:
        """Return the shortest remaining cooldown, or None if no egress is cooling down."""
        now = self._clock.monotonic()
        waits = [
            state.cooldown_until - now
            for state in self._states.values()
            if state.cooldown_until > now
        ]
        if not waits:
            return None
        return timedelta(seconds=min(waits))

    def acquire(self) -> Permit | timedelta:
        """Count a call and return its permit, or return how long to wait."""
        with self._lock:
            now = self._clock.monotonic()
            egress = min(self._states, key=lambda name: self._next_call_at(self._states[name]))
            state = self._states[egress]
            wait = self._next_call_at(state) - now
            if wait > 0:
                return timedelta(seconds=wait)
            state.last_call_at = now
            return Permit(egress)

    def succeeded(self, egress: str) -> None:
        """Report a successful call."""
        self._states[egress].last_call_failed = False

    def failed(self, egress: str, cooldown: timedelta | None) -> timedelta:
        """Report a failure and any cooldown; return the time until any egress is free."""
        with self._lock:
            state, now = self._states[egress], self._clock.monotonic()
            state.last_call_failed = True
            if cooldown is not None:
                state.cooldown_until = max(state.cooldown_until, now + cooldown.total_seconds())
            soonest = min(state.cooldown_until for state in self._states.values())
            return timedelta(seconds=max(soonest - now, 0.0))

    def _next_call_at(self, state: _EgressState) -> float:
        interval = self._process_count / self._rate if self._rate else 0.0
        if state.last_call_failed:
            interval = max(interval, SECONDS_AFTER_A_FAILURE)
        return max(state.last_call_at + interval, state.cooldown_until)
