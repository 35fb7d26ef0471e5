"""Decide whether ads that were found later disprove a stored volume change.

Suppose that we reported that Oak stopped on 1 May, and Google's archive now lists an ad from 5 May.
`revision` moves or withdraws such changes. Days are indexes, and `counts.Series` explains the
daily series.
"""

from collections.abc import Mapping
from statistics import median_low

from ppcfetch.ad_volume.counts import TODAY_INDEX, Series
from ppcfetch.ad_volume.levels import (
    days_before,
    fortnight_after,
    has_grown,
    is_burst,
    recent_level,
    usual_level,
)
from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS, MONTH, SHORTEST_STOP, UNDONE_SHARE, WEEK
from ppcfetch.ad_volume.volume_changes import FALL_KINDS, DatedVolumeChange
from ppcfetch.archive.ad import AdFormat
from ppcfetch.news_kinds import Kind


def is_undone(total: Series, stored: DatedVolumeChange) -> bool:
    """Return whether a volume change is a stop or cutback that late-listed ads have disproved."""
    if stored.kind not in FALL_KINDS or stored.day < 0:
        return False
    last_day = stored.day + stored.change.days - 1
    fortnight = fortnight_after(last_day)
    if stored.kind is Kind.ADS_STOPPED:
        return any(total.listed_level[fortnight][:SHORTEST_STOP])

    if stored.day > TODAY_INDEX - CONFIRM_DAYS:
        return False
    levels = total.regular_and_removed_level
    return median_low(levels[fortnight]) > UNDONE_SHARE * usual_level(levels, stored.day)


def is_false_rise(
    by_format: Mapping[AdFormat, Series], total: Series, stored: DatedVolumeChange
) -> bool:
    """Return whether ads that were found later disprove a launch, new format or return.

    Only ads that are still listed count against the volume change, and removed ads count for it. So
    a volume change stays valid if the archive merely removes ads.
    """
    kind, day, change = stored
    if not MONTH <= day <= TODAY_INDEX:
        return False

    if kind is Kind.ADS_LAUNCHED:
        # Each test compares the listed ads before the launch with all ads of its week.
        week = slice(day, day + WEEK)
        grew_without_rare_ads = has_grown(
            recent_level(total.regular_level, day), max(total.regular_and_removed_level[week])
        )
        grew_with_rare_ads = has_grown(
            recent_level(total.listed_level, day), max(total.stored_level[week])
        )
        started_many = is_burst(sum(total.all_starts[week]), total, day)
        return not (grew_without_rare_ads and grew_with_rare_ads and started_many)

    if kind is Kind.FORMAT_NEW:
        # It is false if each of its formats had been in use after all.
        formats = by_format.keys() & set(change.new_formats or change.started)
        for ad_format in formats:
            if not any(days_before(by_format[ad_format].listed_level, day, change.absent_days)):
                return False
        return bool(formats)

    if kind is Kind.ADS_RESUMED:
        # It is false if ads were shown on most days of the supposed absence.
        absence = days_before(total.listed_level, day, change.absent_days)
        return bool(absence) and median_low(absence) > 0
    return False
