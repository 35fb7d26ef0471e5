"""The shapes of the chart of running ads, which `parts/activity.html` draws.

Horizontal positions are percentages and vertical ones pixels, so the chart fits any width without
a script and without stretching its text. Each label knows the least width at which it has room,
and `chart.css` hides it in a narrower chart.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta
from functools import cached_property
from itertools import count, groupby, pairwise
from operator import add
from statistics import median_high

from babel.dates import format_date, get_month_names
from babel.numbers import format_compact_decimal

from ppcfetch.archive.ad import AdFormat
from ppcfetch.words import LOCALE, number

_DAY = timedelta(days=1)
_NEAR = timedelta(weeks=4)
_FEW_WEEKS = timedelta(weeks=8)
_STACK = (AdFormat.TEXT, AdFormat.IMAGE, AdFormat.VIDEO, AdFormat.UNKNOWN)
_MOST_OF_A_YEAR = 300
_WIDTH, _LABEL_WIDTH, _MONTH_WIDTH, _YEAR_FITS = 100, 12, 4, 86
"""In per cent of the chart."""
_ROOMS = (180, 260, 340, 460, 640)
"""Widths of the plotted area in pixels, from which more labels appear. `chart.css` repeats them."""
_LETTER, _DOT, _MARGIN = 8, 12, 8
"""In pixels: a letter of a wide font, the room on each side of a mark, and that beside the plot."""
_LONG_NUMBER = 10_000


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

    @cached_property
    def labels(self) -> Sequence[tuple[float, str, int]]:
        """The named `ticks`, each with the least width that shows it. Narrow charts skip evenly.

        A year's chart names a year at every width: for January or, if January is missing or at the
        right edge, beside the first month.
        """
        named = [(x, name) for x, name in self.ticks if name]
        gap = min((right[0] - left[0] for left, right in pairwise(named)), default=_WIDTH)
        longest = _LETTER * max((len(name) for _x, name in named), default=0)
        years = [at for at, (x, name) in enumerate(named) if name.isdigit() and x <= _YEAR_FITS]
        if not years and self.days > _MOST_OF_A_YEAR:
            month = self.first if self.first.day == 1 else self.first.replace(day=28) + 4 * _DAY
            named[0] = named[0][0], format_date(month, "MMM y", LOCALE)
        rooms: dict[tuple[float, str], int] = {}
        for room in _ROOMS:
            step, free = next(2**n for n in count() if 2**n * gap * room / _WIDTH >= longest), 0.0
            for x, name in named[years[0] % step if years else 0 :: step]:
                left = x * room / _WIDTH
                if free <= left <= room + _MARGIN - _LETTER * len(name):
                    rooms.setdefault((x, name), room)
                    free = left + _LETTER * len(name)
        return sorted((x, name, room) for (x, name), room in rooms.items())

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
    """0 for the row of labels, and 1 for the row beneath it, of the marks that have none."""
    side: str = ""
    """Whether the label stands `left` or `right` of the dot. Empty if it has no label."""
    event_id: int = 0
    ads: int = 0
    """How many ads came or went. Where marks crowd, the biggest get the labels."""
    room: int = 0
    """The least width of the plotted area that shows the label, in pixels."""


@dataclass(frozen=True, slots=True)
class AverageLine:
    """The average count of some days, as a line across those days."""

    first: date
    last: date
    ads: float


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
    averages: Sequence[AverageLine] = ()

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
        most = max((self.running_ads, *self.totals, *(line.ads for line in self.averages)))
        tops = (step * 10**power for power in count() for step in (2, 3, 4, 6, 8, 10, 12, 16))
        return int(next(top for top in tops if top > most and top % 2 == 0))

    def scale(self, parts: int) -> Sequence[tuple[float, str]]:
        """Return the grid's lines from zero up: each one's share of the height, and its label."""
        return [(n / parts, _shorten(self.top * n // parts)) for n in range(parts + 1)]

    def share_near(self, day: date) -> float:
        """Return the share of the height that the ads fill where a day begins."""
        return max(self._between(day - _DAY, day), default=0) / self.top

    @property
    def areas(self) -> Sequence[tuple[AdFormat, str]]:
        """SVG paths in days and ads. Each reaches down to zero, so the highest is drawn first."""
        start, stacked, areas = (self.first - self.axis.first).days, [0] * len(self.totals), []
        for ad_format in self.formats:
            stacked = list(map(add, stacked, self.levels[ad_format]))
            steps = "".join(f"V{-level}h{len(list(days))}" for level, days in groupby(stacked))
            areas.append((ad_format, f"M{start} 0{steps}V0Z"))
        return areas[::-1]

    @property
    def average_lines(self) -> Sequence[tuple[float, float, float]]:
        """Where each of `averages` begins and ends, and its share of the height."""
        lines = (
            (self.axis.x(max(line.first, self.first)), self.axis.x(line.last + _DAY), line.ads)
            for line in self.averages
        )
        return [(left, right, ads / self.top) for left, right, ads in lines if left < right]

    @cached_property
    def marks(self) -> Sequence[ChartMark]:
        """The events on the days that are drawn, oldest first, each with its place."""
        return self.marks_for(self.axis.first, self.after)

    def marks_for(self, first: date, last: date) -> Sequence[ChartMark]:
        """Return `marks` with labels only for those of some days."""
        drawn = [one for one in self.events if self.first <= one.day <= self.after]
        marks = [replace(one, x=self.axis.x(one.day), lane=1) for one in drawn]
        labelled = _label([one for one in marks if first <= one.day <= last], self.after - _NEAR)
        others = [one for one in marks if not first <= one.day <= last]
        return sorted([*others, *labelled], key=lambda one: one.day)

    @property
    def weeks(self) -> Sequence[tuple[date, Sequence[int | None]]]:
        """The rows of the table, newest first: every seventh day, its total and its `formats`."""
        columns = [self.totals, *(self.levels[one] for one in self.formats)]
        return [
            (day, [None if day in self.unknown else series[n] for series in columns])
            for n in range(len(self.totals) - 1, -1, -7)
            for day in [self.first + n * _DAY]
        ]


def _shorten(ads: int) -> str:
    if ads < _LONG_NUMBER:
        return number(ads)
    return str(format_compact_decimal(ads, locale=LOCALE, fraction_digits=1))


def _label(marks: Iterable[ChartMark], recent: date) -> Sequence[ChartMark]:
    """Give each mark the least width at which its label is free.

    Marks since the `recent` day choose before older ones, and bigger marks before smaller ones.
    Marks move apart as a chart grows, so labels that are free at one width stay free.
    """
    placed = sorted(marks, key=lambda one: (one.day >= recent, one.ads, one.day), reverse=True)
    for room in _ROOMS:
        for index, mark in enumerate(placed):
            taken = [_extent(one, one.side, room) for one in placed if one.side]
            for side in () if mark.side else _sides(mark, placed):
                start, end = _extent(mark, side, room)
                is_inside = start >= -_DOT and end <= room + _DOT
                if is_inside and all(end <= left or right <= start for left, right in taken):
                    placed[index] = replace(mark, lane=0, side=side, room=room)
                    break
    return placed


def _sides(mark: ChartMark, marks: Sequence[ChartMark]) -> tuple[str, str]:
    """Return the sides for a label, with the one that faces away from the nearest mark first."""
    gaps = (one.x - mark.x for one in marks if one.x != mark.x)
    return ("left", "right") if min(gaps, key=abs, default=0) > 0 else ("right", "left")


def _extent(mark: ChartMark, side: str, room: int) -> tuple[float, float]:
    """Return the pixels from which and to which a mark reaches with its label."""
    x, label = mark.x * room / _WIDTH, _LETTER * len(mark.label)
    return (x - _DOT, x + _DOT + label) if side == "right" else (x - _DOT - label, x + _DOT)
