"""Decide what follows a reply of the archive: store it, ask again, or start from the top.

A reply that would lose pages is believed only when it comes a second time. A run may get only one
request, so the job's row remembers the first time: in its checkpoint if the reply had ads to store,
and else in its `wait_reason`.
"""

from dataclasses import dataclass, replace

from ppcfetch.archive.ad import ArchivePage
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
from ppcfetch.fetching.walk.billing import History
from ppcfetch.fetching.walk.checkpoint import (
    NOTHING_LEFT,
    Checkpoint,
    checkpoint_after,
    has_doubted_reply,
    is_suspicious_end,
    keeps_order,
    lacks_cursor,
    newest_on,
)
from ppcfetch.queue.job import Job

Failure = Permanent | ArchiveUnavailable | ArchiveThrottled
Reply = ArchivePage | Failure


@dataclass(frozen=True, slots=True)
class Position:
    """Where a walk stands when it sends a request."""

    job: Job
    checkpoint: Checkpoint
    provider: str | None = None
    """The provider that is asked; None for the archive itself."""
    history: History | None = None
    """Known only with a provider."""
    is_advertiser: bool = False
    had_ads: bool = False
    """Whether earlier checks have found ads. Looked up only when the archive itself lists none."""
    found: int = 0
    """The ads found so far. Looked up only when reading the top again takes several pages."""

    @property
    def has_foreign_cursor(self) -> bool:
        """Whether the source has been changed since the last page."""
        return self.checkpoint.cursor is not None and self.checkpoint.provider != self.provider

    @property
    def may_have_expired(self) -> bool:
        """Whether the cursor is old, and the walk may still give it up."""
        return self.checkpoint.is_old and self.checkpoint.may_restart

    @property
    def probes_top(self) -> bool:
        """Whether the request is for the top of the list, only to rule out an outage."""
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
    """Give up the cursor. The ads that are stored stay."""

    checkpoint: Checkpoint


@dataclass(frozen=True, slots=True)
class Fail:
    """End the run with an error that ends the job, at the latest when the error recurs."""

    error: Permanent


_Step = Store | AskAgain | StartFromTop | Fail


def decide_next_step(at: Position, reply: Reply) -> _Step:
    """Return what a walk does with the reply to its request."""
    if not isinstance(reply, ArchivePage):
        return _after_failure(at, reply)
    if at.probes_top:
        message = "the archive answers, so the check tries once more to go on where it stopped"
        return AskAgain(NotYet(message, reason=WaitReason.TOP_ANSWERS))
    # Some sources share their cursors, but only ads that continue the list prove it.
    if at.has_foreign_cursor and not (reply.ads and keeps_order(at.checkpoint, reply)):
        return StartFromTop(at.checkpoint.from_the_top())
    if is_empty(reply):
        return _after_empty_page(at, reply)
    if lacks_cursor(at.checkpoint, reply) and not at.checkpoint.is_repeat:
        return _store_and_repeat(at, reply)
    return _believe(at, reply)


def is_empty(reply: Reply) -> bool:
    """Return whether a reply has neither ads nor a cursor."""
    return isinstance(reply, ArchivePage) and not reply.ads and reply.next_cursor is None


def _believe(at: Position, page: ArchivePage) -> Store:
    """Move on from a page, which gets a warning if it breaks the archive's order."""
    before = at.history.decide_on_top(at.checkpoint, page) if at.history else at.checkpoint
    if not keeps_order(before, page):
        warning = f"page {at.job.pages + 1} is not ordered by when its ads were last shown"
        page = replace(page, warnings=(*page.warnings, warning))
    after = checkpoint_after(before, page, walk_pages=at.job.pages + 1, found=at.found)
    return Store(page, replace(after, provider=at.provider) if after.cursor else after)


def _store_and_repeat(at: Position, page: ArchivePage) -> Store:
    """Keep the ads of a page, but stay at its cursor. The repeat brings the warnings again."""
    # A check takes its high-water mark from the first page that it stores.
    newest = at.checkpoint.newest if at.checkpoint.lap_pages else newest_on(page)
    issuer = at.provider if at.checkpoint.cursor else None
    again = replace(at.checkpoint.repeat(), newest=newest, is_old=False, provider=issuer)
    return Store(replace(page, warnings=()), again)


def _after_empty_page(at: Position, page: ArchivePage) -> _Step:
    """Judge "no ads", which is also how a source may answer an expired cursor."""
    job, before = at.job, at.checkpoint
    if before.cursor is not None and not has_doubted_reply(job):
        return AskAgain(ArchiveUnavailable(NOTHING_LEFT, reason=WaitReason.EMPTY_PAGE))
    if before.cursor is None and _doubts_empty_top(at):
        message = "the archive lists none of the known ads"
        return AskAgain(ArchiveUnavailable(message, reason=WaitReason.EMPTY_TOP))
    if at.may_have_expired:
        return StartFromTop(before.restart())
    if before.is_old and before.cursor is not None:
        return Fail(ArchiveRejected(NOTHING_LEFT))
    if is_suspicious_end(job, before, page):
        return AskAgain(ArchiveUnavailable(NOTHING_LEFT, reason=WaitReason.EMPTY_PAGE))
    if at.is_advertiser and not job.pages:
        return Store(page, replace(before, identifies=True))
    return _believe(at, page)


def _doubts_empty_top(at: Position) -> bool:
    """Return whether an empty first page contradicts the known ads for the first time."""
    if at.provider or at.checkpoint.identifies:
        return False  # A provider's client has itself asked twice for the top.
    if at.checkpoint.restarted:  # The job's other reasons are about the cursor that was given up.
        return at.job.wait_reason is not WaitReason.EMPTY_TOP
    return (at.had_ads or at.job.pages > 0) and not has_doubted_reply(at.job)


def _after_failure(at: Position, error: Failure) -> _Step:
    # While the breaker is open, a failure arrives as the cause of ArchiveThrottled.
    cause = error.__cause__ if isinstance(error, ArchiveThrottled) else error
    if at.has_foreign_cursor and isinstance(cause, Permanent | ArchiveUnavailable):
        return StartFromTop(at.checkpoint.from_the_top())
    if isinstance(error, ArchiveRejected) and at.checkpoint.may_restart:
        return StartFromTop(at.checkpoint.restart())
    may_blame_cursor = at.may_have_expired and not at.probes_top
    if may_blame_cursor and isinstance(cause, ArchiveUnavailable | ArchiveChanged):
        return _after_old_cursor_failed(at, error)
    return Fail(error) if isinstance(error, Permanent) else AskAgain(error)


def _after_old_cursor_failed(at: Position, error: Failure) -> _Step:
    """Tell an expired cursor from an outage, which must not cost the pages that have been read.

    1. The cursor fails, and is tried again.
    2. The cursor fails again: CURSOR_FAILS, so the next request probes the top of the list.
    3. The top answers: TOP_ANSWERS. If the top fails too, the source is down: back to step 2.
    4. The cursor still fails, and is given up.

    An unreadable answer is billed, so the cursor is given up at the second one, without a probe.
    """
    if isinstance(error, Permanent) and not has_doubted_reply(at.job):
        # The same text twice in a row ends a job, and the top deserves its own repeat.
        message = f"{error}, at the page where the check had stopped"
        return AskAgain(ArchiveUnavailable(message, reason=WaitReason.UNREADABLE))
    if isinstance(error, Permanent) or at.job.wait_reason is WaitReason.TOP_ANSWERS:
        return StartFromTop(at.checkpoint.restart())
    is_first_failure = not at.job.error  # An open breaker counts no attempts.
    if is_first_failure:
        return AskAgain(error)
    kind = ArchiveThrottled if isinstance(error, ArchiveThrottled) else ArchiveUnavailable
    return AskAgain(kind(str(error), retry_after=error.retry_after, reason=WaitReason.CURSOR_FAILS))
