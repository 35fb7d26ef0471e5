"""Run one leased job: from its lease to the outcome that its end means.

The one place that catches every exception: whatever a handler does, the row learns of it.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import timedelta

import structlog

from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.queue.lease import Budget
from ppcfetch.queue.outcome import Done, HandBack, Outcome, Spill, decide
from ppcfetch.queue.worker_ports import Handler
from workers.active_leases import ActiveLease
from workers.threads import Signal


@dataclass(frozen=True, slots=True)
class Consumer:
    """What running a job needs."""

    handlers: Mapping[str, Handler]
    clock: Clock
    stopping: Signal
    paused: Signal
    """Set while the pool must not work."""
    budget: Budget | None
    """How long a job may run before others have their turn, None without limit."""
    max_attempts: int
    has_waiting_suspects: Callable[[], bool] = lambda: False

    def run(self, held: ActiveLease) -> Outcome:
        """Run a leased job until it ends, must stop, or fails; return what its end means."""
        job = held.lease.job
        try:
            for _ in self.handlers[job.kind](held):
                if held.ended:
                    continue
                if self.stopping.is_set() or self.paused.is_set():
                    return HandBack()
                if self._must_give_way(held):
                    return Spill()
                if self.has_waiting_suspects() and held.has_had_its_turn:
                    return HandBack()
        except Exception as error:  # noqa: BLE001 - whatever a handler raises ends its run only
            if not isinstance(error, PpcFetchError):
                structlog.get_logger().exception("handler.failed", job=job.id)
            return decide(
                error,
                held.lease.job,
                max_attempts=self.max_attempts,
                jitter=self.clock.random(),
            )
        return Done()

    def _must_give_way(self, held: ActiveLease) -> bool:
        if self.budget is None or not held.pages:
            return False
        spent = timedelta(seconds=self.clock.monotonic() - held.began)
        # Under a rate limit each page may have a lease of its own, so the job's count decides.
        is_round = held.lease.job.pages % self.budget.pages == 0
        return is_round or self.budget.is_exhausted(pages=held.pages, spent=spent)
