"""Estimate the cost of a user's agreed first checks, and forecast when each can start.

A domain's *first check* downloads all of its ads, one paid search per page. Once the user agrees to
its cost, it goes before their regular checks, the cheapest first. It may use all that remains of
their share of the provider's plan, except a reserve for weekly checks of own and clients' domains.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from enum import Enum, auto
from math import ceil, inf

from ppcfetch.archive.ad import PAGE_SIZE
from ppcfetch.checks.billing.domain_size import DomainSize
from ppcfetch.checks.billing.price import RETRY_SEARCHES, may_have_to_restart
from ppcfetch.checks.billing.schedule_price import estimate_regular_check, estimate_remaining
from ppcfetch.checks.lifecycle.check import Check, CheckDepth, CheckReason
from ppcfetch.watches.budget.domain_shares import DomainShares

_GROWTH_MARGIN = 1.05
_EXTRA_PAGES = 2
"""The page on which the second pass over the ads ends, and a final reread of the first page."""


@dataclass(frozen=True, slots=True, order=True)
class RemainingSearches:
    """The searches that a domain with an unfinished first check is expected to need."""

    now: int
    """The cost of continuing from where the last check stopped."""
    later: int
    """The cost once a check of only the newest page has replaced the stopped check."""
    regular: int
    """The cost of each check after the first."""
    has_begun: bool = False
    """Whether an agreement has paid for some of the pages so far."""


class Start(Enum):
    """When a first check can start, or which limit (monthly share, daily allowance) prevents it."""

    NOW = auto()
    AFTER_RENEWAL = auto()
    ABOVE_SHARE = auto()
    ABOVE_ALLOWANCE = auto()


def estimate_first_check(size: DomainSize, stopped: Check) -> RemainingSearches:
    """Return the searches that a stopped first check still needs, if its cursor is still valid.

    After a delay, `estimate_remaining` allows for rereading every page. This estimate can be lower,
    because only running ads move to the top of the archive's listing.
    """
    regular = estimate_regular_check(size, CheckDepth())
    if regular > 1:
        regular += 1  # A check of several pages ends by reading the top again.
    unread = estimate_remaining(size, replace(stopped, finished_at=None))
    # After a pause, it can take a regular check to catch up with the top of the listing.
    catching_up = regular if may_have_to_restart(stopped, size.now) else 0
    cost_now = min(estimate_remaining(size, stopped), unread + catching_up)
    has_begun = stopped.reason is CheckReason.SCHEDULE and stopped.pages > size.default_ceiling
    return RemainingSearches(cost_now, unread + stopped.pages, regular, has_begun)


def maximum_searches(max_ads: int, running_ads: int | None) -> int:
    """Return a cap that a first check without faults stays below, even if it starts at the top.

    Running ads move to the top during a check and are read twice. If uncounted, assume all run.
    """
    read_twice = max_ads if running_ads is None else running_ads
    return ceil((max_ads + read_twice) * _GROWTH_MARGIN / PAGE_SIZE) + _EXTRA_PAGES + RETRY_SEARCHES


class FirstCheckBudget:
    """Decides whether a user's agreed first checks fit, for the scheduler and for forecasts.

    `costs` has the remaining cost by domain, and `per_day` is the user's daily allowance, if any.
    """

    def __init__(
        self, shares: DomainShares, costs: Mapping[str, RemainingSearches], per_day: int | None
    ) -> None:
        self.cheapest_first = sorted(costs, key=lambda domain: (costs[domain], domain))
        self._shares, self._costs, self._per_day = shares, costs, per_day or inf
        self._limits = _share_limits(shares, costs)
        self._renewed_limits = _share_limits(shares.renewed, costs)

    def limit(self, domain: str, taken: float = 0) -> float:
        """Return the searches that a domain may use now, if other checks have `taken` some."""
        return min(self._limits[domain] - taken, self._per_day)

    def earliest_start(self, domain: str, taken: float = 0) -> Start:
        """Return when a domain's check fits, if other checks have `taken` some searches."""
        cost = self._costs[domain]
        if cost.now <= self.limit(domain, taken):
            return Start.NOW
        cost_after_waiting = cost.now if self.keeps_cursor(domain) else cost.later
        if cost_after_waiting > self._renewed_limits[domain]:
            return Start.ABOVE_SHARE
        if cost_after_waiting > self._per_day:
            return Start.ABOVE_ALLOWANCE
        return Start.AFTER_RENEWAL

    def keeps_cursor(self, domain: str) -> bool:
        """Return whether to skip a domain's newest-page checks while it waits for the renewal.

        They would discard the paging progress already paid for. A client's domain still gets them.
        """
        return self._costs[domain].has_begun and domain not in self._shares.weekly_needs


def _share_limits(shares: DomainShares, domains: Iterable[str]) -> dict[str, float]:
    """Return for each domain the share, less the reserves for other domains' weekly checks."""
    weekly = shares.weekly_needs
    reserved = sum(weekly.values())
    return {name: shares.searches - ceil(reserved - weekly.get(name, 0)) for name in domains}


def forecast_first_checks(
    shares: DomainShares, costs: Mapping[str, RemainingSearches], per_day: int | None
) -> tuple[dict[str, Start], DomainShares]:
    """Return when each first check can start, and the shares after those that start now."""
    budget = FirstCheckBudget(shares, costs, per_day)
    starts, regular_costs = {}, {}
    used, reserved = 0, 0.0
    for name in budget.cheapest_first:
        starts[name] = budget.earliest_start(name, taken=used + reserved)
        if starts[name] is Start.NOW:
            cost = costs[name]
            regular_costs[name] = cost.regular
            used += cost.now
            # The domain's weekly need assumed checks of one page.
            reserved += shares.weekly_needs.get(name, 0) * (cost.regular - 1)
    after = replace(
        shares.with_costs(regular_costs), searches=shares.searches - used, has_agreed=True
    )
    return starts, after
