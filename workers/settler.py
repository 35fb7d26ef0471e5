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

REPEAT_SECONDS = 0.1


class Settler:
    """Settles runs in batches of whatever has finished, without waiting for a batch to fill."""

    def __init__(
        self,
        ports: WorkerPorts,
        *,
        leases: ActiveLeases,
        admitter: Admitter,
        ended: Mailbox,
        caller: Signal | None = None,
    ) -> None:
        """`caller` wakes the thread that serves the jobs waiting for the rate limit."""
        self._jobs = ports.jobs
        self._acks = ports.acks
        self._leases = leases
        self._admitter = admitter
        self._clock = ports.clock
        self._ended_runs = ended
        self._permit_wakeup = caller

    def put(self, held: ActiveLease, ended: EndedRun) -> None:
        """Queue a finished run. Its lease stays active until the run is settled."""
        observe("job_run_seconds", self._clock.monotonic() - held.began)
        self._ended_runs.put((held, ended))

    def run(self) -> None:
        """Settle batches as they arrive, forever."""
        while True:
            self.settle(self._next_batch())

    def settle(self, batch: Sequence[tuple[ActiveLease, EndedRun]]) -> None:
        """Settle a batch, retrying while the database is down and the leases may be valid."""
        remaining, is_complete = list(batch), False
        while remaining:
            try:
                is_complete = settle(
                    [ended for _, ended in remaining], jobs=self._jobs, acks=self._acks
                )
            except DatabaseUnavailable as error:
                remaining = self._drop_lost_leases(remaining, str(error))
                self._clock.sleep(REPEAT_SECONDS)
            else:
                break
        for active, _ in batch:
            self._leases.drop(active)
        if not is_complete or len(remaining) < len(batch):
            self._leases.needs_repair = True
        # These jobs were requeued without a delay, so they may already need a new message.
        yielded = [run for _, run in batch if isinstance(run.outcome, Spill | WaitForPermit)]
        self._admitter.wake(run.lease.job.id for run in yielded)
        if self._permit_wakeup and any(isinstance(run.outcome, WaitForPermit) for _, run in batch):
            self._permit_wakeup.set()

    def _next_batch(self) -> list[tuple[ActiveLease, EndedRun]]:
        batch = [self._ended_runs.get()]
        # Yield to other threads once, so that runs that are just finishing can join the batch.
        self._clock.sleep(0)
        while not self._ended_runs.empty():
            batch.append(self._ended_runs.get())
        return batch

    def _drop_lost_leases(
        self, batch: Sequence[tuple[ActiveLease, EndedRun]], database_error: str
    ) -> list[tuple[ActiveLease, EndedRun]]:
        """Drop and log the runs whose lease is lost, and return the others."""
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
