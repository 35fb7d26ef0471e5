"""The archive's calendar: it counts days in Pacific time, while instants stay in UTC.

Use these for every day on which an ad was shown, and for every day that is compared with one.
"""

from datetime import UTC, date, datetime, time, timedelta
from zoneinfo import ZoneInfo

ACTIVE = timedelta(days=30)
"""An ad is active if it was shown within this many days."""
RECENT = timedelta(days=7)
"""An ad is new if it was first shown within this many days."""
LAG = timedelta(days=3)
"""The archive may list a running ad as last shown this long ago."""
LATE = timedelta(days=30)
"""The archive may list an ad this long after its first showing. It is new even then."""
PACIFIC = ZoneInfo("America/Los_Angeles")
RECORDS_BEGIN = datetime(2021, 10, 25, 7, tzinfo=UTC)
"""The archive gives exactly this as the first showing of ads that are older than its records."""


def archive_day(instant: datetime) -> date:
    """Return the archive's day of an instant."""
    return instant.astimezone(PACIFIC).date()


def archive_day_sql(instant: str) -> str:
    """Return SQL for the archive's day of a `timestamptz` expression."""
    return f"CAST(({instant}) AT TIME ZONE '{PACIFIC.key}' AS date)"


def archive_today() -> date:
    """Return the archive's current day."""
    return archive_day(datetime.now(UTC))


def today_in(zone: ZoneInfo) -> date:
    """Return a reader's own date, which may be a day before or after the archive's."""
    return datetime.now(UTC).astimezone(zone).date()


def first_new_day(found_on: date, compared_on: date) -> date:
    """Return the earliest first day of an ad that is new to a check, given the previous check.

    That is 30 days back, or after a long time without checks, the week before the previous one.
    """
    return min(found_on - LATE, compared_on - RECENT + timedelta(days=1))


def start_of(day: date) -> datetime:
    """Return the first instant of one of the archive's days, in UTC."""
    return datetime.combine(day, time.min, PACIFIC).astimezone(UTC)


def start_of_sql(day: str) -> str:
    """Return SQL for the first instant of a `date` expression."""
    return f"(CAST({day} AS timestamp) AT TIME ZONE '{PACIFIC.key}')"


def end_of(day: date) -> datetime | None:
    """Return the last instant of one of the archive's days in UTC, None for the end of time."""
    return None if day == date.max else datetime.combine(day, time.max, PACIFIC).astimezone(UTC)
