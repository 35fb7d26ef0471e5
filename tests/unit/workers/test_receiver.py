"""What a worker takes over from others, and what it leaves."""

import pytest

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.request import CheckRequest, request_check
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.outcome import Done
from tests.support.stage import Stage
from workers.receiver import PENDING_BATCH_SIZE


def ask_for(stage: Stage, count: int) -> None:
    """Request this many domains."""
    for number in range(count):
        request = CheckRequest(DomainName(f"shop-{number}.example"), CheckReason.PERSON)
        request_check(request, checks=stage.database, publisher=stage.redis)


def beat_without_redis(stage: Stage, *, leases: int = 1) -> None:
    """Make the deliveries of all running jobs look abandoned, while their rows get heartbeats."""
    for _ in range(leases):
        stage.pass_lease()
    for row in stage.database.jobs.values():
        row.beat_at = stage.database.moment()


def test_a_delivery_whose_row_is_beaten_is_not_claimed() -> None:
    """Its worker has lost Redis, but not the database."""
    stage = Stage()
    stage.request()
    (held,) = stage.worker().lease()
    beat_without_redis(stage)

    found = stage.worker().receiver.receive(1)

    assert not found
    where = stage.redis.where(1)
    assert where is not None
    assert where.consumer == held.delivery.token.consumer


def test_an_abandoned_job_is_found_behind_any_number_of_vetoed_ones() -> None:
    """A search of the first batch alone would never find it."""
    stage = Stage()
    stage.database.window = PENDING_BATCH_SIZE + 1
    ask_for(stage, PENDING_BATCH_SIZE + 1)
    owner = stage.worker()
    owner.lease(PENDING_BATCH_SIZE + 1)
    beat_without_redis(stage)
    last = stage.database.jobs[PENDING_BATCH_SIZE + 1]
    last.beat_at -= stage.limits.lease

    found = stage.worker().receiver.receive(1)

    assert [delivery.job_id for delivery in found] == [PENDING_BATCH_SIZE + 1]


def test_no_more_is_claimed_than_there_are_free_slots() -> None:
    """Others would have to wait for what is claimed and not started."""
    stage = Stage()
    ask_for(stage, 5)
    stage.worker().lease(5)
    stage.pass_lease()

    found = stage.worker().receiver.receive(2)

    assert len(found) == 2


def test_a_delivery_of_a_job_that_is_held_elsewhere_is_left() -> None:
    """The worker that has the job settles it; if that fails, it is found again."""
    stage = Stage()
    stage.request()
    stage.worker().lease()
    thief = stage.worker()
    stage.pass_lease()
    deliveries = thief.receiver.receive(1)
    stage.database.jobs[1].beat_at = stage.database.moment()

    held = thief.leasing.lease(deliveries)

    assert not held
    assert stage.messages() == 1
    assert stage.database.jobs[1].job.state is JobState.RUNNING


def test_of_a_sleeper_and_its_rescuer_one_starts_the_job() -> None:
    """Both hold the delivery when they ask for the lease; the row decides."""
    stage = Stage(pages=1)
    stage.request()
    sleeper, rescuer = stage.worker(), stage.worker()
    deliveries = sleeper.receiver.receive(1)
    stage.pass_lease()
    claimed = rescuer.receiver.receive(1)

    (woken,) = sleeper.leasing.lease(deliveries)
    late = rescuer.leasing.lease(claimed)

    assert (woken.lease.job.starts, list(late)) == (1, [])
    assert sleeper.finish(woken) == Done()
    stage.pass_lease()
    assert rescuer.work() == []
    assert stage.messages() == 0


def test_a_job_whose_worker_died_before_leasing_it_is_recovered_within_a_lease() -> None:
    """Its row is still queued, so no lease expires."""
    stage = Stage()
    stage.request()
    stage.worker().receiver.receive(1)
    rescuer = stage.worker()
    early = rescuer.lease()
    stage.pass_lease()

    late = rescuer.lease()

    assert (len(early), len(late)) == (0, 1)


def test_what_an_earlier_process_of_our_name_read_is_recovered_at_once() -> None:
    """No other process can be about to lease it."""
    stage = Stage()
    ask_for(stage, 3)
    stage.worker().receiver.receive(3)
    stage.redis.expire_name("interactive.1")
    restarted = stage.worker()

    jobs = [held.lease.job.id for _ in range(3) for held in restarted.lease()]

    assert jobs == [1, 2, 3]


def test_a_message_that_only_a_newer_worker_can_read_is_recovered_once_a_lease() -> None:
    """Even at the start: after a number of deliveries the message is given up."""
    stage = Stage()
    stage.redis.add(stage.redis.state.streams[Pool.INTERACTIVE], b'{"v":2}')
    stage.worker().receiver.receive(1)
    stage.redis.expire_name("interactive.1")
    restarted = stage.worker()

    first = [len(restarted.receiver.receive(1)) for _ in range(4)]
    stage.pass_lease()

    assert first == [1, 0, 0, 0]
    assert len(restarted.receiver.receive(1)) == 1


def test_a_clock_of_redis_that_was_set_back_does_not_delay_a_dead_workers_job() -> None:
    """Redis calls the entry idle only after two more leases; we have seen it unchanged for one."""
    stage = Stage()
    stage.request()
    stage.worker().lease()
    rescuer = stage.worker()
    stage.redis.advance(-1.5 * stage.limits.lease)
    early = rescuer.lease()
    stage.pass_lease()

    late = rescuer.lease()

    assert (len(early), len(late)) == (0, 1)


def test_tokens_are_noted_even_while_the_database_does_not_answer() -> None:
    """Otherwise an outage would delay the recovery after it by a lease."""
    stage = Stage()
    stage.request()
    dead, rescuer = stage.worker(), stage.worker()
    dead.lease()
    stage.pass_lease()
    stage.database.down = True
    with pytest.raises(DatabaseUnavailable):
        rescuer.receiver.receive(1)
    stage.database.down = False
    stage.redis.advance(-1.5 * stage.limits.lease)
    stage.pass_lease()

    assert len(rescuer.lease()) == 1


def test_what_a_slot_holds_is_not_recovered() -> None:
    """The last page ended the row, and the slot is about to settle the delivery."""
    stage = Stage(pages=1)
    stage.request()
    worker = stage.worker()
    (held,) = worker.lease()
    list(worker.begin(held))
    stage.pass_lease()

    assert not worker.receiver.receive(1)


def test_a_delivery_that_is_renewed_does_not_look_abandoned() -> None:
    """So nobody has to look at its row."""
    stage = Stage()
    stage.request()
    owner, other = stage.worker(), stage.worker()
    owner.lease()

    for _ in range(8):
        stage.pass_time(stage.limits.renew)
        owner.heartbeat.round(stopping=False)

    (pending,) = other.ports.deliveries.pending("0", 1)
    assert not pending.is_idle
