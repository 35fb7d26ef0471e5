"""Decide which of one user's due checks start in a sweep (one round of the scheduler).

`selection` calls this to spread the user's share of a provider's paid searches over time.
*Repeated checks* keep a domain up to date after its first check (see `first_checks`).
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
    """Tracks one user's search budget during a sweep.

    A backlog is worked off at `per_day` searches a day. An expensive check was saved up for over
    days, so it must not delay cheaper checks: 40 searches spent on one check count against checks
    that cost 40 or more, but not against a check that costs 1.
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
        self._limits = shares.limit_by_domain()
        self._waiting = shares.waiting()  # The domains that must skip this sweep.
        # The searches set aside for a running first check, and then for the checks of this sweep.
        self._reserved = in_progress.searches if in_progress.has_first_check else 0
        self._spent_by_cost = _group_spending(shares.demands.values(), spent_today)

    @property
    def deferred_domains(self) -> Collection[str]:
        """The domains that get no repeated check in this sweep."""
        return [name for name in self._shares.demands if not self._may_check_now(name)]

    def start_first_check(
        self,
        agreed: Sequence[DueDomain],
        sizes: Mapping[str, DomainSize],
        shares: DomainShares,
        budget: CheckBudget,
    ) -> DueDomain | None:
        """Return the cheapest agreed first check that fits; None if none fits or one is running.

        The other checks that fit keep their paging cursors, and their searches are reserved. A
        check need not fit into what remains of today's allowance, as repeated checks keep using it.
        """
        due_by_name = {due.domain.name: due for due in agreed if due.stopped}
        stopped = {due.domain.name: due.stopped for due in agreed if due.stopped}
        costs = {name: estimate_first_check(sizes[name], check) for name, check in stopped.items()}
        first_checks = FirstCheckBudget(shares, costs, budget.per_day)
        started = None
        has_first_check = self._running.has_first_check
        for name in first_checks.cheapest_first:
            start = first_checks.earliest_start(name)
            if start is Start.AFTER_RENEWAL and first_checks.keeps_cursor(name):
                self._waiting.add(name)
            if start is not Start.NOW:
                continue
            cost, limit = costs[name].now, first_checks.limit(name, taken=self._running.searches)
            if not has_first_check and budget.left_today != 0 and cost <= limit:
                due, check = due_by_name[name], stopped[name]
                ceiling = continuation_ceiling(check, sizes[name], due.agreed_requests, limit)
                started = replace(due, plan=CheckPlan(cost, ceiling, continues=check))
                has_first_check = True
            if has_first_check:
                self._waiting.add(name)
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

        def available(cost: int) -> float:
            """Return the search limit, recomputed for a stopped or unusually costly check."""
            if due.stopped or cost > usual_cost:
                return 0 if is_too_large else self._shares.available_for(name, cost)
            return self._limits[name]

        # Only `start_first_check` may continue a first check that has stopped at a limit.
        candidate = replace(due, may_continue=False) if size.checked_at is None else due
        domain_budget = replace(budget, paid_share=available, reserved=self._promised)
        plan = fit_check(candidate, size, depth, domain_budget)
        if plan:
            self._reserved += plan.requests
            self._spent_by_cost[usual_cost] += plan.requests
        return plan

    @property
    def _promised(self) -> int:
        """The reserved searches, but at least those that running large checks may still use."""
        return max(self._reserved, self._running.searches)

    def _may_check_now(self, name: str) -> bool:
        """Return whether a domain's check fits both today's rate and the unreserved searches."""
        if name in self._waiting:
            return False
        check_cost = self._shares.demands[name].cost
        spent_today = sum(
            spent for cost, spent in self._spent_by_cost.items() if cost <= check_cost
        )
        if spent_today >= self._per_day:
            return False
        is_large = check_cost > self._shares.ordinary
        reserved = self._promised if is_large else self._reserved
        return reserved == 0 or check_cost <= self._limits[name] - reserved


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
