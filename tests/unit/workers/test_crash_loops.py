"""A job that keeps losing its workers stays a suspect despite progress, and takes turns."""

from ppcfetch.queue.outcome import Done, HandBack
from tests.support.stage import Stage
from tests.unit.workers.test_lease_faults import request


def after_two_crashes(jobs):
    """Return a worker with the first of some jobs, which all saved a page before each crash."""
    stage = Stage(pages=9)
    request(stage, jobs)
    for _ in range(2):
        for held in stage.worker().lease(jobs):
            next(filter(None, stage.walk(held)))
        stage.pass_lease()
    worker = stage.worker()
    (first,) = worker.lease(jobs)
    return stage, worker, first


def test_progress_lets_no_other_suspect_run_beside_it():
    _, worker, first = after_two_crashes(2)

    next(filter(None, worker.begin(first)))

    assert not worker.lease()


def test_it_gives_way_after_a_heartbeat_to_the_suspect_that_ran_longest_ago():
    stage, worker, held = after_two_crashes(3)
    order = []

    for _ in range(4):
        stage.pass_time(stage.limits.renew)
        assert (worker.finish(held), held.saved_steps) == (HandBack(), 1)
        order.append(held.lease.job.id)
        (held,) = worker.lease(3)

    assert order == [1, 2, 3, 1]


def test_it_runs_on_while_no_other_suspect_waits():
    stage, worker, held = after_two_crashes(1)
    stage.pass_time(stage.limits.renew)

    assert worker.finish(held) == Done()


def test_other_jobs_start_beside_it():
    stage, worker, _ = after_two_crashes(2)
    stage.request()

    assert [held.lease.job.id for held in worker.lease()] == [3]


def test_a_waiting_suspect_is_offered_to_other_workers_once_a_heartbeat():
    stage, worker, _ = after_two_crashes(2)
    worker.leasing.offer_suspects()
    assert not worker.lease()
    free = stage.worker()

    worker.leasing.offer_suspects()
    assert not free.lease()
    stage.pass_time(stage.limits.renew)
    worker.leasing.offer_suspects()

    assert [held.lease.job.id for held in free.lease()] == [2]
