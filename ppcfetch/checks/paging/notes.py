"""Record how far a check has read, so that `lifecycle.coverage` can tell whether it missed ads.

The archive lists the most recently shown ads first, so a place in the listing is a last-shown time.
An ad that is shown during a check jumps to the first page (the *top*), which was already read. So
after its first *pass* down the listing, a check makes later passes to collect the ads that moved.

Each pass has a record, a `Reading`: when it began, how far back it got, and what ended it. Only the
first pass's record is judged. Say that pass began at 10:00, and a pass at 10:05 collects all that
has moved. The check now knows the listing as of 10:05, so the first record is given that time.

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
    if after.is_first_pass:
        return replace(after, reading=record)
    first_pass = _redate_first_pass(before, after, later_pass=record)
    return replace(after, reading=first_pass, rereading=record)


def _record_of_pass(
    before: Checkpoint, after: Checkpoint, page: ArchivePage, times: RequestTimes
) -> Reading:
    old_record = before.reading if before.is_first_pass else before.rereading
    is_first_page = before.lap_pages == 0
    if is_first_page:
        top_read_at = times.sent_at
        delayed_from = None
    else:
        top_read_at = old_record.top_read_at
        delayed_from = _place_of_first_delay(before, old_record, times.received_at)

    end = _end_of_pass(before, after, page, is_delayed=delayed_from is not None)
    if not is_first_page and old_record.end is ListingEnd.FAULT:  # No later page mends a fault.
        end = ListingEnd.FAULT

    # After a fault, or a page out of order, further pages do not extend the range that is covered.
    if end is ListingEnd.FAULT or after.is_unsorted:
        read_back_to = old_record.read_back_to
    else:
        read_back_to = after.oldest
    return Reading(top_read_at, read_back_to, delayed_from, end)


def _place_of_first_delay(
    before: Checkpoint, old_record: Reading, received_at: datetime | None
) -> datetime | None:
    """Return the last-shown time that the pass had reached when a page first came late, if any."""
    if old_record.delayed_from is not None:
        return old_record.delayed_from
    if old_record.top_read_at is None or received_at is None:
        return None
    if received_at - old_record.top_read_at <= MAX_READING_TIME:
        return None
    if (
        before.is_unsorted or before.oldest is None
    ):  # An unsorted or undated listing has no position.
        return old_record.top_read_at
    return before.oldest


def _end_of_pass(
    before: Checkpoint, after: Checkpoint, page: ArchivePage, *, is_delayed: bool
) -> ListingEnd:
    """Return why the pass ends at this page, UNFINISHED if it goes on, or FAULT at a gap."""
    if page.is_mostly_unusable:
        return ListingEnd.FAULT

    is_empty = not page.ads and not page.dropped_rows
    lists_no_ads = before.is_first_pass and not before.cursor and not page.next_cursor
    if is_empty and not lists_no_ads:  # A domain without any ads simply has a last page.
        return _end_at_empty_page(before, page, is_delayed=is_delayed)

    wanted_back_to, reached = after.until, after.oldest
    if wanted_back_to and reached and reached < wanted_back_to:
        return ListingEnd.FAR_ENOUGH
    if page.next_cursor is not None:
        return ListingEnd.UNFINISHED
    if not page.is_full:
        return ListingEnd.LAST_PAGE
    return _end_at_full_page(after, page)


def _end_at_empty_page(before: Checkpoint, page: ArchivePage, *, is_delayed: bool) -> ListingEnd:
    # Only the first pass may find an empty page, and only at the end of the listing.
    if not before.is_first_pass or page.next_cursor:
        return ListingEnd.FAULT
    if is_delayed:  # All remaining ads may well have moved to the top.
        return ListingEnd.ABRUPT
    return ListingEnd.EMPTY_PAGE


def _end_at_full_page(after: Checkpoint, page: ArchivePage) -> ListingEnd:
    """Judge a full page without a cursor, where the listing may have ended or been cut."""
    if after.is_first_pass:  # `coverage` will compare its ads with the archive's total.
        return ListingEnd.ABRUPT
    # For a later pass, only the number of its pages can show that the listing was cut.
    if page.total and after.lap_pages * PAGE_SIZE < page.total.lower:
        return ListingEnd.FAULT
    return ListingEnd.ABRUPT


def _redate_first_pass(before: Checkpoint, after: Checkpoint, later_pass: Reading) -> Reading:
    """Return the first pass's record, with the times of `later_pass` if that has caught up."""
    first_pass = before.reading
    if later_pass.end is ListingEnd.FAULT:
        return first_pass
    # A later pass reads back to the time of the ad that was at the top in the previous pass.
    previous_top = before.until
    if after.newest == previous_top:  # The top is unchanged, so no ad has moved.
        return replace_struct(first_pass, top_read_at=later_pass.top_read_at, delayed_from=None)
    if later_pass.end is ListingEnd.UNFINISHED:  # The later pass is still going.
        return first_pass
    return replace_struct(
        first_pass, top_read_at=later_pass.top_read_at, delayed_from=later_pass.delayed_from
    )
