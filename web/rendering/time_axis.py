"""The time axis of a chart of running ads, with as many month or week labels as fit.

Positions are percentages of the plot's width, so that the chart fits any screen. Each label carries
the smallest plot width at which it fits, and `chart.css` hides it in a narrower chart.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from functools import cached_property
from itertools import pairwise
from typing import NamedTuple

from babel.dates import get_month_names

from ppcfetch.formatting import LOCALE, day_in_pattern

WIDTH = 100
"""The plot's width, in per cent."""
BREAKPOINTS = (180, 260, 340, 460, 640)
"""The plot widths, in pixels, at which more labels appear. `chart.css` repeats them."""
CHAR_PX = 8
"""The width of a character in a wide font."""
WEEK_DAYS = 7

_DAY = timedelta(days=1)
_MAX_WEEKLY_SPAN = timedelta(weeks=8)
_YEAR_CHART_DAYS = 300  # A longer axis counts as a year's chart.
_LABEL_WIDTH = 12  # A day's label, such as "3 May", in per cent.
_MONTH_WIDTH = 4  # A month's label, in per cent.
_MAX_YEAR_X = 86  # The last position at which a year fits.
_MARGIN_PX = 8  # The plot's margin.


class Tick(NamedTuple):
    """The start of a month or a week on the time axis."""

    x: float
    text: str
    """Empty if it would pass the right edge."""


class AxisLabel(NamedTuple):
    """A tick's text, which is shown if the plot is at least `min_width` pixels wide."""

    x: float
    text: str
    min_width: int


@dataclass(frozen=True)
class TimeAxis:
    """The days from the left edge of a chart to the right edge, both included."""

    first: date
    last: date

    @property
    def days(self) -> int:
        """The number of days on the axis."""
        return (self.last - self.first).days + 1

    @property
    def dates(self) -> Sequence[date]:
        """The days on the axis, the oldest first."""
        return [self.first + n * _DAY for n in range(self.days)]

    def x(self, day: date) -> float:
        """Return the position at which a day begins, clamped to 0 to 100 per cent."""
        return round(WIDTH * min(1, max(0, (day - self.first).days / self.days)), 2)

    @cached_property
    def months(self) -> Sequence[Tick]:
        """A tick for each month. January shows its year instead of its name."""
        month_names = get_month_names("abbreviated", locale=LOCALE)
        ticks = []
        for day in self.dates:
            if day.day != 1:
                continue
            x = self.x(day)
            if x + _MONTH_WIDTH > WIDTH:
                ticks.append(Tick(x, ""))
            elif day.month == 1:
                ticks.append(Tick(x, str(day.year)))
            else:
                ticks.append(Tick(x, str(month_names[day.month])))
        return ticks

    @cached_property
    def ticks(self) -> Sequence[Tick]:
        """A tick for each month, or for each week on an axis of up to eight weeks."""
        if self.days > _MAX_WEEKLY_SPAN.days:
            return self.months
        ticks = []
        for day in self.dates[::WEEK_DAYS]:
            x = self.x(day)
            if x + _LABEL_WIDTH > WIDTH:
                ticks.append(Tick(x, ""))
            else:
                ticks.append(Tick(x, day_in_pattern(day, "d MMM")))
        return ticks

    @cached_property
    def labels(self) -> Sequence[AxisLabel]:
        """The ticks' texts, each with the plot width from which it is shown.

        A narrow chart names only every second or fourth month, but a year's chart names a year at
        every width: for January or, if that is missing or at the right edge, with the first month.
        """
        ticks = [tick for tick in self.ticks if tick.text]
        spacing = min((right.x - left.x for left, right in pairwise(ticks)), default=WIDTH)
        widest_px = CHAR_PX * max((len(tick.text) for tick in ticks), default=0)

        year_index = _find_year(ticks)
        if year_index is None:
            year_index = 0
            if self.days > _YEAR_CHART_DAYS:
                first_month = next(day for day in self.dates if day.day == 1)
                ticks[0] = Tick(ticks[0].x, day_in_pattern(first_month, "MMM y"))

        min_widths: dict[Tick, int] = {}
        for width in BREAKPOINTS:
            # Show every label, or every 2nd, 4th and so on, until the widest has room.
            step = 1
            while step * spacing * width / WIDTH < widest_px:
                step *= 2
            first_index = year_index % step  # Starting here, the steps land on the year.
            for tick in _ticks_that_fit(ticks[first_index::step], width):
                min_widths.setdefault(tick, width)
        return sorted(AxisLabel(tick.x, tick.text, width) for tick, width in min_widths.items())

    @property
    def spans_of_months(self) -> Sequence[tuple[str, date, date]]:
        """(name, first day, last day) for each month on the axis, newest first."""
        spans = []
        last = self.last
        while last >= self.first:
            first = max(last.replace(day=1), self.first)
            spans.append((day_in_pattern(last, "MMM y"), first, last))
            last = first - _DAY
        return spans


def _find_year(ticks: Sequence[Tick]) -> int | None:
    """Return the index of the first tick that names a year and is clear of the right edge."""
    for index, tick in enumerate(ticks):
        if tick.text.isdigit() and tick.x <= _MAX_YEAR_X:
            return index
    return None


def _ticks_that_fit(ticks: Sequence[Tick], plot_width: int) -> Iterator[Tick]:
    """Skip each tick whose text would overlap the previous text or pass the right edge."""
    previous_end = 0.0
    for tick in ticks:
        start = tick.x * plot_width / WIDTH
        text_px = CHAR_PX * len(tick.text)
        if previous_end <= start <= plot_width + _MARGIN_PX - text_px:
            yield tick
            previous_end = start + text_px
