"""Compute the geometry of the small offer charts, which templates draw as SVG.

An offer is a promise in an ad, such as "20% off". Its steps are its successive amounts, such as
$80, $60, $80. The x axis runs from 0 to 100 over the days of `ReportPeriod.charted`.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date

from ppcfetch.reports.offer_steps import OfferSteps
from ppcfetch.reports.offers import Offer, OfferState
from ppcfetch.reports.period import DAY, ReportPeriod

_WIDTH, _HEIGHT = 100, 40
_MIN_BAR_WIDTH = 4
_BAR_GAP = 1
_END_MARKER_WIDTH = 1
_MIN_HEIGHT_FOR_LABEL_BELOW = 1 / 3
"""A step below this fraction of the peak has no room for a label underneath."""
_CHAR_WIDTH = 2.8
"""The width of a label's character in the narrowest chart."""


@dataclass(frozen=True, slots=True)
class ChartBar:
    """A horizontal bar across the days on which an offer ran."""

    x: float
    width: float
    style: str = ""
    """`fresh` for a new offer or value, and `stop` for its end."""


@dataclass(frozen=True, slots=True)
class _Label:
    text: str
    x: float
    """The label's centre, in per cent of the chart's width."""
    y: float
    """The step's distance from the top, in per cent of the chart's height."""
    is_below: bool
    """Whether the label goes under its step, because a brief price cut leaves no space above."""


def offer_bars(offer: Offer, period: ReportPeriod) -> Iterator[ChartBar]:
    """Yield up to three bars: the offer's previous value, its current value, and an end marker."""
    start, end = _x(offer.first_day or date.min, period), _x(offer.last_day, period)
    if offer.old_first_day:  # The day on which the previous value was first shown.
        old_start = _x(offer.old_first_day, period)
        old_width = max(0, start - old_start - _BAR_GAP)
        yield ChartBar(old_start, round(old_width, 1))
    is_fresh = offer.state in {OfferState.NEW, OfferState.CHANGED}
    width = round(max(_MIN_BAR_WIDTH, end - start), 1)
    x = min(start, _WIDTH - width)  # A bar that was widened must still end inside the chart.
    yield ChartBar(x, width, "fresh" if is_fresh else "")
    if offer.has_ended:
        yield ChartBar(min(end, _WIDTH - _END_MARKER_WIDTH), _END_MARKER_WIDTH, "stop")


def staircase(steps: OfferSteps, period: ReportPeriod) -> Mapping[str, str]:
    """Return the SVG paths of a step chart of an offer's amounts, with the y axis from zero.

    The line is "inferred" before the domain was tracked and "seen" afterwards. "area" fills it, and
    "dots" marks the start of each step.

    In a path, "Mx,y" moves the pen, "Vy" and "Hx" draw a vertical and a horizontal line, and "Z"
    closes a shape. "h0" is a line without length, which appears as a dot. y grows downwards.
    """
    peak = float(max(step.amount.value for step in steps.shown)) or 1
    paths = dict.fromkeys(("area", "inferred", "seen", "dots"), "")
    tracked_x = _x(steps.tracked_since, period)
    previous_y = None
    for step in steps.shown:
        start, end = _x(step.first_day, period), _x(step.last_day + DAY, period)
        y = round(_HEIGHT * (1 - float(step.amount.value) / peak), 1)
        paths["area"] += f"M{start},{_HEIGHT}V{y}H{end}V{_HEIGHT}Z"
        rise_from = y if previous_y is None else previous_y
        line_start = f"M{start},{rise_from}V{y}"  # Joins the previous step to this one.
        if step.first_day < steps.tracked_since:
            paths["inferred"] += f"{line_start}H{min(end, tracked_x)}"
            line_start = f"M{tracked_x},{y}"  # The "seen" line takes over in mid-step.
        if step.last_day >= steps.tracked_since:
            paths["seen"] += f"{line_start}H{end}"
        if step.first_day >= period.charted.first:
            paths["dots"] += f"M{start},{y}h0"
        previous_y = y
    return paths


def step_labels(steps: OfferSteps, period: ReportPeriod) -> Sequence[_Label]:
    """Return the amount labels for a `staircase`. If two would overlap, keep the later one."""
    peak = float(max(step.amount.value for step in steps.shown)) or 1
    labels: list[_Label] = []
    for step in reversed(steps.shown):
        start, end = _x(step.first_day, period), _x(step.last_day + DAY, period)
        width = _CHAR_WIDTH * len(step.amount.written)
        height = float(step.amount.value) / peak
        centre = (start + end) / 2
        x = round(_clamp(centre, width / 2, _WIDTH - width / 2), 1)  # Keeps it inside the chart.
        # A step narrower than its label is labelled below, unless it is the peak or too near zero.
        is_below = end - start < width and _MIN_HEIGHT_FOR_LABEL_BELOW < height < 1
        # The labels so far are those of later steps, which lie to the right.
        overlaps = any(later.is_below == is_below and later.x - x < width for later in labels)
        if not overlaps:
            labels.append(_Label(step.amount.written, x, round(100 * (1 - height), 1), is_below))
    return labels[::-1]


def _x(day: date, period: ReportPeriod) -> float:
    charted = period.charted
    fraction = (day - charted.first).days / max(1, charted.days - 1)
    return round(_WIDTH * _clamp(fraction, 0, 1), 1)


def _clamp(value: float, lowest: float, highest: float) -> float:
    return min(highest, max(lowest, value))
