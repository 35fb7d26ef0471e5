"""Record how a check's passes are going, for `lifecycle.reading` to decide what the check knows.

`passes` explains the passes, and calls this module for each page. Pass 0 shows how far back the
check has read. A later pass that catches up with the top of the listing moves the time of the
result forward.
"""

from dataclasses import dataclass, replace
from datetime import datetime

from msgspec.structs import replace as replace_struct

from ppcfetch.archive.ad import ArchivePage
from ppcfetch.archive.wire.page import PAGE_SIZE
from ppcfetch.checks.lifecycle.reading import MAX_READING_TIME, ListingEnd, Reading
from ppcfetch.checks.paging.checkpoint import Checkpoint


@dataclass(frozen=True, slots=True)
class RequestTimes:
    """The database's time shortly before a request, and after its response. None if unknown."""

    sent_at: datetime | None = None
    received_at: datetime | None = None


def note_page(
    before: Checkpoint, after: Checkpoint, page: ArchivePage, times: RequestTimes, *, found: int
) -> Checkpoint:
    """Add a page to the readings of the checkpoint `after`. Earlier pages have `found` ads."""
    reading = _reading_of_pass(before, after, page, times)
    if reading.end is ListingEnd.EMPTY:
        reading = replace_struct(reading, empty_after=found)
    return _with_reading(before, after, reading)


def _reading_of_pass(
    before: Checkpoint, after: Checkpoint, page: ArchivePage, times: RequestTimes
) -> Reading:
    """Return the reading of the current pass, after one more page."""
    earlier = before.rereading if before.lap else before.reading
    top_at, delayed_at = times.sent_at, None
    if before.lap_pages:
        top_at, delayed_at = earlier.top_at, earlier.delayed_at
        is_late = top_at and times.received_at and times.received_at - top_at > MAX_READING_TIME
        if is_late and delayed_at is None:
            position = None if before.dirty else before.oldest  # An unsorted listing has none.
            delayed_at = position or top_at

    end = _end_of_pass(before, after, page, is_delayed=delayed_at is not None)
    if before.lap_pages and earlier.end is ListingEnd.FAULT:
        end = ListingEnd.FAULT
    is_intact = end is not ListingEnd.FAULT and not after.dirty
    back_to = after.oldest if is_intact else earlier.back_to
    return Reading(top_at, back_to, delayed_at, end)


def _end_of_pass(
    before: Checkpoint, after: Checkpoint, page: ArchivePage, *, is_delayed: bool
) -> ListingEnd:
    """Return how a page ends the part of its pass that has no gap."""
    if page.is_mostly_unusable:
        return ListingEnd.FAULT
    has_rows = bool(page.ads or page.dropped_rows)
    # Only pass 0 may find an empty page, and only at the end of the listing.
    if not has_rows and (before.lap or page.next_cursor):
        return ListingEnd.FAULT
    if not has_rows and before.cursor:
        # During a delay, all remaining ads may well have moved to the top.
        return ListingEnd.UNSURE if is_delayed else ListingEnd.EMPTY
    if after.until and after.oldest and after.oldest < after.until:
        return ListingEnd.FAR_ENOUGH
    if page.next_cursor is not None:
        return ListingEnd.NONE
    if not page.is_full:
        return ListingEnd.LAST_PAGE
    # `assess` compares the ads of pass 0 with the total. For a later pass, only its pages can tell.
    is_cut = before.lap and page.total and after.lap_pages * PAGE_SIZE < page.total.lower
    return ListingEnd.FAULT if is_cut else ListingEnd.UNSURE


def _with_reading(before: Checkpoint, after: Checkpoint, current: Reading) -> Checkpoint:
    """Store the reading of the `current` pass. A later pass that catches up redates the check."""
    if not after.lap:
        return replace(after, reading=current)
    reading = before.reading
    if current.end is not ListingEnd.FAULT:
        if after.newest == before.until:  # No ad has moved since the previous pass began.
            reading = replace_struct(reading, top_at=current.top_at, delayed_at=None)
        elif current.end is not ListingEnd.NONE:
            reading = replace_struct(reading, top_at=current.top_at, delayed_at=current.delayed_at)
    return replace(after, reading=reading, rereading=current)
