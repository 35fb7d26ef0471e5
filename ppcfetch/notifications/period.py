"""The stretch of news that one notification covers."""

from datetime import datetime, timedelta
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.selection import read_last_position
from ppcfetch.notifications.subscriptions import Subscription
from ppcfetch.watches.domain_status import read_now

_TEST_LENGTH = timedelta(days=7)


class Period(NamedTuple):
    """From the previous notification until now; for a test notification, the last week."""

    since: datetime
    now: datetime
    after_position: int  # The serial number of the last event that is already reported.
    last_position: int  # The serial number of the newest event.
    is_test: bool

    @property
    def event_filter(self) -> EventFilter:
        """Selects events by serial number, since a clock that is set back would repeat news."""
        if self.is_test:
            return EventFilter(known_after=self.since)
        return EventFilter(after=self.after_position)


def read_period(connection: Connection, subscription: Subscription, *, is_test: bool) -> Period:
    """Return the period of a subscription's next notification."""
    now, last_position = read_now(connection), read_last_position(connection)
    if is_test:
        return Period(now - _TEST_LENGTH, now, 0, last_position, is_test=True)
    since, after_position = subscription.notified_until, subscription.notified_position
    return Period(since, now, after_position, last_position, is_test=False)
