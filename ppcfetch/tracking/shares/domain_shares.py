"""Divide one person's share of a provider's plan among the domains that the person watches.

A domain's part is in proportion to the square root of its check's cost, which keeps the mean age of
the checks lowest. What a domain does not need goes to the others. The searches that are left are
divided anew at each sweep, so no domain has an account: a part only sets an interval.
"""

from bisect import bisect_left
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from math import inf, sqrt

from ppcfetch.tracking.shares.share import MEAN_SPREAD, divide, round_stretch

PERIOD_DAYS = 30
_WEEK_DAYS = 7
_ROUNDING = 1e-6


@dataclass(frozen=True, slots=True)
class Demand:
    """What the regular checks of one domain cost one watcher."""

    checks_a_day: float
    """The checks that this watcher pays for. Several watchers share those of a domain."""
    cost: int = 1
    """The searches of one check."""
    interval_days: float = 1
    days_since_check: float = 0
    used: int = 0
    """The domain's automatic searches for this watcher in the plan's period."""
    used_today: int = 0
    """The same within 24 hours."""
    is_own: bool = False
    """Whether the domain is the watcher's or a client's, or belongs to a brand alert."""
    is_partly_read: bool = False
    had_first_check: bool = False
    """Whether the schedule has continued the domain's first check in this period."""
    is_out_of_order: bool = False
    """Whether `cost` is that of the one full check that has to follow a list out of order."""

    def need(self, days: float) -> float:
        """Return the searches of so many days at the chosen interval."""
        return self.checks_a_day * self.cost * days

    def weekly_need(self, days: float) -> float:
        """Return the searches of so many days at one check a week, or one search for each name."""
        checks = max(self.checks_a_day * self.interval_days, 1)
        return min(self.need(days), checks * self.cost * days / _WEEK_DAYS)


@dataclass(frozen=True)
class DomainShares:
    """A person's demands by domain, and the person's `searches` for the coming `days`."""

    demands: Mapping[str, Demand] = field(hash=False)
    searches: float
    days: float
    ordinary: int
    """The searches of an ordinary look-up."""
    whole: float = 0
    """The person's searches in a whole period, if those are more than `searches`."""
    has_agreed: bool = False
    """Whether an agreed first check has drawn on this period. `weekly` checks then come first."""

    @cached_property
    def renewed(self) -> "DomainShares":
        """The same demands at the start of a period."""
        searches = max(self.whole, self.searches)
        return replace(self, searches=searches, days=PERIOD_DAYS, has_agreed=False)

    @cached_property
    def weekly(self) -> Mapping[str, float]:
        """The searches for a weekly check of each of the person's own and clients' domains."""
        return {
            name: demand.weekly_need(self.days)
            for name, demand in self.demands.items()
            if demand.is_own
        }

    def with_costs(self, costs: Mapping[str, int]) -> "DomainShares":
        """Return the same shares with other costs for some of the domains."""
        known = costs.keys() & self.demands.keys()
        changed = {name: replace(self.demands[name], cost=costs[name]) for name in known}
        return replace(self, demands={**self.demands, **changed})

    def parts(self, without: Collection[str] = ()) -> dict[str, float]:
        """Return each domain's part of the searches. The domains `without` get none."""
        needs = {
            name: demand.need(self.days)
            for name, demand in self.demands.items()
            if name not in without
        }
        weights = {name: sqrt(self.demands[name].cost) for name in needs}
        least = divide(self.weekly, self.searches) if self.has_agreed else {}
        raised = dict[str, float]()
        while True:
            others = {name: need for name, need in needs.items() if name not in raised}
            parts = divide(others, max(self.searches - sum(raised.values()), 0), weights)
            short = {name: least[name] for name in parts if parts[name] < least.get(name, 0)}
            if not short:
                return parts | raised
            raised |= short

    def too_large(self) -> set[str]:
        """Return the domains that fall back to their newest page, the dearest first.

        Such a domain costs more than a look-up, and its part of a whole period pays for no check.
        A list out of order is no reason, since only a complete check makes the domain cheap again.
        """
        period = self.renewed
        large = [
            name
            for name, demand in self.demands.items()
            if demand.cost > max(self.ordinary, period.searches if demand.is_out_of_order else 0)
        ]
        large.sort(key=lambda name: (-self.demands[name].cost, name))

        def fits(place: int) -> bool:
            name, cost = large[place], self.demands[large[place]].cost
            others = period.with_costs(dict.fromkeys(large[:place], 1)).demands
            parts = replace(period, demands={**others, name: Demand(inf, cost)}).parts()
            return parts[name] + _ROUNDING >= cost

        return set(large[: bisect_left(range(len(large)), 1, key=fits)])

    def room_by_domain(self) -> dict[str, float]:
        """Return the searches that a check of each domain may use now.

        A check is not held to its own part, which would end a dear domain's checks halfway through
        a period. It leaves half of the parts of the cheaper domains that a look-up could read.
        """
        parts, weekly = self.parts(), self.weekly if self.has_agreed else {}
        left, for_rivals = self.searches, self.searches - sum(weekly.values())
        by_cost, rooms = dict[int, float](), {}
        for name, demand in sorted(self.demands.items(), key=lambda entry: entry[1].cost):
            room = by_cost.setdefault(demand.cost, left)
            rooms[name] = (self.searches if name in weekly else min(room, for_rivals)) + _ROUNDING
            left -= parts[name] / 2 if demand.cost <= self.ordinary else 0
        return rooms

    def available_for(self, domain: str, cost: int) -> float:
        """Return the searches for a check of an unusual cost; none if the domain is too large."""
        demand = replace(self.demands.get(domain, Demand(1)), cost=cost)
        shares = replace(self, demands={**self.demands, domain: demand})
        return 0 if domain in shares.too_large() else shares.room_by_domain()[domain]

    def waiting(self) -> set[str]:
        """Return the domains whose next check has to wait for the renewal.

        If no period has room for an ordinary check, that check goes ahead as far as it gets.
        """
        rooms, renewed = self.room_by_domain(), self.renewed.room_by_domain()
        return {
            name
            for name, demand in self.demands.items()
            if demand.cost > rooms[name] and not renewed[name] < demand.cost <= self.ordinary
        }

    def stretch_by_domain(self) -> dict[str, float]:
        """Return the factor by which each domain's interval is stretched, which is at least 1.

        An interval that reaches beyond the renewal is that of a whole period, or ends with the
        renewal. A large domain is due within a period, before the others have spent its searches.
        """
        waiting, factors = self.waiting(), {}
        parts, usual_parts = self.parts(without=waiting), self.renewed.parts()
        for name, demand in self.demands.items():
            factor = demand.need(self.days) / (parts.get(name, 0) + _ROUNDING)
            usual = demand.need(PERIOD_DAYS) / (usual_parts[name] + _ROUNDING)
            most_days = demand.days_since_check + self.days
            if demand.cost > self.ordinary and name not in waiting:
                most_days = min(most_days, PERIOD_DAYS / MEAN_SPREAD)
            factors[name] = round_stretch(min(factor, max(most_days / demand.interval_days, usual)))
        return factors
