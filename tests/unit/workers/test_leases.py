"""The life of a lease: taken, renewed, lost, ended."""

import threading
from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from functools import partial

import pytest

from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.errors import DatabaseUnavailable, LeaseLost, StreamUnavailable
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.lease import Lease
from ppcfetch.queue.outcome import Done, HandBack, Leave
from tests.support.builders import a_limits
from tests.support.fakes.database import FakeDatabase
from tests.support.stage import Stage
from tests.support.waiting import wait_until
from workers.heartbeat import Heartbeat, beat_until


def test_beating_keeps_a_lease_for_twenty_lease_lengths() -> None:
    """A long job runs once, on one worker, as long as it makes progress."""
    stage = Stage(pages=80)
    stage.request()
    worker, rescuer = stage.worker(), stage.worker()
    (held,) = worker.lease()
    run = worker.begin(held)

    for _ in range(79):
        stage.pass_time(stage.limits.renew)
        worker.heartbeat.round(stopping=False)
        next(run)
        assert not rescuer.lease()

    job = stage.database.jobs[1].job
    assert (job.fence, job.state) == (1, JobState.RUNNING)


def test_a_handler_without_progress_loses_its_lease_though_the_heart_beats() -> None:
    """Progress decides, not time."""
    stage = Stage(limits=a_limits(stall=timedelta(seconds=60)))
    stage.request()
    worker, rescuer = stage.worker(), stage.worker()
    (held,) = worker.lease()

    for _ in range(9):
        stage.pass_time(stage.limits.renew)
        worker.heartbeat.round(stopping=False)

    with pytest.raises(LeaseLost, match="no progress"):
        held.check()
    assert len(rescuer.lease()) == 1


def test_a_sleeper_that_wakes_up_can_write_nothing() -> None:
    """Another worker has a newer lease."""
    stage = Stage(pages=2)
    stage.request()
    sleeper = stage.worker()
    (held,) = sleeper.lease()
    stage.pass_lease()
    successor = stage.worker()
    (taken,) = successor.lease()

    outcome = sleeper.consumer.run(held)

    assert isinstance(outcome, Leave)
    assert not stage.database.ads
    assert taken.lease.fence == held.lease.fence + 1


def test_a_sleeper_does_not_steal_its_delivery_back() -> None:
    """Renewing compares the token, not the consumer name."""
    stage = Stage()
    stage.request()
    sleeper, rescuer = stage.worker(), stage.worker()
    (held,) = sleeper.lease()
    stage.pass_lease()
    rescuer.lease()

    sleeper.heartbeat.round(stopping=False)

    where = stage.redis.where(1)
    assert where is not None
    assert where.consumer == "interactive.2"
    with pytest.raises(LeaseLost, match="leased again or cancelled"):
        held.check()


def test_a_sleeper_settles_nothing() -> None:
    """The delivery still belongs to its successor."""
    stage = Stage(pages=1)
    stage.request()
    sleeper = stage.worker()
    (held,) = sleeper.lease()
    stage.pass_lease()
    successor = stage.worker()
    (taken,) = successor.lease()

    sleeper.finish(held)

    assert stage.messages() == 1
    assert successor.finish(taken) == Done()
    assert stage.messages() == 0


def test_losing_the_delivery_stops_no_handler() -> None:
    """The row decides; the worker that has the delivery will settle it."""
    stage = Stage(pages=1)
    stage.request()
    worker = stage.worker()
    (held,) = worker.lease()
    stage.redis.flushall()

    worker.heartbeat.round(stopping=False)
    outcome = worker.finish(held)

    assert outcome == Done()
    assert stage.stored() == stage.archive.creatives()


def test_a_second_message_of_a_running_job_replaces_the_first() -> None:
    """After a loss the worker settles the new message of its job."""
    stage = Stage(pages=1)
    asked = stage.request()
    worker = stage.worker()
    (held,) = worker.lease()
    stage.redis.flushall()
    stage.redis.ensure_groups()
    stage.redis.publish(asked.jobs)

    again = worker.lease()
    outcome = worker.finish(held)

    assert (list(again), outcome) == ([], Done())
    assert stage.messages() == 0


def test_an_unanswered_take_is_asked_again_and_counts_once() -> None:
    """The request ID makes the repetition harmless."""
    stage = Stage()
    stage.request()
    worker = stage.worker()
    deliveries = worker.receiver.receive(1)
    stage.database.lose_next_reply = True

    (held,) = worker.leasing.lease(deliveries)

    assert held.lease.job.starts == 1
    assert held.lease.fence == 1


def test_a_take_without_any_answer_is_given_up_and_found_again() -> None:
    """The delivery stays pending under our name; a lease later it is recovered."""
    stage = Stage(pages=1)
    stage.request()
    worker = stage.worker()
    deliveries = worker.receiver.receive(1)
    stage.database.down = True
    with pytest.raises(DatabaseUnavailable):
        worker.leasing.lease(deliveries)
    stage.database.down = False
    stage.pass_lease()

    outcomes = worker.work()

    assert outcomes == [Done()]


def test_being_stopped_costs_a_job_nothing() -> None:
    """The start is given back, the page is finished, and the job gets a new message."""
    stage = Stage(pages=3)
    stage.request()
    worker = stage.worker()
    (held,) = worker.lease()
    worker.stopping.set()
    worker.heartbeat.round(stopping=True)

    outcome = worker.finish(held)
    next_one = stage.worker().work()

    assert (outcome, next_one) == (HandBack(), [Done()])
    assert stage.archive.asked == [None, "1", "2", None]
    assert stage.database.jobs[1].job.starts == 0


def test_a_kill_at_the_end_of_the_grace_time_costs_no_start() -> None:
    """The starts are given back before anything else."""
    stage = Stage()
    stage.request()

    for _ in range(7):
        stage.pass_lease()
        worker = stage.worker()
        (held,) = worker.lease()
        worker.stopping.set()
        worker.heartbeat.round(stopping=True)
        assert held.lease.job.starts == 1

    assert stage.database.jobs[1].job.state is JobState.RUNNING


def test_a_poison_job_is_dead_after_its_starts_and_holds_nobody_up() -> None:
    """The request after its last start makes the row dead."""
    stage = Stage(limits=a_limits(max_starts=3))
    asked = stage.request()
    for _ in range(3):
        assert len(stage.worker().lease()) == 1
        stage.pass_lease()

    last = stage.worker()
    held = last.lease()

    assert not held
    assert stage.database.jobs[1].job.state is JobState.DEAD
    assert stage.database.get(asked.check.id).state is CheckState.FAILED
    assert (len(stage.redis.state.dead), stage.messages()) == (1, 0)


def test_no_consumer_name_gives_a_right_to_a_running_job() -> None:
    """The lock of a name may expire while its process works; the next one waits for the lease."""
    stage = Stage(pages=1)
    stage.request()
    before = stage.worker()
    before.lease()
    stage.redis.expire_name("interactive.1")
    after = stage.worker()
    early = after.work()
    stage.pass_lease()

    late = after.work()

    assert after.ports.holder.consumer == before.ports.holder.consumer
    assert (early, late) == ([], [Done()])


def test_a_process_whose_name_another_has_stops_as_if_asked_to() -> None:
    """Its start is given back at once, and heartbeats continue until its job is handed back."""
    stage = Stage()
    stage.request()
    sleeper = stage.worker()
    (held,) = sleeper.lease()
    stage.redis.expire_name("interactive.1")
    successor = stage.worker()
    finished, codes = threading.Event(), list[int]()
    beat = partial(
        beat_until,
        finished,
        heartbeat=sleeper.heartbeat,
        stopping=sleeper.stopping,
        limits=stage.limits,
        shut_down=codes.append,
    )
    heart = threading.Thread(target=beat, daemon=True)

    heart.start()
    wait_until(lambda: stage.database.jobs[1].job.starts == 0, describe="the start is given back")
    outcome = sleeper.finish(held)
    finished.set()
    heart.join()

    assert (outcome, codes) == (HandBack(), [])
    assert len(successor.lease()) == 1


def test_an_unknown_answer_to_a_beat_is_not_a_loss() -> None:
    """The handler continues until its local deadline."""
    stage = Stage()
    stage.request()
    worker = stage.worker()
    (held,) = worker.lease()
    stage.database.down = True

    stage.pass_time(timedelta(seconds=39))
    worker.heartbeat.round(stopping=False)
    held.check()
    stage.pass_time(timedelta(seconds=2))

    with pytest.raises(LeaseLost, match="no heartbeat"):
        held.check()


def test_a_heartbeat_counts_from_when_it_was_sent() -> None:
    """The answer may come long after the row was renewed."""
    stage = Stage()
    stage.request()
    worker = stage.worker()
    (held,) = worker.lease()

    class Late(FakeDatabase):
        def renew_leases(self, leases: Sequence[Lease]) -> frozenset[int]:
            renewed = stage.database.renew_leases(leases)
            stage.pass_time(timedelta(seconds=39))
            return renewed

    late = replace(worker.ports, heartbeat_jobs=Late())
    Heartbeat(late, leases=worker.leases, limits=stage.limits).round(stopping=False)
    held.check()
    stage.pass_time(timedelta(seconds=2))

    with pytest.raises(LeaseLost, match="no heartbeat"):
        held.check()


def test_a_lease_lost_while_waiting_for_the_rate_limit_asks_the_archive_nothing() -> None:
    stage = Stage()
    stage.request()
    worker = stage.worker()
    (held,) = worker.lease()
    stage.rate_limiter.waits = [timedelta(seconds=0.1)]
    stage.clock.on_sleep = lambda: held.revoke("another worker has it")

    outcome = worker.finish(held)

    assert outcome == Leave("another worker has it")
    assert not stage.archive.asked


def test_redis_being_away_does_not_keep_rows_from_beating() -> None:
    """The database comes first."""
    stage = Stage()
    stage.request()
    worker = stage.worker()
    (held,) = worker.lease()
    stage.redis.down = True

    for _ in range(8):
        stage.pass_time(stage.limits.renew)
        worker.heartbeat.round(stopping=False)

    held.check()
    with pytest.raises(StreamUnavailable):
        worker.receiver.receive(1)


def test_a_handler_that_ignores_being_told_is_noticed_a_lease_later() -> None:
    """Then the process must end, since nothing else can stop its thread."""
    stage = Stage()
    stage.request()
    worker = stage.worker()
    (held,) = worker.lease()
    stage.database.cancel(1)
    worker.heartbeat.round(stopping=False)

    early = worker.heartbeat.stuck_runs()
    stage.pass_lease()
    late = worker.heartbeat.stuck_runs()

    assert (list(early), list(late)) == ([], [held])


def test_a_job_of_another_pool_is_moved_there() -> None:
    """The row names the pool; a message in the wrong one is moved."""
    stage = Stage(pages=1)
    stage.request()
    stage.database.jobs[1].change(pool=Pool.BULK)

    wrong = stage.worker().work()
    right = stage.worker(Pool.BULK).work()

    assert (wrong, right) == ([], [Done()])


def test_messages_that_cannot_be_read_become_dead_letters_with_their_bytes() -> None:
    """Nothing is thrown away, and nothing is tried forever."""
    stage = Stage()
    stream = stage.redis.state.streams[Pool.INTERACTIVE]
    stage.redis.add(stream, b"{not json")

    stage.worker().work()

    ((delivery, reason),) = stage.redis.state.dead
    assert (delivery.raw, reason) == (b"{not json", "the message cannot be read")


def test_a_message_of_an_unknown_version_waits_for_a_newer_worker() -> None:
    """During a deploy both versions run; it is given up only if no worker ever knows it."""
    stage = Stage()
    stream = stage.redis.state.streams[Pool.INTERACTIVE]
    stage.redis.add(stream, b'{"v":2,"job":1}')
    worker = stage.worker()

    looks = 0
    while not stage.redis.state.dead:
        worker.work()
        stage.pass_lease()
        looks += 1

    assert looks > 20
