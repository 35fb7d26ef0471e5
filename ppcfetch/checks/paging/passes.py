"""Advance a check's checkpoint by one page, and decide whether it needs another pass.

The listing has the most recently shown ads first, so an ad that is shown during a check moves to
the top, which was already read. A check therefore makes several passes (`lap`). Pass 0 reads the
requested range, and each later pass reads from the top down to where the previous pass began. The
check ends once a pass fits on one page, which is a consistent snapshot.

Only after such a pass are stored ads reported as unseen. If ads move as fast as the check reads, it
gives up. The ads that it missed were shown after it began, so the domain's next check finds them.
An interrupted check (`is_held_up`) does not try to catch up: it reads only the first page again.
"""

from collections.abc import Sequence
from datetime import datetime
from math import ceil

from ppcfetch.archive.ad import ArchivePage
from ppcfetch.archive.order import last_shown_times, listed_back_to, without_strays
from ppcfetch.archive.wire.page import PAGE_SIZE
from ppcfetch.checks.lifecycle.reading import ListingEnd
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.notes import RequestTimes, note_page

MAX_EXTRA_PASSES = 20
"""The most passes after pass 0. Any further changes are left to the next check."""
_LONG_PASS_PAGES = 20
"""After a pass this long, rereading the first page adds at most 5 % to a provider's bill."""
_GIVE_UP_FACTOR = 4
"""A check may give up only after reading this many times the pages that its ads fill.

Catching up with two million ads at Google's pace takes up to 1.7 times their pages, and twice that
if all the ads move during an outage.
"""
_GIVE_UP_EXTRA_PAGES = 20
"""The fewest pages that a check reads beyond those that its ads fill, before it may give up."""
_CATCH_UP_RATIO = 0.75
"""A pass shorter than this fraction of the average pass shows that the check is catching up."""


def checkpoint_after(
    before: Checkpoint,
    page: ArchivePage,
    *,
    total_pages: int = 0,
    found: int = 0,
    times: RequestTimes = RequestTimes(),  # noqa: B008 - it is frozen
) -> Checkpoint:
    """Return the checkpoint after a page that is about to be stored.

    `until` is cleared if the page is out of order, so that the pass reads to the end. It is also
    cleared if pass 0 reaches the listing's end first, since it has then read everything. Ads
    without a date and single rows out of order are ignored.

    `total_pages` counts the pages of all passes, including this page, and `found` the distinct ads
    so far. With both, a check that cannot catch up with the top ends before `MAX_EXTRA_PASSES`.
    """
    at_end = page.next_cursor is None
    oldest = min(_ordered_times(page), default=None) if at_end else listed_back_to(page.ads)
    dirty = before.dirty or not keeps_order(before, page)
    until = None if dirty else before.until
    reached_until = until is not None and oldest is not None and oldest < until
    if at_end and not reached_until and not before.lap:
        until = None
    pages = before.lap_pages + 1
    # Brent's cycle detection: the mark moves whenever the page count is a power of two. Any cycle
    # of cursors then meets the mark within two rounds, however long the listing is.
    moves_mark = pages.bit_count() == 1
    is_last_reread = before.is_held_up and before.lap > 0 and pages == 1
    after = Checkpoint(
        cursor=page.next_cursor,
        mark=page.next_cursor if moves_mark else before.mark,
        oldest=oldest or before.oldest,
        newest=before.newest if before.lap_pages else newest_on(page),
        until=until,
        lap=before.lap,
        lap_pages=pages,
        whole=before.whole if before.lap else until is None,
        dirty=dirty,
        restarted=before.restarted,
        restarts=before.restarts,
        rejected_after=before.rejected_after,
        ended=at_end or reached_until or is_last_reread,
        leaves_top=before.leaves_top,
        is_held_up=before.is_held_up,
        read_at=times.received_at,
    )
    after = note_page(before, after, page, times, found=found)
    return after if _cannot_catch_up(after, total_pages, found) else _next_pass(after)


def newest_on(page: ArchivePage) -> datetime | None:
    """Return the newest last shown time of a page, without single rows that are out of order."""
    return max(_ordered_times(page), default=None)


def _ordered_times(page: ArchivePage) -> Sequence[datetime]:
    times = last_shown_times(page.ads)
    return without_strays(times) or times


def keeps_order(before: Checkpoint, page: ArchivePage) -> bool:
    """Return whether a page is sorted by last-shown time, and continues the previous page."""
    max_time = before.oldest
    if max_time and not max_time.microsecond:  # Perhaps from a provider, which drops the fraction.
        max_time = max_time.replace(microsecond=999_999)
    return without_strays(last_shown_times(page.ads), max_time) is not None


def _cannot_catch_up(after: Checkpoint, total_pages: int, found: int) -> bool:
    """Return whether a check has read its ads several times over, and its passes do not shrink.

    For 1,500 ads, a pass of 15 pages and four of 13 end the check. Neither sign is enough alone: a
    check that catches up slowly reads many pages too, and a single outage makes one pass long.
    """
    if not found:
        return False
    filled_pages = ceil(found / PAGE_SIZE)
    page_budget = max(_GIVE_UP_FACTOR * filled_pages, filled_pages + _GIVE_UP_EXTRA_PAGES)
    average_pass = total_pages / (after.lap + 1)
    return total_pages >= page_budget and after.lap_pages >= _CATCH_UP_RATIO * average_pass


def _next_pass(after: Checkpoint) -> Checkpoint:
    """Return the start of the next pass if one is needed, else the checkpoint as it is."""
    # A one-page pass has missed nothing.
    if not after.ended or after.lap_pages == 1 or after.dirty or after.lap == MAX_EXTRA_PASSES:
        return after
    # A further pass would catch up with this one, but not with the ads that this one has missed.
    if after.rereading.end is ListingEnd.FAULT:
        return after
    # With `leaves_top`, a pass under 20 pages is accepted, unless it may lack running ads.
    may_skip_top = after.leaves_top and after.lap_pages < _LONG_PASS_PAGES
    if may_skip_top and not after.reading.may_lack_running_ads:
        return after
    # Many ads may share the newest time and fill several pages. If that time is unchanged, the
    # previous pass saw them all. A top without dates counts as unchanged, or passes would never
    # end.
    is_top_unchanged = after.lap > 0 and after.newest in {after.until, None}
    top_time = after.newest or after.until
    if is_top_unchanged or top_time is None:
        return after
    return Checkpoint(
        until=top_time,
        lap=after.lap + 1,
        read_at=after.read_at,
        reading=after.reading,
        is_held_up=after.is_held_up or may_skip_top,
        whole=after.whole,
        restarted=after.restarted,
        restarts=after.restarts,
    )
