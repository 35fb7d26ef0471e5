"""Six happy paths that explain the system. Read this file first.

`tests/support/stage.py` is the stage: servers in memory on one clock, workers cut into their steps.
"""

from datetime import timedelta

from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.lease import RunBudget
from ppcfetch.queue.outcome import Done, Spill
from tests.support.stage import Stage

LAP = [None]
"""After a check of several pages the first page is looked at again, for what moved meanwhile."""


def test_a_request_is_a_row_and_a_message() -> None:
    """The row is the truth and cannot be lost; the message only wakes somebody up."""
    stage = Stage()

    asked = stage.request()

    job = stage.database.jobs[1].job
    assert asked.check.state is CheckState.ACTIVE
    assert (job.state, job.pool) == (JobState.QUEUED, Pool.INTERACTIVE)
    assert stage.messages() == 1


def test_a_worker_walks_through_the_archive_and_stores_every_page() -> None:
    """Each page is stored before the next is asked for; at the end nothing is left to do."""
    stage = Stage(pages=3)
    asked = stage.request()

    outcomes = stage.worker().work()

    assert outcomes == [Done()]
    assert stage.archive.asked == [None, "1", "2", *LAP]
    assert stage.stored() == stage.archive.creatives()
    assert stage.database.get(asked.check.id).state is CheckState.DONE
    assert stage.messages() == 0


def test_two_people_who_open_the_same_page_share_one_check() -> None:
    """The second request joins; there is one job and one message."""
    stage = Stage()
    first = stage.request(who=1)

    second = stage.request(who=2)

    assert (second.check.id, second.joined) == (first.check.id, True)
    assert (len(stage.database.jobs), stage.messages()) == (1, 1)


def test_when_a_worker_dies_another_continues_after_the_last_stored_page() -> None:
    """A lease lapses in silence; the checkpoint in the row says where to continue."""
    stage = Stage(pages=3)
    stage.request()
    dying = stage.worker()
    (held,) = dying.lease()
    next(dying.begin(held))
    stage.pass_lease()

    outcomes = stage.worker().work()

    assert outcomes == [Done()]
    assert stage.archive.asked == [None, "1", "2", *LAP]
    assert stage.stored() == stage.archive.creatives()


def test_a_large_domain_holds_no_interactive_worker_for_long() -> None:
    """Behind the budget the rest continues in the bulk pool, from the checkpoint."""
    stage = Stage(pages=5)
    stage.request()
    budget = RunBudget(pages=2, time=timedelta(seconds=20))

    interactive = stage.worker(budget=budget).work()
    bulk = stage.worker(Pool.BULK).work()

    assert (interactive, bulk) == ([Spill()], [Done()])
    assert stage.archive.asked == [None, "1", "2", "3", "4", *LAP]
    assert stage.stored() == stage.archive.creatives()


def test_when_redis_loses_everything_all_rows_are_published_again() -> None:
    """The sweeper asks the stream, not the clock, whether a job still has its message."""
    stage = Stage()
    stage.request()
    worker = stage.worker()
    stage.redis.flushall()

    report = stage.sweep(worker)
    outcomes = worker.work()

    assert report is not None
    assert (report.rebuilt, stage.messages()) == (True, 0)
    assert outcomes == [Done()]
    assert stage.stored() == stage.archive.creatives()
