"""Decide what a check does with a response of the ad archive: store it, retry, restart or fail.

Say that a check has read two pages, and the cursor for page 3 returns nothing. The listing may have
ended, the archive may have had a glitch, or the cursor may have expired. To believe the response at
once could lose ads, so the check asks again first. `run_job` calls the pure function
`decide_next_step` for every response.

A run of a job may send just one request, so earlier responses are remembered in the job's row:

- `checkpoint.is_repeat`: a full page came without a cursor. Its ads were stored.
- `job.wait_reason`: what was wrong with the last response, if it had nothing to store.
- `checkpoint.is_old`: the check has paused for so long that its cursor may have expired.
- `checkpoint.restarted`: the check has already discarded a cursor and begun again.

The *top* is the listing's first page. A *provider* is a paid service that reads the archive for us.
"""

from dataclasses import dataclass, replace
from math import inf

from ppcfetch.archive.ad import ArchivePage
from ppcfetch.checks.lifecycle.check import REREAD_TOP_AFTER
from ppcfetch.checks.lifecycle.reading import MAX_READING_TIME
from ppcfetch.checks.paging.billing import CheckHistory
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.notes import RequestTimes
from ppcfetch.checks.paging.passes import checkpoint_after, keeps_order, newest_on
from ppcfetch.checks.paging.suspicious_pages import (
    EMPTY_PAGE_ERROR,
    is_retrying,
    is_suspicious_end,
    lacks_cursor,
)
from ppcfetch.errors import (
    ArchiveChanged,
    ArchiveRejected,
    ArchiveThrottled,
    ArchiveUnavailable,
    NotYet,
    Permanent,
    Retryable,
    WaitReason,
)
from ppcfetch.queue.job import Job

type Failure = Permanent | ArchiveUnavailable | ArchiveThrottled
type Response = ArchivePage | Failure


@dataclass(frozen=True, slots=True)
class PagingState:
    """The state of a check's paging at the time of a request."""

    job: Job
    checkpoint: Checkpoint
    provider: str | None = None
    """The provider's name; None if the archive is read directly."""
    history: CheckHistory | None = None
    """The results of the domain's earlier checks; loaded only with a provider."""
    is_advertiser: bool = False
    had_ads: bool = False
    found: int = 0
    times: RequestTimes = RequestTimes()  # noqa: RUF009 - it is frozen
    searches_left: float = inf
    """How many more searches the check's ceiling allows, after the response has arrived."""

    @property
    def was_interrupted(self) -> bool:
        """Whether the check has waited long between pages. At a provider, a shorter wait counts."""
        if self.checkpoint.is_held_up:
            return True
        paused_at = self.checkpoint.read_at or self.times.sent_at
        if paused_at is None or self.times.received_at is None:
            return False
        pause = self.times.received_at - paused_at
        if self.provider:  # Billed pages justify the lower limit.
            return pause > MAX_READING_TIME
        return pause > REREAD_TOP_AFTER

    @property
    def has_foreign_cursor(self) -> bool:
        """Whether the cursor was issued by a different source than the current one."""
        return self.checkpoint.cursor is not None and self.checkpoint.provider != self.provider

    @property
    def may_have_expired(self) -> bool:
        """Whether the cursor is old, and the check is still allowed to restart without it."""
        return self.checkpoint.is_old and self.checkpoint.may_restart

    @property
    def probes_top(self) -> bool:
        """Whether the request is for the first page, only to rule out an outage."""
        return self.may_have_expired and self.job.wait_reason is WaitReason.CURSOR_FAILS


@dataclass(frozen=True, slots=True)
class Store:
    """Store the page, and go on from the checkpoint."""

    page: ArchivePage
    checkpoint: Checkpoint


@dataclass(frozen=True, slots=True)
class AskAgain:
    """End the run. The queue stores the error's `reason`, and runs the job again after a delay."""

    error: Retryable


@dataclass(frozen=True, slots=True)
class StartFromTop:
    """Discard the cursor and restart at the first page, keeping the stored ads."""

    checkpoint: Checkpoint


@dataclass(frozen=True, slots=True)
class Fail:
    """End the run with a permanent error, which fails the job now or when it recurs."""

    error: Permanent


type Step = Store | AskAgain | StartFromTop | Fail


def decide_next_step(state: PagingState, response: Response) -> Step:
    """Return the check's next step, given the page or error that it has received."""
    if not isinstance(response, ArchivePage):
        return _after_failure(state, response)
    if state.probes_top:
        message = "the archive answers, so the check tries once more to go on where it stopped"
        return AskAgain(NotYet(message, reason=WaitReason.TOP_ANSWERS))
    # Some sources accept each other's cursors, but only ads that continue the listing prove it.
    if state.has_foreign_cursor:
        continues_listing = response.ads and keeps_order(state.checkpoint, response)
        if not continues_listing:
            return StartFromTop(state.checkpoint.restart_at_new_source())
    if is_empty(response):
        return _after_empty_page(state, response)
    # A full page that should have a cursor, but has none, is requested once more.
    if lacks_cursor(state.checkpoint, response) and not state.checkpoint.is_repeat:
        return _store_and_repeat(state, response)
    return _accept_page(state, response)


def is_empty(response: Response) -> bool:
    """Return whether a response is a page with neither ads nor a cursor."""
    return isinstance(response, ArchivePage) and not response.ads and response.next_cursor is None


def _accept_page(state: PagingState, page: ArchivePage) -> Store:
    """Store a page and advance the checkpoint. A page that is out of order gets a warning."""
    before = state.checkpoint
    if state.history:
        before = state.history.decide_whether_to_reread_top(before, page)
    if not keeps_order(before, page):
        warning = f"page {state.job.pages + 1} is not ordered by when its ads were last shown"
        page = replace(page, warnings=(*page.warnings, warning))
    before = replace(before, is_held_up=state.was_interrupted)
    after = checkpoint_after(
        before,
        page,
        total_pages=state.job.pages + 1,
        found=state.found,
        times=state.times,
        searches_left=state.searches_left,
    )
    if after.cursor:  # Remember which source has issued it.
        after = replace(after, provider=state.provider)
    return Store(page, after)


def _store_and_repeat(state: PagingState, page: ArchivePage) -> Store:
    """Store a page's ads, but request the page again. Its warnings are left to the repeat."""
    checkpoint = replace(state.checkpoint, is_repeat=True, is_old=False, provider=None)
    if checkpoint.cursor:
        checkpoint = replace(checkpoint, provider=state.provider)
    is_first_page = checkpoint.lap_pages == 0
    if is_first_page:
        # The newest time on the first stored page decides how far back the next check must read.
        checkpoint = replace(checkpoint, newest=newest_on(page))
    return Store(replace(page, warnings=()), checkpoint)


def _after_empty_page(state: PagingState, page: ArchivePage) -> Step:
    job, before = state.job, state.checkpoint
    # The first empty page may be a glitch, so retry before drawing any conclusion.
    if before.cursor is not None and not is_retrying(job):
        return AskAgain(ArchiveUnavailable(EMPTY_PAGE_ERROR, reason=WaitReason.EMPTY_PAGE))
    if before.cursor is None and _should_retry_empty_top(state):
        message = "the archive lists none of the known ads"
        return AskAgain(ArchiveUnavailable(message, reason=WaitReason.EMPTY_TOP))

    # An old cursor has probably expired: restart if that is still allowed, and otherwise fail.
    if state.may_have_expired:
        return StartFromTop(before.restart())
    if before.is_old and before.cursor is not None:
        return Fail(ArchiveRejected(EMPTY_PAGE_ERROR))

    # A recent cursor gets three tries before its empty page counts as the listing's end.
    if is_suspicious_end(job, before, page):
        return AskAgain(ArchiveUnavailable(EMPTY_PAGE_ERROR, reason=WaitReason.EMPTY_PAGE))
    # An advertiser without ads may not exist. `identifies` makes the next request find out.
    if state.is_advertiser and not job.pages:
        return Store(page, replace(before, identifies=True))
    return _accept_page(state, page)


def _should_retry_empty_top(state: PagingState) -> bool:
    if state.provider or state.checkpoint.identifies:
        return False  # A provider's client has already retried the first page.
    if state.checkpoint.restarted:  # Any other wait reason refers to the discarded cursor.
        return state.job.wait_reason is not WaitReason.EMPTY_TOP
    expects_ads = state.had_ads or state.job.pages > 0
    return expects_ads and not is_retrying(state.job)


def _after_failure(state: PagingState, error: Failure) -> Step:
    """Restart if the cursor is to blame for a failed request. Otherwise retry or fail."""
    cause: BaseException | None = error
    if isinstance(error, ArchiveThrottled):  # An open circuit breaker wraps the real failure.
        cause = error.__cause__

    if state.has_foreign_cursor and isinstance(cause, Permanent | ArchiveUnavailable):
        return StartFromTop(state.checkpoint.restart_at_new_source())
    if isinstance(error, ArchiveRejected) and state.checkpoint.may_restart:
        return StartFromTop(state.checkpoint.restart())
    may_blame_cursor = state.may_have_expired and not state.probes_top
    if may_blame_cursor and isinstance(cause, ArchiveUnavailable | ArchiveChanged):
        return _after_old_cursor_failed(state, error)

    if isinstance(error, Permanent):
        return Fail(error)
    return AskAgain(error)


def _after_old_cursor_failed(state: PagingState, error: Failure) -> Step:
    """Distinguish an expired cursor from an outage, which must not discard the check's progress.

    The cursor is tried twice, and then the top. If the top answers, the cursor gets a last try. If
    the top fails too, the source is down, so the cursor and the top keep being tried in turn.
    """
    if isinstance(error, Permanent):
        return _after_unreadable_page(state, error)
    if state.job.wait_reason is WaitReason.TOP_ANSWERS:  # That was the cursor's last try.
        return StartFromTop(state.checkpoint.restart())
    is_first_failure = not state.job.error  # `attempts` does not grow while the breaker is open.
    if is_first_failure:
        return AskAgain(error)

    # Report the same failure, with the reason that makes the next request probe the top.
    message, delay = str(error), error.retry_after
    if isinstance(error, ArchiveThrottled):
        return AskAgain(
            ArchiveThrottled(message, retry_after=delay, reason=WaitReason.CURSOR_FAILS)
        )
    return AskAgain(ArchiveUnavailable(message, retry_after=delay, reason=WaitReason.CURSOR_FAILS))


def _after_unreadable_page(state: PagingState, error: Permanent) -> Step:
    """Give an old cursor up at its second unreadable response, since these are billed."""
    if not is_retrying(state.job):
        # The queue fails a job that has the same message twice in a row. If the first page is
        # unreadable too after a restart, its message must differ, or it would get no retry.
        message = f"{error}, at the page where the check had stopped"
        return AskAgain(ArchiveUnavailable(message, reason=WaitReason.UNREADABLE))
    return StartFromTop(state.checkpoint.restart())
