"""The entries of `ppcfetch.tracking.news.reading.feed` as `DomainNews`."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.retired.news import DomainNews, gather_news, read_statuses
from ppcfetch.tracking.news.reading.feed import FEED_PAGE_SIZE as FEED_PAGE_SIZE  # noqa: PLC0414 - released here
from ppcfetch.tracking.news.reading.feed import into_entries
from ppcfetch.tracking.news.reading.feed import read_url_id_cutoff as read_url_id_cutoff  # noqa: PLC0414
from ppcfetch.tracking.news.reading.selection import EventFilter, read_events
from ppcfetch.tracking.watches.news import read_now


@dataclass(frozen=True, slots=True)
class Entry:
    """What one check has found."""

    fetch_id: int
    checked_at: datetime
    """When it became known: at the end of the check, or when its ads had been read."""
    news: DomainNews
    """Only what is new since the check before."""


def read_feed(
    connection: Connection,
    domains: Sequence[DomainName],
    since: datetime,
    viewer: int | None = None,
) -> Sequence[Entry]:
    """Return the newest entries, the latest first."""
    events = read_events(connection, domains, EventFilter(known_after=since), viewer)
    entries = []
    for own in into_entries(events)[:FEED_PAGE_SIZE]:
        first = own[0]
        [status] = read_statuses(connection, [first.domain], since)
        [news] = gather_news(connection, [replace(status, failing_since=None)], own, viewer)
        entries.append(Entry(first.fetch_id, first.known_at, news))
    return sorted(entries, key=lambda entry: entry.checked_at, reverse=True)


def read_recent(
    connection: Connection, domains: Sequence[DomainName], age: timedelta, viewer: int | None = None
) -> Sequence[Entry]:
    """Return the entries up to this age."""
    return read_feed(connection, domains, read_now(connection) - age, viewer)
