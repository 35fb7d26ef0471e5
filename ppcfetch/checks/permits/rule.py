"""The fair scheduling rule that decides which job may send the next request to the ad archive.

Say that Ann imports a list of 500 domains, and Bob then looks up one domain. Bob should not wait
for Ann's list, and her list should not stall while others keep looking things up. This module is
pure logic, used by `gate` and `forecast`.

A *permit* allows one request, such as that for one page of a check. A *look-up* is a check that a
user waits for. A *requester* is what queued a job, such as `lists:7` for user 7's lists.

1. The most urgent priority class (`Urgency`) goes first. But background work gets every tenth
   permit, or a busy site would starve it.
2. Within a class, users take turns. All commands count as one user.
3. Within a user's turns, their requesters alternate, such as `lists:7` and `schedule:7`.
4. One requester's jobs go in order, each for up to a minute's worth of requests. A check that
   several users want takes the earliest of their turns.
5. In the background, page 2 of a new domain waits for page 1 of the requester's next few new
   domains. Most domains have only one page, and the archive may block us after a dozen requests.
   This does not apply at a provider.

Look-ups or background work alone can use the whole rate. But background work leaves most of the
token bucket in reserve, so that a look-up starts immediately.
"""

import re
from collections.abc import Collection, Iterator
from copy import deepcopy
from dataclasses import dataclass, field
from enum import IntEnum

from ppcfetch.pool import Pool

OPERATOR = "operator"
"""The pseudo-user for requests that belong to no user, such as those of commands."""
BACKGROUND_EVERY = 10
"""At least one request in this many is background work, if any waits."""
FIRST_PAGES_PER_MINUTE = 3
"""A user gets this many `Urgency.FIRST` requests a minute; further ones count as `LOOK_UP`."""
MINUTE = 60.0

_MAX_OVERTAKE = 7
"""A new domain may overtake another from at most this many positions behind."""
_USER_ID_PATTERN = re.compile(r"(?!import:)\w+:([0-9]{1,18})")
"""Matches `lists:7`. The suffix of `import:3049` identifies an import, not a user."""
_NEVER = 0.0
_TICK_SECONDS = 1e-6


class Urgency(IntEnum):
    """The priority classes of requests, the most urgent first."""

    FIRST = 1
    """A user waits for the first page."""
    LOOK_UP = 2
    """A user waits for more pages."""
    BACKGROUND = 3


def user_of(requester: str) -> str:
    """Return the user ID in a requester's name ("7" for `lists:7`), or else `OPERATOR`."""
    match = _USER_ID_PATTERN.fullmatch(requester)
    return match[1] if match else OPERATOR


@dataclass(frozen=True, slots=True)
class PermitRequest:
    """A job's request for its next permit.

    `user` is a user ID or `OPERATOR`. A shared look-up has a request for each waiting user.
    """

    job: int
    user: str
    requester: str
    """What queued the job, such as `lists:7`. The requesters of one user take turns."""
    urgency: Urgency
    turn: int = 0
    """The job's position among the jobs of the same requester."""
    first_check_pages: int | None = None
    """For a background check of a new domain: 0 if this request is for its page 1, and 1 if it is
    for page 2. None for every other request, which neither overtakes nor is overtaken."""

    def may_pass(self, ahead: PermitRequest) -> bool:
        """Return whether this is page 1 of a new domain that may overtake page 2 of `ahead`."""
        if self.first_check_pages != 0 or ahead.first_check_pages is None:
            return False
        positions_behind = self.turn - ahead.turn
        return self.requester == ahead.requester and 0 < positions_behind <= _MAX_OVERTAKE


@dataclass(slots=True)
class PermitTurns:
    """The round-robin state: who has had permits recently. It is stored as JSON.

    Times are Unix timestamps.
    """

    served: dict[str, dict[str, float]] = field(default_factory=dict)
    """When each user last had a permit, by urgency and requester.

    The outer key is the user. The inner key is the urgency's number, a space and the requester:
    "3 lists:7". With an empty requester, it stands for all of the user's requesters."""
    firsts: dict[str, list[float]] = field(default_factory=dict)
    """By user, the times of the last few `Urgency.FIRST` permits."""
    since_background: int = 0
    last: float = _NEVER
    """When the last permit was granted."""
    used_reserve: bool = False
    """Whether the last permit was allowed to use the tokens reserved for look-ups."""

    def next(self, requests: Collection[PermitRequest], now: float) -> PermitRequest:
        """Return the request that gets the next permit."""
        best = min(requests, key=lambda request: self.rank(request, now))
        if best.first_check_pages != 1:
            return best
        # `best` is page 2 of a new domain, which gives way to page 1 of the next few.
        overtaking = [request for request in requests if request.may_pass(best)]
        if not overtaking:
            return best
        return min(overtaking, key=lambda request: (request.turn, request.job))

    def rank(self, request: PermitRequest, now: float) -> tuple[float, ...]:
        """Return a request's sort key. The lowest key gets the next permit."""
        urgency = self.urgency_of(request, now)
        priority: int = urgency
        if urgency is Urgency.BACKGROUND and self.is_background_due:
            priority = 0  # Ahead of every class.
        return (
            priority,
            self.served_at(urgency, request.user),  # The user who was served longest ago.
            request.urgency,  # A first page that counts as LOOK_UP still precedes later pages.
            self.served_at(urgency, request.user, request.requester),
            request.turn,
            request.job,
        )

    def served_at(self, urgency: Urgency, user: str, requester: str = "") -> float:
        """Return when a user, or one of their requesters, last had a permit of this urgency."""
        return self.served.get(user, {}).get(f"{urgency} {requester}", _NEVER)

    def urgency_of(self, request: PermitRequest, now: float) -> Urgency:
        """Return a request's effective urgency, after applying the limit on `FIRST` requests."""
        if request.urgency is not Urgency.FIRST:
            return request.urgency
        first_times = self.firsts.get(request.user, [])
        if len(first_times) >= FIRST_PAGES_PER_MINUTE and first_times[0] > now - MINUTE:
            return Urgency.LOOK_UP
        return Urgency.FIRST

    @property
    def is_background_due(self) -> bool:
        """Whether the next permit is the one that is guaranteed to background work."""
        return self.since_background >= BACKGROUND_EVERY - 1

    def bucket_for(self, request: PermitRequest) -> Pool:
        """Return the pool to pass to the rate limiter. `BULK` cannot use the look-ups' reserve."""
        if request.urgency is Urgency.BACKGROUND and not self.is_background_due:
            return Pool.BULK
        return Pool.INTERACTIVE

    def record_grant(self, request: PermitRequest, now: float) -> None:
        """Record that a request got a permit."""
        urgency = self.urgency_of(request, now)
        self.last = max(now, self.last + _TICK_SECONDS)  # no ties, even if the clock is set back
        served = self.served.setdefault(request.user, {})
        served[f"{urgency} "] = served[f"{urgency} {request.requester}"] = self.last
        if urgency is Urgency.FIRST:
            first_times = [*self.firsts.get(request.user, ()), now]
            self.firsts[request.user] = first_times[-FIRST_PAGES_PER_MINUTE:]
        self.used_reserve = self.bucket_for(request) is Pool.INTERACTIVE
        if urgency is Urgency.BACKGROUND:
            self.since_background = 0
        else:
            self.since_background += 1

    def forget_idle(self, requests: Collection[PermitRequest]) -> None:
        """Drop the users and requesters that are not waiting and had no permit for a minute."""
        waiting = {(request.user, request.requester) for request in requests}
        users = {user for user, _ in waiting}
        for user, served in list(self.served.items()):
            for key, served_at in list(served.items()):
                requester = key.partition(" ")[2]
                if requester:
                    is_waiting = (user, requester) in waiting
                else:  # The entry for the user as a whole.
                    is_waiting = user in users
                if not is_waiting and served_at < self.last - MINUTE:
                    del served[key]
            if not served:
                del self.served[user]
                self.firsts.pop(user, None)

    def order(
        self, requests: Collection[PermitRequest], now: float
    ) -> Iterator[tuple[PermitRequest, Pool]]:
        """Yield one request of each job with its `bucket_for`, in the order of service."""
        turns, remaining = deepcopy(self), list(requests)
        while remaining:
            request = turns.next(remaining, now)
            yield request, turns.bucket_for(request)
            turns.record_grant(request, now)
            remaining = [other for other in remaining if other.job != request.job]
