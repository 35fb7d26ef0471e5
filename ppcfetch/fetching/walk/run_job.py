"""Run a walk: page by page, each stored before the archive is asked for the next one.

Prefetching would hide the write time, but a crash would repeat two requests.
"""

from collections.abc import Generator, Iterator
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial
from typing import Protocol

from ppcfetch.archive.ad import ArchivePage, Query
from ppcfetch.archive.ports import Archive, RateLimiter
from ppcfetch.errors import (
    ArchiveChanged,
    ArchiveRejected,
    ArchiveThrottled,
    ArchiveUnavailable,
    InvalidDomain,
    NeedsConsent,
    NoPermit,
    NotYet,
    Permanent,
    Retryable,
    WaitReason,
)
from ppcfetch.fetching.refresh.fetch import WalkTask
from ppcfetch.fetching.walk.billing import Provider
from ppcfetch.fetching.walk.checkpoint import (
    NOTHING_LEFT,
    Checkpoint,
    checkpoint_after,
    is_suspicious_end,
    keeps_order,
)
from ppcfetch.fetching.walk.fetch_page import ArchiveAccess, Gate, Meter, ask_archive, fetch_page
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.queue.job import Job, JobState
from ppcfetch.queue.lease import Lease
from ppcfetch.queue.worker_ports import Run, until_answered

MAX_BARREN_PAGES = 2
"""Pages in a row that may bring no new ad, beyond those that show again what was found before."""


@dataclass(frozen=True, slots=True)
class Progress:
    """What one stored page changed."""

    job: Job
    """As after the page."""
    new: int
    """Ads of this page that were not stored before."""
    changed: int
    found: int
    """Ads that the fetch has found so far, each counted once."""
    barren: int
    """Pages since the last one that brought an ad which the fetch had not found before."""

    @property
    def ended(self) -> bool:
        """Whether the page was the last one."""
        return self.job.state is JobState.DONE


class Pages(Protocol):
    """The fenced write of archive pages."""

    def write_page(self, lease: Lease, page: ArchivePage, checkpoint: Checkpoint) -> Progress:
        """Store one archive page and its checkpoint, or nothing, in one transaction.

        lease.job must be as after its last stored page. If the checkpoint says that the walk has
        ended, so does the job, and its fetch with it. Repeating a write whose answer was lost
        stores nothing twice and returns the same progress.
        Raises: LeaseLost when the job has been leased again: stop, do not retry.
        """
        ...


def run_job(  # noqa: PLR0913 - all but one are named
    run: Run,
    *,
    archive: Archive,
    pages: Pages,
    rate_limiter: RateLimiter,
    clock: Clock,
    patience: timedelta,
    ask_above: int | None = None,
    gate: Gate | None = None,
    provider: Provider | None = None,
    meter: Meter | None = None,
) -> Iterator[Progress | None]:
    """Walk a domain from the job's checkpoint to its end.

    Yields the progress after each stored page, and None at other moments when it may be stopped
    without losing work. patience is the longest wait in its thread; beyond it the job rests.
    An archive without an end is read completely once it has brought as many ads as it counts. If it
    rejects the cursor of a later page, the walk starts again from the top, a few times. The
    first read of a domain that has more than `ask_above` pages stops there.
    With a `meter`, only that stops a walk, unless the task is to read the newest page.
    With a `provider`, the walk saves searches as `billing.History` describes.
    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.decide` says what each means.
    """
    access = ArchiveAccess(archive, rate_limiter, clock, patience, gate, meter)
    task, before = _task_of(run.lease.job)
    most = None if meter else ask_above if task.is_unconfirmed else task.max_pages
    most = 1 if task.is_newest_page else most
    _require_consent(run.lease.job, before, most)  # The last run may have been killed.
    base = Query(task.domain, expects_ads=before.until is not None)
    issuer = provider.name if provider else None
    history = provider and until_answered(run, clock, partial(provider.read_history, task))
    before = replace(before, is_old=True) if history and history.has_waited else before
    while True:
        job = run.lease.job
        query = history.query_for(base, job, before) if history else base
        page = yield from _page_or_restart(run, query, before, access, issuer=issuer)
        if isinstance(page, Checkpoint):
            before = page
            continue
        page = _checked(job, before, page)
        after = checkpoint_after(history.decide_on_top(before, page) if history else before, page)
        after = replace(after, provider=issuer) if after.cursor else after
        if query.domain.advertiser_id and after.ended and not (job.pages or page.ads):
            # A step of its own: at a slow rate, no run may ever get two requests in a row.
            after = replace(before, identifies=True)
        progress = _store(run, page, after, pages=pages, clock=clock)
        run.advanced(progress.job)
        if progress.ended:
            yield progress
            return
        if endless := _why_endless(before, after, progress):
            if page.total is not None and progress.found >= page.total.lower:
                return
            raise ArchiveChanged(f"{endless} after page {job.pages + 1}", field="2")
        _require_consent(progress.job, after, most)
        before = after
        yield progress


def _page_or_restart(
    run: Run, query: Query, before: Checkpoint, access: ArchiveAccess, *, issuer: str | None
) -> Generator[None, None, ArchivePage | Checkpoint]:
    """Return the next page, or the beginning of the lap if the cursor is of no use.

    The source may have been changed since the last page. Some sources share their cursors, so the
    other's is tried, but only ads that continue the list show that it was understood. And a
    source may answer an expired cursor with no ads, which must not pass for the end of the list.
    """
    is_foreign = before.cursor is not None and before.provider != issuer
    job, may_have_expired = run.lease.job, before.is_old and before.may_restart
    try:
        if may_have_expired and job.wait_reason is WaitReason.CURSOR_FAILS:
            yield from _rule_out_outage(run, query, access)
        page = yield from _next_page(run, query, before, access)
    except NoPermit:
        raise NoPermit(before.to_json()) from None  # a restart is no stored step
    except (Permanent, ArchiveUnavailable, ArchiveThrottled) as error:
        # While the breaker is open, a failure arrives as the cause of ArchiveThrottled.
        failure = error.__cause__ if isinstance(error, ArchiveThrottled) else error
        if is_foreign and isinstance(failure, Permanent | ArchiveUnavailable):
            return before.from_the_top()
        if isinstance(error, ArchiveRejected) and before.may_restart:
            return before.restart()
        if may_have_expired and isinstance(failure, ArchiveUnavailable | ArchiveChanged):
            return _restart_if_expired(job, before, error)
        raise
    if is_foreign and not (page.ads and keeps_order(before, page)):
        return before.from_the_top()
    is_empty = before.cursor is not None and not page.ads and page.next_cursor is None
    if is_empty and before.is_old:
        if not before.may_restart:
            raise ArchiveRejected(NOTHING_LEFT)
        return before.restart()
    return page


def _restart_if_expired(job: Job, before: Checkpoint, error: Permanent | Retryable) -> Checkpoint:
    """Return the beginning of the lap if an old cursor is to blame for the error; else raise it.

    A source may answer an expired cursor as it does in an outage, which must not cost the pages
    that have been read. So after two failures the next run asks for the top of the list, and the
    cursor is given up if it still fails once the top has answered. The job's `wait_reason` holds
    these steps, because a run may get only one request, and an open breaker counts no attempts.
    An answer that makes no sense is billed, so it is not asked for again.
    """
    if job.wait_reason is WaitReason.CURSOR_FAILS:  # The top has failed too.
        raise error
    if isinstance(error, Permanent) or job.wait_reason is WaitReason.TOP_ANSWERS:
        return before.restart()
    if job.error:
        error.reason = WaitReason.CURSOR_FAILS
    raise error


def _rule_out_outage(run: Run, query: Query, access: ArchiveAccess) -> Generator[None, None, None]:
    """Ask for the top of the list, and store nothing. Raises: NotYet if the source answers."""
    yield from fetch_page(run, replace(query, bypasses_cache=True), None, access=access)
    message = "the archive answers, so the check tries once more to go on where it stopped"
    raise NotYet(message, reason=WaitReason.TOP_ANSWERS)


def _next_page(
    run: Run, query: Query, before: Checkpoint, access: ArchiveAccess
) -> Generator[None, None, ArchivePage]:
    if not before.identifies:
        return (yield from fetch_page(run, query, before.cursor, access=access))
    request = partial(access.archive.advertiser, query.domain.name)
    known = yield from ask_archive(run, request, access=access)
    return ArchivePage((), None, None, advertiser=known)


def _task_of(job: Job) -> tuple[WalkTask, Checkpoint]:
    """Return what to read, and from where. Raises: NotYet if only a newer release can tell."""
    try:
        return WalkTask.from_json(job.task), Checkpoint.from_json(job.checkpoint)
    except (InvalidDomain, KeyError, TypeError, ValueError) as unknown:
        message = "written by a newer release: update the workers"
        raise NotYet(message, retry_after=timedelta(minutes=1)) from unknown


def _store(
    run: Run, page: ArchivePage, checkpoint: Checkpoint, *, pages: Pages, clock: Clock
) -> Progress:
    return until_answered(run, clock, lambda: pages.write_page(run.lease, page, checkpoint))


def _why_endless(before: Checkpoint, after: Checkpoint, progress: Progress) -> str:
    """Return why the walk would never end, or nothing.

    A lap can show again what the walk had found before, so it may be as long as all pages up to the
    last new ad. The database counts, because a run may end after each page.
    """
    if before.is_cycle(after.cursor):
        return "the archive's cursors go in a circle"
    if after.lap_pages >= progress.job.pages - progress.barren + MAX_BARREN_PAGES:
        return "the archive's pages bring nothing new"
    return ""


def _require_consent(job: Job, at: Checkpoint, most: int | None) -> None:
    """Stop a check that has had its pages, but not its end. Raises: NeedsConsent."""
    has_more = at.cursor is not None and not at.lap
    if has_more and most is not None and job.pages >= most:
        message = "there are many more ads: the rest is read when somebody asks for it"
        raise NeedsConsent(message)


def _checked(job: Job, before: Checkpoint, page: ArchivePage) -> ArchivePage:
    """Return the page, with a warning if it breaks the archive's order.

    Raises: ArchiveUnavailable if it ends the walk in a way that is not believed at once.
    """
    if is_suspicious_end(job, before, page):
        raise ArchiveUnavailable(NOTHING_LEFT, reason=WaitReason.EMPTY_PAGE)
    if keeps_order(before, page):
        return page
    warning = f"page {job.pages + 1} is not ordered by when its ads were last shown"
    return replace(page, warnings=(*page.warnings, warning))
