"""The rate limit of one process while Redis is unavailable, and how rarely it needs Redis."""

import os
import signal
from collections.abc import Iterator
from datetime import timedelta

import pytest

from ppcfetch.archive.egress import DIRECT, Permit
from ppcfetch.archive.rate_limit.shared import RedisRateLimiter
from ppcfetch.errors import ArchiveThrottled, ArchiveUnavailable
from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from ppcfetch.infrastructure.redis.connections import connect
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.pool import Pool
from tests.contract.archive.rate_limit_rig import (
    NO_WAIT,
    PERMIT,
    SECOND,
    RealRig,
    wait_of,
)
from tests.support.servers.embedded import flush, heal
from tests.support.stage import StageClock
from tests.support.waiting import wait_until

HOUR = timedelta(hours=1)


@pytest.fixture
def clock() -> StageClock:
    return StageClock()


@pytest.fixture
def rig(redis_url: str) -> Iterator[RealRig]:
    made = RealRig(redis_url)
    yield made
    made.close()


@pytest.fixture
def mortal(valkey_server: EmbeddedValkey) -> Iterator[RealRig]:
    """Workers of a server that can be killed."""
    heal(valkey_server)
    flush(valkey_server.url)
    made = RealRig(valkey_server.url)
    yield made
    made.close()
    heal(valkey_server)


def lonely(rate_per_second: float | None, clock: StageClock, *egresses: str) -> RedisRateLimiter:
    """Return a rate limiter that never reaches Redis."""
    return RedisRateLimiter(
        connect("redis://127.0.0.1:1/0", block=NO_WAIT, answer=SECOND).general,
        Keys("{test}"),
        egresses=egresses or (DIRECT,),
        rate_per_second=rate_per_second,
        clock=clock,
        process_name="host.bulk.1",
    )


def kill(server: EmbeddedValkey) -> None:
    os.kill(server.pid, signal.SIGKILL)
    wait_until(lambda: not server.alive(), describe="the server is dead")


def test_a_process_that_never_reached_redis_takes_an_eighth_of_the_rate(
    clock: StageClock,
) -> None:
    limiter = lonely(4.0, clock)

    first, second = wait_of(limiter), wait_of(limiter)
    clock.now += 2

    assert (first, second, wait_of(limiter)) == (NO_WAIT, 2 * SECOND, NO_WAIT)


def test_each_egress_has_a_rate_and_a_rest_of_its_own(clock: StageClock) -> None:
    limiter = lonely(8.0, clock, "one:1", "two:2")
    answers = [limiter.acquire(Pool.BULK) for _ in range(3)]

    rest = limiter.failed(Permit("one:1"), ArchiveThrottled("429", retry_after=60 * SECOND))
    clock.now += 30
    later = [limiter.acquire(Pool.BULK) for _ in range(2)]

    assert answers == [Permit("one:1"), Permit("two:2"), SECOND]
    assert (rest, later) == (NO_WAIT, [Permit("two:2"), SECOND])


def test_after_a_failure_a_process_tries_every_ten_seconds_until_one_succeeds(
    clock: StageClock,
) -> None:
    limiter = lonely(None, clock)
    wait_of(limiter)
    limiter.failed(PERMIT, ArchiveUnavailable("no answer"))

    after_failure = wait_of(limiter)
    clock.now += 10
    tried = wait_of(limiter)
    limiter.succeeded(PERMIT)

    assert (after_failure, tried, wait_of(limiter)) == (10 * SECOND, NO_WAIT, NO_WAIT)


def test_a_process_remembers_a_rest_that_redis_has_lost(rig: RealRig) -> None:
    limiter = rig.worker(None)
    limiter.failed(PERMIT, ArchiveThrottled("429", retry_after=HOUR))

    rig.client.flushall()

    assert wait_of(limiter) > timedelta(minutes=59)


def test_the_rate_is_divided_among_processes_until_redis_is_back(
    mortal: RealRig, valkey_server: EmbeddedValkey
) -> None:
    limiters = [mortal.worker(1.0) for _ in range(3)]
    for limiter in [*limiters, limiters[0]]:
        limiter.acquire(Pool.INTERACTIVE)
    kill(valkey_server)
    alone = [wait_of(limiters[0]), wait_of(limiters[0])]
    heal(valkey_server)
    flush(valkey_server.url)

    mortal.clock.now += 6

    assert alone == [NO_WAIT, 3 * SECOND]
    assert wait_of(limiters[0]) == NO_WAIT
    assert float(mortal.client.hget(mortal.keys.pace(DIRECT), "tokens") or 9) < 1


def test_without_a_limit_redis_is_read_rarely_and_written_never(rig: RealRig) -> None:
    limiter = rig.worker(None)
    wait_of(limiter)
    before = calls(rig)

    for _ in range(50):
        assert wait_of(limiter) == NO_WAIT
        limiter.succeeded(PERMIT)
    during = calls(rig) - before
    rig.clock.now += 0.2
    wait_of(limiter)

    assert (during, calls(rig) - before) == (0, 1)


def test_a_rest_is_noticed_by_others_within_a_tenth_of_a_second(rig: RealRig) -> None:
    limiter, other = rig.worker(None), rig.worker(None)
    wait_of(limiter)

    other.failed(PERMIT, ArchiveThrottled("429"))
    rig.clock.now += 0.1

    assert wait_of(limiter) > NO_WAIT


def test_a_server_clock_that_is_set_back_prolongs_no_rest(
    rig: RealRig,
) -> None:
    limiter = rig.worker(1.0)
    wait_of(limiter)
    limiter.failed(PERMIT, ArchiveThrottled("429"))
    # Store times as a clock does that is an hour ahead.
    for name in ("at", "opened"):
        rig.client.hincrbyfloat(rig.keys.pace(DIRECT), name, 3_600_000)

    wait = wait_of(rig.worker(1.0))
    rig.advance(wait)

    assert NO_WAIT < wait <= 5 * SECOND
    assert wait_of(rig.worker(1.0)) == NO_WAIT


def calls(rig: RealRig) -> int:
    """Return how many scripts the server has run."""
    stats = rig.client.info("commandstats")
    return sum(int(one["calls"]) for name, one in stats.items() if name.startswith("cmdstat_eval"))
