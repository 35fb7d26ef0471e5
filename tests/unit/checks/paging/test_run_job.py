"""Paging through the archive: what happens to it on the way."""

from dataclasses import replace
from datetime import timedelta

import pytest

from ppcfetch.archive.ad import TotalRange
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveChanged,
    ArchiveRejected,
    ArchiveUnavailable,
    ArchiveUnreadable,
)
from ppcfetch.queue.job import JobState
from ppcfetch.queue.outcome import Dead, Done, HandBack, Leave, Postpone, RetryLater, Stopped
from tests.support.builders import a_page, an_ad
from tests.support.stage import Stage


def test_an_error_of_the_archive_is_tried_again_from_the_checkpoint() -> None:
    """What was stored stays; the next run asks for the page that failed."""
    stage = Stage(pages=2)
    stage.request()
    worker = stage.worker()
    (held,) = worker.lease()
    run = worker.begin(held)
    next(run)
    stage.archive.answers = [ArchiveUnavailable("503")]

    outcome = worker.finish(held)
    stage.pass_time(timedelta(minutes=1))
    stage.sweep(worker)
    again = worker.work()

    assert outcome == RetryLater(timedelta(seconds=1), "503")
    assert again == [Done()]
    assert stage.archive.asked == [None, "1", "1", None]


def test_attempts_are_used_up_only_without_progress() -> None:
    """Eight reported errors in a row make a job dead, and its check failed."""
    stage = Stage(pages=1)
    asked = stage.request()
    worker = stage.worker()
    stage.archive.answers = [ValueError("odd")] * 8

    outcomes = []
    while stage.archive.answers:
        outcomes += worker.work()
        stage.pass_time(timedelta(minutes=20))
        stage.sweep(worker)

    assert [type(outcome) for outcome in outcomes] == [RetryLater] * 7 + [Dead]
    assert stage.database.get(asked.check.id).state is CheckState.FAILED
    assert len(stage.redis.state.dead) == 1
    assert stage.messages() == 0


def test_a_blocked_archive_rests_the_job_and_counts_nothing() -> None:
    """An outage of the archive kills no job, however long it lasts."""
    stage = Stage(pages=1)
    stage.request()
    worker = stage.worker()
    stage.rate_limiter.rest = timedelta(minutes=3)
    stage.archive.answers = [ArchiveBlocked("captcha")] * 20

    outcomes = []
    while stage.archive.answers:
        outcomes += worker.work()
        stage.pass_time(timedelta(minutes=4))
        stage.sweep(worker)

    job = stage.database.jobs[1].job
    assert outcomes == [Postpone(timedelta(minutes=3) * 1.125, "captcha")] * 20
    assert (job.state, job.attempts, job.starts) == (JobState.QUEUED, 0, 0)
    assert worker.work() == [Done()]


def test_a_change_of_the_archive_kills_few_jobs() -> None:
    """Once it has opened the breaker, jobs rest and continue with a release that understands it."""
    stage = Stage(pages=1)
    stage.request()
    stage.rate_limiter.rest = timedelta(minutes=3)
    stage.archive.answers = [ArchiveChanged("odd", field="1[1].1")]

    [outcome] = stage.worker().work()

    assert outcome == Postpone(timedelta(minutes=3) * 1.125, "odd")


def test_the_first_read_of_a_large_domain_ends_as_partial() -> None:
    """It continues behind the last page, and never asks again."""
    stage = Stage(pages=5)
    stage.first_check_limit = 2
    many = TotalRange(100, 200)
    stage.archive.answers = [
        replace(a_page(*stage.archive.ads_of(n), next_cursor=str(n + 1)), total=many)
        for n in range(4)
    ]
    stage.request()
    worker = stage.worker()

    [stopped] = worker.work()
    stage.pass_time(timedelta(days=365))
    stage.sweep(worker)

    [check] = stage.database.checks.values()
    assert isinstance(stopped, Stopped)
    assert (check.state, check.needs_consent, worker.work()) == (CheckState.PARTIAL, True, [])
    assert stage.archive.asked == [None, "1", "2"][: check.pages]


def test_a_full_disk_rests_the_job_and_counts_nothing() -> None:
    """It continues when there is room again."""
    stage = Stage(pages=1)
    stage.request()
    worker = stage.worker()
    stage.database.full = True

    [rested] = worker.work()
    job = stage.database.jobs[1].job
    stage.database.full = False
    stage.pass_time(timedelta(minutes=2))
    stage.sweep(worker)

    assert isinstance(rested, Postpone)
    assert (job.starts, job.attempts) == (0, 0)
    assert worker.work() == [Done()]


def test_a_check_that_only_a_newer_release_can_read_waits_and_counts_nothing() -> None:
    stage = Stage(pages=1)
    stage.request()
    row = stage.database.jobs[1]
    row.job = replace(row.job, checkpoint={"since": "tomorrow"})

    [rested] = stage.worker().work()

    assert isinstance(rested, Postpone)
    assert (row.job.starts, row.job.attempts) == (0, 0)


def test_a_failing_archive_behind_an_open_breaker_rests_the_job_too() -> None:
    """Once the breaker is open, errors stop using up attempts."""
    stage = Stage(pages=1)
    stage.request()
    stage.rate_limiter.rest = timedelta(seconds=30)
    stage.archive.answers = [ArchiveUnavailable("503")]

    outcomes = stage.worker().work()

    assert outcomes == [Postpone(timedelta(seconds=30) * 1.125, "503")]


def test_a_short_wait_for_the_pace_is_waited_for() -> None:
    """The lease is kept while waiting."""
    stage = Stage(pages=1)
    stage.request()
    stage.rate_limiter.waits = [timedelta(seconds=0.2)] * 3
    began = stage.clock.now

    outcomes = stage.worker().work()

    assert outcomes == [Done()]
    assert stage.clock.now - began >= 0.6
    assert stage.rate_limiter.told == ["well"]


def test_a_wait_for_the_pace_beyond_a_lease_rests_the_job() -> None:
    """Nobody sits on a lease that he cannot use."""
    stage = Stage(pages=1)
    stage.request()
    stage.rate_limiter.waits = [timedelta(seconds=61)]

    outcomes = stage.worker().work()

    assert [type(outcome) for outcome in outcomes] == [Postpone]
    assert stage.archive.asked == []


def test_a_worker_that_is_stopped_while_it_waits_hands_back_at_once() -> None:
    """No page is being read, so none has to be finished."""
    stage = Stage(pages=1)
    stage.request()
    worker = stage.worker()
    (held,) = worker.lease()
    stage.rate_limiter.waits = [timedelta(seconds=5)]
    worker.stopping.set()

    outcome = worker.finish(held)

    assert outcome == HandBack()
    assert stage.archive.asked == []


def test_an_answer_that_kills_the_job_is_still_an_answer_for_the_pace() -> None:
    """The breaker's one trial call must not be left without a report."""
    stage = Stage(pages=1)
    stage.request()
    stage.archive.answers = [ArchiveRejected("400")]

    outcomes = stage.worker().work()

    assert outcomes == [Dead("400")]
    assert stage.rate_limiter.told == ["well"]


def test_an_answer_that_cannot_be_read_kills_the_job_when_it_comes_twice_for_one_page() -> None:
    stage = Stage()
    asked = stage.request()
    worker = stage.worker()
    odd = ArchiveUnreadable("odd", field="1")
    stage.archive.answers = [odd, a_page(an_ad(1), next_cursor="1"), odd, odd]

    outcomes = []
    while stage.database.get(asked.check.id).state is CheckState.ACTIVE:
        outcomes += worker.work()
        stage.pass_time(timedelta(minutes=20))
        stage.sweep(worker)

    assert [type(outcome) for outcome in outcomes] == [RetryLater, RetryLater, Dead]
    assert stage.archive.asked == [None, None, "1", "1"]


def test_nothing_behind_a_cursor_is_a_gap_when_it_is_said_three_times() -> None:
    """All that was left may have moved to the top; the archive may as well be mistaken."""
    stage = Stage(pages=3)
    asked = stage.request()
    worker = stage.worker()
    first, top = a_page(an_ad(1), next_cursor="1"), a_page(an_ad(1))
    stage.archive.answers = [first, a_page(), ArchiveUnavailable("503"), a_page(), a_page(), top]

    outcomes = []
    while stage.database.get(asked.check.id).state is CheckState.ACTIVE:
        outcomes += worker.work()
        stage.pass_time(timedelta(minutes=20))
        stage.sweep(worker)

    assert [type(outcome) for outcome in outcomes] == [RetryLater] * 3 + [Done]
    assert stage.database.get(asked.check.id).state is CheckState.PARTIAL
    assert stage.archive.asked == [None, "1", "1", "1", "1", None]


def test_a_check_in_a_circle_ends_with_a_gap_and_keeps_what_the_last_page_brought() -> None:
    """An archive whose cursors repeat would be walked for ever."""
    stage = Stage()
    asked = stage.request()
    stage.archive.answers = [
        a_page(an_ad(n), next_cursor=cursor) for n, cursor in enumerate(["a", "b", "c", "b", "c"])
    ]

    (outcome,) = stage.worker().work()

    assert isinstance(outcome, Done)
    assert "gap" in stage.database.get(asked.check.id).error
    assert len(stage.database.ads) == 4
    assert stage.database.get(asked.check.id).state is CheckState.PARTIAL


def test_a_page_out_of_order_is_stored_and_counted_as_a_warning() -> None:
    """Ads may jump ahead of the cursor while we page; that is worth knowing, and no error."""
    stage = Stage()
    asked = stage.request()
    stage.archive.answers = [a_page(an_ad(5), next_cursor="1"), a_page(an_ad(1))]

    outcomes = stage.worker().work()

    assert outcomes == [Done()]
    assert stage.database.get(asked.check.id).warnings == 1


def test_a_write_without_an_answer_is_repeated_and_stores_nothing_twice() -> None:
    """A COMMIT whose reply was lost has happened."""
    stage = Stage(pages=2)
    asked = stage.request()
    worker = stage.worker()
    (held,) = worker.lease()
    stage.database.lose_next_reply = True

    outcome = worker.finish(held)

    check = stage.database.get(asked.check.id)
    assert outcome == Done()
    assert (check.pages, check.found, check.new) == (3, 4, 4)


def test_a_page_is_kept_while_the_database_is_unavailable() -> None:
    """The write is repeated until the local deadline; nothing is asked for again."""
    stage = Stage(pages=1)
    stage.request()
    worker = stage.worker()
    (held,) = worker.lease()
    stage.database.down = True
    back_at = stage.clock.now + 30
    stage.clock.on_sleep = lambda: setattr(stage.database, "down", stage.clock.now < back_at)

    outcome = worker.finish(held)

    assert outcome == Done()
    assert stage.archive.asked == [None]


def test_without_any_accepted_beat_the_handler_stops_at_the_local_deadline() -> None:
    """Two thirds of a lease after the last one, whatever is still running."""
    stage = Stage(pages=1)
    stage.request()
    worker = stage.worker()
    (held,) = worker.lease()
    began = stage.clock.now
    stage.database.down = True
    stage.clock.on_sleep = lambda: setattr(stage.database, "down", stage.clock.now < began + 600)

    outcome = worker.consumer.run(held)

    assert isinstance(outcome, Leave)
    assert stage.clock.now - began == pytest.approx(40, abs=2)


def test_an_unknown_exception_is_tried_again_and_told_whole() -> None:
    """A fault of ours in a handler ends one run, not the worker."""
    stage = Stage(pages=1)
    stage.request()
    worker = stage.worker()
    stage.archive.answers = [ZeroDivisionError("a fault of ours")]

    (outcome,) = worker.work()

    assert isinstance(outcome, RetryLater)
    assert outcome.error == "unexpected ZeroDivisionError: a fault of ours"


def test_a_rejected_cursor_restarts_the_check_from_its_beginning_once() -> None:
    """The archive may forget its cursors; the second time something else is wrong."""
    stage = Stage(pages=3)
    stage.request()
    worker = stage.worker()
    (held,) = worker.lease()
    run = worker.begin(held)
    next(run)
    stage.archive.answers = [ArchiveRejected("Couldn't parse continuation token")]
    next(run)
    restarted = list(stage.archive.asked)
    stage.archive.answers = [ArchiveRejected("Couldn't parse continuation token")]

    with pytest.raises(ArchiveRejected):
        next(run)

    assert restarted == [None, "1", None]
    assert stage.database.get(1).found == 2


@pytest.mark.parametrize(
    ("expiries", "outcome"),
    [([1, 2, 4], Done()), ([4, 2], Done()), ([1, 2] * 3, Dead("expired"))],
)
def test_cursors_may_expire_a_few_times_at_different_pages(expiries, outcome):
    stage = Stage(pages=5)
    stage.request()
    for pages in expiries:
        stage.archive.answers += [
            *(a_page(*stage.archive.ads_of(n), next_cursor=str(n + 1)) for n in range(pages)),
            ArchiveRejected("expired"),
        ]

    assert stage.worker().work() == [outcome]
    assert stage.archive.answers == []
