"""Read the news of a user's followed domains for the CSV download, the feeds and the API.

A program asks for Ada's news since Monday. It gets a page of events, and an overview of every
domain that she watches, with that domain's most important events.

An *event* is one change in a domain's ads, such as a price cut. News events have a *position* (a
serial number); events that were backfilled from a domain's past have none.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from datetime import date, datetime, timedelta

from sqlalchemy import Connection

from ppcfetch.brand_alerts.news import read_brand_events, read_brand_feed, read_mention_events
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.inbox.followed import read_domains
from ppcfetch.inbox.news import NewsSelection
from ppcfetch.lists.roles import with_roles
from ppcfetch.news.event import DetailedRow, Event, NewsRow
from ppcfetch.news.grouping.ranking import group_events, merge, rank
from ppcfetch.news.queries.details import with_details
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.selection import read_events, read_last_position, read_tracking_began
from ppcfetch.news_kinds import Kind
from ppcfetch.watches.domain_status import DomainStatus, read_domain_statuses, read_now
from ppcfetch.watches.known_days import read_known_days

_MAX_DOMAIN_EVENTS = 50
"""The maximum number of events described per domain. Further events are only counted."""
_PAGE_SIZE = 500
_MICROSECOND = timedelta(microseconds=1)


@dataclass(frozen=True, slots=True)
class WatchedDomainNews:
    """A followed domain with its news."""

    status: DomainStatus
    """When the domain was checked, and its ad counts."""
    rows: Sequence[NewsRow]
    """The most important events, with related events merged."""
    more: int
    """The number of events that did not fit into `rows`."""
    began: date | None
    """The day of the domain's first complete check."""
    warning: str = ""
    """The sentence that says why the domain's latest days are unknown, if that needs saying."""
    events: Sequence[DetailedRow] = ()
    """The `rows` with their details. It is empty for a domain that is not going to be shown."""


@dataclass(frozen=True, slots=True)
class NewsPage:
    """All watched domains, and a page of their events."""

    now: datetime
    since: datetime
    position: int
    """The position to continue after. No news up to this position was missed."""
    domains: Sequence[WatchedDomainNews]
    """The domains, ordered by their most important event. Domains without events come last."""
    events: Sequence[DetailedRow]
    """This page's events: ranked and with details, but not merged."""
    count: int
    has_more: bool

    @property
    def watched(self) -> int:
        """The number of domains."""
        return len(self.domains)


def read_news_page(
    connection: Connection,
    user_id: int,
    selection: NewsSelection,
    since: datetime,
    *,
    also_since: date | None = None,
) -> NewsPage:
    """Return a page of the news of one list, or of all the user's domains and brand alerts.

    `since` is the baseline for changes in ad counts. `also_since` adds the backfilled events from
    that day on, unless the selection starts at a position.
    """
    span = selection.span
    domains = read_domains(connection, user_id, selection.list_id)
    events = _read_ranked_events(connection, user_id, domains, selection, also_since=also_since)

    baseline = since
    if span.after is not None and span.known_after is None:
        # The selection has no start time, so the baseline is just before its earliest event.
        baseline = read_now(connection)
        if events:
            baseline = min(event.known_at for event in events) - _MICROSECOND

    position = read_last_position(connection)
    if span.until is not None:
        position = min(position, span.until)
    page_end = selection.page * _PAGE_SIZE
    page_events = events[page_end - _PAGE_SIZE : page_end]
    by_domain = _read_by_domain(connection, domains, events, baseline)
    return NewsPage(
        now=read_now(connection),
        since=baseline,
        position=position,
        domains=_with_event_details(connection, by_domain),
        events=with_details(connection, page_events),
        count=len(events),
        has_more=len(events) > page_end,
    )


def read_domain_news(
    connection: Connection,
    user_id: int,
    domains: Sequence[str],
    selection: NewsSelection,
    *,
    since: datetime,
    also_since: date | None,
    choose: Callable[[Sequence[WatchedDomainNews]], Sequence[WatchedDomainNews]],
) -> tuple[Sequence[WatchedDomainNews], Sequence[WatchedDomainNews]]:
    """Return an entry for each domain without `events`, and with them the entries to show.

    `choose` gets all entries, in the order of `NewsPage.domains`, and returns those to show.
    """
    events = _read_ranked_events(connection, user_id, domains, selection, also_since=also_since)
    entries = _read_by_domain(connection, domains, events, since)
    return entries, _with_event_details(connection, choose(entries))


def _read_ranked_events(
    connection: Connection,
    user_id: int,
    domains: Sequence[str],
    selection: NewsSelection,
    *,
    also_since: date | None,
) -> Sequence[Event]:
    """Return all selected events of the domains and of brand alerts; see `read_news_page`."""
    span = selection.span
    events = read_events(connection, domains, span, user_id)

    starts_at_position = span.after is not None
    if also_since and not starts_at_position:
        dated_events = read_events(connection, domains, EventFilter(first_day=also_since), user_id)
        backfilled = [event for event in dated_events if event.position is None]
        events += backfilled

    brand_events = read_brand_events(connection, user_id, span)
    if selection.list_id:
        listed = frozenset(domains)
        brand_events = [event for event in brand_events if event.domain.name in listed]
    return rank(with_roles(connection, user_id, [*events, *brand_events]))


def read_feed_events(connection: Connection, user_id: int, age: timedelta) -> Sequence[Event]:
    """Return the user's news no older than `age`.

    If a brand alert found ads of one company on three occasions, there are three events.
    """
    span = EventFilter(known_after=read_now(connection) - age)
    brand_events = []
    for entry in read_brand_feed(connection, user_id, age, most=None):
        for news in entry:
            event = Event(
                Kind.BRAND,
                news.domain,
                archive_day(news.found_at),
                news.found_at,
                ads=news.ads,
                verdict=news.review.verdict,
                finding=news,
            )
            brand_events.append(event)
    brand_events += read_mention_events(connection, user_id, span)
    events = read_events(connection, read_domains(connection, user_id), span, user_id)
    return with_roles(connection, user_id, [*events, *brand_events])


def _with_event_details(
    connection: Connection, entries: Sequence[WatchedDomainNews]
) -> Sequence[WatchedDomainNews]:
    """Return the entries with their `events`."""
    rows = [row for entry in entries for row in entry.rows]
    by_domain = group_events(with_details(connection, rows), lambda row: row.domain)
    return [replace(entry, events=by_domain.get(entry.status.domain, ())) for entry in entries]


def _read_by_domain(
    connection: Connection, domains: Sequence[str], events: Sequence[Event], since: datetime
) -> Sequence[WatchedDomainNews]:
    """Group events by domain, most important first; then failing domains, then quiet ones."""
    statuses = read_domain_statuses(connection, list(map(DomainName, domains)), since)
    first_check_days = read_tracking_began(connection, domains)

    merged_rows = merge(events, folds_changes=False)  # Offers are not nested beneath a launch.
    rows_by_domain = group_events(merged_rows, lambda row: row.domain)

    # Warn where a domain's ads are known only up to some day, so that later news may be missing.
    warning_by_domain = {}
    for warning in read_known_days(connection, domains, since.date(), date.max).warnings:
        if not warning.has_unknown_days:
            continue
        for name, known_until in warning.domains.items():
            if known_until:
                warning_by_domain[name] = warning

    ranks = {domain: index for index, domain in enumerate(rows_by_domain)}
    last_rank = len(ranks)

    def sort_key(status: DomainStatus) -> tuple[int, bool, str]:
        return ranks.get(status.domain, last_rank), not status.failing_since, status.title

    news = []
    for status in sorted(statuses, key=sort_key):
        name = status.domain.name
        rows = rows_by_domain.get(status.domain, [])
        warning_text = ""
        if name in warning_by_domain:
            warning_text = warning_by_domain[name].describe(name, status.title)
        new_ads = sum(row.new_ads for row in rows)  # So that the count agrees with the events.
        news.append(
            WatchedDomainNews(
                status=replace(status, new=new_ads),
                rows=rows[:_MAX_DOMAIN_EVENTS],
                more=sum(row.count for row in rows[_MAX_DOMAIN_EVENTS:]),
                began=first_check_days.get(name),
                warning=warning_text,
            )
        )
    return news
