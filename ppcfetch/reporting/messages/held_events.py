"""Moves that a notification holds back, because a launch or a stop will probably tell them.

A subscription remembers those events, and each later notification looks at them again. So a new
message is still sent if its ads turn out to be no launch, and an offer's end if other ads begin.
Words that one ad showed on a single day wait in the same way, and are sent if they are shown again.
So does a rival's new advertiser whose ads look like a launch, so that one launch heads one e-mail.
"""

from collections.abc import Sequence
from dataclasses import replace

from sqlalchemy import Connection, text

from ppcfetch.activity.store import read_activity
from ppcfetch.activity.thresholds import FEW_ADS, LATE
from ppcfetch.reporting.messages.scope import DOMAINS
from ppcfetch.tracking.events.kinds import ACTS, Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.selection import Span, read_events, read_events_by_id
from ppcfetch.tracking.news.rows.act_rows import window_of
from ppcfetch.tracking.news.rows.ranking import is_update, is_warning

# An offer that is shown again had only paused. Until the newer ads are read, that is not known.
_HELD = text(f"""
SELECT events.id, away_since IS NOT NULL AND (
    EXISTS (SELECT FROM offer_queue WHERE domain = events.domain) OR NOT EXISTS (
        SELECT FROM phrase_rules JOIN domain_activity USING (domain)
        WHERE domain = events.domain AND all_read_on >= checked_on
    )
) AS is_unread
FROM subscriptions JOIN events ON events.id = ANY(held_events)
WHERE subscriptions.id = :id AND NOT is_withdrawn
    AND known_at > told_until - interval '{LATE} days'
    AND events.domain IN (SELECT domain FROM ({DOMAINS}) followed)
    AND NOT EXISTS (
        SELECT FROM offer_runs
        WHERE domain = events.domain AND topic = CAST(events.move ->> 'topic' AS integer)
            AND last_day > events.away_since
    )
""")  # noqa: S608 -- our own text

_STORE = text("UPDATE subscriptions SET held_events = CAST(:events AS bigint[]) WHERE id = :id")


def read_held_events(connection: Connection, subscription_id: int, viewer: int) -> list[Event]:
    """Return the events that a subscription's last notification held back, if they still apply."""
    is_unread = {
        row.id: row.is_unread for row in connection.execute(_HELD, {"id": subscription_id})
    }
    events = read_events_by_id(connection, is_unread, viewer) if is_unread else []
    return [
        replace(one, is_explained=True) if is_unread[one.id] or one.is_single_day else one
        for one in events
    ]


def select_held_events(connection: Connection, events: Sequence[Event], viewer: int) -> list[int]:
    """Return the IDs of the moves whose launch, stop or second day may still come."""
    waiting = (one for one in events if _may_be_told_later(one))
    moves = [one for one in waiting if one.move and not one.move.is_minor]
    if not moves:
        return []
    domains, kinds = {one.domain for one in moves}, {*ACTS, Kind.TAKEN_DOWN}
    acts = read_events(connection, domains, Span(), viewer, kinds=kinds)
    windows = [(one.domain, window) for one in acts if (window := window_of(one))]
    return [
        move.id
        for move in moves
        if not any(domain == move.domain and window.includes(move) for domain, window in windows)
    ]


def select_held_arrivals(connection: Connection, rows: Sequence[Event]) -> list[int]:
    """Return the IDs of the rivals' new advertisers whose launch is not established yet."""
    with_act = {row.domain for row in rows if row.act and row.act.started}
    arrivals = [
        row
        for row in rows
        if row.kind is Kind.ADVERTISER_ACTIVE and row.is_at_rival and row.domain not in with_act
        if row.ads >= FEW_ADS and is_update(row) and not (is_warning(row) or row.away_since)
    ]
    counted = read_activity(connection, {row.domain for row in arrivals}) if arrivals else {}
    return [
        row.id
        for row in arrivals
        if (activity := counted.get(row.domain.name)) and activity.may_be_launching(row.day)
    ]


def _may_be_told_later(event: Event) -> bool:
    return not event.away_since if event.is_single_day else event.is_explained


def store_held_events(connection: Connection, subscription_id: int, ids: Sequence[int]) -> None:
    """Replace the events that a subscription's next notification has to look at again."""
    connection.execute(_STORE, {"id": subscription_id, "events": list(ids)})
