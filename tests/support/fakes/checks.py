"""Check rows in memory, and what a sweeper asks (ports `Checks` and `SweepStore`)."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from datetime import timedelta

from ppcfetch.checks.lifecycle.check import (
    CHECK_JOB,
    Check,
    CheckKind,
    CheckReason,
    CheckState,
    CheckTask,
    Freshness,
    choose_check_kind,
)
from ppcfetch.checks.lifecycle.postgres.checks import POOLS
from ppcfetch.checks.lifecycle.request import AlreadyFresh, CheckRequest, RequestedCheck
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.infrastructure.audit import OperatorAction
from ppcfetch.pool import Pool
from ppcfetch.queue.job import ACTIVE_JOB_STATES, Job, JobState, NewJob
from ppcfetch.queue.lease import LeaseHolder
from ppcfetch.queue.ports import RetryResult
from tests.support.fakes.jobs import FakeJobs
from tests.support.fakes.tables import DomainRow, JobRow

RANKS = {Pool.INTERACTIVE: 0, Pool.BULK: 1}


class FakeFetches(FakeJobs):
    """The ports `Checks` and `DeadJobs`."""

    def request(self, request: CheckRequest) -> RequestedCheck:
        with self.call():
            active = self._active(request.domain)
            if active is not None:
                row = self.job_of(active)
                if POOLS[request.reason] is Pool.INTERACTIVE and row is not None:
                    self._promote(row, request)
                if request.asked_by is None and row is not None:
                    self._add_command(
                        row, active, has_promoted=POOLS[request.reason] is Pool.INTERACTIVE
                    )
            else:
                self._refuse_if_needless(request)
            check = active or self._make(request)
            jobs = {*self.let_in(), *self.ready([check.job_id or 0])}
            return RequestedCheck(self.get(check.id), tuple(sorted(jobs)), active is not None)

    def get(self, fetch_id: int) -> Check:
        with self.call(writes=False):
            check = self.checks.get(fetch_id)
            if check is None:
                raise NotFound(f"there is no check {fetch_id}")
            row = self.job_of(check)
            started = check.started_at or (row.taken_at if row else None)
            return replace(check, started_at=started)

    def cancel(self, fetch_id: int) -> bool:
        with self.call():
            check = self.checks.get(fetch_id)
            if check is None or check.state is not CheckState.ACTIVE:
                return False
            row = self.job_of(check)
            if row is not None and row.job.state in ACTIVE_JOB_STATES:
                row.change(state=JobState.CANCELLED, fence=row.job.fence + 1)
                row.request, row.finished_at = None, self.moment()
            return bool(self.close([check.job_id or 0]))

    def retry(
        self, job_id: int, _action: OperatorAction | None = None, *, from_start: bool = False
    ) -> RetryResult:
        with self.call():
            row = self.jobs.get(job_id)
            if row is None or row.job.state is not JobState.DEAD:
                raise NotFound(f"there is no dead job {job_id}")
            check = self.check_of(row.job)
            newer = [f.id for f in self.checks.values() if _supersedes(f, check)]
            if newer:
                raise NotAllowedNow(f"superseded by check {max(newer)}")
            checkpoint = {} if from_start else row.job.checkpoint
            row.change(state=JobState.QUEUED, starts=0, attempts=0, checkpoint=checkpoint)
            row.due_at, row.finished_at, row.discarded = self.moment(), None, False
            self.line_up(row)
            if check.state is not CheckState.ACTIVE:
                self.checks[check.id] = replace(
                    check, state=CheckState.ACTIVE, finished_at=None, error=None, unseen=None
                )
            return RetryResult(row.job.pool, tuple(self.let_in()))

    def discard(self, job_id: int, _action: OperatorAction) -> bool:
        with self.call():
            row = self.jobs.get(job_id)
            if row is None or row.job.state is not JobState.DEAD:
                raise NotFound(f"there is no dead job {job_id}")
            was_discarded, row.discarded = row.discarded, True
            return not was_discarded

    def _active(self, domain: DomainName) -> Check | None:
        active = (f for f in self.checks.values() if f.state is CheckState.ACTIVE)
        return next((check for check in active if check.domain == domain), None)

    def _promote(self, row: JobRow, request: CheckRequest) -> None:
        if row.job.state is not JobState.QUEUED:
            return
        row.due_at = min(row.due_at, self.moment())
        if row.job.pool is Pool.BULK:
            row.change(pool=Pool.INTERACTIVE)
            row.requester = request.requester
            self.line_up(row)

    def _add_command(self, row: JobRow, check: Check, *, has_promoted: bool) -> None:
        """Record that a command wants the check, after the list, watch or import that queued it."""
        if check.reason is CheckReason.COMMAND or "wanted_by" in row.job.task:
            return
        parties = ["command"]
        if check.reason is not CheckReason.PERSON:
            kind = "lists" if check.reason is CheckReason.IMPORT else "schedule"
            parties.insert(0, f"{kind}:{check.asked_by}" if check.asked_by else "import")
        if has_promoted and parties[0] == "import":
            parties.insert(1, "unknown")  # The promotion looks like that of an older release.
        row.change(task={**row.job.task, "wanted_by": parties})

    def _refuse_if_needless(self, request: CheckRequest) -> None:
        domain = self.domains.get(request.domain.name)
        if domain is not None and not request.force:
            freshness = Freshness(domain.checked_at, domain.attempted_at)
            if not freshness.is_stale(self.moment(), request.limits.max_age):
                raise AlreadyFresh(f"{request.domain} is fresh")
        if request.limits.at_once is None or request.asked_by is None:
            return
        active = (f for f in self.checks.values() if f.state is CheckState.ACTIVE)
        if sum(check.asked_by == request.asked_by for check in active) >= request.limits.at_once:
            raise NotAllowedNow(f"the limit is {request.limits.at_once} active fetches")

    def _make(self, request: CheckRequest) -> Check:
        self.domains.setdefault(request.domain.name, DomainRow())
        check = _new_fetch(self.next("fetches"), self.next("jobs"), request, self)
        self.checks[check.id] = check
        is_first = self.domains[request.domain.name].checked_at is None
        self.put(
            NewJob(
                id=check.job_id,
                kind=CHECK_JOB,
                pool=POOLS[request.reason],
                subject=request.domain.name,
                requester=request.requester,
                task=CheckTask(check.id, request.domain, is_first).to_json(),
                checkpoint=Checkpoint(until=check.until).to_json(),
            )
        )
        return check

    def put(self, new: NewJob) -> None:
        """Queue a job at the end of its requester's line."""
        job = Job(
            id=new.id or self.next("jobs"),
            kind=new.kind,
            pool=new.pool,
            subject=new.subject,
            state=JobState.QUEUED,
            fence=0,
            starts=0,
            attempts=0,
            pages=0,
            task=new.task,
            checkpoint=new.checkpoint,
        )
        self.jobs[job.id] = JobRow(job, due_at=self.moment(), requester=new.requester)
        self.line_up(self.jobs[job.id])


def _new_fetch(fetch_id: int, job_id: int, request: CheckRequest, tables: FakeJobs) -> Check:
    domain, depth, now = tables.domains[request.domain.name], request.limits.depth, tables.moment()
    mark = domain.mark
    kind = choose_check_kind(
        mark, domain.walked_at, now=now, full_every=depth.full_every, full=depth.full
    )
    return Check(
        id=fetch_id,
        job_id=job_id,
        domain=request.domain,
        state=CheckState.ACTIVE,
        reason=request.reason,
        asked_by=request.asked_by,
        asked_at=tables.moment(),
        started_at=None,
        finished_at=None,
        total=None,
        pages=0,
        found=0,
        new=0,
        changed=0,
        unseen=None,
        warnings=0,
        error=None,
        kind=kind,
        until=None if kind is CheckKind.FULL or mark is None else mark - depth.overlap,
    )


class FakeDue(FakeFetches):
    """The port `SweepStore`."""

    def acquire_lock(self, holder: LeaseHolder, length: timedelta) -> bool:
        with self.call():
            if self.turn is not None:
                other, expires = self.turn
                if other != holder and expires > self.moment():
                    return False
            self.turn = (holder, self.moment() + length)
            return True

    def admit(self, requeued_ids: Collection[int] = ()) -> Sequence[tuple[int, Pool]]:
        with self.call():
            return sorted({*self.let_in(), *self.ready(requeued_ids)})

    def list_due_jobs(
        self, after: tuple[int, int] | None, count: int
    ) -> Sequence[tuple[int, Pool]]:
        with self.call(writes=False):
            due = sorted(
                (RANKS[row.job.pool], row.job.id)
                for row in self.jobs.values()
                if self._should_have_message(row)
            )
            pools = tuple(RANKS)
            behind = [key for key in due if after is None or key > after]
            return [(job_id, pools[rank]) for rank, job_id in behind[:count]]

    def prune(self, _length: timedelta = timedelta(0)) -> int:
        """Delete nothing: no simulated run lasts for days."""
        return 0

    def replace_errors(self, errors: Mapping[str, str]) -> None:
        with self.call():
            self.errors = dict(errors)

    def epoch(self) -> str:
        with self.call(writes=False):
            return "the epoch of a database in memory"

    def _should_have_message(self, row: JobRow) -> bool:
        if not row.admitted:
            return False
        if row.job.state is JobState.QUEUED:
            return row.due_at <= self.moment()
        return row.job.state is JobState.RUNNING and not self.is_held(row)


def _supersedes(other: Check, check: Check) -> bool:
    """Return whether another check of the domain is active, or has read it since."""
    if other.domain != check.domain or other.id == check.id:
        return False
    return other.state is CheckState.ACTIVE or (other.id > check.id and other.pages > 0)
