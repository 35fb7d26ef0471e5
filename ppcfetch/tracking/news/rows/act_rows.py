"""How the events around a launch, a stop or a return become one row."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta

from ppcfetch.activity.acts import FALLS, days_of_ads
from ppcfetch.archive.ad import AdFormat
from ppcfetch.days import ACTIVE, LAG, RECENT
from ppcfetch.news_kinds import Kind, MoveKind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.rows.move_rows import biggest_first
from ppcfetch.verdicts import Verdict

_CONFIRMED_WITHIN = timedelta(days=14)
"""A takedown is dated by the check that confirms it, so its ads were last seen earlier."""


@dataclass(frozen=True, slots=True)
class ActWindow:
    """Which moves stand under an act: the beginnings, or the endings, of some days."""

    act_id: int
    first: date
    last: date
    of_endings: bool
    only_ads: Sequence[str] | None = None
    """The examples of a launch without text ads, so that it takes no text ad's offer."""

    def includes(self, event: Event) -> bool:
        """Return whether a move came with the act. A replaced price is an act of its own."""
        move = event.move
        return (
            move is not None
            and (not move.old_topic or move.kind is MoveKind.ALSO_ADVERTISED)
            and self.of_endings == (event.away_since is not None)
            and self.first <= (event.away_since or event.day) <= self.last
            and (self.only_ads is None or any(one in self.only_ads for one in event.creative_ids))
        )


def is_of_others(event: Event) -> bool:
    """Return whether an event is an act whose ads are mostly not the domain owner's."""
    return event.act is not None and not event.is_owners


def window_of(event: Event) -> ActWindow | None:
    """Return which moves stand under a takedown, a stop or an act of the owner; otherwise None."""
    if event.kind in {Kind.TAKEN_DOWN, Kind.ADS_STOPPED}:
        days = LAG if event.act else _CONFIRMED_WITHIN
        return ActWindow(event.id, event.day - days, event.day, of_endings=True)
    if event.act is None or not event.is_owners:
        return None
    is_fall, formats = event.kind in FALLS, event.act.started
    only_ads = event.creative_ids if formats and AdFormat.TEXT not in formats else None
    return ActWindow(event.id, *days_of_ads(event.kind, event.day, event.act), is_fall, only_ads)


def without_launching_accounts(events: list[Event]) -> list[Event]:
    """Return the events, without the arrival of the account that launched a rival's first ads."""
    first = {
        (one.domain, one.advertiser_id)
        for one in events
        if one.act and one.is_owners and not one.act.before
    }

    def has_launched(event: Event) -> bool:
        is_new = event.kind is Kind.ADVERTISER_ACTIVE and event.verdict is None
        return is_new and event.is_at_rival and (event.domain, event.advertiser_id) in first

    return [one for one in events if not has_launched(one)] if first else events


def fold_payers(rows: Sequence[Event]) -> list[Event]:
    """Return the rows, with one for another account's new ads and for its arrival or warning.

    A warning keeps its row, and so does a newcomer whom the viewer is asked to review.
    """
    acts = {
        (one.domain, one.advertiser_id): one
        for one in sorted(rows, key=lambda one: one.day, reverse=True)
        if is_of_others(one) and one.kind not in FALLS
    }
    joined, folded = dict[int, Event](), set[int]()
    for row in rows if acts else ():
        act = acts.get((row.domain, row.advertiser_id))
        if act is None or id(act) in folded or id(act) in joined or not _came_with(act, row):
            continue
        first, second = (act, row) if row.is_at_rival and not _warns(row) else (row, act)
        joined[id(first)] = replace(first, parts=[*(first.parts or [first]), *second.members])
        folded.add(id(second))
    return [joined.get(id(one), one) for one in rows if id(one) not in folded]


def _warns(row: Event) -> bool:
    return row.verdict is Verdict.OTHER


def _came_with(act: Event, row: Event) -> bool:
    """Return whether the row of an act's payer tells of the same ads."""
    is_told = row.kind is Kind.ADVERTISER_ACTIVE or (row.kind is Kind.NEW_ADS and _warns(row))
    return is_told and any(abs(one.day - act.day) <= RECENT for one in row.members)


def fold_stops(rows: Sequence[Event]) -> list[Event]:
    """Return the rows, with a stop as a part of the takedown that has followed it."""
    stops = {one.domain: one for one in rows if one.kind is Kind.ADS_STOPPED and not one.resumed_on}
    joined = {
        one.id: replace(one, parts=[one, stop])
        for one in rows
        if one.kind is Kind.TAKEN_DOWN and (stop := stops.get(one.domain))
        if stop.day <= one.day <= stop.day + ACTIVE
    }
    folded = {one.parts[1].id for one in joined.values()}
    return [joined.get(one.id, one) for one in rows if one.id not in folded]


def put_under_acts(rows: Sequence[Event]) -> list[Event]:
    """Return the rows, with offers and messages under their launch and endings under their stop."""
    windows = defaultdict[str, list[tuple[ActWindow, int]]](list)
    for row in (one for one in rows if one.move is None):
        own = filter(None, map(window_of, row.parts or (row,)))
        windows[row.domain.name] += [(days, row.id) for days in own]
    under = defaultdict[int | None, list[Event]](list)
    for row in rows:
        under[_act_above(row, windows[row.domain.name])].append(row)
    return [
        replace(
            one,
            under=biggest_first(under[one.id]),
            more_under=sum(part.more_under for part in one.parts or (one,)),
        )
        if one.id in under
        else one
        for one in under[None]
    ]


def _act_above(row: Event, windows: Sequence[tuple[ActWindow, int]]) -> int | None:
    if not (windows and row.move and row.is_owners) or row.move.is_minor:
        return None
    major = [one for one in row.members if one.move and not one.move.is_minor]
    moves = [one for one in major if not one.away_since] or major
    return max((act for days, act in windows if all(map(days.includes, moves))), default=None)


def fold_corrections(events: list[Event]) -> list[Event]:
    """Return the events, with one row for a false stop's correction and the cutback that it was."""
    corrected = {(event.domain, event.fetch_id) for event in events if event.is_correction}
    if not corrected:
        return events
    rows = [
        replace(event, replaces_stop=(event.domain, event.fetch_id) in corrected)
        if event.kind is Kind.ADS_CUT_BACK
        else event
        for event in events
    ]
    told = {(row.domain, row.fetch_id) for row in rows if row.replaces_stop}
    return [row for row in rows if not (row.is_correction and (row.domain, row.fetch_id) in told)]


def fold_returns(events: list[Event]) -> list[Event]:
    """Return the events, without those that another row of the same return stands for.

    A return stands for the own accounts that came back with it, and a launch in its first week
    stands for the return. The stop before it gets `resumed_on`, which makes it rank lower.
    """
    returns = defaultdict[str, list[Event]](list)
    for one in sorted((one for one in events if one.kind is Kind.ADS_RESUMED), key=lambda e: e.day):
        returns[one.domain.name].append(one)
    if not returns:
        return events
    rows = [row for one in events if (row := _row_of(one, returns[one.domain.name]))]
    folded = {part.id for one in rows if one.kind is Kind.ADS_LAUNCHED for part in one.parts[1:]}
    return [one for one in rows if one.id not in folded]


def _row_of(event: Event, returns: list[Event]) -> Event | None:
    if event.kind is Kind.ADS_STOPPED:
        later = (one.day for one in returns if one.day > event.day)
        return replace(event, resumed_on=next(later, None))
    back = next((one for one in returns if one.day <= event.day < one.day + RECENT), None)
    if back and event.kind is Kind.ADS_LAUNCHED and not back.is_correction:
        return replace(event, parts=[event, back])
    is_back = event.kind is Kind.ADVERTISER_ACTIVE and event.away_since is not None
    return None if back and is_back and event.verdict is Verdict.OWN else event
