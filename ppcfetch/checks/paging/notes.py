"""Record how far a check has read, so that `lifecycle.coverage` can tell whether it missed ads.

A check reads the archive's listing from its first page (the *top*) in one or more *passes*, because
ads move to the top while it reads. `passes` calls `note_page` for each page.

The record of a pass is a `Reading`: when it began, how far back it got, and what ended it. The
checkpoint keeps the record of pass 0 in `reading`, and that of the current later pass in
`rereading`. If pass 0 began at 10:00, and a pass that began at 10:05 catches up with the ads that
have moved, the check's result describes 10:05. So `reading` then gets that time.

Throughout, `before` and `after` are the checkpoints before and after the page.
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
    """Return the checkpoint `after` with the page recorded. Earlier pages had `found` ads."""
    record = _record_of_pass(before, after, page, times)
    if record.end in {ListingEnd.EMPTY_PAGE, ListingEnd.ABRUPT} and not page.ads:
        record = replace_struct(record, found_before_empty_page=found)
    if after.lap == 0:
        return replace(after, reading=record)
    first_pass = _redate_first_pass(before, after, later_pass=record)
    return replace(after, reading=first_pass, rereading=record)


def _record_of_pass(
    before: Checkpoint, after: Checkpoint, page: ArchivePage, times: RequestTimes
) -> Reading:
    """Return the record of the current pass, after one more page."""
    so_far = before.reading if before.lap == 0 else before.rereading
    is_first_page = before.lap_pages == 0
    if is_first_page:
        top_read_at = times.sent_at
        delayed_from = None
    else:
        top_read_at = so_far.top_read_at
        delayed_from = _delay_position(before, so_far, times.received_at)

    end = _end_of_pass(before, after, page, is_delayed=delayed_from is not None)
    if not is_first_page and so_far.end is ListingEnd.FAULT:  # No later page mends a fault.
        end = ListingEnd.FAULT

    # After a fault, or a page out of order, further pages do not extend the range that is covered.
    if end is ListingEnd.FAULT or after.dirty:
        read_back_to = so_far.read_back_to
    else:
        read_back_to = after.oldest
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
    """Return why the pass ends at this page, UNFINISHED if it goes on, or FAULT at a gap."""
    if page.is_mostly_unusable:
        return ListingEnd.FAULT

    if not page.ads and not page.dropped_rows:
        # Only pass 0 may find an empty page, and only at the end of the listing.
        if before.lap > 0 or page.next_cursor:
            return ListingEnd.FAULT
        if before.cursor and is_delayed:  # All remaining ads may well have moved to the top.
            return ListingEnd.ABRUPT
        if before.cursor:
            return ListingEnd.EMPTY_PAGE

    if after.until and after.oldest and after.oldest < after.until:  # The wanted range is read.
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
    """Return the record of pass 0. Once `later_pass` has caught up, the record gets its times."""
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
