"""The rate limit shared by all workers: each egress has a token bucket and a circuit breaker.

While Redis is unavailable, each process limits itself to its share of the rate. Searches at a
provider wait instead.

Redis only spaces requests. PostgreSQL remembers blocks and the daily budget, for a short
transaction per request, because our own requests would prolong a forgotten block. Picking an egress
takes linear time, which does not suit hundreds of proxies.
"""

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from threading import Lock
from typing import Any

from redis import Redis

from ppcfetch.archive.egress import Permit
from ppcfetch.archive.postgres.blocks import TRIAL
from ppcfetch.archive.rate_limit.local import LocalRateLimiter
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveThrottled,
    ArchiveUnreadable,
    DatabaseUnavailable,
    ProxyFailed,
    Retryable,
    StreamUnavailable,
)
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.infrastructure.redis.scripts import RATE_LIMIT, Argument, Scripts
from ppcfetch.pool import Pool

CACHED_SECONDS = 0.1
RETRY_SECONDS = 5.0
MIN_PART = 1 / 64
HEADROOM = 0.25
MAX_REASON_LENGTH = 200
NO_TIME = timedelta(0)
_RETRY = timedelta(seconds=RETRY_SECONDS)


@dataclass(frozen=True, slots=True)
class RateRules:
    """How an egress reacts to failures, and which bursts it allows."""

    throttled_rest: timedelta = timedelta(seconds=5)
    """The first rest after being throttled or blocked; each further one is twice as long."""
    failed_rest: timedelta = timedelta(seconds=2)
    """The same after failures in a row."""
    longest_rest: timedelta = timedelta(minutes=3)
    longest_asked: timedelta = timedelta(days=1)
    """The longest rest that the archive can ask for."""
    trial: timedelta = TRIAL
    """After a rest, one call tries the egress; after this time another call may."""
    suspected_rest: timedelta = timedelta(seconds=30)
    """After an unreadable answer; longer than its job waits, so that it uses another egress."""
    failures: int = 5
    """How many calls in a row can fail before the egress rests."""
    recovery: float = 0.01
    """Being throttled halves the rate; each success gives back this part of the full rate."""
    burst: float | None = None
    """How many calls a bucket holds; None for the number of `burst_of`."""
    reserve: float = 0.25
    """The part of a full bucket that bulk jobs leave to interactive ones."""
    bulk_share: float = 0.1
    """Without effect: `ppcfetch.fetching.permits.rule` gives background work its share."""
    starts_full: bool = False
    """Whether an egress that was never used allows a burst at once."""

    def reserve_at(self, rate_per_second: float) -> float:
        """Return how many calls bulk jobs leave in a bucket."""
        burst = self.burst or burst_of(rate_per_second)
        # Below the brim, or what accrues while a bulk job is on its way would be lost.
        most = burst - 1 - min((burst - 1) / 4, HEADROOM)
        return min(max(1.0, burst * self.reserve), most)

    def first_rest(self, error: Retryable) -> timedelta:
        """Return the length of the first rest after this error."""
        is_refused = isinstance(error, ArchiveThrottled | ArchiveBlocked)
        return self.throttled_rest if is_refused else self.failed_rest


@dataclass(frozen=True, slots=True)
class Free:
    """What a pool could have now, over all egresses."""

    permits: int
    wait: timedelta
    """Until there is one."""


def burst_of(rate_per_second: float) -> float:
    """Return how many calls a bucket holds: one second's, but at least two."""
    return max(2.0, rate_per_second)


class RedisRateLimiter:
    """The protocol `RateLimiter` for the egresses of one process; threads can share it."""

    def __init__(  # noqa: PLR0913 - all but two are named
        self,
        client: Redis,
        keys: Keys,
        *,
        egresses: Sequence[str],
        rate_per_second: float | None,
        clock: Clock,
        asker: str,
        rules: RateRules | None = None,
        read_limits: Callable[[], tuple[float | None, RateRules]] | None = None,
    ) -> None:
        """Prepare the rate limit.

        Args:
            rate_per_second: of each egress; None means no limit except for the breakers.
            asker: a name that this process keeps after a restart.
            read_limits: returns the current rate and rules, if they can change. While it returns no
                rate, it is asked for each call.
        """
        self._scripts = Scripts(client, RATE_LIMIT)
        self._keys = keys
        self._egresses = list(egresses)
        self._rate = rate_per_second
        self._rules = rules or RateRules()
        self._clock = clock
        self._asker = asker
        self._local = LocalRateLimiter(egresses, rate_per_second, clock)
        self._lock = Lock()
        self._free_until = -1.0
        self._retry_at = -1.0
        self._is_clean = False
        self._read_limits = read_limits
        self._limits_until = -1.0
        self._knows_limits = read_limits is None

    @property
    def trial(self) -> timedelta:
        """How long one call that tries an egress keeps all others waiting."""
        return self._rules.trial

    def acquire(self, pool: Pool) -> Permit | timedelta:
        """Count a call and return its permit, or return how long to wait.

        An egress that has to be tried comes first, then the one with the most calls left.
        """
        if not self._update_limits():
            return _RETRY
        if self._rate is None and self._clock.monotonic() < self._free_until:
            return Permit(self._egresses[self._random_index(len(self._egresses))])
        awake = self._local.awake()
        rest = self._local.rest()
        if not awake:
            return rest or NO_TIME
        keys = [self._keys.paces, self._keys.askers, *map(self._keys.pace, awake)]
        first = self._random_index(len(awake))
        reply = self._run("acquire", keys, [*self._bucket(pool), str(pool), self._asker, first])
        if reply is None:
            # One process alone cannot keep to limits that span an hour.
            return _RETRY if self._read_limits else self._local.acquire()
        wait_ms, number, is_clean, askers = reply
        self._local.shared_by(askers)
        self._set_clean(is_clean=bool(is_clean) and rest is None)
        if not wait_ms:
            return Permit(awake[number])
        wait = timedelta(milliseconds=wait_ms)
        return wait if rest is None else min(wait, rest)

    def free(self) -> dict[Pool, Free] | None:
        """Return what each pool could acquire, or None without Redis or the limits."""
        if not self._update_limits():
            return None
        keys = list(map(self._keys.pace, self._egresses))
        reply = self._run("free", keys, self._bucket(Pool.BULK))
        if reply is None:
            return None
        return {
            Pool.INTERACTIVE: Free(reply[0], timedelta(milliseconds=reply[1])),
            Pool.BULK: Free(reply[2], timedelta(milliseconds=reply[3])),
        }

    def note_waiting(self, pools: Iterable[Pool]) -> None:
        """Tell the alarms that these pools wait for the rate, as a refused `acquire` does."""
        self._run("waited", [self._keys.pace(self._egresses[0])], list(map(str, pools)))

    def succeeded(self, permit: Permit) -> None:
        """Report an answered call: the rate recovers slowly and the breaker closes."""
        self._local.succeeded(permit.egress)
        if not self._is_clean:
            keys = [self._keys.paces, self._keys.pace(permit.egress)]
            self._run("succeeded", keys, [self._rules.recovery])

    def failed(self, permit: Permit, error: Retryable) -> timedelta | None:
        """Report a failed call; return None if its egress can still be used.

        Otherwise the egress rests. Return the time until any egress is free.
        """
        self._set_clean(is_clean=False)
        own = permit.egress
        asked = min(max(error.retry_after or NO_TIME, NO_TIME), self._rules.longest_asked)
        others = [egress for egress in self._egresses if egress != own]
        keys = [self._keys.paces, *map(self._keys.pace, [own, *others])]
        reply = self._run("failed", keys, self._failure_arguments(error, asked))
        if reply is None:
            is_refused = isinstance(error, ArchiveThrottled | ArchiveBlocked)
            rest = max(asked, self._rules.first_rest(error) if is_refused else NO_TIME) or None
            until = self._local.failed(own, rest)
            return None if rest is None else until
        until_ms, rest_ms = reply
        rest = timedelta(milliseconds=rest_ms) if rest_ms else None
        # If Redis has lost its data, only this process knows that another egress rests.
        until = self._local.failed(own, rest)
        return None if rest is None else max(timedelta(milliseconds=until_ms), until)

    def suspect(self, permit: Permit, error: ArchiveUnreadable) -> None:
        """Rest the egress of an unreadable answer, if there is another one to use."""
        if len(self._egresses) == 1:
            self.succeeded(permit)
        else:
            rest = self._rules.suspected_rest
            self.failed(permit, ProxyFailed(str(error), retry_after=rest))

    def impose(self, egress: str, rest: timedelta, factor: float, reason: str) -> None:
        """Let an egress rest at least this long, and set the part of the rate that it may use."""
        if rest:
            self._set_clean(is_clean=False)
            self._local.failed(egress, rest)
        self._run("impose", [self._keys.pace(egress)], [_ms(rest), factor, reason])

    def forget(self) -> None:
        """Forget all buckets and rests, which were those of another source."""
        self._run("forget", [self._keys.paces, *map(self._keys.pace, self._egresses)], [])

    def charge(self, egress: str) -> None:
        """Count a call that was made without a permit."""
        if self._update_limits() and self._rate:
            self._run("charge", [self._keys.pace(egress)], self._bucket(Pool.INTERACTIVE)[:2])

    def _update_limits(self) -> bool:
        """Read limits that can change; return whether they are known, as a bucket needs them."""
        is_current = self._knows_limits and self._clock.monotonic() < self._limits_until
        if self._read_limits and not (is_current and self._rate):
            self._limits_until = self._clock.monotonic() + RETRY_SECONDS
            with suppress(DatabaseUnavailable):
                self._rate, self._rules = self._read_limits()
                self._knows_limits = True
        return self._knows_limits

    def _bucket(self, pool: Pool) -> list[Argument]:
        """Return what the scripts need to know about a pool's use of a bucket."""
        rate, rules = self._rate or 0.0, self._rules
        reserve = rules.reserve_at(rate) if pool is Pool.BULK else 0.0
        burst = rules.burst or burst_of(rate)
        return [rate, burst, reserve, int(rules.starts_full), _ms(rules.trial)]

    def _failure_arguments(self, error: Retryable, asked: timedelta) -> list[Argument]:
        rules = self._rules
        return [
            _kind(error), _ms(asked), _ms(rules.first_rest(error)), _ms(rules.longest_rest),
            rules.failures, MIN_PART, _ms(rules.trial), str(error)[:MAX_REASON_LENGTH],
        ]  # fmt: skip

    def _random_index(self, count: int) -> int:
        return min(int(self._clock.random() * count), count - 1)

    def _set_clean(self, *, is_clean: bool) -> None:
        with self._lock:
            self._is_clean = is_clean
            self._free_until = self._clock.monotonic() + CACHED_SECONDS if is_clean else -1.0

    def _run(self, step: str, keys: list[str], arguments: list[Argument]) -> Any:
        """Return the reply of a script, or None while Redis is unavailable."""
        if self._clock.monotonic() < self._retry_at:
            return None
        try:
            return self._scripts.run(step, keys, arguments)
        except StreamUnavailable:
            # Not tried again at once: a server that hangs would cost a timeout for each call.
            self._retry_at = self._clock.monotonic() + RETRY_SECONDS
            return None


def is_refusal(error: Retryable) -> bool:
    """Return whether the archive itself has throttled or blocked a request."""
    return _kind(error) == "refused"


def _kind(error: Retryable) -> str:
    """Return what an error means: refused by the archive, a broken proxy, or no answer."""
    match error:
        case ProxyFailed():
            return "proxy"
        case ArchiveThrottled() | ArchiveBlocked():
            return "refused"
    return "unanswered"


def _ms(length: timedelta) -> int:
    return round(length / timedelta(milliseconds=1))
