"""The thread that settles the outcomes of runs, several at once."""

from collections.abc import Sequence

import structlog

from ppcfetch.errors import DatabaseUnavailable, LeaseLost
from ppcfetch.infrastructure.counts import count, observe
from ppcfetch.queue.outcome import Spill, WaitForPermit
from ppcfetch.queue.settle import Ended, settle
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.active_leases import ActiveLease, ActiveLeases
from workers.admitter import Admitter
from workers.threads import Mailbox, Signal

REPEAT_SECONDS = 0.1


class Settler:
    """Settles outcomes that fall together in one go, without ever waiting for each other."""

    def __init__(
        self,
        ports: WorkerPorts,
        *,
        leases: ActiveLeases,
        admitter: Admitter,
        ended: Mailbox,
        caller: Signal | None = None,
    ) -> None:
        """Keep the ports; `run` is the body of the thread."""
        self._jobs = ports.jobs
        self._acks = ports.acks
        self._leases = leases
        self._admitter = admitter
        self._clock = ports.clock
        self._ended = ended
        self._caller = caller

    def put(self, held: ActiveLease, ended: Ended) -> None:
        """Hand over a run that is over; its lease stays active until it is settled."""
        observe("job_run_seconds", self._clock.monotonic() - held.began)
        self._ended.put((held, ended))

    def run(self) -> None:
        """Settle whatever comes."""
        while True:
            self.settle(self._gather())

    def settle(self, batch: Sequence[tuple[ActiveLease, Ended]]) -> None:
        """Settle a batch; while the database is unavailable, as long as the leases may hold."""
        left, is_complete = list(batch), False
        while left:
            try:
                is_complete = settle([ended for _, ended in left], jobs=self._jobs, acks=self._acks)
            except DatabaseUnavailable as silent:
                left = self._still_ours(left, str(silent))
                self._clock.sleep(REPEAT_SECONDS)
            else:
                break
        for held, _ in batch:
            self._leases.drop(held)
        if not is_complete or len(left) < len(batch):
            self._leases.needs_repair = True
        gave_way = [one for _, one in batch if isinstance(one.outcome, Spill | WaitForPermit)]
        self._admitter.wake(one.lease.job.id for one in gave_way)
        if self._caller and any(isinstance(one.outcome, WaitForPermit) for _, one in batch):
            self._caller.set()

    def _gather(self) -> list[tuple[ActiveLease, Ended]]:
        batch = [self._ended.get()]
        # Runs that end at this very moment may put theirs first; nothing waits for them.
        self._clock.sleep(0)
        while not self._ended.empty():
            batch.append(self._ended.get())
        return batch

    def _still_ours(
        self, batch: Sequence[tuple[ActiveLease, Ended]], why: str
    ) -> list[tuple[ActiveLease, Ended]]:
        kept = []
        for held, ended in batch:
            try:
                held.check()
            except LeaseLost as lost:
                count("jobs", "lost", str(held.lease.job.pool))
                structlog.get_logger().warning(
                    "lease.lost", job=held.lease.job.id, reason=str(lost), error=why
                )
                self._leases.drop(held)
            else:
                kept.append((held, ended))
        return kept
