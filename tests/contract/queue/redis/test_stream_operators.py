"""Consumers and dead letters as operators see them."""

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from ppcfetch.archive.egress import Permit
from ppcfetch.archive.rate_limit.shared import RedisRateLimiter
from ppcfetch.errors import ArchiveThrottled
from ppcfetch.infrastructure.clock import SystemClock
from ppcfetch.queue.redis.stream import (
    MAX_RAW_BYTES,
    MAX_REASON_LENGTH,
    SCRIPT_BATCH_SIZE,
    live_messages,
)
from tests.contract.queue.redis.stream_rig import BULK, INTERACTIVE, NOW, RealRig, Rig

LETTER_OF_ANOTHER: dict[Any, Any] = {
    "job": "1",
    "raw": "{}",
    "reason": "given up",
    "pool": "bulk",
    "message": "1-1",
    "deliveries": "1",
    "at_ms": "1",
}


def bury(rig: Rig, *jobs: int, reason: str = "given up") -> None:
    """Turn the messages of jobs into dead letters."""
    for delivery in rig.received(*jobs):
        rig.acks().dead_letter(delivery, reason)


def test_consumers_are_listed_with_what_they_hold(real: RealRig) -> None:
    real.received(1, 2)

    (consumer,) = real.inspector.consumers()

    assert (consumer.pool, consumer.name, consumer.held) == (INTERACTIVE, "a", 2)
    assert consumer.idle is not None
    assert NOW <= consumer.idle < timedelta(minutes=1)


def test_a_dead_letter_has_its_job_the_reason_and_the_time(real: RealRig) -> None:
    (delivery,) = real.received(7)
    real.acks().dead_letter(delivery, "starts used up")

    (letter,) = real.letters.of_job(7)

    assert (letter.job_id, letter.reason, letter.pool) == (7, "starts used up", INTERACTIVE)
    assert (letter.message_id, letter.deliveries) == (delivery.token.message_id, 1)
    assert abs(datetime.now(UTC) - letter.at) < timedelta(minutes=1)


@pytest.mark.proof
def test_all_dead_letters_of_a_job_are_found(real: RealRig) -> None:
    pipeline = real.client.pipeline(transaction=False)
    bury(real, 7, reason="first")
    for _ in range(1_200):
        pipeline.xadd(real.keys.dead, LETTER_OF_ANOTHER)
    pipeline.execute()
    bury(real, 7, reason="second")

    assert [one.reason for one in real.letters.of_job(7)] == ["first", "second"]
    assert real.letters.of_job(9) == []


def test_dead_letters_without_a_job_can_be_listed(real: RealRig) -> None:
    bury(real, 7)
    real.add(b"rubbish")
    (delivery,) = real.deliveries("a").receive(1, NOW)
    real.acks().dead_letter(delivery, "the message cannot be read")

    assert [one.raw for one in real.letters.unreadable()] == [b"rubbish"]


def test_long_reasons_and_payloads_are_shortened(real: RealRig) -> None:
    real.maintenance.ensure_groups()
    real.add(b"\xff" * 10_000)
    (delivery,) = real.deliveries("a").receive(1, NOW)

    real.acks().dead_letter(delivery, "why? " * 1000)

    (letter,) = real.letters.unreadable()
    assert letter.raw == b"\xff" * MAX_RAW_BYTES
    assert len(letter.reason) == MAX_REASON_LENGTH


@pytest.mark.soak
def test_the_number_of_dead_letters_is_limited(real: RealRig) -> None:
    pipeline = real.client.pipeline(transaction=False)
    for _ in range(10_300):
        pipeline.xadd(real.keys.dead, LETTER_OF_ANOTHER)
    pipeline.execute()

    bury(real, 7)

    assert real.client.xlen(real.keys.dead) <= 10_100
    assert len(real.letters.of_job(7)) == 1


def test_the_letters_of_retried_or_discarded_jobs_are_deleted_and_no_others(rig: Rig) -> None:
    bury(rig, 1, 2, 3)
    bury(rig, 1)

    assert rig.letters.forget({1, 3, 9}) == 3

    assert [job for job, _, _ in rig.dead()] == [2]
    assert rig.letters.forget(()) == 0


def shown(real: RealRig) -> list[tuple[int | None, str]]:
    """Return job and consumer of each live interactive message."""
    found = live_messages(real.client, real.keys, INTERACTIVE)
    return [(one.job_id, one.token.consumer) for one in found]


def test_live_messages_are_those_that_wait_and_those_that_somebody_holds(real: RealRig) -> None:
    real.received(1)
    real.received(2, by="b")
    real.delete_consumer("b")
    real.add(b"rubbish")
    real.publisher.publish([(3, INTERACTIVE), (4, BULK)])

    assert shown(real) == [(1, "a"), (None, ""), (3, "")]


def test_live_messages_are_listed_to_the_end(real: RealRig) -> None:
    jobs = range(1, 2 * SCRIPT_BATCH_SIZE + 2)
    real.maintenance.ensure_groups()
    real.publisher.publish([(job, INTERACTIVE) for job in jobs])
    real.deliveries("a").receive(700, NOW)

    found = shown(real)

    assert [job for job, _ in found] == list(jobs)
    assert [job for job, consumer in found if consumer] == list(range(1, 701))


def test_an_absent_stream_has_neither_messages_nor_a_group(real: RealRig) -> None:
    assert shown(real) == []
    assert not real.inspector.has_group(INTERACTIVE)
    real.maintenance.ensure_groups()
    assert real.inspector.has_group(INTERACTIVE)


def test_every_name_in_use_is_found_even_if_it_never_received_anything(real: RealRig) -> None:
    names = [real.take_name(process).holder for process in ("p7", "p9")]
    real.client.set("another key", "of somebody else")

    assert real.inspector.owners() == {
        name.consumer: name.process.removesuffix(" uuid") for name in names
    }


def test_the_archive_rests_as_long_as_the_breaker_says(real: RealRig) -> None:
    limiter = RedisRateLimiter(
        real.client,
        real.keys,
        egresses=["direct"],
        rate_per_second=None,
        clock=SystemClock(),
        process_name="host.bulk.1",
    )
    before = real.inspector.shortest_cooldown(["direct"])

    limiter.failed(Permit("direct"), ArchiveThrottled("429", retry_after=timedelta(minutes=9)))

    assert before == NOW
    assert (
        timedelta(minutes=8) < real.inspector.shortest_cooldown(["direct"]) <= timedelta(minutes=9)
    )
