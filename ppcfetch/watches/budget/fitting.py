"""Decide whether the scheduler continues a domain's stopped check, starts a new check, or waits.

A check reads one page of ads per request, and stops at its *ceiling* of requests. Continuing it is
preferred, because its pages are already paid for: if it has read 20 of 50 pages, it is continued
once the user can afford 30. If they cannot, a new check replaces it, so that a stopped check never
costs a domain its usual updates.
"""

from math import inf

from ppcfetch.checks.billing.domain_size import DomainSize
from ppcfetch.checks.billing.price import price_check, price_remainder, with_margin
from ppcfetch.checks.billing.schedule_price import estimate_remaining
from ppcfetch.checks.lifecycle.check import Check, CheckDepth, CheckKind
from ppcfetch.watches.budget.check_plan import CheckBudget, CheckPlan, DueDomain
from ppcfetch.watches.budget.new_check import plan_new_check


def fit_check(
    due: DueDomain, size: DomainSize, depth: CheckDepth, budget: CheckBudget
) -> CheckPlan | None:
    """Plan the domain's next check within its user's budget; None if the domain has to wait."""
    stopped = due.stopped
    if stopped is None:
        return plan_new_check(size, depth, budget)
    if budget.left_today == 0:
        return None
    if due.may_continue:
        needed = estimate_remaining(size, stopped)
        available = min(_available(stopped, size, needed, budget), budget.left_today or inf)
        if needed <= available:
            ceiling = continuation_ceiling(stopped, size, due.agreed_requests, available)
            return CheckPlan(needed, ceiling, continues=stopped)
    if due.may_replace:
        return plan_new_check(size, depth, budget, replaces=stopped)
    return None


def _available(stopped: Check, size: DomainSize, needed: int, budget: CheckBudget) -> float:
    """Return the requests that a stopped check may use, if it is expected to need `needed` more."""
    if budget.paid_share is None or _could_wait(stopped, size):
        return budget.extra_requests
    # The share depends on the whole cost, because costly domains must leave room for cheap ones.
    return budget.paid_share(stopped.pages + needed) - budget.reserved


def _could_wait(stopped: Check, size: DomainSize) -> bool:
    """Return whether this is a full check (of all ads), for which short checks can stand in."""
    is_at_ceiling = stopped.needs_consent  # Otherwise it only pauses at its payer's spending limit.
    has_short_checks = price_check(size, CheckDepth().without_full_checks).kind is CheckKind.SHORT
    return is_at_ceiling and not stopped.began_short and has_short_checks


def continuation_ceiling(
    stopped: Check, size: DomainSize, agreed_requests: int | None, available: float
) -> int:
    """Return a stopped check's new ceiling: what the user has agreed to, or else a generous one."""
    if agreed_requests:
        return int(min(agreed_requests, available))
    # Nobody knows how far a short check has to go, so allow for all of the domain's ads. Their
    # number is known from earlier checks and from the stopped one, and the higher counts.
    pages_by_earlier_checks = price_check(size, CheckDepth(full=True)).estimate
    pages_by_stopped_check = stopped.pages + price_remainder(size, stopped).estimate
    return int(min(with_margin(max(pages_by_earlier_checks, pages_by_stopped_check)), available))
