"""Why a job is where it is: one row for each thing that can hold it up."""

from dataclasses import fields, replace
from datetime import datetime, timedelta
from typing import Any

import pytest

from ppcfetch.checks.lifecycle.postgres.shared_checks import STOPPED_BY_USER
from ppcfetch.operations.explain import Explanation, Situation, explain
from ppcfetch.operations.jobs import JobView
from ppcfetch.operations.stream_inspector import MessageLocation
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.pause import Pause
from tests.support.builders import NOON, a_limits

QUIET = Pause(Pool.BULK, NOON - timedelta(hours=1), "ann")
PAUSE = replace(QUIET, reason="archive is being moved")
WAITING = MessageLocation(Pool.BULK, "7-0", None, timedelta(0), 0)
RECEIVED = MessageLocation(Pool.BULK, "7-0", "bulk.1", timedelta(seconds=20), 2)
LONG_AGO = replace(RECEIVED, idle=timedelta(hours=1))
ELSEWHERE = replace(WAITING, pool=Pool.INTERACTIVE)
COOLDOWN = timedelta(minutes=10)
JOB_FIELDS = {field.name for field in fields(JobView)}


def ago(seconds: float) -> datetime:
    """Return a time before noon."""
    return NOON - timedelta(seconds=seconds)


LATER = ago(-30)
QUEUED = JobView(
    id=12,
    fetch_id=3,
    kind="walk",
    subject="shop.example",
    pool=Pool.BULK,
    state=JobState.QUEUED,
    created_at=ago(100),
    due_at=ago(90),
)
RUNNING = replace(
    QUEUED,
    state=JobState.RUNNING,
    pages=4,
    holder="bulk.1",
    taken_at=ago(50),
    beat_at=ago(5),
    progressed_at=ago(10),
)


def explained(job: JobView, **changes: Any) -> Explanation:
    """Explain a job after changes of its row and of everything else that is known."""
    row = {name: changes.pop(name) for name in JOB_FIELDS & changes.keys()}
    gap = timedelta(seconds=15)
    known = {"max_sweep_gap": gap, "workers": 1, "owner": "web-1 pid 9", **changes}
    return explain(Situation(replace(job, **row), NOON, a_limits(), **known))


@pytest.mark.parametrize(
    ("changes", "why", "what_next"),
    [
        # due
        ({"message": WAITING}, ["it is next"], "as soon as a thread is free"),
        ({"message": WAITING, "ahead": 1234}, ["jobs ahead of it: 1,234"], "takes it after them"),
        ({"admitted": False, "ahead": 7}, ["waits for its turn; jobs ahead of it: 7"], "has room"),
        # due, but nobody will receive it soon
        ({}, ["it has no message yet"], "publishes it within 15 s"),
        ({"workers": None}, ["Redis does not answer"], "start Redis"),
        ({"workers": 0}, ["no worker of the pool bulk", "no message"], "worker --pool bulk"),
        ({"message": ELSEWHERE}, ["of interactive, but it belongs to bulk"], "moves it to bulk"),
        ({"message": RECEIVED}, ["bulk.1 has received its message"], "takes over in 55 s"),
        ({"message": LONG_AGO}, ["but not started"], "takes over in 15 s"),
        # it was asked to wait
        ({"pause": PAUSE}, ["11:00:00 UTC by ann: archive is being", "no message"], "resume bulk"),
        ({"pause": QUIET}, ["is paused since 2026-11-30", "no message"], "resume bulk"),
        (
            {"cooldown": COOLDOWN},
            ["to the archive until 2026-11-30 12:10", "no message"],
            "requeues it",
        ),
        ({"due_at": LATER}, ["not due until"], "due at 2026-11-30 12:00:30 UTC"),
        ({"due_at": LATER, "error": "a new kind"}, ["12:00:30 UTC: a new kind"], "it is due at"),
        ({"due_at": LATER, "workers": None}, ["Redis does not", "not due until"], "start Redis"),
        (
            {"due_at": LATER, "cooldown": COOLDOWN, "error": "429"},
            ["12:10:00 UTC: 429"],
            "it is due at",
        ),
        (
            {"due_at": LATER, "attempts": 2, "error": "cut body"},
            ["12:00:30 UTC; failed attempts since the last page: 2: cut body"],
            "a sweep publishes it within 15 s",
        ),
    ],
)
def test_a_queued_job_says_what_it_waits_for(
    changes: dict[str, Any], why: list[str], what_next: str
) -> None:
    found = explained(QUEUED, **changes)

    assert len(found.why) == len(why)
    assert all(words in reason for reason, words in zip(found.why, why, strict=True))
    assert what_next in found.what_next
    assert found.holder is None


@pytest.mark.parametrize(
    ("changes", "why", "what_next"),
    [
        # nothing is wrong
        ({}, [], "it saves page 5"),
        ({"workers": None}, [], "it saves page 5"),
        ({"progressed_at": None, "taken_at": None}, [], "it saves page 5"),
        # its worker may be gone
        ({"owner": None}, ["no process uses the consumer name"], "at 2026-11-30 12:00:55"),
        ({"beat_at": ago(40)}, ["no heartbeat for 40 s"], "12:00:20 UTC"),
        # it runs, but something is in its way
        ({"pause": PAUSE}, ["is paused since"], "is requeued"),
        ({"cooldown": COOLDOWN}, ["no requests are sent to the archive until"], "or is requeued"),
        (
            {"progressed_at": ago(100), "taken_at": ago(110)},
            ["no page was saved for 100 s"],
            "unless one is saved by 2026-11-30 12:01:20 UTC",
        ),
        ({"progressed_at": None, "taken_at": ago(110)}, ["for 110 s"], "heartbeats stop"),
        # its lease has expired
        ({"beat_at": ago(61)}, ["11:59:59 UTC, and the job has no message"], "within 15 s"),
        ({"beat_at": ago(60), "message": WAITING}, ["expired at"], "after the last page"),
        ({"beat_at": ago(61), "message": RECEIVED}, ["expired at"], "takes over in 55 s"),
        ({"beat_at": ago(61), "workers": None}, ["Redis", "expired"], "start Redis"),
        ({"beat_at": ago(61), "pause": PAUSE}, ["paused", "expired"], "resume bulk"),
        ({"beat_at": ago(61), "workers": 0}, ["no worker", "expired"], "worker --pool bulk"),
    ],
)
def test_a_running_job_says_what_is_unusual_about_its_lease(
    changes: dict[str, Any], why: list[str], what_next: str
) -> None:
    found = explained(RUNNING, **changes)

    assert len(found.why) == len(why)
    assert all(words in reason for reason, words in zip(found.why, why, strict=True))
    assert what_next in found.what_next
    assert found.holder == "bulk.1"


@pytest.mark.parametrize(
    ("state", "changes", "why", "what_next"),
    [
        (JobState.DONE, {}, (), "it has ended"),
        (JobState.CANCELLED, {}, (), "it has ended"),
        (JobState.DEAD, {}, ("no reason was stored",), "nothing, unless you retry it from page 1"),
        (
            JobState.DEAD,
            {"error": "wrong shape", "discarded_at": ago(1)},
            ("wrong shape", "discarded by an operator at 2026-11-30 11:59:59 UTC"),
            "ppcfetch dead retry 12",
        ),
    ],
)
def test_a_job_that_has_ended_says_how(
    state: JobState, changes: dict[str, Any], why: tuple[str, ...], what_next: str
) -> None:
    found = explained(QUEUED, state=state, finished_at=ago(9), **changes)

    assert (found.why, found.since) == (why, ago(9))
    assert what_next in found.what_next


@pytest.mark.parametrize(
    ("changes", "place"),
    [
        ({"workers": None}, "unknown: Redis does not answer"),
        ({}, "not yet offered to the workers"),
        ({"message": WAITING}, "waiting for a worker of the pool bulk"),
        ({"message": RECEIVED}, "with the worker bulk.1, last heard of 20 seconds ago"),
    ],
)
def test_the_place_is_where_its_message_is(changes: dict[str, Any], place: str) -> None:
    assert explained(QUEUED, **changes).place.startswith(place)


@pytest.mark.parametrize(
    ("job", "since"),
    [
        (QUEUED, ago(90)),
        (replace(QUEUED, due_at=LATER), ago(100)),
        (replace(QUEUED, due_at=LATER, beat_at=ago(7)), ago(7)),
        (RUNNING, ago(50)),
    ],
)
def test_since_is_when_the_job_came_there(job: JobView, since: datetime) -> None:
    assert explained(job).since == since


def test_a_lease_says_how_old_its_last_heartbeat_and_page_are() -> None:
    found = explained(RUNNING)

    assert (found.beat_age, found.progress_age) == (timedelta(seconds=5), timedelta(seconds=10))


@pytest.mark.parametrize(
    ("error", "place"),
    [(STOPPED_BY_USER, "stopped by a user"), ("it used its searches", "stopped at its ceiling")],
)
def test_a_stopped_check_says_what_stopped_it(error: str, place: str) -> None:
    stopped = explained(QUEUED, state=JobState.CANCELLED, needs_consent=True, error=error)

    assert stopped.place == place
