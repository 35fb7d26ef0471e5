"""Load the stored events of domains, for pages, notifications, reports and the API.

A user who follows 200 domains opens the inbox, and `read_events` returns everything since the last
visit. The events have no names or ad text, so that thousands can be ranked before pagination.
`details.with_details` then completes those that are shown.

Events are loaded for one *viewer*, and carry that user's *verdict* on their advertiser: own
account, partner or "somebody else".
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import date
from string.templatelib import Template
from typing import Any

import msgspec
from sqlalchemy import Connection

from ppcfetch.ad_copy.copy_changes import CopyChange
from ppcfetch.ad_volume.volume_changes import VolumeChange, effective_date, established_on, lead_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.kinds import VOLUME_CHANGE_KINDS
from ppcfetch.infrastructure.database.snapshot import once_per_snapshot
from ppcfetch.infrastructure.database.sql import join_sql, run_sql
from ppcfetch.news.event import Event
from ppcfetch.news.grouping.ranking import group_events
from ppcfetch.news.queries.event_filter import (
    EventFilter,
    is_skipped_sql,
    not_routine_sql,
    of_domains_sql,
    passes_filter_sql,
)
from ppcfetch.news.queries.owner_advertisers import OwnerAdvertiser, read_change_advertisers
from ppcfetch.news.queries.rough_days import with_rough_days
from ppcfetch.news.queries.volume_details import (
    attribute_volume_changes,
    with_launch_phrases_marked,
    with_running_ads,
    with_stop_endings_marked,
)
from ppcfetch.news_kinds import Kind
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.accounts import read_verdicts_and_owners
from ppcfetch.verdicts.store import AdvertiserKey

REPORTED_KINDS = frozenset(Kind) - {Kind.TRACKING_BEGAN, Kind.BRAND}
_KINDS_BY_VALUE = {kind.value: kind for kind in Kind}
_COPY_CHANGE_DECODER = msgspec.json.Decoder(CopyChange)
_VOLUME_CHANGE_DECODER = msgspec.json.Decoder(VolumeChange)


# The columns are the first fields of `Event`, in order, so that a row can be passed to it as it is.
# The last is JSON: `move` stores a `CopyChange` and `act` a `VolumeChange`. Other kinds have none.
_SELECT_SQL = t"""
SELECT kind, domain, day, known_at, id, position, fetch_id, advertiser_id, ads, creative_ids,
    old_creative_id, away_since, read_ads, is_doubted, is_offer,
    CAST(coalesce(move, act) AS text) AS payload
FROM events
"""
# Indexes into those columns. Access by index takes a third of the time of access by name.
_KIND = 0
_DOMAIN = 1
_DAY = 2
_ADVERTISER = 7
_AWAY_SINCE = 11
_PAYLOAD = 15


def read_events(
    connection: Connection,
    domains: Iterable[DomainName | str],
    event_filter: EventFilter,
    viewer: int | None = None,
    *,
    kinds: Collection[Kind] = REPORTED_KINDS,
    sum_new_ads: bool = False,
    with_routine_ads: bool = True,
) -> list[Event]:
    """Return the domains' events that pass a filter, unordered. `viewer` is None for a visitor.

    With `sum_new_ads`, each advertiser's new ads are summed into a few events without ad IDs, which
    keeps a long period cheap. Without `with_routine_ads`, new ads are omitted unless their
    advertiser has just become active, or a user has marked it as "somebody else".
    """
    names = list(map(str, domains))
    if not names:
        return []
    of_domains = of_domains_sql(names)
    is_wanted = passes_filter_sql(of_domains, event_filter, viewer)
    if event_filter.skip_routine_before:
        is_skipped = is_skipped_sql(of_domains, event_filter, viewer, is_wanted)
        is_wanted += t" AND ({is_skipped}) IS NOT true"
    if not with_routine_ads:
        is_wanted += t" AND {not_routine_sql(of_domains, is_wanted)}"

    kind_names = list(map(str, kinds))
    select_events = t"""
        {_SELECT_SQL}
        WHERE {of_domains} AND kind = ANY(CAST({kind_names} AS text[])) AND {is_wanted}
    """
    if sum_new_ads:
        select_events = _sum_new_ads_sql(select_events)
    # Which index is best for a position or for an open range depends on the values.
    is_period = event_filter.found_in or (event_filter.first_day and event_filter.last_day)
    has_one_plan = bool(is_period or event_filter.first_day_except_warnings)
    rows = run_sql(connection, select_events, plan_once=has_one_plan).all()
    return _build_events(connection, rows, viewer, sum_new_ads=sum_new_ads)


def _sum_new_ads_sql(select_events: Template) -> Template:
    """Select the rows of `select_events`, with each advertiser's new ads summed into a few rows.

    When an advertiser becomes active (its *arrival*), the news says "Summit, 14 ads; 3 more ads
    followed". So ads from before, with and after the arrival are summed separately.
    """
    advertiser_key = t"(domain || ' ' || advertiser_id)"
    arrival_check = t"CAST((SELECT check_ids FROM arrivals) -> {advertiser_key} AS bigint)"
    arrival_day = t"CAST((SELECT days FROM arrivals) ->> {advertiser_key} AS date)"
    return t"""
        WITH chosen AS ({select_events}),
        -- The check and day of each advertiser's latest arrival, as two JSON objects with keys like
        -- "oak.example AR123". A join would be simpler, but the planner may run it row by row.
        arrivals AS (
            SELECT
                jsonb_object_agg(concat(domain, ' ', advertiser_id), fetch_id ORDER BY day, id)
                    AS check_ids,
                jsonb_object_agg(concat(domain, ' ', advertiser_id), day ORDER BY day, id) AS days
            FROM chosen
            WHERE kind = {Kind.ADVERTISER_ACTIVE}
        )
        SELECT * FROM chosen WHERE kind <> {Kind.NEW_ADS}
        UNION ALL
        SELECT kind, domain, max(day), max(known_at), max(id), max(position), min(fetch_id),
            advertiser_id, CAST(sum(ads) AS bigint), CAST(ARRAY[] AS text[]) AS creative_ids,
            NULL AS old_creative_id, NULL AS away_since, NULL AS read_ads,
            false AS is_doubted, false AS is_offer, NULL AS payload
        FROM chosen
        WHERE kind = {Kind.NEW_ADS}
        GROUP BY kind, domain, advertiser_id,
            -- The sign is -1, 0 or 1, and null for an advertiser without an arrival.
            sign(fetch_id - {arrival_check}),  -- Found before, with or after the arrival.
            sign(day - {arrival_day})  -- First shown before, on or after the arrival's day.
    """


def read_events_by_id(
    connection: Connection, ids: Collection[int], viewer: int | None = None
) -> list[Event]:
    """Return the events with the given IDs, unordered."""
    query = t"{_SELECT_SQL} WHERE id = ANY(CAST({list(ids)} AS bigint[]))"
    rows = run_sql(connection, query, plan_once=True).all() if ids else ()
    return _build_events(connection, rows, viewer)


def _build_events(
    connection: Connection,
    rows: Sequence[Sequence[Any]],
    viewer: int | None,
    *,
    sum_new_ads: bool = False,
) -> list[Event]:
    """Convert database rows to events, and add the viewer's verdicts and other derived fields."""
    verdicts = _read_verdicts(connection, rows, viewer, sum_new_ads=sum_new_ads)
    owners = read_change_advertisers(connection, _copy_change_days(rows), verdicts, viewer)
    domain_names = {domain: DomainName(domain) for domain in {row[_DOMAIN] for row in rows}}
    events = [_build_event(row, domain_names, verdicts, owners) for row in rows]

    # Add what depends on the viewer, or on the domain's other events and checks.
    events = attribute_volume_changes(connection, events, viewer)  # Who launched or stopped ads?
    events = with_stop_endings_marked(connection, events)
    events = with_launch_phrases_marked(connection, events)
    events = with_running_ads(connection, events)
    return with_rough_days(connection, events)  # Is the day of an edit only approximate?


def _read_verdicts(
    connection: Connection, rows: Sequence[Sequence[Any]], viewer: int | None, *, sum_new_ads: bool
) -> Mapping[AdvertiserKey, Verdict | None]:
    """Return the verdict on each row's advertiser: given by a user, or else inferred."""
    keys = {(row[_DOMAIN], row[_ADVERTISER]) for row in rows}
    # An advertiser that is followed directly has its ID in place of the domain, and no verdict.
    accounts = [(domain, account) for domain, account in keys if account not in {None, domain}]
    # For summed new ads, all that matters is whether a user has marked the advertiser as "somebody
    # else". That verdict is never inferred, so skip the inference where there is no other event.
    user_verdict_only = set()
    if sum_new_ads:
        keys_with_other_events = {
            (row[_DOMAIN], row[_ADVERTISER]) for row in rows if row[_KIND] != Kind.NEW_ADS
        }
        user_verdict_only = keys - keys_with_other_events
    verdicts, _main = read_verdicts_and_owners(connection, accounts, viewer, user_verdict_only)
    return verdicts


def _copy_change_days(rows: Sequence[Sequence[Any]]) -> set[tuple[AdvertiserKey, date]]:
    """Return the account and day of each copy change. An ending counts on its last showing."""
    account_days = set()
    for row in rows:
        if row[_PAYLOAD] and row[_KIND] not in VOLUME_CHANGE_KINDS:
            account = row[_DOMAIN], row[_ADVERTISER]
            account_days.add((account, row[_AWAY_SINCE] or row[_DAY]))
    return account_days


def _build_event(
    row: Sequence[Any],
    domain_names: Mapping[str, DomainName],
    verdicts: Mapping[AdvertiserKey, Verdict | None],
    owners: Mapping[AdvertiserKey, OwnerAdvertiser],
) -> Event:
    kind, domain, *other_columns, payload = row
    key = domain, row[_ADVERTISER]
    derived: dict[str, Any] = {"verdict": verdicts.get(key)}
    if payload is not None and kind in VOLUME_CHANGE_KINDS:
        derived["volume_change"] = _VOLUME_CHANGE_DECODER.decode(payload)
    elif payload is not None:
        derived["copy_change"] = _COPY_CHANGE_DECODER.decode(payload)
        owner = owners.get(key)
        if owner and owner.is_shown_on(row[_AWAY_SINCE] or row[_DAY]):
            derived["payer"] = owner.name
            derived["may_be_reseller"] = owner.may_be_reseller
        elif key in verdicts:  # An unknown or directly followed advertiser counts as the owner.
            derived["is_by_owner"] = False
    return Event(_KINDS_BY_VALUE[kind], domain_names[domain], *other_columns, **derived)


def read_all_volume_changes(
    connection: Connection, domains: Iterable[DomainName | str], viewer: int | None
) -> list[Event]:
    """Return every launch, cutback, stop and return of the domains, unordered. They are few."""
    by_domain = _read_volume_changes_by_domain(connection, list(map(str, domains)), viewer)
    return [event for events in by_domain.values() for event in events]


@once_per_snapshot
def _read_volume_changes_by_domain(
    connection: Connection, domains: Collection[str], viewer: int | None
) -> Mapping[str, Sequence[Event]]:
    of_domains = of_domains_sql(domains)
    query = t"""
        {_SELECT_SQL}
        WHERE {of_domains} AND {passes_filter_sql(of_domains, EventFilter(), viewer)}
            -- These constants match an index, so one query plan suits every domain.
            AND kind IN ({join_sql(t", ", sorted(VOLUME_CHANGE_KINDS))})
    """
    events = _build_events(connection, run_sql(connection, query, plan_once=True).all(), viewer)
    return group_events(events, lambda event: event.domain.name)


def read_volume_changes(
    connection: Connection,
    domains: Iterable[DomainName | str],
    first: date,
    last: date,
    *,
    viewer: int | None,
) -> list[Event]:
    """Return the volume changes that happened in a period, or were only confirmed in it.

    A stop in May that was confirmed in June is in the reports of both months. It may be the top
    story of only one, and has `cannot_lead` set in the other.
    """

    def is_in_period(event: Event) -> bool:
        if event.volume_change is None:
            return first <= event.day <= last
        happened_on = effective_date(event.kind, event.day)
        confirmed_on = established_on(event.kind, event.day, event.volume_change)
        if happened_on < first:
            return first <= confirmed_on <= last
        return happened_on <= last

    candidates = read_all_volume_changes(connection, domains, viewer)
    changes = [event for event in candidates if event.day <= last and is_in_period(event)]
    tracking_began = read_tracking_began(connection, {event.domain.name for event in changes})

    def may_open_report(event: Event) -> bool:
        if event.volume_change is None:
            return first <= event.day <= last
        tracked_from = tracking_began.get(event.domain.name, date.min)
        return first <= lead_day(event.kind, event.day, event.volume_change, tracked_from) <= last

    return [replace(event, cannot_lead=not may_open_report(event)) for event in changes]


def skips_more_than(
    connection: Connection,
    domains: Iterable[str],
    event_filter: EventFilter,
    viewer: int,
    *,
    limit: int,
) -> bool:
    """Return whether a filter's `skip_routine_before` leaves out more than `limit` events."""
    of_domains = of_domains_sql(domains)
    is_wanted = passes_filter_sql(of_domains, event_filter, viewer)
    is_skipped = is_skipped_sql(of_domains, event_filter, viewer, is_wanted)
    query = t"""
        SELECT EXISTS (
            SELECT FROM events WHERE {of_domains} AND {is_wanted} AND {is_skipped} OFFSET {limit}
        )
    """
    return bool(run_sql(connection, query).scalar())


def read_last_position(connection: Connection) -> int:
    """Return the position up to which this snapshot sees all news. Later news gets a larger one."""
    position: int = run_sql(connection, t"SELECT last_position()").scalar_one()
    return position


@once_per_snapshot
def read_tracking_began(connection: Connection, domains: Collection[str]) -> Mapping[str, date]:
    """Return the day of the first complete check of each domain that has had one."""
    query = t"""
        SELECT domain, min(day) AS day
        FROM events
        WHERE domain = ANY(CAST({domains} AS text[]))
            AND kind = {Kind.TRACKING_BEGAN}
            AND advertiser_id IS NULL
        GROUP BY domain
    """
    return {row.domain: row.day for row in run_sql(connection, query, plan_once=True)}
