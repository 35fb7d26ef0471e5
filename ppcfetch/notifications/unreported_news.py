"""Select the news that a subscription has not been sent yet, and the events to keep for later.

Suppose that Oak has cut a price in the ads for 42 towns since the last e-mail, and has begun to use
a new slogan. The 42 *events* are merged into one *row* of news. The slogan may be *deferred* to the
next e-mail, because it may turn out to be part of a launch of 25 ads; see `deferred_events`.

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
    deferred_before = []
    if not period.is_test:
        deferred_before = read_deferred_events(connection, subscription.id, user_id)
    news = read_ranked_news(
        connection,
        AllEvents(followed.with_events, period.event_filter, skipped_until=followed.muted_until),
        user_id,
        extra_events=[*deferred_before, *brand_events],
        prepare=partial(_prepare_for_merging, connection, subscription),
    )
    rows = news.rows
    events = [*news.selected_events, *deferred_before]
    deferred_ids: list[int] = []
    if not (subscription.is_json_webhook or period.is_test):
        rows, deferred_ids = _defer(connection, user_id, rows, events)
    return UnreportedNews(
        rows=rows,
        events=events,
        after_position=_position_before(rows, deferred_before, period),
        deferred_ids=deferred_ids,
        newly_tracked={tracking_began.domain for tracking_began in news.tracking_starts},
    )


def _position_before(
    rows: Sequence[NewsRow], deferred_before: Sequence[Event], period: Period
) -> int:
    """Return the position after which the notification's link to the inbox begins to show events.

    That is normally the period's start. But a deferred event is older, and if the notification
    reports it at last, the inbox must show it too.
    """
    reported_ids = _reported_ids(rows)
    positions = []
    for event in deferred_before:
        if event.position and event.id in reported_ids:
            positions.append(event.position)
    if not positions:
        return period.after_position
    return min(positions) - 1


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
    result = []
    for event in events:
        if event.domain in with_news:
            result.append(event)
        else:  # Either of these two marks would make the event hidden.
            result.append(replace(event, is_side_effect=False, is_uncertain=False))
    return result


def _defer(
    connection: Connection, user_id: int, rows: Sequence[NewsRow], events: Sequence[Event]
) -> tuple[list[NewsRow], list[int]]:
    # A new advertiser waits if its ads may become a launch.
    arrival_ids = select_arrivals_to_defer(connection, rows)
    current_rows = []
    for row in rows:
        if row.id in arrival_ids:
            # Marking the row as known makes it minor, so the notification only counts it. Its parts
            # are dropped, because a row is minor only if they are all known too.
            current_rows.append(replace(row, is_known_to_viewer=True, parts=()))
        else:
            current_rows.append(row)
    reported_ids = _reported_ids(current_rows)
    unreported = [event for event in events if event.id not in reported_ids]
    change_ids = select_changes_to_defer(connection, unreported, user_id)
    return current_rows, change_ids + arrival_ids


def _reported_ids(rows: Sequence[NewsRow]) -> set[int]:
    all_rows = list(rows)
    for row in rows:
        all_rows += row.nested_rows
    reported_ids = set()
    for row in all_rows:
        for event in row.single_events:
            # Text that was seen on only one day is merely counted, so it is still to be reported.
            if not event.is_single_day:
                reported_ids.add(event.id)
    return reported_ids
