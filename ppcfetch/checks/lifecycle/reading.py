"""The record of how far a check has read the archive's listing of a domain's ads.

The listing has the most recently shown ads first, so a place in it is a last-shown time. An ad that
is shown while a check pages down the listing jumps to the top, which the check has already read.

`paging.notes` updates the record after each page, and `coverage` judges it when the check ends.
"""

from datetime import datetime, timedelta
from enum import StrEnum

import msgspec

from ppcfetch.days import ARCHIVE_LAG, archive_day, start_of

MAX_READING_TIME = timedelta(minutes=2)
"""A page that arrives more than this long after the top was read is *delayed*."""


class ListingEnd(StrEnum):
    """Why a check stopped reading down the listing. The values are stored in jobs' checkpoints."""

    UNFINISHED = "none"
    """The check is still reading, or was stopped."""
    FAR_ENOUGH = "far_enough"
    """The check had to read only the ads since a certain time, and has reached that time."""
    LAST_PAGE = "last_page"
    """The normal end: a partly filled page, with no cursor to a next page."""
    ABRUPT = "unsure"
    """A full page had no cursor, or a delayed page was empty. The listing may be whole or cut."""
    EMPTY_PAGE = "empty"
    FAULT = "fault"
    """The responses made no sense: cursors went in a circle, or most rows were unusable."""


class Reading(msgspec.Struct, frozen=True, omit_defaults=True, forbid_unknown_fields=True):
    """A check's progress through the listing, as stored in its job's checkpoint."""

    top_read_at: datetime | None = msgspec.field(default=None, name="top_at")
    """When the check last read the top of the listing."""
    read_back_to: datetime | None = msgspec.field(default=None, name="back_to")
    """The oldest last-shown time that it has reached without a fault."""
    delayed_from: datetime | None = msgspec.field(default=None, name="delayed_at")
    """The last-shown time that it had reached when a page was first delayed."""
    end: ListingEnd = ListingEnd.UNFINISHED
    found_before_empty_page: int = msgspec.field(default=0, name="empty_after")
    """The number of ads that it had found when it met an empty page; 0 if it met none."""

    @property
    def may_lack_running_ads(self) -> bool:
        """Whether the check was delayed among the running ads, which may have jumped past it."""
        if self.top_read_at is None or self.delayed_from is None:
            return False
        return self.delayed_from >= running_since(self.top_read_at)


def running_since(moment: datetime) -> datetime:
    """Return the earliest last-shown time of an ad that counts as running at this moment."""
    return start_of(archive_day(moment) - ARCHIVE_LAG)  # The archive reports showings late.
