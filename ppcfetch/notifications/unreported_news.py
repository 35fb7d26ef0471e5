"""Select the news that a subscription has not been sent yet, and the events to keep for later.

Related events are merged into one *row*, a `NewsRow`. An event is *deferred* if a
later notification can report it better: a new slogan may turn out to be part of a launch of 25 ads.
Nothing is deferred for a test, or for a JSON webhook, whose reader is a program.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from functools import partial

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.lists.roles import with_roles
from ppcfetch.news.event import Event, NewsRow
from ppcfetch.news.queries.ranked_news import AllEvents, read_ranked_news
from ppcfetch.news.queries.selection import REPORTED_KINDS
from ppcfetch.notifications.deferred_events import (
    read_deferred_events,
    select_arrivals_to_defer,
    select_changes_to_defer,
)
from ppcfetch.notifications.followed_domains import FollowedDomains
from ppcfetch.notifications.period import Period
from ppcfetch.notifications.subscriptions import Subscription


@dataclass(frozen=True, slots=True)
class UnreportedNews:
    """The news for one notification."""

    rows: Sequence[NewsRow]  # The most important first.
    events: Sequence[Event]  # The stored events, before they were merged.
    after_position: int  # The rows have the events with serial numbers above this one.
    deferred_ids: Sequence[int]  # The events that the next notification must consider again.
    newly_tracked: Collection[DomainName]  # The domains whose first check ended in the period.


def read_unreported_news(
    connection: Connection,
    subscription: Subscription,
    period: Period,
    followed: FollowedDomains,
    *,
    brand_events: Sequence[Event],
) -> UnreportedNews:
    """Merge the period's events with `brand_events` and with those that were deferred before."""
    user_id = subscription.user_id
    earlier = [] if period.is_test else read_deferred_events(connection, subscription.id, user_id)
    ranked = read_ranked_news(
        connection,
        AllEvents(followed.with_events, period.event_filter, skipped_until=followed.muted_until),
        user_id,
        beside=[*earlier, *brand_events],
        adapt=partial(_prepare_for_merging, connection, subscription),
    )
    rows, events, deferred_ids = ranked.rows, [*ranked.stored, *earlier], list[int]()
    if not (subscription.is_json_webhook or period.is_test):
        rows, deferred_ids = _defer(connection, user_id, rows, events)
    # If events that were deferred before are reported now, the news starts just before them.
    reported_ids = _reported_ids(rows)
    starts = [
        event.position - 1 for event in earlier if event.position and event.id in reported_ids
    ]
    return UnreportedNews(
        rows=rows,
        events=events,
        after_position=min(starts, default=period.after_position),
        deferred_ids=deferred_ids,
        newly_tracked={event.domain for event in ranked.began},
    )


def _prepare_for_merging(
    connection: Connection, subscription: Subscription, events: Sequence[Event]
) -> Sequence[Event]:
    """Mark the events of the user's clients and rivals, which affects their rank."""
    if subscription.is_json_webhook:
        events = _unhide_if_no_other_news(events)
    return with_roles(connection, subscription.user_id, events)


def _unhide_if_no_other_news(events: Sequence[Event]) -> list[Event]:
    """Give hidden events rows of their own, if their domain would otherwise have no row.

    For example, "the sale has ended" is hidden if it is explained by "all ads have stopped".
    """
    with_news = {
        event.domain for event in events if event.kind in REPORTED_KINDS and not event.is_hidden
    }
    unhide = partial(replace, is_explained=False, is_uncertain=False)
    return [event if event.domain in with_news else unhide(event) for event in events]


def _defer(
    connection: Connection, user_id: int, rows: Sequence[NewsRow], events: Sequence[Event]
) -> tuple[list[NewsRow], list[int]]:
    """Return the rows to report now, and the IDs of the events to defer."""
    # A new advertiser waits if its ads may become a launch. `is_known` makes its row a minor one,
    # which the notification only counts.
    waiting_ids = select_arrivals_to_defer(connection, rows)
    rows = [replace(row, is_known=True, parts=()) if row.id in waiting_ids else row for row in rows]
    reported_ids = _reported_ids(rows)
    unreported = [event for event in events if event.id not in reported_ids]
    return rows, select_changes_to_defer(connection, unreported, user_id) + waiting_ids


def _reported_ids(rows: Sequence[NewsRow]) -> set[int]:
    """Return the IDs of the events in the rows. Text seen on only one day is merely counted."""
    nested_rows = [nested for row in rows for nested in row.under]  # Such as a launch's offers.
    events = (event for row in (*rows, *nested_rows) for event in row.members)
    return {event.id for event in events if not event.is_single_day}
