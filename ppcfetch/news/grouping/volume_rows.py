"""Fold a volume change and its side effects into one news row.

When a shop launches 25 ads, we detect a launch, a new advertiser and three new offers. Users should
see one row, the launch, with the offers listed beneath it. Each function that `ranking.merge` calls
applies one such rule. Events that share a row's sentence become its `parts`, and the offers that
are listed beneath it become its `nested_rows`.

A *stop* is the end of all of a domain's ads, and a *return* is their resumption. A *takedown* is
the removal of almost all of them from Google's archive. An *arrival* is an advertiser becoming
active. An offer that has ended, or an advertiser that was away, has its last day in `away_since`.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta

from ppcfetch.ad_volume.volume_changes import FALL_KINDS, volume_change_dates
from ppcfetch.archive.ad import AdFormat
from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG, RECENT_PERIOD
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news.event import Event, NewsRow
from ppcfetch.news.grouping.copy_rows import biggest_first
from ppcfetch.news_kinds import CopyChangeKind, Kind
from ppcfetch.verdicts import Verdict

_TAKEDOWN_LOOKBACK = timedelta(days=14)
"""A takedown is dated by the check that confirms it, so its ads were last seen earlier."""


@dataclass(frozen=True, slots=True)
class NestingWindow:
    """Selects the copy changes to list beneath a volume change or takedown.

    The SQL of `queries.biggest_changes` reads these fields by name, from JSON.
    """

    parent_id: int
    first: date
    last: date
    of_endings: bool
    """Whether to select the phrases that ended on these days, instead of those that began."""
    only_ads: Sequence[str] | None = None
    """For a launch without text ads, its example ad IDs, so that no text ad's offer is included."""

    def includes(self, event: Event) -> bool:
        """Return whether an event is a copy change that came with the volume change."""
        change = event.copy_change
        if change is None:
            return False
        if change.old_topic and change.kind is not CopyChangeKind.ALSO_ADVERTISED:
            return False  # A price that replaces another is always separate news.
        if self.only_ads is not None and set(self.only_ads).isdisjoint(event.creative_ids):
            return False
        has_ended = event.away_since is not None
        day = event.away_since or event.day
        return has_ended == self.of_endings and self.first <= day <= self.last


def is_third_party_volume_change(event: Event) -> bool:
    """Return whether an event is a volume change whose ads are mostly not the domain owner's."""
    return event.volume_change is not None and not event.is_by_owner


def nesting_window(event: Event) -> NestingWindow | None:
    """Return the window of a takedown, a stop or a volume change of the owner; otherwise None."""
    change = event.volume_change
    if event.kind in {Kind.TAKEN_DOWN, Kind.ADS_STOPPED}:
        lookback = ARCHIVE_LAG if change else _TAKEDOWN_LOOKBACK
        return NestingWindow(event.id, event.day - lookback, event.day, of_endings=True)
    if change is None or not event.is_by_owner:
        return None
    first, last = volume_change_dates(event.kind, event.day, change)
    only_ads = None
    if change.started and AdFormat.TEXT not in change.started:
        only_ads = event.creative_ids
    return NestingWindow(
        event.id, first, last, of_endings=event.kind in FALL_KINDS, only_ads=only_ads
    )


def without_launching_accounts(events: list[NewsRow]) -> list[NewsRow]:
    """Drop the "new advertiser" event of an account that launched a rival's first ads."""
    launchers = set()
    for event in events:
        had_no_ads_before = event.volume_change is not None and not event.volume_change.before
        if had_no_ads_before and event.is_by_owner:
            launchers.add((event.domain, event.advertiser_id))
    if not launchers:
        return events

    def has_launched(event: NewsRow) -> bool:
        is_unreviewed = event.kind is Kind.ADVERTISER_ACTIVE and event.verdict is None
        is_launcher = (event.domain, event.advertiser_id) in launchers
        return is_unreviewed and event.is_at_rival and is_launcher

    return [event for event in events if not has_launched(event)]


def fold_third_party_launches(rows: Sequence[NewsRow]) -> list[NewsRow]:
    """Merge a third party's earliest launch or return with the row of its arrival or warning."""
    # Rows are identified by their index, because a merged row keeps the place of its leading row.
    earliest_launches = _index_earliest_third_party_launches(rows)
    rows_by_index = dict(enumerate(rows))
    for index, row in enumerate(rows):
        launch_index = earliest_launches.get((row.domain, row.advertiser_id))
        if launch_index is None or not _reports_same_ads(rows[launch_index], row):
            continue
        launch = rows[launch_index]
        del earliest_launches[row.domain, row.advertiser_id]
        # At a rival, the launch is the news. Elsewhere, the viewer must review the new advertiser.
        if row.is_at_rival and not _is_warning(row):
            rows_by_index[launch_index] = _absorb(launch, row)
            del rows_by_index[index]
        else:
            rows_by_index[index] = _absorb(row, launch)
            del rows_by_index[launch_index]
    return list(rows_by_index.values())


def _index_earliest_third_party_launches(
    rows: Sequence[NewsRow],
) -> dict[tuple[DomainName, str | None], int]:
    """Return the index of each third party's earliest launch or return, by (domain, advertiser)."""
    indexes: dict[tuple[DomainName, str | None], int] = {}
    for index, row in enumerate(rows):
        if is_third_party_volume_change(row) and row.kind not in FALL_KINDS:
            key = row.domain, row.advertiser_id
            if key not in indexes or row.day <= rows[indexes[key]].day:
                indexes[key] = index
    return indexes


def _absorb(leading_row: NewsRow, other_row: NewsRow) -> NewsRow:
    return replace(leading_row, parts=[*leading_row.parts_or_self, *other_row.single_events])


def _is_warning(row: Event) -> bool:
    return row.verdict is Verdict.OTHER


def _reports_same_ads(launch: NewsRow, row: NewsRow) -> bool:
    """Return whether a row is an arrival or a warning within a week of its advertiser's launch."""
    warns_of_new_ads = row.kind is Kind.NEW_ADS and _is_warning(row)
    if not (row.kind is Kind.ADVERTISER_ACTIVE or warns_of_new_ads):
        return False
    return any(abs(event.day - launch.day) <= RECENT_PERIOD for event in row.single_events)


def fold_stops(rows: Sequence[NewsRow]) -> list[NewsRow]:
    """Merge an ongoing stop into a takedown that followed within 30 days."""
    stops = {row.domain: row for row in rows if row.kind is Kind.ADS_STOPPED and not row.resumed_on}
    merged, absorbed_ids = [], set()
    for row in rows:
        stop = stops.get(row.domain) if row.kind is Kind.TAKEN_DOWN else None
        if stop and timedelta(0) <= row.day - stop.day <= ACTIVE_PERIOD:
            merged.append(replace(row, parts=[row, stop]))
            absorbed_ids.add(stop.id)
        else:
            merged.append(row)
    return [row for row in merged if row.id not in absorbed_ids]


def nest_copy_changes(rows: Sequence[NewsRow]) -> list[NewsRow]:
    """List new offers and phrases beneath their launch, and ended ones beneath their stop."""
    windows = defaultdict[str, list[NestingWindow]](list)
    for row in rows:
        if row.copy_change:
            continue
        for part in row.parts_or_self:
            window = nesting_window(part)
            if window:
                windows[row.domain.name].append(replace(window, parent_id=row.id))

    top_level, children = [], defaultdict[int, list[NewsRow]](list)
    for row in rows:
        parent_id = _find_parent_id(row, windows[row.domain.name])
        if parent_id is None:
            top_level.append(row)
        else:
            children[parent_id].append(row)
    return [_with_children(row, children[row.id]) for row in top_level]


def _with_children(parent: NewsRow, children: Sequence[NewsRow]) -> NewsRow:
    if not children:
        return parent
    unloaded = sum(part.unloaded_nested_rows for part in parent.parts_or_self)
    return replace(parent, nested_rows=biggest_first(children), unloaded_nested_rows=unloaded)


def _find_parent_id(row: NewsRow, windows: Sequence[NestingWindow]) -> int | None:
    if not windows or row.copy_change is None or row.copy_change.is_minor or not row.is_by_owner:
        return None
    events = [
        event for event in row.single_events if event.copy_change and not event.copy_change.is_minor
    ]
    # An offer that both began and ended is placed by its beginning.
    beginnings = [event for event in events if not event.away_since]
    if beginnings:
        events = beginnings

    parent_ids = []
    for window in windows:
        if all(window.includes(event) for event in events):
            parent_ids.append(window.parent_id)
    # If several parents fit, choose the one that was stored last.
    return max(parent_ids, default=None)


def fold_corrections(events: list[NewsRow]) -> list[NewsRow]:
    """If one check finds that a reported stop was really a cutback, keep only the cutback's row."""
    correcting_checks = {(event.domain, event.check_id) for event in events if event.is_correction}
    if not correcting_checks:
        return events
    cutback_checks = {
        (event.domain, event.check_id) for event in events if event.kind is Kind.ADS_CUT_BACK
    }
    rows = []
    for event in events:
        check = event.domain, event.check_id
        if event.is_correction and check in cutback_checks:
            continue
        if event.kind is Kind.ADS_CUT_BACK and check in correcting_checks:
            rows.append(replace(event, replaces_stop=True))
        else:
            rows.append(event)
    return rows


def fold_returns(events: list[NewsRow]) -> list[NewsRow]:
    """Apply a domain's return to its earlier stop, and to the next week's launch and arrivals."""
    returns = [event for event in events if event.kind is Kind.ADS_RESUMED]
    if not returns:
        return events
    returns_by_domain = defaultdict[str, list[NewsRow]](list)
    for event in sorted(returns, key=lambda event: event.day):
        returns_by_domain[event.domain.name].append(event)

    rows, absorbed_ids = [], set()
    for event in events:
        domain_returns = returns_by_domain[event.domain.name]
        recent_return = _return_in_week_up_to(event.day, domain_returns)
        if event.kind is Kind.ADS_STOPPED:
            # A stop ranks lower once it has ended.
            return_days = [later.day for later in domain_returns if later.day > event.day]
            rows.append(replace(event, resumed_on=min(return_days, default=None)))
        elif recent_return and event.kind is Kind.ADS_LAUNCHED and not recent_return.is_correction:
            # "Oak came back and launched 25 ads" is one row.
            rows.append(replace(event, parts=[event, recent_return]))
            absorbed_ids.add(recent_return.id)
        elif recent_return and _is_own_account_back(event):
            continue  # The return implies that the domain's own accounts are back.
        else:
            rows.append(event)
    return [row for row in rows if row.id not in absorbed_ids]


def _return_in_week_up_to(day: date, returns: Sequence[NewsRow]) -> NewsRow | None:
    for event in returns:
        if event.day <= day < event.day + RECENT_PERIOD:
            return event
    return None


def _is_own_account_back(event: Event) -> bool:
    is_back = event.kind is Kind.ADVERTISER_ACTIVE and event.away_since is not None
    return is_back and event.verdict is Verdict.OWN
