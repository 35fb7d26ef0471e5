"""The shared rate limit in memory, for all workers that use the same object."""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from datetime import timedelta

from ppcfetch.archive.egress import DIRECT, Permit
from ppcfetch.archive.rate_limit.shared import MIN_RATE_FRACTION, RateRules, burst_of
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveThrottled,
    ArchiveUnreadable,
    ProxyFailed,
    Retryable,
)
from ppcfetch.pool import Pool

EXACT = 1e-6


@dataclass(slots=True)
class Breaker:
    """Whether calls must wait; times are in seconds, and a rest of 0 means that they need not."""

    opened: float = 0.0
    rest: float = 0.0
    trial: float | None = None
    opens: int = 0
    failures: int = 0

    def remaining(self, now: float) -> float:
        return max(self.opened + self.rest - now, 0.0)

    def shut(self, now: float, trial: timedelta) -> float:
        rest = self.remaining(now)
        if rest or not self.rest or self.trial is None:
            return rest
        return max(self.trial + trial.total_seconds() - now, 0.0)


@dataclass(slots=True)
class Way:
    """One egress: its breaker and its bucket."""

    name: str
    breaker: Breaker = field(default_factory=Breaker)
    factor: float = 1.0
    tokens: float = 1.0
    filled: float | None = None

    def fill(self, now: float, *, rate: float) -> None:
        since = self.filled if self.filled is not None else now
        self.tokens = min(burst_of(rate), self.tokens + (now - since) * rate * self.factor)
        self.filled = now

    def lacking(self, pool: Pool, *, rate: float, rules: RateRules) -> float:
        missing = (rules.reserve_at(rate) if pool is Pool.BULK else 0.0) + 1 - self.tokens
        return 0.0 if missing <= EXACT else missing / (rate * self.factor)


class FakeRateLimiter:
    """The port `RateLimiter` on a virtual clock."""

    def __init__(
        self,
        rate_per_second: float | None,
        now: Callable[[], float],
        rules: RateRules,
        egresses: Sequence[str] = (DIRECT,),
    ) -> None:
        self._rate = rate_per_second
        self._now = now
        self._rules = rules
        self._ways = {name: Way(name) for name in egresses}
        self._unanswered = 0

    def acquire(self, pool: Pool) -> Permit | timedelta:
        waits = {name: self._wait(way, pool) for name, way in self._ways.items()}
        free = [self._ways[name] for name, wait in waits.items() if not wait]
        if not free:
            # A wait can be shorter than a timedelta can express.
            return timedelta(seconds=min(waits.values())) or timedelta.resolution
        way = max(free, key=lambda way: math.inf if way.breaker.rest else way.tokens)
        if self._rate is not None:
            way.tokens -= 1
        if way.breaker.rest:
            way.breaker.trial = self._now()
        return Permit(way.name)

    def succeeded(self, permit: Permit) -> None:
        way = self._ways[permit.egress]
        if not way.breaker.remaining(self._now()):
            self._unanswered = 0
            way.breaker = Breaker()
            way.factor = min(1.0, way.factor + self._rules.recovery)

    def failed(self, permit: Permit, error: Retryable) -> timedelta | None:
        way, now = self._ways[permit.egress], self._now()
        asked = min(
            error.retry_after or timedelta(0), self._rules.max_requested_cooldown
        ).total_seconds()
        breaker, opens = way.breaker, self._opens(way.breaker, error)
        if rest := breaker.remaining(now):
            if asked > rest:
                breaker.opened, breaker.rest = now, asked
        elif opens or breaker.rest or asked:
            self._open(way, error, asked)
        if not breaker.remaining(now):
            return None
        shut = [other.breaker.shut(now, self._rules.trial_timeout) for other in self._ways.values()]
        return timedelta(seconds=min(shut))

    def suspect(self, permit: Permit, error: ArchiveUnreadable) -> None:
        if len(self._ways) == 1:
            self.succeeded(permit)
        else:
            rest = self._rules.suspected_cooldown
            self.failed(permit, ProxyFailed(str(error), retry_after=rest))

    def _wait(self, way: Way, pool: Pool) -> float:
        shut = way.breaker.shut(self._now(), self._rules.trial_timeout)
        if shut or self._rate is None:
            return shut
        way.fill(self._now(), rate=self._rate)
        return way.lacking(pool, rate=self._rate, rules=self._rules)

    def _opens(self, breaker: Breaker, error: Retryable) -> bool:
        """Count the failure; return whether it opens the breaker."""
        if isinstance(error, ProxyFailed):
            return True
        if isinstance(error, ArchiveThrottled | ArchiveBlocked):
            breaker.failures = self._unanswered = 0
            return True
        breaker.failures += 1
        self._unanswered += 1
        return max(breaker.failures, self._unanswered) >= self._rules.failure_threshold

    def _open(self, way: Way, error: Retryable, asked: float) -> None:
        rules, breaker = self._rules, way.breaker
        own = min(
            rules.first_cooldown(error) * 2**breaker.opens, rules.max_cooldown
        ).total_seconds()
        breaker.opened, breaker.rest, breaker.trial = self._now(), max(own, asked), None
        breaker.opens += 1
        refused = isinstance(error, ArchiveThrottled | ArchiveBlocked)
        if refused and not isinstance(error, ProxyFailed):
            way.factor = max(way.factor / 2, MIN_RATE_FRACTION)
