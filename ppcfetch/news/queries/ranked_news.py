"""`read_ranked_news`, the source of news for the inbox, notifications, domain lists and reports.

It selects events, folds related events into rows, and ranks the rows. Folding needs every event of
a row, so callers paginate afterwards, and then load details only for the rows that they show.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, datetime, timedelta
from functools import partial
from itertools import chain, islice

from sqlalchemy import Connection

from ppcfetch.ad_volume.volume_changes import effective_date
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.kinds import VOLUME_CHANGE_KINDS
from ppcfetch.news.event import DetailedRow, Event, NewsRow
from ppcfetch.news.grouping.ranking import biggest_change, merge
from ppcfetch.news.queries.biggest_changes import read_biggest_changes
from ppcfetch.news.queries.follow_ups import with_follow_ups
from ppcfetch.news.queries.selection import (
    REPORTED_KINDS,
    EventFilter,
    PeriodRule,
    read_events,
    read_volume_changes,
    with_details,
)
from ppcfetch.news.queries.volume_details import without_third_parties
from ppcfetch.news_kinds import Kind


@dataclass(frozen=True, slots=True)
class AllEvents:
    """A request for every event of the domains within `span`, as for an inbox."""

    domains: Collection[DomainName | str]
    span: EventFilter
    summed: bool = False
    """Whether new ads are only counted, which keeps a long span cheap."""
    skipped_until: Mapping[str, datetime] = field(default_factory=dict)
    """By domain name: skip the events that became known up to this time."""


@dataclass(frozen=True, slots=True)
class BiggestEvents:
    """A request for a period's events without routine new ads, and only the top copy changes."""

    max_copy_rows: Mapping[DomainName, int]
    """Maps each domain to the maximum number of rows that its copy changes may get."""
    first_day: date
    last_day: date
    kinds: Collection[Kind] = REPORTED_KINDS
    """The kinds that are wanted besides copy changes and volume changes."""
    rule: PeriodRule = PeriodRule.HAPPENED_OR_FOUND

    # Only report links without a stored page override these defaults.
    with_volume_changes: bool = True
    with_payers: bool = True
    """Whether to include the volume changes of third-party advertisers."""
    of_any_impact: bool = False
    """Whether to include copy changes that affect very few ads."""


@dataclass(frozen=True, slots=True)
class _Selected:
    """The `events` to fold: those `stored`, plus additions. Other fields match `RankedNews`."""

    stored: Sequence[Event]
    events: Sequence[Event]
    further: Counter[tuple[str, str]] = field(default_factory=Counter)
    changed: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class RankedNews:
    """News rows, the most important first. Call `detailed` to add names, ad text and ads."""

    _connection: Connection
    rows: Sequence[NewsRow]
    began: Sequence[Event]
    """The "tracking began" events, which are not among the rows."""
    stored: Sequence[Event]
    """The selected events before folding, unordered. For `BiggestEvents`, without copy changes."""
    further: Counter[tuple[str, str]]
    """For `BiggestEvents`: how many rows of copy changes were not loaded, by (domain, kind)."""
    changed: frozenset[str]
    """For `BiggestEvents`: the domains with any copy change, even a minor one."""

    def detailed(self, *sections: Sequence[NewsRow], ads: int = 1) -> list[list[DetailedRow]]:
        """Load the details for several lists of rows in one batch, with `ads` examples per row."""
        rows = iter(with_details(self._connection, list(chain(*sections)), ads))
        return [list(islice(rows, len(section))) for section in sections]

    def opening(self, among: Iterable[NewsRow]) -> DetailedRow | None:
        """Return the rows' biggest copy or volume change, with details, to open a page with."""
        biggest = biggest_change(among)
        if biggest is None:
            return None
        return with_details(self._connection, [biggest])[0]


def read_ranked_news(
    connection: Connection,
    wanted: AllEvents | BiggestEvents,
    viewer: int,
    *,
    beside: Sequence[Event] = (),
    adapt: Callable[[Sequence[Event]], Sequence[Event]] = list,
) -> RankedNews:
    """Return the wanted events, folded into rows and ranked for the user with the ID `viewer`.

    `beside` adds events from elsewhere, such as the findings of brand alerts. Before folding,
    `adapt` may filter the events or mark them, say as a rival's. The default only copies them.
    """
    if isinstance(wanted, AllEvents):
        selected = _select_all(connection, wanted, viewer, beside, adapt=adapt)
    else:
        selected = _select_biggest(connection, wanted, viewer, beside)
    events = adapt(selected.events)
    return RankedNews(
        connection,
        rows=merge(event for event in events if event.kind is not Kind.TRACKING_BEGAN),
        began=[event for event in events if event.kind is Kind.TRACKING_BEGAN],
        stored=[event for event in selected.stored if event.kind is not Kind.TRACKING_BEGAN],
        further=selected.further,
        changed=selected.changed,
    )


def _select_all(
    connection: Connection,
    wanted: AllEvents,
    viewer: int,
    extra_events: Sequence[Event],
    *,
    adapt: Callable[[Sequence[Event]], Sequence[Event]],
) -> _Selected:
    span, kinds = wanted.span, {*REPORTED_KINDS, Kind.TRACKING_BEGAN}
    events_in_span = read_events(
        connection, wanted.domains, span, viewer, kinds=kinds, summed=wanted.summed
    )
    stored = []
    for event in events_in_span:
        skipped_until = wanted.skipped_until.get(event.domain.name)
        if skipped_until is None or event.known_at > skipped_until:
            stored.append(event)
    # Demote events that only continue earlier news. Here `adapt` is applied to that earlier news.
    events = with_follow_ups(connection, [*stored, *extra_events], span.after, viewer, adapt=adapt)
    return _Selected(stored, events)


def _select_biggest(
    connection: Connection, wanted: BiggestEvents, viewer: int, extra_events: Sequence[Event]
) -> _Selected:
    """Select copy changes last, because those listed beneath a volume change need no rows."""
    row_limits, first, last = wanted.max_copy_rows, wanted.first_day, wanted.last_day
    stored = _read_all_but_copy_changes(connection, wanted, viewer)
    # A report brings along the takedowns from before its period, which may have been found in it.
    extra_keys = {(event.kind, event.id) for event in extra_events}
    stored = [event for event in stored if (event.kind, event.id) not in extra_keys]
    events = [*stored, *extra_events]
    unloaded, changed = Counter[tuple[str, str]](), frozenset[str]()
    # Domains with the same limit are loaded together. Each call returns the events passed as
    # `beside` plus the copy changes that it loaded, so `events` grows with every pass.
    for row_limit in set(row_limits.values()):
        biggest = read_biggest_changes(
            connection,
            {domain: first for domain in row_limits if row_limits[domain] == row_limit},
            last,
            viewer,
            of_each=row_limit,
            with_explained=not wanted.with_volume_changes,
            beside=events,
            of_any_impact=wanted.of_any_impact,
            rule=wanted.rule,
        )
        events = biggest.events
        unloaded += biggest.further
        changed |= biggest.changed
    # Stops are not shown, so the endings that a stop would explain need their own rows.
    if not wanted.with_volume_changes:
        events = [
            replace(event, is_explained=False) if event.is_explained else event for event in events
        ]
    if wanted.rule is not PeriodRule.HAPPENED:
        events = [_mark_if_found_late(event, first, last) for event in events]
    return _Selected(stored, events, unloaded, changed)


def _read_all_but_copy_changes(
    connection: Connection, wanted: BiggestEvents, viewer: int
) -> list[Event]:
    """Return the period's volume changes, and its other events of the wanted kinds."""
    domains, first, last = wanted.max_copy_rows, wanted.first_day, wanted.last_day
    kinds = set(wanted.kinds) - VOLUME_CHANGE_KINDS
    read = partial(read_events, connection, domains, viewer=viewer, summed=True, routine=False)
    found = EventFilter(found_in=(first, last), with_copy_change=False)
    if wanted.rule is PeriodRule.FOUND:
        return read(found, kinds=kinds | VOLUME_CHANGE_KINDS)

    events = read(EventFilter(first_day=first, last_day=last, with_copy_change=False), kinds=kinds)
    if wanted.rule is PeriodRule.HAPPENED_OR_FOUND:
        events += read(replace(found, last_day=first - timedelta(days=1)), kinds=kinds)
    if wanted.with_volume_changes:  # These include the ones that were confirmed in the period.
        changes = read_volume_changes(connection, domains, first, last, viewer=viewer)
        events += changes if wanted.with_payers else without_third_parties(changes)
    return events


def _mark_if_found_late(event: Event, first: date, last: date) -> Event:
    """Set `found_on` if an event happened before a period, and became news in it."""
    happened_on = effective_date(event.kind, event.day)
    if event.copy_change and event.away_since:
        happened_on = event.away_since
    if happened_on >= first or event.position is None:
        return event
    found_on = archive_day(event.known_at)
    if not first <= found_on <= last:
        return event
    # As an opening sentence, it would pass for the period's own. A volume change names its day.
    is_only_listed = event.is_only_listed or event.volume_change is None
    return replace(event, found_on=found_on, is_only_listed=is_only_listed)
