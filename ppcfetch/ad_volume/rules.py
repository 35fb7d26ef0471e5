"""Detect volume changes in a domain's ads, such as a launch that takes it from 28 to 53 ads.

Ada watches a rival, and wants to hear when it launches many ads, tries a new format, cuts back,
stops or returns. `find_volume_changes` tries a `_detect_` function for each of these on every day.
Days are indexes, from 0 (a year ago) to `TODAY_INDEX`. `thresholds` explains each limit.

A *level* is the number of ads shown on a day. Some ads are rarely shown, and Google removes others
from its archive, so `Series` has several levels:

- `listed_level` has the ads that are still in the archive, and `stored_level` adds the removed ads.
- `regular_level` (listed ads) and `removed_level` (removed ads) leave out the rarely shown ads.

A launch or a *fall* (cutback or stop) must show in both `regular_level` and `stored_level`, so that
rare ads, a removed advertiser or a truncated listing cannot cause one. A volume change's figures
are levels until `recount` replaces them with the counts that users see.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from heapq import nlargest
from statistics import median_high, median_low

from ppcfetch.ad_volume import thresholds as limits
from ppcfetch.ad_volume.counts import TODAY_INDEX, Series, sum_series
from ppcfetch.ad_volume.levels import (
    days_before,
    fortnight_after,
    has_grown,
    is_burst,
    recent_level,
    stays_low,
    usual_level,
)
from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS, LAG_DAYS, MONTH, WEEK
from ppcfetch.ad_volume.volume_changes import FALL_KINDS, DatedVolumeChange, VolumeChange
from ppcfetch.archive.ad import AdFormat
from ppcfetch.news_kinds import Kind

_OVERLAP_DAYS = 2
"""Ads and their replacements may both be shown on this many days."""


@dataclass(frozen=True, slots=True)
class _Year:
    """A domain's daily series, and the volume changes known so far."""

    by_format: Mapping[AdFormat, Series]
    total: Series
    known: list[DatedVolumeChange]

    def between(self, first: int, last: int, *kinds: Kind) -> list[DatedVolumeChange]:
        """Return the known changes of certain kinds, from day `first` to day `last` inclusive."""
        return [dated for dated in self.known if dated.kind in kinds and first <= dated.day <= last]


def find_volume_changes(
    by_format: Mapping[AdFormat, Series], known: Sequence[DatedVolumeChange] = (), since: int = 0
) -> list[DatedVolumeChange]:
    """Return the confirmed changes from day `since` on that are not yet `known`, earliest first."""
    year = _Year(by_format, sum_series(by_format.values()), list(known))
    first_day = max(since, 0)
    # Look a month further back for a stop: removed ads may have delayed its confirmation.
    for day in range(max(since - MONTH, 0), first_day):
        if any(year.total.listed_level[day + 1 :]):
            continue
        if stop := _detect_stop(year, day):
            year.known.append(stop)

    detectors = (_detect_return, _detect_new_format, _detect_launch, _detect_stop, _detect_cutback)
    for day in range(first_day, TODAY_INDEX + 1):
        for detect in detectors:
            if change := detect(year, day):
                year.known.append(change)
    return year.known[len(known) :]


def with_late_ads(
    by_format: Mapping[AdFormat, Series], reported: DatedVolumeChange
) -> DatedVolumeChange:
    """Add late-listed ads of its first week to a launch or new format. Leave other kinds alone."""
    if reported.kind is Kind.ADS_LAUNCHED:
        formats = set(by_format)
    elif reported.kind is Kind.FORMAT_NEW:
        formats = reported.change.started.keys() & by_format.keys()
    else:
        return reported
    if not 0 <= reported.day < TODAY_INDEX:
        return reported

    year = _Year(by_format, sum_series(by_format.values()), known=[])
    batch = _measure_batch(year, reported.day, formats)
    if sum(batch.started.values()) <= reported.ads:
        return reported
    after = max(batch.after, reported.change.after)
    change = replace(reported.change, started=batch.started, days=batch.days, after=after)
    return reported._replace(change=change)


def find_return(
    by_format: Mapping[AdFormat, Series], fall: DatedVolumeChange
) -> DatedVolumeChange | None:
    """Detect the return that ends a stop. The result is None for a cutback."""
    if fall.kind is not Kind.ADS_STOPPED:
        return None
    year = _Year(by_format, sum_series(by_format.values()), [fall])
    for day in range(fall.day + 1, TODAY_INDEX + 1):
        if comeback := _detect_return(year, day):
            return comeback
    return None


def ongoing_stop(changes: Iterable[DatedVolumeChange]) -> DatedVolumeChange | None:
    """Return the stop that no return has ended, if there is one."""
    stops = []
    return_days = []
    for change in changes:
        if change.kind is Kind.ADS_STOPPED:
            stops.append(change)
        elif change.kind is Kind.ADS_RESUMED:
            return_days.append(change.day)
    if not stops:
        return None

    latest_stop = max(stops, key=lambda stop: stop.day)
    if any(day > latest_stop.day for day in return_days):
        return None
    return latest_stop


def baseline_start(dated: DatedVolumeChange) -> int:
    """Return the earliest day whose counts must be complete, or else they may invent the change."""
    if dated.kind is Kind.ADS_LAUNCHED:
        return dated.day - limits.PACE_DAYS
    if dated.kind is Kind.FORMAT_NEW:
        return dated.day - limits.FORMAT_UNUSED
    return dated.day


def _detect_return(year: _Year, day: int) -> DatedVolumeChange | None:
    """Detect a return: any ad after a recorded stop, or a few ads after a month without any."""
    total = year.total
    if not total.listed_level[day]:
        return None
    peak = max(total.listed_level[day : day + WEEK])

    stop = ongoing_stop(year.known)
    if stop and stop.day < day:
        last_shown = stop.day
    elif peak >= limits.MIN_CHANGE_ADS and _ends_unreported_absence(year, day):
        last_shown = max(index for index in range(day) if total.stored_level[index])
    else:
        return None

    peak_day = total.listed_level.index(peak, day)
    days = peak_day - day + 1
    started = _count_starts(year, year.by_format, day, days)
    change = VolumeChange(
        before=0, after=peak, started=started, days=days, absent_days=day - last_shown - 1
    )
    return DatedVolumeChange(Kind.ADS_RESUMED, day, change)


def _ends_unreported_absence(year: _Year, day: int) -> bool:
    """Return whether ads ran once, but not in the month before a day, and no return is near."""
    levels = year.total.stored_level
    if any(days_before(levels, day, MONTH)) or not any(levels[:day]):
        return False
    return not year.between(day - MONTH, day + MONTH, Kind.ADS_RESUMED)


def _detect_new_format(year: _Year, day: int) -> DatedVolumeChange | None:
    """Detect a few ads starting within a week in a long-unused format, while other ads run."""
    if not (
        year.total.listed_starts[day] and limits.MIN_HISTORY_DAYS <= day <= TODAY_INDEX - LAG_DAYS
    ):
        return None
    nearby_changes = year.between(day - MONTH, day + MONTH, Kind.FORMAT_NEW, Kind.ADS_LAUNCHED)
    new_formats = []
    for ad_format, series in year.by_format.items():
        if ad_format is AdFormat.UNKNOWN:
            continue
        if any(days_before(series.stored_level, day, limits.FORMAT_UNUSED)):
            continue
        has_enough_ads = sum(series.listed_starts[day : day + WEEK]) >= limits.MIN_CHANGE_ADS
        is_reported = any(ad_format in nearby.change.started for nearby in nearby_changes)
        if has_enough_ads and not is_reported:
            new_formats.append(ad_format)
    if not any(year.by_format[ad_format].listed_starts[day] for ad_format in new_formats):
        return None

    batch = _measure_batch(year, day, new_formats)
    change = replace(batch, absent_days=min(day, limits.FORMAT_UNUSED))
    new_format = DatedVolumeChange(Kind.FORMAT_NEW, day, change)

    launch = _detect_launch(year, day)
    if launch is not None and new_format.ads < launch.ads / 2:
        return None  # It is only a small part of a launch.
    if recent_level(year.total.listed_level, day) <= 0:
        return None  # The domain was not advertising.
    return new_format


def _detect_launch(year: _Year, day: int) -> DatedVolumeChange | None:
    """Detect a launch: unusually many ads start within a week, and the level rises with them."""
    starts = year.total.listed_starts
    if not (starts[day] and MONTH <= day <= TODAY_INDEX - LAG_DAYS):
        return None  # No ad started, or too few days before or after this one are known.
    week_starts = starts[day : day + WEEK]
    new_ads = sum(week_starts)
    if not is_burst(new_ads, year.total, day):
        return None
    if week_starts[0] < limits.STRAY_SHARE * max(week_starts):
        return None  # The first day has only stray ads.
    if _is_launch_reported(year, day, new_ads) or not _has_level_risen(year, day, new_ads):
        return None
    return DatedVolumeChange(Kind.ADS_LAUNCHED, day, _measure_batch(year, day, year.by_format))


def _is_launch_reported(year: _Year, day: int, new_ads: int) -> bool:
    """Return whether another launch is too near, or a new format covers half the new ads."""
    too_near = limits.LAUNCH_GAP - 1
    if year.between(day - too_near, day + too_near, Kind.ADS_LAUNCHED):
        return True
    for new_format in year.between(day - WEEK, day, Kind.FORMAT_NEW):
        is_still_starting = day < new_format.day + new_format.change.days
        if is_still_starting and new_format.ads >= new_ads / 2:
            return True
    return False


def _has_level_risen(year: _Year, day: int, new_ads: int) -> bool:
    """Return whether the level grew after a day, even beyond what nearby changes have reported."""
    # Growth that a nearby launch, new format or return has reported does not count again.
    rise_kinds = {known.kind for known in year.known} - FALL_KINDS
    rises = year.between(day - MONTH, day + WEEK, *rise_kinds)
    reported_level = max((rise.change.after for rise in rises), default=0)

    def has_risen(levels: Sequence[int], end: int) -> bool:
        """Return whether the levels from `day` until `end` are mostly high, and end high."""
        before = max(reported_level, recent_level(levels, day))
        after = min(median_high(levels[day:end]), levels[end - 1])
        return has_grown(before, after)

    # Three days of levels are enough, unless the ads may just replace a similar recent batch.
    total = year.total
    largest_recent_batch = max(days_before(total.listed_starts, day, limits.REPLACED_WITHIN))
    wait_days = LAG_DAYS
    if largest_recent_batch >= new_ads / 2:
        wait_days = WEEK

    latest_end = min(day + WEEK, TODAY_INDEX)
    for end in range(day + wait_days, latest_end + 1):
        if has_risen(total.regular_level, end) and has_risen(total.stored_level, end):
            return True
    return False


def _detect_stop(year: _Year, day: int) -> DatedVolumeChange | None:
    """Detect a stop: no ad is shown for two weeks, after at least a few had been running."""
    total = year.total
    if not total.listed_level[day] or any(total.listed_level[fortnight_after(day)]):
        return None

    last_shown = _last_day_with_removed_ads(total, day)
    fortnight = fortnight_after(last_shown)
    if any(total.listed_level[fortnight]) or any(total.removed_level[fortnight]):
        return None  # An ad was shown in those two weeks, even if it has since left the archive.

    level_before = recent_level(total.regular_level, day + 1)
    max_removed_ads = max(1, limits.BIG_SHARE * level_before)
    if max(total.stored_level[fortnight], default=0) > max_removed_ads:
        return None  # Too many removed ads may still run.

    # At most one removed ad counts among the ads that were stopped.
    level_with_removed = recent_level(total.regular_and_removed_level, day + 1)
    stopped_ads = min(level_with_removed, level_before + 1)
    if stopped_ads < limits.MIN_CHANGE_ADS:
        return None

    wait_days = _days_to_confirm_fall(total, last_shown, stopped_ads)
    if last_shown + wait_days > TODAY_INDEX:
        return None  # It is too early to be certain.
    if year.between(last_shown - CONFIRM_DAYS, TODAY_INDEX, Kind.ADS_STOPPED):
        return None  # This stop, or a later one, is already known.

    change = VolumeChange(before=stopped_ads, after=0, established_after=wait_days)
    return DatedVolumeChange(Kind.ADS_STOPPED, last_shown, change)


def _last_day_with_removed_ads(total: Series, day: int) -> int:
    """Return the last day of the week from `day` on which a removed ad was shown, or else `day`.

    A stop is dated by such an ad too, because the archive may list the ad again.
    """
    week = range(day, min(day + WEEK, TODAY_INDEX))
    return max((index for index in week if total.removed_level[index]), default=day)


def _detect_cutback(year: _Year, day: int) -> DatedVolumeChange | None:
    """Detect a cutback: for two weeks, some ads still run, but at most half the usual level."""
    total = year.total
    if not MONTH <= day <= TODAY_INDEX - CONFIRM_DAYS:
        return None  # It needs a month of figures before the day, and two weeks after it.
    if not (stays_low(total.regular_level, day) and stays_low(total.stored_level, day)):
        return None

    # Some ads must still run, or it is a stop. An ad runs until `LAG_DAYS` after its last showing.
    fortnight = fortnight_after(day)
    remaining = total.listed_level[fortnight]
    has_ads_on_most_days = median_low(remaining) != 0
    has_ads_at_end = any(remaining[-(LAG_DAYS + 1) :])
    if not (has_ads_on_most_days and has_ads_at_end):
        return None

    before = usual_level(total.regular_level, day)
    after = median_high(total.regular_level[fortnight])
    # Date the cutback by the last day above half the usual level.
    half_usual = limits.CUTBACK_SHARE * before
    fell_on = max(index for index in range(day + 1) if total.regular_level[index] > half_usual)

    wait_days = _days_to_confirm_fall(total, fell_on, before - after)
    if fell_on + wait_days > TODAY_INDEX:
        return None  # It is too early to be certain.
    if year.between(fell_on - limits.USUAL_DAYS, fell_on + limits.USUAL_DAYS, Kind.ADS_CUT_BACK):
        return None  # Another cutback is too near.
    if year.between(fell_on, day, Kind.ADS_STOPPED):
        return None  # The fall is already reported as a stop.
    # Add the running ads that skip days to both figures.
    skipping_ads = median_high(total.regular_and_running_level[fortnight]) - after
    change = VolumeChange(before + skipping_ads, after + skipping_ads, established_after=wait_days)
    return DatedVolumeChange(Kind.ADS_CUT_BACK, fell_on, change)


def _days_to_confirm_fall(total: Series, day: int, lost: int) -> int:
    """Return how many days a fall by `lost` ads must last to be certain.

    The wait is longer if the advertiser replaces about that many ads every month: it may have done
    so again, and the archive may be late in listing the replacements.
    """
    period = limits.REPLACED_WITHIN
    started_lately = sum(days_before(total.listed_starts, day + 1, period))
    started_earlier = sum(days_before(total.listed_starts, day + 1 - period, period))
    started = min(started_lately, started_earlier)
    is_steady = all(days_before(total.listed_level, day, limits.USUAL_DAYS))
    if is_steady and started >= limits.REPLACED_SHARE * lost:
        return limits.MAX_DELAY_DAYS
    return CONFIRM_DAYS


def _measure_batch(year: _Year, day: int, formats: Iterable[AdFormat]) -> VolumeChange:
    """Return the change for the ads that start in the week from `day`, without late stragglers."""
    formats = list(formats)
    daily_starts = []
    for index in range(day, day + WEEK):
        daily_starts.append(sum(_count_starts(year, formats, index, days=1).values()))
    # The batch ends on the last day on which more than a few stray ads started.
    min_starts = limits.STRAY_SHARE * max(daily_starts)
    days = max(length for length, ads in enumerate(daily_starts, 1) if ads >= min_starts)

    # Ignore the week's highest days, on which old ads may overlap with their replacements.
    levels = year.total.regular_and_running_level
    highest_levels = nlargest(_OVERLAP_DAYS + 1, levels[day : day + WEEK])
    return VolumeChange(
        before=recent_level(levels, day),
        after=min(highest_levels),
        started=_count_starts(year, formats, day, days),
        days=days,
        established_after=LAG_DAYS,
    )


def _count_starts(
    year: _Year, formats: Iterable[AdFormat], day: int, days: int
) -> dict[AdFormat, int]:
    counts = {name: sum(year.by_format[name].listed_starts[day : day + days]) for name in formats}
    return {name: ads for name, ads in counts.items() if ads}
