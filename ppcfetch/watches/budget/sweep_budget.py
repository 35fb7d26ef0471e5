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
from ppcfetch.watches.budget.first_checks import FirstCheckBudget, Start, estimate_first_check
from ppcfetch.watches.budget.fitting import continuation_ceiling, fit_check


@dataclass(frozen=True, slots=True)
class ChecksInProgress:
    """A summary of a user's large automatic checks that are in progress."""

    searches: int = 0
    """The searches that those checks may still use."""
    has_first_check: bool = False
    """Whether one of them is a first check that is neither backing off nor at a limit."""


class SweepBudget:
    """Tracks one user's searches during a sweep.

    A repeated check has to pass two tests:

    - The user has spent fewer than `per_day` searches in the last 24 hours. Only checks that cost
      no more than this one count. An expensive check was saved up for over days, so 40 searches
      for one large domain must not delay a domain that costs 1.
    - The check fits its domain's limit, after the searches that are reserved for other checks.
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
        self._skipped_domains = shares.waiting()
        self._spent_by_cost = _group_spending(shares.demands.values(), spent_today)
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
        first_check_shares: DomainShares,
        budget: CheckBudget,
    ) -> DueDomain | None:
        """Return the cheapest agreed first check that fits; None if none fits or one is running.

        `first_check_shares` has all the searches that the user could claim; see
        `Shares.for_first_check`.
        """
        due_by_name = {}
        stopped_checks = {}
        costs = {}
        for due in agreed:
            if due.stopped:
                name = due.domain.name
                due_by_name[name] = due
                stopped_checks[name] = due.stopped
                costs[name] = estimate_first_check(sizes[name], due.stopped)
        first_checks = FirstCheckBudget(first_check_shares, costs, budget.per_day)

        # One search of today's allowance is enough to start. The whole check might never fit,
        # because repeated checks keep using the allowance.
        is_allowance_used_up = budget.left_today == 0
        started = None
        for name in first_checks.cheapest_first:
            start = first_checks.earliest_start(name)
            if start is Start.AFTER_RENEWAL and first_checks.keeps_cursor(name):
                self._skipped_domains.add(name)
            if start is not Start.NOW:
                continue

            cost = costs[name].to_continue
            if started is None and not self._running.has_first_check:
                limit = first_checks.limit(name, taken=self._running.searches)
                if is_allowance_used_up or cost > limit:
                    continue
                due = due_by_name[name]
                stopped = stopped_checks[name]
                ceiling = continuation_ceiling(stopped, sizes[name], due.agreed_requests, limit)
                started = replace(due, plan=CheckPlan(cost, ceiling, continues=stopped))

            # This check starts now, or is in line behind another. A repeated check of its domain
            # would replace it, and the pages that it has read would be paid for again.
            self._skipped_domains.add(name)
            self._reserved += with_margin(cost)
        return started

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

        candidate = due
        if size.checked_at is None:
            # Only `start_first_check` may continue a first check that has stopped at a limit.
            candidate = replace(due, may_continue=False)
        reserved = self._reserved_with_running
        domain_budget = replace(budget, paid_share=limit_for_cost, reserved=reserved)
        plan = fit_check(candidate, size, depth, domain_budget)
        if plan:
            self._reserved += plan.requests
            self._spent_by_cost[usual_cost] += plan.requests
        return plan

    @property
    def _reserved_with_running(self) -> int:
        """The reserved searches, but at least those that running large checks may still use."""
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
        is_large = check_cost > self._shares.ordinary
        if is_large:
            reserved = self._reserved_with_running
        return reserved == 0 or check_cost <= self._limit_by_domain[name] - reserved


def _group_spending(demands: Iterable[Demand], spent_today: int) -> Counter[int]:
    """Split the searches of the last 24 hours by the cost of the checks that used them.

    A domain with expensive checks, or with a recent first check, counts with at most one check.
    All other spending goes under cost 1.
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
