"""A year of a domain's daily ad figures, from which charts, reports and the API are built.

Ada opens the page of oak.example and sees how many ads it ran on each day. That is the day's
*count*. Google's archive lags, so an ad counts until three days after its last showing: an ad that
was last shown on 10 May counts until 13 May.

If Oak replaces all its 20 ads, the count is therefore 40 for three days. To avoid calling that
growth, comparisons also look at the day's *level*, which omits the three extra days and stays near
20. No page shows a level.

A *rare* ad was shown on under a third of the days of its lifetime, and the archive does not say on
which. It counts only if it still runs. A *removed* ad has disappeared from the archive.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, timedelta
from functools import cached_property
from itertools import zip_longest
from operator import itemgetter
from statistics import fmean
from typing import NamedTuple

from ppcfetch.ad_volume.thresholds import (
    BIG_SHARE,
    LAG_DAYS,
    LAUNCH_GROWTH,
    LAUNCH_PACE,
    MIN_CHANGE_ADS,
    MIN_DAYS_BEHIND,
    MIN_KNOWN_DAYS,
    MONTH,
    PACE_DAYS,
    WEEK,
)
from ppcfetch.archive.ad import AdFormat


def is_big_difference(first: int, second: int) -> bool:
    """Return whether two numbers of ads differ by enough to be worth reporting."""
    return abs(first - second) >= max(MIN_CHANGE_ADS, BIG_SHARE * max(first, second))


def rounded(ads: float) -> int:
    """Return an average as it is printed. A half is rounded up."""
    return int(ads + 0.5)


class Completeness(NamedTuple):
    """Which of a domain's daily counts include all ads.

    A check that could not read all ads leaves a *gap*; see `ppcfetch.checks.lifecycle.gaps`.
    """

    is_lower_bound: bool = False
    """Whether the checks may have missed ads, so that every count is shown as a minimum."""
    first_day: date = date.min
    """The first day that no gap affects. `date.min` means that no old ads are missing."""
    last_day: date = date.max
    """The last day that no gap affects. `date.max` means that no running ads are missing, and
    `date.min` that no check has ever read all running ads."""

    def covers(self, first: date, last: date) -> bool:
        """Return whether the counts of a period are free of gaps, so that they can be compared."""
        return self.first_day <= first and last <= self.last_day

    @property
    def last_charted_day(self) -> date:
        """The last day before the counts fall merely because a check has missed running ads."""
        if self.last_day == date.min:
            # No day is better known than another, so all are charted, as minimums.
            return date.max
        return self.last_day

    def knows(self, first: date, last: date) -> bool:
        """Return whether the counts of a period may be shown, perhaps only as minimums.

        This differs from `covers` only if no check has ever read all running ads.
        """
        return self.first_day <= first and last <= self.last_charted_day


@dataclass(frozen=True)
class Activity:
    """A domain's running ads by day, as of its last complete check.

    Index 0 of every series is `first_day`. `starts` and `ended` include the day of the check, and
    the other lists end on the day before. Unused formats are left out.
    """

    checked_on: date
    tracked_from: date
    """The day of the first complete check. Earlier levels are inferred."""
    last_shown_on: date | None
    """The last day on which an ad still in the archive was shown; None if not within a year."""
    running_by_format: Mapping[AdFormat, int]
    """The counts on the day of the check."""
    past_counts: Mapping[AdFormat, Sequence[int]]
    """The counts up to the day before the check."""
    starts: Mapping[AdFormat, Sequence[int]]
    """The ads first shown on each day, up to `checked_on`."""
    regular: Sequence[int]
    """The total levels without rare ads. Comparisons use this series."""
    rare: Sequence[int] = ()
    """The running ads that skip days and are therefore missing from `regular`."""
    ended: Sequence[int] = ()
    """The counted ads last shown on each day, permanently or before an observed pause."""
    resumed: Mapping[int, int] = field(default_factory=dict)
    """The ads shown again after a pause, by day index."""
    removed: Mapping[int, int] = field(default_factory=dict)
    """The running ads that a check no longer found in the archive, by day index."""
    unseen: Mapping[int, int] = field(default_factory=dict)
    """The removed ads that no longer count but may still have been running, by day index."""
    completeness: Completeness = Completeness()  # noqa: RUF009 - it is immutable
    uncounted: Sequence[int] = ()
    """The rare ads that no longer run, and so count on no day, but may have run on each day."""
    came_and_went: Mapping[int, int] = field(default_factory=dict)
    """The ads that were both first and last shown in the week up to a day, by day index."""

    @property
    def running_ads(self) -> int:
        """The ads that were running on the day of the check."""
        return sum(self.running_by_format.values())

    @property
    def known_until(self) -> date | None:
        """The last day on which a trusted check read all running ads, if there is one."""
        if self.completeness.last_day == date.min:
            return None
        return min(self.checked_on, self.completeness.last_day)

    @cached_property
    def first_day(self) -> date:
        """The day with index 0. The archive drops ads that were last shown earlier."""
        return self.checked_on - timedelta(days=len(self.regular))

    @property
    def last_day(self) -> date:
        """The last day with a level: the check's own day is unfinished."""
        return self.checked_on - timedelta(days=1)

    @cached_property
    def totals(self) -> Sequence[int]:
        """The counts of all formats together."""
        if not self.past_counts:
            return [0] * len(self.regular)
        return list(map(sum, zip(*self.past_counts.values(), strict=True)))

    @property
    def counts(self) -> Mapping[AdFormat, Sequence[int]]:
        """The counts of each format, including the day of the check."""
        zeros = [0] * len(self.regular)
        counts = {}
        for ad_format in [*self.past_counts, *self.running_by_format]:
            past = self.past_counts.get(ad_format, zeros)
            counts[ad_format] = [*past, self.running_by_format.get(ad_format, 0)]
        return counts

    def running_on(self, day: date) -> int | None:
        """Return a day's count, or None if it is unknown. Later days get the last check's count."""
        if day >= self.checked_on:
            return self.running_ads
        if day < self.first_day or not self.completeness.knows(day, day):
            return None

        index = self._index(day)
        ads = self.totals[index]
        unseen = self.unseen.get(index, 0)
        if unseen and (not ads or is_big_difference(ads + unseen, ads)):
            return None  # Too much depends on whether removed ads were still running.
        return ads

    def is_undercounted(self, first: date, last: date) -> bool:
        """Return whether the `uncounted` ads could make a big difference to a period's counts."""
        days = self._slice(first, last)
        uncounted = self.uncounted[days]
        if not any(uncounted):
            return False
        counted = fmean(self.totals[days])
        return is_big_difference(round(counted), round(counted + fmean(uncounted)))

    def counts_between(self, first: date, last: date) -> Sequence[int]:
        """Return the daily counts of a period, skipping days whose count is unknown."""
        return [ads for ads in self._daily_counts[self._slice(first, last)] if ads is not None]

    def levels_between(self, first: date, last: date) -> Sequence[int]:
        """Return the daily levels of a period, including the rare ads that still run."""
        return self._levels_with_rare[self._slice(first, last)]

    def average(self, first: date, last: date) -> float | None:
        """Return the average count of a period, or None if too few of its days have a count."""
        if not self.completeness.knows(first, min(last, self.checked_on)):
            return None
        counts = self.counts_between(first, last)
        period_days = (last - first).days + 1
        if len(counts) < min(MIN_KNOWN_DAYS, period_days / 2):
            return None
        if not self._was_any_ad_shown(first, last):
            return 0  # Ads that ended before the period may still count on its first three days.
        return sum(counts) / len(counts)

    def _was_any_ad_shown(self, first: date, last: date) -> bool:
        # The counts of the first three days prove nothing: they include ads that ended earlier.
        after_lag = self._slice(first + timedelta(days=LAG_DAYS), last)
        if any(self._daily_counts[after_lag]) or any(self.levels_between(first, last)):
            return True
        return self.last_shown_on is not None and first <= self.last_shown_on <= last

    def started_by_day(self, first: date, last: date) -> Mapping[date, int]:
        """Return how many ads were first shown on each day of a period, omitting zeros."""
        days = self._slice(first, last)
        starts = zip(*(series[days] for series in self.starts.values()), strict=True)
        return self._nonzero_by_day(map(sum, starts), days.start)

    def ended_between(self, first: date, last: date) -> Mapping[date, int]:
        """Return how many counted ads were last shown on each day of a period, omitting zeros."""
        days = self._slice(first, last)
        return self._nonzero_by_day(self.ended[days], days.start)

    def just_ended(self, day: date) -> Mapping[date, int]:
        """Return the ads that count on a day and are known to have ended, by their last day."""
        # A last showing on 10 May may just be the archive's lag. The ad has surely ended if other
        # ads were shown on 12 May or later, or if the check was on 14 May or later.
        latest_showing = self.last_shown_on or self.first_day
        well_before_others = latest_showing - timedelta(days=MIN_DAYS_BEHIND)
        before_lag = self.checked_on - timedelta(days=LAG_DAYS + 1)
        surely_ended_by = max(well_before_others, before_lag)

        still_counted_from = day - timedelta(days=LAG_DAYS)
        return self.ended_between(still_counted_from, min(day, surely_ended_by))

    def came_and_went_by(self, day: date) -> int:
        """Return how many of the ads that began in the week up to a day had ended by then."""
        return self.came_and_went.get(self._index(day), 0)

    def removals(self, first: date, last: date) -> Mapping[date, int]:
        """Return how many running ads were found to be removed in a period, by day."""
        removals = {}
        for index, ads in self.removed.items():
            day = self.first_day + timedelta(days=index)
            if first <= day <= last:
                removals[day] = ads
        return removals

    def big_removals(self, first: date, last: date) -> Mapping[date, int]:
        """Return those `removals` that made a big difference to the count."""
        big = {}
        for day, ads in self.removals(first, last).items():
            remaining = self.running_on(day) or 0
            if is_big_difference(remaining + ads, remaining):
                big[day] = ads
        return big

    def may_be_launching(self, day: date) -> bool:
        """Return whether a launch, not yet confirmed, may have begun on a day of the last week.

        Ads must have started unusually fast since `day`, and the level must have jumped.
        """
        days_ago = (self.checked_on - day).days
        if not 0 <= days_ago < WEEK:
            return False

        earlier_ads = self._count_started(day - timedelta(days=PACE_DAYS), day - timedelta(days=1))
        weekly_average = WEEK * earlier_ads / PACE_DAYS
        is_fast = self._count_started(day, self.checked_on) >= LAUNCH_PACE * weekly_average

        earlier_levels = self._levels_with_rare[: self._index(day)]
        previous_peak = max(earlier_levels[-MONTH:])
        # The day of the check has no level yet, so add the ads that began on it.
        began_today = self._count_started(self.checked_on, self.checked_on)
        level_today = self._levels_with_rare[-1] + began_today
        return is_fast and level_today >= LAUNCH_GROWTH * previous_peak

    def started_by_format(self, first: date, last: date) -> Mapping[AdFormat, int]:
        """Return how many ads of each format were first shown in a period, the most first."""
        days = self._slice(first, last)
        counts = [(ad_format, sum(starts[days])) for ad_format, starts in self.starts.items()]
        counts.sort(key=itemgetter(1), reverse=True)
        return {ad_format: ads for ad_format, ads in counts if ads}

    def _count_started(self, first: date, last: date) -> int:
        return sum(self.started_by_format(first, last).values())

    @cached_property
    def _daily_counts(self) -> Sequence[int | None]:
        """`running_on` for each day up to the check."""
        counts: list[int | None] = [*self.totals, self.running_ads]
        for index in self.unseen:
            counts[index] = self.running_on(self.first_day + timedelta(days=index))
        return counts

    @cached_property
    def _levels_with_rare(self) -> Sequence[int]:
        return [
            regular + rare for regular, rare in zip_longest(self.regular, self.rare, fillvalue=0)
        ]

    def _index(self, day: date) -> int:
        return (day - self.first_day).days

    def _slice(self, first: date, last: date) -> slice:
        """Return the indexes of a period, without its days before `first_day`."""
        return slice(max(self._index(first), 0), max(self._index(last) + 1, 0))

    def _nonzero_by_day(self, series: Iterable[int], start: int) -> Mapping[date, int]:
        first = self.first_day
        return {
            first + timedelta(days=index): ads for index, ads in enumerate(series, start) if ads
        }
