"""Fold an act and its side effects into one news row. These are steps of `ranking.merge`.

An *act* is a launch, new format, cutback, stop or return of a domain's ads. A *move* is a change to
a phrase or offer in the ads. A *takedown* is the removal of almost all ads from Google's archive. A
row is an `Event`: its `parts` are the merged events, and `under` has the moves listed beneath it,
such as the new offers of a launch.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta

from ppcfetch.ad_volume.acts import FALL_KINDS, act_date_range
from ppcfetch.archive.ad import AdFormat
from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG, RECENT_PERIOD
from ppcfetch.news.event import Event
from ppcfetch.news.grouping.move_rows import biggest_first
from ppcfetch.news_kinds import Kind, MoveKind
from ppcfetch.verdicts import Verdict

_TAKEDOWN_LOOKBACK = timedelta(days=14)
"""A takedown is dated by the check that confirms it, so its ads were last seen earlier."""


@dataclass(frozen=True, slots=True)
class ActWindow:
    """Selects an act's moves: the phrases that began in a date range, or ended if `of_endings`."""

    act_id: int
    first: date
    last: date
    of_endings: bool
    only_ads: Sequence[str] | None = None
    """For a launch without text ads, its example ad IDs, so that no text ad's offer is included."""

    def includes(self, event: Event) -> bool:
        """Return whether a move came with the act. A replaced price is always separate news."""
        move = event.move
        return (
            move is not None
            # `old_topic` is the offer before a change, and `away_since` an ended offer's last day.
            and (not move.old_topic or move.kind is MoveKind.ALSO_ADVERTISED)
            and self.of_endings == (event.away_since is not None)
            and self.first <= (event.away_since or event.day) <= self.last
            and (self.only_ads is None or any(ad in self.only_ads for ad in event.creative_ids))
        )


def is_third_party_act(event: Event) -> bool:
    """Return whether an event is an act whose ads are mostly not the domain owner's."""
    return event.act is not None and not event.is_owners


def act_window(event: Event) -> ActWindow | None:
    """Return the `ActWindow` of a takedown, a stop or an act of the domain's owner; else None."""
    if event.kind in {Kind.TAKEN_DOWN, Kind.ADS_STOPPED}:
        lookback = ARCHIVE_LAG if event.act else _TAKEDOWN_LOOKBACK
        return ActWindow(event.id, event.day - lookback, event.day, of_endings=True)
    if event.act is None or not event.is_owners:
        return None
    is_fall, formats = event.kind in FALL_KINDS, event.act.started
    only_ads = event.creative_ids if formats and AdFormat.TEXT not in formats else None
    return ActWindow(event.id, *act_date_range(event.kind, event.day, event.act), is_fall, only_ads)


def without_launching_accounts(events: list[Event]) -> list[Event]:
    """Drop the "new advertiser" event of an account that launched a rival's first ads."""
    launchers = {
        (event.domain, event.advertiser_id)
        for event in events
        if event.act and event.is_owners and not event.act.before
    }

    def has_launched(event: Event) -> bool:
        is_new = event.kind is Kind.ADVERTISER_ACTIVE and event.verdict is None
        return is_new and event.is_at_rival and (event.domain, event.advertiser_id) in launchers

    return [event for event in events if not has_launched(event)] if launchers else events


def fold_third_party_acts(rows: Sequence[Event]) -> list[Event]:
    """Merge a third-party advertiser's launch or return with the row of its arrival or warning.

    At a rival, the act leads the merged row, unless the other row is a warning. Elsewhere the other
    row always leads, because the viewer is asked to review new advertisers.
    """
    # The earliest such act of each advertiser.
    acts = {
        (row.domain, row.advertiser_id): row
        for row in sorted(rows, key=lambda row: row.day, reverse=True)
        if is_third_party_act(row) and row.kind not in FALL_KINDS
    }
    # Each act is merged at most once. Both collections identify rows by `id()`.
    replacements, absorbed = dict[int, Event](), set[int]()
    for row in rows if acts else ():
        act = acts.get((row.domain, row.advertiser_id))
        if (
            act is None
            or id(act) in absorbed
            or id(act) in replacements
            or not _reports_same_ads(act, row)
        ):
            continue
        lead, other = (act, row) if row.is_at_rival and not _is_warning(row) else (row, act)
        replacements[id(lead)] = replace(lead, parts=[*(lead.parts or [lead]), *other.members])
        absorbed.add(id(other))
    return [replacements.get(id(row), row) for row in rows if id(row) not in absorbed]


def _is_warning(row: Event) -> bool:
    return row.verdict is Verdict.OTHER


def _reports_same_ads(act: Event, row: Event) -> bool:
    """Return whether a row is an arrival or a warning within a week of its advertiser's act."""
    is_candidate = row.kind is Kind.ADVERTISER_ACTIVE or (
        row.kind is Kind.NEW_ADS and _is_warning(row)
    )
    return is_candidate and any(abs(event.day - act.day) <= RECENT_PERIOD for event in row.members)


def fold_stops(rows: Sequence[Event]) -> list[Event]:
    """Merge an ongoing stop into a takedown that followed within 30 days."""
    stops = {row.domain: row for row in rows if row.kind is Kind.ADS_STOPPED and not row.resumed_on}
    takedowns = {
        row.id: replace(row, parts=[row, stop])
        for row in rows
        if row.kind is Kind.TAKEN_DOWN and (stop := stops.get(row.domain))
        if stop.day <= row.day <= stop.day + ACTIVE_PERIOD
    }
    stop_ids = {row.parts[1].id for row in takedowns.values()}
    return [takedowns.get(row.id, row) for row in rows if row.id not in stop_ids]


def put_under_acts(rows: Sequence[Event]) -> list[Event]:
    """Group new offers and phrases under their launch, and ended ones under their stop."""
    windows = defaultdict[str, list[tuple[ActWindow, int]]](list)
    for row in (row for row in rows if row.move is None):
        row_windows = filter(None, map(act_window, row.parts or (row,)))
        windows[row.domain.name] += [(window, row.id) for window in row_windows]
    # The key None collects the rows that stay at the top level.
    rows_by_parent = defaultdict[int | None, list[Event]](list)
    for row in rows:
        rows_by_parent[_parent_act_id(row, windows[row.domain.name])].append(row)
    return [
        replace(
            row,
            under=biggest_first(rows_by_parent[row.id]),
            more_under=sum(part.more_under for part in row.parts or (row,)),
        )
        if row.id in rows_by_parent
        else row
        for row in rows_by_parent[None]
    ]


def _parent_act_id(row: Event, windows: Sequence[tuple[ActWindow, int]]) -> int | None:
    """Return the ID of the act to group a row of moves under, or None."""
    if not (windows and row.move and row.is_owners) or row.move.is_minor:
        return None
    major = [event for event in row.members if event.move and not event.move.is_minor]
    # An offer that both began and ended is placed by its beginning.
    moves = [event for event in major if not event.away_since] or major
    return max((act for window, act in windows if all(map(window.includes, moves))), default=None)


def fold_corrections(events: list[Event]) -> list[Event]:
    """If one check finds that a reported stop was really a cutback, keep only the cutback's row."""
    corrected = {(event.domain, event.fetch_id) for event in events if event.is_correction}
    if not corrected:
        return events
    rows = [
        replace(event, replaces_stop=(event.domain, event.fetch_id) in corrected)
        if event.kind is Kind.ADS_CUT_BACK
        else event
        for event in events
    ]
    replaced = {(row.domain, row.fetch_id) for row in rows if row.replaces_stop}
    return [
        row for row in rows if not (row.is_correction and (row.domain, row.fetch_id) in replaced)
    ]


def fold_returns(events: list[Event]) -> list[Event]:
    """Merge the events around a domain's return to advertising.

    The return replaces the events of own accounts that came back with it. A launch in its first
    week absorbs the return. The preceding stop gets `resumed_on`, which lowers its rank.
    """
    returns = defaultdict[str, list[Event]](list)
    for event in sorted(
        (event for event in events if event.kind is Kind.ADS_RESUMED), key=lambda e: e.day
    ):
        returns[event.domain.name].append(event)
    if not returns:
        return events
    rows = [row for event in events if (row := _apply_returns(event, returns[event.domain.name]))]
    absorbed_ids = {
        part.id for row in rows if row.kind is Kind.ADS_LAUNCHED for part in row.parts[1:]
    }
    return [row for row in rows if row.id not in absorbed_ids]


def _apply_returns(event: Event, returns: list[Event]) -> Event | None:
    """Apply the rules of `fold_returns` to one event. None means that the event is dropped."""
    if event.kind is Kind.ADS_STOPPED:
        return_days = (resumed.day for resumed in returns if resumed.day > event.day)
        return replace(event, resumed_on=next(return_days, None))
    comeback = next(
        (resumed for resumed in returns if resumed.day <= event.day < resumed.day + RECENT_PERIOD),
        None,
    )
    if comeback and event.kind is Kind.ADS_LAUNCHED and not comeback.is_correction:
        return replace(event, parts=[event, comeback])
    is_back = event.kind is Kind.ADVERTISER_ACTIVE and event.away_since is not None
    return None if comeback and is_back and event.verdict is Verdict.OWN else event
