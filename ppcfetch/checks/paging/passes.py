"""Advance a check's checkpoint by one page, and decide whether it needs another pass.

The archive lists the most recently shown ads first. Say that a check reads page 1 at 10:00, and an
ad from page 5 is shown at 10:01. That ad moves to page 1, the *top*, which was already read.

A check therefore makes several *passes*, numbered by `Checkpoint.lap`. Pass 0 reads the requested
range. Each later pass reads from the top down to where the previous pass began. The check has
*caught up* once a pass fits on one page, because one page is a consistent snapshot. Only then are
stored ads reported as unseen.

If ads move as fast as the check reads, it gives up. The ads that it missed were shown after it
began, so the domain's next check finds them.

Later passes are *limited* (`is_held_up`) if catching up could cost too much: after an interruption
of hours or weeks, or when a check at a paid provider had meant not to reread the top. A limited
pass reads the first page again, and goes on only if a few more pages will catch up.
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

The factor must leave room for checks that would succeed. At Google's pace, a check of two million
ads reads up to 1.7 times their pages before it catches up, and twice as many if all the ads move
during an outage.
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

    `total_pages` counts the pages of all passes, including this page, and `found` the distinct ads
    so far. With both, a check that cannot catch up with the top ends before `MAX_EXTRA_PASSES`.
    `searches_left` is how many more searches the check may use at a provider.
    """
    after = _advance_within_pass(before, page, read_at=times.received_at)
    after = note_page(before, after, page, times, found=found)

    is_limited_pass = after.is_held_up and not after.is_first_pass
    if is_limited_pass and not after.ended:
        ad_count = found
        if after.whole and page.total:  # Most ads may have moved to the top before they were found.
            ad_count = max(found, page.total.middle)
        affordable_pages = min(_catch_up_pages_left(total_pages, ad_count), searches_left)
        is_worthwhile = after.reading.may_lack_running_ads and not after.is_unsorted
        is_in_reach = _estimate_pages_left(after, page) <= affordable_pages
        return replace(after, ended=not (is_worthwhile and is_in_reach))

    if _cannot_catch_up(after, total_pages, found):
        return after
    if _needs_another_pass(after):
        return _start_next_pass(after)
    return after


def _advance_within_pass(
    before: Checkpoint, page: ArchivePage, *, read_at: datetime | None
) -> Checkpoint:
    """Move the position past a page. In the result, `ended` means only that this pass has ended.

    Ads without a date, and single rows out of order, are ignored.
    """
    pages_in_pass = before.lap_pages + 1
    is_listing_end = page.next_cursor is None

    newest = before.newest
    if pages_in_pass == 1:
        newest = newest_on(page)
    if is_listing_end:
        oldest = min(_ordered_times(page), default=None)
    else:
        oldest = listed_back_to(page.ads)

    # A pass loses its cut-off time, and so reads to the end of the listing, in two cases: a wanted
    # ad could be on any page, or the first pass has got to the end anyway.
    is_unsorted = before.is_unsorted or not keeps_order(before, page)
    cut_off = before.until
    is_past_cut_off = cut_off is not None and oldest is not None and oldest < cut_off
    is_far_enough = is_past_cut_off and not is_unsorted
    has_read_everything = before.is_first_pass and is_listing_end and not is_far_enough
    if is_unsorted or has_read_everything:
        cut_off = None

    reads_whole_listing = before.whole
    if before.is_first_pass:
        reads_whole_listing = cut_off is None

    # Brent's cycle detection: a cursor is remembered whenever the page count is a power of two. Any
    # cycle of cursors then meets that cursor within two rounds, however long the listing is.
    remembered_cursor = before.mark
    if pages_in_pass.bit_count() == 1:
        remembered_cursor = page.next_cursor

    return Checkpoint(
        cursor=page.next_cursor,
        mark=remembered_cursor,
        oldest=oldest or before.oldest,
        newest=newest,
        until=cut_off,
        lap_pages=pages_in_pass,
        read_at=read_at,
        whole=reads_whole_listing,
        dirty=is_unsorted,
        ended=is_listing_end or is_far_enough,
        # A page does not change these fields.
        lap=before.lap,
        restarted=before.restarted,
        restarts=before.restarts,
        rejected_after=before.rejected_after,
        leaves_top=before.leaves_top,
        is_held_up=before.is_held_up,
    )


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
    filled_pages = ceil(ad_count / PAGE_SIZE)
    extra_pages = min(max(_CATCH_UP_PAGES, filled_pages // 10), ceil(filled_pages / 2))
    return filled_pages + extra_pages - total_pages


def _cannot_catch_up(after: Checkpoint, total_pages: int, found: int) -> bool:
    """Return whether a check has read its ads several times over, and its passes do not shrink.

    Say that 1,500 ads fill 15 pages. If pass 0 reads 15 pages, and the next four passes read 13
    each, the check gives up: 67 pages exceed its budget of 60, and the last pass was barely shorter
    than the average.

    Neither sign is enough alone. A check that catches up slowly reads many pages too, and a single
    outage makes one pass long.
    """
    if not found:
        return False
    filled_pages = ceil(found / PAGE_SIZE)
    page_budget = max(_GIVE_UP_FACTOR * filled_pages, filled_pages + _GIVE_UP_EXTRA_PAGES)
    average_pass = total_pages / (after.lap + 1)
    is_shrinking = after.lap_pages < _CATCH_UP_RATIO * average_pass
    return total_pages >= page_budget and not is_shrinking


def _needs_another_pass(after: Checkpoint) -> bool:
    if not after.ended or after.lap == MAX_EXTRA_PASSES:
        return False
    # A one-page pass has missed nothing, and an unsorted listing has no top to catch up with.
    if after.lap_pages == 1 or after.is_unsorted:
        return False
    # A further pass would catch up with this one, but not with the ads that this one has missed.
    if after.rereading.end is ListingEnd.FAULT:
        return False
    if _may_skip_top(after) and not after.reading.may_lack_running_ads:
        return False
    if after.is_first_pass:  # The next pass needs a time back to which it reads.
        return after.newest is not None or after.until is not None
    # Many ads may share the newest time and fill several pages. If that time is unchanged, the last
    # pass saw them all. A top without dates counts as unchanged, or passes would never end.
    return after.newest is not None and after.newest != after.until


def _may_skip_top(after: Checkpoint) -> bool:
    """Return whether rereading the top would add too much to the bill for a pass this short."""
    return after.leaves_top and after.lap_pages < _LONG_PASS_PAGES


def _start_next_pass(after: Checkpoint) -> Checkpoint:
    # If the top is reread although the check wanted to save that cost, the pass is limited too.
    is_limited = after.is_held_up or _may_skip_top(after)
    return Checkpoint(
        until=after.newest or after.until,
        lap=after.lap + 1,
        read_at=after.read_at,
        reading=after.reading,
        is_held_up=is_limited,
        whole=after.whole,
        restarted=after.restarted,
        restarts=after.restarts,
    )
