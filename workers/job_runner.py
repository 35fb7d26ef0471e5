"""Run the handler of one leased job, and turn the result into an `Outcome`.

Every exception of a handler is caught here, so that it can be recorded in the job's row.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import timedelta

import structlog

from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.queue.lease import RunBudget
from ppcfetch.queue.outcome import Done, HandBack, Outcome, Spill, outcome_for_error
from ppcfetch.queue.worker_ports import Handler
from workers.active_leases import ActiveLease
from workers.threads import Signal


@dataclass(frozen=True, slots=True)
class JobRunner:
    """Runs jobs in a worker's threads, and interrupts them between steps when necessary."""

    handlers: Mapping[str, Handler]
    clock: Clock
    stopping: Signal
    paused: Signal
    budget: RunBudget | None
    """How long a job may run before it yields to other jobs; None for no limit."""
    max_attempts: int
    has_waiting_suspects: Callable[[], bool] = lambda: False
    """Whether jobs suspected of crashing workers are waiting. They run singly, and take turns."""

    def run(self, active: ActiveLease) -> Outcome:
        """Run a leased job until it finishes, fails or must be requeued; return the outcome."""
        job = active.lease.job
        try:
            # The handler yields wherever it may be stopped without losing work.
            for _ in self.handlers[job.kind](active):
                if active.is_done:  # Nothing is left to interrupt, so let the handler finish.
                    continue
                if self.stopping.is_set() or self.paused.is_set():
                    return HandBack()
                if self._is_over_budget(active):
                    return Spill()
                if self.has_waiting_suspects() and active.should_yield_to_suspects:
                    return HandBack()
        except Exception as error:  # noqa: BLE001 - whatever a handler raises ends its run only
            if not isinstance(error, PpcFetchError):
                structlog.get_logger().exception("handler.failed", job=job.id)
            return outcome_for_error(
                error,
                active.lease.job,
                max_attempts=self.max_attempts,
                jitter=self.clock.random(),
            )
        return Done()

    def _is_over_budget(self, run: ActiveLease) -> bool:
        if self.budget is None or not run.saved_steps:
            return False
        spent = timedelta(seconds=self.clock.monotonic() - run.started_at)
        # Under a rate limit each page may be a separate run, so count the job's pages too: with a
        # budget of 50 pages, the job yields after its 50th page, its 100th, and so on.
        at_page_limit = run.lease.job.pages % self.budget.pages == 0
        return at_page_limit or self.budget.is_exhausted(pages=run.saved_steps, spent=spent)
