"""The rate limit that all workers share: buckets, breakers, pools and several egresses."""

from collections.abc import Iterator
from datetime import timedelta

import pytest

from ppcfetch.archive.egress import Permit
from ppcfetch.archive.ports import RateLimiter
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveThrottled,
    ArchiveUnavailable,
    ArchiveUnreadable,
    ProxyFailed,
    Retryable,
)
from ppcfetch.pool import Pool
from tests.contract.archive.rate_limit_rig import (
    NO_WAIT,
    PERMIT,
    SECOND,
    FakeRig,
    RealRig,
    used,
    wait_of,
)
from tests.support.servers.matrix import REAL

INTERACTIVE, BULK = Pool.INTERACTIVE, Pool.BULK
HOUR = timedelta(hours=1)
SLOW = 0.01
"""Calls per second: few enough that a slow test makes no difference."""
TURNS = 40
LOOKS = 5
"""How often each pool tries in the time of one call, so that none misses its turn."""
ONE, TWO, THREE = "one:1", "two:2", "three:3"
ALL = (ONE, TWO, THREE)
THROTTLED = ArchiveThrottled("429")
UNANSWERED = ArchiveUnavailable("no answer")


@pytest.fixture(params=["fake", *REAL])
def rig(request: pytest.FixtureRequest, emptied_redis) -> Iterator[FakeRig]:
    """Workers that share a rate limit."""
    made = FakeRig() if request.param == "fake" else RealRig(emptied_redis(request.param))
    yield made
    made.close()


def fail(limiter: RateLimiter, times: int) -> timedelta | None:
    """Report unanswered calls; return the last answer."""
    return [limiter.failed(PERMIT, UNANSWERED) for _ in range(times)][-1]


def test_a_new_bucket_has_one_call_and_waiting_brings_the_next(rig: FakeRig) -> None:
    limiter = rig.worker(SLOW)

    assert len(used(limiter, tries=50)) == 1
    wait = wait_of(limiter)
    rig.advance(wait)

    assert 90 * SECOND < wait <= 100 * SECOND
    assert wait_of(limiter) == NO_WAIT


def test_all_workers_share_one_rate(rig: FakeRig) -> None:
    workers = [rig.worker(SLOW) for _ in range(3)]
    rig.advance(150 * SECOND)

    assert sum(len(used(limiter)) for limiter in workers) <= 2


@pytest.mark.parametrize(
    ("pools", "calls"),
    [
        pytest.param([INTERACTIVE], [2], id="no more than a short burst"),
        pytest.param([BULK, INTERACTIVE], [1, 1], id="bulk leaves a reserve"),
    ],
)
def test_a_long_pause_fills_the_bucket(rig: FakeRig, pools: list[Pool], calls: list[int]) -> None:
    limiter = rig.worker(SLOW)
    wait_of(limiter)
    rig.advance(timedelta(days=3))

    assert [len(used(limiter, pool)) for pool in pools] == calls


@pytest.mark.proof
@pytest.mark.ci_cases("fake-interactive")
@pytest.mark.parametrize("pool", Pool)
def test_either_pool_alone_gets_the_whole_rate(rig: FakeRig, pool: Pool) -> None:
    limiter = rig.worker(SLOW)
    used(limiter)
    calls = 0
    for _ in range(TURNS * LOOKS):
        rig.advance(100 * SECOND / LOOKS)
        calls += len(used(limiter, pool, tries=3))

    assert TURNS - 1 <= calls <= TURNS


def test_a_throttled_call_rests_every_worker(rig: FakeRig) -> None:
    limiter, other = rig.worker(None), rig.worker(None)

    rests = [limiter.failed(PERMIT, THROTTLED) for _ in range(20)]  # in progress together

    assert all(rest and 4 * SECOND < rest <= 5 * SECOND for rest in rests)
    assert 4 * SECOND < wait_of(other) <= 5 * SECOND


@pytest.mark.parametrize("kind", [ArchiveThrottled, ArchiveBlocked, ArchiveUnavailable])
def test_the_archive_decides_how_long_but_no_longer_than_a_day(
    rig: FakeRig, kind: type[Retryable]
) -> None:
    limiter, other = rig.worker(None), rig.worker(None)

    rest = limiter.failed(PERMIT, kind("", retry_after=HOUR))
    rig.advance(timedelta(minutes=58))
    later = wait_of(other)
    longest = limiter.failed(PERMIT, kind("", retry_after=timedelta(days=9999)))

    assert rest
    assert longest
    assert rest > timedelta(minutes=59)
    assert later > SECOND
    assert timedelta(hours=23) < longest <= timedelta(days=1)


def test_rests_double_up_to_a_limit(rig: FakeRig) -> None:
    limiter, rests = rig.worker(None), list[float]()

    for _ in range(8):
        rest = limiter.failed(PERMIT, THROTTLED) or NO_WAIT
        rests.append(round(rest.total_seconds()))
        rig.advance(rest + SECOND)

    assert rests == [5, 10, 20, 40, 80, 160, 180, 180]


def test_after_a_rest_one_call_tries_for_all(rig: FakeRig) -> None:
    first, second = rig.worker(None), rig.worker(None)
    fail(first, 5)
    rig.advance(3 * SECOND)

    tried, waiting = wait_of(first), wait_of(second)
    longer = fail(first, 1)
    rig.advance(5 * SECOND)
    again = wait_of(first)
    rig.advance(31 * SECOND)  # it never reports
    replaced = wait_of(second)
    second.succeeded(PERMIT)

    assert tried == again == replaced == NO_WAIT
    assert waiting > NO_WAIT
    assert longer
    assert 3 * SECOND < longer <= 4 * SECOND
    assert len(used(first)) == 10


def test_five_failures_in_a_row_rest_an_egress(rig: FakeRig) -> None:
    limiter = rig.worker(None)

    early = fail(limiter, 4)
    limiter.succeeded(PERMIT)
    after_success = fail(limiter, 4)
    still = wait_of(limiter)
    late = fail(limiter, 1)

    assert (early, after_success, still) == (None, None, NO_WAIT)
    assert late
    assert wait_of(limiter) > NO_WAIT


def test_the_answer_to_an_earlier_call_does_not_end_a_rest(rig: FakeRig) -> None:
    slow, other = rig.worker(None), rig.worker(None)
    fail(slow, 1)
    wait_of(slow)
    other.failed(PERMIT, THROTTLED)

    slow.succeeded(PERMIT)

    assert wait_of(rig.worker(None)) > NO_WAIT


@pytest.mark.proof
def test_being_throttled_halves_the_rate_which_then_recovers_slowly(rig: FakeRig) -> None:
    limiter = rig.worker(SLOW)
    wait_of(limiter)
    limiter.failed(PERMIT, THROTTLED)
    rig.advance(timedelta(days=1))
    wait_of(limiter)
    limiter.succeeded(PERMIT)
    wait_of(limiter)

    halved = wait_of(limiter)
    for _ in range(60):
        limiter.succeeded(PERMIT)
        rig.advance(HOUR)
        wait_of(limiter)
    wait_of(limiter)

    assert 150 * SECOND < halved <= 200 * SECOND
    assert wait_of(limiter) <= 100 * SECOND


def test_each_egress_has_a_rate_of_its_own(rig: FakeRig) -> None:
    limiter = rig.worker(SLOW, *ALL)

    together = used(limiter, tries=2)
    rig.advance(50 * SECOND)
    together += used(limiter)

    assert sorted(together) == sorted(ALL)
    assert 45 * SECOND < wait_of(limiter) <= 60 * SECOND


@pytest.mark.parametrize("error", [THROTTLED, ArchiveBlocked("captcha"), ProxyFailed("407")])
def test_nobody_uses_an_egress_that_rests_while_others_are_free(
    rig: FakeRig, error: Retryable
) -> None:
    limiter, other = rig.worker(None, *ALL), rig.worker(None, *ALL)

    rest = limiter.failed(Permit(TWO), error)

    assert rest == NO_WAIT
    assert TWO not in used(limiter, tries=30) + used(other, BULK, tries=30)


def test_an_egress_that_spoiled_an_answer_rests_if_there_is_another(rig: FakeRig) -> None:
    several, alone = rig.worker(None, ONE, TWO), rig.worker(SLOW, THREE)
    unreadable = ArchiveUnreadable("odd", field="1")
    used(alone, tries=1)

    several.suspect(Permit(ONE), unreadable)
    alone.suspect(Permit(THREE), unreadable)
    rig.advance(20 * SECOND)
    soon = used(several, tries=30)
    rig.advance(100 * SECOND)

    assert set(soon) == {TWO}
    assert used(several, tries=1) == [ONE]
    assert used(alone, tries=1) == [THREE]


def test_if_all_egresses_rest_the_shortest_rest_decides(rig: FakeRig) -> None:
    limiter = rig.worker(None, *ALL)

    rests = [
        limiter.failed(Permit(name), ArchiveThrottled("429", retry_after=length * SECOND))
        for name, length in zip(ALL, (300, 100, 200), strict=True)
    ]

    assert rests[:2] == [NO_WAIT, NO_WAIT]
    assert rests[2]
    assert 95 * SECOND < rests[2] <= 100 * SECOND
    assert 95 * SECOND < wait_of(rig.worker(None, *ALL)) <= 100 * SECOND


def test_an_egress_that_has_rested_is_tried_first_and_by_one_call(rig: FakeRig) -> None:
    limiter = rig.worker(SLOW, *ALL)
    limiter.failed(Permit(THREE), ProxyFailed("refused"))
    rig.advance(500 * SECOND)

    first, others = used(limiter, tries=1), used(limiter)
    limiter.succeeded(Permit(THREE))
    rig.advance(112 * SECOND)

    assert first == [THREE]
    assert THREE not in others
    assert THREE in used(limiter)


@pytest.mark.parametrize(
    ("error", "after"), [(THROTTLED, [TWO]), (ProxyFailed("refused"), [ONE, TWO])]
)
def test_only_the_archive_slows_an_egress_and_only_the_one_it_throttled(
    rig: FakeRig, error: Retryable, after: list[str]
) -> None:
    limiter = rig.worker(SLOW, ONE, TWO)
    used(limiter)
    limiter.failed(Permit(ONE), error)
    rig.advance(6 * SECOND)
    used(limiter)
    limiter.succeeded(Permit(ONE))

    rig.advance(112 * SECOND)

    assert sorted(used(limiter)) == after


def test_failures_are_counted_over_all_egresses_until_one_answers(rig: FakeRig) -> None:
    limiter = rig.worker(None, *ALL)

    def failures(*names: str) -> list[timedelta | None]:
        return [limiter.failed(Permit(name), UNANSWERED) for name in names]

    early = failures(ONE, TWO, ONE, TWO)
    limiter.succeeded(Permit(TWO))
    rests = failures(ONE, TWO, THREE, ONE, TWO, THREE, ONE)

    assert early == rests[:4] == [None] * 4
    assert rests[4:6] == [NO_WAIT, NO_WAIT]
    assert rests[6]
    assert rests[6] <= 2 * SECOND
