"""Recovering deliveries: list what is pending, then claim it if its token is unchanged."""

from collections.abc import Sequence

import pytest

from ppcfetch.queue.lease import Delivery
from ppcfetch.queue.ports import Deliveries
from tests.contract.queue.redis.stream_rig import RealRig, Rig
from tests.support.stage import Stage


def ids(deliveries: Sequence[Delivery]) -> list[int | None]:
    """Return the job of each delivery."""
    return [one.job_id for one in deliveries]


def pending(consumer: Deliveries, count: int = 5) -> list[Delivery]:
    """Return the first pending deliveries that a consumer sees."""
    return [one.delivery for one in consumer.pending("0", count)]


def test_the_list_says_what_is_idle_for_a_lease(rig: Rig) -> None:
    rig.received(1)
    early = rig.deliveries("b").pending("0", 5)
    rig.age()

    late = rig.deliveries("b").pending("0", 5)

    assert [one.is_idle for one in (*early, *late)] == [False, True]


def test_the_list_goes_on_to_its_end(rig: Rig) -> None:
    rig.received(*range(1, 251))
    rescuer = rig.deliveries("b")

    seen, after = list[Delivery](), "0"
    while found := rescuer.pending(after, 100):
        seen += [one.delivery for one in found]
        after = seen[-1].token.message_id

    assert ids(seen) == list(range(1, 251))


def test_entries_without_payload_are_dropped_and_do_not_end_the_list(rig: Rig) -> None:
    received = rig.received(*range(1, 251))
    for gone in received[:249]:
        rig.delete_entry(gone.token.message_id)

    assert ids(pending(rig.deliveries("b"), 1)) == [250]
    assert rig.counts().held == 1


def test_of_two_rescuers_one_wins(rig: Rig) -> None:
    rig.received(1)
    first, second = rig.deliveries("b"), rig.deliveries("c")
    seen = pending(second)

    won, lost = first.claim(pending(first)), second.claim(seen)

    assert ids(won) == [1]
    assert (won[0].token.consumer, won[0].token.deliveries) == ("b", 2)
    assert lost == []


def test_of_two_rescuers_under_one_name_one_wins(rig: Rig) -> None:
    """The delivery counter tells them apart."""
    rig.received(1)
    consumer = rig.deliveries("a")
    seen = pending(consumer)

    won, lost = consumer.claim(seen), consumer.claim(seen)

    assert (ids(won), lost) == ([1], [])


def test_a_claim_ends_the_old_token_even_under_the_same_name(rig: Rig) -> None:
    sleeper = rig.received(1)
    consumer = rig.deliveries("a")
    successor = consumer.claim(pending(consumer))

    assert rig.acks().renew([one.token for one in sleeper]) == frozenset()
    assert rig.acks().settle(sleeper) == 0
    assert rig.acks().settle(successor) == 1


@pytest.mark.proof
def test_a_dead_workers_job_is_recovered_though_redis_clock_was_set_back(real: RealRig) -> None:
    """If its clock is set back by 90 s, Redis calls no entry idle for the next two leases.

    A test cannot set the clock of a server. Instead a lease passes only for the worker.
    """
    real.received(1, by="dead")
    stage = Stage()
    rescuer = stage.worker(deliveries=real.deliveries("rescuer"))
    early = rescuer.receiver.receive(1)
    stage.pass_lease()

    late = rescuer.receiver.receive(1)

    assert (ids(early), ids(late)) == ([], [1])
    assert late[0].token.consumer == "rescuer"
