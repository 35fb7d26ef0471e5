"""Leases: who gets one, who is refused and why, and what a repeated request costs."""

import pytest

from ppcfetch.checks.lifecycle.check import CheckReason, CheckState
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.lease import Lease, LeaseHolder, LeaseRefusal, RefusalReason
from ppcfetch.queue.outcome import Dead, Done
from ppcfetch.queue.ports import LeaseRequest
from tests.contract.database_rig import ANNA, BERT, LEASE, MOMENT, RealRig, Rig
from tests.support.fakes.tables import LIMITS


def test_a_lease_raises_the_fence_and_counts_a_start(database: Rig) -> None:
    job_id = database.queued()

    lease = database.lease(job_id)

    assert (lease.fence, lease.job.fence, lease.job.starts) == (1, 1, 1)
    assert lease.job.state is JobState.RUNNING
    assert lease.holder == ANNA
    assert database.row(job_id) == lease.job


def test_a_check_has_started_since_the_lease_that_stored_its_first_page(database: Rig) -> None:
    asked = database.ask()
    [(job_id, _)] = asked.jobs
    lease = database.lease(job_id)
    leased = database.checks.get(asked.check.id).started_at
    database.write(lease)
    database.passes(LEASE)
    database.lease(job_id, BERT)

    assert asked.check.started_at is None
    assert leased is not None
    later = database.checks.get(asked.check.id).started_at
    assert later is not None
    assert later <= leased


@pytest.mark.proof
def test_one_call_answers_all_deliveries_of_a_read(database: Rig) -> None:
    held = database.queued("held.example")
    database.lease(held, BERT)
    free = [database.queued(f"free-{number}.example") for number in range(3)]
    lease_requests = [
        LeaseRequest(job_id, f"r{job_id}") for job_id in [*reversed(free), held, 999_999]
    ]

    answers = database.jobs.take_lease(lease_requests, holder=ANNA, pool=Pool.INTERACTIVE)

    assert set(answers) == {*free, held, 999_999}
    assert all(isinstance(answers[job_id], Lease) for job_id in free)
    assert answers[held] == LeaseRefusal(held, RefusalReason.HELD, Pool.INTERACTIVE)
    assert answers[999_999] == LeaseRefusal(999_999, RefusalReason.UNKNOWN)


def test_two_deliveries_of_one_job_in_one_read_get_one_lease(database: Rig) -> None:
    job_id = database.queued()

    answers = database.jobs.take_lease(
        [LeaseRequest(job_id, "first"), LeaseRequest(job_id, "second")],
        holder=ANNA,
        pool=Pool.INTERACTIVE,
    )

    assert isinstance(answers[job_id], Lease)
    assert database.row(job_id).starts == 1


@pytest.mark.proof
def test_a_running_job_without_a_beat_for_a_lease_is_free(database: Rig) -> None:
    job_id = database.queued()
    database.lease(job_id)
    database.passes(LEASE)

    lease = database.lease(job_id, BERT)

    assert (lease.fence, lease.job.starts, lease.holder) == (2, 2, BERT)


@pytest.mark.proof
def test_a_beat_keeps_the_job_for_another_lease(database: Rig) -> None:
    job_id = database.queued()
    lease = database.lease(job_id)
    database.passes(LEASE - MOMENT)
    database.jobs.renew_leases([lease])
    database.passes(LEASE - MOMENT)

    answer = database.take(job_id, BERT)

    assert isinstance(answer, LeaseRefusal)


def test_a_later_process_of_the_name_has_no_right_to_a_job_that_is_beaten(database: Rig) -> None:
    """The lock on a name can expire while its process is alive."""
    job_id = database.queued()
    database.lease(job_id, LeaseHolder("interactive.1", "p7"))

    answer = database.take(job_id, LeaseHolder("interactive.1", "p8"))

    assert answer == LeaseRefusal(job_id, RefusalReason.HELD, Pool.INTERACTIVE)


@pytest.mark.proof
@pytest.mark.parametrize("running", [False, True])
def test_a_job_of_another_pool_is_refused_with_the_pool_that_it_is_in(
    database: Rig, *, running: bool
) -> None:
    asked = database.ask(reason=CheckReason.SCHEDULE)
    [(job_id, _)] = asked.jobs
    if running:
        database.lease(job_id, BERT, pool=Pool.BULK)
        database.passes(LEASE)

    answer = database.take(job_id, pool=Pool.INTERACTIVE)

    assert answer == LeaseRefusal(job_id, RefusalReason.OTHER_POOL, Pool.BULK)


@pytest.mark.proof
def test_a_job_waits_if_the_clock_was_set_back_before_its_due_time(database: Rig) -> None:
    """It is admitted already, so only its due time keeps it from being leased."""
    job_id = database.queued()
    database.passes(-LEASE)

    early = database.take(job_id)
    database.passes(LEASE)

    assert early == LeaseRefusal(job_id, RefusalReason.NOT_DUE, Pool.INTERACTIVE)
    assert database.lease(job_id).fence == 1


@pytest.mark.proof
@pytest.mark.parametrize("end", [Done(), Dead("no use"), None])
def test_an_ended_job_is_refused_as_settled(database: Rig, end: Done | Dead | None) -> None:
    asked = database.ask()
    [(job_id, _)] = asked.jobs
    if end is None:
        database.checks.cancel(asked.check.id)
    else:
        database.jobs.settle([(database.lease(job_id), end)])

    answer = database.take(job_id, BERT)

    assert answer == LeaseRefusal(job_id, RefusalReason.SETTLED, Pool.INTERACTIVE)


def test_asking_again_with_the_same_request_gives_the_same_lease_and_counts_nothing(
    database: Rig,
) -> None:
    job_id = database.queued()
    lease = database.lease(job_id, request="the one")

    again = database.lease(job_id, request="the one")

    assert again == lease
    assert database.row(job_id).starts == 1


def abandon(database: Rig, job_id: int) -> Lease:
    """Lease the job as often as allowed without reporting anything; return the last lease."""
    leases = []
    for _ in range(LIMITS.max_starts):
        leases.append(database.lease(job_id, BERT))
        database.passes(LEASE)
    return leases[-1]


@pytest.mark.proof
def test_a_job_that_may_have_killed_its_worker_is_leased_on_request_only(database: Rig) -> None:
    job_id = database.queued()
    database.lease(job_id)
    database.passes(LEASE)

    answers = database.jobs.take_lease(
        [LeaseRequest(job_id, "beside others")], holder=BERT, pool=Pool.INTERACTIVE
    )

    assert answers == {job_id: LeaseRefusal(job_id, RefusalReason.SUSPECT, Pool.INTERACTIVE, 1)}
    assert database.lease(job_id, BERT).job.starts == 2


@pytest.mark.proof
def test_a_job_whose_starts_are_used_up_dies_in_the_taking(database: Rig) -> None:
    asked = database.ask()
    [(job_id, _)] = asked.jobs
    abandon(database, job_id)

    answer = database.take(job_id)

    job, check = database.row(job_id), database.checks.get(asked.check.id)
    assert answer == LeaseRefusal(job_id, RefusalReason.EXHAUSTED, Pool.INTERACTIVE)
    assert (job.state, job.starts) == (JobState.DEAD, LIMITS.max_starts)
    assert job.fence == LIMITS.max_starts + 1
    assert job.error == "started 3 times without storing anything"
    assert (check.state, check.error) == (CheckState.FAILED, job.error)


@pytest.mark.proof
def test_a_repeated_request_learns_again_that_the_job_is_dead(
    database: Rig,
) -> None:
    job_id = database.queued()
    abandon(database, job_id)
    first = database.take(job_id, request="the last")

    again = database.take(job_id, request="the last")

    assert again == first == LeaseRefusal(job_id, RefusalReason.EXHAUSTED, Pool.INTERACTIVE)
    assert database.row(job_id).fence == LIMITS.max_starts + 1


def test_a_job_that_this_release_cannot_read_waits_for_a_newer_worker(postgres: RealRig) -> None:
    rig = postgres
    readable, unreadable = rig.queued("known.example"), rig.queued("tomorrow.example")
    rig.run("UPDATE jobs SET kind = 'recheck' WHERE id = :id", id=unreadable)
    lease_requests = [LeaseRequest(job_id, "r") for job_id in (readable, unreadable)]

    answers = rig.jobs.take_lease(lease_requests, holder=ANNA, pool=Pool.INTERACTIVE)

    assert isinstance(answers[readable], Lease)
    assert answers[unreadable] == LeaseRefusal(
        unreadable, RefusalReason.UNKNOWN_KIND, Pool.INTERACTIVE
    )
    [row] = rig.run(
        "SELECT state, starts, admitted, due_at > now() AS rests FROM jobs WHERE id = :id",
        id=unreadable,
    )
    assert tuple(row) == ("queued", 0, False, True)


def test_only_a_takeover_names_the_last_holder_also_after_a_lost_reply(database):
    job_id = database.queued()

    def take_twice(holder):
        asked = [LeaseRequest(job_id, holder.consumer)]
        options = {"holder": holder, "pool": Pool.INTERACTIVE, "accepts_suspects": True}
        return [database.jobs.take_lease(asked, **options)[job_id].recovered_from for _ in "12"]

    assert take_twice(ANNA) == [None, None]
    database.passes(LEASE)
    assert take_twice(BERT) == [ANNA.consumer, ANNA.consumer]
