"""Give a volume change, such as a launch, figures that match the chart and the ad list.

`rules` detects volume changes from levels, an internal measure, whereas pages show counts of
running ads; see `ppcfetch.ad_volume`. `revision` also recounts the stored volume changes after each
check, because ads that the archive lists late change the past. Days are indexes into
`counts.Series`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from ppcfetch.ad_volume.counts import TODAY_INDEX, Series
from ppcfetch.ad_volume.levels import usual_level
from ppcfetch.ad_volume.thresholds import CUTBACK_SHARE, LAG_DAYS, MONTH, STRAY_SHARE, WEEK
from ppcfetch.ad_volume.volume_changes import DatedVolumeChange
from ppcfetch.archive.ad import AdFormat
from ppcfetch.news_kinds import Kind


def recount(
    by_format: Mapping[AdFormat, Series], total: Series, found: DatedVolumeChange
) -> DatedVolumeChange:
    """Return the volume change with current counts, and redate a cutback. `total` sums `by_format`.

    In a launch's "now runs 53 ads instead of 28", 28 is the count on the day before the launch, and
    53 the count four days after its last ad started. A cutback compares the day of its largest drop
    with the fourth day after its last drop. A stop gives the count on the last day with ads.
    """
    if not 0 < found.day <= TODAY_INDEX:
        return found
    if found.kind is Kind.ADS_CUT_BACK:
        found = _dated_by_largest_drop(total, found)
    kind, day, change = found
    last = min(day + change.days - 1, TODAY_INDEX)
    before, after = (
        total.running_count[day],
        total.running_count[min(last + LAG_DAYS + 1, TODAY_INDEX)],
    )
    if kind is Kind.ADS_STOPPED:
        return found._replace(change=replace(change, before=before, after=0))
    if kind is Kind.ADS_CUT_BACK:
        return found._replace(change=replace(change, before=before, after=after))
    began = {name: sum(series.all_starts[day : last + 1]) for name, series in by_format.items()}
    started = {name: ads for name, ads in began.items() if ads}
    if kind is Kind.ADS_RESUMED:
        # A rarely shown ad counts only while it runs. If the sum is 0, keep the earlier figure.
        returned = sum(started.values()) + sum(total.resumed[day : last + 1])
        after = returned or change.after
        return found._replace(change=replace(change, before=0, after=after, started=started))
    if kind is Kind.FORMAT_NEW:
        new_formats = sorted(change.new_formats or change.started)
        # The linked ad list shows one format or all, so with several new formats, count all.
        if len(new_formats) <= 1:
            started = {name: ads for name, ads in started.items() if name in new_formats}
        are_all_new = sorted(started) == new_formats
        change = replace(change, new_formats=() if are_all_new else tuple(new_formats))
    before = total.running_count[day - 1]
    return found._replace(
        change=replace(change, before=before, after=after, started=started or change.started)
    )


def _dated_by_largest_drop(total: Series, cutback: DatedVolumeChange) -> DatedVolumeChange:
    """Redate a cutback to last from its largest daily drop to its last significant drop."""
    levels = total.regular_and_removed_level
    last_day = min(cutback.day + cutback.change.days - 1, TODAY_INDEX)
    usual = usual_level(levels, last_day)
    days_above_half = (day for day in range(last_day + 1) if levels[day] > CUTBACK_SHARE * usual)
    halved_on = max(days_above_half, default=0)
    if not usual or not MONTH <= halved_on <= TODAY_INDEX - WEEK:
        return cutback
    drops = _lasting_drops(levels, halved_on - MONTH, halved_on + WEEK, usual)
    largest = max(drops.values())
    if not largest:
        return cutback
    first = min(day for day, ads in drops.items() if ads == largest)
    last_drop_on = max(day for day, ads in drops.items() if ads >= STRAY_SHARE * largest)
    end = max(halved_on, last_drop_on)
    # Keep the day on which the cutback was confirmed.
    wait = cutback.change.established_after + cutback.day - first
    change = replace(cutback.change, days=end - first + 1, established_after=wait)
    return cutback._replace(day=first, change=change)


def _lasting_drops(levels: Sequence[int], first: int, last: int, usual: int) -> dict[int, int]:
    """Return how many ads were lost after each day, and not regained by day `last`.

    Peaks above the `usual` level, such as those of overlapping ads, are ignored.
    """
    drops = {}
    later_peak = min(levels[last], usual)
    for day in reversed(range(first, last)):
        peak = max(later_peak, min(levels[day], usual))
        drops[day] = peak - later_peak
        later_peak = peak
    return drops
