"""Decide whether more ads lie beyond the last one that a check has read.

The archive sometimes ends its listing of a domain's ads too early, and reports no error. Two things
can reveal that: the total that it announces, as a range such as "200 to 300" ads, and the ads that
earlier checks have stored. For example, a listing that ends after 100 of "200 to 300" ads has
withheld some, while one that ends after 234 is whole.

`tests/unit/checks/test_reading.py` has a table of examples.
"""

from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import Enum, auto

from ppcfetch.archive.ad import PAGE_SIZE, TotalRange
from ppcfetch.archive.order import ROWS_PER_STRAY
from ppcfetch.checks.lifecycle.reading import ListingEnd, Reading

LISTED_FOR = timedelta(days=358)
"""The archive drops an ad about a year after it was last shown. Until this age, we expect it."""


class Remainder(Enum):
    """What lies beyond the last ad that a check has read."""

    NOTHING = auto()
    """No ads, or only ads that earlier checks have stored."""
    UNREAD = auto()
    """Ads that the check has not asked for."""
    UNKNOWN = auto()
    """Perhaps more ads: 200 of "200 to 300" ads may be all of them, or the listing was cut."""
    MOVED = auto()
    """Ads that may have jumped to the top during a delay, where the next check would find them."""
    WITHHELD = auto()
    """Ads that the archive should have listed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EarlierChecks:
    """What a domain's earlier checks have found. The defaults mean that there were none."""

    stored_until: datetime | None = None
    """They have stored all ads that were last shown before this time."""
    is_size_known: bool = False
    missing_ads: int = 0
    """How many of their ads the current check has not found, although they should be listed."""
    found_a_day_ago: int | None = None
    """After how many ads the listing broke off a day or more ago, if never whole since."""


def find_remainder(
    reading: Reading, found: int, total: TotalRange | None, earlier: EarlierChecks
) -> Remainder:
    """Return what lies beyond the `found` ads of a check that has ended."""
    lacks_announced_ads = total is not None and is_below_total(found, total.lower)
    match reading.end:
        case ListingEnd.UNFINISHED:
            return Remainder.UNREAD
        case ListingEnd.FAR_ENOUGH:  # The check has left the older ads to earlier checks.
            if earlier.stored_until:
                return Remainder.NOTHING
            return Remainder.UNREAD
        case ListingEnd.FAULT:
            return Remainder.WITHHELD
        case ListingEnd.LAST_PAGE if lacks_announced_ads:
            if reading.delayed_from:  # The check was held up between two pages.
                return Remainder.MOVED
            return Remainder.WITHHELD
        case ListingEnd.LAST_PAGE:
            return Remainder.NOTHING
        case ListingEnd.ABRUPT | ListingEnd.EMPTY_PAGE:
            if lacks_announced_ads or _may_hide_stored_ads(found, total, earlier):
                return Remainder.WITHHELD
            return _judge_possible_cut(reading, found, total, earlier)


def _judge_possible_cut(
    reading: Reading, found: int, total: TotalRange | None, earlier: EarlierChecks
) -> Remainder:
    """Return the remainder of a listing that ends as a cut one would, but lacks no known ads."""
    met_empty_page = reading.found_before_empty_page > 0
    if met_empty_page and found > reading.found_before_empty_page:
        # The page was empty because its ads had jumped to the top, where the check found them.
        return Remainder.NOTHING
    if reading.end is ListingEnd.EMPTY_PAGE:
        return Remainder.WITHHELD
    if earlier.is_size_known or _has_reached_oldest_ads(reading):
        return Remainder.NOTHING
    total_allows_more = total is not None and found < total.upper
    if total_allows_more:
        return Remainder.UNKNOWN
    return Remainder.NOTHING


def is_below_total(ads: int, total_lower: int) -> bool:
    """Return whether some ads fall short of a total's lower bound by more than a few bad rows."""
    return ads + _tolerated_bad_rows(total_lower) < total_lower


def _may_hide_stored_ads(found: int, total: TotalRange | None, earlier: EarlierChecks) -> bool:
    """Return whether stored ads are missing, and nothing confirms that they have really gone."""
    if earlier.missing_ads <= 1:  # One ad may be a bad row.
        return False
    # If the total has no room for the missing ads, the archive has really removed them.
    if total is not None and found + earlier.missing_ads > total.upper:
        return False
    if earlier.found_a_day_ago is None:
        return True
    # A fault is unlikely to last, so a listing that ends at the same place as a day ago is whole.
    return abs(earlier.found_a_day_ago - found) > _tolerated_bad_rows(found)


def _has_reached_oldest_ads(reading: Reading) -> bool:
    """Return whether the last ads read are so old that the archive would list no older ones."""
    if reading.top_read_at is None or reading.read_back_to is None:
        return False
    return reading.top_read_at - reading.read_back_to >= LISTED_FOR


def _tolerated_bad_rows(ads: int) -> int:
    """Return how many ads a whole listing may lack because their rows were unusable.

    We allow one in `ROWS_PER_STRAY`, and one more. The tolerance stays below a page, so that
    a missing page is always noticed.
    """
    return min(ads // ROWS_PER_STRAY + 1, PAGE_SIZE // 2)
