"""The ports on the database in memory and on PostgreSQL; tests decide when time passes."""

from abc import ABC, abstractmethod
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from itertools import count
from typing import Any

from sqlalchemy import Engine, Row, text

from ppcfetch.archive.ad import Ad, ArchivePage
from ppcfetch.checks.lifecycle.check import CHECK_JOB, CheckReason, CheckTask, Freshness
from ppcfetch.checks.lifecycle.postgres.bulk_request import BulkChecks
from ppcfetch.checks.lifecycle.postgres.checks import PostgresChecks
from ppcfetch.checks.lifecycle.postgres.ends import JOB_HOOKS, stop_check
from ppcfetch.checks.lifecycle.postgres.requesters import PostgresRequesters
from ppcfetch.checks.lifecycle.request import CheckLimits, CheckRequest, Checks, RequestedCheck
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.passes import checkpoint_after
from ppcfetch.checks.paging.postgres.page_write import PostgresPages
from ppcfetch.checks.paging.run_job import Pages, Progress
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.audit import PostgresAudit
from ppcfetch.infrastructure.database.engine import make_engine
from ppcfetch.lists.lists import Lists
from ppcfetch.operations.retention import Pruner, RetentionPolicy
from ppcfetch.pool import Pool
from ppcfetch.queue.job import Job
from ppcfetch.queue.lease import Lease, LeaseHolder, LeaseRefusal
from ppcfetch.queue.pause import Pauses
from ppcfetch.queue.ports import DeadJobs, Jobs, LeaseRequest, SweepStore
from ppcfetch.queue.postgres.admission import ADMISSION_WINDOW
from ppcfetch.queue.postgres.dead_jobs import PostgresDeadJobs
from ppcfetch.queue.postgres.granting import job_of
from ppcfetch.queue.postgres.jobs import PostgresJobs
from ppcfetch.queue.postgres.pauses import PostgresPauses
from ppcfetch.queue.postgres.sweep import PostgresSweepStore
from ppcfetch.watches.watches import Watches
from tests.support import builders
from tests.support.fakes.database import FakeDatabase
from tests.support.fakes.tables import LIMITS
from tests.support.servers.embedded import empty_tables

KEEPING = RetentionPolicy(
    checks=timedelta(days=60), jobs=timedelta(days=30), page_log=timedelta(days=7), batch=100
)
LEASE = LIMITS.lease
MOMENT = timedelta(seconds=10)
"""Little beside a lease, yet more than the real time between two steps of a test."""
ANNA = LeaseHolder("interactive.1", "anna")
BERT = LeaseHolder("interactive.2", "bert")

_TIMES = {
    "pauses": ("ends_at",),
    "ad_content": ("read_at", "transcribe_at"),
    "ad_details": ("read_at",),
    "alarms": ("since",),
    "audit": ("at",),
    "blocks": ("rest_until", "tried_at", "lifted_at"),
    "domains": ("checked_at", "attempted_at", "walked_at", "partly_read_at"),
    "failed_chores": ("since",),
    "fetches": ("asked_at", "started_at", "finished_at"),
    "lists": ("created_at",),
    "jobs": ("due_at", "taken_at", "beat_at", "progressed_at", "finished_at"),
    "page_log": ("written_at",),
    "recoveries": ("recovered_at",),
    "pictures": ("stored_at",),
    "preview_backlog": ("due_at",),
    "quota": ("began_at", "ends_at", "read_at", "asked_at", "searched_at", "refused_until"),
    "sessions": ("expires_at",),
    "spending": ("sent_at",),
    "turns": ("expires_at",),
    "watches": ("created_at",),
    "worker_runs": ("started_at", "died_at"),
    "workers": ("expires_at",),
}


@dataclass
class _Ports(ABC):
    """The ports under test, and how to see what they store."""

    jobs: Jobs
    checks: Checks
    due: SweepStore
    pages: Pages
    pauses: Pauses
    dead: DeadJobs

    @abstractmethod
    def job(self, job_id: int) -> Job | None: ...

    def person(self, user_id: int) -> int:
        """Create an account with this ID where there are accounts; return the ID."""
        return user_id

    def ask(
        self,
        domain: str = "shop.example",
        reason: CheckReason = CheckReason.PERSON,
        *,
        who: int | None = None,
        limit: int | None = None,
        pages_per_day: int | None = None,
    ) -> RequestedCheck:
        """Request a check, also of a fresh domain."""
        name = DomainName(domain)
        request = CheckRequest(
            name,
            reason,
            asked_by=who,
            force=True,
            limits=CheckLimits(at_once=limit, pages_per_day=pages_per_day),
        )
        return self.checks.request(request)

    def queued(self, domain: str = "shop.example") -> int:
        """Return the ID of a new interactive job."""
        [(job_id, _)] = self.ask(domain).jobs
        return job_id

    def take(
        self,
        job_id: int,
        holder: LeaseHolder = ANNA,
        *,
        pool: Pool = Pool.INTERACTIVE,
        request: str = "",
    ) -> Lease | LeaseRefusal:
        """Admit waiting jobs, then request a lease."""
        self.due.admit()
        taking = LeaseRequest(job_id, request or f"request {next(_REQUESTS)}")
        results = self.jobs.take_lease([taking], holder=holder, pool=pool, accepts_suspects=True)
        return results[job_id]

    def lease(
        self,
        job_id: int,
        holder: LeaseHolder = ANNA,
        *,
        pool: Pool = Pool.INTERACTIVE,
        request: str = "",
    ) -> Lease:
        """Return a lease that must be granted."""
        answer = self.take(job_id, holder, pool=pool, request=request)
        assert isinstance(answer, Lease), answer
        return answer

    def check_id(self, job_id: int) -> int:
        """Return the check that a job belongs to."""
        return CheckTask.from_json(self.row(job_id).task).check_id

    def row(self, job_id: int) -> Job:
        """Return a job's row, which must exist."""
        job = self.job(job_id)
        assert job is not None
        return job

    def write(self, lease: Lease, ads: Sequence[Ad] = (), *, last: bool = False) -> Progress:
        """Save the next page of a job."""
        cursor = None if last else f"cursor {lease.job.pages + 1}"
        return self._store(lease, ArchivePage(tuple(ads), cursor, None))

    def step(self, lease: Lease, page: ArchivePage) -> Lease:
        """Save a page; return the lease as it is afterwards."""
        return replace(lease, job=self._store(lease, page).job)

    def _store(self, lease: Lease, page: ArchivePage) -> Progress:
        before = Checkpoint.from_json(lease.job.checkpoint)
        return self.pages.write_page(lease, page, checkpoint_after(before, page))


_REQUESTS = count(1)


def an_ad(number: int) -> Ad:
    """Return an ad without dates; each number is another one."""
    undated: dict[str, Any] = {"first_shown": None, "last_shown": None, "days_shown": None}
    return builders.an_ad(number, advertiser_id="AR1", creative_id=f"CR{number}", **undated)


class FakeRig(_Ports):
    """The database in memory."""

    def __init__(self) -> None:
        self.database = FakeDatabase()
        super().__init__(*[self.database] * 6)

    def passes(self, length: timedelta) -> None:
        self.database.advance(length)

    def job(self, job_id: int) -> Job | None:
        row = self.database.jobs.get(job_id)
        return None if row is None else row.job

    def freshness(self, domain: str) -> Freshness:
        row = self.database.domains[domain]
        return Freshness(row.checked_at, row.attempted_at)

    def let_in(self, *, window: int) -> None:
        self.database.window = window


def stop_at_ceiling(engine, domain):
    """End a domain's active check as its ceiling would."""
    with engine.begin() as connection:
        active = text("SELECT job_id FROM fetches WHERE domain = :domain AND state = 'active'")
        stop_check(connection, connection.scalar(active, {"domain": str(domain)}), "many more ads")


class RealRig(_Ports):
    """PostgreSQL, where time passes by moving all stored times into the past."""

    def __init__(self, url: str, engine: Engine | None = None) -> None:
        self.url = url
        self.engine = engine or make_engine(url, application="contract", pool_size=8, lease=LEASE)
        super().__init__(
            jobs=PostgresJobs(self.engine, LIMITS, JOB_HOOKS, runnable_kinds={CHECK_JOB}),
            checks=PostgresChecks(self.engine),
            due=PostgresSweepStore(self.engine, LIMITS, Pruner(self.engine, KEEPING).prune),
            pages=PostgresPages(self.engine),
            pauses=PostgresPauses(self.engine),
            dead=PostgresDeadJobs(self.engine, JOB_HOOKS, ADMISSION_WINDOW),
        )
        self.audit = PostgresAudit(self.engine)
        self.imports = BulkChecks(self.engine, ADMISSION_WINDOW)
        self.requesters = PostgresRequesters(self.engine, self.engine)
        self.watches = Watches(self.engine, self.engine)
        self.lists = Lists(self.engine, self.engine)

    def passes(self, length: timedelta, *, but: Collection[str] = ()) -> None:
        for table in (one for one in _TIMES if one not in but):
            moved = ", ".join(f"{column} = {column} - :length" for column in _TIMES[table])
            self.run(f"UPDATE {table} SET {moved}", length=length)  # noqa: S608 -- our own names

    def job(self, job_id: int) -> Job | None:
        rows = self.run("SELECT * FROM jobs WHERE id = :id", id=job_id)
        return job_of(rows[0]) if rows else None

    def person(self, user_id: int) -> int:
        """Create an account with this ID; return the ID."""
        self.run(
            "INSERT INTO users (id, email, password_hash) VALUES (:id, :email, 'x')"
            " ON CONFLICT (id) DO NOTHING",
            id=user_id,
            email=f"{user_id}@mail.example",
        )
        return user_id

    def freshness(self, domain: str) -> Freshness:
        [row] = self.run("SELECT * FROM domains WHERE domain = :domain", domain=domain)
        return Freshness(row.checked_at, row.attempted_at)

    def let_in(self, *, window: int) -> None:
        self.checks = PostgresChecks(self.engine, window)
        prune = Pruner(self.engine, KEEPING).prune
        self.due = PostgresSweepStore(self.engine, LIMITS, prune, window)
        self.dead = PostgresDeadJobs(self.engine, JOB_HOOKS, window)

    def run(self, statement: str, **values: object) -> Sequence[Row[Any]]:
        """Run a statement; return its rows."""
        with self.engine.begin() as connection:
            result = connection.execute(text(statement), values)
            return result.all() if result.returns_rows else []

    def waiting(self) -> int:
        """Count the jobs that are not admitted."""
        [(count,)] = self.run("SELECT count(*) FROM jobs WHERE NOT admitted")
        return int(count)

    def close(self) -> None:
        """Close all connections."""
        self.engine.dispose()

    def empty(self) -> None:
        """Delete all rows but the epoch, and admit as many jobs as usual."""
        self.let_in(window=ADMISSION_WINDOW)
        with self.engine.begin() as connection:
            empty_tables(connection)


type Rig = FakeRig | RealRig
