"""A request creates a check, joins one or is refused."""

from datetime import timedelta

import pytest

from ppcfetch.archive.ad import ArchivePage
from ppcfetch.checks.billing.user_limits import BudgetUsed
from ppcfetch.checks.lifecycle.check import CHECK_JOB, CheckReason, CheckState
from ppcfetch.checks.lifecycle.postgres.bulk_request import BulkChecks, BulkRequest
from ppcfetch.checks.lifecycle.request import (
    AlreadyFresh,
    CheckLimits,
    CheckRequest,
    RequestedCheck,
    Trigger,
)
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.outcome import Dead, Done, Postpone
from ppcfetch.watches.watches import Watches
from tests.contract.database_rig import MOMENT, RealRig, Rig, stop_at_ceiling

SHOP = DomainName("shop.example")
DAY = timedelta(days=1)


def read_to_its_end(database: Rig) -> int:
    """Return the ID of a complete check of the shop."""
    asked = database.ask()
    database.jobs.settle([(database.lease(asked.jobs[0][0]), Done())])
    return asked.check.id


@pytest.mark.parametrize(
    ("reason", "pool"),
    [
        (CheckReason.PERSON, Pool.INTERACTIVE),
        (CheckReason.COMMAND, Pool.INTERACTIVE),
        (CheckReason.IMPORT, Pool.BULK),
        (CheckReason.SCHEDULE, Pool.BULK),
    ],
)
def test_a_request_creates_a_check_with_a_job_in_the_pool_for_its_reason(
    database: Rig, reason: CheckReason, pool: Pool
) -> None:
    asked = database.checks.request(CheckRequest(SHOP, reason, asked_by=7))

    [(job_id, named_pool)] = asked.jobs
    job, check = database.row(job_id), asked.check
    assert (asked.joined, named_pool, job.pool) == (False, pool, pool)
    assert (database.check_id(job_id), job.kind, job.state) == (
        check.id,
        CHECK_JOB,
        JobState.QUEUED,
    )
    assert (job.subject, job.fence, job.starts, job.pages) == (SHOP.name, 0, 0, 0)
    assert (check.domain, check.state, check.reason) == (SHOP, CheckState.ACTIVE, reason)
    assert (check.asked_by, check.started_at, check.finished_at) == (7, None, None)
    assert database.checks.get(check.id) == check


def test_a_second_request_joins_the_active_check(database: Rig) -> None:
    first = database.ask()

    second = database.ask()

    assert second == RequestedCheck(first.check, first.jobs, joined=True)


@pytest.mark.proof
def test_a_waiting_bulk_check_becomes_interactive_when_a_person_joins_it(
    database: Rig,
) -> None:
    [(job_id, _)] = database.ask(reason=CheckReason.SCHEDULE).jobs

    joined = database.ask(reason=CheckReason.PERSON)

    assert joined.jobs == ((job_id, Pool.INTERACTIVE),)
    assert database.row(job_id).pool is Pool.INTERACTIVE


@pytest.mark.quick_cases("postgres-schedule")
@pytest.mark.parametrize("reason", [CheckReason.PERSON, CheckReason.SCHEDULE])
def test_a_check_that_rests_is_due_at_once_when_a_person_joins_it(
    database: Rig, reason: CheckReason
) -> None:
    """Another schedule or import changes nothing."""
    [(job_id, pool)] = database.ask(reason=reason).jobs
    database.jobs.settle([(database.lease(job_id, pool=pool), Postpone(DAY, "blocked"))])

    resting, joined = database.ask(reason=CheckReason.SCHEDULE), database.ask()

    assert (resting.jobs, joined.jobs) == ((), ((job_id, Pool.INTERACTIVE),))


@pytest.mark.proof
def test_a_fresh_domain_is_refused_until_the_window_is_over(database: Rig) -> None:
    done = read_to_its_end(database)
    database.passes(DAY - MOMENT)

    with pytest.raises(AlreadyFresh, match=r"shop\.example is fresh"):
        database.checks.request(
            CheckRequest(SHOP, CheckReason.PERSON, limits=CheckLimits(max_age=DAY))
        )

    with pytest.raises(NotFound):
        database.checks.get(done + 1)
    database.passes(MOMENT)
    assert not database.checks.request(
        CheckRequest(SHOP, CheckReason.PERSON, limits=CheckLimits(max_age=DAY))
    ).joined


def test_a_failed_check_does_not_make_a_domain_fresh(database: Rig) -> None:
    asked = database.ask()
    database.jobs.settle([(database.lease(asked.jobs[0][0]), Dead("no use"))])

    again = database.checks.request(
        CheckRequest(SHOP, CheckReason.PERSON, limits=CheckLimits(max_age=DAY))
    )

    assert again.check.id != asked.check.id


def test_nobody_can_have_more_active_checks_than_the_limit(database: Rig) -> None:
    database.person(7)
    database.ask("one.example", who=7, limit=2)
    database.ask("two.example", who=7, limit=2)

    with pytest.raises(NotAllowedNow):
        database.ask("three.example", who=7, limit=2)

    assert not database.ask("three.example", who=8, limit=2).joined


@pytest.mark.proof
def test_joining_and_ended_checks_do_not_count_towards_the_limit(database: Rig) -> None:
    database.person(7)
    first = database.ask("one.example", who=7, limit=2)
    database.ask("two.example", who=7, limit=2)
    database.ask("three.example")

    joined = database.ask("three.example", who=7, limit=2)
    database.checks.cancel(first.check.id)

    assert joined.joined
    assert not database.ask("four.example", who=7, limit=2).joined


@pytest.mark.proof
def test_nobody_can_have_more_pages_read_in_a_day_than_the_budget(postgres: RealRig) -> None:
    [(job, _)] = postgres.ask("one.example", who=7).jobs
    lease = postgres.lease(job)
    postgres.write(postgres.step(lease, ArchivePage((), "next", None)))
    postgres.run("UPDATE fetches SET reason = 'import'")  # A list's check counts in full.
    wish = BulkRequest(CheckReason.IMPORT, DAY, "lists:7", asked_by=7, pages_per_day=2)

    assert not postgres.ask("two.example", who=7, pages_per_day=3).joined
    with pytest.raises(BudgetUsed, match="2 pages"):
        postgres.ask("three.example", who=7, pages_per_day=2)
    with pytest.raises(BudgetUsed):
        BulkChecks(postgres.engine, 8).request_checks([DomainName("four.example")], wish)

    assert not postgres.ask("three.example", who=8, pages_per_day=1).joined
    postgres.passes(DAY)
    assert not postgres.ask("five.example", who=7, pages_per_day=1).joined


@pytest.mark.proof
def test_a_check_that_has_stopped_uses_the_budget_of_one_day_only(postgres):
    [(job, _)] = postgres.ask("large.example", who=postgres.person(70)).jobs
    postgres.write(postgres.lease(job))
    stop_at_ceiling(postgres.engine, "large.example")
    watches = Watches(postgres.engine, postgres.engine)
    watches.add(70, SHOP)
    assert watches.due_for(timedelta(0), 1, pages=1) == {}

    postgres.passes(DAY)

    assert watches.due_for(timedelta(0), 1, pages=1) == {SHOP: 70}


def test_a_program_cannot_have_accepted_a_ceiling():
    with pytest.raises(ValueError, match="shown no price"):
        CheckRequest(SHOP, CheckReason.PERSON, trigger=Trigger.PROGRAM, accepted_ceiling=80)
