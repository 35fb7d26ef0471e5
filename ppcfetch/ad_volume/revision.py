"""Revise a domain's stored volume changes after a new count, for `events.volume_changes`.

Google's archive lists some ads late, so ads can turn up in the days after a stored *fall* (a
cutback or stop). Then either:

- The ads ended within a week of the day that confirmed the fall. The fall moves to their end.
- It is too early to decide. The revision waits for a later check, ten days at most.
- The ads kept running. The fall is withdrawn, a withdrawn stop is corrected by a return, and the
  rules may detect what happened instead, such as a cutback.

Days are indexes into `counts.Series`, in which `TODAY_INDEX` is the day of the check.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from ppcfetch.ad_volume.counts import TODAY_INDEX, Series, sum_series
from ppcfetch.ad_volume.recount import recount
from ppcfetch.ad_volume.rules import (
    find_return,
    find_volume_changes,
    is_false_rise,
    is_undone,
    stays_low,
    usual_level,
    with_late_ads,
)
from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS, CUTBACK_SHARE, LAG_DAYS, SHORTEST_STOP, WEEK
from ppcfetch.ad_volume.volume_changes import DatedVolumeChange
from ppcfetch.archive.ad import AdFormat
from ppcfetch.news_kinds import Kind


class _Revision(NamedTuple):
    valid: Mapping[int, DatedVolumeChange]
    """The stored volume changes that remain valid, with updated days and figures, by event ID."""
    withdrawn: Collection[int]
    new: Sequence[DatedVolumeChange]


def revise_volume_changes(
    by_format: Mapping[AdFormat, Series], known: Mapping[int, DatedVolumeChange], since: int
) -> _Revision:
    """Revise the `known` volume changes, given by event ID, and detect new ones from `since` on."""
    total = sum_series(by_format.values())
    recent = {
        key: stored for key, stored in known.items() if stored.day + stored.change.days > since
    }
    revised = {**known, **{key: with_late_ads(by_format, stored) for key, stored in recent.items()}}
    disproved = {key: fall for key, fall in recent.items() if is_undone(total, fall)}
    if any(_is_undecided(total, fall) for fall in disproved.values()):
        return _Revision(known, (), ())
    # Move or withdraw each disproved fall, together with the return that had ended it.
    withdrawn, corrections = set[int](), list[DatedVolumeChange]()
    for event_id, fall in disproved.items():
        returns = _return_after(fall, known)
        if moved := _redate_fall(total, fall):
            revised[event_id] = moved
            for return_id, comeback in returns.items():
                revised[return_id] = _with_absence_since(moved, comeback)
                if comeback.day <= moved.day:
                    withdrawn.add(return_id)
        else:
            withdrawn |= {event_id, *returns}
            if correction := find_return(by_format, fall):
                corrections.append(correction)
    valid = {
        event_id: recount(by_format, total, change)
        for event_id, change in revised.items()
        if event_id not in withdrawn
    }
    added = [*corrections, *find_volume_changes(by_format, [*valid.values(), *corrections], since)]
    new = (recount(by_format, total, change) for change in added)
    return _Revision(valid, withdrawn, [change for change in new if not is_undone(total, change)])


def find_contradicted(
    by_format: Mapping[AdFormat, Series],
    known: Mapping[int, DatedVolumeChange],
    reviewed: Collection[int],
    since: int,
) -> Collection[int]:
    """Return the event IDs, among `reviewed`, of the volume changes that the counts contradict.

    An unnoticed gap in earlier checks can cause such volume changes. Falls from day `since` on are
    left to `revise_volume_changes`, together with their returns, because it may redate or correct
    them instead.
    """
    total, contradicted = sum_series(by_format.values()), set[int]()
    ending_a_stop = {key for stop in known.values() for key in _return_after(stop, known)}
    for key in reviewed:
        stored = known[key]
        if stored.day + stored.change.days <= since and is_undone(total, stored):
            contradicted |= {key, *_return_after(stored, known)}
        elif key not in ending_a_stop and is_false_rise(by_format, total, stored):
            contradicted.add(key)
    return contradicted


def _contradicting_days(total: Series, fall: DatedVolumeChange) -> list[int]:
    """Return the days after a fall with more ads than the fall allows, up to a lasting gap."""
    is_stop, last = fall.kind is Kind.ADS_STOPPED, fall.day + fall.change.days - 1
    # A stop allows no listed ad. A cutback allows half the usual ads, counting removed ones too.
    levels = total.listed if is_stop else total.whole
    max_level = 0 if is_stop else CUTBACK_SHARE * usual_level(levels, fall.day)
    days = list[int]()
    for day in range(last + 1, TODAY_INDEX + 1):
        if levels[day] > max_level and (not days or day - days[-1] <= SHORTEST_STOP):
            days.append(day)
    return days


def _confirmed_on(fall: DatedVolumeChange) -> int:
    """Return the day on which a fall had lasted two weeks, or was first confirmed if earlier."""
    return fall.day + min(fall.change.established_after, fall.change.days - 1 + CONFIRM_DAYS)


def _is_undecided(total: Series, fall: DatedVolumeChange) -> bool:
    """Return whether it is too early to revise a fall whose late-listed ads still seem to run.

    Those ads may have just ended, or may be too recent to show that the fall was a cutback.
    """
    days = _contradicting_days(total, fall)
    may_be_cutback = TODAY_INDEX - days[0] < WEEK + LAG_DAYS and stays_low(total.regular, fall.day)
    still_run = days[-1] >= TODAY_INDEX - LAG_DAYS
    return still_run and (days[-1] <= _confirmed_on(fall) or may_be_cutback)


def _redate_fall(total: Series, fall: DatedVolumeChange) -> DatedVolumeChange | None:
    """Move a fall to the last day of its late-listed ads; None if those ads kept running."""
    day = _contradicting_days(total, fall)[-1]
    if day >= TODAY_INDEX - LAG_DAYS or day > _confirmed_on(fall) + WEEK:
        return None
    # Keep the day of confirmation, so that the fall does not open a second report.
    wait = fall.change.established_after + fall.day - day
    return fall._replace(day=day, change=replace(fall.change, days=1, established_after=wait))


def _return_after(
    fall: DatedVolumeChange, stored_changes: Mapping[int, DatedVolumeChange]
) -> Mapping[int, DatedVolumeChange]:
    """Return the stored return that ended a stop, by event ID. A cutback has none."""
    return {
        event_id: comeback
        for event_id, comeback in stored_changes.items()
        if (fall.kind, comeback.kind) == (Kind.ADS_STOPPED, Kind.ADS_RESUMED)
        and comeback.day - comeback.change.absent_days - 1 == fall.day
    }


def _with_absence_since(stop: DatedVolumeChange, comeback: DatedVolumeChange) -> DatedVolumeChange:
    return comeback._replace(
        change=replace(comeback.change, absent_days=comeback.day - stop.day - 1)
    )
