"""Advance a check's checkpoint by one page, and decide whether it needs another pass.

The listing has the most recently shown ads first, so an ad that is shown during a check moves to
the top, which was already read. A check therefore makes several passes (`lap`). Pass 0 reads the
requested range, and each later pass reads from the top down to where the previous pass began. The
check ends once a pass fits on one page, which is a consistent snapshot.

Only after such a pass are stored ads reported as unseen. If ads move as fast as the check reads, it
gives up. The ads that it missed were shown after it began, so the domain's next check finds them.

An interrupted check (`is_held_up`) may have missed hours or weeks of showings. It reads the first
page again, and goes on only if that page shows that a few more will catch up.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from math import ceil, inf

from ppcfetch.archive.ad import PAGE_SIZE, ArchivePage
from ppcfetch.archive.order import last_shown_times, listed_back_to, without_strays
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
_CATCH_UP_PAGES = 10
"""An interrupted check may reread this many pages, or a tenth of its pages if that is more. It
never rereads more than half of its pages."""
_CATCH_UP_RATIO = 0.75
"""A pass shorter than this fraction of the average pass shows that the check is catching up."""


def checkpoint_after(
    before: Checkpoint,
    page: ArchivePage,
    *,
    total_pages: int = 0,
    found: int = 0,
    times: RequestTimes = RequestTimes(),  # noqa: B008 - it is frozen
    searches_left: float = inf,
) -> Checkpoint:
    """Return the checkpoint after a page that is about to be stored.

    Ads without a date, and single rows out of order, are ignored.

    `total_pages` counts the pages of all passes, including this page, and `found` the distinct ads
    so far. With both, a check that cannot catch up with the top ends before `MAX_EXTRA_PASSES`.
    `searches_left` is how many more searches the check may use at a provider.
    """
    is_first_pass = before.lap == 0
    pages_in_pass = before.lap_pages + 1
    is_listing_end = page.next_cursor is None
    oldest = min(_ordered_times(page), default=None) if is_listing_end else listed_back_to(page.ads)

    # `until` is the time back to which the pass reads. None means the end of the listing.
    is_unsorted = before.dirty or not keeps_order(before, page)
    until = None if is_unsorted else before.until
    is_far_enough = until is not None and oldest is not None and oldest < until
    if is_first_pass and is_listing_end and not is_far_enough:  # The check has read everything.
        until = None

    # Brent's cycle detection: a cursor is remembered whenever the page count is a power of two. Any
    # cycle of cursors then meets that cursor within two rounds, however long the listing is.
    remembers_cursor = pages_in_pass.bit_count() == 1
    after = Checkpoint(
        cursor=page.next_cursor,
        mark=page.next_cursor if remembers_cursor else before.mark,
        oldest=oldest or before.oldest,
        newest=newest_on(page) if pages_in_pass == 1 else before.newest,
        until=until,
        lap=before.lap,
        lap_pages=pages_in_pass,
        whole=(until is None) if is_first_pass else before.whole,
        dirty=is_unsorted,
        restarted=before.restarted,
        restarts=before.restarts,
        rejected_after=before.rejected_after,
        ended=is_listing_end or is_far_enough,
        leaves_top=before.leaves_top,
        is_held_up=before.is_held_up,
        read_at=times.received_at,
    )
    after = note_page(before, after, page, times, found=found)
    if after.is_held_up and not is_first_pass and not after.ended:
        ad_count = found
        if after.whole and page.total:  # Most ads may have moved to the top before they were found.
            ad_count = max(found, page.total.middle)
        affordable_pages = min(_catch_up_pages_left(total_pages, ad_count), searches_left)
        is_worthwhile = after.reading.may_lack_running_ads and not after.dirty
        is_in_reach = _estimate_pages_left(after, page) <= affordable_pages
        return replace(after, ended=not (is_worthwhile and is_in_reach))
    if _cannot_catch_up(after, total_pages, found) or not _needs_another_pass(after):
        return after
    return _start_next_pass(after)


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


def _estimate_pages_left(after: Checkpoint, page: ArchivePage) -> float:
    """Return how many more pages a pass needs, if each covers as much time as `page` does.

    If the page covers 20 minutes, and the pass must read back a further hour, it needs 3 pages.
    """
    newest = newest_on(page)
    if not (newest and after.oldest and after.until and newest > after.oldest):
        return inf
    return max((after.oldest - after.until) / (newest - after.oldest), 1)


def _catch_up_pages_left(total_pages: int, ad_count: int) -> int:
    """Return how many more pages an interrupted check may read, after `total_pages`."""
    filled_pages = ceil(ad_count / PAGE_SIZE)
    extra_pages = min(max(_CATCH_UP_PAGES, filled_pages // 10), ceil(filled_pages / 2))
    return filled_pages + extra_pages - total_pages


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


def _needs_another_pass(after: Checkpoint) -> bool:
    """Return whether a pass has ended, and ads may have moved to the top while it was read."""
    if not after.ended or after.lap == MAX_EXTRA_PASSES:
        return False
    # A one-page pass has missed nothing, and an unsorted listing has no top to catch up with.
    if after.lap_pages == 1 or after.dirty:
        return False
    # A further pass would catch up with this one, but not with the ads that this one has missed.
    if after.rereading.end is ListingEnd.FAULT:
        return False
    if _may_skip_top(after) and not after.reading.may_lack_running_ads:
        return False
    if after.lap == 0:
        return after.newest is not None or after.until is not None
    # Many ads may share the newest time and fill several pages. If that time is unchanged, the last
    # pass saw them all. A top without dates counts as unchanged, or passes would never end.
    return after.newest is not None and after.newest != after.until


def _may_skip_top(after: Checkpoint) -> bool:
    """Return whether rereading the top would add too much to the bill for a pass this short."""
    return after.leaves_top and after.lap_pages < _LONG_PASS_PAGES


def _start_next_pass(after: Checkpoint) -> Checkpoint:
    return Checkpoint(
        until=after.newest or after.until,
        lap=after.lap + 1,
        read_at=after.read_at,
        reading=after.reading,
        is_held_up=after.is_held_up or _may_skip_top(after),
        whole=after.whole,
        restarted=after.restarted,
        restarts=after.restarts,
    )
