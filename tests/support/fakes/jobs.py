"""Job rows in memory (port `Jobs`), and whose turn it is to have a message."""

from collections.abc import Collection, Mapping, Sequence
from datetime import timedelta

from ppcfetch.pool import Pool
from ppcfetch.queue.job import ACTIVE_JOB_STATES, JobState
from ppcfetch.queue.lease import Lease, LeaseHolder, LeaseRefusal, RefusalReason, SessionlessLease
from ppcfetch.queue.outcome import (
    Dead,
    Done,
    HandBack,
    Leave,
    Outcome,
    Postpone,
    RetryLater,
    Spill,
    Stopped,
    WaitForPermit,
)
from ppcfetch.queue.ports import LeaseRequest
from tests.support.fakes.tables import JobRow, Tables


class FakeJobs(Tables):
    """The ports `Jobs` and `Presence`."""

    def take_lease(
        self,
        lease_requests: Sequence[LeaseRequest],
        *,
        holder: LeaseHolder,
        pool: Pool,
        accepts_suspects: bool = False,
    ) -> Mapping[int, Lease | LeaseRefusal]:
        with self.call():
            asked = {taking.job_id: taking.lease_id for taking in lease_requests}
            return {
                job_id: self._take(
                    job_id, request, holder=holder, pool=pool, accepts_suspects=accepts_suspects
                )
                for job_id, request in sorted(asked.items())
            }

    def renew_leases(self, leases: Sequence[Lease]) -> frozenset[int]:
        with self.call():
            held = self._held(leases)
            for row in held.values():
                row.beat_at = self.moment()
                self._note_session(row)
            return frozenset(held)

    def refund_starts(self, leases: Sequence[Lease]) -> None:
        with self.call():
            for row in self._held(leases).values():
                _give_back(row)

    def settle(self, outcomes: Sequence[tuple[Lease, Outcome]]) -> frozenset[int]:
        with self.call():
            ours = {
                lease.job.id: self.jobs[lease.job.id]
                for lease, outcome in outcomes
                if self._is_ours(lease, outcome)
            }
            for lease, outcome in outcomes:
                if lease.job.id in ours and ours[lease.job.id].job.state is JobState.RUNNING:
                    self._write_outcome(ours[lease.job.id], outcome)
            self.close(ours)
            return frozenset(ours)

    def actively_held(self, job_ids: Collection[int]) -> frozenset[int]:
        with self.call(writes=False):
            rows = {job_id: self.jobs[job_id] for job_id in job_ids if job_id in self.jobs}
            return frozenset(job_id for job_id, row in rows.items() if self.is_held(row))

    def sessionless_leases(self, job_ids: Collection[int]) -> Sequence[SessionlessLease]:
        with self.call(writes=False):
            return [
                SessionlessLease(
                    job_id,
                    row.holder.consumer,
                    row.request,
                    row.beat_at,
                    not self.is_held(row),
                    row.holder.key,
                )
                for job_id, row in sorted(self.jobs.items())
                if job_id in job_ids and _may_expire_early(row) and row.holder and row.request
                if row.locked_on == self.server_run and row.holder.process in self.absent
                if not self._recent_recoveries(row)
            ]

    def expire(self, leases: Sequence[SessionlessLease]) -> None:
        with self.call():
            for absence in leases:
                row = self.jobs.get(absence.job_id)
                if row and (row.request, row.beat_at) == (absence.lease_id, absence.beat_at):
                    self._expire(row)

    def expire_dropped(self, holder: LeaseHolder, held: Sequence[Lease]) -> None:
        with self.call():
            kept = self._held(held)
            for job_id, row in self.jobs.items():
                if row.holder == holder and job_id not in kept and _may_expire_early(row):
                    self._expire(row)

    def _recent_recoveries(self, row: JobRow) -> int:
        return sum(self.moment() - at < timedelta(hours=1) for at in row.recoveries)

    def _crashes_often(self, row: JobRow) -> bool:
        is_repeated = self._recent_recoveries(row) > 1
        return is_repeated and self.moment() - max(row.recoveries) < 10 * self.limits.lease

    def is_suspect(self, row: JobRow) -> bool:
        """Return whether the job's next lease is given only on request."""
        is_lost_again = row.job.state is JobState.RUNNING and self._recent_recoveries(row) > 0
        return row.job.starts > 0 or is_lost_again or self._crashes_often(row)

    def _expire(self, row: JobRow) -> None:
        if self.is_held(row):
            row.beat_at = self.moment() - self.limits.lease

    def _note_session(self, row: JobRow) -> None:
        is_pooled = row.holder is None or row.holder.process in self.pooled
        row.locked_on = None if is_pooled else self.server_run

    def is_held(self, row: JobRow) -> bool:
        """Return whether the job is running and had a heartbeat within a lease."""
        silent = self.moment() - row.beat_at
        return row.job.state is JobState.RUNNING and silent < self.limits.lease

    def _held(self, leases: Sequence[Lease]) -> dict[int, JobRow]:
        return {
            lease.job.id: self.jobs[lease.job.id]
            for lease in leases
            if lease.job.id in self.jobs
            and self.jobs[lease.job.id].is_under(lease)
            and self.jobs[lease.job.id].job.state is JobState.RUNNING
        }

    def _take(
        self, job_id: int, request: str, *, holder: LeaseHolder, pool: Pool, accepts_suspects: bool
    ) -> Lease | LeaseRefusal:
        row = self.jobs.get(job_id)
        if row is None:
            return LeaseRefusal(job_id, RefusalReason.UNKNOWN)
        again = (row.request, row.holder) == (request, holder)
        if again and row.job.state is JobState.RUNNING:
            return Lease(
                row.job,
                row.job.fence,
                holder,
                request,
                row.recovered_from,
                self._crashes_often(row),
            )
        if again and row.job.state is JobState.DEAD:
            return LeaseRefusal(job_id, RefusalReason.EXHAUSTED, row.job.pool)
        why = self._refusal(row, pool)
        if why is None and row.job.kind not in self.runs:
            why = RefusalReason.UNKNOWN_KIND
            row.change(
                state=JobState.QUEUED, error=f"a worker did not know the kind {row.job.kind}"
            )
            row.admitted, row.due_at = False, self.moment() + timedelta(minutes=1)
        has_starts = row.job.starts < self.limits.max_starts
        if why is None and has_starts and self.is_suspect(row) and not accepts_suspects:
            why = RefusalReason.SUSPECT
        if why is not None:
            starts = row.job.starts if why is RefusalReason.SUSPECT else 0
            leased_at = row.taken_at.timestamp() if row.taken_at else 0.0
            return LeaseRefusal(job_id, why, row.job.pool, starts, leased_at)
        return self._lease(row, request, holder)

    def _refusal(self, row: JobRow, pool: Pool) -> RefusalReason | None:
        if row.job.state not in ACTIVE_JOB_STATES:
            return RefusalReason.SETTLED
        if row.job.state is JobState.QUEUED and not row.admitted:
            return RefusalReason.NOT_DUE
        if row.job.pool is not pool:
            return RefusalReason.OTHER_POOL
        if row.job.state is JobState.QUEUED:
            return RefusalReason.NOT_DUE if row.due_at > self.moment() else None
        return RefusalReason.HELD if self.is_held(row) else None

    def _lease(self, row: JobRow, request: str, holder: LeaseHolder) -> Lease | LeaseRefusal:
        last = row.holder if row.job.state is JobState.RUNNING else None
        row.recovered_from = last.consumer if last else None
        row.holder, row.request, row.beat_at = holder, request, self.moment()
        row.start_given_back = False
        self._note_session(row)
        starts, fence = row.job.starts, row.job.fence + 1
        if starts >= self.limits.max_starts:
            row.change(
                fence=fence,
                state=JobState.DEAD,
                error=f"started {starts} times without storing anything",
            )
            row.finished_at = self.moment()
            self.close([row.job.id])
            return LeaseRefusal(row.job.id, RefusalReason.EXHAUSTED, row.job.pool)
        row.change(fence=fence, state=JobState.RUNNING, starts=starts + 1)
        row.taken_at = self.moment()
        if last:
            row.recoveries += (self.moment(),)
        return Lease(row.job, fence, holder, request, row.recovered_from, self._crashes_often(row))

    def _is_ours(self, lease: Lease, outcome: Outcome) -> bool:
        row = self.jobs.get(lease.job.id)
        if row is None or not row.is_under(lease):
            return False
        return row.job.state in {JobState.RUNNING, _state_after(outcome)}

    def _write_outcome(self, row: JobRow, outcome: Outcome) -> None:
        state, delay = _state_after(outcome), timedelta(0)
        if isinstance(outcome, RetryLater | Postpone):
            delay = outcome.delay
        if isinstance(outcome, RetryLater | Postpone | Stopped | Dead):
            row.change(error=outcome.error, wait_reason=getattr(outcome, "reason", None))
        row.at_ceiling = isinstance(outcome, Stopped) and outcome.needs_consent
        if isinstance(outcome, RetryLater):
            row.change(attempts=row.job.attempts + 1)
        if isinstance(outcome, Spill):
            row.change(pool=Pool.BULK)
        row.change(state=state)
        if isinstance(outcome, RetryLater | Postpone | Spill | WaitForPermit):
            self.line_up(row)
        if state is JobState.QUEUED:
            row.due_at = self.moment() + delay
            _give_back(row)
        else:
            row.finished_at = self.moment()

    # Whose turn it is, as `queue/postgres/admission.py`

    def line_up(self, row: JobRow) -> None:
        """Put a job at the end of its requester's line, which is not behind other lines."""
        pool = [r for r in self.jobs.values() if r is not row and r.job.pool is row.job.pool]
        active = [r for r in pool if r.job.state in ACTIVE_JOB_STATES]
        own = [r.turn + 1 for r in active if r.requester == row.requester]
        served = [r.turn for r in active if r.admitted]
        waiting = [r.turn for r in active if not r.admitted]
        floor = max(served) if served else min(waiting, default=0)
        row.turn, row.admitted = max([*own, floor]), False

    def let_in(self) -> list[tuple[int, Pool]]:
        """Admit as many waiting jobs as there is room for."""
        admitted: list[tuple[int, Pool]] = []
        for pool in Pool:
            due = [r for r in self.jobs.values() if r.job.pool is pool and self._is_due(r)]
            ready = sum(row.admitted and self._recent_recoveries(row) < 2 for row in due)
            free = max(self.window - ready, 0)
            waiting = sorted((r.turn, r.job.id) for r in due if not r.admitted)
            for _, job_id in waiting[:free]:
                self.jobs[job_id].admitted = True
                admitted.append((job_id, pool))
        return sorted(admitted)

    def ready(self, job_ids: Collection[int]) -> list[tuple[int, Pool]]:
        """Return those of some jobs that are admitted, due and not running."""
        rows = [self.jobs[job_id] for job_id in job_ids if job_id in self.jobs]
        return [(r.job.id, r.job.pool) for r in rows if r.admitted and self._is_due(r)]

    def _is_due(self, row: JobRow) -> bool:
        return row.job.state is JobState.QUEUED and row.due_at <= self.moment()


def _may_expire_early(row: JobRow) -> bool:
    is_first_loss = row.job.starts == 0 or (row.job.starts == 1 and not row.recovered_from)
    return row.job.state is JobState.RUNNING and is_first_loss


def _give_back(row: JobRow) -> None:
    if not row.start_given_back:
        row.change(starts=max(row.job.starts - 1, 0))
        row.start_given_back = True


def _state_after(outcome: Outcome) -> JobState:
    match outcome:
        case Done():
            return JobState.DONE
        case Stopped():
            return JobState.CANCELLED
        case Dead():
            return JobState.DEAD
        case RetryLater() | Postpone() | HandBack() | Spill() | WaitForPermit():
            return JobState.QUEUED
        case Leave(why):
            raise ValueError(f"a lease that is left has no outcome to write: {why}")
