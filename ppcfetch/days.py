"""Date helpers for Google's ad archive, which counts days in Pacific time. Instants stay in UTC.

Use them for every day on which an ad was shown, and for every day that is compared with such a day.
A reader's calendar is another matter: which days "last week" has follows the reader's time zone.
On Monday morning in Sydney, last week ended yesterday, although it is still Sunday in the archive.
"""

from collections.abc import Sequence
from datetime import UTC, date, datetime, time, timedelta
from enum import StrEnum
from functools import cache
from string.templatelib import Template
from zoneinfo import ZoneInfo, available_timezones

ACTIVE_PERIOD = timedelta(days=30)
"""An ad is active if it was shown within this many days."""
RECENT_PERIOD = timedelta(days=7)
"""An ad is new if it was first shown within this many days."""
ARCHIVE_LAG = timedelta(days=3)
"""The archive's reporting lag: an ad that still runs may be listed as last shown this long ago."""
MAX_LISTING_DELAY = timedelta(days=30)
"""An ad may appear in the archive this long after its first showing, and still count as new."""
ARCHIVE_RETENTION = timedelta(days=365)
"""How long the archive keeps an ad after it was last shown."""
PACIFIC = ZoneInfo("America/Los_Angeles")
RECORDS_BEGIN = datetime(2021, 10, 25, 7, tzinfo=UTC)
"""The archive gives exactly this as the first showing of ads that are older than its records."""


class RollingPeriod(StrEnum):
    """A period that moves with the calendar, so that a script or a sheet can keep one URL."""

    LAST_WEEK = "last-week"
    """From Monday to Sunday."""
    LAST_MONTH = "last-month"

    def days_on(self, today: date) -> tuple[date, date]:
        """Return the period's first and last day, for a reader whose local date is `today`."""
        if self is RollingPeriod.LAST_WEEK:
            sunday = today - timedelta(days=today.isoweekday())
            return sunday - timedelta(days=6), sunday
        last_day = today - timedelta(days=today.day)
        return last_day.replace(day=1), last_day


def archive_day(instant: datetime) -> date:
    """Return the date of an instant in Pacific time."""
    return instant.astimezone(PACIFIC).date()


def archive_day_sql(instant: datetime | Template) -> Template:
    """Return SQL for the archive's day of a `timestamptz` expression."""
    return t"CAST(({instant}) AT TIME ZONE {PACIFIC.key:literal} AS date)"


def archive_today() -> date:
    """Return the archive's current day."""
    return archive_day(datetime.now(UTC))


def today_in(zone: ZoneInfo) -> date:
    """Return a user's local date, which may be a day before or after the archive's."""
    return datetime.now(UTC).astimezone(zone).date()


@cache
def time_zones() -> Sequence[str]:
    """Return the names of all time zones that this system knows."""
    return sorted(available_timezones())


def zone_named(name: str) -> ZoneInfo:
    """Return the time zone that a user has chosen, or UTC if this system does not know it."""
    return ZoneInfo(name if name in time_zones() else "UTC")


def first_new_day(found_on: date, compared_on: date, *, after_gap: bool = False) -> date:
    """Return the earliest first-shown day for which a newly found ad counts as new.

    That is 30 days before `found_on`, the day of the check that found the ad. After a long time
    without checks, it is the start of the week up to `compared_on`, the day of the previous check.
    That week's start also applies if earlier checks may have missed ads (`after_gap`).
    """
    week_start = compared_on - RECENT_PERIOD + timedelta(days=1)
    if after_gap:
        return week_start
    return min(found_on - MAX_LISTING_DELAY, week_start)


def start_of(day: date) -> datetime:
    """Return the first instant of one of the archive's days, in UTC."""
    return datetime.combine(day, time.min, PACIFIC).astimezone(UTC)


def start_of_sql(day: date | Template) -> Template:
    """Return SQL for the first instant of a `date` expression."""
    return t"(CAST({day} AS timestamp) AT TIME ZONE {PACIFIC.key:literal})"


def end_of(day: date) -> datetime | None:
    """Return the last instant of one of the archive's days in UTC, or None for `date.max`."""
    if day == date.max:
        return None
    return datetime.combine(day, time.max, PACIFIC).astimezone(UTC)
