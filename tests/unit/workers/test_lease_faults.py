"""Faults beside a lease: none of them may lose a slot, a start or another lease."""

from datetime import timedelta

import pytest

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.request import CheckRequest, request_check
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import LeaseLost
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.outcome import Done, HandBack
from tests.support.builders import a_limits
from tests.support.stage import Stage

UNKNOWN_JOB = 999


def request(stage: Stage, count: int) -> None:
    """Request this many domains."""
    for number in range(count):
        wanted = CheckRequest(DomainName(f"shop-{number}.example"), CheckReason.PERSON)
        request_check(wanted, checks=stage.database, publisher=stage.redis)


def test_a_lease_runs_though_redis_refuses_to_answer_what_came_with_it() -> None:
    """Otherwise it would get heartbeats forever, without a handler."""
    stage = Stage(pages=1)
    stage.request()
    stage.redis.publish([(UNKNOWN_JOB, Pool.INTERACTIVE)])
    worker = stage.worker()
    deliveries = worker.receiver.receive(2)
    stage.redis.full = True

    (held,) = worker.leasing.lease(deliveries)
    outcome = worker.finish(held)

    assert (len(deliveries), outcome) == (2, Done())
    assert not worker.leases.all()


def test_a_stuck_handler_is_noticed_though_its_job_was_leased_again_here() -> None:
    """The newer lease does not hide the slot that hangs, nor renew the older one."""
    stage = Stage()
    stage.request()
    worker, other = stage.worker(), stage.worker()
    (stuck,) = worker.lease()
    stage.pass_lease()
    (between,) = other.lease()
    other.stopping.set()
    handed_back = other.finish(between)

    (newer,) = worker.lease()
    worker.heartbeat.round(stopping=False)
    with pytest.raises(LeaseLost, match="leased again"):
        stuck.check()
    stage.pass_lease()

    assert handed_back == HandBack()
    assert list(worker.heartbeat.stuck_runs()) == [stuck]
    worker.leases.drop(stuck)
    assert list(worker.leases.all()) == [newer]


def test_a_handler_that_hangs_in_every_process_uses_its_starts_up() -> None:
    """A process that ends because a handler hangs does not give back its start."""
    limits = a_limits(max_starts=3, stall=timedelta(seconds=60))
    stage = Stage(limits=limits)
    stage.request()

    for _ in range(4):
        worker = stage.worker()
        worker.lease()
        stage.pass_time(limits.stall * 1.01)
        worker.heartbeat.round(stopping=False)
        worker.heartbeat.round(stopping=True)

    assert stage.database.jobs[1].job.state is JobState.DEAD


def test_a_job_that_makes_a_thread_die_in_every_process_uses_its_starts_up() -> None:
    """A process that ends because of a fault of its own gives nothing back."""
    stage = Stage(limits=a_limits(max_starts=3))
    stage.request()

    for _ in range(4):
        worker = stage.worker()
        worker.lease()
        worker.heartbeat.disable_refunds()
        worker.heartbeat.round(stopping=True)
        stage.pass_lease()

    assert stage.database.jobs[1].job.state is JobState.DEAD


def test_a_person_who_joins_an_import_does_not_wait_behind_bulk() -> None:
    """The job moves to the interactive pool, and so does its message."""
    stage = Stage(pages=1)
    stage.request(CheckReason.IMPORT)

    asked = stage.request(CheckReason.PERSON)
    outcomes = stage.worker().work()

    assert asked.joined
    assert outcomes == [Done()]
    assert stage.messages() == 0


def test_a_job_that_kills_its_workers_takes_no_neighbour_along() -> None:
    """After the first time it runs apart from the other suspects."""
    stage = Stage(pages=2, limits=a_limits(max_starts=3))
    request(stage, 4)
    killer = 1

    for _ in range(8):
        worker = stage.worker()
        while held := worker.lease(4):
            if killer in {one.lease.job.id for one in held}:
                break
            for one in held:
                worker.finish(one)
        stage.pass_lease()

    states = [row.job.state for row in stage.database.jobs.values()]
    assert states == [JobState.DEAD, *[JobState.DONE] * 3]


def test_a_worker_runs_one_suspect_at_a_time() -> None:
    """Otherwise each of them would count the deaths that another one causes."""
    stage = Stage(pages=1)
    request(stage, 2)
    assert len(stage.worker().lease(2)) == 2
    stage.pass_lease()
    worker = stage.worker()

    [first] = worker.lease(2)
    beside = worker.lease(2)
    worker.finish(first)

    assert not beside
    assert len(worker.lease(2)) == 1


def test_of_suspects_the_one_that_ran_longest_ago_is_first() -> None:
    """It does not wait until the job that kills the workers is dead."""
    stage = Stage(pages=1)
    request(stage, 2)
    stage.worker().lease(2)
    started = []
    for _ in range(2):
        stage.pass_lease()
        [held] = stage.worker().lease(2)
        started.append(held.lease.job.id)

    assert sorted(started) == [1, 2]


def test_a_suspect_that_waits_beside_another_is_left_to_a_free_worker() -> None:
    stage = Stage(pages=1)
    request(stage, 2)
    stage.worker().lease(2)
    stage.pass_lease()
    busy, free = stage.worker(), stage.worker()
    [first] = busy.lease(2)
    stage.pass_time(stage.limits.lease / 2)
    busy.heartbeat.round(stopping=False)
    stage.pass_time(stage.limits.lease * 0.6)

    again, [second] = busy.lease(2), free.lease(2)

    assert not again
    assert {first.lease.job.id, second.lease.job.id} == {1, 2}
