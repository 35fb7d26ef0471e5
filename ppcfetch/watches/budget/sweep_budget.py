"""Decide which of one user's due checks start in a sweep (one round of the scheduler).

`selection` calls this to spread the user's share of a provider's paid searches over time. A *first
check* downloads all of a domain's ads once the user has agreed to its cost; *repeated checks* keep
the domain up to date afterwards.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from math import inf

from ppcfetch.checks.lifecycle.check import CheckDepth
from ppcfetch.checks.lifecycle.price import DomainSize, with_margin
from ppcfetch.watches.budget.domain_shares import Demand, DomainShares
from ppcfetch.watches.budget.first_checks import (
    cheapest_first,
    estimate_first_check,
    first_check_limits,
    keeps_cursor,
)
from ppcfetch.watches.budget.fitting import CheckBudget, continue_within, fit_check
from ppcfetch.watches.budget.share import DueDomain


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
        limits = first_check_limits(shares, costs)
        renewed_limits = first_check_limits(shares.renewed, costs)
        daily_limit = budget.per_day or inf
        started = None
        has_first_check = self._running.has_first_check
        for name in cheapest_first(costs):
            cost = costs[name].now
            fits_now = cost <= min(limits[name], daily_limit)
            if not fits_now:
                # If the check fits after the plan renews, it may be worth skipping the domain until
                # then, because any new check would discard the stopped check's cursor.
                fits_later = cost <= min(renewed_limits[name], daily_limit)
                if fits_later and keeps_cursor(name, costs[name], shares):
                    self._waiting.add(name)
                continue
            limit_beside_running = min(limits[name] - self._running.searches, daily_limit)
            if not has_first_check and budget.left_today and cost <= limit_beside_running:
                started = continue_within(
                    due_by_name[name], stopped[name], sizes[name], cost, limit=limit_beside_running
                )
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
    ) -> DueDomain | None:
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
        domain_budget = replace(budget, available=available, promised=self._promised)
        fitted = fit_check(candidate, size, depth, domain_budget)
        if fitted:
            self._reserved += fitted.requests
            self._spent_by_cost[usual_cost] += fitted.requests
        return fitted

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
