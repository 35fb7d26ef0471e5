"""Pauses of a pool: what a worker knows about them, and what it does with running jobs."""

import threading
from datetime import timedelta
from types import SimpleNamespace

import pytest
from structlog.testing import capture_logs

from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.outcome import Done, HandBack
from tests.support.stage import Stage
from workers.pause_watcher import PauseWatcher

PAUSE = OperatorAction("ann", AuditAction.PAUSE, "archive is being moved")
RESUME = OperatorAction("ann", AuditAction.RESUME)


@pytest.fixture
def stage() -> Stage:
    """A stage with one requested check."""
    made = Stage(pages=3)
    made.request()
    return made


def a_watcher(stage: Stage) -> PauseWatcher:
    """Watch the interactive pool."""
    return PauseWatcher(stage.database, pool=Pool.INTERACTIVE, paused=threading.Event())


def test_a_pool_is_paused_before_the_first_answer(stage: Stage) -> None:
    stage.database.down = True
    watcher = a_watcher(stage)

    watcher.poll()

    assert watcher.paused.is_set()


def test_a_pool_works_when_nobody_has_paused_it(stage: Stage) -> None:
    stage.database.pause(Pool.BULK, PAUSE)
    watcher = a_watcher(stage)

    with capture_logs() as logs:
        watcher.poll()

    assert not watcher.paused.is_set()
    assert logs == []


def test_a_pause_closes_and_a_resume_opens_and_each_is_logged_once(stage: Stage) -> None:
    watcher = a_watcher(stage)
    watcher.poll()
    seen = []

    with capture_logs() as logs:
        for change in (stage.database.pause, stage.database.resume):
            change(Pool.INTERACTIVE, PAUSE)
            watcher.poll()
            watcher.poll()
            seen.append(watcher.paused.is_set())

    assert seen == [True, False]
    assert [entry["event"] for entry in logs] == ["pool.paused", "pool.resumed"]


def test_a_worker_that_starts_during_a_pause_says_so(stage: Stage) -> None:
    stage.database.pause(Pool.INTERACTIVE, PAUSE)
    watcher = a_watcher(stage)

    with capture_logs() as logs:
        watcher.poll()

    assert watcher.paused.is_set()
    assert [(entry["event"], entry["by"]) for entry in logs] == [("pool.paused", "ann")]


@pytest.mark.parametrize("paused", [True, False])
def test_without_an_answer_what_was_known_last_still_holds(stage: Stage, *, paused: bool) -> None:
    if paused:
        stage.database.pause(Pool.INTERACTIVE, PAUSE)
    watcher = a_watcher(stage)
    watcher.poll()
    stage.database.down = True

    watcher.poll()

    assert watcher.paused.is_set() is paused


def test_a_job_that_runs_into_a_pause_stores_its_page_and_is_handed_back(stage: Stage) -> None:
    seat = stage.worker()
    (held,) = seat.lease()
    seat.paused.set()

    outcome = seat.finish(held)

    row = stage.database.jobs[1]
    assert outcome == HandBack()
    assert (row.job.state, row.job.pages, row.job.starts) == (JobState.QUEUED, 1, 0)
    assert row.due_at <= stage.database.moment()
    counts = stage.redis.counts(Pool.INTERACTIVE)
    assert (counts.undelivered, counts.held) == (1, 0)


def test_a_job_that_was_handed_back_continues_after_the_pause(stage: Stage) -> None:
    seat = stage.worker()
    (held,) = seat.lease()
    seat.paused.set()
    seat.finish(held)
    seat.paused.clear()
    stage.pass_time(timedelta(hours=1))

    outcomes = seat.work()

    assert outcomes == [Done()]
    assert stage.stored() == stage.archive.creatives()
    assert stage.archive.asked == [None, "1", "2", None]


class Ticks:
    """A signal to stop that is given after some waits, none of which takes time."""

    def __init__(self, count: int) -> None:
        self.left = count

    def wait(self, _seconds: float) -> bool:
        self.left -= 1
        return self.left < 0


@pytest.mark.parametrize(("is_idle", "polls"), [(True, 5), (False, 126)])
def test_an_idle_worker_asks_rarely_but_before_it_takes_a_job(stage: Stage, is_idle, polls) -> None:
    asked = []
    pauses = SimpleNamespace(
        pause_of=lambda pool: asked.append(pool) or stage.database.pause_of(pool)
    )
    watcher = PauseWatcher(pauses, pool=Pool.INTERACTIVE, paused=threading.Event())

    watcher.watch(
        Ticks(125), timedelta(seconds=0.5), is_idle=lambda: is_idle, idle_interval=timedelta(0, 15)
    )
    assert len(asked) == polls

    stage.database.pause(Pool.INTERACTIVE, PAUSE)
    assert watcher.is_paused() is is_idle, "a busy worker's last answer is recent enough"
