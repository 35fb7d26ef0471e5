"""Divide one person's share of a provider's plan among the domains that the person watches.

The domains whose check is no dearer than an ordinary look-up come first, and the large ones get the
rest. Within each group every domain gets an equal part, and what the cheap ones do not need goes to
the others. So a large domain slows only itself.
"""

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from math import ceil, inf

from ppcfetch.tracking.shares.share import divide, stretches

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


@dataclass(frozen=True, slots=True)
class DomainShares:
    """A person's demands by domain, and the person's `searches` for the coming `days`."""

    demands: Mapping[str, Demand] = field(hash=False)
    searches: float
    days: float
    ordinary: int
    """The searches of an ordinary look-up."""

    def available_for(self, domain: str, cost: int) -> float:
        """Return the searches that one check of this cost may use without slowing a cheaper one."""
        demands = {**self.demands, domain: Demand(inf, cost)}
        return replace(self, demands=demands)._available_by_cost()[cost]  # noqa: SLF001 - own class

    def too_large(self) -> set[str]:
        """Return the domains of which not even one check a period fits beside the cheaper ones."""
        available = self._available_by_cost()
        return {
            name for name, one in self.demands.items() if one.cost > available[one.cost] + one.used
        }

    def stretch_by_domain(self) -> dict[str, float]:
        """Return the factor by which each domain's interval is stretched, which is at least 1.

        A domain whose next check would take the searches of cheaper ones waits for the next period.
        If that would never end, a check that is not large goes ahead nevertheless.
        """
        factors = dict.fromkeys(self.demands, 1.0)
        for needs, searches in self._groups():
            factors |= stretches(needs, searches)
        available, too_large = self._available_by_cost(), self.too_large()
        for name, one in self.demands.items():
            may_wait = one.cost > (self.ordinary if name in too_large else 1)
            if may_wait and one.cost > available[one.cost]:
                until_renewal = (one.days_since_check + self.days) / one.interval_days
                factors[name] = max(ceil(until_renewal * 4) / 4, 1)
        return factors

    def _groups(self) -> list[tuple[dict[str, float], float]]:
        """Return the needs of the small domains and of the large ones, each with their searches."""
        small, large = dict[str, float](), dict[str, float]()
        for name, one in self.demands.items():
            group = large if one.cost > self.ordinary else small
            group[name] = one.checks_a_day * one.cost * self.days
        searches = self.searches + _ROUNDING
        return [(small, searches), (large, max(searches - sum(small.values()), 0))]

    def _available_by_cost(self) -> dict[int, float]:
        """Return what the cheaper domains leave, for each cost that a domain has."""
        taken = defaultdict[int, float](float)
        for needs, searches in self._groups():
            for name, part in divide(needs, searches).items():
                taken[self.demands[name].cost] += part
        available, left = {}, self.searches + _ROUNDING
        for cost in sorted(taken):
            available[cost], left = left, left - taken[cost]
        return available
