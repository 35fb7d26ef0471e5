"""Consumer names: stable over restarts, and owned by one process at a time."""

import os
from datetime import timedelta

import pytest

from ppcfetch.errors import NameLost
from ppcfetch.queue.redis.consumers import describe_lock_owner, this_process
from tests.contract.queue.redis.stream_rig import Rig
from tests.support.waiting import wait_until

SHORT = timedelta(milliseconds=50)


def test_processes_get_the_lowest_free_names_of_their_pool(rig: Rig) -> None:
    names = [rig.take_name(process).holder.consumer for process in ("p1", "p2", "p3")]

    assert names == ["interactive.1", "interactive.2", "interactive.3"]


def test_a_late_heartbeat_does_not_take_a_freed_name_back(rig):
    name = rig.take_name("p1")
    name.release()

    name.keep()

    assert rig.owner(name.holder.consumer) is None


def test_a_restarted_process_gets_the_name_that_the_stopped_one_freed(rig: Rig) -> None:
    first, _ = rig.take_name("p1"), rig.take_name("p2")
    first.release()

    assert rig.take_name("p3").holder.consumer == first.holder.consumer


def test_the_lock_of_a_name_says_which_process_has_it(rig: Rig) -> None:
    """Two processes that wrote the same value would both hold the lock."""
    name = rig.take_name("p41")

    assert rig.owner(name.holder.consumer) == "p41"


def test_no_two_processes_have_the_same_text() -> None:
    """Not even with the same host name and process ID, as in two containers."""
    texts = this_process(), this_process()

    assert len(set(texts)) == 2
    assert {describe_lock_owner(text) for text in texts} == {texts[0].rpartition(" ")[0]}
    assert f" pid {os.getpid()} release " in texts[0]


def test_a_name_that_is_not_kept_becomes_free_after_a_lease(rig: Rig) -> None:
    name = rig.take_name("p1", lease=SHORT)
    rig.advance(SHORT)

    wait_until(lambda: rig.owner(name.holder.consumer) is None, describe="the lock has expired")

    assert rig.take_name("p2").holder.consumer == name.holder.consumer


def test_keeping_holds_the_name_for_another_lease(rig: Rig) -> None:
    name = rig.take_name("p1")
    rig.shorten_name(name.holder.consumer, SHORT)

    name.keep()

    assert rig.name_is_held_for(name.holder.consumer) > SHORT


def test_a_name_whose_lock_was_lost_is_taken_back_by_keeping(rig: Rig) -> None:
    name = rig.take_name("p1")
    rig.flushall()

    name.keep()

    assert rig.owner(name.holder.consumer) == "p1"


def test_a_name_that_another_process_has_can_be_neither_kept_nor_released(rig: Rig) -> None:
    sleeper = rig.take_name("p1")
    rig.expire_name(sleeper.holder.consumer)
    successor = rig.take_name("p2")

    with pytest.raises(NameLost):
        sleeper.keep()
    sleeper.release()

    assert rig.owner(successor.holder.consumer) == "p2"


def test_with_full_memory_a_name_is_kept(rig: Rig) -> None:
    name = rig.take_name("p1")
    rig.fill()

    name.keep()

    rig.fill(full=False)
    assert rig.owner(name.holder.consumer) == "p1"
