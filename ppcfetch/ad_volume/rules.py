"""Detect volume changes in a domain's ads, such as a launch that takes it from 28 to 53 ads.

Each kind has a `_detect_` function, which `find_volume_changes` tries on every day. Days are
indexes, from 0 (a year ago) to `TODAY_INDEX`. A *level* is the number of ads shown on a day. Each
series of levels in `Series` includes different ads:

- `listed`: the ads that are still in Google's archive.
- `stored`: those, and the ads that the archive has removed.
- `regular`: the listed ads without the rarely shown ones.
- `unlisted`: the removed ads without the rarely shown ones. `whole` is `regular` plus `unlisted`.
- `drawn`: `regular`, and the running ads that skip days.

A launch or a *fall* (cutback or stop) must show in both `regular` and `stored`, so that rare ads, a
removed advertiser or a truncated listing cannot cause one. A volume change's figures are levels
until `recount` replaces them with the counts that users see.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from statistics import median_high, median_low

from ppcfetch.ad_volume import thresholds as limits
from ppcfetch.ad_volume.counts import TODAY_INDEX, Series, sum_series
from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS, LAG_DAYS, MONTH, WEEK
from ppcfetch.ad_volume.volume_changes import FALL_KINDS, DatedVolumeChange, VolumeChange
from ppcfetch.archive.ad import AdFormat
from ppcfetch.news_kinds import Kind


@dataclass(frozen=True, slots=True)
class _Year:
    """A domain's daily series, and the volume changes known so far."""

    by_format: Mapping[AdFormat, Series]
    total: Series
    known: list[DatedVolumeChange]

    def between(self, first: int, last: int, *kinds: Kind) -> list[DatedVolumeChange]:
        return [found for found in self.known if found.kind in kinds and first <= found.day <= last]


def find_volume_changes(
    by_format: Mapping[AdFormat, Series], known: Sequence[DatedVolumeChange] = (), since: int = 0
) -> list[DatedVolumeChange]:
    """Return the confirmed changes from day `since` on that are not yet `known`, earliest first."""
    year = _Year(by_format, sum_series(by_format.values()), list(known))
    first_day = max(since, 0)
    # Look a month further back for a stop: removed ads may have delayed its confirmation.
    for day in range(max(since - MONTH, 0), first_day):
        has_later_ads = any(year.total.listed[day + 1 :])
        if not has_later_ads and (stop := _detect_stop(year, day)):
            year.known.append(stop)
    detectors = (_detect_return, _detect_new_format, _detect_launch, _detect_stop, _detect_cutback)
    for day in range(first_day, TODAY_INDEX + 1):
        for detect in detectors:
            if change := detect(year, day):
                year.known.append(change)
    return year.known[len(known) :]


def with_late_ads(
    by_format: Mapping[AdFormat, Series], known: DatedVolumeChange
) -> DatedVolumeChange:
    """Add late-listed ads of its first week to a launch or new format. Leave other kinds alone."""
    if known.kind not in {Kind.ADS_LAUNCHED, Kind.FORMAT_NEW} or not 0 <= known.day < TODAY_INDEX:
        return known
    year = _Year(by_format, sum_series(by_format.values()), [])
    formats = known.change.started if known.kind is Kind.FORMAT_NEW else by_format
    batch = _measure_batch(year, known.day, formats.keys() & by_format.keys())
    if sum(batch.started.values()) <= known.ads:
        return known
    after = max(batch.after, known.change.after)
    return known._replace(
        change=replace(known.change, started=batch.started, days=batch.days, after=after)
    )


def is_undone(total: Series, known: DatedVolumeChange) -> bool:
    """Return whether a known volume change is a fall that late-listed ads have disproved."""
    if known.kind not in FALL_KINDS or known.day < 0:
        return False
    last_day = known.day + known.change.days - 1
    fortnight = _fortnight_after(last_day)
    if known.kind is Kind.ADS_STOPPED:
        return any(total.listed[fortnight][: limits.SHORTEST_STOP])
    if known.day > TODAY_INDEX - CONFIRM_DAYS:
        return False
    levels = total.whole
    return median_low(levels[fortnight]) > limits.UNDONE_SHARE * usual_level(levels, known.day)


def is_false_rise(
    by_format: Mapping[AdFormat, Series], total: Series, known: DatedVolumeChange
) -> bool:
    """Return whether ads that were found later disprove a known launch, new format or return.

    Only ads that are still listed count against the volume change, and removed ads count for it. So
    a volume change stays valid if the archive merely removes ads.
    """
    kind, day, change = known
    if not MONTH <= day <= TODAY_INDEX:
        return False
    if kind is Kind.ADS_LAUNCHED:
        week = slice(day, day + WEEK)
        return not (
            _has_grown(_recent_level(total.regular, day), max(total.whole[week]))
            and _has_grown(_recent_level(total.listed, day), max(total.stored[week]))
            and _is_burst(sum(total.began[week]), total, day)
        )
    if kind is Kind.FORMAT_NEW:
        formats = by_format.keys() & set(change.new_formats or change.started)
        return bool(formats) and all(
            any(_preceding(by_format[name].listed, day, change.absent_days)) for name in formats
        )
    absence = _preceding(total.listed, day, change.absent_days)
    return kind is Kind.ADS_RESUMED and bool(absence) and median_low(absence) > 0


def baseline_start(known: DatedVolumeChange) -> int:
    """Return the earliest day whose counts must be complete, or else they may invent the change."""
    days = {Kind.ADS_LAUNCHED: limits.PACE_DAYS, Kind.FORMAT_NEW: limits.FORMAT_UNUSED}
    return known.day - days.get(known.kind, 0)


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
    stops_and_returns = (
        change for change in changes if change.kind in {Kind.ADS_STOPPED, Kind.ADS_RESUMED}
    )
    latest = max(
        stops_and_returns, key=lambda change: (change.day, change.kind in FALL_KINDS), default=None
    )
    return latest if latest and latest.kind is Kind.ADS_STOPPED else None


def _has_grown(before: int, after: int) -> bool:
    """Return whether a level has risen as much as a launch requires."""
    return after >= max(limits.LAUNCH_GROWTH * before, before + limits.MIN_LAUNCH_ADS)


def _is_burst(ads: int, total: Series, day: int) -> bool:
    """Return whether so many ads starting in the week from `day` on are far more than usual."""
    earlier = _preceding(total.starts, day, limits.PACE_DAYS)
    weekly_average = WEEK * sum(earlier) / len(earlier)
    return ads >= max(limits.MIN_LAUNCH_ADS, limits.LAUNCH_PACE * weekly_average)


def _detect_return(year: _Year, day: int) -> DatedVolumeChange | None:
    """Detect a return: any ad after a recorded stop, or a few ads after a month without any."""
    total = year.total
    if not total.listed[day]:
        return None
    peak = max(total.listed[day : day + WEEK])
    stop = ongoing_stop(year.known)
    if stop and stop.day < day:
        last_shown = stop.day
    elif (
        peak >= limits.MIN_CHANGE_ADS
        and not any(_preceding(total.stored, day, MONTH))
        and any(total.stored[:day])
        and not year.between(day - MONTH, day + MONTH, Kind.ADS_RESUMED)
    ):
        last_shown = max(index for index in range(day) if total.stored[index])
    else:
        return None
    days = total.listed.index(peak, day) - day + 1
    started = _count_starts(year, year.by_format, day, days)
    change = VolumeChange(
        before=0, after=peak, started=started, days=days, absent_days=day - last_shown - 1
    )
    return DatedVolumeChange(Kind.ADS_RESUMED, day, change)


def _detect_new_format(year: _Year, day: int) -> DatedVolumeChange | None:
    """Detect a few ads starting within a week in a long-unused format, while other ads run."""
    if not (year.total.starts[day] and limits.MIN_HISTORY_DAYS <= day <= TODAY_INDEX - LAG_DAYS):
        return None
    nearby_changes = year.between(day - MONTH, day + MONTH, Kind.FORMAT_NEW, Kind.ADS_LAUNCHED)
    new_formats = [
        ad_format
        for ad_format, series in year.by_format.items()
        if ad_format is not AdFormat.UNKNOWN
        and not any(_preceding(series.stored, day, limits.FORMAT_UNUSED))
        and sum(series.starts[day : day + WEEK]) >= limits.MIN_CHANGE_ADS
        and not any(ad_format in nearby.change.started for nearby in nearby_changes)
    ]
    if not any(year.by_format[ad_format].starts[day] for ad_format in new_formats):
        return None
    change = replace(
        _measure_batch(year, day, new_formats), absent_days=min(day, limits.FORMAT_UNUSED)
    )
    candidate = DatedVolumeChange(Kind.FORMAT_NEW, day, change)
    launch = _detect_launch(year, day)
    is_part_of_launch = launch is not None and 2 * candidate.ads < launch.ads
    was_advertising = _recent_level(year.total.listed, day) > 0
    return candidate if was_advertising and not is_part_of_launch else None


def _detect_launch(year: _Year, day: int) -> DatedVolumeChange | None:
    """Detect a launch: unusually many ads start within a week, and the level rises with them."""
    starts = year.total.starts
    if not (starts[day] and MONTH <= day <= TODAY_INDEX - LAG_DAYS):
        return None
    week_starts = starts[day : day + WEEK]
    new_ads = sum(week_starts)
    if not _is_burst(new_ads, year.total, day):
        return None
    if week_starts[0] < limits.STRAY_SHARE * max(week_starts):
        return None  # The first day has only stray ads.
    if _is_launch_reported(year, day, new_ads) or not _has_level_risen(year, day, new_ads):
        return None
    return DatedVolumeChange(Kind.ADS_LAUNCHED, day, _measure_batch(year, day, year.by_format))


def _is_launch_reported(year: _Year, day: int, new_ads: int) -> bool:
    """Return whether another launch is too near, or a new format covers half the new ads."""
    if year.between(day - limits.LAUNCH_GAP + 1, day + limits.LAUNCH_GAP - 1, Kind.ADS_LAUNCHED):
        return True
    return any(
        day < new_format.day + new_format.change.days and 2 * new_format.ads >= new_ads
        for new_format in year.between(day - WEEK, day, Kind.FORMAT_NEW)
    )


def _has_level_risen(year: _Year, day: int, new_ads: int) -> bool:
    """Return whether the level grew after a day, even beyond what nearby changes have reported."""
    rise_kinds = {known.kind for known in year.known} - FALL_KINDS
    rises = year.between(day - MONTH, day + WEEK, *rise_kinds)
    reported_level = max((rise.change.after for rise in rises), default=0)

    def has_risen(levels: Sequence[int], end: int) -> bool:
        before = max(reported_level, _recent_level(levels, day))
        after = min(median_high(levels[day:end]), levels[end - 1])
        return _has_grown(before, after)

    # The ads may just replace a similar recent batch. If so, wait for the full week's levels.
    total = year.total
    may_replace = 2 * max(_preceding(total.starts, day, limits.REPLACED_WITHIN)) >= new_ads
    wait_days = WEEK if may_replace else LAG_DAYS
    ends = range(day + wait_days, min(day + WEEK, TODAY_INDEX) + 1)
    return any(has_risen(total.regular, end) and has_risen(total.stored, end) for end in ends)


def _detect_stop(year: _Year, day: int) -> DatedVolumeChange | None:
    """Detect a stop: no ad is shown for two weeks, after at least a few had been running."""
    total = year.total
    if not total.listed[day] or any(total.listed[_fortnight_after(day)]):
        return None
    # An ad that has left the archive may have been the last one shown, and may be listed again.
    week = range(day, min(day + WEEK, TODAY_INDEX))
    last = max((index for index in week if total.unlisted[index]), default=day)
    fortnight = _fortnight_after(last)
    listed_level = _recent_level(total.regular, day + 1)
    max_unlisted = max(1, limits.BIG_SHARE * listed_level)
    # No ad may have been shown in those two weeks, even if it has since left the archive.
    if any(total.listed[fortnight]) or any(total.unlisted[fortnight]):
        return None
    # Too many removed ads may still run.
    if max(total.stored[fortnight], default=0) > max_unlisted:
        return None
    # At most one removed ad counts among the ads that were stopped.
    before = min(_recent_level(total.whole, day + 1), listed_level + 1)
    wait_days = _days_to_confirm_fall(total, last, before)
    if before < limits.MIN_CHANGE_ADS or last + wait_days > TODAY_INDEX:
        return None
    if year.between(last - CONFIRM_DAYS, TODAY_INDEX, Kind.ADS_STOPPED):
        return None
    return DatedVolumeChange(
        Kind.ADS_STOPPED, last, VolumeChange(before, 0, established_after=wait_days)
    )


def _detect_cutback(year: _Year, day: int) -> DatedVolumeChange | None:
    """Detect a cutback: for two weeks, some ads still run, but at most half the usual level."""
    total, fortnight = year.total, _fortnight_after(day)
    if not MONTH <= day <= TODAY_INDEX - CONFIRM_DAYS:
        return None
    if not (stays_low(total.regular, day) and stays_low(total.stored, day)):
        return None
    remaining = total.listed[fortnight]
    keeps_advertising = median_low(remaining) and any(remaining[-LAG_DAYS - 1 :])
    if not keeps_advertising:
        return None
    before, after = usual_level(total.regular, day), median_high(total.regular[fortnight])
    # Date the cutback by the last day above half the usual level.
    fell_on = max(
        index for index in range(day + 1) if total.regular[index] > limits.CUTBACK_SHARE * before
    )
    wait_days = _days_to_confirm_fall(total, fell_on, before - after)
    if fell_on + wait_days > TODAY_INDEX:
        return None
    if year.between(fell_on - limits.USUAL_DAYS, fell_on + limits.USUAL_DAYS, Kind.ADS_CUT_BACK):
        return None  # Another cutback is too near.
    if year.between(fell_on, day, Kind.ADS_STOPPED):
        return None  # The fall is already reported as a stop.
    # Add the running ads that skip days to both figures.
    rare = median_high(total.drawn[fortnight]) - after
    change = VolumeChange(before + rare, after + rare, established_after=wait_days)
    return DatedVolumeChange(Kind.ADS_CUT_BACK, fell_on, change)


def stays_low(levels: Sequence[int], day: int) -> bool:
    """Return whether the two weeks after a day are as low as a cutback requires."""
    usual, highest = usual_level(levels, day), max(levels[_fortnight_after(day)])
    return highest <= min(limits.CUTBACK_SHARE * usual, usual - limits.MIN_LAUNCH_ADS)


def _days_to_confirm_fall(total: Series, day: int, lost: int) -> int:
    """Return how many days a fall by `lost` ads must last to be certain.

    The wait is longer if the advertiser replaces about that many ads every month: it may have done
    so again, and the archive may be late in listing the replacements.
    """
    period = limits.REPLACED_WITHIN
    started_lately = sum(_preceding(total.starts, day + 1, period))
    started_earlier = sum(_preceding(total.starts, day + 1 - period, period))
    started = min(started_lately, started_earlier)
    is_steady = all(_preceding(total.listed, day, limits.USUAL_DAYS))
    replaces_monthly = is_steady and started >= limits.REPLACED_SHARE * lost
    return limits.MAX_DELAY_DAYS if replaces_monthly else CONFIRM_DAYS


def _measure_batch(year: _Year, day: int, formats: Iterable[AdFormat]) -> VolumeChange:
    """Return the change for the ads that start in the week from `day`, without late stragglers."""
    formats = list(formats)
    daily_starts = [
        sum(_count_starts(year, formats, index, 1).values()) for index in range(day, day + WEEK)
    ]
    min_starts = limits.STRAY_SHARE * max(daily_starts)
    days = max(length for length, ads in enumerate(daily_starts, 1) if ads >= min_starts)
    levels = year.total.drawn
    return VolumeChange(
        before=_recent_level(levels, day),
        # The highest level that three days have reached, as a replacement overlaps for one or two.
        after=min(sorted(levels[day : day + WEEK])[-LAG_DAYS:]),
        started=_count_starts(year, formats, day, days),
        days=days,
        established_after=LAG_DAYS,
    )


def _count_starts(
    year: _Year, formats: Iterable[AdFormat], day: int, days: int
) -> dict[AdFormat, int]:
    counts = {name: sum(year.by_format[name].starts[day : day + days]) for name in formats}
    return {name: ads for name, ads in counts.items() if ads}


def _recent_level(levels: Sequence[int], day: int) -> int:
    """Return the highest level that seven days of the month before a day have reached."""
    month = sorted(_preceding(levels, day, MONTH))
    return month[-WEEK] if len(month) >= WEEK else 0


def usual_level(levels: Sequence[int], day: int) -> int:
    """Return the median level of the eight weeks up to a day."""
    return median_low(_preceding(levels, day + 1, limits.USUAL_DAYS))


def _fortnight_after(day: int) -> slice:
    return slice(day + 1, day + 1 + CONFIRM_DAYS)


def _preceding(series: Sequence[int], day: int, days: int) -> Sequence[int]:
    return series[max(day - days, 0) : max(day, 0)]
