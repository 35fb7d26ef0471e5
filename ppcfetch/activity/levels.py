"""A domain's running ads by day, and their change over a period.

A day's *level* is the number of ads whose first and last showing enclose that day, without those
that a check has seen pausing. Ads that have left the archive count on no day.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from functools import cached_property
from statistics import median_high

from ppcfetch.activity.thresholds import LAUNCH_GROWTH, LAUNCH_PACE, MONTH, PACE_DAYS, SETTLED, WEEK
from ppcfetch.archive.ad import AdFormat


@dataclass(frozen=True, slots=True)
class Change:
    """The median level of the week before a period, and of the period's last week."""

    before: int
    after: int
    is_provisional: bool = False
    """Whether it is a fall so young that ads which are listed late may still undo it."""
    is_inferred: bool = False
    """Whether the earlier week lies before tracking began, where pauses cannot be seen."""

    @property
    def difference(self) -> int:
        """The ads gained; negative for a fall."""
        return self.after - self.before


@dataclass(frozen=True)
class Activity:
    """What a domain's last complete check says about its running ads.

    Every series has one number for each day from `first_day` on. Unused formats are left out.
    """

    checked_on: date
    tracked_from: date
    """The day of the first complete check. Earlier levels are inferred."""
    last_shown_on: date | None
    """None if no listed ad was shown within the archive's horizon."""
    running_by_format: Mapping[AdFormat, int]
    levels: Mapping[AdFormat, Sequence[int]]
    """The levels to draw, up to `last_day`. A rare ad is in them only while it is running."""
    starts: Mapping[AdFormat, Sequence[int]]
    """The ads first shown on each day, up to `checked_on`."""
    regular: Sequence[int]
    """The levels of all formats without rare ads, which are the ones to compare."""

    @property
    def running_ads(self) -> int:
        """The ads that were running on the day of the check."""
        return sum(self.running_by_format.values())

    @property
    def first_day(self) -> date:
        """The archive's horizon."""
        return self.checked_on - timedelta(days=len(self.regular))

    @property
    def last_day(self) -> date:
        """The last day with a level: the check's own day is unfinished."""
        return self.checked_on - timedelta(days=1)

    @cached_property
    def totals(self) -> Sequence[int]:
        """The levels of all formats together."""
        return list(map(sum, zip(*self.levels.values(), strict=True))) or self.regular

    def running_on(self, day: date) -> int | None:
        """Return a past day's level, or else the last known count; None beyond the horizon."""
        if day >= self.checked_on:
            return self.running_ads
        return self.totals[self._index(day)] if day >= self.first_day else None

    def may_be_launching(self, day: date) -> bool:
        """Return whether the level has jumped since a day of the last week, as after a launch."""
        if not 0 < (self.checked_on - day).days < WEEK:
            return False
        earlier = self.started(day - timedelta(days=PACE_DAYS), day - timedelta(days=1))
        usual_week = WEEK * sum(earlier.values()) / PACE_DAYS
        is_fast = sum(self.started(day, self.last_day).values()) >= LAUNCH_PACE * usual_week
        before = max(self.totals[: self._index(day)][-MONTH:])
        return is_fast and self.totals[-1] >= LAUNCH_GROWTH * before

    def started(self, first: date, last: date) -> Mapping[AdFormat, int]:
        """Return how many ads of each format were first shown in a period, the most first."""
        days = slice(max(self._index(first), 0), max(self._index(last) + 1, 0))
        counts = [(ad_format, sum(starts[days])) for ad_format, starts in self.starts.items()]
        return {name: ads for name, ads in sorted(counts, key=lambda one: -one[1]) if ads}

    def change(self, first: date, last: date) -> Change | None:
        """Return the change over a period, as far as the period was checked.

        Return None if it has no level yet, or if the week before it is beyond the horizon.
        """
        start, end = self._index(first), self._index(min(last, self.last_day)) + 1
        if start < WEEK or end <= start:
            return None
        before, after = _week_before(self.regular, start), _week_before(self.regular, end)
        # Rare ads are the same on both sides, so that the numbers match the chart.
        rare = _week_before(self.totals, end) - after
        return Change(
            before + rare,
            after + rare,
            is_provisional=after < before and self._is_young_fall(before, after, end),
            is_inferred=first - timedelta(days=WEEK) < self.tracked_from,
        )

    def _is_young_fall(self, before: int, after: int, end: int) -> bool:
        """Return whether most of a fall happened within the days that have not settled."""
        unsettled = self.regular[len(self.regular) - SETTLED + 1 : end]
        return any(2 * level > before + after for level in unsettled)

    def _index(self, day: date) -> int:
        return (day - self.first_day).days


def _week_before(levels: Sequence[int], end: int) -> int:
    return median_high(levels[end - WEEK : end])
