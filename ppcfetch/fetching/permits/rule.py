"""The rule that says whose request is next. It knows neither servers nor the time of day.

Within a class, people take turns, and all commands together count as one person. Within a person's
turn, their requesters alternate. The jobs of one requester go in order, each for up to a minute's
worth of requests. A check that several people want comes in the earliest of their turns.

The archive may block after a dozen requests, and most domains need only one. So before its second
page, a domain's first check in the background lets the next few first checks of its requester read
their first pages.

Background work gets every tenth request, or a busy site would starve it. Either kind alone can use
the whole rate, but background work leaves most of the burst, so that a look-up starts at once.
"""

import re
from collections.abc import Collection, Iterator
from copy import deepcopy
from dataclasses import dataclass, field
from enum import IntEnum

from ppcfetch.pool import Pool

OPERATOR = "operator"
"""Whom the requests of commands belong to."""
BACKGROUND_EVERY = 10
"""At least one request in this many is background work, if any waits."""
FIRSTS_A_MINUTE = 3
"""A person's further first requests take turns with everybody's look-ups."""
MINUTE = 60.0

_GIVES_WAY_TO = 7
"""How many places behind a first check another may be, and still pass it."""
_OF_PERSON = re.compile(r"(?!import:)\w+:([0-9]{1,18})")
_NEVER = 0.0
_TICK = 1e-6


class Urgency(IntEnum):
    """The classes of requests, the most urgent first."""

    FIRST = 1
    """A person waits and has seen nothing yet."""
    LOOK_UP = 2
    """A person waits for more pages."""
    BACKGROUND = 3


def person_of(requester: str) -> str:
    """Return whose turn a requester draws: the number of an account, or `OPERATOR`."""
    found = _OF_PERSON.fullmatch(requester)
    return found[1] if found else OPERATOR


@dataclass(frozen=True, slots=True)
class Claim:
    """The next request of a job, in one person's turn. A shared look-up has one for each person."""

    job: int
    person: str
    requester: str
    """A person's lists, schedule and look-ups take turns within that person's share."""
    urgency: Urgency
    turn: int = 0
    """Its place among the jobs of the same requester."""
    first_check_pages: int | None = None
    """For a domain's first check in the background, the pages so far; None from its second on."""

    def may_pass(self, ahead: "Claim") -> bool:
        """Return whether this is a first page that comes before the second page of `ahead`."""
        return (
            self.first_check_pages == 0
            and ahead.first_check_pages is not None
            and self.requester == ahead.requester
            and 0 < self.turn - ahead.turn <= _GIVES_WAY_TO
        )


@dataclass(slots=True)
class Turns:
    """Who has had permits lately. Times are in seconds."""

    served: dict[str, dict[str, float]] = field(default_factory=dict)
    """By person, when each class and each requester within it last had one."""
    firsts: dict[str, list[float]] = field(default_factory=dict)
    """By person, the times of the last few first requests."""
    since_background: int = 0
    last: float = _NEVER
    used_reserve: bool = False
    """Whether the last permit could come out of the burst that is kept for look-ups."""

    def next(self, claims: Collection[Claim], now: float) -> Claim:
        """Return the claim that gets the next permit."""
        best = min(claims, key=lambda claim: self.rank(claim, now))
        if best.first_check_pages != 1:
            return best
        passing = (claim for claim in claims if claim.may_pass(best))
        return min(passing, key=lambda claim: (claim.turn, claim.job), default=best)

    def rank(self, claim: Claim, now: float) -> tuple[float, ...]:
        """Return what claims are sorted by: the class, then who has waited longest."""
        urgency = self.urgency_of(claim, now)
        return (
            0 if urgency is Urgency.BACKGROUND and self.is_background_due else urgency,
            self.served_at(urgency, claim.person),
            claim.urgency,
            self.served_at(urgency, claim.person, claim.requester),
            claim.turn,
            claim.job,
        )

    def served_at(self, urgency: Urgency, person: str, requester: str = "") -> float:
        """Return when a person, or one of their requesters, last had a permit of a class."""
        return self.served.get(person, {}).get(f"{urgency} {requester}", _NEVER)

    def urgency_of(self, claim: Claim, now: float) -> Urgency:
        """Return the class in which a claim competes at the moment."""
        firsts = self.firsts.get(claim.person, [])
        is_spent = len(firsts) >= FIRSTS_A_MINUTE and firsts[0] > now - MINUTE
        return Urgency.LOOK_UP if claim.urgency is Urgency.FIRST and is_spent else claim.urgency

    @property
    def is_background_due(self) -> bool:
        """Whether background work comes before all other."""
        return self.since_background >= BACKGROUND_EVERY - 1

    def bucket_for(self, claim: Claim) -> Pool:
        """Return as which pool a claim asks the rate limit: bulk leaves a burst for look-ups."""
        can_wait = claim.urgency is Urgency.BACKGROUND and not self.is_background_due
        return Pool.BULK if can_wait else Pool.INTERACTIVE

    def note(self, claim: Claim, now: float) -> None:
        """Remember that a claim got a permit."""
        urgency = self.urgency_of(claim, now)
        self.last = max(now, self.last + _TICK)  # no ties, even if the clock is set back
        served = self.served.setdefault(claim.person, {})
        served[f"{urgency} "] = served[f"{urgency} {claim.requester}"] = self.last
        if urgency is Urgency.FIRST:
            firsts = [*self.firsts.get(claim.person, ()), now]
            self.firsts[claim.person] = firsts[-FIRSTS_A_MINUTE:]
        self.used_reserve = self.bucket_for(claim) is Pool.INTERACTIVE
        self.since_background = 0 if urgency is Urgency.BACKGROUND else self.since_background + 1

    def forget_idle(self, claims: Collection[Claim]) -> None:
        """Forget who waits for nothing and has had no permit for a minute."""
        waiting = {(claim.person, claim.requester) for claim in claims}
        people = {person for person, _ in waiting}
        for person, served in list(self.served.items()):
            for key, at in list(served.items()):
                requester = key.partition(" ")[2]
                waits = (person, requester) in waiting if requester else person in people
                if not waits and at < self.last - MINUTE:
                    del served[key]
            if not served:
                del self.served[person]
                self.firsts.pop(person, None)

    def order(self, claims: Collection[Claim], now: float) -> Iterator[tuple[Claim, Pool]]:
        """Yield one claim of each job with its bucket, in the order in which they get permits."""
        turns, left = deepcopy(self), list(claims)
        while left:
            claim = turns.next(left, now)
            yield claim, turns.bucket_for(claim)
            turns.note(claim, now)
            left = [other for other in left if other.job != claim.job]
