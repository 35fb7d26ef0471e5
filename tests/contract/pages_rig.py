"""Archive pages, leases and queries for tests of what is stored."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

from sqlalchemy import Engine, text

from ppcfetch.archive.ad import Ad, AdFormat, ArchivePage, Preview, PreviewKind, TotalRange
from ppcfetch.checks.lifecycle.check import CHECK_JOB, CheckDepth, CheckReason, CheckTask
from ppcfetch.checks.lifecycle.postgres.checks import PostgresChecks
from ppcfetch.checks.lifecycle.postgres.ends import JOB_HOOKS
from ppcfetch.checks.lifecycle.request import CheckLimits, CheckRequest
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.postgres.page_write import PostgresPages
from ppcfetch.checks.paging.run_job import Progress
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Lease, LeaseHolder
from ppcfetch.queue.ports import LeaseRequest
from ppcfetch.queue.postgres.jobs import PostgresJobs
from tests.support.fakes.tables import LIMITS

NOON = datetime(2026, 11, 1, 12, tzinfo=UTC)
PICTURE = Preview(PreviewKind.IMAGE, "https://pictures.example/1", 300, 200)

_BEGIN_AT = "UPDATE fetches SET asked_at = :at WHERE job_id = :job"
_END_WHEN_BEGUN = """
CREATE FUNCTION end_when_begun() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN NEW.finished_at = NEW.asked_at; RETURN NEW; END';
CREATE TRIGGER end_when_begun BEFORE UPDATE OF finished_at ON fetches
    FOR EACH ROW EXECUTE FUNCTION end_when_begun()
"""


def ad(number: int = 1, **values: Any) -> Ad:
    """Return an ad; values that are not named are the same for every ad."""
    usual: dict[str, Any] = {
        "advertiser_id": "AR01",
        "creative_id": f"CR{number:04}",
        "advertiser_name": "Shoes Ltd",
        "format": AdFormat.TEXT,
        "first_shown": NOON - timedelta(days=10),
        "last_shown": NOON,
        "days_shown": 5,
        "preview": PICTURE,
    }
    return Ad(**(usual | values))


def page(*ads: Ad, cursor: str | None = "next", total: TotalRange | None = None) -> ArchivePage:
    """Return an archive page; without a cursor it is the last one."""
    return ArchivePage(ads=ads, next_cursor=cursor, total=total)


def lease_of(engine: Engine, domain: str = "shoes.example") -> Lease:
    """Return the lease of a full check of a domain, which is requested unless it is active."""
    request = CheckRequest(
        DomainName(domain),
        CheckReason.SCHEDULE,
        force=True,
        limits=CheckLimits(depth=CheckDepth(full=True)),
    )
    job_id = PostgresChecks(engine).request(request).check.job_id or 0
    lease = PostgresJobs(engine, LIMITS, JOB_HOOKS, runnable_kinds={CHECK_JOB}).take_lease(
        [LeaseRequest(job_id, f"r{job_id}")], holder=LeaseHolder("bulk.1", "p1"), pool=Pool.BULK
    )[job_id]
    assert isinstance(lease, Lease), lease
    return lease


def write(pages: PostgresPages, lease: Lease, written: ArchivePage) -> Progress:
    """Store a page with the checkpoint that belongs to it."""
    is_last = written.next_cursor is None
    checkpoint = Checkpoint(written.next_cursor, lap_pages=1, whole=True, ended=is_last)
    return pages.write_page(lease, written, checkpoint)


def walk(engine: Engine, lease: Lease, written: Sequence[ArchivePage]) -> Lease:
    """Store pages one after the other; return the lease as it is after the last one."""
    pages = PostgresPages(engine)
    for each in written:
        lease = replace(lease, job=write(pages, lease, each).job)
    return lease


def fetched(
    engine: Engine, *ads: Ad, domain: str = "shoes.example", at: datetime | None = None
) -> int:
    """Check a domain that has these ads, to its end, now or `at`; return the ID of the check."""
    lease = lease_of(engine, domain)
    with _ending(engine, lease, at) if at else nullcontext():
        walk(engine, lease, [page(*ads, cursor=None)])
    return CheckTask.from_json(lease.job.task).check_id


@contextmanager
def _ending(engine: Engine, lease: Lease, at: datetime) -> Iterator[None]:
    """Let a check take place at another time, so that its events are those of that day."""
    with engine.begin() as connection:
        connection.execute(text(_BEGIN_AT), {"at": at, "job": lease.job.id})
        connection.execute(text(_END_WHEN_BEGUN))
    try:
        yield
    finally:
        with engine.begin() as connection:
            connection.execute(text("DROP FUNCTION end_when_begun CASCADE"))


def rows(engine: Engine, query: str, **values: Any) -> list[Mapping[str, Any]]:
    """Return the rows of a query."""
    with engine.connect() as connection:
        return [dict(row) for row in connection.execute(text(query), values).mappings()]


def row(engine: Engine, query: str, **values: Any) -> Mapping[str, Any]:
    """Return the only row of a query."""
    (found,) = rows(engine, query, **values)
    return found
