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
    y: float
    """Like `x`, in per cent of the chart."""
    is_below: bool
    """Whether the label goes under its step, because a brief price cut leaves no space above."""


def offer_bars(offer: Offer, period: ReportPeriod) -> Iterator[ChartBar]:
    """Yield up to three bars: the offer's previous value, its current value, and an end marker."""
    start, end = _x(offer.first_day or date.min, period), _x(offer.last_day, period)
    if offer.was_since:
        old_start = _x(offer.was_since, period)
        yield ChartBar(old_start, round(max(0, start - old_start - 1), 1))
    is_fresh = offer.state in {OfferState.NEW, OfferState.CHANGED}
    width = round(max(_MIN_BAR_WIDTH, end - start), 1)
    yield ChartBar(min(start, _WIDTH - width), width, "fresh" if is_fresh else "")
    if offer.has_ended:
        yield ChartBar(min(end, _WIDTH - 1), 1, "stop")


def staircase(steps: OfferSteps, period: ReportPeriod) -> Mapping[str, str]:
    """Return the SVG paths of a step chart of an offer's amounts, with the y axis from zero.

    The line is "inferred" before the domain was tracked and "seen" afterwards. "area" fills it, and
    "dots" marks the start of each step.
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
        rise = f"M{start},{rise_from}V{y}"
        if step.first_day < steps.tracked_since:
            paths["inferred"] += f"{rise}H{min(end, tracked_x)}"
            rise = f"M{tracked_x},{y}"
        if step.last_day >= steps.tracked_since:
            paths["seen"] += f"{rise}H{end}"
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
        x = round(min(_WIDTH - width / 2, max(width / 2, (start + end) / 2)), 1)
        # A step narrower than its label is labelled below, unless it is the peak or too near zero.
        is_below = end - start < width and 1 / 3 < height < 1
        if all(other.is_below != is_below or other.x - x >= width for other in labels):
            labels.append(_Label(step.amount.written, x, round(100 * (1 - height), 1), is_below))
    return labels[::-1]


def _x(day: date, period: ReportPeriod) -> float:
    charted = period.charted
    fraction = (day - charted.first).days / max(1, charted.days - 1)
    return round(_WIDTH * min(1, max(0, fraction)), 1)
