"""Send a job's request to Google's ad archive under the rate limit, and report the outcome.

Each request needs a permit from the rate limiter, which names the egress (a proxy or the direct
connection) to use. The limiter is also a circuit breaker: after failures it imposes a cooldown.

The functions that wait are generators. They yield None wherever the worker may stop the job, and
return their result, so call them with `yield from`.
"""

from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from typing import Protocol

from ppcfetch.archive.ad import ArchivePage, Query
from ppcfetch.archive.egress import Permit
from ppcfetch.archive.pace import RATE_LIMITED_PREFIX
from ppcfetch.archive.ports import Archive, RateLimiter
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveChanged,
    ArchiveThrottled,
    ArchiveUnavailable,
    ArchiveUnreadable,
    Permanent,
    PpcFetchError,
    ProxyFailed,
    Retryable,
    WaitReason,
)
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.infrastructure.counts import count_metric, observe
from ppcfetch.pool import Pool
from ppcfetch.queue.job import Job
from ppcfetch.queue.worker_ports import JobRun

MIN_SLEEP_SECONDS = 0.001
MAX_SLEEP_SECONDS = 0.25


class GatePort(Protocol):
    """Decides which job gets the next permit."""

    def acquire(
        self, job: Job, acquire: Callable[[Pool], Permit | timedelta]
    ) -> Permit | timedelta:
        """Return what `acquire` returns, if it is the job's turn. Raises: NoPermit."""
        ...


class MeterPort(Protocol):
    """Counts the requests that a provider bills, and stops a job at its spending limit."""

    def require(self, job: Job) -> None:
        """Raise unless the job may send another request."""
        ...

    def charging(self, job: Job) -> AbstractContextManager[None]:
        """Charge the job with the requests that are sent inside the block."""
        ...


@dataclass(frozen=True, slots=True)
class ArchiveAccess:
    """The dependencies for sending a request to the archive."""

    archive: Archive
    rate_limiter: RateLimiter
    clock: Clock
    max_wait: timedelta
    """The longest time that a job waits in its thread. For longer waits, the job is postponed."""
    gate: GatePort | None = None
    """None if there is no rate limit."""
    meter: MeterPort | None = None
    """None if requests are free."""

    def acquire(self, job: Job) -> Permit | timedelta:
        """Return a permit, or how long to wait. Raises: NoPermit."""
        if self.gate is None:
            return self.rate_limiter.acquire(job.pool)
        return self.gate.acquire(job, self.rate_limiter.acquire)

    def charging(self, job: Job) -> AbstractContextManager[None]:
        """Charge the job with the requests that are sent inside the block, unless they are free."""
        if self.meter is None:
            return nullcontext()
        return self.meter.charging(job)


def fetch_page(
    run: JobRun, query: Query, cursor: str | None, *, access: ArchiveAccess
) -> Generator[None, None, ArchivePage]:
    """Request one page of ads through `ask_archive`."""
    return (yield from ask_archive(run, partial(access.archive.page, query, cursor), access=access))


def ask_archive[T](
    run: JobRun, request: Callable[..., T], *, access: ArchiveAccess
) -> Generator[None, None, T]:
    """Call `request(via=egress)` and return its response. If one egress fails, try another.

    Store each response before the next request: a job that has to queue for a permit restarts from
    its checkpoint.
    Yields None at moments when the run may be stopped without losing work.
    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.outcome_for_error` says what each means.
    """
    started_at = access.clock.monotonic()
    while True:
        permit = yield from _wait_for_permit(run, access=access)
        try:
            with access.charging(run.lease.job):
                response = _call_with_metrics(partial(request, via=permit.egress), access.clock)
        except Retryable as failure:
            cooldown = access.rate_limiter.failed(permit, failure)
            if cooldown is None:  # The limiter leaves the retry to the job queue.
                raise
            if cooldown or _elapsed(started_at, access) > access.max_wait:
                # The breaker is open: an outage must not use up the job's attempts.
                raise ArchiveThrottled(str(failure), retry_after=cooldown) from failure
            yield None  # The cooldown is zero, so try again right away.
        # The next three errors are permanent, and each is a subclass of the one below it.
        except ArchiveUnreadable as failure:
            if run.lease.job.attempts == 0:  # The egress may have damaged the response.
                access.rate_limiter.suspect(permit, failure)
            else:  # A retry has failed too, so the archive's format may have changed.
                _postpone_if_widespread(permit, failure, access)
            raise
        except ArchiveChanged as failure:
            _postpone_if_widespread(permit, failure, access)
            raise
        except Permanent:
            # The archive did respond, which is all that matters to the rate limiter.
            access.rate_limiter.succeeded(permit)
            raise
        else:
            access.rate_limiter.succeeded(permit)
            return response


def _postpone_if_widespread(permit: Permit, failure: ArchiveChanged, access: ArchiveAccess) -> None:
    """Report a response in an unexpected format to the circuit breaker, as if it were an outage.

    Several in a row mean that the format has changed for all jobs, which should wait, not fail.
    Raises: ArchiveThrottled in that case.
    """
    cooldown = access.rate_limiter.failed(permit, ArchiveUnavailable(str(failure)))
    if cooldown is not None:
        raise ArchiveThrottled(str(failure), retry_after=cooldown) from failure


def _call_with_metrics[T](request: Callable[[], T], clock: Clock) -> T:
    started_at = clock.monotonic()
    try:
        response = request()
    except PpcFetchError as error:
        count_metric("archive_requests", _outcome_label(error))
        raise
    finally:
        observe("archive_request_seconds", clock.monotonic() - started_at)
    count_metric("archive_requests", "answered")
    return response


def _outcome_label(error: PpcFetchError) -> str:
    if isinstance(error.__cause__, ArchiveChanged):
        error = error.__cause__
    match error:
        case ProxyFailed():
            return "proxy_failed"
        case ArchiveBlocked():
            return "blocked"
        case ArchiveThrottled():
            return "throttled"
        case ArchiveChanged():
            return "unreadable"
        case Permanent():
            return "rejected"
    return "unanswered"


def _wait_for_permit(run: JobRun, *, access: ArchiveAccess) -> Generator[None, None, Permit]:
    """Sleep until a permit is granted; raise ArchiveThrottled if that would exceed `max_wait`."""
    if access.meter:
        access.meter.require(run.lease.job)
    clock = access.clock
    started_at = clock.monotonic()
    while True:
        permit_or_delay = access.acquire(run.lease.job)
        if isinstance(permit_or_delay, Permit):
            run.check()  # The lease may have been lost during the wait.
            return permit_or_delay

        run.check()
        delay = permit_or_delay
        if _elapsed(started_at, access) + delay > access.max_wait:
            message = f"{RATE_LIMITED_PREFIX} {delay.total_seconds():.0f} s"
            raise ArchiveThrottled(message, retry_after=delay, reason=WaitReason.RATE_LIMIT)
        clock.sleep(min(max(delay.total_seconds(), MIN_SLEEP_SECONDS), MAX_SLEEP_SECONDS))
        yield None


def _elapsed(since: float, access: ArchiveAccess) -> timedelta:
    return timedelta(seconds=access.clock.monotonic() - since)
