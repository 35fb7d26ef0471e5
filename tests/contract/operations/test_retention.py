"""Pruning deletes what is older than its retention time, and keeps what is still needed."""

from dataclasses import replace
from datetime import timedelta

import pytest

from ppcfetch.archive.ad import ArchivePage
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.operations.retention import Pruner, RetentionPolicy
from ppcfetch.queue.outcome import Dead
from ppcfetch.queue.postgres.sweep import PostgresSweepStore
from tests.contract.database_rig import KEEPING, LEASE, MOMENT, RealRig, an_ad
from tests.support.builders import NOON
from tests.support.fakes.tables import LIMITS

pytestmark = pytest.mark.proof


def complete(postgres: RealRig, domain: str = "shop.example") -> tuple[int, int]:
    """Return a complete check and its job."""
    asked = postgres.ask(domain)
    [(job_id, _)] = asked.jobs
    postgres.write(postgres.lease(job_id), [an_ad(1)], last=True)
    return asked.check.id, job_id


def failed(postgres: RealRig, domain: str = "shop.example") -> tuple[int, int]:
    """Return a failed check and its dead job."""
    asked = postgres.ask(domain)
    [(job_id, _)] = asked.jobs
    postgres.jobs.settle([(postgres.lease(job_id), Dead("no use"))])
    return asked.check.id, job_id


def kept(postgres: RealRig) -> list[int]:
    """Return the IDs of all checks that are left."""
    return [row.id for row in postgres.run("SELECT id FROM fetches ORDER BY id")]


@pytest.mark.quick
def test_nothing_is_deleted_too_early(postgres: RealRig) -> None:
    complete(postgres)
    postgres.passes(KEEPING.page_log - MOMENT)

    assert postgres.due.prune() == 0


def test_the_page_log_is_deleted_first_then_ended_jobs(postgres: RealRig) -> None:
    _, job_id = complete(postgres)

    postgres.passes(KEEPING.page_log + MOMENT)
    lines = postgres.due.prune()
    postgres.passes(KEEPING.jobs)
    rows = postgres.due.prune()

    assert (lines, rows) == (1, 1)
    assert postgres.job(job_id) is None


@pytest.mark.quick
def test_billed_searches_are_kept_for_a_hundred_days(postgres: RealRig) -> None:
    postgres.run(
        "INSERT INTO spending (sent_at, purpose, searches)"
        " SELECT now() - days * interval '1 day', 'agreed', days FROM unnest(ARRAY[99, 101]) days"
    )

    postgres.due.prune()

    assert postgres.run("SELECT searches FROM spending") == [(99,)]


def test_dead_jobs_are_kept_as_long_as_their_check(postgres: RealRig) -> None:
    complete(postgres)
    _, job_id = failed(postgres)
    postgres.passes(KEEPING.checks * 2)

    postgres.due.prune()

    assert postgres.row(job_id).error == "no use"


@pytest.mark.quick
def test_active_jobs_are_never_deleted(postgres: RealRig) -> None:
    queued = postgres.queued("one.example")
    running = postgres.lease(postgres.queued("two.example")).job.id
    postgres.passes(KEEPING.checks * 2)

    assert postgres.due.prune() == 0
    assert postgres.job(queued) is not None
    assert postgres.job(running) is not None


def test_old_checks_are_deleted_except_the_last_and_last_complete_one(
    postgres: RealRig,
) -> None:
    checks = [
        complete(postgres)[0],
        failed(postgres)[0],
        complete(postgres)[0],
        failed(postgres)[0],
        failed(postgres)[0],
    ]
    postgres.passes(KEEPING.checks + MOMENT)

    postgres.due.prune()

    assert kept(postgres) == [checks[2], checks[4]]


def test_dead_jobs_are_deleted_with_their_check(postgres: RealRig) -> None:
    _, job_id = failed(postgres)
    complete(postgres)
    postgres.passes(KEEPING.checks + MOMENT)

    postgres.due.prune()

    assert postgres.job(job_id) is None


def test_a_reopened_check_is_kept(postgres: RealRig) -> None:
    fetch_id, job_id = failed(postgres)
    postgres.checks.cancel(postgres.ask().check.id)
    postgres.passes(KEEPING.checks + MOMENT)
    postgres.dead.retry(job_id)

    postgres.due.prune()

    assert fetch_id in kept(postgres)


def test_an_active_job_of_an_old_check_is_kept(postgres: RealRig) -> None:
    """A retry may make it active while its check is being deleted."""
    fetch_id, job_id = failed(postgres)
    failed(postgres)
    postgres.passes(KEEPING.checks + MOMENT)
    postgres.run("UPDATE jobs SET state = 'queued' WHERE id = :id", id=job_id)

    postgres.due.prune()

    assert postgres.job(job_id) is not None
    assert fetch_id in kept(postgres)


@pytest.mark.quick
def test_days_without_ads_are_deleted(postgres: RealRig) -> None:
    shown = [
        replace(an_ad(1), first_shown=NOON, last_shown=NOON + timedelta(days=day))
        for day in range(3)
    ]
    lease = postgres.lease(postgres.queued())
    for ad in shown:
        lease = postgres.step(lease, ArchivePage((ad,), "next", None))

    pruned = postgres.due.prune()

    days = postgres.run(
        "SELECT day, started, ended FROM ad_days WHERE advertiser_id = '' ORDER BY 1"
    )
    assert pruned == 2
    first, last = NOON.date(), NOON.date() + timedelta(days=2)
    assert [tuple(row) for row in days] == [(first, 1, 0), (last, 0, 1)]


@pytest.mark.quick
def test_expired_sessions_are_deleted(postgres: RealRig) -> None:
    postgres.run("INSERT INTO users (email, password_hash) VALUES ('a@shop.example', 'x')")
    postgres.run(
        "INSERT INTO sessions (token_hash, user_id, expires_at)"
        " SELECT decode(hex, 'hex'), users.id, now() + CAST(length AS interval)"
        " FROM users, (VALUES ('01', '1 hour'), ('02', '1 minute')) AS s (hex, length)"
    )
    postgres.passes(LEASE)

    pruned = postgres.due.prune()

    left = postgres.run("SELECT token_hash FROM sessions")
    assert pruned == 1
    assert [bytes(row.token_hash) for row in left] == [b"\x01"]


def test_an_unwatched_domain_without_ads_is_deleted_with_its_last_check(
    postgres: RealRig,
) -> None:
    complete(postgres, "has-ads.example")
    failed(postgres, "typo.example")
    failed(postgres, "watched.example")
    postgres.run("INSERT INTO watches VALUES (:user, 'watched.example')", user=postgres.person(1))
    postgres.passes(KEEPING.checks + MOMENT)
    failed(postgres, "young.example")

    postgres.due.prune()

    left = postgres.run("SELECT domain FROM domains ORDER BY domain")
    assert [row.domain for row in left] == ["has-ads.example", "watched.example", "young.example"]


@pytest.mark.quick
def test_old_entries_of_the_audit_log_are_deleted(postgres: RealRig) -> None:
    postgres.audit.note(OperatorAction("ann", AuditAction.RETRY), "job 1")
    postgres.passes(KEEPING.checks + MOMENT)
    postgres.audit.note(OperatorAction("ann", AuditAction.RETRY), "job 2")

    pruned = postgres.due.prune()

    assert pruned == 1
    assert [row.target for row in postgres.run("SELECT target FROM audit")] == ["job 2"]


def test_advertisers_without_ads_are_deleted(postgres: RealRig) -> None:
    complete(postgres)
    postgres.run("INSERT INTO advertisers (advertiser_id) VALUES ('AR0'), ('AR9')")

    pruned = postgres.due.prune()

    left = postgres.run("SELECT advertiser_id FROM advertisers")
    assert (pruned, [row.advertiser_id for row in left]) == (2, ["AR1"])


def test_pruning_continues_while_there_is_time_and_something_to_delete(postgres: RealRig) -> None:
    for number in range(5):
        complete(postgres, f"shop-{number}.example")
    postgres.passes(KEEPING.page_log + MOMENT)
    batch = replace(KEEPING, batch=1)
    due = PostgresSweepStore(postgres.engine, LIMITS, Pruner(postgres.engine, batch).prune)

    at_once, in_an_hour = due.prune(), due.prune(timedelta(hours=1))

    assert (at_once, in_an_hour) == (1, 4)


def test_a_call_looks_at_one_batch_and_the_next_call_continues_after_it(postgres: RealRig) -> None:
    for number in range(5):
        complete(postgres, f"stays-{number}.example")
    goes, _ = failed(postgres, "moves.example")
    complete(postgres, "moves.example")
    postgres.passes(KEEPING.checks + MOMENT)
    batch = RetentionPolicy(KEEPING.checks, KEEPING.checks * 2, KEEPING.checks * 2, batch=2)
    due = PostgresSweepStore(postgres.engine, LIMITS, Pruner(postgres.engine, batch).prune)

    first_round = [due.prune() for _ in range(4)]
    complete(postgres, "stays-0.example")
    second_round = [due.prune() for _ in range(4)]

    assert first_round == [0, 0, 1, 0]
    assert second_round == [1, 0, 0, 0]
    assert goes not in kept(postgres)
