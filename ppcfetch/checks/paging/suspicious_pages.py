"""Recognise the responses that a check requests again before it accepts them, for `next_step`."""

from dataclasses import replace

from ppcfetch.archive.ad import PAGE_SIZE, ArchivePage
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.passes import checkpoint_after
from ppcfetch.errors import WaitReason
from ppcfetch.queue.job import Job

EMPTY_PAGE_ERROR = "the archive answered nothing for a cursor that it gave"
EMPTY_PAGE_TRIES = 3
"""An empty page after a cursor is accepted only after this many tries, with growing delays."""


def is_suspicious_end(job: Job, before: Checkpoint, page: ArchivePage) -> bool:
    """Return whether a cursor led to an empty page that must be retried before it is accepted.

    All remaining ads may have moved to the top, where the next pass finds them. But the empty page
    may also be a fault of the archive.
    """
    if before.cursor is None or page.ads or page.next_cursor is not None:
        return False
    has_tries_left = job.attempts + 1 < EMPTY_PAGE_TRIES
    was_empty_before = job.wait_reason is WaitReason.EMPTY_PAGE
    return has_tries_left or not was_empty_before


def lacks_cursor(before: Checkpoint, page: ArchivePage) -> bool:
    """Return whether a full page has no next cursor, although more of the wanted ads may follow."""
    if page.next_cursor is not None or not page.is_full or page.total is None:
        return False
    if (before.lap_pages + 1) * PAGE_SIZE >= page.total.upper:
        return False
    # More ads are wanted if this pass would have continued, had the page come with a cursor.
    with_cursor = checkpoint_after(before, replace(page, next_cursor="any"))
    return with_cursor.lap == before.lap and not with_cursor.ended


def is_retrying(job: Job) -> bool:
    """Return whether the job is retrying this request after a suspicious response.

    After a failed attempt any `wait_reason` counts, since waiting for a limit overwrites it.
    """
    return job.attempts > 0 and job.wait_reason is not None
