"""The people who request a check, and what happens when one of them withdraws."""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest
from sqlalchemy import text

from ppcfetch.checks.billing.user_limits import BudgetUsed
from ppcfetch.checks.lifecycle.check import CheckReason, CheckState
from ppcfetch.checks.lifecycle.postgres.bulk_request import BulkRequest
from ppcfetch.checks.lifecycle.request import CheckLimits, CheckRequest, RequestedCheck
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.queue.job import JobState
from ppcfetch.queue.outcome import Done
from tests.contract.database_rig import RealRig
from tests.support.waiting import wait_until

SHOP = "shop.example"
ANN, BEN = 7, 8
DAY = timedelta(days=1)
WAITS_FOR_A_LOCK = "SELECT FROM pg_stat_activity WHERE wait_event_type = 'Lock'"


@pytest.fixture(autouse=True)
def _people(postgres: RealRig) -> None:
    for person in (ANN, BEN):
        postgres.person(person)


def ask_as(
    postgres: RealRig, user: int, domain: str = SHOP, *, limit: int | None = None
) -> RequestedCheck:
    request = CheckRequest(
        DomainName(domain), CheckReason.PERSON, asked_by=user, limits=CheckLimits(at_once=limit)
    )
    return postgres.checks.request(request)


@pytest.mark.proof
@pytest.mark.parametrize(
    ("requested", "withdrawn", "continues"),
    [
        ([ANN], [ANN], [False]),
        ([ANN, ANN], [ANN], [False]),
        ([ANN, BEN], [ANN, BEN], [True, False]),
        ([ANN, BEN], [BEN, ANN], [True, False]),
    ],
)
def test_a_check_ends_with_its_last_request(
    postgres: RealRig, requested: Sequence[int], withdrawn: Sequence[int], continues: Sequence[bool]
) -> None:
    [check] = {ask_as(postgres, user).check.id for user in requested}

    for user, expected in zip(withdrawn, continues, strict=True):
        assert postgres.requesters.include(check, user)
        assert postgres.requesters.withdraw(check, user) is expected
        assert (postgres.checks.get(check).state is CheckState.ACTIVE) is expected


@pytest.mark.proof
@pytest.mark.parametrize("reason", [CheckReason.COMMAND, CheckReason.IMPORT, CheckReason.SCHEDULE])
def test_what_no_person_requested_first_continues_without_people(
    postgres: RealRig, reason: CheckReason
) -> None:
    check = postgres.ask(reason=reason).check.id
    ask_as(postgres, ANN)

    assert postgres.requesters.withdraw(check, ANN)
    assert not postgres.requesters.include(check, ANN)
    assert postgres.checks.get(check).state is CheckState.ACTIVE


def test_what_a_command_also_requested_continues_without_people(postgres: RealRig) -> None:
    check = ask_as(postgres, ANN).check.id
    postgres.ask(reason=CheckReason.COMMAND)

    assert postgres.requesters.withdraw(check, ANN)
    assert postgres.checks.get(check).state is CheckState.ACTIVE


def test_a_request_takes_a_turn_among_interactive_jobs(postgres: RealRig) -> None:
    job_id = postgres.ask(reason=CheckReason.IMPORT).check.job_id
    postgres.run("UPDATE jobs SET turn = 5000")

    ask_as(postgres, ANN)

    [job] = postgres.run("SELECT pool, turn FROM jobs WHERE id = :id", id=job_id)
    assert (job.pool, job.turn) == ("interactive", 0)


@pytest.mark.parametrize("reason", [CheckReason.COMMAND, CheckReason.IMPORT])
def test_a_domain_that_is_pruned_while_it_is_requested_is_added_again(
    postgres: RealRig, threads: ThreadPoolExecutor, reason: CheckReason
) -> None:
    def ask() -> object:
        if reason is CheckReason.COMMAND:
            return postgres.ask(reason=reason)
        return postgres.imports.request_checks(
            [DomainName(SHOP)], BulkRequest(reason, DAY, requester="list")
        )

    postgres.run("INSERT INTO domains (domain) VALUES (:domain)", domain=SHOP)
    with postgres.engine.connect() as pruner:
        pruner.execute(text("SELECT FROM domains FOR UPDATE"))
        asked = threads.submit(ask)
        wait_until(lambda: postgres.run(WAITS_FOR_A_LOCK), describe="the request waits")
        pruner.execute(text("DELETE FROM domains"))
        pruner.commit()

    assert asked.result()
    [check] = postgres.run("SELECT domain, state FROM fetches")
    assert (check.domain, check.state) == (SHOP, "active")


@pytest.mark.proof
def test_withdrawing_makes_room_for_another_check_but_not_for_more_pages(
    postgres: RealRig,
) -> None:
    check = ask_as(postgres, ANN).check.id
    ask_as(postgres, BEN)
    with pytest.raises(NotAllowedNow):
        ask_as(postgres, ANN, "other.example", limit=1)
    postgres.run("UPDATE fetches SET pages = 5")

    postgres.requesters.withdraw(check, ANN)

    with pytest.raises(BudgetUsed):
        postgres.ask("third.example", who=ANN, pages_per_day=1)
    assert not ask_as(postgres, ANN, "other.example", limit=1).joined


def test_a_person_who_requested_nothing_ends_nothing(postgres: RealRig) -> None:
    check = ask_as(postgres, ANN).check.id

    assert [postgres.requesters.withdraw(one, BEN) for one in (check, 999_999)] == [False, False]
    assert not postgres.requesters.include(check, BEN)
    assert postgres.checks.get(check).state is CheckState.ACTIVE


def test_a_check_that_has_ended_stays_as_it_is(postgres: RealRig) -> None:
    asked = ask_as(postgres, ANN)
    postgres.jobs.settle([(postgres.lease(asked.jobs[0][0]), Done())])

    assert not postgres.requesters.withdraw(asked.check.id, ANN)
    assert postgres.checks.get(asked.check.id).state is CheckState.DONE


def test_the_worker_loses_its_lease_only_if_the_check_ends(postgres: RealRig) -> None:
    asked = ask_as(postgres, ANN)
    ask_as(postgres, BEN)
    lease = postgres.lease(asked.jobs[0][0])

    postgres.requesters.withdraw(asked.check.id, ANN)
    assert postgres.jobs.renew_leases([lease])

    postgres.requesters.withdraw(asked.check.id, BEN)
    job = postgres.row(lease.job.id)
    assert (job.state, job.fence) == (JobState.CANCELLED, lease.fence + 1)
    assert postgres.jobs.renew_leases([lease]) == frozenset()
