"""The main loop of a check's job: page through a domain's ads in Google's ad archive.

When a user looks up a domain, a worker calls `run_job`. It requests a page, lets
`decide_next_step` evaluate the response, and stores the page with a checkpoint before it requests
the next. Prefetching would hide the write time, but a crash would then repeat two requests.

Ads move to the listing's first page (the *top*) while a check reads, so the check may read from the
top more than once. Each such reading is a *pass*.
"""

from collections.abc import Callable, Generator, Iterator
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import partial
from typing import Protocol

from ppcfetch.archive.ad import ArchivePage, Query
from ppcfetch.archive.ports import Archive, RateLimiter
from ppcfetch.checks.lifecycle.check import CheckTask
from ppcfetch.checks.paging.billing import CheckHistory, Provider
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.fetch_page import (
    ArchiveAccess,
    GatePort,
    MeterPort,
    ask_archive,
    fetch_page,
)
from ppcfetch.checks.paging.next_step import (
    AskAgain,
    Fail,
    PagingState,
    Response,
    StartFromTop,
    Step,
    Store,
    decide_next_step,
)
from ppcfetch.checks.paging.notes import RequestTimes
from ppcfetch.errors import (
    AgreementNeeded,
    AllowanceUsed,
    ArchiveChanged,
    ArchiveThrottled,
    ArchiveUnavailable,
    InvalidDomain,
    NoPermit,
    NotYet,
    Permanent,
)
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.queue.job import Job, JobState
from ppcfetch.queue.lease import Lease
from ppcfetch.queue.worker_ports import JobRun, retry_while_leased

MAX_BARREN_PAGES = 2
"""How many consecutive pages may bring no new ad, beyond those explained by rereading."""
_NO_PAGE = ArchivePage((), None, None)
"""Stored in place of a response, to end a check."""


@dataclass(frozen=True, slots=True)
class Progress:
    """What one stored page changed."""

    job: Job
    new: int
    changed: int
    found: int
    """Ads that the check has found so far, each counted once."""
    barren: int
    """The number of consecutive pages on which this check has found no further ad."""

    @property
    def ended(self) -> bool:
        """Whether the page was the last one."""
        return self.job.state is JobState.DONE


class Pages(Protocol):
    """Storage for archive pages, which accepts writes only under the job's current lease."""

    def write_page(self, lease: Lease, page: ArchivePage, checkpoint: Checkpoint) -> Progress:
        """Store one archive page and its checkpoint atomically.

        `lease.job` must reflect the last stored page. If the checkpoint has `ended`, the job and
        its check end too. Repeating a write whose result was lost stores nothing twice, and returns
        the same progress.
        Raises: LeaseLost when the job has been leased again: stop, do not retry.
        """
        ...


def run_job(  # noqa: PLR0913 - all but one are keyword-only
    run: JobRun,
    *,
    archive: Archive,
    pages: Pages,
    rate_limiter: RateLimiter,
    clock: Clock,
    max_wait: timedelta,
    first_check_limit: int | None = None,
    gate: GatePort | None = None,
    provider: Provider | None = None,
    meter: MeterPort | None = None,
    read_history: Callable[[CheckTask], CheckHistory] = lambda _task: CheckHistory(),
) -> Iterator[Progress | None]:
    """Read and store a domain's ads, from the job's checkpoint to the end.

    Yields the progress after each stored page, and None at other moments when the run can safely be
    stopped. A listing that never ends counts as broken off.

    - `max_wait` is the longest wait in this thread; for longer waits the job is postponed.
    - `first_check_limit` is the number of pages after which a domain's first check stops for
      agreement.
    - `meter` limits billed requests. It replaces all page limits except `is_newest_page`.
    - `provider` is the paid service that reads the archive for us, if any.
    - `read_history` gives the database's time, the ads found so far, and earlier checks' results.

    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.outcome_for_error` says what each means.
    """
    access = ArchiveAccess(archive, rate_limiter, clock, max_wait, gate, meter)
    task, checkpoint = _parse_job(run.lease.job)
    max_pages = _page_limit(task, first_check_limit, is_billed=meter is not None)
    _enforce_page_limit(run.lease.job, checkpoint, max_pages)  # The last run may have been killed.

    if provider:
        read_history = provider.read_history

    def load_history() -> CheckHistory:
        return retry_while_leased(run, clock, lambda: read_history(task))

    history = load_history()
    query = Query(task.domain, expects_ads=checkpoint.until is not None)
    checkpoint = _resume_checkpoint(checkpoint, provider, history)

    while True:
        job = run.lease.job
        state = PagingState(job, checkpoint, is_advertiser=bool(task.domain.advertiser_id))
        if provider:
            state = replace(state, provider=provider.name, history=history)
        is_first_request = not (history.was_checked or history.had_ads or job.pages)
        request = replace(query, repeats_if_empty=is_first_request)

        sent_at = history.now
        response = yield from _send_request(run, request, state, access)
        history = load_history()

        if response is None:  # The check cannot afford its optional last pass, so it ends here.
            step: Step = Store(_NO_PAGE, checkpoint.finish())
        else:
            state = _state_after_response(state, history, provider, sent_at)
            step = decide_next_step(state, response)

        match step:
            case AskAgain(error) | Fail(error):
                raise error  # The queue decides from the error whether the job runs again.
            case StartFromTop(top):
                checkpoint = top
            case Store(page, after):
                progress = _store_page(run, page, after, pages=pages, clock=clock)
                if not progress.ended and _is_endless(checkpoint, after, progress):
                    end = after.finish(has_fault=True)
                    progress = _store_page(run, _NO_PAGE, end, pages=pages, clock=clock)
                if progress.ended:
                    yield progress
                    return
                _enforce_page_limit(progress.job, after, max_pages)
                checkpoint = after
                yield progress


def _state_after_response(
    state: PagingState, history: CheckHistory, provider: Provider | None, sent_at: datetime | None
) -> PagingState:
    times = RequestTimes(sent_at, received_at=history.now)
    state = replace(state, had_ads=history.had_ads, found=history.found, times=times)
    if provider:
        return replace(state, searches_left=provider.searches_left(history))
    return state


def _page_limit(task: CheckTask, first_check_limit: int | None, *, is_billed: bool) -> int | None:
    """Return after how many pages a check needs somebody to agree to its cost, if ever."""
    if task.is_newest_page:
        return 1
    if is_billed:  # The meter enforces the ceiling instead.
        return None
    if task.is_unconfirmed:
        return first_check_limit
    return task.max_pages


def _resume_checkpoint(
    stored: Checkpoint, provider: Provider | None, history: CheckHistory
) -> Checkpoint:
    if provider is None:  # After a change to a free source, skipping the top saves nothing.
        return replace(stored, leaves_top=False)
    if history.has_waited:  # The cursor may have expired.
        return replace(stored, is_old=True)
    return stored


def _send_request(
    run: JobRun, query: Query, state: PagingState, access: ArchiveAccess
) -> Generator[None, None, Response | None]:
    """Send the check's next request with a permit; return the page, or how the request failed.

    A failure is returned, not raised, because `decide_next_step` may answer it with a restart.
    Return None if an interrupted check cannot afford to reread the top, which is optional.
    """
    if state.history:
        query = state.history.query_for(query, state.job, state.checkpoint)
    try:
        if state.checkpoint.identifies:  # No ads were listed, so ask whether the advertiser exists.
            request = partial(access.archive.advertiser, query.domain.name)
            advertiser = yield from ask_archive(run, request, access=access)
            return ArchivePage((), None, None, advertiser=advertiser)
        if state.probes_top:  # The cursor keeps failing. Try the first page to rule out an outage.
            uncached = replace(query, bypasses_cache=True)
            return (yield from fetch_page(run, uncached, None, access=access))
        return (yield from fetch_page(run, query, state.checkpoint.cursor, access=access))
    except NoPermit:
        # Pass the checkpoint along, because a restart from the first page has not been stored yet.
        raise NoPermit(state.checkpoint.to_json()) from None
    except AgreementNeeded, AllowanceUsed:
        if state.checkpoint.is_held_up and not state.checkpoint.is_first_pass:
            return None
        raise
    except (Permanent, ArchiveUnavailable, ArchiveThrottled) as failure:
        return failure


def _parse_job(job: Job) -> tuple[CheckTask, Checkpoint]:
    """Return a job's task and checkpoint. Raises: NotYet if a newer release has written them."""
    try:
        return CheckTask.from_json(job.task), Checkpoint.from_json(job.checkpoint)
    except (InvalidDomain, KeyError, TypeError, ValueError) as error:
        message = "written by a newer release: update the workers"
        raise NotYet(message, retry_after=timedelta(minutes=1)) from error


def _store_page(
    run: JobRun, page: ArchivePage, checkpoint: Checkpoint, *, pages: Pages, clock: Clock
) -> Progress:
    progress = retry_while_leased(run, clock, lambda: pages.write_page(run.lease, page, checkpoint))
    run.advanced(progress.job)
    return progress


def _is_endless(before: Checkpoint, after: Checkpoint, progress: Progress) -> bool:
    """Return whether the paging would never end. Raises: ArchiveChanged if it has found no ad.

    A later pass rereads pages, so pages without a new ad are normal. But if the check found its
    last new ad on page 10, all its ads fit on 10 pages. A pass that is still going after 12 pages
    is therefore endless. The counts come from the database, because a run may end after any page.
    """
    is_cycle = before.is_cycle(after.cursor) and not after.is_repeat
    page_of_last_new_ad = progress.job.pages - progress.barren
    is_barren = after.lap_pages >= page_of_last_new_ad + MAX_BARREN_PAGES
    if not is_cycle and not is_barren:
        return False
    if not progress.found:
        # Field "2" of the archive's response is the cursor.
        raise ArchiveChanged("the archive's pages have cursors, but no ads", field="2")
    return True


def _enforce_page_limit(job: Job, checkpoint: Checkpoint, max_pages: int | None) -> None:
    has_more = (
        checkpoint.is_first_pass and checkpoint.cursor is not None and not checkpoint.is_repeat
    )
    if has_more and max_pages is not None and job.pages >= max_pages:
        message = "there are many more ads: the rest is read when somebody asks for it"
        raise AgreementNeeded(message)
