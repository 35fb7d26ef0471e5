"""The servers of a run: those in memory, observed, and an archive whose truth is known."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from itertools import count
from typing import TYPE_CHECKING

from ppcfetch.archive.ad import Ad, ArchivePage, Query
from ppcfetch.archive.egress import DIRECT, Permit
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.run_job import Progress
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import (
    ArchiveRejected,
    ArchiveUnavailable,
    ArchiveUnreadable,
    LeaseLost,
    PpcFetchError,
    Retryable,
)
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Lease, LeaseHolder, LeaseLimits, LeaseRefusal, SessionlessLease
from ppcfetch.queue.outcome import Outcome
from ppcfetch.queue.ports import LeaseRequest
from ppcfetch.queue.worker_ports import JobRun
from tests.simulation.ledger import Ledger
from tests.simulation.scheduler import Signal
from tests.simulation.wires import Server
from tests.support.builders import a_page, an_ad
from tests.support.fakes.database import FakeDatabase
from tests.support.fakes.redis import FakeRedis, State
from tests.support.fakes.stream import FakeStream, Id
from tests.support.fakes.tables import JobRow

if TYPE_CHECKING:
    from tests.simulation.process import Process
    from tests.simulation.world import World

PAGE_SIZE = 2
MAX_CRASHES = 7
"""After progress, in one run: more than a job has starts."""


class WatchedDatabase(FakeDatabase):
    """The database in memory; what it did is noted, even if its answer gets lost."""

    def __init__(self, ledger: Ledger, *, limits: LeaseLimits, now: Callable[[], float]) -> None:
        super().__init__(limits=limits, now=now)
        self.ledger = ledger
        self.processes: Sequence[Process] = ()
        self.rewound = 0
        self.dead: set[str] = set()
        """The absent processes that have really ended."""
        self.returning: set[str] = set()
        """Those that have not connected since a restart."""

    def rewind(self, backup: Mapping[str, object]) -> None:
        super().rewind(backup)
        self.rewound += 1

    def take_lease(
        self,
        lease_requests: Sequence[LeaseRequest],
        *,
        holder: LeaseHolder,
        pool: Pool,
        accepts_suspects: bool = False,
    ) -> Mapping[int, Lease | LeaseRefusal]:
        before = {job_id: row.request for job_id, row in self.jobs.items()}
        answers = super().take_lease(
            lease_requests, holder=holder, pool=pool, accepts_suspects=accepts_suspects
        )
        for answer in answers.values():
            if isinstance(answer, Lease) and answer.lease_id != before[answer.job.id]:
                self.ledger.started(answer, pool)
                if answer.recovered_from:
                    self._judge_takeover(answer.job.id, before[answer.job.id])
        return answers

    def _judge_takeover(self, job_id: int, request: str | None) -> None:
        """L5: a living worker keeps its job, unless a promoted standby has lost its heartbeats."""
        for process in self.processes:
            if process.must_keep(job_id, request) and not self.rewound:
                self.ledger.violation(f"L5: job {job_id} was taken from the living {process.name}")

    def expire(self, leases: Sequence[SessionlessLease]) -> None:
        held = self._held_rows()
        super().expire(leases)
        for row in held:
            if not self.is_held(row) and row.holder:
                is_true = row.holder.process in self.dead
                self.ledger.expired["dead holder" if is_true else "living holder"] += 1
                self.ledger.expired_early(row.job)

    def expire_dropped(self, holder: LeaseHolder, held: Sequence[Lease]) -> None:
        before = self._held_rows()
        super().expire_dropped(holder, held)
        for row in before:
            if not self.is_held(row):
                self.ledger.expired["dropped"] += 1
                self.ledger.expired_early(row.job)

    def _note_session(self, row: JobRow) -> None:
        super()._note_session(row)
        if row.holder and row.holder.process in self.returning:
            self.returning.remove(row.holder.process)
            self.absent.discard(row.holder.process)

    def _held_rows(self) -> list[JobRow]:
        return [row for row in self.jobs.values() if self.is_held(row)]

    def settle(self, outcomes: Sequence[tuple[Lease, Outcome]]) -> frozenset[int]:
        told = {lease.job.id: outcome for lease, outcome in outcomes}
        ours = super().settle(outcomes)
        for job_id in ours:
            self.ledger.reported(job_id, told[job_id])
        return ours

    def write_page(self, lease: Lease, page: ArchivePage, checkpoint: Checkpoint) -> Progress:
        before, was = len(self.page_log), self.check_of(lease.job).state
        try:
            progress = super().write_page(lease, page, checkpoint)
        except LeaseLost:
            self.ledger.refused_writes += 1
            raise
        if len(self.page_log) > before:
            self.ledger.stored(lease, progress.job.pages, page)
            check = self.check_of(lease.job)
            if was is CheckState.ACTIVE and check.state is CheckState.DONE and check.in_order:
                self._completed(lease, checkpoint)
        return progress

    def _completed(self, lease: Lease, checkpoint: Checkpoint) -> None:
        domain = lease.job.subject
        held = {key[2]: row.ad.last_shown for key, row in self.ads.items() if key[0] == domain}
        self.ledger.completed(lease, held, is_one_look=checkpoint.lap_pages == 1)


class WatchedRedis(FakeRedis):
    """The Redis in memory; a blocked read ends when something is published.

    `losses` is called with the name and arguments of each loss that is about to happen.
    """

    def __init__(
        self,
        now: Callable[[], float],
        *,
        published: Signal,
        forgets_after: timedelta,
        losses: Callable[..., None],
    ) -> None:
        super().__init__(now, forgets_after=forgets_after, on_block=self._block)
        self._published = published
        self._losses = losses

    def add(self, stream: FakeStream, payload: bytes) -> Id:
        added = super().add(stream, payload)
        self._published.stir()
        return added

    def add_rubbish(self, pool: Pool, payload: bytes) -> None:
        if not (self.down or self.full):
            self._losses("add_rubbish", pool, payload)
            self.add(self.state.streams[pool], payload)

    def flushall(self) -> None:
        self._losses("flushall")
        super().flushall()

    def rewind(self, backup: State) -> None:
        self._losses("rewind")
        super().rewind(backup)

    def delete_stream(self, pool: Pool) -> None:
        self._losses("delete_stream", pool)
        super().delete_stream(pool)

    def destroy_group(self, pool: Pool) -> None:
        self._losses("destroy_group", pool)
        super().destroy_group(pool)

    def delete_consumer(self, pool: Pool, name: str) -> None:
        self._losses("delete_consumer", pool, name)
        super().delete_consumer(pool, name)

    def delete_entry(self, pool: Pool, message_id: str) -> None:
        self._losses("delete_entry", pool, message_id)
        super().delete_entry(pool, message_id)

    def _block(self, length: timedelta) -> None:
        self._published.wait(length.total_seconds())


class SimArchive:
    """An archive that shows each domain's ads longer, the later it is asked.

    A request for the poison domain kills its process. A page of the slow one may take longer than a
    lease. The crashing one kills each process that has saved one of its pages.
    """

    is_still = True
    """Whether it always has the same ads."""
    latency = (0.1, 0.6)
    """The shortest time in seconds, and what may be added."""
    ways: tuple[str, ...] = (DIRECT,)
    """The egresses that lead to it."""

    def __init__(
        self,
        world: World,
        pages: Mapping[str, int],
        *,
        poison: str | None = None,
        slow: str | None = None,
        crashing: str | None = None,
    ) -> None:
        self.world = world
        self.pages = pages
        self.poison = poison
        self.slow = slow
        self.crashing = crashing
        self.answers: list[Exception] = []
        self.lost: set[str] = set()
        """Domains for which it fails, while it answers for others."""
        self.endless: set[str] = set()
        """Domains whose last page has a cursor as well: it leads to the first one."""
        self.numbers = count(1)

    def ads_of(self, domain: str, page: int) -> list[Ad]:
        """The ads of a page as they are shown now."""
        age = int(self.world.scheduler.now / self.world.limits.lease.total_seconds() / 4)
        first = list(self.pages).index(domain) * 1000 + page * PAGE_SIZE
        return [_aged(an_ad(first + n + 1), age) for n in range(PAGE_SIZE)]

    def creatives(self, domain: str) -> set[str]:
        """Every ad of a domain."""
        return {a.creative_id for n in range(self.pages[domain]) for a in self.ads_of(domain, n)}

    def truth(self, domain: str) -> Mapping[str, datetime | None] | None:
        """What a check that ends now must hold; None when the judge compares that at the end."""
        return None

    def kills(self, query: Query, cursor: str | None) -> bool:
        """Return whether this request kills the process."""
        return query.domain.name == self.poison

    def refuse(self, way: str) -> None:
        """Raise ProxyFailed if this egress is broken; here none is."""

    def answer(self, query: Query, cursor: str | None) -> ArchivePage:
        """Return a page of what is there now."""
        domain = query.domain.name
        number = int(cursor or 0)
        is_last = number + 1 >= self.pages[domain]
        ads = self.ads_of(domain, number)
        return a_page(*ads, next_cursor=None if is_last else str(number + 1))


class Visit:
    """What one run sees of the archive and the rate limit (ports Archive and RateLimiter)."""

    def __init__(self, world: World, process: Process, run: JobRun) -> None:
        self._world = world
        self._process = process
        self._run = run
        self._granted: str | None = None
        self._far = process.wire_to(Server.ARCHIVE).port(self)

    def page(self, query: Query, cursor: str | None, *, via: str) -> ArchivePage:
        job, ledger = self._run.lease.job, self._world.ledger
        ledger.asked(job, granted=self._granted == via)
        self._granted = None
        try:
            page: ArchivePage = self._far.answer(query, cursor, via)
        except PpcFetchError as error:
            ledger.answered_badly(job.id, error)
            if cursor is not None and isinstance(error, ArchiveRejected):
                ledger.rejected_cursors[job.id] += 1
            raise
        if cursor is not None and not page.ads:
            ledger.errors[job.id].append(ArchiveUnavailable)  # it may be doubted
        return page

    def answer(self, query: Query, cursor: str | None, via: str) -> ArchivePage:
        """What happens at the far end of the link."""
        archive = self._world.archive
        if archive.kills(query, cursor):
            self._world.ledger.fault("poison", until=self._world.scheduler.now)
            self._process.die("killed by a poison job")
            self._world.scheduler.stop_for_ever()
        if query.domain.name == archive.crashing:
            self._crash_after_progress()
        if query.domain.name == archive.slow:
            leases = self._world.dice.uniform(0.3, 1.6)
            self._world.scheduler.sleep(leases * self._world.limits.lease.total_seconds())
        archive.refuse(via)
        if query.domain.name in archive.lost:
            # Others are answered meanwhile, so the rate limit does not rest.
            self._world.rate_limiter.succeeded(Permit(via))
            raise ArchiveUnavailable("503")
        if archive.answers:
            raise archive.answers.pop(0)
        page = archive.answer(query, (cursor or "").rpartition("|")[2] or None)
        self._world.ledger.looked(self._run.lease, archive.truth(query.domain.name))
        if query.domain.name in archive.endless:
            self._world.ledger.repeated(self._run.lease.job.id)
            page = replace(page, next_cursor=f"{next(archive.numbers)}|{page.next_cursor or ''}")
        return page

    def _crash_after_progress(self) -> None:
        job, ledger = self._run.lease.job, self._world.ledger
        has_progress = job.pages > self._process.first_pages.setdefault(job.id, job.pages)
        if has_progress and ledger.crashes.total() < MAX_CRASHES:
            ledger.crashed(self._run.lease, [held.lease for held in self._process.leases.all()])
            self._process.die(f"killed by job {job.id} after page {job.pages}")
            self._world.scheduler.stop_for_ever()

    def acquire(self, pool: Pool) -> Permit | timedelta:
        leave = self._world.rate_limiter.acquire(pool)
        self._granted = leave.egress if isinstance(leave, Permit) else None
        return leave

    def succeeded(self, permit: Permit) -> None:
        self._world.rate_limiter.succeeded(permit)

    def failed(self, permit: Permit, error: Retryable) -> timedelta | None:
        return self._world.rate_limiter.failed(permit, error)

    def suspect(self, permit: Permit, error: ArchiveUnreadable) -> None:
        self._world.rate_limiter.suspect(permit, error)


def a_domain(number: int) -> DomainName:
    """Return an invented domain."""
    return DomainName(f"shop-{number}.example")


def cut_body() -> ArchiveUnavailable:
    """Return the most ordinary error of an archive."""
    return ArchiveUnavailable("the body was cut")


def _aged(ad: Ad, age: int) -> Ad:
    wider = timedelta(hours=age)
    first, last = ad.first_shown, ad.last_shown
    return replace(ad, first_shown=first and first - wider, last_shown=last and last + wider)
