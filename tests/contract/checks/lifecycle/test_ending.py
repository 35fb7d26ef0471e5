"""How checks end, what the domain remembers of it, and how a retry reopens them."""

from dataclasses import replace

import pytest

from ppcfetch.checks.lifecycle.check import CheckReason, CheckState, Freshness
from ppcfetch.errors import LeaseLost, NotAllowedNow
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.outcome import Dead, RetryLater
from ppcfetch.queue.ports import RetryResult
from tests.contract.database_rig import LEASE, Rig, an_ad
from tests.support.builders import NOON

pytestmark = pytest.mark.proof


def died(database: Rig, domain: str = "shop.example") -> tuple[int, int]:
    """Return a failed check and its dead job, which was tried twice."""
    asked = database.ask(domain)
    [(job_id, _)] = asked.jobs
    database.jobs.settle([(database.lease(job_id), RetryLater(LEASE, "cut body"))])
    database.passes(LEASE)
    database.jobs.settle([(database.lease(job_id), Dead("wrong shape"))])
    return asked.check.id, job_id


@pytest.mark.quick
def test_cancelling_ends_the_job_under_a_new_fence_and_then_the_check(database: Rig) -> None:
    asked = database.ask()
    lease = database.lease(asked.jobs[0][0])

    cancelled = database.checks.cancel(asked.check.id)

    job, check = database.row(lease.job.id), database.checks.get(asked.check.id)
    assert cancelled
    assert (job.state, job.fence) == (JobState.CANCELLED, lease.fence + 1)
    assert (check.state, check.error) == (CheckState.CANCELLED, None)
    assert check.finished_at is not None


@pytest.mark.quick
def test_the_holder_of_a_cancelled_job_can_write_no_more(database: Rig) -> None:
    asked = database.ask()
    lease = database.lease(asked.jobs[0][0])
    database.checks.cancel(asked.check.id)

    with pytest.raises(LeaseLost):
        database.write(lease, [an_ad(1)])


@pytest.mark.quick
def test_after_a_complete_check_the_domain_is_checked(database: Rig) -> None:
    asked = database.ask()
    database.write(database.lease(asked.jobs[0][0]), last=True)

    check = database.checks.get(asked.check.id)
    assert check.state is CheckState.DONE
    assert database.freshness("shop.example") == Freshness(check.finished_at, check.finished_at)


def test_failed_and_cancelled_checks_only_count_as_attempts(database: Rig) -> None:
    died(database, "failed.example")
    database.checks.cancel(database.ask("cancelled.example").check.id)

    marks = [database.freshness(f"{how}.example") for how in ("failed", "cancelled")]

    assert [mark.checked_at for mark in marks] == [None, None]
    assert all(mark.attempted_at is not None for mark in marks)


def test_an_attempt_does_not_change_the_time_of_the_last_check(database: Rig) -> None:
    asked = database.ask()
    database.write(database.lease(asked.jobs[0][0]), last=True)
    checked = database.freshness("shop.example").checked_at

    database.checks.cancel(database.ask().check.id)

    now = database.freshness("shop.example")
    assert now.checked_at == checked
    assert checked is not None
    assert now.attempted_at is not None
    assert now.attempted_at >= checked


def test_unseen_counts_stored_ads_that_a_complete_check_did_not_find(database: Rig) -> None:
    first = database.ask()
    ads = [replace(an_ad(number), last_shown=NOON) for number in range(5)]
    database.write(database.lease(first.jobs[0][0]), ads, last=True)

    second = database.ask()
    seen_again = [*ads[:2], an_ad(9), ads[0]]
    database.write(database.lease(second.jobs[0][0]), seen_again, last=True)

    assert database.checks.get(first.check.id).unseen == 0
    check = database.checks.get(second.check.id)
    assert (check.found, check.new, check.unseen) == (3, 1, 3)


def test_a_retried_job_continues_at_its_checkpoint_and_reopens_its_check(database: Rig) -> None:
    fetch_id, job_id = died(database)

    retried = database.dead.retry(job_id)

    job, check = database.row(job_id), database.checks.get(fetch_id)
    assert retried == RetryResult(Pool.INTERACTIVE, ((job_id, Pool.INTERACTIVE),))
    assert (job.state, job.starts, job.attempts) == (JobState.QUEUED, 0, 0)
    assert (check.state, check.finished_at, check.error) == (CheckState.ACTIVE, None, None)
    database.write(database.lease(job_id), last=True)
    assert database.checks.get(fetch_id).state is CheckState.DONE


def test_a_retry_is_refused_when_a_newer_check_is_active(database: Rig) -> None:
    _, job_id = died(database)
    newer = database.ask(reason=CheckReason.SCHEDULE)
    before = database.row(job_id)

    with pytest.raises(NotAllowedNow, match=f"superseded by check {newer.check.id}"):
        database.dead.retry(job_id)

    assert database.row(job_id) == before


def test_a_retry_is_refused_when_a_newer_check_has_read_the_domain(database: Rig) -> None:
    """Otherwise both checks would count the same ads as new."""
    _, job_id = died(database)
    newer = database.ask(reason=CheckReason.SCHEDULE)
    database.write(database.lease(newer.jobs[0][0], pool=Pool.BULK), last=True)

    with pytest.raises(NotAllowedNow, match=f"superseded by check {newer.check.id}"):
        database.dead.retry(job_id)

    assert database.row(job_id).state is JobState.DEAD


def test_a_newer_check_that_read_nothing_does_not_prevent_a_retry(database: Rig) -> None:
    fetch_id, job_id = died(database)
    newer = database.ask(reason=CheckReason.SCHEDULE)
    database.checks.cancel(newer.check.id)

    database.dead.retry(job_id)

    assert database.checks.get(fetch_id).state is CheckState.ACTIVE
