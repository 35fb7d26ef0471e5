"""Correct a domain's stored volume changes, such as stops, when a check finds ads that came late.

Suppose that we have told Ada that Oak stopped advertising on 1 May. Google's archive lists some ads
late, and now it has an ad of Oak that ran on 5 May. There are three possibilities:

- The late ads have ended, at most a week after the day that confirmed the stop. The stop moves to
  their last day.
- The late ads kept running. The stop is withdrawn, and a *resumption* tells Ada that Oak is
  advertising again. The rules may also detect what happened instead, such as a cutback.
- It is too early to say. The revision waits for a later check, ten days at most.

A cutback is revised in the same way, but has no resumption. A *fall* is a stop or a cutback. Days
are indexes into the daily `Series`, in which `TODAY_INDEX` is the day of the check.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from ppcfetch.ad_volume.counts import TODAY_INDEX, Series, sum_series
from ppcfetch.ad_volume.disproof import is_false_rise, is_undone
from ppcfetch.ad_volume.levels import stays_low, usual_level
from ppcfetch.ad_volume.recount import recount
from ppcfetch.ad_volume.rules import find_return, find_volume_changes, with_late_ads
from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS, CUTBACK_SHARE, LAG_DAYS, SHORTEST_STOP, WEEK
from ppcfetch.ad_volume.volume_changes import DatedVolumeChange
from ppcfetch.archive.ad import AdFormat
from ppcfetch.news_kinds import Kind

type _ChangesById = Mapping[int, DatedVolumeChange]
"""Stored volume changes, by the ID of their event."""


class _Revision(NamedTuple):
    valid: _ChangesById
    """The stored volume changes that remain valid, with updated days and figures."""
    withdrawn: Collection[int]
    new: Sequence[DatedVolumeChange]


def revise_volume_changes(
    by_format: Mapping[AdFormat, Series], known: _ChangesById, since: int
) -> _Revision:
    """Revise the `known` volume changes, and detect new ones from day `since` on."""
    total = sum_series(by_format.values())

    # Add late ads to recent launches, and find the recent falls that late ads disprove.
    revised = dict(known)
    disproved_falls = {}
    for event_id, stored in known.items():
        if _last_day(stored) < since:
            continue
        revised[event_id] = with_late_ads(by_format, stored)
        if is_undone(total, stored):
            disproved_falls[event_id] = stored

    if any(_is_undecided(total, fall) for fall in disproved_falls.values()):
        # Change nothing, and wait for a later check.
        return _Revision(valid=known, withdrawn=(), new=())

    withdrawn_ids = set[int]()
    new_resumptions = []
    for event_id, fall in disproved_falls.items():
        resumption_ids = _ids_of_resumptions(fall, known)
        moved_fall = _redate_fall(total, fall)
        if moved_fall is None:
            # The late ads kept running, so the fall never happened, and nor did its end.
            withdrawn_ids |= {event_id, *resumption_ids}
            if resumption := find_return(by_format, fall):
                new_resumptions.append(resumption)
            continue

        revised[event_id] = moved_fall
        for resumption_id in resumption_ids:
            revised[resumption_id] = _with_absence_since(moved_fall, known[resumption_id])
            if known[resumption_id].day <= moved_fall.day:
                withdrawn_ids.add(resumption_id)  # The stop has moved past it.

    valid = {}
    for event_id, change in revised.items():
        if event_id not in withdrawn_ids:
            valid[event_id] = recount(by_format, total, change)

    detected = find_volume_changes(by_format, [*valid.values(), *new_resumptions], since)
    new_changes = []
    for change in new_resumptions + detected:
        recounted = recount(by_format, total, change)
        if not is_undone(total, recounted):
            new_changes.append(recounted)
    return _Revision(valid, withdrawn_ids, new_changes)


def find_contradicted(
    by_format: Mapping[AdFormat, Series],
    known: _ChangesById,
    reviewed: Collection[int],
    since: int,
) -> Collection[int]:
    """Return the event IDs, among `reviewed`, of the volume changes that the counts contradict.

    An unnoticed gap in earlier checks can cause such volume changes. Falls from day `since` on are
    left to `revise_volume_changes`, together with their resumptions, because it may redate or
    correct them instead.
    """
    total = sum_series(by_format.values())
    resumptions_after_stops = set[int]()
    for stored in known.values():
        resumptions_after_stops.update(_ids_of_resumptions(stored, known))

    contradicted = set[int]()
    for event_id in reviewed:
        stored = known[event_id]
        if _last_day(stored) < since and is_undone(total, stored):
            contradicted |= {event_id, *_ids_of_resumptions(stored, known)}
        elif event_id not in resumptions_after_stops and is_false_rise(by_format, total, stored):
            contradicted.add(event_id)
    return contradicted


def _last_day(dated: DatedVolumeChange) -> int:
    """Return the last of the days on which the ads of a volume change began or ended."""
    return dated.day + dated.change.days - 1


def _days_with_late_ads(total: Series, fall: DatedVolumeChange) -> list[int]:
    """Return the days after a fall with more ads than the fall allows, up to a lasting pause."""
    if fall.kind is Kind.ADS_STOPPED:
        # A stop allows no ad that is still in the archive.
        levels = total.listed_level
        max_level = 0.0
    else:
        # A cutback allows half the usual ads, counting those that have left the archive too.
        levels = total.regular_and_removed_level
        max_level = CUTBACK_SHARE * usual_level(levels, fall.day)

    days: list[int] = []
    for day in range(_last_day(fall) + 1, TODAY_INDEX + 1):
        if days and day - days[-1] > SHORTEST_STOP:
            break
        if levels[day] > max_level:
            days.append(day)
    return days


def _confirmed_on(fall: DatedVolumeChange) -> int:
    """Return the day on which a fall had lasted two weeks, or was first confirmed if earlier."""
    first_confirmed_on = fall.day + fall.change.established_after
    return min(first_confirmed_on, _last_day(fall) + CONFIRM_DAYS)


def _is_undecided(total: Series, fall: DatedVolumeChange) -> bool:
    """Return whether it is too early to revise a fall, because its late ads still seem to run."""
    late_days = _days_with_late_ads(total, fall)
    still_seem_to_run = late_days[-1] >= TODAY_INDEX - LAG_DAYS

    # If they were last shown before the fall was confirmed, they may in fact have ended.
    may_have_just_ended = late_days[-1] <= _confirmed_on(fall)

    # A few late ads may turn the fall into a cutback, but it takes some days to see that.
    are_recent = TODAY_INDEX - late_days[0] < WEEK + LAG_DAYS
    may_be_cutback = are_recent and stays_low(total.regular_level, fall.day)
    return still_seem_to_run and (may_have_just_ended or may_be_cutback)


def _redate_fall(total: Series, fall: DatedVolumeChange) -> DatedVolumeChange | None:
    """Move a fall to the last day of its late ads. Return None if those ads kept running."""
    new_day = _days_with_late_ads(total, fall)[-1]
    still_seem_to_run = new_day >= TODAY_INDEX - LAG_DAYS
    if still_seem_to_run or new_day > _confirmed_on(fall) + WEEK:
        return None

    # `established_after` counts the days from the fall to its confirmation. The day of confirmation
    # must not move, or the reports of two different periods would both lead with this fall.
    first_confirmed_on = fall.day + fall.change.established_after
    change = replace(fall.change, days=1, established_after=first_confirmed_on - new_day)
    return fall._replace(day=new_day, change=change)


def _ids_of_resumptions(stop: DatedVolumeChange, known: _ChangesById) -> list[int]:
    """Return the event IDs of the stored resumptions that ended a stop. Other kinds have none."""
    if stop.kind is not Kind.ADS_STOPPED:
        return []
    resumption_ids = []
    for event_id, stored in known.items():
        last_day_with_ads = stored.day - stored.change.absent_days - 1
        if stored.kind is Kind.ADS_RESUMED and last_day_with_ads == stop.day:
            resumption_ids.append(event_id)
    return resumption_ids


def _with_absence_since(
    stop: DatedVolumeChange, resumption: DatedVolumeChange
) -> DatedVolumeChange:
    days_between = resumption.day - stop.day - 1
    return resumption._replace(change=replace(resumption.change, absent_days=days_between))
