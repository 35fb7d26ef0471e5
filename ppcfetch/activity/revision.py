"""Bring a domain's known acts up to date with a new count, in which ads may be listed late.

Late ads in the days after a fall lead to one of three results:

- The ads ended within a week of the day that established the fall, so the fall moves to their end.
- It is too early to tell. The fall then waits for a later check, ten days at most.
- The ads ran on, so the fall is withdrawn. A return corrects a withdrawn stop, and the rules are
  free to find what happened instead, such as a cutback.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from ppcfetch.activity.acts import DatedAct
from ppcfetch.activity.counts import TODAY, Series, add_up
from ppcfetch.activity.recount import recount
from ppcfetch.activity.rules import (
    find_acts,
    find_return,
    is_undone,
    stays_low,
    usual_level,
    with_late_ads,
)
from ppcfetch.activity.thresholds import CUTBACK_SHARE, RUNNING, SETTLED, SHORTEST_STOP, WEEK
from ppcfetch.archive.ad import AdFormat
from ppcfetch.news_kinds import Kind


class _Revision(NamedTuple):
    kept: Mapping[int, DatedAct]
    """The known acts that still hold, with their present days and figures."""
    withdrawn: Collection[int]
    new: Sequence[DatedAct]


def revise_acts(
    by_format: Mapping[AdFormat, Series], known: Mapping[int, DatedAct], since: int
) -> _Revision:
    """Return what a count makes of the known acts, given by ID, and the new acts from a day on."""
    total, acts = add_up(by_format.values()), dict(known)
    recent = {key: found for key, found in known.items() if found.day + found.act.days > since}
    acts |= {key: with_late_ads(by_format, found) for key, found in recent.items()}
    undone = {key: fall for key, fall in recent.items() if is_undone(total, fall)}
    if any(_is_undecided(total, fall) for fall in undone.values()):
        return _Revision(known, (), ())
    withdrawn, corrections = set[int](), list[DatedAct]()
    for key, fall in undone.items():
        returns = _return_after(fall, known)
        if moved := _move(total, fall):
            acts[key] = moved
            acts |= {key: _counted_from(moved, back) for key, back in returns.items()}
            withdrawn |= {key for key, back in returns.items() if back.day <= moved.day}
        else:
            withdrawn |= {key, *returns}
            corrections += filter(None, [find_return(by_format, fall)])
    kept = {key: recount(by_format, total, acts[key]) for key in acts if key not in withdrawn}
    added = [*corrections, *find_acts(by_format, [*kept.values(), *corrections], since)]
    new = (recount(by_format, total, found) for found in added)
    return _Revision(kept, withdrawn, [found for found in new if not is_undone(total, found)])


def _days_above(total: Series, fall: DatedAct) -> list[int]:
    """Return the days after a fall with more ads than the fall allows, up to a lasting gap."""
    is_stop, last = fall.kind is Kind.ADS_STOPPED, fall.day + fall.act.days - 1
    levels = total.listed if is_stop else total.whole
    allowed = 0 if is_stop else CUTBACK_SHARE * usual_level(levels, fall.day)
    days = list[int]()
    for day in range(last + 1, TODAY + 1):
        if levels[day] > allowed and (not days or day - days[-1] <= SHORTEST_STOP):
            days.append(day)
    return days


def _settled_on(fall: DatedAct) -> int:
    """Return the day by which a fall had lasted two weeks, or was established before it moved."""
    return fall.day + min(fall.act.established_after, fall.act.days - 1 + SETTLED)


def _is_undecided(total: Series, fall: DatedAct) -> bool:
    """Return whether a fall's late ads may have just ended, or are too young to show a cutback."""
    days = _days_above(total, fall)
    is_young_rest = TODAY - days[0] < WEEK + RUNNING and stays_low(total.regular, fall.day)
    return days[-1] >= TODAY - RUNNING and (days[-1] <= _settled_on(fall) or is_young_rest)


def _move(total: Series, fall: DatedAct) -> DatedAct | None:
    """Return a fall on the last day of its late ads; None if those ads ran on."""
    day = _days_above(total, fall)[-1]
    if day >= TODAY - RUNNING or day > _settled_on(fall) + WEEK:
        return None
    wait = fall.act.established_after + fall.day - day  # So it leads no second report.
    return fall._replace(day=day, act=replace(fall.act, days=1, established_after=wait))


def _return_after(fall: DatedAct, known: Mapping[int, DatedAct]) -> Mapping[int, DatedAct]:
    """Return the known return that has ended a stop, by its ID; nothing for a cutback."""
    return {
        key: back
        for key, back in known.items()
        if (fall.kind, back.kind) == (Kind.ADS_STOPPED, Kind.ADS_RESUMED)
        and back.day - back.act.absent_days - 1 == fall.day
    }


def _counted_from(stop: DatedAct, back: DatedAct) -> DatedAct:
    return back._replace(act=replace(back.act, absent_days=back.day - stop.day - 1))
