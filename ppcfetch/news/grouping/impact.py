"""Compute *impact*, the score that ranks news: a change's size times the fraction of ads affected.

A price cut of 25% in half of the ads has an impact of 0.125. A change without an amount has the
fixed size of its kind; see `news_kinds.NEWS`. A row of copy changes below `MIN_IMPACT` is minor. A
volume change is also weighted by its number of ads, so that going from 100 to 200 ads outranks
going from 2 to 7.
"""

from ppcfetch.ad_copy.copy_changes import MIN_IMPACT, copy_change_impact
from ppcfetch.ad_volume.thresholds import MIN_LAUNCH_ADS
from ppcfetch.ad_volume.volume_changes import VolumeChange
from ppcfetch.news.event import Event, NewsRow, as_row
from ppcfetch.news_kinds import CopyChangeKind

_TYPICAL_CHANGE_ADS = 20
"""A volume change of this many ads has the size of its kind. The largest approach twice that."""
_ENDED_STOP_FACTOR = 0.2
"""A stop keeps this fraction of its impact once the ads have resumed."""


def impact_of(row: Event) -> float:
    """Return the impact of an event or a row; 0 if it is neither a copy nor a volume change."""
    if change := row.volume_change:
        row = as_row(row)
        return max([_volume_change_impact(row, change), *map(impact_of, row.nested_rows)])
    if row.copy_change is None:
        return 0
    if isinstance(row, NewsRow):
        if row.copy_change.kind is CopyChangeKind.SMALL_CHANGES:
            return row.news_kind.size * abs(sum(map(_signed_impact, row.parts)))
        if row.parts:
            return sum(map(impact_of, row.parts))
        if row.steps:
            return max(map(impact_of, row.steps))
    return copy_change_impact(row.copy_change, row.ads, row.read_ads)


def has_little_impact(row: Event) -> bool:
    """Return whether a row of copy changes is too small to highlight, like a cent off a price."""
    return row.copy_change is not None and impact_of(row) < MIN_IMPACT


def _volume_change_impact(event: NewsRow, change: VolumeChange) -> float:
    fraction = min(1, event.ads / max(change.before, change.after, MIN_LAUNCH_ADS))
    size = event.news_kind.size * 2 * event.ads / (event.ads + _TYPICAL_CHANGE_ADS)
    if event.resumed_on:
        return size * fraction * _ENDED_STOP_FACTOR
    return size * fraction


def _signed_impact(change: Event) -> float:
    """Return the impact, negated for a price rise, so that a product feed's changes cancel out."""
    if change.copy_change and change.copy_change.is_lower:
        return change.unloaded_net_impact + impact_of(change)
    return change.unloaded_net_impact - impact_of(change)
