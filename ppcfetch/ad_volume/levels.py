"""Measurements of a domain's daily *levels*: the number of ads that were shown on each day.

The rules for launches, cutbacks and stops are built from these. A day is an index into the levels.
"""

from collections.abc import Sequence
from statistics import median_low

from ppcfetch.ad_volume import thresholds as limits
from ppcfetch.ad_volume.counts import Series
from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS, MONTH, WEEK


def days_before(series: Sequence[int], day: int, days: int) -> Sequence[int]:
    """Return the values of up to `days` days before a day, without the day itself."""
    return series[max(day - days, 0) : max(day, 0)]


def fortnight_after(day: int) -> slice:
    """Return the two weeks after a day, without the day itself."""
    return slice(day + 1, day + 1 + CONFIRM_DAYS)


def recent_level(levels: Sequence[int], day: int) -> int:
    """Return the highest level that seven days of the month before a day have reached."""
    month = sorted(days_before(levels, day, MONTH))
    return month[-WEEK] if len(month) >= WEEK else 0


def usual_level(levels: Sequence[int], day: int) -> int:
    """Return the median level of the eight weeks up to and including a day."""
    return median_low(days_before(levels, day + 1, limits.USUAL_DAYS))


def has_grown(before: int, after: int) -> bool:
    """Return whether a level has risen as much as a launch requires."""
    return after >= max(limits.LAUNCH_GROWTH * before, before + limits.MIN_LAUNCH_ADS)


def is_burst(ads: int, total: Series, day: int) -> bool:
    """Return whether so many ads starting in the week from `day` on are far more than usual."""
    earlier = days_before(total.listed_starts, day, limits.PACE_DAYS)
    weekly_average = WEEK * sum(earlier) / len(earlier)
    return ads >= max(limits.MIN_LAUNCH_ADS, limits.LAUNCH_PACE * weekly_average)


def stays_low(levels: Sequence[int], day: int) -> bool:
    """Return whether the two weeks after a day are as low as a cutback requires."""
    usual = usual_level(levels, day)
    highest = max(levels[fortnight_after(day)])
    return highest <= limits.CUTBACK_SHARE * usual and usual - highest >= limits.MIN_LAUNCH_ADS
