"""The shapes of the chart of running ads, which `parts/activity.html` draws.

Horizontal positions are percentages and vertical ones pixels, so the chart fits any width without
a script and without stretching its text.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta
from functools import cached_property
from itertools import count, groupby
from operator import add
from statistics import median_high

from babel.dates import format_date, get_month_names

from ppcfetch.archive.ad import AdFormat
from ppcfetch.words import LOCALE

_DAY = timedelta(days=1)
_NEAR = timedelta(weeks=4)
_FEW_WEEKS = timedelta(weeks=8)
_STACK = (AdFormat.TEXT, AdFormat.IMAGE, AdFormat.VIDEO, AdFormat.UNKNOWN)
_LANES = 3
"""Rows of marks with labels. One more row takes the marks that have no room for theirs."""
_WIDTH, _LABEL_WIDTH, _GAP, _MONTH_WIDTH = 100, 12, 8, 4
"""In per cent of the chart."""


@dataclass(frozen=True)
class TimeAxis:
    """The days from the left edge of a chart to the right edge, both included."""

    first: date
    last: date

    @property
    def days(self) -> int:
        """How many days fit."""
        return (self.last - self.first).days + 1

    def x(self, day: date) -> float:
        """Return where a day begins, or the nearest edge."""
        return round(_WIDTH * min(1, max(0, (day - self.first).days / self.days)), 2)

    @cached_property
    def months(self) -> Sequence[tuple[float, str]]:
        """Where each month begins, with its name if that fits. January is named by its year."""
        names = get_month_names("abbreviated", locale=LOCALE)
        starts = [day for n in range(self.days) if (day := self.first + n * _DAY).day == 1]
        named = [(self.x(day), names[day.month] if day.month > 1 else day.year) for day in starts]
        return [(x, str(name) if x + _MONTH_WIDTH <= _WIDTH else "") for x, name in named]

    @cached_property
    def ticks(self) -> Sequence[tuple[float, str]]:
        """The labels below a chart: the months, or one day of each week if there are few weeks."""
        if self.days > _FEW_WEEKS.days:
            return self.months
        days = (self.first + n * _DAY for n in range(0, self.days, 7))
        named = [(self.x(day), format_date(day, "d MMM", LOCALE)) for day in days]
        return [(x, name if x + _LABEL_WIDTH <= _WIDTH else "") for x, name in named]

    @property
    def spans_of_months(self) -> Sequence[tuple[str, date, date]]:
        """Each month's name, with its first and last day on the axis. The newest comes first."""
        every = (self.last - n * _DAY for n in range(self.days))
        months = [list(days) for _month, days in groupby(every, lambda day: day.month)]
        return [(format_date(days[0], "MMM y", LOCALE), days[-1], days[0]) for days in months]


@dataclass(frozen=True, slots=True)
class ChartMark:
    """An event on a chart."""

    day: date
    kind: str
    label: str
    sentence: str = ""
    address: str = ""
    """The page with the event's ads."""
    level: int = 0
    """The running ads before or after the event, whichever were more."""
    x: float = 0
    lane: int = 0
    side: str = ""
    """Whether the label stands `left` or `right` of the symbol. Empty if there is no room."""
    event_id: int = 0


@dataclass(frozen=True)
class ActivityChart:
    """The running ads of one domain by day, stacked by format."""

    axis: TimeAxis
    first: date
    levels: Mapping[AdFormat, Sequence[int]]
    """For each day from `first` on, all within the axis."""
    tracked_since: date
    provisional_from: date | None = None
    events: Sequence[ChartMark] = ()
    running_ads: int = 0
    """A count that the scale must have room for."""
    unknown: Collection[date] = ()
    """The days without a count, because ads were removed between two distant checks."""

    @cached_property
    def totals(self) -> Sequence[int]:
        """The levels of all formats together."""
        return list(map(sum, zip(*self.levels.values(), strict=True)))

    @property
    def after(self) -> date:
        """The first day that is not known yet."""
        return self.first + len(self.totals) * _DAY

    @property
    def is_inferred(self) -> bool:
        """Whether some of its days were before tracking began."""
        return self.first < min(self.tracked_since, self.after)

    @property
    def is_provisional(self) -> bool:
        """Whether some of its days have a fall that late ads may still undo."""
        return self.provisional_from is not None and self.provisional_from < self.after

    @property
    def lacks_ads(self) -> bool:
        """Whether most ads of a marked event have since left the archive, and so the chart."""
        return any(
            2 * max(self._between(one.day - _NEAR, one.day + _NEAR), default=0) < one.level
            for one in self.marks
        )

    def count_on(self, first: date, last: date) -> int | None:
        """Return the count of the last of some days that is drawn, or None if it has none."""
        counts = self._between(first, last)
        return counts[-1] if counts and min(last, self.after - _DAY) not in self.unknown else None

    def median(self, first: date, last: date) -> int | None:
        """Return the typical level of some days, or None if none of them is drawn."""
        return median_high(levels) if (levels := self._between(first, last)) else None

    def _between(self, first: date, last: date) -> Sequence[int]:
        return self.totals[max((first - self.first).days, 0) : max((last - self.first).days + 1, 0)]

    @cached_property
    def formats(self) -> Sequence[AdFormat]:
        """The formats that have ads, from the bottom up."""
        return [one for one in _STACK if any(self.levels.get(one, ()))]

    @cached_property
    def top(self) -> int:
        """The upper end of the scale: a round number whose half is round too."""
        most = max((self.running_ads, *self.totals))
        tops = (step * 10**power for power in count() for step in (2, 3, 4, 6, 8, 10, 12, 16))
        return int(next(top for top in tops if top > most and top % 2 == 0))

    @property
    def areas(self) -> Sequence[tuple[AdFormat, str]]:
        """SVG paths in days and ads. Each reaches down to zero, so the highest is drawn first."""
        start, stacked, areas = (self.first - self.axis.first).days, [0] * len(self.totals), []
        for ad_format in self.formats:
            stacked = list(map(add, stacked, self.levels[ad_format]))
            steps = "".join(f"V{-level}h{len(list(days))}" for level, days in groupby(stacked))
            areas.append((ad_format, f"M{start} 0{steps}V0Z"))
        return areas[::-1]

    @cached_property
    def marks(self) -> Sequence[ChartMark]:
        """The events on the days that are drawn, oldest first, each with its place."""
        return _place(
            (one for one in self.events if self.first <= one.day <= self.after), self.axis
        )

    @property
    def weeks(self) -> Sequence[tuple[date, Sequence[int | None]]]:
        """The rows of the table, newest first: every seventh day, its total and its `formats`."""
        columns = [self.totals, *(self.levels[one] for one in self.formats)]
        return [
            (day, [None if day in self.unknown else series[n] for series in columns])
            for n in range(len(self.totals) - 1, -1, -7)
            for day in [self.first + n * _DAY]
        ]


def _place(marks: Iterable[ChartMark], axis: TimeAxis) -> Sequence[ChartMark]:
    """Give each mark the lowest lane with room for its label. The newest chooses first."""
    free_until, placed = [float("inf")] * _LANES, []
    for mark in sorted(marks, key=lambda one: one.day, reverse=True):
        x = axis.x(mark.day)
        sides = {"right": (x, x + _LABEL_WIDTH), "left": (x - _LABEL_WIDTH, x)}
        fitting = (
            (lane, side, start)
            for lane, limit in enumerate(free_until)
            for side, (start, end) in sides.items()
            if start >= 0 and end <= min(_WIDTH, limit - _GAP)
        )
        lane, side, start = next(fitting, (_LANES, "", x))
        if side:
            free_until[lane] = start
        placed.append(replace(mark, x=x, lane=lane, side=side))
    return placed[::-1]
