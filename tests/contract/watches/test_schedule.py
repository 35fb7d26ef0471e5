"""The schedule requests outdated watched domains, at most some per round."""

from datetime import timedelta

import pytest

from ppcfetch.checks.lifecycle.check import CheckDepth
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.pool import Pool
from ppcfetch.watches.schedule import MAX_PER_ROUND, schedule
from tests.contract.database_rig import RealRig
from tests.support.fakes.redis import FakeRedis

DAY = timedelta(days=1)


def watch(postgres: RealRig, count: int, *, who: int = 7) -> None:
    """Watch this many domains and let them become due."""
    ann = postgres.person(who)
    for number in range(count):
        postgres.watches.add(ann, DomainName(f"shop-{who}-{number}.example"))
    postgres.passes(DAY)


def once(postgres: RealRig, redis: FakeRedis) -> int:
    """Run one round of the schedule."""
    return schedule(
        DAY,
        watches=postgres.watches,
        bulk_checks=postgres.imports,
        publisher=redis,
        pauses=postgres.pauses,
        depth=CheckDepth(),
    )


@pytest.mark.proof
def test_one_round_requests_a_limited_number_and_publishes_them(postgres: RealRig) -> None:
    redis = FakeRedis(lambda: 0.0)
    watch(postgres, MAX_PER_ROUND + 5)

    rounds = [once(postgres, redis) for _ in range(3)]

    assert rounds == [MAX_PER_ROUND, 5, 0]
    reasons = postgres.run("SELECT DISTINCT reason, asked_by FROM fetches")
    assert [tuple(row) for row in reasons] == [("schedule", 7)]
    assert redis.counts(Pool.BULK).undelivered == 8


@pytest.mark.proof
def test_a_person_with_many_domains_does_not_delay_others(postgres: RealRig) -> None:
    watch(postgres, MAX_PER_ROUND + 5)
    watch(postgres, 1, who=8)

    once(postgres, FakeRedis(lambda: 0.0))

    domains = [row.domain for row in postgres.run("SELECT domain FROM fetches")]
    assert "shop-8-0.example" in domains


def test_nothing_is_requested_while_the_pool_is_paused(postgres: RealRig) -> None:
    redis = FakeRedis(lambda: 0.0)
    watch(postgres, 2)
    action = OperatorAction("ann", AuditAction.PAUSE, "too warm")
    postgres.pauses.pause(Pool.BULK, action)

    while_paused = once(postgres, redis)
    postgres.pauses.resume(Pool.BULK, action)

    assert (while_paused, once(postgres, redis)) == (0, 2)


@pytest.mark.proof
def test_with_redis_unavailable_the_requests_are_stored(postgres: RealRig) -> None:
    redis = FakeRedis(lambda: 0.0)
    redis.down = True
    watch(postgres, 1)

    assert once(postgres, redis) == 1
