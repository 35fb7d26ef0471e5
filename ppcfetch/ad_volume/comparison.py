"""Compare a domain's running ads in a period with the previous period, for pages and reports.

Oak's page says "22 running ads, up from about 12", with an arrow. The 22 is the *current* number:
the latest daily count, or the average count if the period is over. The 12 is the *baseline*: the
average of the previous period. Both can be read from the chart.

A big difference between the two is not always a trend. There is no arrow in these cases:

- Oak has just replaced its ads. An ad counts until three days after its last showing, so the count
  briefly doubles. A single day's count must therefore agree with the *levels*, which are the
  counts without those three days.
- The latest count fell less than two weeks ago, and Google's archive may still list new ads late.
- The fall is due to ads that Google has removed from its archive.
- The rise may be due to rarely shown ads. Past counts lack those that have stopped since, so a
  steady shop would seem to grow.
- Checks have missed ads in one of the periods.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta
from statistics import fmean, median_high

from ppcfetch.ad_volume.activity import Activity, is_big_difference, rounded
from ppcfetch.ad_volume.minimums import awaits_late_ads, is_average_minimum, is_count_minimum
from ppcfetch.ad_volume.thresholds import BIG_SHARE, CONFIRM_DAYS, LAG_DAYS, MIN_CHANGE_ADS, WEEK
from ppcfetch.archive.ad import AdFormat
from ppcfetch.days import ACTIVE_PERIOD

_DAY = timedelta(days=1)
_HALF_WEEK = timedelta(days=WEEK // 2)
"""From the middle day of a week to its first or last day."""
_CONFIRMATION_TIME = timedelta(days=CONFIRM_DAYS)
"""A fall is confirmed when it has lasted this long."""


@dataclass(frozen=True, slots=True)
class Comparison:
    """The running ads of the period from `first` to `last`, and of the previous period."""

    first: date
    last: date
    day: date
    """The period's last day, or the day of the domain's last check if that is earlier."""
    earlier: tuple[date, date]
    """The first and last day of the period before."""
    ads: float | None
    """The current number. None if neither an average nor the count of `day` is known."""
    is_average: bool = False
    is_outdated: bool = False
    """Whether `ads` is the count of a check that is too old to describe the period."""
    before: float | None = None
    """The baseline. None if `baseline_for` has none, or `ads` is unknown or outdated."""
    direction: int = 0
    """The arrow: 1 for up, -1 for down. It is 0 unless the `difference` is a real trend."""
    is_provisional: bool = False
    """Whether the numbers show a fall so recent that late-listed ads may undo it."""
    is_fall_by_removal: bool = False
    """Whether the numbers show a fall only because ads have left the archive."""
    is_lower_bound: bool = False
    """Whether `ads` is a minimum; see `minimums`."""
    awaits_late_ads: bool = False
    """Whether `ads` is a low last count, which ads that the archive lists late often raise."""
    is_baseline_lower_bound: bool = False
    """Whether the baseline is a minimum; see `minimums`."""
    is_baseline_one_day: bool = False
    """Whether the baseline is the count on the day before the period, and not an average."""

    @property
    def difference(self) -> int:
        """1 if `ads` is far above the baseline, -1 if far below, else 0, even without an arrow."""
        if self.ads is None or self.before is None:
            return 0
        return _big_change_sign(self.before, self.ads)

    @property
    def is_steady(self) -> bool:
        """Whether both numbers are known, and close to each other."""
        return self.before is not None and not self.difference


def is_whole_month(first: date, last: date) -> bool:
    """Return whether a date range is exactly one calendar month."""
    return first == last.replace(day=1) and (last + _DAY).day == 1


def baseline_period(first: date, last: date, *, is_over: bool) -> tuple[date, date]:
    """Return the first and last day of the baseline period.

    A calendar month is compared with the previous month, any other period with as many days, but at
    least 30. The month to date counts as a month, except when it is also the last 30 days.
    """
    length = last - first + _DAY
    if is_over:
        counts_as_month = is_whole_month(first, last)
    else:
        counts_as_month = first == last.replace(day=1) and length != ACTIVE_PERIOD

    day_before = first - _DAY
    if counts_as_month:
        return day_before.replace(day=1), day_before
    return first - max(length, ACTIVE_PERIOD), day_before


def baseline_for(activity: Activity, earlier: tuple[date, date], ads: float) -> float | None:
    """Return the average of the `earlier` period, to compare `ads` with.

    Return None if too few of its days are known, or if uncounted rare ads may have faked a rise.
    """
    before = activity.average(*earlier)
    if before is None:
        return None
    if _big_change_sign(before, ads) > 0 and activity.is_undercounted(*earlier):
        return None
    return before


def compare(activity: Activity, first: date, last: date, *, is_over: bool = False) -> Comparison:
    """Compare a period with the previous one.

    If a period `is_over` but has too few known days for an average, its last count is used.
    """
    return _with_arrow(activity, _measure(activity, first, last, is_over=is_over))


def is_short_period(first: date, last: date) -> bool:
    """Return whether a period has under 30 days, and is not the whole of February."""
    return last - first + _DAY < ACTIVE_PERIOD and not is_whole_month(first, last)


def compare_with_start(activity: Activity, first: date, last: date) -> Comparison:
    """Compare the last count of a period with the count on the day before it."""
    start = first - _DAY
    comparison = _measure(activity, first, last, is_over=False)
    before = None
    if not comparison.is_outdated and activity.completeness.covers(start, comparison.day):
        before = activity.running_on(start)

    comparison = replace(
        comparison,
        earlier=(start, start),
        before=before,
        is_baseline_lower_bound=is_count_minimum(activity, start),
        is_baseline_one_day=True,
    )
    if comparison.is_baseline_lower_bound and comparison.difference > 0:
        return comparison  # The ads that the first count lacks may have faked the rise.
    return _with_arrow(activity, comparison)


def compare_last_30_days(activity: Activity, today: date) -> Comparison:
    """Compare the latest count with the average of 30 to 59 days ago, as a domain's page does."""
    return compare(activity, today - ACTIVE_PERIOD + _DAY, today)


def shifted_formats(
    activity: Activity, comparison: Comparison
) -> Mapping[AdFormat, tuple[int, int]]:
    """Return (before, after) for each format that changed greatly while the total did not."""
    if not comparison.is_steady:
        return {}
    before = _average_by_format(activity, *comparison.earlier)
    total_before = sum(before.values())

    # A shift late in a period hardly affects its averages, so the last day alone is tried first.
    first_days = [comparison.day]
    if comparison.is_average:
        first_days.append(comparison.first)

    for first in first_days:
        after = _average_by_format(activity, first, comparison.day)
        total_after = sum(after.values())
        min_change = max(MIN_CHANGE_ADS, BIG_SHARE * max(total_before, total_after))
        shifts = {}
        for ad_format, ads_before in before.items():
            if abs(after[ad_format] - ads_before) >= min_change:
                shifts[ad_format] = (ads_before, after[ad_format])
        if shifts and not is_big_difference(total_before, total_after):
            return shifts
    return {}


def _average_by_format(activity: Activity, first: date, last: date) -> Mapping[AdFormat, int]:
    start = max((first - activity.first_day).days, 0)
    end = max((last - activity.first_day).days + 1, 0)
    return {
        ad_format: rounded(fmean(counts[start:end]))
        for ad_format, counts in activity.counts.items()
    }


def measure_difference(activity: Activity, comparison: Comparison) -> float:
    """Return the size, in ads, of a big change in the total or else in a format; 0 if none."""
    if comparison.difference:
        return abs((comparison.ads or 0) - (comparison.before or 0))
    shifts = shifted_formats(activity, comparison).values()
    return max((abs(after - before) for before, after in shifts), default=0)


def _measure(activity: Activity, first: date, last: date, *, is_over: bool) -> Comparison:
    """Return the two numbers of a comparison, without deciding on an arrow."""
    day = min(last, activity.checked_on)
    earlier_first, earlier_last = earlier = baseline_period(first, last, is_over=is_over)

    ads = None
    if is_over:
        ads = activity.average(first, last)
    is_average = ads is not None
    if is_average:
        is_outdated = False
        may_rise = False
        is_lower_bound = is_average_minimum(activity, first, day)
    else:
        ads = activity.running_on(day)
        is_outdated = day < first or (last - day).days > CONFIRM_DAYS
        may_rise = awaits_late_ads(activity, day)
        is_lower_bound = may_rise or is_average_minimum(activity, day, day)

    before = None
    if ads is not None and not is_outdated and activity.completeness.covers(earlier_first, day):
        before = baseline_for(activity, earlier, ads)

    return Comparison(
        first=first,
        last=last,
        day=day,
        earlier=earlier,
        ads=ads,
        is_average=is_average,
        is_outdated=is_outdated,
        before=before,
        is_lower_bound=is_lower_bound,
        awaits_late_ads=may_rise,
        is_baseline_lower_bound=activity.is_undercounted(earlier_first, earlier_last),
    )


def _with_arrow(activity: Activity, comparison: Comparison) -> Comparison:
    """Decide whether a big difference between the two numbers is shown as a rise or a fall."""
    ads, before = comparison.ads, comparison.before
    if ads is None or before is None or not comparison.difference:
        return comparison

    if comparison.difference < 0:
        # Show no arrow if the fall disappears once removed ads are taken out of the baseline.
        removed = _fall_due_to_removals(activity, comparison)
        if _big_change_sign(max(before - removed, 0), ads) >= 0:
            return replace(comparison, is_fall_by_removal=True)
        is_provisional = _is_unconfirmed_fall(activity, before, comparison.day)
        comparison = replace(comparison, is_provisional=is_provisional)

    if comparison.is_average or _do_levels_agree(activity, comparison):
        return replace(comparison, direction=comparison.difference)
    return comparison


def _big_change_sign(before: float, after: float) -> int:
    """Return 1 for a big rise, -1 for a big fall, and 0 otherwise."""
    if not is_big_difference(rounded(before), rounded(after)):
        return 0
    return 1 if after > before else -1


def _fall_due_to_removals(activity: Activity, comparison: Comparison) -> float:
    """Return how much of a fall may be due to ads that were removed from the archive.

    Suppose that 10 long-running ads were removed halfway through an averaged period. They add 10 to
    the baseline but only 5 to the current number, so they explain a fall of 5.
    """
    earlier_first, earlier_last = comparison.earlier
    removals = activity.removals(earlier_first, comparison.day)
    if not removals:
        return 0

    current_first = comparison.day
    if comparison.is_average:
        current_first = comparison.first
    in_current = _average_later_removed(activity, removals, current_first, comparison.day)
    in_baseline = _average_later_removed(activity, removals, earlier_first, earlier_last)
    return in_baseline - min(in_current, comparison.ads or 0)


def _average_later_removed(
    activity: Activity, removals: Mapping[date, int], first: date, last: date
) -> float:
    """Return how much of a period's average count may consist of ads that were removed later."""
    daily_ads = []
    for offset in range((last - first).days + 1):
        day = first + offset * _DAY
        count = activity.running_on(day)
        if count is not None:
            removed_later = sum(ads for removed_on, ads in removals.items() if removed_on > day)
            daily_ads.append(min(count, removed_later))
    if not daily_ads:
        return 0
    return fmean(daily_ads)


def _do_levels_agree(activity: Activity, comparison: Comparison) -> bool:
    """Return whether the last week's median level confirms the direction of the count."""
    last_day_with_level = comparison.day - _DAY
    week_ends = [last_day_with_level]
    if comparison.difference < 0:
        # A fall must also show in a week whose middle is too old for late-listed ads to change it.
        # For a check on 20 May, that week is 3 to 9 May at the latest.
        confirmed_week_end = activity.checked_on - _CONFIRMATION_TIME + _HALF_WEEK
        week_ends.append(min(last_day_with_level, confirmed_week_end))

    baseline = fmean(activity.levels_between(*comparison.earlier))
    for week_end in week_ends:
        levels = activity.levels_between(week_end - (WEEK - 1) * _DAY, week_end)
        if _big_change_sign(baseline, _median(levels)) != comparison.difference:
            return False
    return True


def _is_unconfirmed_fall(activity: Activity, baseline: float, day: date) -> bool:
    """Return whether the count of a day is low because of ads that ended in the last two weeks."""
    # For a check on 20 May, the end of ads on 6 May is confirmed. They counted until 9 May, so the
    # cutoff is 10 May. A count that was already low around the cutoff is a confirmed fall.
    ended_on = activity.checked_on - _CONFIRMATION_TIME
    cutoff = ended_on + (LAG_DAYS + 1) * _DAY
    if day <= cutoff:
        return False

    cutoff_week = activity.counts_between(cutoff - _HALF_WEEK, cutoff + _HALF_WEEK)
    was_low_at_cutoff = _big_change_sign(baseline, _median(cutoff_week)) < 0
    is_low = _big_change_sign(baseline, activity.running_on(day) or 0) < 0
    return is_low and not was_low_at_cutoff


def _median(ads: Sequence[int]) -> int:
    return median_high(ads) if ads else 0
