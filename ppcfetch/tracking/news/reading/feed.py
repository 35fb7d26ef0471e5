"""Events as entries of a feed. Readers show an entry only once, so no event joins one later."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection, text

from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.selection import with_details
from ppcfetch.tracking.news.rows.ranking import Weight, group, is_warning, merge, rank, weigh

MOST = 50
"""Entries on a page of a feed."""
_LINES = 20
"""Events that an entry names."""

_ADDRESSES_UNTIL = text("""
SELECT CAST(value AS timestamptz) FROM facts WHERE name = 'feed addresses until'
""")


@dataclass(frozen=True, slots=True)
class FeedEntry:
    """What became known of one domain at one moment."""

    events: Sequence[Event]
    """Merged, and with their details."""
    more: int
    """How many events it does not name."""


@dataclass(frozen=True, slots=True)
class FeedPage:
    """Some entries of a feed."""

    entries: Sequence[FeedEntry]
    rest: Sequence[Event]
    """The events of later pages."""


def into_entries(events: Iterable[Event]) -> list[list[Event]]:
    """Return the ranked events of each entry: the urgent entries first, then the latest."""
    told = rank(one for one in events if not one.is_explained)
    entries = group(told, lambda one: (one.domain.name, one.fetch_id, one.known_at))
    latest_first = sorted(entries.values(), key=lambda own: own[0].known_at, reverse=True)

    def urgency(event: Event) -> tuple[bool, Weight]:
        is_urgent = event.concerns_client or is_warning(event)
        return not event.concerns_client, weigh(event) if is_urgent else Weight.ROUTINE

    return sorted(latest_first, key=lambda own: urgency(own[0]))


def read_feed_page(
    connection: Connection, events: Iterable[Event], page: int = 1, *, ads: int = 1
) -> FeedPage:
    """Return a page of the feed of some events, each with at most this many of its ads."""
    every = into_entries(events)
    merged = [merge(own) for own in every[(page - 1) * MOST : page * MOST]]
    detailed = iter(with_details(connection, [one for own in merged for one in own[:_LINES]], ads))
    return FeedPage(
        entries=[
            FeedEntry(
                [next(detailed) for _ in own[:_LINES]], sum(one.count for one in own[_LINES:])
            )
            for own in merged
        ],
        rest=[event for own in every[page * MOST :] for event in own],
    )


def read_addresses_until(connection: Connection) -> datetime | None:
    """Return the time of the last entry that a release up to 0.3 sent with its address as ID."""
    until: datetime | None = connection.scalar(_ADDRESSES_UNTIL)
    return until
