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
from ppcfetch.checks.lifecycle.fetch import REREAD_TOP_AFTER, Fetch, FetchReason, WalkScope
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


def estimate_first_check(size: DomainSize, stopped: Fetch) -> RemainingSearches:
    """Return the searches that a stopped first check still needs, if its cursor is still valid.

    After a delay, `estimate_remaining` allows for rereading every page. This estimate can be lower,
    because only running ads move to the top of the archive's listing.
    """
    upper_bound, regular = (
        estimate_remaining(size, stopped),
        estimate_regular_check(size, WalkScope()),
    )
    regular += regular > 1  # A check of several pages ends by reading the top again.
    unread = estimate_remaining(size, replace(stopped, finished_at=None))
    has_paused = (
        stopped.finished_at is not None and size.now - stopped.finished_at > REREAD_TOP_AFTER
    )
    # After a pause, it can take a regular check to catch up with the top of the listing.
    cost_now = min(upper_bound, unread + regular * has_paused)
    # `size.ordinary` is the most searches that a check may use without an agreement.
    has_begun = stopped.reason is FetchReason.SCHEDULE and stopped.pages > size.ordinary
    return RemainingSearches(cost_now, unread + stopped.pages, regular, has_begun)


def keeps_cursor(domain: str, rest: RemainingSearches, shares: DomainShares) -> bool:
    """Return whether to skip a domain's newest-page checks while it waits for the plan to renew.

    They would discard the paging progress already paid for. A client's domain still gets them.
    """
    return rest.has_begun and domain not in shares.weekly


def maximum_searches(most_ads: int, running_ads: int | None) -> int:
    """Return a cap that a first check without faults stays below, even if it starts at the top.

    Running ads move to the top during a check and are read twice. If uncounted, assume all run.
    """
    read_twice = most_ads if running_ads is None else running_ads
    return (
        ceil((most_ads + read_twice) * _GROWTH_MARGIN / PAGE_SIZE) + _EXTRA_PAGES + RETRY_SEARCHES
    )


def first_check_limits(shares: DomainShares, domains: Iterable[str]) -> dict[str, float]:
    """Return the searches that the agreed first check of each domain may use, if it goes next.

    That is the remaining share, less the reserves for other domains' weekly checks (`weekly`).
    """
    weekly = shares.weekly
    reserved = sum(weekly.values())
    return {name: shares.searches - ceil(reserved - weekly.get(name, 0)) for name in domains}


def forecast_first_checks(
    shares: DomainShares, rests: Mapping[str, RemainingSearches], per_day: int | None
) -> tuple[dict[str, Start], DomainShares]:
    """Return when each first check can start, and the shares after those that start now.

    `rests` has the remaining cost by domain. `per_day` is the user's daily allowance, if any.
    """
    limits, renewed_limits = (
        first_check_limits(period, rests) for period in (shares, shares.renewed)
    )
    weekly = shares.weekly
    starts, regular_costs, used, reserved = {}, {}, 0, 0.0
    for name in sorted(rests, key=lambda name: (rests[name], name)):
        cost = rests[name]
        after_waiting = cost.now if keeps_cursor(name, cost, shares) else cost.later
        if cost.now <= min(limits[name] - used - reserved, per_day or inf):
            starts[name], regular_costs[name] = Start.NOW, cost.regular
            used += cost.now
            reserved += weekly.get(name, 0) * (cost.regular - 1)  # `weekly` assumed one page.
        elif after_waiting > renewed_limits[name]:
            starts[name] = Start.ABOVE_SHARE
        else:
            is_allowed = after_waiting <= (per_day or inf)
            starts[name] = Start.AFTER_RENEWAL if is_allowed else Start.ABOVE_ALLOWANCE
    after = replace(
        shares.with_costs(regular_costs), searches=shares.searches - used, has_agreed=True
    )
    return starts, after
