"""Decide which of one user's due checks start in a sweep (one round of the scheduler).

After an outage, all of Ada's domains are due at once. Checking them together could use up her share
of the provider's paid searches weeks before the plan renews. So `selection` asks her `SweepBudget`
about each check: first about the first checks that she has agreed to pay for, and then about the
*repeated checks* that keep her other domains up to date.

A check that is not chosen stays due, and is considered again in the next sweep.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from ppcfetch.checks.billing.domain_size import DomainSize
from ppcfetch.checks.billing.price import with_margin
from ppcfetch.checks.lifecycle.check import CheckDepth
from ppcfetch.watches.budget.check_plan import CheckBudget, CheckPlan, DueDomain
from ppcfetch.watches.budget.domain_shares import Demand, DomainShares
from ppcfetch.watches.budget.first_checks import (
    FirstCheckBudget,
    RemainingSearches,
    Start,
    estimate_first_check,
)
from ppcfetch.watches.budget.fitting import continuation_ceiling, fit_check


@dataclass(frozen=True, slots=True)
class ChecksInProgress:
    """A user's queued or running automatic checks that are *large* (above the default ceiling)."""

    searches: int = 0
    """The searches that those checks may still use."""
    has_first_check: bool = False
    """Whether one of them is a first check that has had no error and waits at no limit."""


class SweepBudget:
    """Tracks one user's searches during a sweep.

    A repeated check has to pass two tests:

    - It fits into what its domain may use of the user's share (`DomainShares.limit_by_domain`),
      less the searches that are already *reserved* for other checks.
    - The user has spent fewer than `per_day` searches in the last 24 hours. This test ignores what
      was spent on costlier checks, because those were saved up for over days: 40 searches for one
      large domain must not delay a domain that costs 1.
    """

    def __init__(
        self,
        shares: DomainShares,
        in_progress: ChecksInProgress,
        *,
        per_day: float,
        spent_today: int,
    ) -> None:
        self._shares = shares
        self._running = in_progress
        self._per_day = per_day
        self._limit_by_domain = shares.limit_by_domain()
        self._skipped_domains = shares.waiting_for_renewal()
        self._spent_by_cost = _spending_by_check_cost(shares.demands.values(), spent_today)
        # The searches set aside for a running first check, and then for the checks of this sweep.
        self._reserved = 0
        if in_progress.has_first_check:
            self._reserved = in_progress.searches

    @property
    def deferred_domains(self) -> Collection[str]:
        """The domains that get no repeated check in this sweep."""
        return [name for name in self._shares.demands if not self._may_check_now(name)]

    def start_first_check(
        self,
        agreed: Sequence[DueDomain],
        sizes: Mapping[str, DomainSize],
        claimable_shares: DomainShares,
        budget: CheckBudget,
    ) -> DueDomain | None:
        """Return the cheapest agreed first check that fits; None if none fits or one is running.

        `claimable_shares` has all the searches that the user could claim; see
        `Shares.for_first_check`.
        """
        due_by_name = {}
        costs = {}
        for due in agreed:
            if due.stopped:
                due_by_name[due.domain.name] = due
                costs[due.domain.name] = estimate_first_check(sizes[due.domain.name], due.stopped)
        first_checks = FirstCheckBudget(claimable_shares, costs, budget.per_day)

        affordable = []
        for name in first_checks.cheapest_first:
            start = first_checks.earliest_start(name)
            if start is Start.NOW:
                affordable.append(name)
            elif start is Start.AFTER_RENEWAL and first_checks.keeps_cursor(name):
                self._skipped_domains.add(name)

        if self._running.has_first_check:
            self._reserve_for_first_checks(affordable, costs)
            return None
        # One search of today's allowance is enough to start. The whole check might never fit,
        # because repeated checks keep using the allowance.
        if budget.left_today == 0:
            return None

        for position, name in enumerate(affordable):
            due = due_by_name[name]
            cost = costs[name].to_continue
            limit = first_checks.limit(name, taken=self._running.searches)
            if due.stopped and cost <= limit:
                self._reserve_for_first_checks(affordable[position:], costs)
                ceiling = continuation_ceiling(due.stopped, sizes[name], due.agreed_requests, limit)
                return replace(due, plan=CheckPlan(cost, ceiling, continues=due.stopped))
        return None

    def _reserve_for_first_checks(
        self, domains: Iterable[str], costs: Mapping[str, RemainingSearches]
    ) -> None:
        """Set searches aside for first checks that start now, or are in line behind another."""
        for name in domains:
            self._reserved += with_margin(costs[name].to_continue)
            # A repeated check would replace the first check, whose pages would be paid for again.
            self._skipped_domains.add(name)

    def fit(
        self,
        due: DueDomain,
        size: DomainSize,
        depth: CheckDepth,
        budget: CheckBudget,
        *,
        is_too_large: bool,
    ) -> CheckPlan | None:
        """Plan a domain's repeated check and reserve its searches; None if the domain must wait."""
        name = due.domain.name
        if name not in self._shares.demands or not self._may_check_now(name):
            return None
        usual_cost = self._shares.demands[name].cost

        def limit_for_cost(cost: int) -> float:
            """Return the searches that the domain may use, given what its check would cost."""
            if not due.stopped and cost <= usual_cost:
                return self._limit_by_domain[name]
            if is_too_large:
                return 0
            return self._shares.available_for(name, cost)

        # `fit_check` weighs checks of different costs, so it gets the function and not one limit.
        candidate = due
        if size.checked_at is None:
            # Only `start_first_check` may continue a first check that has stopped at a limit.
            candidate = replace(due, may_continue=False)
        reserved = self._reserved_or_running
        domain_budget = replace(budget, paid_share=limit_for_cost, reserved=reserved)
        plan = fit_check(candidate, size, depth, domain_budget)
        if plan:
            self._reserved += plan.requests
            self._spent_by_cost[usual_cost] += plan.requests
        return plan

    @property
    def _reserved_or_running(self) -> int:
        return max(self._reserved, self._running.searches)

    def _may_check_now(self, name: str) -> bool:
        """Return whether a domain's check fits both today's rate and the unreserved searches."""
        if name in self._skipped_domains:
            return False
        check_cost = self._shares.demands[name].cost

        spent_today = 0
        for cost, spent in self._spent_by_cost.items():
            if cost <= check_cost:
                spent_today += spent
        if spent_today >= self._per_day:
            return False

        reserved = self._reserved
        is_large = check_cost > self._shares.default_ceiling
        if is_large:
            reserved = self._reserved_or_running
        return reserved == 0 or check_cost <= self._limit_by_domain[name] - reserved


def _spending_by_check_cost(demands: Iterable[Demand], spent_today: int) -> Counter[int]:
    """Split the searches of the last 24 hours by the cost of the checks that used them.

    If 8 of 11 searches went on a domain whose check costs 5, the result is {5: 5, 1: 3}. A domain
    with costly checks, or with a recent first check, counts with at most one check. All other
    spending goes under cost 1.
    """
    spent_by_cost = Counter[int]()
    unassigned = spent_today
    for demand in demands:
        if demand.cost > 1 or demand.had_first_check:
            domain_spent = min(demand.used_today, unassigned)
            spent_by_cost[demand.cost] += min(domain_spent, demand.cost)
            unassigned -= domain_spent
    spent_by_cost[1] += unassigned
    return spent_by_cost
