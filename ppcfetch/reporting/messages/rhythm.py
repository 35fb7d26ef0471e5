"""When messages are sent, in the time zone of the person who gets them."""

from collections.abc import Sequence
from datetime import UTC, datetime, time, timedelta
from enum import StrEnum
from functools import cache
from zoneinfo import ZoneInfo, available_timezones

PAUSE = timedelta(minutes=10)
"""Between two messages that are sent at once: many domains are often checked together."""
WEEK_DAYS = 7


class Rhythm(StrEnum):
    """How often messages are sent."""

    AT_ONCE = "at once"
    """After a check that brought news."""
    DAILY = "daily"
    WEEKLY = "weekly"


def next_time(
    rhythm: Rhythm, after: datetime, *, weekday: int, hour: int, time_zone: str
) -> datetime:
    """Return when the next message is due after a moment, in UTC.

    When clocks go forward over the hour, it is sent an hour later; when they go back, once.

    Args:
        weekday: 1 for Monday to 7 for Sunday; only counts if weekly.
        hour: from 0 to 23, in the time zone.
        time_zone: an IANA name; UTC is used for one that this system does not know.
    """
    if rhythm is Rhythm.AT_ONCE:
        return after + PAUSE
    zone = ZoneInfo(time_zone if is_time_zone(time_zone) else "UTC")
    today = after.astimezone(zone).date()
    for days in range(WEEK_DAYS + 1):
        day = today + timedelta(days=days)
        due = datetime.combine(day, time(hour), zone).astimezone(UTC)
        if due > after and (rhythm is Rhythm.DAILY or day.isoweekday() == weekday):
            return due
    raise AssertionError(f"no day of the week is {weekday}")


@cache
def time_zones() -> Sequence[str]:
    """Return the names of all time zones that this system knows."""
    return sorted(available_timezones())


def is_time_zone(name: str) -> bool:
    """Return whether this system knows a time zone."""
    return name in time_zones()
