"""Plan a new scheduled check of a domain: full, short, or of the newest page only.

A check reads one page of ads per request, and stops at its *ceiling* of requests. Suppose that a
shop's *full* check (all ads) costs 51 requests, and its *short* check (recent ads) costs 2.

- A full check that is due needs 49 extra requests. Without them, a short check runs instead.
- If requests are paid for and even the short check could not finish, it would waste money. Only the
  newest page is read, which gives the total of ads and a cursor from which to continue later.
"""

from dataclasses import replace
from math import inf

from ppcfetch.checks.billing.domain_size import RETRY_STOPPED_AFTER, DomainSize
from ppcfetch.checks.billing.price import CheckPrice, price_check, with_margin
from ppcfetch.checks.billing.schedule_price import estimate_remaining, price_short_check
from ppcfetch.checks.lifecycle.check import Check, CheckDepth, CheckKind
from ppcfetch.watches.budget.check_plan import CheckBudget, CheckPlan


def plan_new_check(
    size: DomainSize, depth: CheckDepth, budget: CheckBudget, replaces: Check | None = None
) -> CheckPlan:
    """Plan the check that the settings `depth` ask for, or a cheaper one that fits the budget."""
    wanted = price_check(size, depth)
    cheapest = price_short_check(size, depth)  # A short check builds on a full one, or is full too.
    max_cost = cheapest.estimate + budget.extra_requests

    is_full_optional = wanted.kind is CheckKind.FULL and cheapest.kind is CheckKind.SHORT
    # A check above the daily allowance would hold up all of the user's other checks for days.
    is_affordable = wanted.estimate <= min(max_cost, budget.per_day or inf)
    # A check that replaces a stopped one must be cheap, or it would stop as well.
    postpones_full = is_full_optional and (replaces is not None or not is_affordable)
    chosen = cheapest if postpones_full else wanted
    ceiling = _choose_ceiling(chosen, size, max_cost)

    if _would_waste_money(_requests_to_finish(cheapest, size, replaces), ceiling, size, budget):
        return replace(_plan_newest_page(size), replaces=replaces, postpones_full=is_full_optional)
    requests = min(chosen.estimate, ceiling)
    return CheckPlan(requests, ceiling, replaces=replaces, postpones_full=postpones_full)


def _choose_ceiling(cost: CheckPrice, size: DomainSize, max_cost: float) -> int:
    if size.checked_at is None:  # A domain's first check needs its user's agreement to go further.
        return size.default_ceiling
    # The domain may have grown, so also allow for its largest complete check, if affordable.
    room_for_growth = int(min(cost.unattended_ceiling, max_cost))
    return max(cost.ceiling, room_for_growth)


def _requests_to_finish(cheapest: CheckPrice, size: DomainSize, replaced: Check | None) -> int:
    """Return the estimate of the cheapest check, raised by what stopped checks have shown."""
    needed = cheapest.estimate
    if size.insufficient_pages:
        needed = max(needed, with_margin(size.insufficient_pages))
    # A stopped full check says nothing about the length of a short one.
    if replaced and (replaced.began_short or cheapest.kind is CheckKind.FULL):
        needed = max(needed, estimate_remaining(size, replaced))
    return needed


def _would_waste_money(needed: int, ceiling: int, size: DomainSize, budget: CheckBudget) -> bool:
    """Return whether a check that needs `needed` requests is paid for, and would stop early."""
    if budget.paid_share is None:
        return False
    if size.partly_read_ads:  # The first check has stopped, and a new one would stop there too.
        return True
    if needed <= size.default_ceiling:  # Every check may spend this much.
        return False
    return needed > min(ceiling, budget.paid_share(needed))


def _plan_newest_page(size: DomainSize) -> CheckPlan:
    """Plan one request. In case the estimate is wrong, try for a complete check once a month."""
    is_month_old = size.checked_at and size.now - size.checked_at >= RETRY_STOPPED_AFTER
    if is_month_old and not size.insufficient_pages:
        return CheckPlan(size.default_ceiling, size.default_ceiling)
    return CheckPlan(1, size.default_ceiling, is_newest_page=True)
