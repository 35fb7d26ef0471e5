"""Decide what a check knows: how far back it has read without a gap, as of when, and how exactly.

A check pages through the archive's listing, which has the most recently shown ads first, and notes
in a `Reading` how that went. When the check ends, `assess` turns those notes into `Knowledge`. It
is the only rule for this, for all kinds of checks and at every source.

A **gap** is a part of the listing that the check may have missed. There are three causes:

- The listing *broke off*: it ended below its total, or one of its pages was unusable.
- The check was *delayed*. An ad that is shown meanwhile moves to the top, which was already read.
- The check was stopped before it had read all that it needs.

A gap is **recent** if it may hide running ads. A check with a recent gap proves that ads exist, but
not that any ad has stopped or gone.
"""

from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum

import msgspec

from ppcfetch.archive.ad import TotalRange
from ppcfetch.archive.order import ROWS_PER_STRAY
from ppcfetch.archive.wire.page import PAGE_SIZE
from ppcfetch.days import ARCHIVE_LAG, archive_day, start_of

MAX_READING_TIME = timedelta(minutes=2)
"""Pages that arrive within this time after the first page count as read at the same moment."""
_MIN_LISTED_FRACTION = 0.75
"""A listing that ends normally but below this fraction of its total may lack ads of any date."""


class ListingEnd(StrEnum):
    """What ended a pass through the listing. The values are stored in jobs' checkpoints."""

    NONE = "none"
    """The pass has not ended."""
    FAR_ENOUGH = "far_enough"
    """The pass has reached the time that it had to read back to."""
    LAST_PAGE = "last_page"
    """A page that is not full had no cursor."""
    UNSURE = "unsure"
    """A full page had no cursor, or a delayed cursor led to an empty page. Both are normal if no
    ads are left, but a listing that breaks off looks the same."""
    EMPTY = "empty"
    """A prompt cursor led to an empty page. That is a fault, unless the last ads have moved."""
    FAULT = "fault"
    """The cursors went in a circle, or a page had no rows, or mostly unusable ones."""


class Reading(msgspec.Struct, frozen=True, omit_defaults=True, forbid_unknown_fields=True):
    """How a check has read the listing so far. Positions are the last-shown times of ads."""

    top_at: datetime | None = None
    """When the check asked for the first page, or asked again and caught up with it."""
    back_to: datetime | None = None
    """The position that was reached in order and before any fault; None for the very top."""
    delayed_at: datetime | None = None
    """The position from which pages came more than `MAX_READING_TIME` after `top_at`."""
    end: ListingEnd = ListingEnd.NONE
    empty_after: int = 0
    """If the end is `EMPTY`, how many ads the check had found by then."""

    @property
    def may_lack_running_ads(self) -> bool:
        """Whether the check was delayed before it had read all running ads."""
        if self.top_at is None or self.delayed_at is None:
            return False
        return self.delayed_at >= _running_from(self.top_at)


@dataclass(frozen=True, slots=True, kw_only=True)
class EarlierChecks:
    """What a domain's earlier checks add to the assessment. The defaults mean a first check."""

    mark: datetime | None = None
    """A time before which all ads were already stored, usually the high-water mark."""
    missing_ads: int = 0
    """The known ads that this check has not found, and that are too young to have expired."""
    broke_off_after: int | None = None
    """The ads that the previous check found, if its listing broke off."""


@dataclass(frozen=True, slots=True)
class Knowledge:
    """What a check knows about a domain's ads."""

    as_of: datetime
    """The time that the result describes."""
    gap_at: datetime | None = None
    """The position before which ads may be missing; None if the check has read far enough."""
    broke_off: bool = False
    has_recent_gap: bool = False
    is_outdated: bool = False
    """Whether `as_of` is earlier than the check's end."""

    @property
    def is_exact(self) -> bool:
        """Whether the count of running ads is exact. Otherwise it is a lower bound."""
        return not (self.broke_off or self.has_recent_gap)


def assess(
    reading: Reading,
    *,
    now: datetime,
    found: int,
    total: TotalRange | None,
    earlier: EarlierChecks,
) -> Knowledge:
    """Return what a check knows that ends `now`, and has `found` ads of the archive's `total`.

    For example, a listing that ends on a full page after 300 of "700 to 800" ads has broken off.
    If the last of those ads was shown a month ago, the gap is not recent.
    """
    is_outdated = reading.top_at is not None and now - reading.top_at > MAX_READING_TIME
    as_of = reading.top_at if reading.top_at and is_outdated else now
    expected = total.lower if total else 0
    lacks_ads = is_below_total(found, expected)
    may_have_moved = False

    match reading.end:
        case ListingEnd.NONE:
            broke_off, ends_early = False, True
        case ListingEnd.FAR_ENOUGH:
            broke_off, ends_early = False, earlier.mark is None
        case ListingEnd.LAST_PAGE:
            # During a delay, the missing ads may have moved to the top. The next check shows that.
            may_have_moved = lacks_ads and reading.delayed_at is not None
            broke_off, ends_early = lacks_ads and not may_have_moved, lacks_ads
        # If ads were found after an empty page, the rest of the listing had moved to the top.
        case ListingEnd.UNSURE | ListingEnd.EMPTY if found > reading.empty_after:
            broke_off = ends_early = lacks_ads or _may_hide_known_ads(found, total, earlier)
        case _:  # a fault
            broke_off = ends_early = True

    gap_at = (reading.back_to or as_of) if ends_early else None
    # The check must cover the running ads, and all that was shown since the previous check.
    needed_back_to = min(_running_from(as_of), earlier.mark or as_of)
    ends_too_soon = gap_at is not None and gap_at >= needed_back_to
    has_recent_gap = reading.may_lack_running_ads or may_have_moved or ends_too_soon
    # Such a listing may lack its ads at any position, and lacks enough to fake any change.
    lacks_many_ads = lacks_ads and found < _MIN_LISTED_FRACTION * expected
    if reading.end is ListingEnd.LAST_PAGE and lacks_many_ads:
        gap_at = as_of
    return Knowledge(as_of, gap_at, broke_off, has_recent_gap, is_outdated)


def is_below_total(ads: int, total_lower: int) -> bool:
    """Return whether some ads fall short of a total's lower bound by more than a few bad rows."""
    return ads + _tolerated_missing_rows(total_lower) < total_lower


def _may_hide_known_ads(found: int, total: TotalRange | None, earlier: EarlierChecks) -> bool:
    """Return whether known ads are missing, and neither the total nor another check confirms it.

    If 200 ads of "200 to 300" are listed, 96 more may be hidden behind the cut, but not 2,300.
    """
    exceeds_total = total is not None and found + earlier.missing_ads > total.upper
    if earlier.missing_ads <= 1 or exceeds_total:
        return False
    previous = earlier.broke_off_after
    return previous is None or abs(previous - found) > _tolerated_missing_rows(found)


def _tolerated_missing_rows(ads: int) -> int:
    """Return how many rows an intact listing of `ads` ads may lack because they were unusable."""
    return min(ads // ROWS_PER_STRAY + 1, PAGE_SIZE // 2)


def _running_from(moment: datetime) -> datetime:
    """Return the earliest last-shown time of an ad that counts as running at this moment."""
    return start_of(archive_day(moment) - ARCHIVE_LAG)
