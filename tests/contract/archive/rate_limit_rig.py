"""Workers that share a rate limit, in memory or on a real server; time can be moved."""

from datetime import timedelta

from redis.commands.core import Script

from ppcfetch.archive.egress import DIRECT, Permit
from ppcfetch.archive.ports import RateLimiter
from ppcfetch.archive.rate_limit.shared import RateRules, RedisRateLimiter
from ppcfetch.infrastructure.redis.connections import connect
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.pool import Pool
from tests.support.fakes.rate_limit import FakeRateLimiter
from tests.support.stage import StageClock

NO_WAIT = timedelta(0)
SECOND = timedelta(seconds=1)
SERVER_TIME = "redis.call('TIME')"
PERMIT = Permit(DIRECT)


def wait_of(limiter: RateLimiter, pool: Pool = Pool.INTERACTIVE) -> timedelta:
    """Try to call once; return the wait, zero if the call was allowed."""
    answer = limiter.acquire(pool)
    return NO_WAIT if isinstance(answer, Permit) else answer


def used(limiter: RateLimiter, pool: Pool = Pool.INTERACTIVE, *, tries: int = 10) -> list[str]:
    """Try to call several times; return the egresses of the calls that were allowed."""
    answers = [limiter.acquire(pool) for _ in range(tries)]
    return [answer.egress for answer in answers if isinstance(answer, Permit)]


class FakeRig:
    """One rate limiter in memory, shared by all workers."""

    def __init__(self) -> None:
        self.clock = StageClock()
        self._limiters: dict[float | None, RateLimiter] = {}

    def worker(self, rate_per_second: float | None, *egresses: str) -> RateLimiter:
        """Return the rate limiter of a new worker."""
        rules, names = RateRules(), egresses or (DIRECT,)
        fresh = FakeRateLimiter(rate_per_second, self.clock.monotonic, rules, names)
        return self._limiters.setdefault(rate_per_second, fresh)

    def advance(self, length: timedelta) -> None:
        """Let time pass for all workers."""
        self.clock.now += length.total_seconds()

    def close(self) -> None:
        """Close what was opened."""


class RealRig(FakeRig):
    """Workers with connections of their own; the scripts' clock stands still.

    Stored times are moved back to let time pass.
    """

    def __init__(self, url: str) -> None:
        super().__init__()
        self.url = url
        self.keys = Keys("{test}")
        self._egresses: set[str] = set()
        self._connections = [connect(url, block=NO_WAIT)]
        self.client = self._connections[0].general
        self._now = f"{{{self.client.time()[0]}, 0}}"

    def worker(self, rate_per_second: float | None, *egresses: str) -> RedisRateLimiter:
        names = egresses or (DIRECT,)
        self._egresses.update(names)
        self._connections.append(connect(self.url, block=NO_WAIT, answer=SECOND))
        client = self._connections[-1].general
        client.register_script = lambda text: Script(client, text.replace(SERVER_TIME, self._now))
        return RedisRateLimiter(
            client,
            self.keys,
            egresses=names,
            rate_per_second=rate_per_second,
            clock=self.clock,
            process_name=f"host.bulk.{len(self._connections)}",
        )

    def advance(self, length: timedelta) -> None:
        super().advance(length)
        for key in map(self.keys.pace, self._egresses):
            for name in ("at", "opened", "trial"):
                if float(self.client.hget(key, name) or 0):
                    self.client.hincrbyfloat(key, name, -length / timedelta(milliseconds=1))

    def close(self) -> None:
        for connections in self._connections:
            connections.close()
