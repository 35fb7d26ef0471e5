"""The shapes of small charts, in a box that is 100 wide. Time runs over `Period.charted`."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date

from ppcfetch.reporting.reports.offer_steps import Steps
from ppcfetch.reporting.reports.offers import Offer, OfferState
from ppcfetch.reporting.reports.period import DAY, Period

_WIDTH, _HEIGHT = 100, 40
_THINNEST = 4
_LETTER = 2.8
"""The width of a label's character in the narrowest chart."""


@dataclass(frozen=True, slots=True)
class Bar:
    """A stretch of time in which an offer ran."""

    x: float
    width: float
    style: str = ""
    """`fresh` for a new offer or value, and `stop` for its end."""


@dataclass(frozen=True, slots=True)
class _Label:
    text: str
    x: float
    y: float
    """Both in per cent of the chart."""
    is_below: bool
    """Whether it stands under its step, because a short cut has no room above."""


def offer_bars(offer: Offer, period: Period) -> Iterator[Bar]:
    """Yield the bars of an offer: its old value, itself and its end."""
    start, end = _x(offer.first_day or date.min, period), _x(offer.last_day, period)
    if offer.was_since:
        before = _x(offer.was_since, period)
        yield Bar(before, round(max(0, start - before - 1), 1))
    is_fresh = offer.state in {OfferState.NEW, OfferState.CHANGED}
    width = round(max(_THINNEST, end - start), 1)
    yield Bar(min(start, _WIDTH - width), width, "fresh" if is_fresh else "")
    if offer.has_ended:
        yield Bar(min(end, _WIDTH - 1), 1, "stop")


def staircase(steps: Steps, period: Period) -> Mapping[str, str]:
    """Return the SVG paths of an offer's amounts, on a scale that starts at zero."""
    most = float(max(step.amount.value for step in steps.shown)) or 1
    paths = dict.fromkeys(("area", "inferred", "seen", "dots"), "")
    tracked, before = _x(steps.tracked_since, period), None
    for step in steps.shown:
        start, end = _x(step.first_day, period), _x(step.last_day + DAY, period)
        y = round(_HEIGHT * (1 - float(step.amount.value) / most), 1)
        paths["area"] += f"M{start},{_HEIGHT}V{y}H{end}V{_HEIGHT}Z"
        rise = f"M{start},{y if before is None else before}V{y}"
        if step.first_day < steps.tracked_since:
            paths["inferred"] += f"{rise}H{min(end, tracked)}"
            rise = f"M{tracked},{y}"
        if step.last_day >= steps.tracked_since:
            paths["seen"] += f"{rise}H{end}"
        if step.first_day >= period.charted.first:
            paths["dots"] += f"M{start},{y}h0"
        before = y
    return paths


def step_labels(steps: Steps, period: Period) -> Sequence[_Label]:
    """Return the amounts to write on a `staircase`. Of two that would overlap, the later stays."""
    most = float(max(step.amount.value for step in steps.shown)) or 1
    labels: list[_Label] = []
    for step in reversed(steps.shown):
        start, end = _x(step.first_day, period), _x(step.last_day + DAY, period)
        width, share = _LETTER * len(step.amount.written), float(step.amount.value) / most
        x = round(min(_WIDTH - width / 2, max(width / 2, (start + end) / 2)), 1)
        is_below = end - start < width and 1 / 3 < share < 1
        if all(one.is_below != is_below or one.x - x >= width for one in labels):
            labels.append(_Label(step.amount.written, x, round(100 * (1 - share), 1), is_below))
    return labels[::-1]


def _x(day: date, period: Period) -> float:
    charted = period.charted
    share = (day - charted.first).days / max(1, charted.days - 1)
    return round(_WIDTH * min(1, max(0, share)), 1)
