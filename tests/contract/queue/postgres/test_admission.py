"""Admission: requesters take turns, and a window limits how many jobs have a message."""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
from sqlalchemy import text

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Lease
from ppcfetch.queue.outcome import Dead, HandBack, Postpone, RetryLater, Spill
from ppcfetch.queue.ports import LeaseRequest
from ppcfetch.queue.postgres.admission import admit
from tests.contract.database_rig import ANNA, LEASE, MOMENT, RealRig, Rig
from tests.support.servers.link import engine_over_link
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

BULK = Pool.BULK
ANSWERED = """
SELECT FROM pg_stat_activity
WHERE application_name = 'over a link' AND state LIKE 'idle%' AND query LIKE '%advisory%'
"""


def import_of(database: Rig, count: int) -> Sequence[int]:
    """Import this many domains; return the jobs that are admitted."""
    return [
        job_id
        for number in range(count)
        for job_id, _ in database.ask(f"a{number}.example", CheckReason.IMPORT).jobs
    ]


def ids(jobs: Sequence[tuple[int, Pool]]) -> list[int]:
    return [job_id for job_id, _ in jobs]


def finish(database: Rig, job_id: int) -> None:
    """Run an admitted job to its end."""
    database.write(take(database, job_id), last=True)


def take(database: Rig, job_id: int) -> Lease:
    """Lease an admitted job without admitting others."""
    lease = database.jobs.take_lease(
        [LeaseRequest(job_id, f"only {job_id}")], holder=ANNA, pool=BULK
    )[job_id]
    assert isinstance(lease, Lease), lease
    return lease


def test_no_more_jobs_are_admitted_than_fit_the_window(database: Rig) -> None:
    database.let_in(window=3)

    admitted = import_of(database, 5)

    assert len(admitted) == 3
    assert database.due.admit() == []
    assert ids(database.due.list_due_jobs(None, 10)) == admitted


def test_a_single_job_does_not_wait_for_the_many_of_another_requester(database: Rig) -> None:
    database.let_in(window=2)
    first, _ = import_of(database, 5)
    one = database.ask("b.example", CheckReason.SCHEDULE)
    finish(database, first)

    [(admitted, _)] = database.due.admit()

    assert one.jobs == ()
    assert database.check_id(admitted) == one.check.id


def test_requesters_take_turns(database: Rig) -> None:
    database.let_in(window=2)
    waiting = list(import_of(database, 6))
    for number in range(2):
        database.ask(f"b{number}.example", CheckReason.SCHEDULE)
    order = []

    while waiting:
        finish(database, waiting.pop(0))
        admitted = ids(database.due.admit())
        waiting += admitted
        order += [database.row(job_id).subject[0] for job_id in admitted]

    assert "".join(order) == "babaaa"


@pytest.mark.parametrize(
    "outcome", [Spill(), Postpone(LEASE * 0, "busy"), RetryLater(LEASE * 0, "no")]
)
def test_a_job_that_is_put_back_waits_behind_the_others_of_its_requester(
    database: Rig, outcome: Spill | Postpone | RetryLater
) -> None:
    database.let_in(window=2)
    giant, second = import_of(database, 3)
    database.passes(MOMENT)
    database.jobs.settle([(take(database, giant), outcome)])

    [(third, _)] = database.due.admit()
    finish(database, second)

    assert third not in {giant, second}
    assert ids(database.due.admit()) == [giant]


@pytest.mark.quick
def test_a_job_that_is_handed_back_keeps_its_turn(database: Rig) -> None:
    database.let_in(window=2)
    first, _ = import_of(database, 3)
    database.jobs.settle([(take(database, first), HandBack())])

    assert database.due.admit() == []
    assert first in ids(database.due.list_due_jobs(None, 10))


def test_the_worker_that_put_a_job_back_learns_if_another_has_admitted_it(database: Rig) -> None:
    [job_id] = import_of(database, 1)
    database.jobs.settle([(take(database, job_id), Spill())])
    by_another = database.due.admit()

    seen = database.due.admit([job_id])
    take(database, job_id)

    assert ids(by_another) == ids(seen) == [job_id]
    assert database.due.admit([job_id]) == []


def test_a_retried_job_waits_for_its_turn(database: Rig) -> None:
    database.let_in(window=2)
    dead, second = import_of(database, 4)
    database.passes(MOMENT)
    database.jobs.settle([(take(database, dead), Dead("no use"))])
    database.due.admit()

    revived = database.dead.retry(dead)
    finish(database, second)

    assert (revived.pool, revived.jobs) == (BULK, ())
    assert ids(database.due.admit()) != [dead]


@pytest.mark.quick
def test_admission_passes_over_a_job_that_another_transaction_has_locked(
    postgres: RealRig,
) -> None:
    postgres.let_in(window=1)
    first, *_ = import_of(postgres, 3)
    finish(postgres, first)

    with postgres.engine.connect() as other:
        other.execute(text("SELECT FROM jobs WHERE id = :id FOR UPDATE"), {"id": first + 1})
        admitted = ids(postgres.due.admit())

    assert admitted == [first + 2]


def test_a_client_that_freezes_while_it_admits_jobs_stops_nobody(
    postgres: RealRig, threads: ThreadPoolExecutor
) -> None:
    """Otherwise a paused machine would hold the lock for as long as it is paused."""
    postgres.let_in(window=2)
    import_of(postgres, 6)
    with engine_over_link(postgres.engine) as (engine, link):
        link.spoil("half-open", after=b"pg_advisory_xact_lock")
        frozen = threads.submit(admit, engine, 4)
        wait_until(link.is_spoiled, describe="the client is frozen")
        wait_until(lambda: postgres.run(ANSWERED), describe="the server has answered")

        wait_until(
            lambda: admit(postgres.engine, 6) or not postgres.waiting(),
            describe="others admit the rest",
        )

    with suppress(DatabaseUnavailable):
        frozen.result()

    assert postgres.waiting() == 0
