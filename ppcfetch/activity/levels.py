"""A domain's running ads by day, and their average over a period.

People see one *count*: an ad counts from its first showing until three days after its last, and a
rare ad only if it still runs. Rules also compare *levels*, which lack those three days, because a
replaced set of ads doubles the count meanwhile. No page shows a level.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, timedelta
from functools import cached_property
from itertools import zip_longest
from statistics import median_high

from ppcfetch.activity.thresholds import (
    BIG_SHARE,
    FEW_ADS,
    KNOWN_DAYS,
    LAUNCH_GROWTH,
    LAUNCH_PACE,
    MONTH,
    PACE_DAYS,
    RUNNING,
    SETTLED,
    WEEK,
)
from ppcfetch.archive.ad import AdFormat

_BEHIND = 2
"""An ad that still counts has ended only if other ads were shown this many days later."""


def is_big_difference(one: int, other: int) -> bool:
    """Return whether two numbers of ads differ by enough to be worth telling."""
    return abs(one - other) >= max(FEW_ADS, BIG_SHARE * max(one, other))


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
    """The counts up to `last_day`. `running_by_format` has those of the following day."""
    starts: Mapping[AdFormat, Sequence[int]]
    """The ads first shown on each day, up to `checked_on`."""
    regular: Sequence[int]
    """The levels of all formats without rare ads, which are the ones to compare."""
    rare: Sequence[int] = ()
    """What the running ads that skip days add to those levels."""
    ended: Sequence[int] = ()
    """The counted ads last shown on each day, for good or before a seen pause."""
    resumed: Mapping[int, int] = field(default_factory=dict)
    """This and the next two are as in `counts.Series`, by the index of each day that has any."""
    removed: Mapping[int, int] = field(default_factory=dict)
    unseen: Mapping[int, int] = field(default_factory=dict)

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
        """The counts of all formats together."""
        return list(map(sum, zip(*self.levels.values(), strict=True))) or [0] * len(self.regular)

    @property
    def counts(self) -> Mapping[AdFormat, Sequence[int]]:
        """The counts of each format, up to and with the day of the check."""
        none = [0] * len(self.regular)
        return {
            name: [*self.levels.get(name, none), self.running_by_format.get(name, 0)]
            for name in (*self.levels, *self.running_by_format)
        }

    def running_on(self, day: date) -> int | None:
        """Return a day's count; from the last check on, that of the check.

        Return None beyond the horizon, and where many ads may have run until they were removed.
        """
        if day >= self.checked_on:
            return self.running_ads
        if day < self.first_day:
            return None
        ads, unseen = self.totals[self._index(day)], self.unseen.get(self._index(day), 0)
        return None if unseen and (not ads or is_big_difference(ads + unseen, ads)) else ads

    def counts_between(self, first: date, last: date) -> Sequence[int]:
        """Return the counts of some days, without the days that have none."""
        return [ads for ads in self._daily[self._slice(first, last)] if ads is not None]

    def levels_between(self, first: date, last: date) -> Sequence[int]:
        """Return the levels of some days, with the rare ads that still run."""
        return self._with_rare[self._slice(first, last)]

    def average(self, first: date, last: date) -> float | None:
        """Return the average count of a period, or None if too few of its days have a count.

        A period without any showing has 0, although earlier ads count on its first three days.
        """
        counts = self.counts_between(first, last)
        if len(counts) < min(KNOWN_DAYS, ((last - first).days + 1) / 2):
            return None
        was_shown = (
            any(self._daily[self._slice(first + timedelta(days=RUNNING), last)])
            or any(self.levels_between(first, last))
            or first <= (self.last_shown_on or date.min) <= last
        )
        return sum(counts) / len(counts) if was_shown else 0

    def began_between(self, first: date, last: date) -> Mapping[date, int]:
        """Return how many ads were first shown on each of some days, if any were."""
        days = self._slice(first, last)
        starts = zip(*(series[days] for series in self.starts.values()), strict=True)
        return self._by_day(map(sum, starts), days.start)

    def ended_between(self, first: date, last: date) -> Mapping[date, int]:
        """Return how many counted ads were last shown on each of some days, if any were."""
        days = self._slice(first, last)
        return self._by_day(self.ended[days], days.start)

    def just_ended(self, day: date) -> Mapping[date, int]:
        """Return the ads that count on a day and are known to have ended, by their last day."""
        known_until = max(
            (self.last_shown_on or self.first_day) - timedelta(days=_BEHIND),
            self.checked_on - timedelta(days=RUNNING + 1),
        )
        return self.ended_between(day - timedelta(days=RUNNING), min(day, known_until))

    def removals(self, first: date, last: date) -> Mapping[date, int]:
        """Return how many running ads the checks of some days no longer found, by day."""
        days = ((self.first_day + timedelta(days=at), ads) for at, ads in self.removed.items())
        return {day: ads for day, ads in days if first <= day <= last}

    def big_removals(self, first: date, last: date) -> Mapping[date, int]:
        """Return those `removals` that made a big difference to the count."""
        return {
            day: ads
            for day, ads in self.removals(first, last).items()
            if is_big_difference((left := self.running_on(day) or 0) + ads, left)
        }

    def may_be_launching(self, day: date) -> bool:
        """Return whether the level has jumped since a day of the last week, as after a launch."""
        if not 0 < (self.checked_on - day).days < WEEK:
            return False
        earlier = self.started(day - timedelta(days=PACE_DAYS), day - timedelta(days=1))
        usual_week = WEEK * sum(earlier.values()) / PACE_DAYS
        is_fast = sum(self.started(day, self.last_day).values()) >= LAUNCH_PACE * usual_week
        before = max(self._with_rare[: self._index(day)][-MONTH:])
        return is_fast and self._with_rare[-1] >= LAUNCH_GROWTH * before

    def started(self, first: date, last: date) -> Mapping[AdFormat, int]:
        """Return how many ads of each format were first shown in a period, the most first."""
        days = self._slice(first, last)
        counts = [(ad_format, sum(starts[days])) for ad_format, starts in self.starts.items()]
        return {name: ads for name, ads in sorted(counts, key=lambda one: -one[1]) if ads}

    def change(self, first: date, last: date) -> Change | None:
        """Return the change of the levels over a period, for programs. Pages use `comparison`.

        Return None if it has no level yet, or if the week before it is beyond the horizon.
        """
        start, end = self._index(first), self._index(min(last, self.last_day)) + 1
        if start < WEEK or end <= start:
            return None
        before, after = _week_before(self.regular, start), _week_before(self.regular, end)
        if after < before:  # Removed ads make no fall.
            removed = self.removals(first - timedelta(days=WEEK), last)
            before = max(after, before - sum(removed.values()))
        # Rare ads are the same on both sides, so that the change fits the count.
        rare = _week_before(self._with_rare, end) - after
        return Change(
            before + rare,
            after + rare,
            is_provisional=after < before and self._is_young_fall(before, after, end),
            is_inferred=first - timedelta(days=WEEK) < self.tracked_from,
        )

    @cached_property
    def _daily(self) -> Sequence[int | None]:
        """`running_on` for each day up to the check."""
        counts: list[int | None] = [*self.totals, self.running_ads]
        for index in self.unseen:
            counts[index] = self.running_on(self.first_day + timedelta(days=index))
        return counts

    @cached_property
    def _with_rare(self) -> Sequence[int]:
        return list(map(sum, zip_longest(self.regular, self.rare, fillvalue=0)))

    def _is_young_fall(self, before: int, after: int, end: int) -> bool:
        """Return whether most of a fall happened within the days that have not settled."""
        unsettled = self.regular[len(self.regular) - SETTLED + 1 : end]
        return any(2 * level > before + after for level in unsettled)

    def _index(self, day: date) -> int:
        return (day - self.first_day).days

    def _slice(self, first: date, last: date) -> slice:
        return slice(max(self._index(first), 0), max(self._index(last) + 1, 0))

    def _by_day(self, series: Iterable[int], start: int) -> Mapping[date, int]:
        first = self.first_day
        return {first + timedelta(days=at): ads for at, ads in enumerate(series, start) if ads}


def _week_before(levels: Sequence[int], end: int) -> int:
    return median_high(levels[end - WEEK : end])
