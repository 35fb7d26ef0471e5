"""Read ranked news for the inbox, notifications, domain lists and reports.

An inbox wants everything since the user's last visit, and asks `read_ranked_news` for `AllEvents`.
A monthly report wants each rival's three biggest changes, and asks for `BiggestEvents`. Either way,
related events are merged into rows, such as one row for a price cut in 42 towns, and then ranked.

Merging needs every event of a row. So callers paginate afterwards, and then call
`RankedNews.detailed` only for the rows that they show.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, datetime, timedelta
from itertools import chain, islice

from sqlalchemy import Connection

from ppcfetch.ad_volume.volume_changes import effective_date, established_on
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.kinds import VOLUME_CHANGE_KINDS
from ppcfetch.news.event import DetailedRow, Event, NewsRow
from ppcfetch.news.grouping.ranking import biggest_change, merge
from ppcfetch.news.queries.biggest_changes import read_biggest_changes
from ppcfetch.news.queries.details import with_details
from ppcfetch.news.queries.event_filter import EventFilter, PeriodRule
from ppcfetch.news.queries.follow_ups import with_follow_ups
from ppcfetch.news.queries.found_period import FoundPeriod
from ppcfetch.news.queries.selection import REPORTED_KINDS, read_events, read_volume_changes
from ppcfetch.news.queries.volume_details import without_third_parties
from ppcfetch.news_kinds import Kind


@dataclass(frozen=True, slots=True)
class AllEvents:
    """A request for every event of the domains within `span`, as for an inbox."""

    domains: Collection[DomainName | str]
    span: EventFilter
    sum_new_ads: bool = False
    """Whether new ads are only counted, which keeps a long span cheap."""
    skipped_until: Mapping[str, datetime] = field(default_factory=dict)
    """By domain name: skip the events that became known up to this time."""


@dataclass(frozen=True, slots=True)
class BiggestEvents:
    """A request for a period's events without routine new ads, and only the top copy changes."""

    max_copy_rows: Mapping[DomainName, int]
    first_day: date
    last_day: date
    kinds: Collection[Kind] = REPORTED_KINDS
    """The kinds that are wanted besides copy changes and volume changes."""
    rule: PeriodRule = PeriodRule.HAPPENED_OR_FOUND

    # Only report links without a stored page override these defaults.
    with_volume_changes: bool = True
    with_payers: bool = True
    """Whether to include the volume changes of third-party advertisers."""
    with_low_impact: bool = False


@dataclass(frozen=True, slots=True)
class _Selected:
    """The events of a request, before merging. `RankedNews` describes the other fields."""

    selected_events: Sequence[Event]
    events: Sequence[Event]
    """All events to merge: `selected_events`, the caller's, and any loaded in addition."""
    unloaded_row_counts: Counter[tuple[str, str]] = field(default_factory=Counter)
    domains_with_copy_changes: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class RankedNews:
    """News rows, the most important first. Call `detailed` to add names, ad text and ads."""

    _connection: Connection
    rows: Sequence[NewsRow]
    tracking_starts: Sequence[Event]
    """The "tracking began" events, which are not among the rows."""
    selected_events: Sequence[Event]
    """The selected events before merging, unordered. For `BiggestEvents`, without copy changes."""
    unloaded_row_counts: Counter[tuple[str, str]]
    """For `BiggestEvents`: how many rows of copy changes were not loaded, by (domain, kind)."""
    domains_with_copy_changes: frozenset[str]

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
    request: AllEvents | BiggestEvents,
    viewer: int,
    *,
    extra_events: Sequence[Event] = (),
    prepare: Callable[[Sequence[Event]], Sequence[Event]] = list,
) -> RankedNews:
    """Return the wanted events, merged into rows and ranked for the user with the ID `viewer`.

    `extra_events` come from elsewhere, such as the findings of brand alerts. Before merging,
    `prepare` may filter the events or mark them, say as a rival's. It is also called for
    earlier news, to tell what the viewer has already been shown.
    """
    if isinstance(request, AllEvents):
        selected = _select_all(connection, request, viewer, extra_events, prepare=prepare)
    else:
        selected = _select_biggest(connection, request, viewer, extra_events)
    events = prepare(selected.events)
    return RankedNews(
        connection,
        rows=merge(event for event in events if event.kind is not Kind.TRACKING_BEGAN),
        tracking_starts=[event for event in events if event.kind is Kind.TRACKING_BEGAN],
        selected_events=[
            event for event in selected.selected_events if event.kind is not Kind.TRACKING_BEGAN
        ],
        unloaded_row_counts=selected.unloaded_row_counts,
        domains_with_copy_changes=selected.domains_with_copy_changes,
    )


def _select_all(
    connection: Connection,
    request: AllEvents,
    viewer: int,
    extra_events: Sequence[Event],
    *,
    prepare: Callable[[Sequence[Event]], Sequence[Event]],
) -> _Selected:
    span, kinds = request.span, {*REPORTED_KINDS, Kind.TRACKING_BEGAN}
    events_in_span = read_events(
        connection, request.domains, span, viewer, kinds=kinds, sum_new_ads=request.sum_new_ads
    )
    stored = []
    for event in events_in_span:
        skipped_until = request.skipped_until.get(event.domain.name)
        if skipped_until is None or event.known_at > skipped_until:
            stored.append(event)
    events = with_follow_ups(
        connection, [*stored, *extra_events], span.after, viewer, prepare=prepare
    )
    return _Selected(stored, events)


def _select_biggest(
    connection: Connection, request: BiggestEvents, viewer: int, extra_events: Sequence[Event]
) -> _Selected:
    """Select copy changes last, because those listed beneath a volume change need no rows."""
    found_in = FoundPeriod.of_user(connection, viewer, request.first_day, request.last_day)
    stored = _read_all_but_copy_changes(connection, request, viewer, found_in)
    # Avoid duplicates: a report passes older takedowns, which may have been found in its period.
    extra_keys = {(event.kind, event.id) for event in extra_events}
    stored = [event for event in stored if (event.kind, event.id) not in extra_keys]

    events = [*stored, *extra_events]
    unloaded_rows = Counter[tuple[str, str]]()
    changed_domains = frozenset[str]()
    # Domains with the same limit are loaded together.
    for row_limit in set(request.max_copy_rows.values()):
        domains = [domain for domain, limit in request.max_copy_rows.items() if limit == row_limit]
        biggest = read_biggest_changes(
            connection,
            dict.fromkeys(domains, request.first_day),
            request.last_day,
            viewer,
            max_rows_per_domain=row_limit,
            with_side_effects=not request.with_volume_changes,
            extra_events=events,
            with_low_impact=request.with_low_impact,
            rule=request.rule,
            found_in=found_in,
        )
        # The result has all of `events` again, with counts of the rows that belong beneath them.
        events = biggest.events
        unloaded_rows += biggest.unloaded_row_counts
        changed_domains |= biggest.domains_with_copy_changes

    # An offer that ended because all ads stopped is normally listed beneath the stop. Without
    # volume changes there is no row for the stop, so the ending needs a row of its own.
    if not request.with_volume_changes:
        events = [replace(event, is_side_effect=False) for event in events]
    if request.rule is not PeriodRule.HAPPENED:
        events = [_mark_if_found_late(event, found_in) for event in events]
    return _Selected(stored, events, unloaded_rows, changed_domains)


def _read_all_but_copy_changes(
    connection: Connection, request: BiggestEvents, viewer: int, found_in: FoundPeriod
) -> list[Event]:
    domains = list(request.max_copy_rows)
    first, last = request.first_day, request.last_day
    other_kinds = set(request.kinds) - VOLUME_CHANGE_KINDS

    def read(span: EventFilter, kinds: Collection[Kind]) -> list[Event]:
        return read_events(
            connection, domains, span, viewer, kinds=kinds, sum_new_ads=True, with_routine_ads=False
        )

    found_in_period = EventFilter(found_in=found_in, with_copy_change=False)
    if request.rule is PeriodRule.FOUND:
        return read(found_in_period, other_kinds | VOLUME_CHANGE_KINDS)

    happened_in_period = EventFilter(first_day=first, last_day=last, with_copy_change=False)
    events = read(happened_in_period, other_kinds)
    if request.with_volume_changes:  # These include the ones that were confirmed in the period.
        volume_changes = read_volume_changes(connection, domains, first, last, viewer=viewer)
        if not request.with_payers:
            volume_changes = without_third_parties(volume_changes)
        events += volume_changes
    if request.rule is PeriodRule.HAPPENED_OR_FOUND:
        day_before = first - timedelta(days=1)
        found_late = replace(found_in_period, last_day=day_before)
        known_ids = {event.id for event in events if event.volume_change}
        for event in read(found_late, other_kinds | VOLUME_CHANGE_KINDS):
            change = event.volume_change
            if change is None:
                events.append(event)
            elif event.id in known_ids:
                continue
            elif established_on(event.kind, event.day, change) >= day_before:
                # It was confirmed on a Pacific day beside the period, but within the reader's days.
                events.append(replace(event, cannot_lead=True))
    return events


def _mark_if_found_late(event: Event, period: FoundPeriod) -> Event:
    happened_on = effective_date(event.kind, event.day)
    if event.copy_change and event.away_since:
        happened_on = event.away_since
    if happened_on >= period.first or event.is_backfilled:
        return event
    if not period.start <= event.known_at < period.end:
        return event
    found_on = event.known_at.astimezone(period.zone).date()
    if event.volume_change:
        return replace(event, found_on=found_on)
    # Other sentences may not name their day. As a report's top story, such an event would seem to
    # have happened in the report's period.
    return replace(event, found_on=found_on, cannot_lead=True)
