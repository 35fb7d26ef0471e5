"""Compare a domain's running ads in a period with the previous period, for pages and reports.

The *current* number is the average daily count if the period is over, and otherwise the latest
count. The *baseline* is the previous period's average. Both can be read from the chart.

A trend arrow needs a big difference between the two numbers as printed. But an ad counts until
three days after its last showing, so replacing all ads briefly doubles the count; and a count can
be low because Google's archive lists ads late. An arrow for a single day's count therefore also
needs the *levels* (counts without those three days) to agree, and a fall to have lasted two weeks.
Ads that were removed from the archive never cause a down arrow, and periods whose counts have a gap
are not compared at all.

Past counts lack the rarely shown ads that have stopped since. If those are many, a number is only a
minimum, and a rise from it is not reported: a steady shop would seem to grow.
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
_CONFIRMED_WEEK_AGE = (CONFIRM_DAYS - WEEK // 2) * _DAY
"""The median of a week that ended this long before a check reflects only confirmed falls."""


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
    """The arrow: 1 for up, -1 for down, and 0 for none."""
    is_provisional: bool = False
    """Whether the numbers show a fall so recent that late-listed ads may undo it."""
    is_fall_by_removal: bool = False
    """Whether the numbers show a fall only because ads have left the archive."""
    is_lower_bound: bool = False
    """Whether `ads` is a minimum; see `minimums`."""
    awaits_late_ads: bool = False
    """Whether `ads` is a low last count, which ads that the archive lists late often raise."""
    is_before_lower_bound: bool = False
    """Whether the baseline lacks many rarely shown ads."""
    is_with_start: bool = False
    """Whether the baseline is the count on the day before the period, and not an average."""

    @property
    def difference(self) -> int:
        """1 if `ads` is far above the baseline, -1 if far below, else 0, even without an arrow."""
        if self.ads is None or self.before is None:
            return 0
        return _big_change_sign(self.before, self.ads)

    @property
    def is_level(self) -> bool:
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
    length, end = last - first + _DAY, first - _DAY
    is_this_month = first == last.replace(day=1) and length != ACTIVE_PERIOD
    counts_as_month = is_whole_month(first, last) if is_over else is_this_month
    if counts_as_month:
        return end.replace(day=1), end
    return first - max(length, ACTIVE_PERIOD), end


def baseline_for(activity: Activity, earlier: tuple[date, date], ads: float) -> float | None:
    """Return the average of the `earlier` period, to compare `ads` with.

    Return None if too few of its days are known, or if uncounted rare ads may have faked a rise.
    """
    before = activity.average(*earlier)
    is_rise = before is not None and _big_change_sign(before, ads) > 0
    return None if is_rise and activity.is_undercounted(*earlier) else before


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
    result = _measure(activity, first, last, is_over=False)
    is_comparable = not result.is_outdated and activity.completeness.covers(start, result.day)
    result = replace(
        result,
        earlier=(start, start),
        before=activity.running_on(start) if is_comparable else None,
        is_before_lower_bound=is_count_minimum(activity, start),
        is_with_start=True,
    )
    if result.is_before_lower_bound and result.difference > 0:
        return result  # The ads that the first count lacks may have faked the rise.
    return _with_arrow(activity, result)


def _with_arrow(activity: Activity, result: Comparison) -> Comparison:
    """Decide whether a big difference between the two numbers is shown as a rise or a fall."""
    ads, before, day, direction = result.ads, result.before, result.day, result.difference
    if ads is None or before is None or not direction:
        return result
    removed = _lost_by_removal(activity, result) if direction < 0 else 0
    # Show no arrow if the fall disappears once removed ads are taken out of the baseline.
    if _big_change_sign(max(before - removed, 0), ads) != direction:
        return replace(result, is_fall_by_removal=True)
    has_arrow = result.is_average or _do_levels_agree(activity, result)
    is_provisional = direction < 0 and _is_unconfirmed_fall(activity, before, day)
    return replace(result, direction=direction if has_arrow else 0, is_provisional=is_provisional)


def _measure(activity: Activity, first: date, last: date, *, is_over: bool) -> Comparison:
    """Return the two numbers of a comparison, without deciding on an arrow."""
    day = min(last, activity.checked_on)
    earlier = baseline_period(first, last, is_over=is_over)
    average = activity.average(first, last) if is_over else None
    is_average = average is not None
    ads = average if is_average else activity.running_on(day)
    is_outdated = not is_average and (day < first or (last - day).days > CONFIRM_DAYS)
    is_comparable = not is_outdated and activity.completeness.covers(earlier[0], day)
    before = baseline_for(activity, earlier, ads) if ads is not None and is_comparable else None
    is_low = not is_average and awaits_late_ads(activity, day)
    return replace(
        Comparison(first, last, day, earlier, ads, is_average, is_outdated, before),
        is_lower_bound=is_low or is_average_minimum(activity, first if is_average else day, day),
        awaits_late_ads=is_low,
        is_before_lower_bound=activity.is_undercounted(*earlier),
    )


def compare_last_30_days(activity: Activity, today: date) -> Comparison:
    """Compare the latest count with the average of 30 to 59 days ago, as a domain's page does."""
    return compare(activity, today - ACTIVE_PERIOD + _DAY, today)


def shifted_formats(
    activity: Activity, comparison: Comparison
) -> Mapping[AdFormat, tuple[int, int]]:
    """Return (before, after) for each format that changed greatly while the total did not.

    A shift late in a period hardly affects its averages, so the last day is tried first.
    """

    def format_averages(first: date, last: date) -> Mapping[AdFormat, int]:
        start, end = (max((day - activity.first_day).days, 0) for day in (first, last + _DAY))
        return {name: rounded(fmean(ads[start:end])) for name, ads in activity.counts.items()}

    if not comparison.is_level:
        return {}
    before = format_averages(*comparison.earlier)
    first_days = [comparison.day, comparison.first] if comparison.is_average else [comparison.day]
    for first in first_days:
        after = format_averages(first, comparison.day)
        totals = sum(before.values()), sum(after.values())
        min_change = max(MIN_CHANGE_ADS, BIG_SHARE * max(totals))
        shifted = [name for name in before if abs(after[name] - before[name]) >= min_change]
        if shifted and not is_big_difference(*totals):
            return {name: (before[name], after[name]) for name in shifted}
    return {}


def measure_difference(activity: Activity, comparison: Comparison) -> float:
    """Return the size, in ads, of a big change in the total or else in a format; 0 if none."""
    if comparison.difference:
        return abs((comparison.ads or 0) - (comparison.before or 0))
    shifts = shifted_formats(activity, comparison).values()
    return max((abs(after - before) for before, after in shifts), default=0)


def _big_change_sign(before: float, after: float) -> int:
    """Return 1 for a big rise, -1 for a big fall, and 0 otherwise."""
    if not is_big_difference(rounded(before), rounded(after)):
        return 0
    return 1 if after > before else -1


def _lost_by_removal(activity: Activity, comparison: Comparison) -> float:
    """Return how much of a fall may be due to ads that were removed from the archive.

    If 10 long-running ads were removed halfway through an averaged period, the result is 5.
    """
    counted_from = comparison.first if comparison.is_average else comparison.day
    removals = activity.removals(comparison.earlier[0], comparison.day)

    def average_removed(first: date, last: date) -> float:
        days = (first + offset * _DAY for offset in range((last - first).days + 1))
        daily_removed = [
            min(count, sum(ads for removed_on, ads in removals.items() if day < removed_on))
            for day in days
            if (count := activity.running_on(day)) is not None
        ]
        return fmean(daily_removed) if daily_removed else 0

    if not removals:
        return 0
    removed_in_current = min(average_removed(counted_from, comparison.day), comparison.ads or 0)
    return average_removed(*comparison.earlier) - removed_in_current


def _do_levels_agree(activity: Activity, comparison: Comparison) -> bool:
    """Return whether the last week's median level confirms the direction of the count.

    A fall must also show in a week that is too old for late-listed ads to change it.
    """
    week_ends = [comparison.day - _DAY]
    if comparison.difference < 0:
        week_ends.append(min(comparison.day - _DAY, activity.checked_on - _CONFIRMED_WEEK_AGE))
    baseline = fmean(activity.levels_between(*comparison.earlier))
    weeks = (activity.levels_between(end - (WEEK - 1) * _DAY, end) for end in week_ends)
    return all(_big_change_sign(baseline, _median(week)) == comparison.difference for week in weeks)


def _is_unconfirmed_fall(activity: Activity, baseline: float, day: date) -> bool:
    """Return whether the count of a day is low because of ads that ended in the last two weeks."""
    # A fall that is two weeks old would already show in the counts around this day.
    cutoff = activity.checked_on - (CONFIRM_DAYS - LAG_DAYS - 1) * _DAY
    cutoff_week = activity.counts_between(cutoff - WEEK // 2 * _DAY, cutoff + WEEK // 2 * _DAY)
    is_low = day > cutoff and _big_change_sign(baseline, activity.running_on(day) or 0) < 0
    return is_low and _big_change_sign(baseline, _median(cutoff_week)) >= 0


def _median(ads: Sequence[int]) -> int:
    return median_high(ads) if ads else 0
