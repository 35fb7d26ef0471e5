"""Decide which counts of running ads are only minimums, which pages show as "at least 13".

There are three causes:

- Checks may have missed ads (`Activity.completeness`). Then every count is a minimum.
- Many rarely shown ads may have run on a past day. They stop counting once they have ended, because
  the archive does not say on which days they ran.
- The count has fallen by the time of the last check, and the archive may still list new ads late.

The answer depends only on the stored counts, and not on when they are read or what they are
compared with. So `store` saves it with the latest count, for lists that cannot load every series.
"""

from datetime import date, timedelta

from ppcfetch.ad_volume.activity import Activity, is_big_difference, rounded
from ppcfetch.days import ACTIVE_PERIOD

_DAY = timedelta(days=1)


def is_count_minimum(activity: Activity, day: date) -> bool:
    """Return whether more ads than a day's count may have been running on that day."""
    return is_average_minimum(activity, day, day) or awaits_late_ads(activity, day)


def minimum_days(activity: Activity) -> set[date]:
    """Return the days whose counts are minimums because of rarely shown or late-listed ads."""
    first_day, checked_on = activity.first_day, activity.checked_on
    # This is `Activity.is_undercounted` for single days, but quick enough for a page of charts.
    daily_ads = enumerate(zip(activity.totals, activity.uncounted, strict=False))
    with_rare_ads = {
        first_day + index * _DAY
        for index, (ads, uncounted) in daily_ads
        if uncounted and is_big_difference(ads, ads + uncounted)
    }
    latest_days = (checked_on - _DAY, checked_on)
    return with_rare_ads | {day for day in latest_days if awaits_late_ads(activity, day)}


def is_average_minimum(activity: Activity, first: date, last: date) -> bool:
    """Return whether the average count of a period lacks missed ads or many rarely shown ones."""
    return activity.completeness.is_lower_bound or activity.is_undercounted(first, last)


def awaits_late_ads(activity: Activity, day: date) -> bool:
    """Return whether a day's count is so low and so recent that late-listed ads often raise it.

    That applies to the day of the check and the day before, if their count is far below the average
    of 30 to 59 days before the check. A count of 0 gets the remark "provisional" instead.
    """
    checked_on = activity.checked_on
    first, last = checked_on - 2 * ACTIVE_PERIOD + _DAY, checked_on - ACTIVE_PERIOD
    if day < checked_on - _DAY or not activity.completeness.covers(first, day):
        return False
    ads, usual = activity.running_on(day) or 0, rounded(activity.average(first, last) or 0)
    return 0 < ads < usual and is_big_difference(ads, usual)
