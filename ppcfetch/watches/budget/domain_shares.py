"""Divide one user's share of a provider's paid searches among the domains that the user watches.

Ada has 90 searches until the plan renews, at the end of its *period*. She watches two domains,
whose checks cost 1 and 4 searches. If both could use more, their *allocations* are 30 and 60: in
proportion to the square root of the cost, which minimises the mean age of the data. What a domain
does not need goes to the others.

The scheduler divides the remaining searches afresh in every round, so an allocation is not a
balance: it only sets a check interval.
"""

from bisect import bisect_left
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from math import inf, sqrt

from ppcfetch.watches.budget.share import MEAN_JITTER_FACTOR, divide_fairly, round_stretch

PERIOD_DAYS = 30
_WEEK_DAYS = 7
_EPSILON = 1e-6
"""Absorbs floating-point errors, and avoids dividing by zero."""


@dataclass(frozen=True, slots=True)
class Demand:
    """What the regular checks of one domain cost one watcher."""

    checks_a_day: float
    """The daily checks that this watcher pays for. A domain's watchers split its checks."""
    cost: int = 1
    """The searches of one check."""
    interval_days: float = 1
    days_since_check: float = 0
    used: int = 0
    """The domain's automatic searches for this watcher in the plan's period."""
    used_today: int = 0
    """The part of `used` from the last 24 hours."""
    is_own: bool = False
    """Whether the domain is the watcher's or a client's, or belongs to a brand alert."""
    is_partly_read: bool = False
    had_first_check: bool = False
    """Whether the schedule has continued the domain's first check in this period."""
    is_out_of_order: bool = False
    """Whether `cost` is a one-off full check, needed after the archive listed ads out of order."""

    def need(self, days: float) -> float:
        """Return the searches needed for `days` days at the requested interval."""
        return self.checks_a_day * self.cost * days

    def weekly_need(self, days: float) -> float:
        """Return the searches needed for `days` days if checks run at most once a week."""
        # This exceeds 1 for a user's brand alerts, which search for several names each time.
        checks = max(self.checks_a_day * self.interval_days, 1)
        return min(self.need(days), checks * self.cost * days / _WEEK_DAYS)


@dataclass(frozen=True)
class DomainShares:
    """A user's demands by domain, and the `searches` available for the `days` until renewal."""

    demands: Mapping[str, Demand] = field(hash=False)
    searches: float
    days: float
    default_ceiling: int
    """The most searches that a check may use without agreement. A costlier domain is *large*."""
    period_searches: float = 0
    """The user's searches for a whole period. Ignored if lower than `searches`."""
    had_first_check: bool = False
    """Whether the user paid for a large domain's first check in this period. That check may have
    taken most of the share, so `weekly_needs` then have priority."""

    @cached_property
    def after_renewal(self) -> DomainShares:
        """The same demands at the start of a period."""
        searches = max(self.period_searches, self.searches)
        return replace(self, searches=searches, days=PERIOD_DAYS, had_first_check=False)

    @cached_property
    def weekly_needs(self) -> Mapping[str, float]:
        """The searches for a weekly check of each of the user's own and clients' domains."""
        return {
            name: demand.weekly_need(self.days)
            for name, demand in self.demands.items()
            if demand.is_own
        }

    def with_costs(self, costs: Mapping[str, int]) -> DomainShares:
        """Return a copy in which the given domains have new costs per check."""
        names = costs.keys() & self.demands.keys()
        changed = {name: replace(self.demands[name], cost=costs[name]) for name in names}
        return replace(self, demands={**self.demands, **changed})

    def allocations(self, without: Collection[str] = ()) -> dict[str, float]:
        """Return the searches allocated to each domain, excluding the domains in `without`."""
        needs = {
            name: demand.need(self.days)
            for name, demand in self.demands.items()
            if name not in without
        }
        weights = {name: sqrt(self.demands[name].cost) for name in needs}
        minimums: Mapping[str, float] = {}
        if self.had_first_check:
            minimums = divide_fairly(self.weekly_needs, self.searches)

        # A domain that falls below its minimum is pinned at it. Then divide again among the others.
        pinned: dict[str, float] = {}
        while True:
            unpinned_needs = {name: need for name, need in needs.items() if name not in pinned}
            unpinned_searches = max(self.searches - sum(pinned.values()), 0)
            parts = divide_fairly(unpinned_needs, unpinned_searches, weights)
            too_low = [name for name in parts if parts[name] < minimums.get(name, 0)]
            if not too_low:
                return parts | pinned
            for name in too_low:
                pinned[name] = minimums[name]

    def too_large(self) -> set[str]:
        """Return the large domains whose allocation for a whole period cannot pay for one check.

        These get only their newest page checked. They are dropped, costliest first, until the
        others fit.
        """
        large = []
        for name, demand in self.demands.items():
            # Only a complete check makes an out-of-order domain cheap again, so that check may use
            # the entire share.
            is_exempt = demand.is_out_of_order and demand.cost <= self.after_renewal.searches
            if demand.cost > self.default_ceiling and not is_exempt:
                large.append(name)
        large.sort(key=lambda name: (-self.demands[name].cost, name))

        def fits_after_dropping(count: int) -> bool:
            """Return whether the next domain fits, once the `count` costliest get only one page."""
            shares = self.after_renewal.with_costs(dict.fromkeys(large[:count], 1))
            return shares.can_pay_for_one_check(large[count])

        # The answers for 0, 1, 2… dropped domains run False, …, False, True, …, True. A binary
        # search finds the first True.
        drop_count = bisect_left(range(len(large)), True, key=fits_after_dropping)  # noqa: FBT003
        return set(large[:drop_count])

    def can_pay_for_one_check(self, domain: str) -> bool:
        """Return whether the largest allocation that a domain could claim covers one check."""
        cost = self.demands[domain].cost
        unlimited_demand = Demand(checks_a_day=inf, cost=cost)
        shares = replace(self, demands={**self.demands, domain: unlimited_demand})
        return shares.allocations()[domain] + _EPSILON >= cost

    def limit_by_domain(self) -> dict[str, float]:
        """Return the most searches that a check of each domain may use now.

        A check may exceed its domain's allocation, or costly domains would go unchecked from
        mid-period on. It must leave half the allocation of each cheaper domain that is not large.
        In the module's example, the costlier domain may use 90 - 30 / 2 = 75 searches.
        """
        allocations = self.allocations()
        limit_by_cost: dict[int, float] = {}
        remaining = self.searches
        for name, demand in sorted(self.demands.items(), key=lambda entry: entry[1].cost):
            if demand.cost not in limit_by_cost:
                limit_by_cost[demand.cost] = remaining
            if demand.cost <= self.default_ceiling:
                remaining -= allocations[name] / 2

        # After a large first check, the user's own and clients' domains may use everything, and
        # the other domains must leave enough for their weekly checks.
        priority_needs: Mapping[str, float] = {}
        if self.had_first_check:
            priority_needs = self.weekly_needs
        for_others = self.searches - sum(priority_needs.values())
        limits = {}
        for name, demand in self.demands.items():
            if name in priority_needs:
                limits[name] = self.searches + _EPSILON
            else:
                limits[name] = min(limit_by_cost[demand.cost], for_others) + _EPSILON
        return limits

    def available_for(self, domain: str, cost: int) -> float:
        """Return a domain's search limit if its check cost `cost`; 0 if that is too large."""
        demand = replace(self.demands.get(domain, Demand(1)), cost=cost)
        shares = replace(self, demands={**self.demands, domain: demand})
        if domain in shares.too_large():
            return 0
        return shares.limit_by_domain()[domain]

    def waiting_for_renewal(self) -> set[str]:
        """Return the domains whose next check has to wait for the renewal.

        A check that is not large, and would not fit after the renewal either, gains nothing by
        waiting. It runs now, as far as it can.
        """
        limits = self.limit_by_domain()
        renewed_limits = self.after_renewal.limit_by_domain()
        waiting = set()
        for name, demand in self.demands.items():
            is_large = demand.cost > self.default_ceiling
            fits_after_renewal = demand.cost <= renewed_limits[name]
            if demand.cost > limits[name] and (is_large or fits_after_renewal):
                waiting.add(name)
        return waiting

    def stretch_by_domain(self) -> dict[str, float]:
        """Return the factor, at least 1, that lengthens each domain's interval to fit the share."""
        waiting = self.waiting_for_renewal()
        allocations = self.allocations(without=waiting)
        renewed_allocations = self.after_renewal.allocations()
        factors = {}
        for name, demand in self.demands.items():
            # Needing 60 searches with an allocation of 20 gives 3.
            factor = demand.need(self.days) / (allocations.get(name, 0) + _EPSILON)
            # A check is not put off past its deadline, unless even a fresh period's searches would
            # need a longer interval.
            deadline_days = self._max_interval_days(demand, is_waiting=name in waiting)
            renewed_factor = demand.need(PERIOD_DAYS) / (renewed_allocations[name] + _EPSILON)
            max_factor = max(deadline_days / demand.interval_days, renewed_factor)
            factors[name] = round_stretch(min(factor, max_factor))
        return factors

    def _max_interval_days(self, demand: Demand, *, is_waiting: bool) -> float:
        """Return the days from a domain's last check to the deadline for its next one."""
        until_renewal = demand.days_since_check + self.days
        if demand.cost > self.default_ceiling and not is_waiting:
            # A large domain is due within one period, before other domains have spent its searches.
            return min(until_renewal, PERIOD_DAYS / MEAN_JITTER_FACTOR)
        return until_renewal
