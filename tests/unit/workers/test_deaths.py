"""When a lease ends early: its process has died, or has dropped it after a failure."""

from dataclasses import replace
from datetime import timedelta
from threading import Event

import pytest
from structlog.testing import capture_logs

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.request import CheckRequest
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import DatabaseUnavailable, StreamUnavailable
from ppcfetch.pool import Pool
from ppcfetch.queue.liveness import StartupScan
from ppcfetch.queue.outcome import Done, Leave
from tests.support.stage import Seat, Stage
from tests.unit.workers.test_receiver import ask_for
from workers.sign_of_life import SignOfLife

SECOND = timedelta(seconds=1)


def die(stage, worker):
    stage.database.absent.add(worker.ports.holder.process)


def seconds_until_lease(stage, worker, free=1):
    """Let a worker look once a second; return when it got jobs, and those."""
    for seconds in range(int(2 * stage.limits.lease.total_seconds())):
        if held := worker.lease(free):
            return seconds, held
        stage.pass_time(SECOND)
    raise AssertionError("it never got a job")


def running_worker(stage, pool=Pool.INTERACTIVE):
    worker = stage.worker(pool)
    assert not worker.lease()
    stage.pass_time(SECOND)
    return worker


def one_job_and_a_rescuer():
    stage = Stage()
    stage.request()
    holder = stage.worker()
    (held,) = holder.lease()
    return stage, holder, held, running_worker(stage)


def sign_of(worker, *, is_database_down=False):
    return SignOfLife(
        worker.ports,
        leases=worker.leases,
        limits=worker.limits,
        woken=Event(),
        is_database_down=lambda: is_database_down,
    )


def a_lease(stage):
    return pytest.approx(stage.limits.lease.total_seconds(), abs=2)


@pytest.mark.parametrize("reason", [CheckReason.PERSON, CheckReason.SCHEDULE])
def test_the_job_of_a_dead_process_is_leased_at_the_second_look(reason):
    stage = Stage()
    pool = Pool.INTERACTIVE if reason is CheckReason.PERSON else Pool.BULK
    stage.request(reason)
    holder = stage.worker(pool)
    holder.lease()
    rescuer = running_worker(stage, pool)
    die(stage, holder)

    seconds, (held,) = seconds_until_lease(stage, rescuer)

    assert (seconds, held.lease.job.starts) == (1, 2)
    assert held.lease.recovered_from == holder.ports.holder.consumer


def four_jobs_run_and_four_wait():
    stage = Stage()
    ask_for(stage, 8)
    holder = stage.worker()
    for held in holder.lease(4):
        next(filter(None, holder.begin(held)))
    return stage, holder


def wait_and_jobs(stage, worker, free=4):
    """Let a worker ask for jobs once; return how many seconds that took, and the jobs' IDs."""
    began = stage.clock.now
    jobs = [held.lease.job.id for held in worker.lease(free)]
    return round(stage.clock.now - began, 2), jobs


def test_a_successor_looks_twice_and_takes_the_interrupted_jobs_before_new_ones():
    stage, holder = four_jobs_run_and_four_wait()
    die(stage, holder)
    successor = stage.worker()

    assert wait_and_jobs(stage, successor) == (1, [1, 2, 3, 4])
    assert wait_and_jobs(stage, successor) == (0, [5, 6, 7, 8])


@pytest.mark.parametrize(
    ("is_database_down", "expected"), [(False, (1.75, [1, 2, 3, 4])), (True, (1, [5, 6, 7, 8]))]
)
def test_a_quick_successor_gives_the_last_sign_of_life_a_second_to_expire(
    is_database_down, expected
):
    stage, holder = four_jobs_run_and_four_wait()
    sign_of(holder, is_database_down=is_database_down).renew()
    die(stage, holder)

    assert wait_and_jobs(stage, stage.worker()) == expected


def successor_with_first_look(stage, *, start_seconds):
    """Return a worker that looked at the four running jobs, and then took so long to start."""
    look = StartupScan(
        frozenset(stage.database.sessionless_leases([1, 2, 3, 4])), stage.clock.monotonic()
    )
    stage.pass_time(start_seconds * SECOND)
    ports = replace(stage.worker().ports, startup_scan=look)
    return Seat(ports, Pool.INTERACTIVE, stage.limits, None)


@pytest.mark.parametrize(("start_seconds", "wait"), [(0, 1), (0.75, 0.25), (2, 0), (4, 1)])
def test_a_recent_first_look_shortens_the_wait_by_its_age(start_seconds, wait):
    stage, holder = four_jobs_run_and_four_wait()
    die(stage, holder)
    successor = successor_with_first_look(stage, start_seconds=start_seconds)

    assert wait_and_jobs(stage, successor) == (wait, [1, 2, 3, 4])


def test_a_process_that_is_back_after_the_first_look_keeps_its_jobs():
    stage, holder = four_jobs_run_and_four_wait()
    die(stage, holder)
    successor = successor_with_first_look(stage, start_seconds=1)
    stage.database.absent.clear()

    assert wait_and_jobs(stage, successor) == (0, [5, 6, 7, 8])


def test_a_heartbeat_after_the_first_look_starts_the_wait_again():
    stage, holder = four_jobs_run_and_four_wait()
    die(stage, holder)
    successor = successor_with_first_look(stage, start_seconds=1)
    holder.heartbeat.round(stopping=False)

    assert wait_and_jobs(stage, successor) == (1, [1, 2, 3, 4])


def test_new_jobs_are_held_back_once_and_for_two_seconds_at_most():
    stage, holder = four_jobs_run_and_four_wait()
    die(stage, holder)
    stage.clock.on_sleep = lambda: holder.heartbeat.round(stopping=False)
    successor = stage.worker()

    assert [wait_and_jobs(stage, successor, 1) for _ in range(2)] == [(2, [5]), (0, [6])]


def test_a_worker_that_started_beside_a_living_one_never_holds_back_new_jobs():
    stage, holder = four_jobs_run_and_four_wait()
    other = stage.worker()
    at_start = wait_and_jobs(stage, other, 1)
    die(stage, holder)
    stage.pass_time(SECOND)

    assert [at_start, wait_and_jobs(stage, other, 1)] == [(0, [5]), (0, [6])]


def test_a_successor_does_not_wait_for_jobs_that_must_sit_out_their_lease():
    stage, holder = four_jobs_run_and_four_wait()
    die(stage, holder)
    second = stage.worker()
    second.lease(4)
    die(stage, second)

    assert wait_and_jobs(stage, stage.worker()) == (0, [5, 6, 7, 8])


def test_a_process_that_has_not_noticed_its_lost_sessions_keeps_its_job_while_it_lives():
    stage, holder, _, rescuer = one_job_and_a_rescuer()
    die(stage, holder)

    for _ in range(8):
        sign_of(holder).renew()
        stage.pass_time(SECOND / 2)
        assert not rescuer.lease()
    stage.pass_time(SECOND / 2)

    assert seconds_until_lease(stage, rescuer)[0] == 1


def test_a_process_that_knows_that_it_is_cut_off_may_also_be_slow():
    stage, holder, _, rescuer = one_job_and_a_rescuer()
    die(stage, holder)

    sign_of(holder, is_database_down=True).renew()

    assert seconds_until_lease(stage, rescuer)[0] == a_lease(stage)


def test_the_lease_decides_while_redis_can_store_no_sign_of_life():
    stage, holder, _, rescuer = one_job_and_a_rescuer()
    die(stage, holder)
    stage.redis.full = True

    assert sign_of(holder).renew()
    assert seconds_until_lease(stage, rescuer)[0] == a_lease(stage)


def test_an_idle_worker_writes_nothing_until_it_asks_for_a_lease():
    stage = Stage()
    sign = sign_of(stage.worker())

    assert (sign.renew(), stage.redis.state.signs) == (False, {})
    with sign.leasing():
        assert (sign.renew(), len(stage.redis.state.signs)) == (True, 1)
    assert not sign.renew()


def test_a_silent_process_keeps_its_job_for_the_lease():
    stage, _, _, rescuer = one_job_and_a_rescuer()

    assert seconds_until_lease(stage, rescuer)[0] == a_lease(stage)


def test_a_process_that_is_back_at_the_next_look_keeps_its_job_however_often():
    stage, holder, held, rescuer = one_job_and_a_rescuer()

    for _ in range(5):
        for change in (stage.database.absent.add, stage.database.absent.remove):
            change(holder.ports.holder.process)
            assert not rescuer.lease()
            stage.pass_time(SECOND)

    assert holder.finish(held) == Done()


def test_a_process_that_looks_absent_keeps_its_job_while_it_saves_pages():
    stage, holder, held, rescuer = one_job_and_a_rescuer()
    die(stage, holder)

    for _ in holder.begin(held):
        assert not rescuer.lease()
        stage.pass_time(SECOND)

    assert held.is_done


def test_an_absence_before_an_outage_does_not_count_after_it():
    """The holder was cut off by the same fault, and needs its moment to come back."""
    stage, holder, _, rescuer = one_job_and_a_rescuer()
    die(stage, holder)
    rescuer.lease()
    stage.redis.down = True
    with pytest.raises(StreamUnavailable):
        rescuer.lease()
    stage.pass_time(5 * SECOND)
    stage.redis.down = False

    assert seconds_until_lease(stage, rescuer)[0] == 1


def test_false_evidence_costs_the_holder_its_lease_and_doubles_nothing():
    stage, holder, held, rescuer = one_job_and_a_rescuer()
    die(stage, holder)
    _, (taken,) = seconds_until_lease(stage, rescuer)

    assert isinstance(holder.finish(held), Leave)
    assert rescuer.finish(taken) == Done()
    assert {page.holder for page in stage.database.page_log.values()} == {rescuer.ports.holder}


def test_further_jobs_follow_as_suspects_and_stay_with_who_claimed_them():
    stage = Stage()
    ask_for(stage, 3)
    holder, rescuer, third = stage.worker(), stage.worker(), stage.worker()
    holder.lease(3)
    die(stage, holder)

    _, (first,) = seconds_until_lease(stage, rescuer, free=3)
    beside = rescuer.lease(2)
    stolen = third.receiver.receive(3)
    next(filter(None, rescuer.begin(first)))

    assert (list(beside), list(stolen)) == ([], [])
    assert len(rescuer.lease(2)) == 1


def test_a_job_that_did_not_fit_one_rescuer_goes_to_the_next_at_once():
    stage = Stage()
    ask_for(stage, 2)
    holder = stage.worker()
    holder.lease(2)
    second = running_worker(stage)
    die(stage, holder)
    seconds_until_lease(stage, stage.worker())

    assert seconds_until_lease(stage, second)[0] == 0


def test_nobody_asks_the_database_while_no_other_worker_has_a_job():
    stage = Stage()
    stage.request()
    worker = stage.worker()
    worker.lease()
    stage.database.down = True
    stage.pass_time(2 * SECOND)

    assert not worker.receiver.receive(1)


def test_a_job_goes_on_at_once_after_the_database_lost_its_last_pages():
    stage, holder, held, _ = one_job_and_a_rescuer()
    pages = filter(None, holder.begin(held))
    next(pages)
    standby = stage.database.backup()
    next(pages)
    stage.database.rewind(standby)

    assert isinstance(holder.finish(held), Leave)
    seconds, (again,) = seconds_until_lease(stage, holder)

    assert (seconds, again.lease.job.pages) == (0, 1)
    assert holder.finish(again) == Done()
    assert stage.stored() == stage.archive.creatives()


def test_a_job_whose_message_a_failover_swallowed_needs_no_sweep():
    """The site may reconnect later than the worker does."""
    stage = Stage()
    worker = stage.worker()
    stage.redis.down = True
    with pytest.raises(StreamUnavailable):
        worker.lease()
    stage.redis.down = False
    assert not worker.lease()
    stage.redis.down = True
    stage.request()
    stage.redis.down = False

    assert seconds_until_lease(stage, worker)[0] == 1


def test_a_repair_leaves_running_jobs_alone():
    stage, holder, held, rescuer = one_job_and_a_rescuer()
    holder.leases.needs_repair = rescuer.leases.needs_repair = True

    for _ in range(3):
        stage.pass_time(SECOND)
        assert not holder.lease()
        assert not rescuer.lease()

    assert stage.database.actively_held([held.lease.job.id])
    assert holder.finish(held) == Done()


def test_a_message_whose_reply_was_lost_is_claimed_once_after_a_failure():
    stage = Stage()
    stage.request()
    worker = stage.worker()
    worker.receiver.receive(1)
    worker.leases.needs_repair = True
    stage.pass_time(SECOND)

    assert [len(worker.receiver.receive(1)) for _ in range(3)] == [1, 0, 0]


def test_a_repair_that_fails_does_not_stop_the_reading():
    stage = Stage()
    stage.request()
    worker = stage.worker()
    worker.leases.needs_repair = True
    stage.redis.full = True
    stage.database.request(CheckRequest(DomainName("unpublished.example"), CheckReason.COMMAND))

    with capture_logs() as logs:
        assert len(worker.receiver.receive(1)) == 1

    assert [line["event"] for line in logs] == ["repair.failed"]


def test_a_worker_takes_no_message_until_the_database_accepts_writes_again():
    stage = Stage()
    stage.request()
    worker = stage.worker()
    worker.leases.needs_repair = True
    stage.database.read_only = True
    for _try in range(2):
        with pytest.raises(DatabaseUnavailable):
            worker.receiver.receive(1)

    stage.database.read_only = False

    assert len(worker.receiver.receive(1)) == 1
