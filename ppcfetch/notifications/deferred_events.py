"""Defer events that a later notification can probably report better.

Suppose that Oak starts 25 ads with a new slogan. The slogan is a *copy change* and is detected
quickly. The launch is a *volume change* and takes days to confirm. Waiting gives the user one
e-mail instead of two. These events are deferred:

- A new phrase that seems to belong to a launch. If no launch is confirmed, the phrase is sent.
- The end of an offer, if the ads seem to be stopping altogether. If other ads begin instead, the
  end of the offer is sent.
- Text that one ad showed on a single day. It is sent if it is shown again.
- A rival's new advertiser whose ads look like a launch.

Their IDs are stored in `subscriptions.held_events`, and each notification re-evaluates them. An
offer's end is never sent if the offer returns, or if the newer ads' text stays unread for 30 days.
"""

from collections import defaultdict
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
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.selection import read_events, read_events_by_id
from ppcfetch.news_kinds import Kind
from ppcfetch.notifications.scope import COVERED_DOMAINS


def read_deferred_events(connection: Connection, subscription_id: int, viewer: int) -> list[Event]:
    """Return the events that the previous notification deferred, if they still apply."""
    is_end_of_offer = t"events.away_since IS NOT NULL"  # The column has the offer's last day.
    offers_await_analysis = t"EXISTS (SELECT FROM offer_queue WHERE domain = events.domain)"
    is_all_text_read = t"""EXISTS (
        SELECT FROM phrase_rules JOIN domain_activity USING (domain)
        WHERE domain = events.domain AND all_read_on >= checked_on  -- Up to the last check's day.
    )"""
    # One row per deferred event.
    deferred = t"""
        SELECT events.id,
            -- The offer may have returned in ads whose text has not been analysed yet.
            {is_end_of_offer} AND ({offers_await_analysis} OR NOT {is_all_text_read})
                AS may_have_returned
        FROM subscriptions
        JOIN events ON events.id = ANY(subscriptions.held_events)
        WHERE subscriptions.id = {subscription_id}
            AND NOT events.is_withdrawn
            -- Give up on an event that was already old at the previous notification.
            AND events.known_at
                > subscriptions.told_until - {LOOKBACK_DAYS:literal} * interval '1 day'
            -- The subscription still includes the domain.
            AND events.domain IN (SELECT domain FROM ({COVERED_DOMAINS}) followed)
            -- An offer that was shown again after its "last" day had only paused. `offer_runs` has
            -- the days of each offer, and the `topic` in the event's JSON identifies the offer.
            AND NOT EXISTS (
                SELECT FROM offer_runs
                WHERE domain = events.domain
                    AND topic = CAST(events.move ->> 'topic' AS integer)
                    AND last_day > events.away_since
            )
    """
    may_have_returned = {row.id: row.may_have_returned for row in run_sql(connection, deferred)}
    if not may_have_returned:
        return []
    return [
        replace(event, is_uncertain=may_have_returned[event.id] or event.is_single_day)
        for event in read_events_by_id(connection, may_have_returned, viewer)
    ]


def select_changes_to_defer(
    connection: Connection, events: Sequence[Event], viewer: int
) -> list[int]:
    """Return the IDs of those unreported `events` that are copy changes worth waiting for."""
    copy_changes = [event for event in events if _is_unconfirmed_copy_change(event)]
    if not copy_changes:
        return []
    # A confirmed launch, stop or takedown covers the copy changes within a window of days around
    # it. Those changes have nothing more to wait for.
    domains = {event.domain for event in copy_changes}
    kinds = {*VOLUME_CHANGE_KINDS, Kind.TAKEN_DOWN}
    windows_by_domain = defaultdict(list)
    for volume_change in read_events(connection, domains, EventFilter(), viewer, kinds=kinds):
        if window := nesting_window(volume_change):
            windows_by_domain[volume_change.domain].append(window)

    deferred_ids = []
    for event in copy_changes:
        is_covered = any(window.includes(event) for window in windows_by_domain[event.domain])
        if not is_covered:
            deferred_ids.append(event.id)
    return deferred_ids


def _is_unconfirmed_copy_change(event: Event) -> bool:
    """Return whether an event is a notable copy change that later checks may confirm or explain."""
    if not event.copy_change or event.copy_change.is_minor:
        return False
    if event.is_single_day:
        has_ended = bool(event.away_since)
        return not has_ended
    # A phrase that seems to belong to a launch or stop, or an ending that is still in doubt.
    return event.is_side_effect or event.is_uncertain


def select_arrivals_to_defer(connection: Connection, rows: Sequence[Event]) -> list[int]:
    """Return the IDs of events about rivals' new advertisers whose launch is not confirmed yet."""
    with_launch = {row.domain for row in rows if row.volume_change and row.volume_change.started}
    arrivals = [row for row in rows if _is_large_arrival(row) and row.domain not in with_launch]
    if not arrivals:
        return []
    activities = read_activity(connection, {arrival.domain for arrival in arrivals})
    deferred_ids = []
    for arrival in arrivals:
        activity = activities.get(arrival.domain.name)
        if activity and activity.may_be_launching(arrival.day):
            deferred_ids.append(arrival.id)
    return deferred_ids


def _is_large_arrival(event: Event) -> bool:
    if event.kind is not Kind.ADVERTISER_ACTIVE or not event.is_at_rival:
        return False
    is_ordinary_update = is_update(event) and not is_warning(event)
    has_returned = bool(event.away_since)  # The advertiser was active before, and then absent.
    return event.ads >= MIN_CHANGE_ADS and is_ordinary_update and not has_returned


def store_deferred_events(connection: Connection, subscription_id: int, ids: Sequence[int]) -> None:
    """Replace the subscription's deferred events with `ids`."""
    query = t"""
        UPDATE subscriptions SET held_events = CAST({list(ids)} AS bigint[])
        WHERE id = {subscription_id}
    """
    run_sql(connection, query)
