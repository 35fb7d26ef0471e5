"""Moves that a notification holds back, because a launch or a stop will probably tell them.

A subscription remembers those events, and each later notification looks at them again. So a new
message is still sent if its ads turn out to be no launch, and an offer's end if other ads begin.
"""

from collections.abc import Sequence

from sqlalchemy import Connection, text

from ppcfetch.days import start_of_sql
from ppcfetch.reporting.messages.scope import DOMAINS
from ppcfetch.tracking.events.act_rows import window_of
from ppcfetch.tracking.events.event import Event
from ppcfetch.tracking.events.kinds import ACTS, Kind
from ppcfetch.tracking.events.selection import Span, read_events, read_events_by_id

# An offer whose ads have resumed had only paused.
_HELD = text(f"""
SELECT events.id FROM subscriptions JOIN events ON events.id = ANY(held_events)
WHERE subscriptions.id = :id AND NOT is_withdrawn
    AND events.domain IN (SELECT domain FROM ({DOMAINS}) followed)
    AND (away_since IS NULL OR NOT EXISTS (
        SELECT FROM ads
        WHERE domain = events.domain AND advertiser_id = events.advertiser_id
            AND creative_id = ANY(creative_ids) AND last_shown >= {start_of_sql("events.day")}
    ))
""")  # noqa: S608 -- our own text

_STORE = text("UPDATE subscriptions SET held_events = CAST(:events AS bigint[]) WHERE id = :id")


def read_held_events(connection: Connection, subscription_id: int, viewer: int) -> list[Event]:
    """Return the events that a subscription's last notification held back, if they still apply."""
    ids = connection.scalars(_HELD, {"id": subscription_id}).all()
    return read_events_by_id(connection, ids, viewer) if ids else []


def select_held_events(connection: Connection, events: Sequence[Event], viewer: int) -> list[int]:
    """Return the IDs of the moves whose launch or stop is expected, but not established yet."""
    moves = [one for one in events if one.is_explained and one.move and not one.move.is_minor]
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


def store_held_events(connection: Connection, subscription_id: int, ids: Sequence[int]) -> None:
    """Replace the events that a subscription's next notification has to look at again."""
    connection.execute(_STORE, {"id": subscription_id, "events": list(ids)})
