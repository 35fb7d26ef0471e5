"""Run a walk: page by page, each stored before the archive is asked for the next one.

Prefetching would hide the write time, but a crash would repeat two requests.
"""

from collections.abc import Callable, Generator, Iterator
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial
from typing import Protocol

from ppcfetch.archive.ad import ArchivePage, Query
from ppcfetch.archive.ports import Archive, RateLimiter
from ppcfetch.errors import (
    ArchiveChanged,
    ArchiveThrottled,
    ArchiveUnavailable,
    InvalidDomain,
    NeedsConsent,
    NoPermit,
    NotYet,
    Permanent,
)
from ppcfetch.fetching.refresh.fetch import WalkTask
from ppcfetch.fetching.walk.billing import History, Provider
from ppcfetch.fetching.walk.checkpoint import (
    Checkpoint,
)
from ppcfetch.fetching.walk.fetch_page import ArchiveAccess, Gate, Meter, ask_archive, fetch_page
from ppcfetch.fetching.walk.next_step import (
    AskAgain,
    Fail,
    Position,
    Reply,
    StartFromTop,
    Store,
    decide_next_step,
    is_empty,
)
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
    read_history: Callable[[WalkTask], History] = lambda _task: History(),
) -> Iterator[Progress | None]:
    """Walk a domain from the job's checkpoint to its end.

    Yields the progress after each stored page, and None at other moments when it may be stopped
    without losing work. patience is the longest wait in its thread; beyond it the job rests.
    An archive without an end is read completely once it has brought as many ads as it counts.
    The first read of a domain that has more than `ask_above` pages stops there.
    With a `meter`, only that stops a walk, unless the task is to read the newest page.
    With a `provider`, the walk saves searches as `billing.History` describes. Without one,
    `read_history` tells whether an empty first page is surprising. With any source, it counts
    the ads found so far, so that a walk which cannot catch up with the top of the list ends early.
    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.decide` says what each means.
    """
    access = ArchiveAccess(archive, rate_limiter, clock, patience, gate, meter)
    task, before = _task_of(run.lease.job)
    most = None if meter else ask_above if task.is_unconfirmed else task.max_pages
    most = 1 if task.is_newest_page else most
    _require_consent(run.lease.job, before, most)  # The last run may have been killed.
    query = Query(task.domain, expects_ads=before.until is not None)
    issuer = provider.name if provider else None
    history = until_answered(run, clock, partial(provider.read_history, task)) if provider else None
    before = replace(before, is_old=True) if history and history.has_waited else before
    while True:
        at = Position(run.lease.job, before, issuer, history, bool(task.domain.advertiser_id))
        if before.lap and before.lap_pages:
            at = replace(at, found=until_answered(run, clock, lambda: read_history(task)).found)
        reply = yield from _ask(run, query, at, access)
        if is_empty(reply) and not provider:
            at = replace(at, had_ads=until_answered(run, clock, lambda: read_history(task)).had_ads)
        match decide_next_step(at, reply):
            case AskAgain(error) | Fail(error):
                raise error
            case StartFromTop(top):
                before = top
            case Store(page, after):
                progress = _store(run, page, after, pages=pages, clock=clock)
                run.advanced(progress.job)
                if progress.ended:
                    yield progress
                    return
                if endless := _why_endless(before, after, progress):
                    _require_all_ads(page, progress, endless)
                    return
                _require_consent(progress.job, after, most)
                before = after
                yield progress


def _ask(
    run: Run, query: Query, at: Position, access: ArchiveAccess
) -> Generator[None, None, Reply]:
    """Send the walk's next request with a permit; return the page, or how the request failed."""
    if at.history:
        query = at.history.query_for(query, at.job, at.checkpoint)
    try:
        if at.checkpoint.identifies:
            request = partial(access.archive.advertiser, query.domain.name)
            known = yield from ask_archive(run, request, access=access)
            return ArchivePage((), None, None, advertiser=known)
        if at.probes_top:
            fresh = replace(query, bypasses_cache=True)
            return (yield from fetch_page(run, fresh, None, access=access))
        return (yield from fetch_page(run, query, at.checkpoint.cursor, access=access))
    except NoPermit:
        raise NoPermit(at.checkpoint.to_json()) from None  # a restart is no stored step
    except (Permanent, ArchiveUnavailable, ArchiveThrottled) as failure:
        return failure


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
    if before.is_cycle(after.cursor) and not after.is_repeat:
        return "the archive's cursors go in a circle"
    if after.lap_pages >= progress.job.pages - progress.barren + MAX_BARREN_PAGES:
        return "the archive's pages bring nothing new"
    return ""


def _require_consent(job: Job, at: Checkpoint, most: int | None) -> None:
    """Stop a check that has had its pages, but not its end. Raises: NeedsConsent."""
    has_more = at.cursor is not None and not at.lap and not at.is_repeat
    if has_more and most is not None and job.pages >= most:
        message = "there are many more ads: the rest is read when somebody asks for it"
        raise NeedsConsent(message)


def _require_all_ads(page: ArchivePage, progress: Progress, why_endless: str) -> None:
    """Raise ArchiveChanged unless an endless list has brought as many ads as it counts."""
    if page.total is None or progress.found < page.total.lower:
        raise ArchiveChanged(f"{why_endless} after page {progress.job.pages}", field="2")
