"""What each end of a run means: one table, and the laws of waiting."""

from datetime import timedelta

import pytest

from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveChanged,
    ArchiveRejected,
    ArchiveThrottled,
    ArchiveUnavailable,
    ArchiveUnreadable,
    DatabaseFull,
    DatabaseUnavailable,
    DatabaseUnfit,
    LeaseLost,
    NotYet,
    WaitReason,
)
from ppcfetch.infrastructure.clock import SystemClock
from ppcfetch.queue.job import Job
from ppcfetch.queue.lease import RefusalReason
from ppcfetch.queue.outcome import (
    MAX_DELAY,
    REFUSAL_ACTIONS,
    Dead,
    Leave,
    Outcome,
    Postpone,
    RetryLater,
    backoff,
    outcome_for_error,
)
from ppcfetch.queue.worker_ports import retry_while_leased
from tests.support.archives.emulated import LoneRun
from tests.support.builders import a_job

HOUR = timedelta(hours=1)


@pytest.mark.parametrize(
    ("error", "attempts", "outcome"),
    [
        # an outage of the archive kills no job, however often it happens; the delay is spread out
        (
            ArchiveThrottled("slow down", retry_after=HOUR),
            99,
            Postpone(HOUR + timedelta(seconds=30), "slow down"),
        ),
        (
            ArchiveBlocked("captcha", retry_after=HOUR),
            99,
            Postpone(HOUR + timedelta(seconds=30), "captcha"),
        ),
        # errors are retried until the attempts are used up, for hours if a server of others is down
        (ArchiveUnavailable("503"), 0, RetryLater(timedelta(seconds=1), "503")),
        (ArchiveUnavailable("503"), 6, RetryLater(timedelta(seconds=64), "503")),
        (ArchiveUnavailable("503"), 58, RetryLater(timedelta(minutes=5), "503")),
        (ArchiveUnavailable("503"), 59, Dead("gave up after 60 attempts: 503")),
        # the archive's own delay is respected
        (
            ArchiveUnavailable("503", retry_after=HOUR),
            0,
            RetryLater(HOUR + timedelta(seconds=30), "503"),
        ),
        # what cannot be helped by trying again is dead at once
        (ArchiveRejected("400"), 0, Dead("400")),
        (ArchiveChanged("odd", field="1[0].2"), 0, Dead("odd")),
        # without the lease or the database the row is not ours to touch
        (LeaseLost("gone"), 0, Leave("gone")),
        (DatabaseUnavailable("away"), 0, Leave("away")),
        # an unknown exception counts as retryable
        (KeyError("x"), 0, RetryLater(timedelta(seconds=1), "unexpected KeyError: 'x'")),
        (KeyError("x"), 7, Dead("gave up after 8 attempts: unexpected KeyError: 'x'")),
    ],
)
def test_the_error_decides_the_outcome(error: Exception, attempts: int, outcome: Outcome) -> None:
    """Each class of error has one meaning."""
    job = a_job(attempts=attempts)

    decided = outcome_for_error(error, job, max_attempts=8, jitter=0.5)

    assert decided == outcome


def test_an_answer_that_cannot_be_read_is_permanent_when_it_comes_again() -> None:
    unreadable = ArchiveUnreadable("odd", field="1[0].2")

    first = outcome_for_error(unreadable, a_job(attempts=0), max_attempts=8, jitter=0.5)
    assert first == RetryLater(timedelta(seconds=1), "odd", WaitReason.UNREADABLE)

    second = outcome_for_error(
        unreadable, a_job(attempts=1, error="odd"), max_attempts=8, jitter=0.5
    )
    assert second == Dead("odd")


@pytest.mark.parametrize(
    "job",
    [
        # another error stood between, so that this one is new
        a_job(attempts=1, error="503"),
        # a page was stored since
        a_job(attempts=0, error="odd"),
    ],
)
def test_an_answer_that_cannot_be_read_is_new_after_anything_else(job: Job) -> None:
    outcome = outcome_for_error(
        ArchiveUnreadable("odd", field="1"), job, max_attempts=8, jitter=0.5
    )

    assert isinstance(outcome, RetryLater)


def test_an_answer_that_cannot_be_read_gets_no_attempt_more_than_others() -> None:
    unreadable = ArchiveUnreadable("odd", field="1")

    outcome = outcome_for_error(
        unreadable, a_job(attempts=7, error="503"), max_attempts=8, jitter=0.5
    )

    assert outcome == Dead("gave up after 8 attempts: odd")


@pytest.mark.parametrize(
    "error", [ValueError("odd\0 \udc80" + "x" * 9999), ArchiveChanged("odd\0 \udc80", field="1")]
)
@pytest.mark.parametrize("attempts", [0, 99])
def test_what_any_error_says_can_be_stored(error: Exception, attempts: int) -> None:
    outcome = outcome_for_error(error, a_job(attempts=attempts), max_attempts=8, jitter=0.5)

    assert isinstance(outcome, RetryLater | Dead)
    assert "\0" not in outcome.error
    assert "odd\ufffd \ufffd" in outcome.error
    assert len(outcome.error.encode()) < 2000


@pytest.mark.parametrize("attempts", range(40))
def test_waiting_grows_but_never_beyond_its_limit(attempts: int) -> None:
    """Back-off doubles from two seconds and is capped, whatever the dice say."""
    longest = backoff(attempts, 1.0)

    assert longest == min(timedelta(seconds=2) * 2**attempts, MAX_DELAY)
    assert backoff(attempts, 0.0) == timedelta(0)


def test_every_refusal_has_an_answer() -> None:
    """A new kind of refusal must say what happens to its delivery."""
    assert set(REFUSAL_ACTIONS) == set(RefusalReason)


@pytest.mark.parametrize("lack", [DatabaseFull("no room"), DatabaseUnfit("no such table")])
def test_a_job_rests_with_the_reason_while_an_operator_has_to_help(lack: Exception) -> None:
    def write() -> None:
        raise lack

    with pytest.raises(NotYet, match=str(lack)):
        retry_while_leased(LoneRun(a_job()), SystemClock(), write)
