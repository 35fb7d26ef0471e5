"""The sweeper's thread: it keeps sweeping, whatever the alarms do."""

import threading
from dataclasses import replace
from datetime import timedelta
from types import SimpleNamespace
from unittest.mock import Mock

from structlog.testing import capture_logs

from ppcfetch.queue.lease import LeaseHolder
from tests.support.stage import Stage
from tests.support.waiting import wait_until
from workers.sweeper import Sweeper


def test_an_alarm_that_is_hard_to_post_delays_no_sweep() -> None:
    sweeps: list[int] = []
    looks: list[int] = []
    stopping, released = threading.Event(), threading.Event()

    def schedule() -> int:
        sweeps.append(1)
        return 0

    def watch() -> None:
        looks.append(1)
        released.wait()

    ports = replace(Stage().worker().ports, schedule=schedule, check_alarms=watch)
    sweeper = Sweeper(ports, every=timedelta(milliseconds=1))
    thread = threading.Thread(target=sweeper.run, args=[stopping])
    thread.start()

    wait_until(lambda: len(sweeps) > 3, describe="sweeps continue")
    looks_meanwhile = len(looks)
    released.set()
    wait_until(lambda: len(looks) > 1, describe="alarms are looked at again")
    stopping.set()
    thread.join()

    assert looks_meanwhile == 1


def test_slow_judging_delays_no_sweep_and_its_error_is_told_afterwards() -> None:
    notified: list[int] = []
    judged: list[int] = []
    stopping, released = threading.Event(), threading.Event()

    def queue_messages() -> int:
        notified.append(1)
        return 0

    def judge() -> int:
        judged.append(1)
        released.wait()
        raise ValueError("a fault in the rules")

    ports = replace(Stage().worker().ports, queue_messages=queue_messages, judge_wordings=judge)
    thread = threading.Thread(
        target=Sweeper(ports, every=timedelta(milliseconds=1)).run, args=[stopping]
    )
    with capture_logs() as logged:
        thread.start()
        try:
            wait_until(lambda: len(notified) > 3, describe="sweeps continue")
            judged_meanwhile = len(judged)
            released.set()
            wait_until(lambda: len(judged) > 2, describe="judging is tried again")
        finally:
            released.set()
            stopping.set()
            thread.join()

    assert judged_meanwhile == 1
    assert any("unexpected ValueError" in one.get("error", "") for one in logged)


def test_a_process_without_the_turn_refills_an_emptied_redis() -> None:
    stage = Stage()
    stage.request()
    ports = stage.worker().ports
    assert ports.sweep_store.acquire_lock(LeaseHolder("bulk.1", "another"), timedelta(days=1))
    stops = iter([False, True])

    def pause(_seconds):
        if not (stop := next(stops)):
            stage.redis.flushall()
        return stop

    ports.maintenance.restore(ports.sweep_store.epoch())
    with capture_logs() as logged:
        Sweeper(ports, every=timedelta(seconds=1)).run(SimpleNamespace(wait=pause))

    assert [one["event"] for one in logged] == ["stream.rebuilt"]
    assert stage.messages() == 1


def test_the_process_with_the_turn_refills_an_emptied_redis_with_one_look() -> None:
    stage = Stage()
    stage.request()
    ports = stage.worker().ports
    stops = iter([False, True])

    def pause(_seconds):
        if not (stop := next(stops)):
            stage.redis.flushall()
            due.reset_mock()
        return stop

    due = Mock(wraps=ports.sweep_store)
    Sweeper(replace(ports, sweep_store=due), every=timedelta(seconds=1)).run(
        SimpleNamespace(wait=pause)
    )

    assert (stage.messages(), due.epoch.call_count) == (1, 1)
