"""Keep to a provider's hourly limit, by counting the searches of the last 60 minutes.

Searches are sent at once while the hour has room. They are counted in the table `spending`, so the
count covers all workers and proxies, and survives the loss of Redis's data.

Less urgent work stops earlier. With a limit of 50, background work stops after 40 searches and
look-ups after 45, which leaves 5 for the first pages of look-ups.

This module only counts. `permits.room` decides which jobs get the searches that are left, and
`permits.gate` makes the others wait. Several threads may pass the gate at the same moment, so
`billing.meter` counts again under a lock.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from math import ceil

from sqlalchemy import Connection

from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.checks.permits.rule import Urgency
from ppcfetch.infrastructure.database.sql import run_sql

WINDOW = timedelta(hours=1, seconds=5)
"""How long a search counts. We record it before we send it, so the provider's hour ends later."""
_DEFAULT_LIMIT = 50
_MAX_LOOK_UP_RESERVE = 40
"""Background work leaves a fifth of the limit to look-ups, but at most this many searches."""
_MAX_FIRST_PAGE_RESERVE = 5
"""Half of the look-ups' reserve is only for first pages, but at most this many searches."""


@dataclass(frozen=True, slots=True)
class HourlyUsage:
    """A provider's hourly limit, and the searches that count against it at the moment."""

    limit: int
    expiries: Sequence[tuple[timedelta, int]] = ()
    """Pairs of a delay and the number of searches that stop counting then, the soonest first."""

    @property
    def used(self) -> int:
        """The number of searches in the last hour."""
        return sum(searches for _delay, searches in self.expiries)

    def limit_for(self, urgency: Urgency) -> int:
        """Return the number of searches in the last hour at which work of this urgency stops."""
        look_up_reserve = min(self.limit // 5, _MAX_LOOK_UP_RESERVE)
        first_page_reserve = min(ceil(look_up_reserve / 2), _MAX_FIRST_PAGE_RESERVE)
        match urgency:
            case Urgency.BACKGROUND:
                return self.limit - look_up_reserve
            case Urgency.LOOK_UP:
                return self.limit - first_page_reserve
            case Urgency.FIRST:
                return self.limit

    def room_for(self, urgency: Urgency) -> int:
        """Return how many searches of this urgency may be sent now."""
        return max(self.limit_for(urgency) - self.used, 0)

    def wait_for(self, searches: int, urgency: Urgency) -> timedelta:
        """Return how long the last of so many searches waits, if each is sent when there is room.

        If 40 of 50 were sent ten minutes ago, the next 40 background searches wait 50 minutes, and
        the 41st waits an hour more.
        """
        limit = self.limit_for(urgency)
        # Each full batch of `limit` searches before the last search delays it by an hour.
        full_hours, searches_before = divmod(searches - 1, limit)
        # The remaining searches can be sent once this many of the counted ones have expired.
        must_expire = self.used + searches_before + 1 - limit
        wait = timedelta(0)
        for delay, expiring in self.expiries:
            if must_expire <= 0:
                break
            wait = delay
            must_expire -= expiring
        return wait + full_hours * WINDOW


def background_searches_per_day(quota: Quota) -> int:
    """Return the most searches that the hourly limit allows background work in a day."""
    return 24 * HourlyUsage(_limit_of(quota)).limit_for(Urgency.BACKGROUND)


def read_hourly_usage(connection: Connection, quota: Quota) -> HourlyUsage:
    """Return the searches that count against the hourly limit at the time of `quota`."""
    since = quota.now - WINDOW
    until = quota.now + WINDOW
    select_searches_by_minute = t"""
        SELECT max(sent_at) AS last_sent_at, sum(searches) AS searches
        FROM spending
        WHERE sent_at > {since}
            -- If the clock was set back by days, the searches of those days must not stop all work.
            AND sent_at < {until}
        -- Pages name the minute in which a row expires, so all its searches must expire in it.
        GROUP BY date_trunc('minute', sent_at + CAST({WINDOW} AS interval))
        ORDER BY last_sent_at
    """
    rows = run_sql(connection, select_searches_by_minute)
    expiries = [(row.last_sent_at - since, row.searches) for row in rows]
    return HourlyUsage(_limit_of(quota), expiries)


def _limit_of(quota: Quota) -> int:
    return quota.per_hour or _DEFAULT_LIMIT
