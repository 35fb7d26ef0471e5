"""Turns in a worker: long jobs give way, and the next ones are admitted and published."""

from datetime import timedelta

import pytest

from ppcfetch.checks.lifecycle.check import CheckReason, CheckState
from ppcfetch.checks.lifecycle.request import CheckRequest, request_check
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.lease import RunBudget
from ppcfetch.queue.outcome import Done, Outcome, Spill, WaitForPermit
from ppcfetch.queue.settle import EndedRun
from tests.support.stage import Seat, Stage

SHORT = RunBudget(pages=2, time=timedelta(hours=1))


def ask(stage: Stage, domain: str, reason: CheckReason = CheckReason.IMPORT) -> int:
    """Request a domain; return the check."""
    request = CheckRequest(DomainName(domain), reason, force=True)
    asked = request_check(request, checks=stage.database, publisher=stage.redis)
    return asked.check.id


def bulk_worker(stage: Stage) -> Seat:
    return stage.worker(Pool.BULK, budget=SHORT)


def published(stage: Stage) -> set[int]:
    return {job_id for job_id in stage.database.jobs if stage.redis.where(job_id) is not None}


def test_a_bulk_job_gives_way_when_its_turn_is_over_and_continues_later() -> None:
    stage = Stage(pages=5)
    check = ask(stage, "giant.example")

    outcomes = bulk_worker(stage).work()

    assert outcomes[:3] == [Spill(), Spill(), Done()]
    assert stage.database.checks[check].state is CheckState.DONE
    assert stage.messages() == 0


def test_one_thread_reads_a_small_domain_while_a_giant_is_half_read() -> None:
    stage = Stage(pages=50)
    giant = ask(stage, "giant.example")
    worker = bulk_worker(stage)
    [held] = worker.lease()
    stage.archive.pages = 1
    small = ask(stage, "small.example", CheckReason.SCHEDULE)
    stage.archive.pages = 50
    worker.finish(held)

    stage.archive.pages = 1
    [next_one] = worker.lease()
    worker.finish(next_one)

    assert stage.database.check_of(next_one.lease.job).id == small
    assert stage.database.checks[small].state is CheckState.DONE
    assert stage.database.checks[giant].state is CheckState.ACTIVE


def test_the_end_of_a_job_lets_the_next_one_in() -> None:
    stage = Stage(pages=1)
    stage.database.window = 2
    for number in range(5):
        ask(stage, f"a{number}.example")
    before = published(stage)

    bulk_worker(stage).work()

    assert before == {1, 2}
    assert {row.job.state for row in stage.database.jobs.values()} == {JobState.DONE}


def test_a_job_that_waits_has_no_message_and_the_sweep_makes_none() -> None:
    stage = Stage()
    stage.database.window = 2
    for number in range(4):
        ask(stage, f"a{number}.example")

    report = stage.sweep(bulk_worker(stage))

    assert report is not None
    assert (report.admitted, report.published) == (0, 0)
    assert published(stage) == {1, 2}


def test_the_sweep_publishes_what_was_admitted_by_a_worker_that_died() -> None:
    stage = Stage()
    stage.database.window = 2
    for number in range(4):
        ask(stage, f"a{number}.example")
    worker = bulk_worker(stage)
    stage.sweep(worker)
    worker.lease(2)

    admitted = stage.database.admit()
    silent = published(stage)
    report = stage.sweep(worker)

    assert [job_id for job_id, _ in admitted] == [3, 4]
    assert silent == {1, 2}
    assert report is not None
    assert report.published == 2
    assert published(stage) == {1, 2, 3, 4}


@pytest.mark.parametrize("outcome", [Spill(), WaitForPermit()])
def test_a_job_admitted_again_before_its_old_message_was_settled_is_published(
    outcome: Outcome,
) -> None:
    """Another process may admit it between our two steps, and finds the old message."""
    stage = Stage()
    ask(stage, "giant.example")
    worker = bulk_worker(stage)
    [held] = worker.lease()
    stage.database.settle([(held.lease, outcome)])
    stage.redis.publish(stage.database.admit())
    worker.settler.settle([(held, EndedRun(held.lease, held.delivery, outcome))])
    silent = published(stage)

    worker.admitter.poll()

    assert silent == set()
    assert published(stage) == {held.lease.job.id}


def test_a_lease_makes_room_for_whose_turn_is_next() -> None:
    """A pool with many threads fills at once, not a few jobs with each sweep."""
    stage = Stage()
    stage.database.window = 2
    for number in range(4):
        ask(stage, f"a{number}.example")
    worker = bulk_worker(stage)
    before = published(stage)

    held = worker.lease(2)

    assert len(before) == len(held) == 2
    assert worker.woken.is_set()
    assert worker.admitter.poll() == 2


def test_a_look_that_fails_is_made_good_by_the_next_one() -> None:
    stage = Stage()
    stage.database.window = 2
    for number in range(3):
        ask(stage, f"a{number}.example")
    worker = bulk_worker(stage)
    worker.lease(1)
    stage.database.down = True

    failed = worker.admitter.poll()
    stage.database.down = False

    assert failed == 0
    assert worker.admitter.poll() == 1


def test_a_request_is_answered_although_nobody_could_be_let_in() -> None:
    stage = Stage()
    stage.redis.down = True

    check = ask(stage, "shop.example")

    assert stage.database.checks[check].state is CheckState.ACTIVE
