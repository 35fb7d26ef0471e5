"""The earlier name of `ppcfetch.following.schedule`."""

from ppcfetch.following.schedule import DAY, MAX_PER_ROUND, schedule

__all__ = ["DAY", "MAX_PER_ROUND", "schedule"]
