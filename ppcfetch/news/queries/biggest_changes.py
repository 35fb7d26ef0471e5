"""Load only each domain's most important copy changes, and count the others, for lists and reports.

A retailer changes thousands of prices and phrases in a month, but a report has room for three rows
about it, followed by a count of the rest. `top_stories` chooses those rows in SQL. This module
tells it whose ads and which days count, and loads the chosen events for `ranking.merge`.

A change needs no row of its own if it is *nested* beneath a launch or stop that it came with, or if
it is one of the many small price changes of a shop's *price feed*, which share one row.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import join_sql, run_sql
from ppcfetch.news.event import Event
from ppcfetch.news.grouping.copy_rows import biggest_first
from ppcfetch.news.grouping.volume_rows import NestingWindow, nesting_window
from ppcfetch.news.queries.event_filter import PeriodRule
from ppcfetch.news.queries.found_period import FoundPeriod
from ppcfetch.news.queries.owner_advertisers import read_change_advertisers
from ppcfetch.news.queries.selection import read_events_by_id
from ppcfetch.news.queries.top_stories import (
    HIDDEN_PARENT_ID,
    DomainScope,
    StoryGroup,
    read_stories,
)
from ppcfetch.news.queries.volume_details import read_stops
from ppcfetch.verdicts.accounts import read_verdicts_and_owners
from ppcfetch.verdicts.store import AdvertiserKey


@dataclass(frozen=True, slots=True)
class _BiggestChanges:
    events: list[Event]
    """The loaded copy changes and the caller's `extra_events`, unordered and not yet merged."""
    unloaded_row_counts: Counter[tuple[str, str]] = field(default_factory=Counter)
    """How many non-minor news rows were not loaded, by (domain, kind of copy change)."""
    domains_with_copy_changes: frozenset[str] = frozenset()


def read_biggest_changes(  # noqa: PLR0913 - options with defaults
    connection: Connection,
    first_days: Mapping[DomainName, date],
    last_day: date,
    viewer: int | None,
    *,
    max_rows_per_domain: int,
    with_side_effects: bool = False,
    extra_events: Sequence[Event] = (),
    with_low_impact: bool = False,
    rule: PeriodRule = PeriodRule.HAPPENED,
    found_in: FoundPeriod | None = None,
) -> _BiggestChanges:
    """Return the owners' biggest copy changes from `first_days` to `last_day`, confirmed first.

    - `max_rows_per_domain`: the number of news rows per domain whose copy changes are loaded.
    - `with_side_effects`: include offers that ended only because all ads stopped.
    - `extra_events`: events that the caller has already loaded, such as launches. Copy changes that
      are listed beneath them do not count towards `max_rows_per_domain`.
    - `with_low_impact`: include copy changes of little impact too, except small price changes.
    - `rule`: whether a change must have happened in the period, or have been found in it.
    - `found_in`: the period in the viewer's time zone, if `rule` accepts what was found in it.
    """
    is_in_period = _is_in_period_sql(last_day, rule, found_in)
    change_days = _read_change_days(connection, first_days, is_in_period)
    if not change_days:
        return _BiggestChanges(list(extra_events))

    names = [domain.name for domain in first_days]
    accounts = _read_owner_accounts(connection, names, change_days, viewer)
    windows = _read_nesting_windows(
        connection, names, extra_events, with_side_effects=with_side_effects
    )
    scopes = [
        DomainScope(domain.name, first_day, accounts[domain.name], windows[domain.name])
        for domain, first_day in first_days.items()
    ]
    groups = read_stories(
        connection,
        scopes,
        is_in_period,
        max_own_rows=max_rows_per_domain,
        with_low_impact=with_low_impact,
    )

    top_ids: list[int] = []
    unloaded_by_kind = Counter[tuple[str, str]]()
    unloaded_by_parent = Counter[int]()
    for group in groups:
        if group.event_ids:  # Only a top story has its events listed. The others are counted.
            top_ids += group.event_ids
        elif group.section == "nested":
            unloaded_by_parent[group.parent_id] += group.story_count
        elif group.section == "own_row":
            unloaded_by_kind[group.domain, group.kind] += group.story_count

    events = []
    for event in extra_events:
        if event.id in unloaded_by_parent:
            events.append(replace(event, unloaded_nested_rows=unloaded_by_parent[event.id]))
        else:
            events.append(event)
    copy_changes = read_events_by_id(connection, top_ids, viewer)
    feed_groups = [group for group in groups if group.section == "price_feed"]
    events += _with_feed_totals(copy_changes, feed_groups)
    changed_domains = frozenset(domain for domain, _account in change_days)
    return _BiggestChanges(events, unloaded_by_kind, changed_domains)


def _is_in_period_sql(last_day: date, rule: PeriodRule, found_in: FoundPeriod | None) -> Template:
    """Return the condition that an event is one of a domain's copy changes in the period.

    The enclosing query must have a row `asked (domain, first_day)` for each domain. A change must
    have happened since that day, or have been found in `found_in`, as `rule` says.
    """
    # The end of a phrase is stored under a later `day`, but counts on the day of its last showing,
    # which is `away_since`.
    happened_in_period = t"""
        day BETWEEN asked.first_day AND CAST({last_day} AS date) + {ACTIVE_PERIOD.days:literal}
        AND coalesce(away_since, day) BETWEEN asked.first_day AND {last_day}
    """
    ways = []
    if rule is not PeriodRule.FOUND:
        ways.append(happened_in_period)
    if found_in and rule is not PeriodRule.HAPPENED:
        ways.append(found_in.has_event_sql)
    return t"""
        events.domain = asked.domain
        AND move IS NOT NULL  -- Only a copy change has this JSON.
        AND NOT is_superseded
        AND NOT is_withdrawn
        AND (({join_sql(t") OR (", ways)}))
    """


def _read_change_days(
    connection: Connection, first_days: Mapping[DomainName, date], is_in_period: Template
) -> dict[AdvertiserKey, list[date]]:
    if not first_days:
        return {}
    domains = [domain.name for domain in first_days]
    statement = t"""
        SELECT asked.domain, advertiser_id, days
        FROM unnest(CAST({domains} AS text[]), CAST({list(first_days.values())} AS date[]))
            AS asked (domain, first_day)
        CROSS JOIN LATERAL (
            SELECT advertiser_id, array_agg(DISTINCT coalesce(away_since, day)) AS days
            FROM events
            WHERE {is_in_period}
            GROUP BY advertiser_id
        ) accounts
        WHERE advertiser_id IS NOT NULL
    """
    return {
        (row.domain, row.advertiser_id): row.days
        for row in run_sql(connection, statement, plan_once=True)
    }


def _read_owner_accounts(
    connection: Connection,
    domains: Sequence[str],
    change_days: Mapping[AdvertiserKey, Sequence[date]],
    viewer: int | None,
) -> dict[str, list[str]]:
    # An advertiser that is followed directly has its ID in `domain`, and is its own owner.
    accounts = {domain: [domain] for domain in domains}
    keys = [(domain, account) for domain, account in change_days if account != domain]
    verdicts, _main = read_verdicts_and_owners(connection, keys, viewer)
    account_days = [(key, day) for key in keys for day in change_days[key]]
    for domain, account in read_change_advertisers(connection, account_days, verdicts, viewer):
        accounts[domain].append(account)
    return accounts


def _read_nesting_windows(
    connection: Connection,
    domains: Sequence[str],
    events: Iterable[Event],
    *,
    with_side_effects: bool,
) -> dict[str, list[NestingWindow]]:
    """Return, by domain, the days whose copy changes go beneath one of `events` or are hidden."""
    windows: dict[str, list[NestingWindow]] = {domain: [] for domain in domains}
    for event in events:
        if event.domain.name not in windows:
            continue
        window = nesting_window(event)
        if window:
            windows[event.domain.name].append(window)
    if not with_side_effects:
        # Offers that ended in the last days before all ads stopped are no news by themselves.
        for stop in read_stops(connection, domains):
            hidden_endings = NestingWindow(
                HIDDEN_PARENT_ID, stop.last_day - ARCHIVE_LAG, stop.last_day, of_endings=True
            )
            windows[stop.domain].append(hidden_endings)
    return windows


def _with_feed_totals(events: Sequence[Event], feed_groups: Sequence[StoryGroup]) -> list[Event]:
    """Record on each price feed's biggest change how many of its changes were not loaded."""
    events_by_id = {event.id: event for event in events}

    # Choose each domain's example among the changes that were loaded.
    price_changes = []
    for group in feed_groups:
        for event_id in group.event_ids or ():
            event = events_by_id[event_id]
            if event.copy_change and event.copy_change.changes_price:
                price_changes.append(event)
    example_ids: dict[str, int] = {}
    for event in biggest_first(price_changes):
        example_ids.setdefault(event.domain.name, event.id)

    for group in feed_groups:
        if group.event_ids:
            continue
        example = events_by_id[example_ids[group.domain]]
        events_by_id[example.id] = replace(
            example,
            unloaded_price_changes=example.unloaded_price_changes + group.price_changes,
            unloaded_net_impact=example.unloaded_net_impact + group.net_cut_impact,
        )
    return list(events_by_id.values())
