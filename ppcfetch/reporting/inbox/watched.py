"""The news of all that a person follows, for files, feeds and the API."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import date, datetime, timedelta

from sqlalchemy import Connection

from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.inbox.followed import read_domains
from ppcfetch.reporting.inbox.news import Selection
from ppcfetch.tracking.brands.news import read_brand_events, read_brand_feed, read_mention_events
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.lists.roles import with_roles
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.selection import (
    Span,
    read_events,
    read_last_position,
    read_tracking_began,
    with_details,
)
from ppcfetch.tracking.news.rows.ranking import group, merge, rank
from ppcfetch.tracking.watches.news import DomainStatus, read_domain_statuses, read_now

_LINES = 50
"""Events of one domain that are put into words."""
_PAGE = 500
"""Events on a page."""
_INSTANT = timedelta(microseconds=1)


@dataclass(frozen=True, slots=True)
class Watched:
    """One watched domain."""

    status: DomainStatus
    """Its checks and numbers."""
    events: Sequence[Event]
    """The worst of its events, merged and with their details."""
    more: int
    """How many others it has."""
    began: date | None
    """The day of its first complete check."""


@dataclass(frozen=True, slots=True)
class NewsPage:
    """All watched domains, and a page of their events."""

    now: datetime
    since: datetime
    position: int
    """No news up to here was left out."""
    domains: Sequence[Watched]
    """Those with the worst event first, then those without any."""
    events: Sequence[Event]
    """As they are stored, ranked and with their details."""
    count: int
    """Of the events on all pages."""
    has_more: bool

    @property
    def watched(self) -> int:
        """How many domains there are."""
        return len(self.domains)


def read_news_page(
    connection: Connection,
    user_id: int,
    selection: Selection,
    since: datetime,
    *,
    also_since: date | None = None,
) -> NewsPage:
    """Return the news of a list, or of all that a person follows and their brand alerts.

    `since` is the moment that the numbers are compared with. With `also_since`, the past that was
    filled in from that day on is added to the news.
    """
    span, list_id, end = selection.span, selection.list_id, selection.page * _PAGE
    domains = read_domains(connection, user_id, list_id)
    events = read_events(connection, domains, span, user_id)
    if also_since and span.after is None:
        past = read_events(connection, domains, Span(first_day=also_since), user_id)
        events += [one for one in past if one.position is None]
    listed = frozenset(domains)
    findings = read_brand_events(connection, user_id, span)
    events += [one for one in findings if not list_id or one.domain.name in listed]
    events = rank(with_roles(connection, user_id, events))
    if span.after is not None and span.known_after is None:
        since = min((one.known_at - _INSTANT for one in events), default=read_now(connection))
    last = read_last_position(connection)
    return NewsPage(
        now=read_now(connection),
        since=since,
        position=last if span.until is None else min(last, span.until),
        domains=_read_by_domain(connection, domains, events, since),
        events=with_details(connection, events[end - _PAGE : end]),
        count=len(events),
        has_more=len(events) > end,
    )


def read_feed_events(connection: Connection, user_id: int, age: timedelta) -> Sequence[Event]:
    """Return a person's news up to an age, with a brand finding for each moment that found it."""
    span = Span(known_after=read_now(connection) - age)
    findings = [
        Event(
            Kind.BRAND,
            news.domain,
            archive_day(news.found_at),
            news.found_at,
            ads=news.ads,
            verdict=news.review.verdict,
            finding=news,
        )
        for found in read_brand_feed(connection, user_id, age, most=None)
        for news in found
    ]
    findings += read_mention_events(connection, user_id, span)
    events = read_events(connection, read_domains(connection, user_id), span, user_id)
    return with_roles(connection, user_id, [*events, *findings])


def _read_by_domain(
    connection: Connection, domains: Sequence[str], events: Sequence[Event], since: datetime
) -> Sequence[Watched]:
    """Return each domain with its events, the worst first, then those without any."""
    statuses = read_domain_statuses(connection, list(map(DomainName, domains)), since)
    began = read_tracking_began(connection, domains)
    merged = group(merge(events, folds_moves=False), lambda one: one.domain)
    named = with_details(connection, [one for own in merged.values() for one in own[:_LINES]])
    shown = group(named, lambda one: one.domain)
    places = {domain: place for place, domain in enumerate(merged)}
    return [
        Watched(
            replace(status, new=sum(one.new_ads for one in merged.get(status.domain, ()))),
            shown.get(status.domain, ()),
            sum(one.count for one in merged.get(status.domain, ())[_LINES:]),
            began.get(status.domain.name),
        )
        for status in sorted(
            statuses,
            key=lambda one: (places.get(one.domain, len(places)), not one.failing_since, one.title),
        )
    ]
