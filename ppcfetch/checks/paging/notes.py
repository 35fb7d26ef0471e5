"""Record how a check's passes are going, for `lifecycle.coverage` to decide what it has covered.

A pass is one reading of the archive's listing from its first page (the top), and `Checkpoint.lap`
is its number. `passes` explains why there are several, and calls this module for each page.

A `Reading` is the record of one pass: when it began, how far back it got, and what ended it. That
of pass 0 shows how far back the check has read. If pass 0 began at 10:00, and a pass that began at
10:05 catches up with it, the check's result describes 10:05.
"""

from dataclasses import dataclass, replace
from datetime import datetime

from msgspec.structs import replace as replace_struct

from ppcfetch.archive.ad import PAGE_SIZE, ArchivePage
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
    """Return the checkpoint `after` with the page recorded. Earlier pages have `found` ads."""
    reading = _reading_of_pass(before, after, page, times)
    if reading.end in {ListingEnd.EMPTY_PAGE, ListingEnd.ABRUPT} and not page.ads:
        reading = replace_struct(reading, found_before_empty_page=found)
    if after.lap == 0:
        return replace(after, reading=reading)
    return replace(after, reading=_redate_first_pass(before, after, reading), rereading=reading)


def _reading_of_pass(
    before: Checkpoint, after: Checkpoint, page: ArchivePage, times: RequestTimes
) -> Reading:
    """Return the reading of the current pass, after one more page."""
    so_far = before.reading if before.lap == 0 else before.rereading
    is_first_page = before.lap_pages == 0
    top_read_at = times.sent_at if is_first_page else so_far.top_read_at
    delayed_from = None if is_first_page else _delay_position(before, so_far, times.received_at)

    end = _end_of_pass(before, after, page, is_delayed=delayed_from is not None)
    if not is_first_page and so_far.end is ListingEnd.FAULT:  # No later page mends a fault.
        end = ListingEnd.FAULT
    is_intact = end is not ListingEnd.FAULT and not after.dirty
    read_back_to = after.oldest if is_intact else so_far.read_back_to
    return Reading(top_read_at, read_back_to, delayed_from, end)


def _delay_position(
    before: Checkpoint, so_far: Reading, received_at: datetime | None
) -> datetime | None:
    """Return the last-shown time that the pass had reached when a page first came late, if any."""
    if so_far.delayed_from is not None:
        return so_far.delayed_from
    if so_far.top_read_at is None or received_at is None:
        return None
    if received_at - so_far.top_read_at <= MAX_READING_TIME:
        return None
    if before.dirty or before.oldest is None:  # An unsorted or undated listing has no position.
        return so_far.top_read_at
    return before.oldest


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
        return ListingEnd.ABRUPT if is_delayed else ListingEnd.EMPTY_PAGE
    if after.until and after.oldest and after.oldest < after.until:
        return ListingEnd.FAR_ENOUGH
    if page.next_cursor is not None:
        return ListingEnd.UNFINISHED
    if not page.is_full:
        return ListingEnd.LAST_PAGE
    # A full page has no cursor. `assess` compares the ads of pass 0 with the archive's total, but
    # for a later pass only the number of its pages can show that the listing has broken off.
    if before.lap > 0 and page.total and after.lap_pages * PAGE_SIZE < page.total.lower:
        return ListingEnd.FAULT
    return ListingEnd.ABRUPT


def _redate_first_pass(before: Checkpoint, after: Checkpoint, later_pass: Reading) -> Reading:
    """Return the reading of pass 0, with the times of `later_pass` if that has caught up."""
    first_pass = before.reading
    if later_pass.end is ListingEnd.FAULT:
        return first_pass
    if after.newest == before.until:  # No ad has moved since the previous pass began.
        return replace_struct(first_pass, top_read_at=later_pass.top_read_at, delayed_from=None)
    if later_pass.end is ListingEnd.UNFINISHED:  # The later pass is still going.
        return first_pass
    return replace_struct(
        first_pass, top_read_at=later_pass.top_read_at, delayed_from=later_pass.delayed_from
    )
