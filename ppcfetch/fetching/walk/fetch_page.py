"""Ask the archive when the rate limiter allows it, and report the result to it."""

from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from typing import Protocol, TypeVar

from ppcfetch.archive.ad import ArchivePage, Query
from ppcfetch.archive.egress import Permit
from ppcfetch.archive.pace import NOT_ITS_TURN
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
from ppcfetch.infrastructure.counts import count, observe
from ppcfetch.pool import Pool
from ppcfetch.queue.job import Job
from ppcfetch.queue.worker_ports import Run

MIN_NAP_SECONDS = 0.001
MAX_NAP_SECONDS = 0.25

T = TypeVar("T")


class Gate(Protocol):
    """What decides whose request is next."""

    def acquire(
        self, job: Job, acquire: Callable[[Pool], Permit | timedelta]
    ) -> Permit | timedelta:
        """Return what `acquire` returns, if it is the job's turn. Raises: NoPermit."""
        ...


class Meter(Protocol):
    """What counts a provider's searches, and stops a job at its ceiling."""

    def require(self, job: Job) -> None:
        """Raise unless the job may send another request."""
        ...

    def charging(self, job: Job) -> AbstractContextManager[None]:
        """Charge the job with the requests that are sent meanwhile."""
        ...


@dataclass(frozen=True, slots=True)
class ArchiveAccess:
    """What a request to the archive needs."""

    archive: Archive
    rate_limiter: RateLimiter
    clock: Clock
    patience: timedelta
    """The longest wait in a thread, as for a backoff; beyond it the job rests."""
    gate: Gate | None = None
    """None if there is no rate to share out."""
    meter: Meter | None = None
    """None if requests are free."""

    def acquire(self, job: Job) -> Permit | timedelta:
        """Return a permit, or how long to wait. Raises: NoPermit."""
        if self.gate is None:
            return self.rate_limiter.acquire(job.pool)
        return self.gate.acquire(job, self.rate_limiter.acquire)


def fetch_page(
    run: Run, query: Query, cursor: str | None, *, access: ArchiveAccess
) -> Generator[None, None, ArchivePage]:
    """Return a page of a query, as `ask_archive` does."""
    return (yield from ask_archive(run, partial(access.archive.page, query, cursor), access=access))


def ask_archive(
    run: Run, request: Callable[..., T], *, access: ArchiveAccess
) -> Generator[None, None, T]:
    """Return the answer to a request; if one egress fails, another one is tried.

    The request is called with the egress as `via`. Store each answer before asking again: a job
    that has to wait for its turn starts again from its checkpoint.
    Yields None at moments when the run may be stopped without losing work.
    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.decide` says what each means.
    """
    began = access.clock.monotonic()
    while True:
        permit = yield from _wait_for_turn(run, access=access)
        try:
            with access.meter.charging(run.lease.job) if access.meter else nullcontext():
                answer = _counted(partial(request, via=permit.egress), access.clock)
        except Retryable as failure:
            rest = access.rate_limiter.failed(permit, failure)
            if rest is None:
                raise
            if rest or _waited(began, access) > access.patience:
                # The breaker is open: an outage must not use up the job's attempts.
                raise ArchiveThrottled(str(failure), retry_after=rest) from failure
            yield None
        except ArchiveUnreadable as failure:
            # The egress may have damaged the answer; if it comes again over another, it did not.
            if run.lease.job.attempts:
                _rest_if_common(permit, failure, access)
            else:
                access.rate_limiter.suspect(permit, failure)
            raise
        except ArchiveChanged as failure:
            _rest_if_common(permit, failure, access)
            raise
        except Permanent:
            # Whatever it said, the archive answered: that is all the rate limiter wants to know.
            access.rate_limiter.succeeded(permit)
            raise
        else:
            access.rate_limiter.succeeded(permit)
            return answer


def _rest_if_common(permit: Permit, failure: ArchiveChanged, access: ArchiveAccess) -> None:
    """Treat an answer that we do not understand as none.

    After several in a row the archive has changed for everybody: then jobs rest instead of dying.
    Raises: ArchiveThrottled.
    """
    rest = access.rate_limiter.failed(permit, ArchiveUnavailable(str(failure)))
    if rest is not None:
        raise ArchiveThrottled(str(failure), retry_after=rest) from failure


def _counted(request: Callable[[], T], clock: Clock) -> T:
    """Return the answer to a request, and count how it ended and how long it took."""
    began = clock.monotonic()
    try:
        answer = request()
    except PpcFetchError as error:
        count("archive_requests", _outcome(error))
        raise
    finally:
        observe("archive_request_seconds", clock.monotonic() - began)
    count("archive_requests", "answered")
    return answer


def _outcome(error: PpcFetchError) -> str:
    match error.__cause__ if isinstance(error.__cause__, ArchiveChanged) else error:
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


def _wait_for_turn(run: Run, *, access: ArchiveAccess) -> Generator[None, None, Permit]:
    if access.meter:
        access.meter.require(run.lease.job)
    clock = access.clock
    began = clock.monotonic()
    while not isinstance(permit := access.acquire(run.lease.job), Permit):
        run.check()
        if _waited(began, access) + permit > access.patience:
            message = f"{NOT_ITS_TURN} {permit.total_seconds():.0f} s"
            raise ArchiveThrottled(message, retry_after=permit, reason=WaitReason.RATE_LIMIT)
        clock.sleep(min(max(permit.total_seconds(), MIN_NAP_SECONDS), MAX_NAP_SECONDS))
        yield None
    run.check()
    return permit


def _waited(since: float, access: ArchiveAccess) -> timedelta:
    return timedelta(seconds=access.clock.monotonic() - since)
