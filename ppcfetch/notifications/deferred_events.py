"""Defer events that a later notification can probably report better.

Suppose that Oak starts 25 ads with a new slogan. The slogan is a *copy change* and is detected
quickly. The launch is a *volume change* and takes days to confirm. Waiting gives the user one
e-mail instead of two. These events are deferred:

- A copy change that a volume change will probably cover. A new phrase is sent after all if its ads
  prove not to be a launch, and an offer's end if other ads begin.
- Text that one ad showed on a single day. It is sent if it is shown again.
- A rival's new advertiser whose ads look like a launch.

Their IDs are stored in `subscriptions.held_events`, and each notification re-evaluates them. An
offer's end is never sent if the offer returns, or if the newer ads' text stays unread for 30 days.
"""

from collections.abc import Sequence
from dataclasses import replace

from sqlalchemy import Connection

from ppcfetch.ad_volume.store import read_activity
from ppcfetch.ad_volume.thresholds import LOOKBACK_DAYS, MIN_CHANGE_ADS
from ppcfetch.events.kinds import VOLUME_CHANGE_KINDS
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import Event
from ppcfetch.news.grouping.ranking import is_update, is_warning
from ppcfetch.news.grouping.volume_rows import nesting_window
from ppcfetch.news.queries.selection import EventFilter, read_events, read_events_by_id
from ppcfetch.news_kinds import Kind
from ppcfetch.notifications.scope import COVERED_DOMAINS


def read_deferred_events(connection: Connection, subscription_id: int, viewer: int) -> list[Event]:
    """Return the events that the previous notification deferred, if they still apply."""
    # One row per deferred event that still applies. For an ended offer, `away_since` is its last
    # day. If `offer_runs` shows the offer after that day, it had only paused, and the event is
    # dropped. `is_unread` means that this is still unknown, because the newest ads have not all
    # been analysed.
    query = t"""
        SELECT events.id, away_since IS NOT NULL AND (
            EXISTS (SELECT FROM offer_queue WHERE domain = events.domain) OR NOT EXISTS (
                SELECT FROM phrase_rules JOIN domain_activity USING (domain)
                WHERE domain = events.domain AND all_read_on >= checked_on
            )
        ) AS is_unread
        FROM subscriptions JOIN events ON events.id = ANY(held_events)
        WHERE subscriptions.id = {subscription_id} AND NOT is_withdrawn
            AND known_at > told_until - {LOOKBACK_DAYS:literal} * interval '1 day'
            AND events.domain IN (SELECT domain FROM ({COVERED_DOMAINS}) followed)
            AND NOT EXISTS (
                SELECT FROM offer_runs
                WHERE domain = events.domain AND topic = CAST(events.move ->> 'topic' AS integer)
                    AND last_day > events.away_since
            )
    """
    is_unread = {row.id: row.is_unread for row in run_sql(connection, query)}
    events = read_events_by_id(connection, is_unread, viewer) if is_unread else []
    return [
        replace(event, is_uncertain=is_unread[event.id] or event.is_single_day) for event in events
    ]


def select_changes_to_defer(
    connection: Connection, events: Sequence[Event], viewer: int
) -> list[int]:
    """Return the IDs of the copy changes whose launch, stop or second day may still come."""
    deferrable = (event for event in events if _may_be_reported_later(event))
    copy_changes = [
        event for event in deferrable if event.copy_change and not event.copy_change.is_minor
    ]
    if not copy_changes:
        return []
    domains = {event.domain for event in copy_changes}
    kinds = {*VOLUME_CHANGE_KINDS, Kind.TAKEN_DOWN}
    volume_changes = read_events(connection, domains, EventFilter(), viewer, kinds=kinds)
    # A confirmed volume change covers the copy changes within its dates, which wait no longer.
    windows = [
        (event.domain, window) for event in volume_changes if (window := nesting_window(event))
    ]

    def is_covered(event: Event) -> bool:
        return any(domain == event.domain and window.includes(event) for domain, window in windows)

    return [event.id for event in copy_changes if not is_covered(event)]


def select_arrivals_to_defer(connection: Connection, rows: Sequence[Event]) -> list[int]:
    """Return the IDs of events about rivals' new advertisers whose launch is not confirmed yet."""
    launching = {row.domain for row in rows if row.volume_change and row.volume_change.started}
    arrivals = [row for row in rows if _is_large_arrival(row) and row.domain not in launching]
    activities = read_activity(connection, {row.domain for row in arrivals}) if arrivals else {}
    return [
        row.id
        for row in arrivals
        if (activity := activities.get(row.domain.name)) and activity.may_be_launching(row.day)
    ]


def _is_large_arrival(event: Event) -> bool:
    """Return whether a rival has a new advertiser with enough ads to be a launch."""
    if event.kind is not Kind.ADVERTISER_ACTIVE or not event.is_at_rival:
        return False
    is_ordinary_update = is_update(event) and not is_warning(event)
    has_returned = bool(event.away_since)
    return event.ads >= MIN_CHANGE_ADS and is_ordinary_update and not has_returned


def _may_be_reported_later(event: Event) -> bool:
    """Return whether the event is new text seen on one day, or has no row of its own yet."""
    if event.is_single_day:
        return not event.away_since
    return event.is_hidden


def store_deferred_events(connection: Connection, subscription_id: int, ids: Sequence[int]) -> None:
    """Replace the subscription's deferred events with `ids`."""
    query = t"""
        UPDATE subscriptions SET held_events = CAST({list(ids)} AS bigint[])
        WHERE id = {subscription_id}
    """
    run_sql(connection, query)
