"""The two numbers that describe a period's running ads, and whether an arrow joins them.

Both can be read from the chart. The first is the average count of a period that is over, and
otherwise the latest count. The second is always the average count of the period before.

An arrow needs a big difference between the two numbers as they are printed. One day's count can be
doubled by a replaced set of ads, or be low because the archive is late. Its arrow therefore also
needs the levels to agree, and a fall to have settled. Removed ads make no fall.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta
from statistics import fmean, median_high

from ppcfetch.activity.levels import Activity, is_big_difference
from ppcfetch.activity.thresholds import BIG_SHARE, FEW_ADS, RUNNING, SETTLED, WEEK
from ppcfetch.archive.ad import AdFormat
from ppcfetch.days import ACTIVE

_DAY = timedelta(days=1)
_SETTLED_WEEK = (SETTLED - WEEK // 2) * _DAY
"""The median of a week that ended this long before a check shows only falls that have settled."""


@dataclass(frozen=True, slots=True)
class Comparison:
    """A period's running ads, beside those of the period before."""

    first: date
    last: date
    day: date
    """The period's last day, or that of an earlier last check."""
    earlier: tuple[date, date]
    """The first and last day of the period before."""
    ads: float | None
    """The first number. None if neither an average nor the count of `day` is known."""
    is_average: bool = False
    is_outdated: bool = False
    """Whether `ads` is the count of a check that is too old to describe the period."""
    before: float | None = None
    """The second number. None if too few of its days are known, or beside an outdated count."""
    direction: int = 0
    """The arrow: 1 for up, -1 for down, and 0 for none."""
    is_provisional: bool = False
    """Whether the numbers show a fall so young that ads which are listed late may undo it."""
    is_fall_by_removal: bool = False
    """Whether the numbers show a fall only because ads have left the archive."""
    is_lower_bound: bool = False
    """Whether `ads` is a low count of today, to which ads that are listed late often add many."""

    @property
    def difference(self) -> int:
        """1 or -1 if the first number is far above or below the second, with or without arrow."""
        return 0 if self.ads is None or self.before is None else _direction(self.before, self.ads)

    @property
    def is_level(self) -> bool:
        """Whether both numbers are known, and close to each other."""
        return self.before is not None and not self.difference


def rounded(ads: float) -> int:
    """Return an average as it is printed. A half is rounded up."""
    return int(ads + 0.5)


def is_whole_month(first: date, last: date) -> bool:
    """Return whether some days are exactly one calendar month."""
    return first == last.replace(day=1) and (last + _DAY).day == 1


def days_before(first: date, last: date, *, is_over: bool) -> tuple[date, date]:
    """Return the period before: the previous month, or else as many days and at least 30.

    The current month so far counts as a month, except on the day when it is also the last 30 days.
    """
    length, end = last - first + _DAY, first - _DAY
    is_this_month = first == last.replace(day=1) and length != ACTIVE
    if is_whole_month(first, last) if is_over else is_this_month:
        return end.replace(day=1), end
    return first - max(length, ACTIVE), end


def is_count_outdated(activity: Activity, first: date, last: date) -> bool:
    """Return whether the last check is too old for its count to describe a period."""
    return activity.checked_on < first or (last - activity.checked_on).days > SETTLED


def compare(activity: Activity, first: date, last: date, *, is_over: bool = False) -> Comparison:
    """Return a period's two numbers. With too few days for an average, a count stands in."""
    day, earlier = min(last, activity.checked_on), days_before(first, last, is_over=is_over)
    average = activity.average(first, last) if is_over else None
    ads = activity.running_on(day) if average is None else average
    is_outdated = average is None and is_count_outdated(activity, first, last)
    before = None if ads is None or is_outdated else activity.average(*earlier)
    numbers = Comparison(first, last, day, earlier, ads, average is not None, is_outdated, before)
    if ads is None or before is None or not (direction := numbers.difference):
        return numbers
    is_latest = average is None and day >= activity.checked_on - _DAY
    numbers = replace(numbers, is_lower_bound=is_latest and direction < 0 < ads)
    removed = _lost_by_removal(activity, numbers) if direction < 0 else 0
    if _direction(max(before - removed, 0), ads) != direction:
        return replace(numbers, is_fall_by_removal=True)
    has_arrow = numbers.is_average or _do_levels_agree(activity, numbers)
    is_provisional = direction < 0 and _is_young_fall(activity, before, day)
    return replace(numbers, direction=direction * has_arrow, is_provisional=is_provisional)


def shifted_formats(activity: Activity, numbers: Comparison) -> Mapping[AdFormat, tuple[int, int]]:
    """Return the earlier and later ads of the formats that differ much, although the totals do not.

    A shift in the last days of a period hardly shows in its averages, so its last day counts too.
    """

    def by_format(first: date, last: date) -> Mapping[AdFormat, int]:
        start, end = (max((day - activity.first_day).days, 0) for day in (first, last + _DAY))
        return {name: rounded(fmean(ads[start:end])) for name, ads in activity.counts.items()}

    if not numbers.is_level:
        return {}
    before = by_format(*numbers.earlier)
    for first in (numbers.day, numbers.first) if numbers.is_average else (numbers.day,):
        after = by_format(first, numbers.day)
        totals = sum(before.values()), sum(after.values())
        least = max(FEW_ADS, BIG_SHARE * max(totals))
        names = [name for name in before if abs(after[name] - before[name]) >= least]
        if names and not is_big_difference(*totals):
            return {name: (before[name], after[name]) for name in names}
    return {}


def measure_difference(activity: Activity, numbers: Comparison) -> float:
    """Return by how many ads the two numbers or a format differ; 0 if neither differs much."""
    if numbers.difference:
        return abs((numbers.ads or 0) - (numbers.before or 0))
    shifts = shifted_formats(activity, numbers).values()
    return max((abs(after - before) for before, after in shifts), default=0)


def _direction(before: float, after: float) -> int:
    is_big = is_big_difference(rounded(before), rounded(after))
    return (1 if after > before else -1) * is_big


def _lost_by_removal(activity: Activity, numbers: Comparison) -> float:
    """Return how much more the removed ads can add to the second number than to the first."""
    counted_from = numbers.first if numbers.is_average else numbers.day
    removals = activity.removals(numbers.earlier[0], numbers.day)

    def average_part(first: date, last: date) -> float:
        days = (first + after * _DAY for after in range((last - first).days + 1))
        parts = [
            min(count, sum(ads for left_on, ads in removals.items() if day < left_on))
            for day in days
            if (count := activity.running_on(day)) is not None
        ]
        return fmean(parts) if parts else 0

    if not removals:
        return 0
    in_first_number = min(average_part(counted_from, numbers.day), numbers.ads or 0)
    return average_part(*numbers.earlier) - in_first_number


def _do_levels_agree(activity: Activity, numbers: Comparison) -> bool:
    """Return whether the last week's levels have moved like the count, and a fall has settled."""
    week_ends = [numbers.day - _DAY]
    if numbers.difference < 0:
        week_ends.append(min(numbers.day - _DAY, activity.checked_on - _SETTLED_WEEK))
    before = fmean(activity.levels_between(*numbers.earlier))
    weeks = (activity.levels_between(end - (WEEK - 1) * _DAY, end) for end in week_ends)
    return all(_direction(before, _median(week)) == numbers.difference for week in weeks)


def _is_young_fall(activity: Activity, before: float, day: date) -> bool:
    """Return whether the count of a day is low because of ads that ended in the last two weeks."""
    fell_by = activity.checked_on - (SETTLED - RUNNING - 1) * _DAY
    around = activity.counts_between(fell_by - WEEK // 2 * _DAY, fell_by + WEEK // 2 * _DAY)
    is_low = day > fell_by and _direction(before, activity.running_on(day) or 0) < 0
    return is_low and _direction(before, _median(around)) >= 0


def _median(ads: Sequence[int]) -> int:
    return median_high(ads) if ads else 0
