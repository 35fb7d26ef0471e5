"""The worker thread that settles finished runs: it stores outcomes and acknowledges messages."""

from collections.abc import Sequence

import structlog

from ppcfetch.errors import DatabaseUnavailable, LeaseLost
from ppcfetch.infrastructure.counts import count_metric, observe
from ppcfetch.queue.outcome import Spill, WaitForPermit
from ppcfetch.queue.settle import EndedRun, settle
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.active_leases import ActiveLease, ActiveLeases
from workers.admitter import Admitter
from workers.threads import Mailbox, Signal

RETRY_SECONDS = 0.1

type _Batch = Sequence[tuple[ActiveLease, EndedRun]]


class Settler:
    """Settles runs in batches of whatever has finished, without waiting for a batch to fill."""

    def __init__(
        self,
        ports: WorkerPorts,
        *,
        leases: ActiveLeases,
        admitter: Admitter,
        ended: Mailbox,
        permit_wakeup: Signal | None = None,
    ) -> None:
        """`permit_wakeup` wakes the thread that serves the jobs waiting for the rate limit."""
        self._jobs = ports.jobs
        self._acks = ports.acks
        self._leases = leases
        self._admitter = admitter
        self._clock = ports.clock
        self._ended_runs = ended
        self._permit_wakeup = permit_wakeup

    def put(self, active: ActiveLease, ended: EndedRun) -> None:
        """Queue a finished run. Its lease stays active until the run is settled."""
        observe("job_run_seconds", self._clock.monotonic() - active.started_at)
        self._ended_runs.put((active, ended))

    def run(self) -> None:
        """Settle batches as they arrive, forever."""
        while True:
            self.settle(self._next_batch())

    def settle(self, batch: _Batch) -> None:
        """Settle a batch, drop its leases, and wake the threads that publish requeued jobs."""
        is_complete = self._settle_with_retries(batch)
        for active, _ in batch:
            self._leases.drop(active)
        if not is_complete:
            self._leases.needs_repair = True
        # These jobs were requeued without a delay, so they may already need a new message.
        yielded = [run for _, run in batch if isinstance(run.outcome, Spill | WaitForPermit)]
        self._admitter.wake(run.lease.job.id for run in yielded)
        if self._permit_wakeup and any(isinstance(run.outcome, WaitForPermit) for run in yielded):
            self._permit_wakeup.set()

    def _settle_with_retries(self, batch: _Batch) -> bool:
        """Retry while the database is down and a lease may be valid; return whether all settled."""
        remaining = batch
        while remaining:
            runs = [ended for _, ended in remaining]
            try:
                is_settled = settle(runs, jobs=self._jobs, acks=self._acks)
            except DatabaseUnavailable as error:
                remaining = self._drop_lost_leases(remaining, str(error))
                self._clock.sleep(RETRY_SECONDS)
            else:
                return is_settled and len(remaining) == len(batch)
        return False

    def _next_batch(self) -> _Batch:
        batch = [self._ended_runs.get()]
        # Yield to other threads once, so that runs that are just finishing can join the batch.
        self._clock.sleep(0)
        while not self._ended_runs.empty():
            batch.append(self._ended_runs.get())
        return batch

    def _drop_lost_leases(self, batch: _Batch, database_error: str) -> _Batch:
        remaining = []
        for active, ended in batch:
            try:
                active.check()
            except LeaseLost as error:
                count_metric("jobs", "lost", str(active.lease.job.pool))
                structlog.get_logger().warning(
                    "lease.lost", job=active.lease.job.id, reason=str(error), error=database_error
                )
                self._leases.drop(active)
            else:
                remaining.append((active, ended))
        return remaining
