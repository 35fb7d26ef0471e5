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
    """An egress's last call and cooldown end (monotonic seconds), and whether that call failed."""

    last: float = float("-inf")
    rest_until: float = float("-inf")
    is_bad: bool = False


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

    def shared_by(self, askers: int) -> None:
        """Set how many processes share the rate."""
        self._process_count = max(askers, 1)

    def awake(self) -> list[str]:
        """Return the egresses that are not cooling down, as far as this process knows."""
        now = self._clock.monotonic()
        return [name for name, state in self._states.items() if state.rest_until <= now]

    def rest(self) -> timedelta | None:
        """Return the shortest remaining cooldown, or None if no egress is cooling down."""
        now = self._clock.monotonic()
        waits = [
            state.rest_until - now for state in self._states.values() if state.rest_until > now
        ]
        return timedelta(seconds=min(waits)) if waits else None

    def acquire(self) -> Permit | timedelta:
        """Count a call and return its permit, or return how long to wait."""
        with self._lock:
            now = self._clock.monotonic()
            egress = min(self._states, key=lambda name: self._next_call_at(self._states[name]))
            state = self._states[egress]
            wait = self._next_call_at(state) - now
            if wait > 0:
                return timedelta(seconds=wait)
            state.last = now
            return Permit(egress)

    def succeeded(self, egress: str) -> None:
        """Report a successful call."""
        self._states[egress].is_bad = False

    def failed(self, egress: str, rest: timedelta | None) -> timedelta:
        """Report a failure with the cooldown `rest`; return the time until any egress is free."""
        with self._lock:
            state, now = self._states[egress], self._clock.monotonic()
            state.is_bad = True
            if rest is not None:
                state.rest_until = max(state.rest_until, now + rest.total_seconds())
            soonest = min(state.rest_until for state in self._states.values())
            return timedelta(seconds=max(soonest - now, 0.0))

    def _next_call_at(self, state: _EgressState) -> float:
        interval = self._process_count / self._rate if self._rate else 0.0
        if state.is_bad:
            interval = max(interval, SECONDS_AFTER_A_FAILURE)
        return max(state.last + interval, state.rest_until)
