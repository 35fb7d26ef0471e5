"""Requests for many domains in one transaction follow the same rules as single ones."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Any

import pytest
from sqlalchemy import Connection, event

from ppcfetch.checks.lifecycle.check import CheckReason, CheckState
from ppcfetch.checks.lifecycle.postgres.bulk_request import BulkRequest, BulkResult
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.outcome import Dead, Done
from tests.contract.database_rig import RealRig

pytestmark = pytest.mark.proof

DAY = timedelta(days=1)
NEW, ACTIVE, FRESH, STALE, FAILED = (
    DomainName(f"{name}.example") for name in ("new", "active", "fresh", "stale", "failed")
)


def an_import(reason: CheckReason = CheckReason.IMPORT) -> BulkRequest:
    """Return a request for domains that are at least a day old."""
    return BulkRequest(reason, window=DAY, requester="list")


def one_of_each(database: RealRig) -> list[DomainName]:
    """Return one fresh domain, one that is being read, and three to request."""
    for domain, outcome, later in ((STALE, Done(), DAY), (FRESH, Done(), DAY / 2)):
        asked = database.ask(domain.name)
        database.jobs.settle([(database.lease(asked.jobs[0][0]), outcome)])
        database.passes(later)
    failed = database.ask(FAILED.name)
    database.jobs.settle([(database.lease(failed.jobs[0][0]), Dead("no use"))])
    database.ask(ACTIVE.name)
    return [FRESH, NEW, ACTIVE, FAILED, STALE]


def names(database: RealRig, answer: BulkResult) -> set[DomainName]:
    """Return the domains of the jobs that are admitted."""
    return {DomainName(database.row(job_id).subject) for job_id, _ in answer.jobs}


def test_fresh_and_active_domains_are_counted_and_the_others_requested(postgres: RealRig) -> None:
    domains = one_of_each(postgres)

    answer = postgres.imports.request_checks(domains, an_import())

    assert (answer.fresh, answer.active) == (1, 1)
    assert names(postgres, answer) == {NEW, FAILED, STALE}


def test_a_dry_run_counts_the_same_and_stores_nothing(postgres: RealRig) -> None:
    domains = one_of_each(postgres)

    looks = [postgres.imports.count_skipped(domains, an_import()) for _ in range(2)]

    assert looks == [BulkResult(fresh=1, active=1)] * 2


@pytest.mark.parametrize("reason", [CheckReason.IMPORT, CheckReason.SCHEDULE])
def test_each_requested_domain_gets_a_check_with_a_bulk_job(
    postgres: RealRig, reason: CheckReason
) -> None:
    answer = postgres.imports.request_checks([NEW, STALE], an_import(reason))

    jobs = [postgres.row(job_id) for job_id, _ in answer.jobs]
    assert {DomainName(job.subject) for job in jobs} == {NEW, STALE}
    assert {(job.pool, job.state, job.fence) for job in jobs} == {(Pool.BULK, JobState.QUEUED, 0)}
    checks = [postgres.checks.get(postgres.check_id(job.id)) for job in jobs]
    assert {(one.state, one.reason, one.asked_by) for one in checks} == {
        (CheckState.ACTIVE, reason, None)
    }


@pytest.mark.quick
def test_a_repeated_import_finds_its_own_checks_and_adds_none(postgres: RealRig) -> None:
    first = postgres.imports.request_checks([NEW, STALE], an_import())

    again = postgres.imports.request_checks([NEW, STALE], an_import())

    assert (len(first.jobs), again) == (2, BulkResult(fresh=0, active=2))
    last = max(postgres.check_id(job_id) for job_id, _ in first.jobs)
    with pytest.raises(NotFound):
        postgres.checks.get(last + 1)


def test_jobs_that_are_not_admitted_wait_without_a_message(postgres: RealRig) -> None:
    domains = [DomainName(f"shop-{number}.example") for number in range(80)]

    answer = postgres.imports.request_checks(domains, an_import())

    assert 0 < len(answer.jobs) < len(domains)
    assert len(postgres.due.list_due_jobs(None, 200)) == len(answer.jobs)


HELD = 40_000
FILLED_AT_ONCE = 2_000
"""Few enough for the statement timeout of a busy machine."""
BATCH = 500
FOUND_BY_KEY = {"domains", "fetches"}

FILL = """
WITH stored AS (
    INSERT INTO domains (domain)
    SELECT 'held-' || n || '.example' FROM generate_series(CAST(:first AS int), :last) n
    RETURNING domain
)
INSERT INTO fetches (domain, reason) SELECT domain, 'import' FROM stored
"""


def scans(postgres: RealRig, names: list[DomainName], request: BulkRequest) -> set[str]:
    """Return the tables that an import of these domains reads from end to end."""
    found: set[str] = set()

    def explained(
        connection: Connection, _cursor: object, statement: str, values: Any, *_: object
    ) -> None:
        raw = connection.connection.driver_connection
        assert raw is not None
        # EXPLAIN ANALYZE runs the statement: roll it back, because it runs again afterwards.
        with raw.transaction(force_rollback=True), raw.cursor() as cursor:
            cursor.execute(f"EXPLAIN (ANALYZE, FORMAT JSON) {statement}", values)
            found.update(scanned(cursor.fetchone()[0][0]["Plan"]))

    event.listen(postgres.engine, "before_cursor_execute", explained)
    postgres.imports.request_checks(names, request)
    event.remove(postgres.engine, "before_cursor_execute", explained)
    return found


def scanned(plan: dict[str, Any]) -> Iterator[str]:
    """Return the tables that a plan reads from end to end."""
    if plan["Node Type"] == "Seq Scan":
        yield plan["Relation Name"]
    for below in plan.get("Plans", []):
        yield from scanned(below)


def test_a_batch_finds_its_domains_by_key_however_many_are_stored(postgres: RealRig) -> None:
    for first in range(1, HELD, FILLED_AT_ONCE):
        postgres.run(FILL, first=first, last=first + FILLED_AT_ONCE - 1)
    names = [DomainName(f"{kind}-{n}.example") for n in range(BATCH) for kind in ("held", "new")]

    unknown = scans(postgres, names, an_import())
    postgres.run("ANALYZE")
    known = scans(postgres, names, an_import())

    assert (unknown | known) & FOUND_BY_KEY == set()
