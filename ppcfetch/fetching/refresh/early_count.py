"""The early count: a domain's running ads as far as known before its first complete check.

A check downloads the domain's ads, most recently shown first, so it has all running ads long before
it ends: 120 after two pages, say. The count is only displayed or used to estimate costs; no chart,
comparison or news depends on it. `postgres.early_counts` stores it.
"""

from dataclasses import dataclass
from datetime import date, datetime, timedelta

from ppcfetch.days import ARCHIVE_LAG, start_of
from ppcfetch.fetching.refresh.fetch import REREAD_TOP_AFTER

_MAX_READING_TIME = 2 * REREAD_TOP_AFTER
"""A slower check is not exact, since unread ads move to pages that it has already read. The limit
allows for one wait at a provider's hourly limit."""


@dataclass(frozen=True, slots=True)
class EarlyCount:
    """The running ads of a partly read domain on one of the archive's days."""

    ads: int
    day: date
    is_exact: bool = False
    """If false, `ads` is a lower bound."""


def has_read_all_running(day: date, reached: datetime | None, took: timedelta) -> bool:
    """Return whether a check has found every ad that was running on the day when it began.

    `reached` is the oldest last-shown time read in order; `took` is how long the running ads took.
    """
    return (
        reached is not None and reached < start_of(day - ARCHIVE_LAG) and took <= _MAX_READING_TIME
    )


def choose_count(stored: EarlyCount | None, found: EarlyCount, pages: int) -> EarlyCount:
    """Choose between the `stored` count and the count `found` by a check of `pages` pages."""
    if stored is None or found.is_exact:
        return found
    if pages == 1 or (stored.is_exact and found.day == stored.day):
        return stored
    return found if found.ads > stored.ads else stored
