"""The retired sparkline of `web.rendering.charts`."""

from collections.abc import Sequence
from dataclasses import dataclass

from ppcfetch.reporting.reports.period import ReportPeriod
from ppcfetch.reporting.reports.trends import Trend
from web.rendering.charts import _HEIGHT, _x


@dataclass(frozen=True, slots=True)
class Sparkline:
    """SVG paths of a trend. The scale starts at zero."""

    area: str
    whole: str
    within: str
    """The part in the period."""
    end: str


def sparkline(trend: Trend, period: ReportPeriod) -> Sparkline:
    """Return the paths of a domain's active ads."""
    most = max(1, *(active for _day, active in trend.weeks))
    points = [(_x(day, period), _HEIGHT * (1 - active / most)) for day, active in trend.weeks]
    earlier = sum(day < period.first for day, _active in trend.weeks)
    return Sparkline(
        area=f"{_path(points)}V{_HEIGHT}H{points[0][0]}Z",
        whole=_path(points),
        within=_path(points[max(0, earlier - 1) :]),
        end=f"{_path(points[-1:])}h0",
    )


def _path(points: Sequence[tuple[float, float]]) -> str:
    return "M" + " ".join(f"{x},{y:.1f}" for x, y in points)
