"""Estimate what a large domain's first check still costs, and when a user can afford it.

A *first check* downloads all ads of a domain, for one paid search per page of 100 ads. Say it has
stopped after 20 of 80 pages, and its watcher has agreed to pay for the other 60. If 60 searches of
the watcher's share of the provider's plan remain, the check continues now. If not, it waits until
the plan renews.

- Agreed first checks go before the user's regular checks, the cheapest first. They leave only the
  *weekly needs*: enough searches to check the user's own and clients' domains once a week.
- A stopped check continues from its *cursor*, the link to its next page. A newer check of the same
  domain discards the cursor, and the first check then has to restart at page one.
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
"""Allows for ads that appear after the estimate."""
_EXTRA_PAGES = 2
"""The page on which the second pass over the ads ends, and a final reread of the first page."""


@dataclass(frozen=True, slots=True)
class RemainingSearches:
    """The searches that a domain with an unfinished first check is expected to need."""

    to_continue: int = 1
    """The cost of finishing the first check from its cursor."""
    to_restart: int = 1
    """The cost of the first check from page one."""
    regular: int = 1
    """The cost of each check after the first."""
    has_agreed_pages: bool = False
    """Whether an agreement has paid for some of the pages so far."""


class Start(Enum):
    """When a first check can start, or why it cannot."""

    NOW = auto()
    AFTER_RENEWAL = auto()
    ABOVE_SHARE = auto()
    """It would not fit even into the user's share of a renewed plan."""
    ABOVE_ALLOWANCE = auto()
    """It costs more than the searches that one user is allowed in a day."""


def estimate_first_check(size: DomainSize, stopped: Check) -> RemainingSearches:
    """Return the searches that a stopped first check still needs."""
    regular = estimate_regular_check(size, CheckDepth())
    if regular > 1:
        regular += 1  # A check of several pages ends by reading the first page again.

    # For a check that stopped a while ago, `estimate_remaining` allows for rereading every page.
    # Without the time of the stop, it counts only the unread pages.
    unread_pages = estimate_remaining(size, replace(stopped, finished_at=None))
    worst_case = estimate_remaining(size, stopped)

    # The archive lists the most recently shown ads first. Only running ads move to the top during
    # a pause, so one regular check is enough to catch up with them.
    expected = unread_pages
    if may_have_to_restart(stopped, size.now):
        expected += regular

    # Without an agreement, a scheduled first check stops after `default_ceiling` pages.
    has_agreed_pages = (
        stopped.reason is CheckReason.SCHEDULE and stopped.pages > size.default_ceiling
    )
    return RemainingSearches(
        to_continue=min(worst_case, expected),
        to_restart=unread_pages + stopped.pages,
        regular=regular,
        has_agreed_pages=has_agreed_pages,
    )


def maximum_searches(max_ads: int, running_ads: int | None) -> int:
    """Return a cap that a first check without faults stays below, even if it has to restart."""
    if running_ads is None:
        running_ads = max_ads  # They have not been counted, so assume that all ads run.
    # Running ads move to the top during a check, and are read twice.
    ads_to_read = (max_ads + running_ads) * _GROWTH_MARGIN
    return ceil(ads_to_read / PAGE_SIZE) + _EXTRA_PAGES + RETRY_SEARCHES


class FirstCheckBudget:
    """Decides whether a user's agreed first checks fit, for the scheduler and for forecasts.

    `costs` has the remaining cost by domain, and `per_day` limits the user's daily searches.
    """

    def __init__(
        self, shares: DomainShares, costs: Mapping[str, RemainingSearches], per_day: int | None
    ) -> None:
        self._shares = shares
        self._costs = costs
        self._per_day = per_day or inf
        self._available_now = _available_by_domain(shares, costs)
        self._available_after_renewal = _available_by_domain(shares.after_renewal, costs)
        self.cheapest_first = sorted(costs, key=self._sort_key)

    def _sort_key(self, domain: str) -> tuple[int, int, int, bool, str]:
        cost = self._costs[domain]
        return cost.to_continue, cost.to_restart, cost.regular, cost.has_agreed_pages, domain

    def limit(self, domain: str, taken: float = 0) -> float:
        """Return the searches that a domain may use now, if other checks have `taken` some."""
        return min(self._available_now[domain] - taken, self._per_day)

    def earliest_start(self, domain: str, taken: float = 0) -> Start:
        """Return when a domain's check fits, if other checks have `taken` some searches."""
        cost = self._costs[domain]
        if cost.to_continue <= self.limit(domain, taken):
            return Start.NOW

        cost_after_waiting = cost.to_restart
        if self.keeps_cursor(domain):
            cost_after_waiting = cost.to_continue
        if cost_after_waiting > self._available_after_renewal[domain]:
            return Start.ABOVE_SHARE
        if cost_after_waiting > self._per_day:
            return Start.ABOVE_ALLOWANCE
        return Start.AFTER_RENEWAL

    def keeps_cursor(self, domain: str) -> bool:
        """Return whether a first check keeps its cursor while it waits for the renewal.

        Normally it does not: the domain's newest page is checked meanwhile, which discards the
        cursor. If that would waste pages that an agreement has paid for, the domain goes unchecked
        instead. The user's own and clients' domains are too important to go unchecked.
        """
        demand = self._shares.demands.get(domain)
        is_own = demand is not None and demand.is_own
        return self._costs[domain].has_agreed_pages and not is_own


def _available_by_domain(shares: DomainShares, domains: Iterable[str]) -> dict[str, float]:
    all_weekly_needs = sum(shares.weekly_needs.values())
    available = {}
    for name in domains:
        needs_of_others = all_weekly_needs - shares.weekly_needs.get(name, 0)
        available[name] = shares.searches - ceil(needs_of_others)
    return available


def forecast_first_checks(
    shares: DomainShares, costs: Mapping[str, RemainingSearches], per_day: int | None
) -> tuple[dict[str, Start], DomainShares]:
    """Return when each first check can start, and the shares after those that start now."""
    budget = FirstCheckBudget(shares, costs, per_day)
    starts = {}
    regular_costs = {}
    spent = 0
    added_weekly_needs = 0.0
    for name in budget.cheapest_first:
        starts[name] = budget.earliest_start(name, taken=spent + added_weekly_needs)
        if starts[name] is not Start.NOW:
            continue
        cost = costs[name]
        spent += cost.to_continue
        regular_costs[name] = cost.regular
        # `weekly_needs` counts one search per check of this domain, for its newest page. After the
        # first check, each costs `regular` searches, which leaves less for the next first check.
        added_weekly_needs += shares.weekly_needs.get(name, 0) * (cost.regular - 1)

    remaining_shares = replace(
        shares.with_costs(regular_costs), searches=shares.searches - spent, had_first_check=True
    )
    return starts, remaining_shares
