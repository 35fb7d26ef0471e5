"""Decide which of a domain's ads an ended check has covered, and as of when.

The archive lists the most recently shown ads first. A **gap** is a part of that listing which a
check may have missed: either its end (see `remainder`), or ads that jumped to its top while the
check was delayed.

A gap is **recent** if it may hide ads that are running, or were shown since the previous check. A
check with a recent gap proves that ads exist, but not that any ad has stopped.
"""

from dataclasses import dataclass
from datetime import datetime

from ppcfetch.archive.ad import TotalRange
from ppcfetch.checks.lifecycle.reading import MAX_READING_TIME, ListingEnd, Reading, running_since
from ppcfetch.checks.lifecycle.remainder import EarlierChecks, Remainder, find_remainder

_MIN_LISTED_FRACTION = 0.75


@dataclass(frozen=True, slots=True)
class Coverage:
    """The part of the listing that a check has read."""

    as_of: datetime
    """The time that the check's result describes."""
    remainder: Remainder = Remainder.NOTHING
    gap_before: datetime | None = None
    """Ads that were last shown before this time may be missing. None if nothing remains."""
    has_recent_gap: bool = False
    was_slow: bool = False

    @property
    def broke_off(self) -> bool:
        """Whether the listing has ended too early, through a fault of the archive."""
        return self.remainder is Remainder.WITHHELD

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
) -> Coverage:
    """Return the coverage of a check that ends `now`, with `found` ads of the archive's `total`.

    For example, a listing that ends on a full page after 300 of "700 to 800" ads has broken off.
    If the last of those ads was shown a month ago, the gap is not recent.
    """
    # A slow check has not seen what was shown after it read the top, so its result is that old.
    top_read_at = reading.top_read_at or now
    was_slow = now - top_read_at > MAX_READING_TIME
    as_of = top_read_at if was_slow else now

    remainder = find_remainder(reading, found, total, earlier)
    has_gap_at_top = reading.may_lack_running_ads or remainder is Remainder.MOVED
    if remainder is Remainder.NOTHING:
        return Coverage(as_of, has_recent_gap=has_gap_at_top, was_slow=was_slow)

    read_back_to = reading.read_back_to or as_of  # Without a usable page, it has read nothing.
    has_read_recent_ads = read_back_to < _recent_since(as_of, earlier)
    gap_before = read_back_to
    if _has_holes(reading, found, total):
        gap_before = as_of
    return Coverage(
        as_of,
        remainder,
        gap_before=gap_before,
        has_recent_gap=has_gap_at_top or not has_read_recent_ads,
        was_slow=was_slow,
    )


def _recent_since(as_of: datetime, earlier: EarlierChecks) -> datetime:
    """Return how far back a check must read for all running ads, and all since the last check."""
    if earlier.stored_until is None:
        return running_since(as_of)
    return min(running_since(as_of), earlier.stored_until)


def _has_holes(reading: Reading, found: int, total: TotalRange | None) -> bool:
    """Return whether a listing ends normally, and yet lacks over a quarter of its total.

    The missing ads may then be of any age, so the gap is the whole listing and not just its end.
    """
    if reading.end is not ListingEnd.LAST_PAGE or total is None:
        return False
    return found < _MIN_LISTED_FRACTION * total.lower
