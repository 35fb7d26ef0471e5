"""The markers of events on a chart of running ads, and where their labels go.

If a launch and a stop are only days apart, the labels "Launch" and "Stop" go on opposite sides of
their dots. A label that still does not fit appears only in a wider chart, or not at all.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import date

from web.rendering.time_axis import BREAKPOINTS, CHAR_PX, WIDTH

_DOT_PX = 12  # The space on each side of a marker.


@dataclass(frozen=True, slots=True)
class ChartMark:
    """A marker for an event, such as a launch of many ads: a dot with an optional label."""

    day: date
    kind: str
    label: str
    sentence: str = ""
    address: str = ""
    """The URL of the page with the event's ads."""
    x: float = 0
    row: int = 0
    """The marker's row: 0 if it has a label, and 1, the row beneath, if it has none."""
    side: str = ""
    """The label's side of the dot, "left" or "right"; empty without a label."""
    event_id: int = 0
    ads: int = 0
    """How many ads started or ended. Where markers crowd, the biggest get the labels."""
    room: int = 0
    """The minimum plot width at which the label is shown, in pixels."""


def place_labels(
    marks: Iterable[ChartMark], dots: Sequence[float], recent: date
) -> Sequence[ChartMark]:
    """Give each marker the side and the minimum plot width at which its label overlaps no other.

    Nor may a label stand above another marker's dot, which it would seem to name. `dots` has the x
    of all markers, including those that get no label.

    Markers since the `recent` day have priority, then bigger markers. Markers move apart as a chart
    grows, so a label that fits at one width fits at all larger widths.
    """
    placed = sorted(marks, key=lambda mark: (mark.day >= recent, mark.ads, mark.day), reverse=True)
    for width in BREAKPOINTS:
        for index, mark in enumerate(placed):
            if mark.side:  # A marker that got its side at a narrower width keeps it.
                continue
            for side in _preferred_sides(mark, placed):
                if _label_fits(mark, side, width, marks=placed, dots=dots):
                    placed[index] = replace(mark, row=0, side=side, room=width)
                    break
    return placed


def _label_fits(
    mark: ChartMark,
    side: str,
    plot_width: int,
    *,
    marks: Sequence[ChartMark],
    dots: Sequence[float],
) -> bool:
    """Return whether a label stays inside the plot, and clear of all other labels and dots."""
    start, end = _extent(mark, side, plot_width)
    if start < -_DOT_PX or end > plot_width + _DOT_PX:
        return False
    for other in marks:
        if other.side:
            other_start, other_end = _extent(other, other.side, plot_width)
            if other_start < end and start < other_end:
                return False
    if side == "right":
        dots_on_side = [x for x in dots if x > mark.x]
    else:
        dots_on_side = [x for x in dots if x < mark.x]
    return not any(start < x * plot_width / WIDTH < end for x in dots_on_side)


def _preferred_sides(mark: ChartMark, marks: Sequence[ChartMark]) -> tuple[str, str]:
    """Return the sides for a label, with the one that faces away from the nearest mark first."""
    offsets = [other.x - mark.x for other in marks if other.x != mark.x]
    is_nearest_on_right = min(offsets, key=abs, default=0) > 0
    if is_nearest_on_right:
        return "left", "right"
    return "right", "left"


def _extent(mark: ChartMark, side: str, plot_width: int) -> tuple[float, float]:
    """Return the left and right edge, in pixels, of a marker with its label."""
    x, text_px = mark.x * plot_width / WIDTH, CHAR_PX * len(mark.label)
    if side == "right":
        return x - _DOT_PX, x + _DOT_PX + text_px
    return x - _DOT_PX - text_px, x + _DOT_PX
