"""Outcomes are written into job rows once, and only by the holder of the lease."""

from datetime import timedelta

import pytest

from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.outcome import Dead, Done, HandBack, Outcome, Postpone, RetryLater, Spill
from tests.contract.database_rig import ANNA, BERT, LEASE, Rig

pytestmark = pytest.mark.proof

LATER = timedelta(seconds=300)

QUEUED_AGAIN: list[Outcome] = [
    RetryLater(LATER, "cut body"),
    Postpone(LATER, "429"),
    HandBack(),
    Spill(),
]
ALL: list[Outcome] = [*QUEUED_AGAIN, Dead("wrong shape"), Done()]


def abandoned_once(database: Rig) -> int:
    """Return a job with one start that was never reported."""
    job_id = database.queued()
    database.lease(job_id, BERT)
    database.passes(LEASE)
    return job_id


@pytest.mark.parametrize(
    ("outcome", "expected"),
    [
        (RetryLater(LATER, "cut body"), (JobState.QUEUED, Pool.INTERACTIVE, 1, "cut body")),
        (Postpone(LATER, "429"), (JobState.QUEUED, Pool.INTERACTIVE, 0, "429")),
        (HandBack(), (JobState.QUEUED, Pool.INTERACTIVE, 0, None)),
        (Spill(), (JobState.QUEUED, Pool.BULK, 0, None)),
        (Dead("wrong shape"), (JobState.DEAD, Pool.INTERACTIVE, 0, "wrong shape")),
        (Done(), (JobState.DONE, Pool.INTERACTIVE, 0, None)),
    ],
)
def test_each_outcome_says_what_happens_next(
    database: Rig, outcome: Outcome, expected: tuple[JobState, Pool, int, str | None]
) -> None:
    lease = database.lease(database.queued())

    settled = database.jobs.settle([(lease, outcome)])

    job = database.row(lease.job.id)
    assert settled == {job.id}
    assert (job.state, job.pool, job.attempts, job.error) == expected
    assert job.fence == lease.fence


@pytest.mark.parametrize("outcome", QUEUED_AGAIN)
def test_a_reported_end_gives_its_start_back_and_no_other(database: Rig, outcome: Outcome) -> None:
    job_id = abandoned_once(database)
    lease = database.lease(job_id)

    database.jobs.settle([(lease, outcome)])

    assert (lease.job.starts, database.row(job_id).starts) == (2, 1)


@pytest.mark.quick
def test_a_stored_page_resets_the_attempts(database: Rig) -> None:
    job_id = database.queued()
    database.jobs.settle([(database.lease(job_id), RetryLater(LATER, "cut body"))])
    database.passes(LATER)
    lease = database.lease(job_id)

    database.write(lease)

    assert (lease.job.attempts, database.row(job_id).attempts) == (1, 0)


@pytest.mark.parametrize("outcome", ALL)
def test_an_outcome_reported_twice_is_written_once(database: Rig, outcome: Outcome) -> None:
    lease = database.lease(abandoned_once(database))
    first = database.jobs.settle([(lease, outcome)])
    written = database.row(lease.job.id)

    again = database.jobs.settle([(lease, outcome)])

    assert again == first == {lease.job.id}
    assert database.row(lease.job.id) == written


@pytest.mark.parametrize("outcome", ALL)
def test_an_outcome_under_an_old_fence_changes_nothing(database: Rig, outcome: Outcome) -> None:
    job_id = database.queued()
    stale = database.lease(job_id, ANNA)
    database.passes(LEASE)
    database.lease(job_id, BERT)
    before = database.row(job_id)

    settled = database.jobs.settle([(stale, outcome)])

    assert settled == frozenset()
    assert database.row(job_id) == before


def test_outcomes_that_fall_together_are_written_together(database: Rig) -> None:
    leases = [database.lease(database.queued(f"shop-{number}.example")) for number in range(6)]
    reports = list(reversed(list(zip(leases, ALL, strict=True))))

    settled = database.jobs.settle(reports)

    assert settled == {lease.job.id for lease in leases}
    states = [database.row(lease.job.id).state for lease in leases]
    assert states == [*[JobState.QUEUED] * 4, JobState.DEAD, JobState.DONE]


@pytest.mark.quick
def test_a_job_that_its_last_page_has_ended_can_still_be_settled_as_done(database: Rig) -> None:
    lease = database.lease(database.queued())
    database.write(lease, last=True)

    assert database.jobs.settle([(lease, Done())]) == {lease.job.id}


@pytest.mark.parametrize(
    ("outcome", "state", "error"),
    [(Dead("wrong shape"), CheckState.FAILED, "wrong shape"), (Done(), CheckState.DONE, None)],
)
def test_the_end_of_the_last_job_ends_the_check(
    database: Rig, outcome: Outcome, state: CheckState, error: str | None
) -> None:
    asked = database.ask()
    lease = database.lease(asked.jobs[0][0])

    database.jobs.settle([(lease, outcome)])

    check = database.checks.get(asked.check.id)
    assert (check.state, check.error) == (state, error)
    assert check.finished_at is not None
