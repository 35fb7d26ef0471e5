"""Publishing: a job has at most one live message, and never none for long."""

import pytest

from ppcfetch.errors import StreamUnavailable
from tests.contract.queue.redis.stream_rig import BULK, INTERACTIVE, NOW, Rig


def test_a_job_has_one_message_however_often_it_is_published(rig: Rig) -> None:
    added = sum(rig.publisher.publish([(7, INTERACTIVE)]) for _ in range(230))

    assert added == 1
    assert len(rig.messages()) == 1


@pytest.mark.proof
def test_a_job_whose_message_somebody_holds_gets_no_other(rig: Rig) -> None:
    rig.received(7)

    added = sum(rig.publisher.publish([(7, INTERACTIVE)]) for _ in range(230))

    assert added == 0


def test_a_message_that_a_worker_of_the_other_pool_holds_moves_to_the_right_one(rig: Rig) -> None:
    """That worker may be dead, and only its own pool would recover the message."""
    rig.maintenance.ensure_groups()
    rig.publisher.publish([(7, BULK)])
    old = rig.deliveries("a", pool=BULK).receive(1, NOW)

    added = [rig.publisher.publish([(7, INTERACTIVE)]) for _ in range(2)]

    assert added == [1, 0]
    assert (len(rig.messages()), len(rig.messages(BULK))) == (1, 0)
    assert rig.acks(BULK).settle(old) == 0


def test_a_message_that_waits_in_the_other_pool_moves_to_the_right_one(rig: Rig) -> None:
    rig.maintenance.ensure_groups()
    rig.publisher.publish([(7, BULK), (8, BULK), (9, INTERACTIVE)])

    added = [rig.publisher.publish([(7, INTERACTIVE)]) for _ in range(2)]
    received = rig.deliveries("a").receive(9, NOW)
    in_bulk = rig.deliveries("a", pool=BULK).receive(9, NOW)

    assert added == [1, 0]
    assert [one.job_id for one in received] == [9, 7]
    assert [one.job_id for one in in_bulk] == [8]


@pytest.mark.proof
def test_a_batch_larger_than_one_step_is_published_whole(rig: Rig) -> None:
    jobs = [(job, BULK) for job in range(1, 1201)]

    assert rig.publisher.publish(jobs) == 1200
    assert rig.publisher.publish(jobs) == 0
    assert len(rig.messages(BULK)) == 1200


def test_an_entry_that_lost_its_consumer_is_replaced_since_nobody_will_ever_get_it(
    rig: Rig,
) -> None:
    rig.received(7)
    orphan = rig.messages()
    rig.delete_consumer("a")

    added = rig.publisher.publish([(7, INTERACTIVE)])

    assert added == 1
    assert len(rig.messages()) == 1
    assert rig.messages() != orphan
    assert [one.job_id for one in rig.deliveries("b").receive(5, NOW)] == [7]


def test_ids_from_a_clock_that_was_ahead_do_not_disturb_the_order(rig: Rig) -> None:
    rig.maintenance.ensure_groups()
    rig.add(b'{"v":1,"job":1}', message_id="9999999999999-18446744073709551000")
    first = rig.deliveries("a").receive(5, NOW)

    added = [rig.publisher.publish([(2, INTERACTIVE)]) for _ in range(3)]

    second = rig.deliveries("a").receive(5, NOW)
    assert added == [1, 0, 0]
    assert [one.job_id for one in (*first, *second)] == [1, 2]
    assert rig.publisher.publish([(2, INTERACTIVE)]) == 0


def test_a_full_memory_refuses_and_changes_nothing(rig: Rig) -> None:
    rig.received(7)
    rig.delete_consumer("a")
    before = rig.messages()
    rig.fill()

    with pytest.raises(StreamUnavailable):
        rig.publisher.publish([(7, INTERACTIVE)])

    rig.fill(full=False)
    assert rig.messages() == before
    assert rig.publisher.publish([(7, INTERACTIVE)]) == 1
