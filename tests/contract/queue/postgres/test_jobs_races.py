"""Calls that meet in the database: who waits for which lock, and what they see afterwards."""

import random
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial

import pytest
from sqlalchemy import text

from ppcfetch.checks.lifecycle.check import CheckReason, CheckState
from ppcfetch.checks.lifecycle.request import CheckLimits, CheckRequest
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import LeaseLost, NotAllowedNow
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.lease import Lease, LeaseHolder, RefusalReason
from ppcfetch.queue.lease import LeaseRefusal as NotLeased
from ppcfetch.queue.outcome import Dead, Done, HandBack, Outcome
from ppcfetch.queue.ports import LeaseRequest
from tests.contract.at_once import at_once, waiting_behind
from tests.contract.database_rig import ANNA, BERT, LEASE, RealRig, an_ad

ROUNDS = 20


@pytest.mark.proof
def test_of_two_concurrent_requests_for_a_lease_one_succeeds(
    postgres: RealRig, threads: ThreadPoolExecutor
) -> None:
    for number in range(ROUNDS):
        job_id = postgres.queued(f"shop-{number}.example")

        answers = at_once(
            threads, partial(postgres.take, job_id, ANNA), partial(postgres.take, job_id, BERT)
        )

        leases = [answer for answer in answers if isinstance(answer, Lease)]
        refusals = [answer.reason for answer in answers if isinstance(answer, NotLeased)]
        assert (len(leases), refusals) == (1, [RefusalReason.HELD])
        assert postgres.row(job_id).fence == 1


def test_a_lease_request_that_waited_for_a_heartbeat_sees_it(
    postgres: RealRig, threads: ThreadPoolExecutor
) -> None:
    job_id = postgres.queued()
    postgres.lease(job_id, ANNA)
    postgres.passes(LEASE)

    with waiting_behind(postgres, threads, lambda: postgres.take(job_id, BERT)) as (other, start):
        other.execute(text("UPDATE jobs SET beat_at = clock_timestamp()"))
        answer = start()
        other.commit()

    assert answer.result() == NotLeased(job_id, RefusalReason.HELD, Pool.INTERACTIVE)


def test_a_lease_request_that_waited_for_another_change_gets_the_newest_row(
    postgres: RealRig, threads: ThreadPoolExecutor
) -> None:
    job_id = postgres.queued()
    postgres.write(postgres.lease(job_id, ANNA))

    with waiting_behind(postgres, threads, lambda: postgres.take(job_id, BERT)) as (other, start):
        other.execute(
            text("UPDATE jobs SET state = 'queued', fence = 8, checkpoint = CAST(:moved AS jsonb)"),
            {"moved": '{"cursor": "moved"}'},
        )
        answer = start()
        other.commit()

    lease = answer.result()
    assert isinstance(lease, Lease)
    assert (lease.fence, lease.job.checkpoint) == (9, {"cursor": "moved"})


def test_an_outcome_that_waited_for_a_new_lease_is_refused(
    postgres: RealRig, threads: ThreadPoolExecutor
) -> None:
    stale = postgres.lease(postgres.queued())
    reports = [(stale, Done())]

    with waiting_behind(postgres, threads, lambda: postgres.jobs.settle(reports)) as (other, start):
        other.execute(text("UPDATE jobs SET request = 'another'"))
        settled = start()
        other.commit()

    assert settled.result() == frozenset()
    assert postgres.row(stale.job.id).state is JobState.RUNNING


@pytest.mark.proof
def test_a_locked_row_does_not_delay_the_heartbeats_of_other_jobs(postgres: RealRig) -> None:
    locked = postgres.lease(postgres.queued("locked.example"))
    other = postgres.lease(postgres.queued("other.example"))
    postgres.passes(LEASE)

    with postgres.engine.begin() as connection:
        cancel = "UPDATE jobs SET state = 'cancelled', fence = fence + 1 WHERE id = :id"
        connection.execute(text(cancel), {"id": locked.job.id})
        while_locked = postgres.jobs.renew_leases([locked, other])
    afterwards = postgres.jobs.renew_leases([locked, other])

    assert while_locked == {locked.job.id, other.job.id}
    assert afterwards == postgres.jobs.actively_held([other.job.id]) == {other.job.id}


@pytest.mark.proof
def test_concurrent_requests_make_one_check(postgres: RealRig, threads: ThreadPoolExecutor) -> None:
    for number in range(ROUNDS):
        domain = f"shop-{number}.example"

        answers = at_once(threads, *[partial(postgres.ask, domain)] * 6)

        errors = [answer for answer in answers if isinstance(answer, Exception)]
        assert errors == []
        asked = [answer for answer in answers if not isinstance(answer, Exception)]
        assert sorted(answer.joined for answer in asked) == [False, *[True] * 5]
        assert len({answer.check.id for answer in asked}) == 1


def test_concurrent_requests_cannot_exceed_the_limit(
    postgres: RealRig, threads: ThreadPoolExecutor
) -> None:
    ann = postgres.person(7)
    requests = [
        CheckRequest(
            DomainName(f"shop-{n}.example"),
            CheckReason.PERSON,
            asked_by=ann,
            limits=CheckLimits(at_once=2),
        )
        for n in range(6)
    ]

    answers = at_once(threads, *[partial(postgres.checks.request, request) for request in requests])

    refused = [answer for answer in answers if isinstance(answer, NotAllowedNow)]
    assert len(refused) == 4, answers


@pytest.mark.proof
def test_a_retry_that_waited_for_a_newer_check_is_refused(
    postgres: RealRig, threads: ThreadPoolExecutor
) -> None:
    job_id = postgres.queued()
    postgres.jobs.settle([(postgres.lease(job_id), Dead("no use"))])

    with waiting_behind(postgres, threads, lambda: postgres.dead.retry(job_id)) as (
        other,
        start,
    ):
        other.execute(
            text("INSERT INTO fetches (domain, reason) VALUES ('shop.example', 'person')")
        )
        retried = start()
        other.commit()

    with pytest.raises(NotAllowedNow, match="superseded by check"):
        retried.result()
    assert postgres.row(job_id).state is JobState.DEAD


def test_ends_lock_domains_by_name(postgres: RealRig, threads: ThreadPoolExecutor) -> None:
    """Whoever waits for a domain holds none that comes after it."""
    names = ["b.example", "c.example", "a.example"]
    ends = [(postgres.lease(postgres.queued(name)), Dead("no use")) for name in names]
    lock = text("SELECT FROM domains WHERE domain = ANY(:names) FOR UPDATE NOWAIT")

    with waiting_behind(postgres, threads, lambda: postgres.jobs.settle(ends)) as (other, start):
        other.execute(lock, {"names": ["a.example"]})
        settled = start()
        other.execute(lock, {"names": names})
        other.commit()

    assert len(settled.result()) == len(names)


@pytest.mark.proof
def test_everybody_locks_in_one_order_so_nobody_waits_for_ever(
    postgres: RealRig, threads: ThreadPoolExecutor
) -> None:
    asked = [postgres.ask(f"shop-{number}.example") for number in range(8)]
    job_ids = [one.jobs[0][0] for one in asked]
    fetch_ids = [one.check.id for one in asked]
    # A deadlock or a lock that is never given up would be an error of one of the threads.
    work = [
        partial(
            one_worker, postgres, LeaseHolder(f"bulk.{number}", f"p{number}"), job_ids, seed=number
        )
        for number in range(1, 5)
    ]

    answers = at_once(
        threads, *work, partial(one_person, postgres, fetch_ids), partial(one_sweeper, postgres)
    )

    assert answers == [None] * 6
    ends = {postgres.checks.get(fetch_id).state for fetch_id in fetch_ids}
    assert CheckState.ACTIVE not in ends


def one_worker(postgres: RealRig, holder: LeaseHolder, job_ids: list[int], *, seed: int) -> None:
    dice = random.Random(seed)
    for turn in range(15):
        lease_requests = [
            LeaseRequest(job_id, f"{seed}-{turn}") for job_id in dice.sample(job_ids, 6)
        ]
        answers = postgres.jobs.take_lease(lease_requests, holder=holder, pool=Pool.INTERACTIVE)
        leases = [answer for answer in answers.values() if isinstance(answer, Lease)]
        dice.shuffle(leases)
        postgres.jobs.renew_leases(leases)
        for lease in leases[:1]:
            with suppress(LeaseLost):
                postgres.write(lease, [an_ad(dice.randrange(9))], last=dice.random() < 0.2)
        ends: list[Outcome] = [HandBack(), HandBack(), Dead("no use")]
        postgres.jobs.settle([(lease, dice.choice(ends)) for lease in leases])


def one_person(postgres: RealRig, fetch_ids: list[int]) -> None:
    for fetch_id in reversed(fetch_ids):
        for _ in range(4):
            postgres.ask(postgres.checks.get(fetch_id).domain.name)
        postgres.checks.cancel(fetch_id)


def one_sweeper(postgres: RealRig) -> None:
    for _ in range(15):
        postgres.due.list_due_jobs(None, 5)
        postgres.due.prune()
