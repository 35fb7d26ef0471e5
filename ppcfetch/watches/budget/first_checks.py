"""Estimate the cost of a user's agreed first checks, and forecast when each can start.

A first check downloads all of a domain's ads, one paid search per page. Once the user agrees to its
cost, it goes before their regular checks, the cheapest first. It may use all that remains of their
share of the provider's plan, except a reserve for weekly checks of own and clients' domains.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from enum import Enum, auto
from math import ceil, inf

from ppcfetch.archive.wire.page import PAGE_SIZE
from ppcfetch.checks.lifecycle.check import REREAD_TOP_AFTER, Check, CheckDepth, CheckReason
from ppcfetch.checks.lifecycle.price import (
    RETRY_SEARCHES,
    DomainSize,
    estimate_regular_check,
    estimate_remaining,
)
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
    has_paused = (
        stopped.finished_at is not None and size.now - stopped.finished_at > REREAD_TOP_AFTER
    )
    # After a pause, it can take a regular check to catch up with the top of the listing.
    catching_up = regular if has_paused else 0
    cost_now = min(estimate_remaining(size, stopped), unread + catching_up)
    # `size.ordinary` is the most searches that a check may use without an agreement.
    has_begun = stopped.reason is CheckReason.SCHEDULE and stopped.pages > size.ordinary
    return RemainingSearches(cost_now, unread + stopped.pages, regular, has_begun)


def keeps_cursor(domain: str, remaining: RemainingSearches, shares: DomainShares) -> bool:
    """Return whether to skip a domain's newest-page checks while it waits for the plan to renew.

    They would discard the paging progress already paid for. A client's domain still gets them.
    """
    return remaining.has_begun and domain not in shares.weekly_needs


def maximum_searches(max_ads: int, running_ads: int | None) -> int:
    """Return a cap that a first check without faults stays below, even if it starts at the top.

    Running ads move to the top during a check and are read twice. If uncounted, assume all run.
    """
    read_twice = max_ads if running_ads is None else running_ads
    return ceil((max_ads + read_twice) * _GROWTH_MARGIN / PAGE_SIZE) + _EXTRA_PAGES + RETRY_SEARCHES


def first_check_limits(shares: DomainShares, domains: Iterable[str]) -> dict[str, float]:
    """Return the searches that the agreed first check of each domain may use, if it goes next.

    That is the remaining share, less the reserves for other domains' weekly checks.
    """
    weekly = shares.weekly_needs
    reserved = sum(weekly.values())
    return {name: shares.searches - ceil(reserved - weekly.get(name, 0)) for name in domains}


def cheapest_first(costs: Mapping[str, RemainingSearches]) -> list[str]:
    """Return the domains in the order in which their first checks start."""
    return sorted(costs, key=lambda name: (costs[name], name))


def forecast_first_checks(
    shares: DomainShares, costs: Mapping[str, RemainingSearches], per_day: int | None
) -> tuple[dict[str, Start], DomainShares]:
    """Return when each first check can start, and the shares after those that start now.

    `costs` has the remaining cost by domain. `per_day` is the user's daily allowance, if any.
    """
    limits = first_check_limits(shares, costs)
    renewed_limits = first_check_limits(shares.renewed, costs)
    daily_limit = per_day or inf
    starts, regular_costs = {}, {}
    used, reserved = 0, 0.0
    for name in cheapest_first(costs):
        cost = costs[name]
        after_waiting = cost.now if keeps_cursor(name, cost, shares) else cost.later
        if cost.now <= min(limits[name] - used - reserved, daily_limit):
            starts[name] = Start.NOW
            regular_costs[name] = cost.regular
            used += cost.now
            # The domain's weekly need assumed checks of one page.
            reserved += shares.weekly_needs.get(name, 0) * (cost.regular - 1)
        elif after_waiting > renewed_limits[name]:
            starts[name] = Start.ABOVE_SHARE
        elif after_waiting > daily_limit:
            starts[name] = Start.ABOVE_ALLOWANCE
        else:
            starts[name] = Start.AFTER_RENEWAL
    after = replace(
        shares.with_costs(regular_costs), searches=shares.searches - used, has_agreed=True
    )
    return starts, after
