"""How a walk continues after a page: where it ends, and when it starts again from the top.

The archive lists ads newest last shown first. An ad that is shown during a walk moves to the top,
where the walk has already been. So a walk runs in laps: lap 0 reads what the fetch asked for, and
each further lap reads from the top down to where the lap before it began. The walk ends once a lap
fits on one page, which is a look at one moment.

Only after such a last lap are ads reported as unseen. If ads move as fast as the walk reads, the
walk ends without one. The ads that it has missed were shown after it began, which is where the next
check looks.
"""

from collections.abc import Mapping
from dataclasses import dataclass, fields, replace
from datetime import datetime
from math import ceil
from typing import Any

from ppcfetch.archive.ad import ArchivePage
from ppcfetch.archive.order import reached, times_of, without_strays
from ppcfetch.archive.wire.page import PAGE_SIZE
from ppcfetch.errors import WaitReason
from ppcfetch.queue.job import Job

MAX_LAPS = 20
"""Laps after lap 0. What an archive changes faster than that is left to the next fetch."""
NOTHING_LEFT = "the archive answered nothing for a cursor that it gave"
LOOKS_AT_NOTHING = 3
"""How often the archive must say so, each time later than before, to be believed."""
MAX_RESTARTS = 5
"""After rejected cursors, in one walk. Each repeats the requests of its lap."""
_LONG_LAP = 20
"""From so many pages on, one more at the top adds at most 5 % to a provider's bill."""
_HOPELESS_READS = 4
"""How many times a walk reads the pages that its ads fill, before it may give up.

Catching up with two million ads at Google's pace takes up to 1.7 times their pages, and twice that
if all the ads move during an outage.
"""
_HOPELESS_EXTRA_PAGES = 20
"""The fewest pages that a walk reads beyond those that its ads fill, before it may give up."""
_SHRINKING_SHARE = 0.75
"""A lap below this share of the walk's average lap shows that the walk is catching up."""

_TIMES = frozenset({"oldest", "newest", "until"})


@dataclass(frozen=True, slots=True)
class Checkpoint:
    """What is stored of a walk; the queue keeps it as JSON and does not read it."""

    cursor: str | None = None
    """Of the next page; None at the top."""
    mark: str | None = None
    """An earlier cursor of this lap, kept to notice a walk that goes in circles; see `repeat`."""
    oldest: datetime | None = None
    """How far back the lap has read so far."""
    newest: datetime | None = None
    """Newest last shown time on the lap's first page."""
    until: datetime | None = None
    """The lap ends at the first ad last shown before; None: at the archive's end."""
    lap: int = 0
    lap_pages: int = 0
    """Stored pages of this lap."""
    whole: bool = False
    """Whether lap 0 goes, or went, to the archive's end."""
    dirty: bool = False
    """Whether a page broke the archive's order: ads may have been missed."""
    restarted: bool = False
    """Whether a cursor was of no use, so that a lap began again."""
    ended: bool = False
    restarts: int = 0
    rejected_after: int = 0
    """How many pages this lap had when its cursor was last rejected."""
    identifies: bool = False
    """Whether an advertiser has no ads, so that the last step asks whether it exists."""
    provider: str | None = None
    """The provider that issued the cursor; None if the archive itself did."""
    leaves_top: bool = False
    """Whether ads that move to the top during a short lap are left to the next fetch."""
    is_old: bool = False
    """Whether the walk has stood still since it got the cursor, which may have expired."""

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> "Checkpoint":
        """Return the checkpoint that `to_json` made."""
        times = {name: datetime.fromisoformat(stored[name]) for name in _TIMES & stored.keys()}
        return cls(**{**stored, **times})

    def to_json(self) -> dict[str, Any]:
        """Return what differs from a walk that has not begun, with times in ISO 8601."""
        values = {each.name: getattr(self, each.name) for each in fields(self)}
        return {
            name: value.isoformat() if isinstance(value, datetime) else value
            for name, value in values.items()
            if value not in {None, False}
        }

    @property
    def saw_all(self) -> bool:
        """Whether an ad that this ended walk did not find is not in the archive."""
        return self.whole and not self.dirty and self.lap_pages == 1

    @property
    def may_restart(self) -> bool:
        """Whether a rejected cursor may have expired; twice at the same page is another fault."""
        is_elsewhere = not self.restarted or self.lap_pages != self.rejected_after
        return self.cursor is not None and is_elsewhere and self.restarts < MAX_RESTARTS

    @property
    def is_repeat(self) -> bool:
        """Whether the next page has been stored once, but came without a cursor."""
        return self.mark == self.repeat().mark

    def repeat(self) -> "Checkpoint":
        """Return the same place, with a note that its page is asked for a second time.

        The note stands in `mark`, because release 0.12.0 refuses a checkpoint with a new key.
        """
        return replace(self, mark=f"repeat after {self.lap_pages} pages")

    def restart(self) -> "Checkpoint":
        """Return the beginning of the same lap, after the archive has rejected its cursor."""
        return Checkpoint(
            until=self.until,
            lap=self.lap,
            whole=self.whole,
            dirty=self.dirty,
            restarted=True,
            restarts=self.restarts + 1,
            rejected_after=self.lap_pages,
        )

    def from_the_top(self) -> "Checkpoint":
        """Return the beginning of the same lap, for a source that cannot use another's cursor."""
        return replace(self.restart(), restarts=self.restarts, rejected_after=0)

    def is_cycle(self, next_cursor: str | None) -> bool:
        """Return whether the lap has had the next cursor before, so that it would never end."""
        return next_cursor is not None and next_cursor in {self.cursor, self.mark}


def checkpoint_after(
    before: Checkpoint, page: ArchivePage, *, walk_pages: int = 0, found: int = 0
) -> Checkpoint:
    """Return the checkpoint after a page that is about to be stored.

    A page that breaks the order takes `until` away: the lap then reads to the archive's end. So
    does an end of lap 0 that comes before any ad older than `until`: it has read everything there
    is. Ads without a date and single rows out of order are ignored.

    `walk_pages` counts the pages of all laps, including this page, and `found` the different ads
    so far. With both, a walk that cannot catch up with the top ends before `MAX_LAPS`.
    """
    times = times_of(page.ads)
    shown = without_strays(times) or times
    at_end = page.next_cursor is None
    oldest = min(shown, default=None) if at_end else reached(page.ads)
    dirty = before.dirty or not keeps_order(before, page)
    until = None if dirty else before.until
    arrived = until is not None and oldest is not None and oldest < until
    if at_end and not arrived and not before.lap:
        until = None
    pages = before.lap_pages + 1
    # Brent: the mark moves whenever the number of pages is a power of two. Any circle of cursors
    # then meets it within two rounds, however long the walk is.
    moves_mark = pages & (pages - 1) == 0
    walked = Checkpoint(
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
        ended=at_end or arrived,
        leaves_top=before.leaves_top,
    )
    return walked if _is_hopeless(walked, walk_pages, found) else _next_lap(walked)


def newest_on(page: ArchivePage) -> datetime | None:
    """Return the newest last shown time of a page, without single rows that are out of order."""
    times = times_of(page.ads)
    return max(without_strays(times) or times, default=None)


def is_suspicious_end(job: Job, before: Checkpoint, page: ArchivePage) -> bool:
    """Return whether nothing follows a cursor of the archive, and it is too early to believe that.

    All remaining ads may have been shown again and be at the top now, where the next lap finds
    them. But the archive may also be mistaken, so it is asked several times.
    """
    if before.cursor is None or page.ads or page.next_cursor is not None:
        return False
    return job.attempts + 1 < LOOKS_AT_NOTHING or job.wait_reason is not WaitReason.EMPTY_PAGE


def lacks_cursor(before: Checkpoint, page: ArchivePage) -> bool:
    """Return whether a full page ends the list, although more of the wanted ads may follow."""
    if page.next_cursor is not None or not page.is_full or page.total is None:
        return False
    if (before.lap_pages + 1) * PAGE_SIZE >= page.total.upper:
        return False
    would_go_on = checkpoint_after(before, replace(page, next_cursor="any"))
    return would_go_on.lap == before.lap and not would_go_on.ended


def has_doubted_reply(job: Job) -> bool:
    """Return whether the job has had a reply to this request, and has not believed it.

    Any reason counts once an attempt has failed, since a wait for a limit overwrites the reason.
    """
    return job.attempts > 0 and job.wait_reason is not None


def keeps_order(before: Checkpoint, page: ArchivePage) -> bool:
    """Return whether ads come newest last shown first, also compared with the page before."""
    ceiling = before.oldest
    if ceiling and not ceiling.microsecond:  # Perhaps from a provider, which drops the fraction.
        ceiling = ceiling.replace(microsecond=999_999)
    return without_strays(times_of(page.ads), ceiling) is not None


def _is_hopeless(walked: Checkpoint, walk_pages: int, found: int) -> bool:
    """Return whether a walk has read its ads several times over, and its laps do not shrink.

    For 1,500 ads, a lap of 15 pages and four of 13 are hopeless. Neither sign is enough alone: a
    walk that catches up slowly reads many pages too, and a single outage makes one lap long.
    """
    if not found:
        return False
    filled_pages = ceil(found / PAGE_SIZE)
    page_budget = max(_HOPELESS_READS * filled_pages, filled_pages + _HOPELESS_EXTRA_PAGES)
    average_lap = walk_pages / (walked.lap + 1)
    return walk_pages >= page_budget and walked.lap_pages >= _SHRINKING_SHARE * average_lap


def _next_lap(walked: Checkpoint) -> Checkpoint:
    """Return the start of the next lap if one is needed, else the checkpoint as it is."""
    is_short = walked.lap_pages < (_LONG_LAP if walked.leaves_top else 2)
    if not walked.ended or is_short or walked.dirty or walked.lap == MAX_LAPS:
        return walked
    # Many ads may share the newest time and fill several pages. If no newer one has come since the
    # lap before, that lap already saw them all. A top without dates would never say so.
    is_still = walked.lap > 0 and walked.newest in {walked.until, None}
    top = walked.newest or walked.until
    if is_still or top is None:
        return walked
    return Checkpoint(
        until=top,
        lap=walked.lap + 1,
        whole=walked.whole,
        restarted=walked.restarted,
        restarts=walked.restarts,
    )
