"""Keep to a provider's hourly limit, by counting the searches of the last 60 minutes.

Searches are sent at once while the hour has room. They are counted in the table `spending`, so the
count covers all workers and proxies, and survives the loss of Redis's data.

Less urgent work stops earlier. With a limit of 50, background work stops after 40 searches and
look-ups after 45, which leaves 5 for the first pages of look-ups.

The `gate` makes jobs wait for room, and `forecast` says for how long. Several threads may pass the
gate at the same moment, so the `meter` counts again under a lock.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from math import ceil

from sqlalchemy import Connection, text

from ppcfetch.archive.postgres.quota import Quota, read_quota
from ppcfetch.checks.permits.rule import PermitRequest, Urgency

WINDOW = timedelta(hours=1, seconds=5)
"""How long a search counts. We record it before we send it, so the provider's hour ends later."""
_DEFAULT_LIMIT = 50
"""The hourly limit to assume if a provider does not report one."""
_MAX_LOOK_UP_RESERVE = 40
_MAX_FIRST_PAGE_RESERVE = 5
_MAX_LOOK_UPS_AT_ONCE = 3

# One row for each minute in which searches were sent, the oldest first.
_SELECT_RECENT_SEARCHES = text("""
SELECT max(sent_at) AS last_sent_at, sum(searches) AS searches FROM spending
WHERE sent_at > :since
    -- If the clock has been set back by days, the searches of those days must not stop all work.
    AND sent_at < :until
GROUP BY date_trunc('minute', sent_at) ORDER BY last_sent_at
""")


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
        match urgency:
            case Urgency.BACKGROUND:
                return self.limit - look_up_reserve
            case Urgency.LOOK_UP:
                return self.limit - min(ceil(look_up_reserve / 2), _MAX_FIRST_PAGE_RESERVE)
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
        full_hours, searches_before = divmod(searches - 1, limit)
        excess = self.used + searches_before + 1 - limit
        wait = timedelta(0)
        for delay, expiring in self.expiries:
            if excess <= 0:
                break
            wait, excess = delay, excess - expiring
        return wait + full_hours * WINDOW

    def allowed_requests(
        self, requests: Collection[PermitRequest], max_searches: Mapping[int, int]
    ) -> Iterator[PermitRequest]:
        """Yield the requests that may be sent now. `max_searches` is what each job may still use.

        A check that the end of the hour interrupts costs more, and may miss ads. So a requester's
        jobs run side by side only while its part of the room is enough for all of them to finish.
        Otherwise they run one after the other, and only one is interrupted. Nothing but a lack of
        room delays the first page of a look-up.
        """
        lines = defaultdict[tuple[Urgency, str], list[PermitRequest]](list)
        for request in sorted(requests, key=lambda request: (request.turn, request.job)):
            if self.room_for(request.urgency):
                lines[request.urgency, request.requester].append(request)
        for (urgency, _requester), line in lines.items():
            room = self.room_for(urgency) // len(lines)
            for position, request in enumerate(line):
                room -= max_searches[request.job]
                if position == 0 or room >= 0 or urgency is Urgency.FIRST:
                    yield request


def without_mass_first_pages(requests: Sequence[PermitRequest]) -> list[PermitRequest]:
    """Treat the first pages of a user with many unfinished look-ups like their other pages.

    One button can request look-ups of a whole list. Those must neither use up the searches that are
    reserved for first pages, nor all be left half done.
    """
    look_ups = Counter(
        request.user for request in requests if request.urgency is not Urgency.BACKGROUND
    )
    return [
        replace(request, urgency=Urgency.LOOK_UP)
        if request.urgency is Urgency.FIRST and look_ups[request.user] > _MAX_LOOK_UPS_AT_ONCE
        else request
        for request in requests
    ]


def background_searches_per_day(quota: Quota) -> int:
    """Return the most searches that the hourly limit allows background work in a day."""
    return 24 * HourlyUsage(_limit_of(quota)).limit_for(Urgency.BACKGROUND)


def read_look_up_wait(connection: Connection) -> timedelta:
    """Return how long a user's request waits for room in the hour; zero without a provider."""
    quota = read_quota(connection)
    if quota is None:
        return timedelta(0)
    return read_hourly_usage(connection, quota).wait_for(1, Urgency.LOOK_UP)


def read_hourly_usage(connection: Connection, quota: Quota) -> HourlyUsage:
    """Return the searches that count against the hourly limit at the time of `quota`."""
    since = quota.now - WINDOW
    rows = connection.execute(
        _SELECT_RECENT_SEARCHES, {"since": since, "until": quota.now + WINDOW}
    )
    expiries = [(row.last_sent_at - since, row.searches) for row in rows]
    return HourlyUsage(_limit_of(quota), expiries)


def _limit_of(quota: Quota) -> int:
    return quota.per_hour or _DEFAULT_LIMIT
