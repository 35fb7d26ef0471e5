"""Decide which checks may use a provider's searches now, so that few are left half read.

Say that ten shops of seven pages wait, and 41 searches are left. If all ten start, none is read to
its end. An interrupted check also costs more, and may miss ads. So each check reserves the searches
that it needs, and starts only if they fit into the *room*: what is left of the hourly limit or of
the plan, whichever is less. A check that does not fit lets smaller ones pass.

Waiting does not help every check; see `Room.is_worth_waiting`. The others start although they do
not fit, but each requester runs only one of them at a time.

Checks that a user waits for (`Urgency.LOOK_UP`) go before background work, and their first pages
(`Urgency.FIRST`) go before everything else.

The `gate` enforces the rule, and `shortage` explains the waits that it causes.
"""

from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass
from datetime import datetime, timedelta
from sys import maxsize

from sqlalchemy import Connection

from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.checks.permits.hourly_limit import HourlyUsage, read_hourly_usage
from ppcfetch.checks.permits.rule import PermitRequest, Urgency

MAX_WAIT_FOR_HOUR = timedelta(hours=6)
"""On a site that is never idle, a check that needs most of an hour would otherwise never start."""


@dataclass(frozen=True, slots=True)
class Need:
    """The searches that a job needs until it ends, or until it stops at its ceiling."""

    request: PermitRequest
    searches: int
    waits_since: datetime
    is_known: bool = True
    """If false, `searches` is the most that the job may use."""
    has_begun: bool = False

    @property
    def urgency(self) -> Urgency:
        """The priority class of the job's next search."""
        return self.request.urgency


@dataclass(frozen=True, slots=True)
class Room:
    """The searches that a provider allows at the time `now`."""

    now: datetime
    hour: HourlyUsage
    plan_left: int
    plan_size: int

    def free_for(self, urgency: Urgency) -> int:
        """Return how many searches of this urgency may be sent now."""
        return min(self.hour.room_for(urgency), self.plan_left)

    def earliest_search(self, urgency: Urgency) -> datetime | None:
        """Return when the hour next has room for a search of this urgency; None if it has now."""
        wait = self.hour.wait_for(1, urgency)
        if not wait:
            return None
        return self.now + wait

    def is_worth_waiting(self, need: Need) -> bool:
        """Return whether a job should wait until there is room for all its searches."""
        if need.urgency is Urgency.FIRST or need.has_begun or not need.is_known:
            return False
        if need.searches > min(self.hour.limit_for(need.urgency), self.plan_size):
            return False  # It will never fit.
        if need.searches > self.plan_left:
            return True  # It will fit once the plan renews, however long that takes.
        return self.now - need.waits_since < MAX_WAIT_FOR_HOUR

    def set_aside(self, needs: Collection[Need]) -> dict[int, int]:
        """Return the IDs of the jobs that may send searches now, with the searches kept for each.

        Say that there is room for 12. A check that has begun needs 4, and two waiting checks need 9
        and 7. The begun check gets 4, the 9 do not fit into the remaining 8, and the 7 do.
        """
        # A requester, such as `lists:7`, counts separately in each priority class.
        requesters = {(need.urgency, need.request.requester) for need in needs}
        requesters_per_urgency = Counter(urgency for urgency, _requester in requesters)
        served_requesters = set[tuple[Urgency, str]]()
        reserved: dict[int, int] = {}
        for need in sorted(needs, key=self._rank):
            requester = (need.urgency, need.request.requester)
            free = self.free_for(need.urgency) - sum(reserved.values())
            if free <= 0:
                continue

            if need.urgency is Urgency.FIRST:  # Only the first page is this urgent.
                searches = 1
            elif need.searches <= free:
                searches = need.searches
            elif requester in served_requesters or self.is_worth_waiting(need):
                continue
            else:
                # The job starts although it does not fit. It will be interrupted anyway, so it
                # takes only its requester's share.
                searches = max(free // requesters_per_urgency[need.urgency], 1)
            reserved[need.request.job] = searches
            served_requesters.add(requester)
        return reserved

    def _rank(self, need: Need) -> tuple[int, bool, bool, int, int, int]:
        is_look_up = need.urgency is Urgency.LOOK_UP
        is_oversized_look_up = is_look_up and need.searches > self.free_for(need.urgency)
        searches_to_finish = need.searches if need.has_begun else 0
        return (
            need.urgency,
            is_oversized_look_up,  # It cannot finish now, so it must not keep a small one waiting.
            not need.has_begun,  # Jobs that have begun go first,
            searches_to_finish,  # and among them the one that is nearest to its end.
            need.request.turn,  # The job's position among its requester's jobs.
            need.request.job,
        )


def read_room(connection: Connection, quota: Quota) -> Room:
    """Return the room at the time of `quota`."""
    hour = read_hourly_usage(connection, quota)
    if quota.renews_early:
        # The provider sells another month as soon as the last search is used. A check that waited
        # for the renewal would prevent it, so the plan counts as unlimited.
        return Room(quota.now, hour, plan_left=maxsize, plan_size=maxsize)
    plan_size = max(quota.per_month or 0, quota.left_at_start)
    return Room(quota.now, hour, quota.searches_left, plan_size)
