"""The saved state of a walk: a job that pages through the archive's listing of a domain's ads.

The listing has the most recently shown ads first, so an ad that is shown during a walk moves to the
top, which the walk has already read. A walk therefore makes several passes (`lap`). Pass 0 reads
the requested range, and each later pass reads from the top down to where the previous pass began.
The walk ends once a pass fits on one page, which is a consistent snapshot.

Only after such a pass are stored ads reported as unseen. If ads move as fast as the walk reads, it
gives up. The ads that it missed were shown after it began, so the domain's next check finds them.
A walk that was held up does not try to catch up at all: it reads only the first page again.

The walk notes how its passes went in a `Reading`, from which `refresh.reading` decides what the
check knows.
"""

from collections.abc import Mapping
from dataclasses import dataclass, fields, replace
from datetime import datetime
from math import ceil
from typing import Any

import msgspec
from msgspec.structs import replace as replace_struct

from ppcfetch.archive.ad import ArchivePage
from ppcfetch.archive.order import last_shown_times, listed_back_to, without_strays
from ppcfetch.archive.wire.page import PAGE_SIZE
from ppcfetch.errors import WaitReason
from ppcfetch.fetching.refresh.reading import MAX_READING_TIME, ListingEnd, Reading
from ppcfetch.queue.job import Job

MAX_LAPS = 20
"""The most passes after pass 0. Any further changes are left to the next check."""
EMPTY_PAGE_ERROR = "the archive answered nothing for a cursor that it gave"
EMPTY_PAGE_TRIES = 3
"""An empty page after a cursor is accepted only after this many tries, with growing delays."""
MAX_RESTARTS = 5
"""The most restarts after rejected cursors in one walk. Each repeats the requests of its pass."""
_LONG_PASS_PAGES = 20
"""After a pass this long, rereading the first page adds at most 5 % to a provider's bill."""
_GIVE_UP_FACTOR = 4
"""A walk may give up only after reading this many times the pages that its ads fill.

Catching up with two million ads at Google's pace takes up to 1.7 times their pages, and twice that
if all the ads move during an outage.
"""
_GIVE_UP_EXTRA_PAGES = 20
"""The fewest pages that a walk reads beyond those that its ads fill, before it may give up."""
_CATCH_UP_RATIO = 0.75
"""A pass shorter than this fraction of the average pass shows that the walk is catching up."""

_TIME_FIELDS = frozenset({"oldest", "newest", "until", "read_at"})
_READING_FIELDS = frozenset({"reading", "rereading"})


@dataclass(frozen=True, slots=True)
class Checkpoint:
    """Where a walk resumes. Each field is a key of `jobs.checkpoint`, unless it has its default."""

    # The position in the current pass.
    cursor: str | None = None
    """The cursor of the next page; None for the first page."""
    mark: str | None = None
    """An earlier cursor of this pass, kept to detect cycles."""
    oldest: datetime | None = None
    """The oldest last-shown time that this pass has reached."""
    newest: datetime | None = None
    """The newest last-shown time on this pass's first page."""
    until: datetime | None = None
    """The pass ends at the first ad last shown before this time; if None, at the listing's end."""
    lap: int = 0
    """The number of the current pass, from 0."""
    lap_pages: int = 0
    """The number of pages stored in this pass."""
    read_at: datetime | None = None
    """When the latest page arrived."""

    # What has happened so far.
    reading: Reading = Reading()  # noqa: RUF009 - it is frozen
    """How pass 0 went, dated by the latest pass that has caught up with the one before it."""
    rereading: Reading = Reading()  # noqa: RUF009 - it is frozen
    """How the current pass is going, unless it is pass 0."""
    whole: bool = False
    """Whether pass 0 reads, or has read, to the end of the listing."""
    dirty: bool = False
    """Whether a page was out of order, so that ads may have been missed."""
    restarted: bool = False
    """Whether a pass had to restart because its cursor was unusable."""
    ended: bool = False
    """Whether the walk has finished."""
    restarts: int = 0
    """How often the walk has restarted a pass because its cursor was rejected."""
    rejected_after: int = 0
    """How many pages this pass had when its cursor was last rejected."""
    # How to send the next requests.
    is_repeat: bool = False
    """Whether the next page is requested a second time, because it came without a cursor."""
    identifies: bool = False
    """Whether the next request asks if the advertiser exists, because its listing was empty."""
    provider: str | None = None
    """The provider that issued the cursor; None if the archive itself did."""
    leaves_top: bool = False
    """Whether to save billed requests by not rereading the top after a short pass."""
    is_held_up: bool = False
    """Whether the walk was interrupted, so that it reads only one page of any further pass."""
    is_old: bool = False
    """Whether the cursor may have expired, because the walk was interrupted for a while."""

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> "Checkpoint":
        """Return the checkpoint that `to_json` made."""
        times = {
            name: datetime.fromisoformat(stored[name]) for name in _TIME_FIELDS & stored.keys()
        }
        readings = {
            name: msgspec.convert(stored[name], Reading) for name in _READING_FIELDS & stored.keys()
        }
        return cls(**{**stored, **times, **readings})

    def to_json(self) -> dict[str, Any]:
        """Return the fields that differ from their defaults, with times in ISO 8601."""
        values = {field.name: getattr(self, field.name) for field in fields(self)}
        return {
            name: value.isoformat() if isinstance(value, datetime) else msgspec.to_builtins(value)
            for name, value in values.items()
            if value not in {None, False, Reading()}
        }

    @property
    def saw_all(self) -> bool:
        """Whether this finished walk is certain to have found every ad in the listing."""
        has_caught_up = not self.lap or self.reading.top_at == self.rereading.top_at
        return self.whole and not self.dirty and self.lap_pages == 1 and has_caught_up

    @property
    def may_restart(self) -> bool:
        """Whether to restart after a rejected cursor, which has probably just expired.

        A second rejection at the same page must have another cause, so restarting would not help.
        """
        is_other_page = not self.restarted or self.lap_pages != self.rejected_after
        return self.cursor is not None and is_other_page and self.restarts < MAX_RESTARTS

    def restart(self) -> "Checkpoint":
        """Return the start of the same pass, after the archive has rejected its cursor."""
        return Checkpoint(
            until=self.until,
            lap=self.lap,
            reading=self.reading if self.lap else Reading(),
            is_held_up=self.is_held_up and self.lap > 0,
            whole=self.whole,
            dirty=self.dirty,
            restarted=True,
            restarts=self.restarts + 1,
            rejected_after=self.lap_pages,
        )

    def from_the_top(self) -> "Checkpoint":
        """Return the start of the same pass after a change of provider, counting no restart."""
        return replace(self.restart(), restarts=self.restarts, rejected_after=0)

    def finish(self, *, has_fault: bool = False) -> "Checkpoint":
        """Return the end of a walk that does not go on. A fault in pass 0 leaves a gap."""
        has_gap = has_fault and not self.lap
        reading = replace_struct(self.reading, end=ListingEnd.FAULT) if has_gap else self.reading
        return replace(self, cursor=None, ended=True, reading=reading)

    def is_cycle(self, next_cursor: str | None) -> bool:
        """Return whether this pass has seen `next_cursor` before, so that it would never end."""
        return next_cursor is not None and next_cursor in {self.cursor, self.mark}


@dataclass(frozen=True, slots=True)
class RequestTimes:
    """The database's time shortly before a request, and after its response. None if unknown."""

    sent_at: datetime | None = None
    received_at: datetime | None = None


def checkpoint_after(
    before: Checkpoint,
    page: ArchivePage,
    *,
    walk_pages: int = 0,
    found: int = 0,
    times: RequestTimes = RequestTimes(),
) -> Checkpoint:
    """Return the checkpoint after a page that is about to be stored.

    `until` is cleared if the page is out of order, so that the pass reads to the end. It is also
    cleared if pass 0 reaches the listing's end first, since it has then read everything. Ads
    without a date and single rows out of order are ignored.

    `walk_pages` counts the pages of all passes, including this page, and `found` the distinct ads
    so far. With both, a walk that cannot catch up with the top ends before `MAX_LAPS`.
    """
    shown_times = last_shown_times(page.ads)
    ordered_times = without_strays(shown_times) or shown_times
    at_end = page.next_cursor is None
    oldest = min(ordered_times, default=None) if at_end else listed_back_to(page.ads)
    dirty = before.dirty or not keeps_order(before, page)
    until = None if dirty else before.until
    reached_until = until is not None and oldest is not None and oldest < until
    if at_end and not reached_until and not before.lap:
        until = None
    pages = before.lap_pages + 1
    # Brent's cycle detection: the mark moves whenever the page count is a power of two. Any cycle
    # of cursors then meets the mark within two rounds, however long the walk is.
    moves_mark = pages & (pages - 1) == 0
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
        ended=at_end or reached_until or (before.is_held_up and before.lap > 0 and pages == 1),
        leaves_top=before.leaves_top,
        is_held_up=before.is_held_up,
        read_at=times.received_at,
    )
    after = _with_reading(before, after, _note_page(before, after, page, times))
    return after if _cannot_catch_up(after, walk_pages, found) else _next_pass(after)


def _note_page(
    before: Checkpoint, after: Checkpoint, page: ArchivePage, times: RequestTimes
) -> Reading:
    """Return the reading of the current pass, after one more page."""
    earlier = before.rereading if before.lap else before.reading
    top_at, delayed_at = times.sent_at, None
    if before.lap_pages:
        top_at, delayed_at = earlier.top_at, earlier.delayed_at
        is_late = top_at and times.received_at and times.received_at - top_at > MAX_READING_TIME
        if is_late and delayed_at is None:
            delayed_at = top_at if before.dirty else before.oldest or top_at

    end = _end_of_pass(before, after, page, is_delayed=delayed_at is not None)
    if before.lap_pages and earlier.end is ListingEnd.FAULT:
        end = ListingEnd.FAULT
    is_sound = end is not ListingEnd.FAULT and not after.dirty
    return Reading(top_at, after.oldest if is_sound else earlier.back_to, delayed_at, end)


def _end_of_pass(
    before: Checkpoint, after: Checkpoint, page: ArchivePage, *, is_delayed: bool
) -> ListingEnd:
    """Return how a page ends the part of its pass that has no gap."""
    if page.is_mostly_unusable:
        return ListingEnd.FAULT
    has_rows = bool(page.ads or page.dropped_rows)
    # Only the first pass of a check may find an empty listing.
    if not has_rows and (before.cursor or before.lap or page.next_cursor):
        # During a delay, all remaining ads may have moved to the top.
        may_be_over = is_delayed and page.next_cursor is None and not before.lap
        return ListingEnd.UNSURE if may_be_over else ListingEnd.FAULT
    if after.until and after.oldest and after.oldest < after.until:
        return ListingEnd.FAR_ENOUGH
    if page.next_cursor is not None:
        return ListingEnd.NONE
    return ListingEnd.UNSURE if page.is_full else ListingEnd.LAST_PAGE


def _with_reading(before: Checkpoint, after: Checkpoint, current: Reading) -> Checkpoint:
    """Store the reading of the `current` pass. A later pass that catches up redates the walk."""
    if not after.lap:
        return replace(after, reading=current)
    is_sound = current.end is not ListingEnd.FAULT
    if is_sound and after.newest == before.until:  # No ad has moved since the previous pass began.
        reading = replace_struct(before.reading, top_at=current.top_at, delayed_at=None)
    elif current.end in {ListingEnd.FAR_ENOUGH, ListingEnd.LAST_PAGE}:
        reading = replace_struct(
            before.reading, top_at=current.top_at, delayed_at=current.delayed_at
        )
    else:
        reading = before.reading
    return replace(after, reading=reading, rereading=current)


def newest_on(page: ArchivePage) -> datetime | None:
    """Return the newest last shown time of a page, without single rows that are out of order."""
    times = last_shown_times(page.ads)
    return max(without_strays(times) or times, default=None)


def is_suspicious_end(job: Job, before: Checkpoint, page: ArchivePage) -> bool:
    """Return whether a cursor led to an empty page that must be retried before it is accepted.

    All remaining ads may have moved to the top, where the next pass finds them. But the empty page
    may also be a fault of the archive.
    """
    if before.cursor is None or page.ads or page.next_cursor is not None:
        return False
    return job.attempts + 1 < EMPTY_PAGE_TRIES or job.wait_reason is not WaitReason.EMPTY_PAGE


def lacks_cursor(before: Checkpoint, page: ArchivePage) -> bool:
    """Return whether a full page has no next cursor, although more of the wanted ads may follow."""
    if page.next_cursor is not None or not page.is_full or page.total is None:
        return False
    if (before.lap_pages + 1) * PAGE_SIZE >= page.total.upper:
        return False
    # More ads are wanted if this pass would have continued, had the page come with a cursor.
    with_cursor = checkpoint_after(before, replace(page, next_cursor="any"))
    return with_cursor.lap == before.lap and not with_cursor.ended


def has_doubted_reply(job: Job) -> bool:
    """Return whether the job is retrying this request after a suspicious response.

    After a failed attempt any `wait_reason` counts, since waiting for a limit overwrites it.
    """
    return job.attempts > 0 and job.wait_reason is not None


def keeps_order(before: Checkpoint, page: ArchivePage) -> bool:
    """Return whether a page is sorted by last-shown time, and continues the previous page."""
    max_time = before.oldest
    if max_time and not max_time.microsecond:  # Perhaps from a provider, which drops the fraction.
        max_time = max_time.replace(microsecond=999_999)
    return without_strays(last_shown_times(page.ads), max_time) is not None


def _cannot_catch_up(after: Checkpoint, walk_pages: int, found: int) -> bool:
    """Return whether a walk has read its ads several times over, and its passes do not shrink.

    For 1,500 ads, a pass of 15 pages and four of 13 end the walk. Neither sign is enough alone: a
    walk that catches up slowly reads many pages too, and a single outage makes one pass long.
    """
    if not found:
        return False
    filled_pages = ceil(found / PAGE_SIZE)
    page_budget = max(_GIVE_UP_FACTOR * filled_pages, filled_pages + _GIVE_UP_EXTRA_PAGES)
    average_pass = walk_pages / (after.lap + 1)
    return walk_pages >= page_budget and after.lap_pages >= _CATCH_UP_RATIO * average_pass


def _next_pass(after: Checkpoint) -> Checkpoint:
    """Return the start of the next pass if one is needed, else the checkpoint as it is."""
    # A one-page pass has missed nothing.
    if not after.ended or after.lap_pages == 1 or after.dirty or after.lap == MAX_LAPS:
        return after
    # With `leaves_top`, a pass under 20 pages is accepted, unless it may lack running ads.
    is_cheap = after.leaves_top and after.lap_pages < _LONG_PASS_PAGES
    if is_cheap and not after.reading.may_lack_running_ads:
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
        is_held_up=after.is_held_up or is_cheap,
        whole=after.whole,
        restarted=after.restarted,
        restarts=after.restarts,
    )
