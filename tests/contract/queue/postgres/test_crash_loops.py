"""What recent recoveries mean for a job that saves pages, in PostgreSQL and in its fake."""

from datetime import timedelta
from uuid import uuid4

import pytest

from ppcfetch.pool import Pool
from ppcfetch.queue.lease import RefusalReason
from ppcfetch.queue.outcome import HandBack
from ppcfetch.queue.ports import LeaseRequest
from tests.contract.database_rig import ANNA, LEASE, MOMENT


def take(database, job, request=None, *, accepts_suspects=False):
    asked = [LeaseRequest(job, request or uuid4().hex)]
    return database.jobs.take_lease(
        asked, holder=ANNA, pool=Pool.INTERACTIVE, accepts_suspects=accepts_suspects
    )[job]


def crash(database, *jobs, times=1):
    """Let a worker save a page of each job and vanish."""
    for _ in range(times):
        for job in jobs:
            database.write(take(database, job, accepts_suspects=True))
        database.passes(LEASE + MOMENT)


def test_the_second_recovery_makes_a_suspect_and_a_repeated_request_is_no_second(database):
    job = database.queued()
    crash(database, job)
    first, repeated = take(database, job, "same"), take(database, job, "same")
    database.write(first)
    database.passes(LEASE + MOMENT)

    assert (first.crashes_often, repeated.crashes_often) == (False, False)
    assert take(database, job).reason is RefusalReason.SUSPECT
    assert [take(database, job, "again", accepts_suspects=True).crashes_often for _ in "12"] == [
        True,
        True,
    ]


@pytest.mark.proof
def test_recoveries_that_are_an_hour_apart_make_no_suspect(database):
    job = database.queued()
    crash(database, job, times=2)
    database.passes(timedelta(hours=1))

    assert not take(database, job).crashes_often


@pytest.mark.proof
def test_a_queued_suspect_is_cleared_after_ten_leases(database):
    job = database.queued()
    crash(database, job, times=2)
    database.jobs.settle([(take(database, job, accepts_suspects=True), HandBack())])
    database.passes(8 * LEASE)
    refusal = take(database, job)
    database.passes(2 * LEASE + MOMENT)

    assert refusal.reason is RefusalReason.SUSPECT
    assert not take(database, job).crashes_often


@pytest.mark.proof
def test_a_refusal_says_which_suspect_ran_longest_ago(database):
    later, earlier = database.queued("a.example"), database.queued("b.example")
    crash(database, earlier, times=2)
    crash(database, later, times=2)

    assert take(database, earlier).leased_at < take(database, later).leased_at


@pytest.mark.proof
def test_a_queued_suspect_keeps_no_other_job_out_of_the_stream(database):
    database.let_in(window=1)
    job = database.queued("a.example")
    crash(database, job, times=2)
    database.jobs.settle([(take(database, job, accepts_suspects=True), HandBack())])

    admitted = [len(database.ask(f"{name}.example").jobs) for name in "bc"]

    assert admitted == [1, 0]
