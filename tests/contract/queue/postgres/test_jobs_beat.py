"""Heartbeats and returned starts count only for the holder of the lease."""

import pytest

from ppcfetch.errors import LeaseLost
from ppcfetch.queue.job import JobState
from ppcfetch.queue.lease import Lease, LeaseRefusal
from ppcfetch.queue.outcome import Dead, Done, HandBack
from tests.contract.database_rig import ANNA, BERT, LEASE, MOMENT, RealRig, Rig, an_ad


def stale_and_new(database: Rig) -> tuple[Lease, Lease]:
    """Return an expired lease, and the one that replaced it."""
    job_id = database.queued()
    stale = database.lease(job_id, ANNA)
    database.passes(LEASE)
    return stale, database.lease(job_id, BERT)


@pytest.mark.proof
def test_a_heartbeat_returns_the_leases_that_are_still_held(database: Rig) -> None:
    stale, new = stale_and_new(database)
    other = database.lease(database.queued("other.example"))

    assert database.jobs.renew_leases([stale, other]) == {other.job.id}
    assert database.jobs.renew_leases([new]) == {new.job.id}
    assert database.jobs.renew_leases([]) == frozenset()


@pytest.mark.proof
def test_running_and_beaten_within_a_lease_is_vetoed_and_nothing_else(database: Rig) -> None:
    silent = database.lease(database.queued("silent.example"))
    database.passes(LEASE)
    beaten = database.lease(database.queued("beaten.example"))
    queued = database.queued("queued.example")
    ended = database.lease(database.queued("ended.example"))
    database.jobs.settle([(ended, Dead("no use"))])

    asked = [silent.job.id, beaten.job.id, queued, ended.job.id, 999_999]

    assert database.jobs.actively_held(asked) == {beaten.job.id}
    assert database.jobs.actively_held([]) == frozenset()


def test_a_saved_page_counts_as_a_heartbeat(database: Rig) -> None:
    lease = database.lease(database.queued())
    database.passes(LEASE - MOMENT)
    database.write(lease)
    database.passes(LEASE - MOMENT)

    assert database.jobs.actively_held([lease.job.id]) == {lease.job.id}


@pytest.mark.proof
def test_a_start_is_given_back_once_even_if_the_job_is_handed_back_afterwards(
    database: Rig,
) -> None:
    job_id = database.queued()
    database.lease(job_id, BERT)
    database.passes(LEASE)
    lease = database.lease(job_id)

    database.jobs.refund_starts([lease])
    database.jobs.refund_starts([lease])
    after_refund = database.row(job_id).starts
    database.jobs.settle([(lease, HandBack())])

    assert (after_refund, database.row(job_id).starts) == (1, 1)


@pytest.mark.proof
def test_a_process_killed_after_giving_its_start_back_costs_the_job_nothing(
    database: Rig,
) -> None:
    job_id = database.queued()
    for _ in range(10):
        database.jobs.refund_starts([database.lease(job_id, BERT)])
        database.passes(LEASE)

    assert not isinstance(database.take(job_id), LeaseRefusal)


def test_a_fail_over_that_lost_commits_gives_no_fence_twice(postgres: RealRig) -> None:
    """The new primary does not know the first lease, and continues counting from before it."""
    job_id = postgres.queued()
    first = postgres.lease(job_id, ANNA)
    postgres.run("UPDATE jobs SET state = 'queued', fence = 0, request = NULL, starts = 0")
    second = postgres.lease(job_id, BERT)

    held = postgres.jobs.renew_leases([first])
    with pytest.raises(LeaseLost):
        postgres.write(first, [an_ad(1)])
    settled = postgres.jobs.settle([(first, Done())])
    postgres.jobs.refund_starts([first])

    assert (held, settled) == (frozenset(), frozenset())
    assert postgres.jobs.renew_leases([second]) == {job_id}
    assert postgres.write(second, [an_ad(2)]).new == 1
    assert postgres.row(job_id).state is JobState.RUNNING
