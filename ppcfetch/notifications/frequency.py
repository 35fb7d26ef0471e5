"""Compute when a subscription's next notification is due, in the subscriber's time zone."""

from datetime import UTC, datetime, time, timedelta
from enum import StrEnum

from ppcfetch.days import zone_named

BATCHING_DELAY = timedelta(minutes=10)
"""The minimum gap between "at once" notifications, as many domains are often checked together."""
DAYS_PER_WEEK = 7


class Frequency(StrEnum):
    """How often notifications are sent."""

    AT_ONCE = "at once"
    """After a check that brought news."""
    DAILY = "daily"
    WEEKLY = "weekly"


def next_time(
    frequency: Frequency, after: datetime, *, weekday: int, hour: int, time_zone: str
) -> datetime:
    """Return when the first notification after the time `after` is due, in UTC.

    If daylight saving skips the hour, it is due an hour later. A repeated hour counts only once.

    Args:
        weekday: 1 for Monday to 7 for Sunday; only counts if weekly.
        hour: from 0 to 23, in the time zone.
        time_zone: an IANA name; UTC is used for one that this system does not know.
    """
    if frequency is Frequency.AT_ONCE:
        return after + BATCHING_DELAY
    zone = zone_named(time_zone)
    today = after.astimezone(zone).date()
    for days in range(DAYS_PER_WEEK + 1):
        day = today + timedelta(days=days)
        due = datetime.combine(day, time(hour), zone).astimezone(UTC)
        if due > after and (frequency is Frequency.DAILY or day.isoweekday() == weekday):
            return due
    raise AssertionError(f"no day of the week is {weekday}")
