"""Play the queue for the rate limit forward, to count the pages read until a job is done.

Say Ada's check has 3 pages left, and 2 pages of Ben's go first. Then 5 *permits*, one for each
page, are granted until her check ends. Urgent jobs, which a user waits for, are short, so they are
simulated permit by permit. Background work can last days, so `round_robin` calculates its part.

Each permit takes a token from the rate limiter's bucket. Background work may take a token only if
a reserve for urgent jobs stays in the bucket, so it also waits while that reserve is refilled.
"""

from collections.abc import Mapping
from copy import deepcopy
from dataclasses import dataclass, replace

from ppcfetch.archive.pace import PaceLimits
from ppcfetch.checks.permits.front_jobs import permit_requests
from ppcfetch.checks.permits.permit_queue import PermitQueue
from ppcfetch.checks.permits.queued_work import Work
from ppcfetch.checks.permits.round_robin import count_background_permits
from ppcfetch.checks.permits.rule import BACKGROUND_EVERY, PermitRequest, Urgency

_MAX_COMPARISONS = 3000
"""Each step compares all jobs. A forecast must be quick, so a long queue is cut short."""


@dataclass(frozen=True, slots=True)
class PermitCount:
    """How the rate limiter's tokens are used until a job is done."""

    granted: int
    """The permits of all jobs, including the job's own."""
    refill: int = 0
    """The tokens that restore the reserve, and so cost time without becoming permits."""


class Simulation:
    """Grants permits on a copy of the queue, one every `interval` seconds."""

    def __init__(
        self, work: Mapping[int, Work], queue: PermitQueue, limits: PaceLimits, interval: float
    ) -> None:
        self.unfinished = dict(work)
        self._round_robin = deepcopy(queue.turns)
        self._queue, self._limits, self._interval = queue, limits, interval
        self._granted = 0

    def step(self) -> PermitRequest:
        """Grant one permit, and return the request that got it.

        The request's urgency is lowered if its user has had too many first pages in a minute.
        """
        now = self._queue.now + self._granted * self._interval
        waiting = [request for work in self.unfinished.values() for request in work.requests]
        request = self._round_robin.next(waiting, now)
        urgency = self._round_robin.urgency_of(request, now)
        self._round_robin.record_grant(request, now)
        self._granted += 1
        self._read_page(request.job)
        return replace(request, urgency=urgency)

    def run_until_done(self, job_id: int) -> PermitCount:
        """Simulate while urgent jobs wait, and calculate the permits that follow."""
        while job_id in self.unfinished and self._should_step():
            self.step()
        if job_id not in self.unfinished:  # The job has ended within the simulation.
            return PermitCount(self._granted)

        target, urgent_pages = self.unfinished[job_id], self._urgent_pages_left()
        if target.is_urgent:  # The simulation was cut short, so assume that the job ends last.
            # Background work gets every tenth permit, which is one for nine urgent pages.
            background_pages = urgent_pages // (BACKGROUND_EVERY - 1)
            return PermitCount(self._granted + urgent_pages + background_pages)

        # The job is background work, so assume that all urgent pages go before it.
        background_pages = count_background_permits(
            target, self.unfinished.values(), self._round_robin, self._limits.bulk_pages
        )
        return PermitCount(self._granted + urgent_pages + background_pages, self._count_refill())

    def _read_page(self, job_id: int) -> None:
        work = self.unfinished[job_id]
        if work.pages_left == 1:
            del self.unfinished[job_id]
            return
        work = replace(work, pages_left=work.pages_left - 1, pages_read=work.pages_read + 1)
        # An urgent job loses priority as it reads on. A new domain may overtake other jobs only
        # with its first page. So both need their requests worked out again.
        is_new_domain = work.first_request.first_check_pages is not None
        if work.is_urgent or is_new_domain:
            job = self._queue.jobs[job_id]
            work = replace(work, requests=permit_requests(job, self._limits, work.pages_read))
        self.unfinished[job_id] = work

    def _should_step(self) -> bool:
        comparisons = self._granted * len(self.unfinished)
        return self._urgent_pages_left() != 0 and comparisons < _MAX_COMPARISONS

    def _urgent_pages_left(self) -> int:
        return sum(
            min(work.pages_left, self._limits.interactive_pages - work.pages_read)
            for work in self.unfinished.values()
            if work.is_urgent
        )

    def _count_refill(self) -> int:
        """Return the bucket's whole reserve if urgent jobs have drawn on it or will; else 0."""
        queue = self._queue
        has_urgent = any(request.urgency is not Urgency.BACKGROUND for request in queue.requests)
        is_drained = queue.turns.used_reserve or has_urgent
        reserve = self._limits.reserve * len(self._limits.egresses)  # Each proxy has a bucket.
        if is_drained:
            return round(reserve)
        return 0
