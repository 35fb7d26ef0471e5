"""The arithmetic of dividing a provider's plan of paid searches among users.

Say 800 searches remain for automatic checks until the plan renews. Ada's checks need 100, and Bob's
need 900. Each is *assured* of an equal part, 400. Bob may also use what Ada does not need, so their
*shares* are 100 and 700. If Bob needed only 500, then 200 searches would be *spare*.

If Ada has agreed to pay for a large domain's first check, and it can start, its cost is *reserved*
before the other searches are divided. Running checks come first, and then the oldest agreements.

`plan_share` reads the inputs and stores the result. Integer keys are user IDs.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import groupby
from math import ceil, inf
from typing import NamedTuple

from ppcfetch.archive.pace import DEFAULT_SEARCH_CEILING
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.watches.budget.attempts import AgreedAttempt
from ppcfetch.watches.budget.domain_shares import Demand, DomainShares
from ppcfetch.watches.budget.first_checks import RemainingSearches, Start, forecast_first_checks
from ppcfetch.watches.budget.share import divide_remaining
from ppcfetch.watches.budget.sweep_budget import ChecksInProgress

_EPSILON = 1e-6
"""Absorbs floating-point errors when a share is rounded to whole searches."""

type DemandsByUser = Mapping[int, Mapping[str, Demand]]
"""What the repeated checks of each domain cost, by user ID and domain."""


@dataclass(frozen=True, slots=True)
class Division:
    """How the searches of one billing period are divided among users."""

    left: Mapping[int, float]
    """Each user's remaining searches, including an equal part of the spare searches."""
    spare: float
    assured: Mapping[int, float] = field(default_factory=dict)
    """What each user would get if everybody's need were unlimited."""
    needs: Mapping[int, float] = field(default_factory=dict)
    """The searches that each user's repeated checks need until the period ends."""
    used: Mapping[int, int] = field(default_factory=dict)
    """The automatic searches that each user has already spent in the period."""
    reserved: Mapping[int, float] = field(default_factory=dict)
    """The part of `left` that is set aside for first checks."""

    @classmethod
    def divide(
        cls,
        searches: float,
        needs: Mapping[int, float],
        used: Mapping[int, int],
        reserved: Mapping[int, float] | None = None,
    ) -> Division:
        """Divide the remaining `searches`, counting what each user has used or reserved."""
        users = {*needs, *used}
        reserved = reserved or {}
        all_needs = {user: needs.get(user, 0) for user in users}
        reserves = {user: reserved.get(user, 0) for user in users}
        committed = {user: used.get(user, 0) + reserves[user] for user in users}
        unreserved = max(searches - sum(reserves.values()), 0)

        granted = divide_remaining(unreserved, all_needs, committed)
        spare = max(unreserved - sum(granted.values()), 0)
        unlimited_needs = dict.fromkeys(all_needs, inf)
        equal_parts = divide_remaining(unreserved, unlimited_needs, committed)

        left = {}
        assured = {}
        for user in users:
            left[user] = reserves[user] + granted[user] + spare / len(users)
            assured[user] = reserves[user] + equal_parts[user]
        return cls(left, spare, assured, used=used, needs=all_needs, reserved=reserves)

    @property
    def exhausted_users(self) -> list[int]:
        """The IDs of the users who have no search left."""
        return [user for user in self.left if not self.whole_searches_left(user)]

    def whole_searches_left(self, user_id: int) -> int:
        """Return a user's remaining searches, rounded up."""
        return ceil(self.left[user_id] - _EPSILON)

    def searches_with_spare(self, user_id: int, spare: float) -> float:
        """Return a user's searches if they get `spare` in place of their equal part of it."""
        equal_part_of_spare = self.spare / len(self.left)
        searches = self.left[user_id] - equal_part_of_spare + max(spare, 0)
        return max(searches, self.assured.get(user_id, 0))

    def max_searches_for(self, user_id: int) -> float:
        """Return the searches that a user would get if their need were unlimited."""
        needs = {**self.needs, user_id: inf}
        division = self.divide(sum(self.left.values()), needs, self.used, self.reserved)
        return division.left[user_id] + _EPSILON


@dataclass(frozen=True, slots=True)
class Shares:
    """The division of the plan, with what the scheduler needs to turn it into checks."""

    this_period: Division
    next_period: Division
    """The searches of a whole billing period, once the plan has renewed."""
    demands: DemandsByUser = field(default_factory=dict)
    default_ceiling: int = DEFAULT_SEARCH_CEILING
    """The most searches that a check may use without agreement. A costlier check is *large*."""
    too_large: Collection[str] = ()
    """The domains that get only their newest page, because they fit into no watcher's share."""
    in_progress: Mapping[int, ChecksInProgress] = field(default_factory=dict)
    """Each user's large scheduled checks that are queued or running."""
    attempts: Sequence[AgreedAttempt] = ()
    """The first checks that users have agreed to pay for, the oldest agreement first."""

    def domain_shares(self, user_id: int, days_left: float, spare: float) -> DomainShares:
        """Return a user's share with `spare` of the spare searches, to divide among domains."""
        searches = self.this_period.searches_with_spare(user_id, spare)
        demands = self.demands.get(user_id, {})
        period_searches = 0.0
        if demands:
            period_searches = self.next_period.searches_with_spare(user_id, self.next_period.spare)
        return DomainShares(
            demands,
            searches=searches,
            days=days_left,
            default_ceiling=self.default_ceiling,
            period_searches=max(period_searches, searches),
            had_first_check=any(demand.had_first_check for demand in demands.values()),
        )

    def for_first_check(self, user_id: int, days_left: float) -> DomainShares:
        """Return a user's `DomainShares` with all searches not assured or reserved to others."""
        searches = self.this_period.max_searches_for(user_id)
        period_searches = self.next_period.max_searches_for(user_id)
        shares = self.domain_shares(user_id, days_left, spare=0)
        return replace(shares, searches=searches, period_searches=max(period_searches, searches))


class Reservations(NamedTuple):
    """The searches set aside for first checks."""

    searches_by_user: dict[int, float]
    regular_cost_by_domain: dict[str, int]
    """The searches of each later check, once the first is complete."""


def reserve_first_checks(shares: Shares, days: float, daily_allowance: int | None) -> Reservations:
    """Return the reservations for the `days` until the plan renews."""
    attempts = []
    for attempt in shares.attempts:
        is_watched = attempt.check.domain.name in shares.demands.get(attempt.user_id, ())
        if is_watched and not attempt.failure:
            attempts.append(attempt)

    # Running first checks come first.
    reserved = defaultdict[int, float](float)
    payer_by_domain: dict[str, int] = {}
    for attempt in attempts:
        running = shares.in_progress.get(attempt.user_id, ChecksInProgress())
        if attempt.state is CheckState.ACTIVE and running.has_first_check:
            unreserved = sum(shares.this_period.left.values()) - sum(reserved.values())
            needed = min(attempt.check.remaining.to_continue, running.searches)
            reserved[attempt.user_id] += min(needed, unreserved)
            payer_by_domain[attempt.check.domain.name] = attempt.user_id

    # If Ada agreed both before and after Bob, she comes up twice. Her costs accumulate, so her
    # second forecast covers all her agreements.
    costs_by_user = defaultdict[int, dict[str, RemainingSearches]](dict)
    for user, consecutive_attempts in groupby(attempts, lambda attempt: attempt.user_id):
        costs = costs_by_user[user]
        for attempt in consecutive_attempts:
            costs[attempt.check.domain.name] = attempt.check.remaining
        for name, payer in payer_by_domain.items():
            if payer != user:
                costs.pop(name, None)  # Another user already pays for this domain.

        with_reservations = replace(shares.this_period, reserved=reserved)
        before = replace(shares, this_period=with_reservations).for_first_check(user, days)
        starts, after = forecast_first_checks(before, costs, daily_allowance)
        reserved[user] = max(reserved[user], before.searches - after.searches)
        for name, start in starts.items():
            if start is Start.NOW:
                payer_by_domain[name] = user

    regular_costs = {}
    for name, payer in payer_by_domain.items():
        regular_costs[name] = costs_by_user[payer][name].regular
    return Reservations(dict(reserved), regular_costs)
