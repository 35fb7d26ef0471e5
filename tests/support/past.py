"""Moments in the past, for tests that run on any day and at any hour."""

from datetime import UTC, datetime, timedelta

from ppcfetch.days import PACIFIC


def ago(days):
    """Return this time of day so many of the archive's days ago, in UTC.

    Subtracting periods of 24 hours would give another day near midnight, if daylight time has begun
    or ended since.
    """
    return (datetime.now(PACIFIC) - timedelta(days=days)).astimezone(UTC)
