"""Decide which of one user's due checks start in a sweep (one round of the scheduler).

`plan_share` calls this to spread the user's share of a provider's paid searches over time. A *first
check* downloads all of a domain's ads once the user has agreed to its cost; *repeated checks* keep
the domain up to date afterwards.
"""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from math import inf

from ppcfetch.checks.lifecycle.check import CheckDepth
from ppcfetch.checks.lifecycle.price import DomainSize, with_margin
from ppcfetch.watches.budget.domain_shares import DomainShares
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

    A backlog is worked off at `per_day` searches a day. Spending is grouped by the cost of a check:
    an expensive check was saved up for over days, so it must not delay cheaper checks.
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
        self._reserved = in_progress.searches if in_progress.has_first_check else 0
        self._spent_by_cost = Counter[int]()
        # Group the last day's spending by check cost. A domain with expensive checks, or with a
        # recent first check, counts with at most one check. All other spending goes under cost 1.
        for demand in shares.demands.values():
            if demand.cost > 1 or demand.had_first_check:
                domain_spent = min(demand.used_today, spent_today)
                self._spent_by_cost[demand.cost] += min(domain_spent, demand.cost)
                spent_today -= domain_spent
        self._spent_by_cost[1] += spent_today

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
        stopped = {due.domain.name: (due, due.stopped) for due in agreed if due.stopped}
        costs = {name: estimate_first_check(sizes[name], stopped[name][1]) for name in stopped}
        limits = first_check_limits(shares, costs)
        renewed_limits = first_check_limits(shares.renewed, costs)
        daily_limit = budget.per_day or inf
        started = None
        may_start = not self._running.has_first_check
        for name in cheapest_first(costs):
            cost = costs[name].now
            if cost > min(limits[name], daily_limit):
                # If the check fits after the plan renews, it may be worth skipping the domain until
                # then, because any new check would discard the stopped check's cursor.
                fits_later = cost <= min(renewed_limits[name], daily_limit)
                if fits_later and keeps_cursor(name, costs[name], shares):
                    self._waiting.add(name)
                continue
            limit = min(limits[name] - self._running.searches, daily_limit)
            if may_start and budget.left_today and cost <= limit:
                due, stopped_check = stopped[name]
                started = continue_within(due, stopped_check, sizes[name], cost, limit=limit)
                may_start = False
            if not may_start:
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

        def available(cost: int) -> float:
            """Return the search limit, recomputed for a stopped or unusually costly check."""
            if due.stopped or cost > self._shares.demands[name].cost:
                return 0 if is_too_large else self._shares.available_for(name, cost)
            return self._limits[name]

        promised = max(self._reserved, self._running.searches)
        # Only `start_first_check` may continue a first check that has stopped at a limit.
        if size.checked_at is None:
            due = replace(due, may_continue=False)
        fitted = fit_check(
            due, size, depth, replace(budget, available=available, promised=promised)
        )
        if fitted:
            self._reserved += fitted.requests
            self._spent_by_cost[self._shares.demands[name].cost] += fitted.requests
        return fitted

    def _may_check_now(self, name: str) -> bool:
        """Return whether a domain's check fits both today's rate and the unreserved searches."""
        demand = self._shares.demands[name]
        spent = sum(used for cost, used in self._spent_by_cost.items() if cost <= demand.cost)
        reserved = self._reserved
        if demand.cost > self._shares.ordinary:
            reserved = max(reserved, self._running.searches)
        fits = not reserved or demand.cost <= self._limits[name] - reserved
        return name not in self._waiting and spent < self._per_day and fits
