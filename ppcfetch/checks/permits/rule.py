"""The fair scheduling rule that decides which job may send the next request to the ad archive.

It is pure logic, used by `gate` and `forecast`. A permit allows one request, such as that for one
page of a check. A look-up is a check that a user waits for.

- Within a priority class (`Urgency`), users take turns; all commands count as one user. Within a
  user's turn, their requesters, such as `lists:7` and `schedule:7`, alternate. One requester's jobs
  go in order, each for up to a minute's worth of requests. A check that several users want takes
  the earliest of their turns.
- Before its second page, a domain's first check in the background lets its requester's next few
  first checks read their first pages. Most domains have only one, and the archive may block us
  after a dozen requests. This does not apply at a provider.
- Background work gets every tenth request, or a busy site would starve it. Either kind alone can
  use the whole rate, but background work leaves most of the token bucket in reserve, so that a
  look-up starts immediately.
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
"""A first check may overtake another from at most this many positions behind."""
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
    """The pages read (0 or 1) by a domain's first check in the background; otherwise None."""

    def may_pass(self, ahead: PermitRequest) -> bool:
        """Return whether this is a first page that may overtake the second page of `ahead`."""
        return (
            self.first_check_pages == 0
            and ahead.first_check_pages is not None
            and self.requester == ahead.requester
            and 0 < self.turn - ahead.turn <= _MAX_OVERTAKE
        )


@dataclass(slots=True)
class PermitTurns:
    """The round-robin state: who has had permits recently. Times are in seconds."""

    served: dict[str, dict[str, float]] = field(default_factory=dict)
    """When each user last had a permit, by urgency and requester.

    `served["7"]["3 "]` is the time of user 7's last permit of urgency 3, and `served["7"]["3
    lists:7"]` that of the last such permit for their lists."""
    firsts: dict[str, list[float]] = field(default_factory=dict)
    """By user, the times of the last few `Urgency.FIRST` permits."""
    since_background: int = 0
    """The number of permits granted since the last background permit."""
    last: float = _NEVER
    used_reserve: bool = False
    """Whether the last permit was allowed to use the tokens reserved for look-ups."""

    def next(self, requests: Collection[PermitRequest], now: float) -> PermitRequest:
        """Return the request that gets the next permit."""
        best = min(requests, key=lambda request: self.rank(request, now))
        if best.first_check_pages != 1:
            return best
        # `best` is the second page of a first check, which gives way to other first pages.
        overtaking = (request for request in requests if request.may_pass(best))
        return min(overtaking, key=lambda request: (request.turn, request.job), default=best)

    def rank(self, request: PermitRequest, now: float) -> tuple[float, ...]:
        """Return a request's sort key: its priority class, then who was served longest ago."""
        urgency = self.urgency_of(request, now)
        has_guaranteed_turn = urgency is Urgency.BACKGROUND and self.is_background_due
        return (
            0 if has_guaranteed_turn else urgency,
            self.served_at(urgency, request.user),
            request.urgency,
            self.served_at(urgency, request.user, request.requester),
            request.turn,
            request.job,
        )

    def served_at(self, urgency: Urgency, user: str, requester: str = "") -> float:
        """Return when a user, or one of their requesters, last had a permit of this urgency."""
        return self.served.get(user, {}).get(f"{urgency} {requester}", _NEVER)

    def urgency_of(self, request: PermitRequest, now: float) -> Urgency:
        """Return a request's effective urgency, after applying the limit on `FIRST` requests."""
        first_times = self.firsts.get(request.user, [])
        at_limit = len(first_times) >= FIRST_PAGES_PER_MINUTE and first_times[0] > now - MINUTE
        return Urgency.LOOK_UP if request.urgency is Urgency.FIRST and at_limit else request.urgency

    @property
    def is_background_due(self) -> bool:
        """Whether the next permit is the one that is guaranteed to background work."""
        return self.since_background >= BACKGROUND_EVERY - 1

    def bucket_for(self, request: PermitRequest) -> Pool:
        """Return the pool to pass to the rate limiter. `BULK` cannot use the look-ups' reserve."""
        can_wait = request.urgency is Urgency.BACKGROUND and not self.is_background_due
        return Pool.BULK if can_wait else Pool.INTERACTIVE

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
        self.since_background = 0 if urgency is Urgency.BACKGROUND else self.since_background + 1

    def forget_idle(self, requests: Collection[PermitRequest]) -> None:
        """Drop the users and requesters that are not waiting and had no permit for a minute."""
        waiting = {(request.user, request.requester) for request in requests}
        users = {user for user, _ in waiting}
        for user, served in list(self.served.items()):
            for key, served_at in list(served.items()):
                requester = key.partition(" ")[2]
                is_waiting = (user, requester) in waiting if requester else user in users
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
