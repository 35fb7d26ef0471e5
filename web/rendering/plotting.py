"""Choose what the chart of a domain's running ads shows: counts, markers and averages.

A chart must not suggest a change that never happened. If no check has read the ads of March, for
example, then March is drawn as a gap and not as a fall. `activity_chart` computes the geometry.

`Activity` has the daily counts, and its `completeness` says for which days they include all ads.
"""

from collections.abc import Iterator
from dataclasses import replace
from datetime import date, timedelta
from statistics import median_low

from ppcfetch.ad_volume.activity import Activity, is_big_difference
from ppcfetch.ad_volume.comparison import Comparison
from ppcfetch.ad_volume.minimums import minimum_days
from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS, HORIZON
from ppcfetch.ad_volume.volume_changes import FALL_KINDS
from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.words import count_ads
from ppcfetch.formatting import _, day_in_words
from ppcfetch.news.event import DetailedRow
from ppcfetch.news.sentences.descriptions import describe
from ppcfetch.news_kinds import Kind
from ppcfetch.reports.facts import Facts
from web.rendering.activity_chart import ActivityChart, AverageLine
from web.rendering.chart_marks import ChartMark
from web.rendering.time_axis import TimeAxis

_DAY = timedelta(days=1)
_MARKER_LABELS = {
    Kind.ADS_LAUNCHED: _("Launch"),
    Kind.FORMAT_NEW: _("New format"),
    Kind.ADS_CUT_BACK: _("Cutback"),
    Kind.ADS_STOPPED: _("Stop"),
    Kind.ADS_RESUMED: _("Return"),
}


def year_axis(last: date) -> TimeAxis:
    """Return the axis of the 365 days that end on `last`."""
    return TimeAxis(last - (HORIZON - 1) * _DAY, last)


def build_chart(facts: Facts, axis: TimeAxis, today: date) -> ActivityChart:
    """Return the chart of a domain's daily counts, with its markers and averages."""
    markers = []
    for event in facts.volume_changes:
        if event.is_correction:
            continue
        marker = _event_marker(event)
        if marker.day <= axis.last:
            markers.append(marker)
    chart = plot_counts(facts.activity, axis)
    markers += _removal_markers(facts.activity, axis, today)
    return replace(chart, events=markers, averages=list(_average_lines(facts.comparison)))


def plot_counts(activity: Activity, axis: TimeAxis) -> ActivityChart:
    """Return the chart of a domain's daily counts, without markers and averages."""
    completeness = activity.completeness
    # Drawing the days in a gap would show a rise or a fall that never happened.
    first = max(axis.first, activity.first_day, completeness.first_day)
    last = min(axis.last, completeness.last_charted_day)
    start_index = (first - activity.first_day).days
    end_index = max((last - activity.first_day).days + 1, 0)
    # On these days, ads that later left the archive may or may not have been running.
    unseen_days = (activity.first_day + index * _DAY for index in activity.unseen)
    # A domain without ads has no formats, but its days are known to have a count of 0.
    zeros = [*activity.totals, 0]  # `totals` lacks the day of the check.
    by_format = activity.counts or {AdFormat.UNKNOWN: zeros}
    return ActivityChart(
        axis,
        first,
        levels={
            ad_format: counts[start_index:end_index] for ad_format, counts in by_format.items()
        },
        tracked_since=activity.tracked_from,
        provisional_from=_provisional_from(activity),
        unknown={day for day in unseen_days if activity.running_on(day) is None},
        is_minimum=completeness.is_lower_bound,
        minimum_days=minimum_days(activity),
        gaps=list(_gap_spans(activity, axis)),
    )


def _gap_spans(activity: Activity, axis: TimeAxis) -> Iterator[tuple[date, date]]:
    """Yield the first and last day of each stretch of the axis whose counts a gap has hidden."""
    completeness, last = activity.completeness, min(axis.last, activity.checked_on)
    if activity.known_until is None:
        # No check has read all running ads, so any day may have had far more than are drawn.
        yield axis.first, last
    elif completeness.first_day > axis.first:  # Old ads are missing.
        yield axis.first, min(completeness.first_day - _DAY, last)
    if completeness.last_charted_day < last:  # The latest checks have missed running ads.
        yield max(completeness.last_charted_day + _DAY, axis.first), last


def _average_lines(comparison: Comparison) -> Iterator[AverageLine]:
    """Yield a line for each printed average, across the days that it is taken from."""
    if comparison.before and not comparison.is_baseline_one_day:
        yield AverageLine(*comparison.earlier, comparison.before)
    if comparison.is_average and comparison.ads:
        yield AverageLine(comparison.first, comparison.day, comparison.ads)


def _provisional_from(activity: Activity) -> date | None:
    """Return the first unconfirmed day if the count has dropped sharply since, or else None.

    The archive reports some ads late, so a drop in the last few days may still be undone.
    """
    if not activity.completeness.covers(activity.checked_on, activity.checked_on):
        return None  # The check has missed ads, which is the likelier cause of a drop.
    # `regular` has the daily counts without the ads that often skip days.
    recent_counts = activity.regular[-CONFIRM_DAYS:]
    # The median keeps a low first day from hiding a drop.
    before = max(recent_counts[0], median_low(recent_counts))
    first_unconfirmed = activity.checked_on - CONFIRM_DAYS * _DAY
    # Ads that the archive has removed are not late, so they do not count towards the drop.
    removed = activity.removals(first_unconfirmed, activity.checked_on)
    after = recent_counts[-1] + sum(removed.values())
    if after < before and is_big_difference(before, after):
        return first_unconfirmed
    return None


def _removal_markers(activity: Activity, axis: TimeAxis, today: date) -> Iterator[ChartMark]:
    """Yield a marker for each day on which the archive removed many ads."""
    for day, ads in activity.big_removals(axis.first, axis.last).items():
        text = _("{} left the archive on {}").format(count_ads(ads), day_in_words(day, today))
        yield ChartMark(day, Kind.TAKEN_DOWN, _("Removal"), text, ads=ads)


def _event_marker(event: DetailedRow) -> ChartMark:
    line = describe(event)
    edge = event.day
    if event.kind in FALL_KINDS:
        # A cutback or stop is dated to the ads' last day, so the chart drops one day later.
        edge += _DAY
    ads = 0
    if event.volume_change:
        ads = abs(event.volume_change.after - event.volume_change.before)
    label = _MARKER_LABELS[event.kind]
    return ChartMark(edge, event.kind, label, line.sentence, line.path, event_id=event.id, ads=ads)
