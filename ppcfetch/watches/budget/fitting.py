"""Choose, for the scheduler, the kind of check of a due domain that its watcher can afford.

A full check reads all pages of a domain's ads, and a short check only the recent ones. Each check
gets a *ceiling*, the most requests (searches) that it may use, and stops there. The rules:

- A stopped check is continued if its remainder fits. Otherwise the domain gets its usual short
  check, so a stopped check never leaves a domain worse off.
- A full check that a short one can replace may use the spare searches or a tenth of the watcher's
  remaining share, within the daily allowance. Otherwise it is postponed.
- Any other check gets what `domain_shares` makes available. A first check starts with the default
  ("ordinary") ceiling; `agreements` decides whether it may continue, and `first_checks` when.
- With a paid provider, a check that could not finish reads only the newest page. That gives the
  total of ads, and a fresh cursor to continue from once the remainder fits. In case the total is
  wrong, a complete check is also tried monthly, with the default ceiling.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from math import inf

from ppcfetch.checks.lifecycle.check import Check, CheckDepth, CheckKind
from ppcfetch.checks.lifecycle.price import (
    RETRY_STOPPED_AFTER,
    CheckCost,
    DomainSize,
    estimate_remaining,
    price_check,
    price_short_check,
    with_margin,
)
from ppcfetch.watches.budget.share import DueDomain

_FULL_CHECK_FRACTION = 0.1


@dataclass(frozen=True, slots=True)
class CheckBudget:
    """The budget of requests for a watcher's next check."""

    spare: float
    """The requests that no user's short checks need."""
    left: float = 0
    """The remainder of the watcher's own share of automatic requests."""
    allowance: int | None = None
    """What is left of the watcher's allowance for the day, if they have one."""
    per_day: int | None = None
    """That allowance for a whole day. A larger check would delay all their watches for days."""
    available: Callable[[int], float] | None = None
    """Maps a check's cost to the searches that it may use; None without a provider."""
    promised: int = 0
    """The searches reserved for the watcher's checks that are already starting or running."""

    @property
    def left_today(self) -> float:
        """The remaining daily `allowance`; infinite if the watcher has no daily limit."""
        return _or_unlimited(self.allowance)

    @property
    def for_full_check(self) -> float:
        """The requests for a full check that could wait: the larger of `spare` and 10% of `left`.

        Without a provider, this limits the continuation of every stopped check too.
        """
        return max(self.spare, self.left * _FULL_CHECK_FRACTION, 1)


def fit_check(
    due: DueDomain, size: DomainSize, depth: CheckDepth, budget: CheckBudget
) -> DueDomain | None:
    """Return the check to start or to continue; None if the domain has to wait for its turn.

    `depth` has the settings that decide when a full check is due.
    """
    stopped = due.stopped
    if stopped is None:
        return _fit_new_check(due, size, depth, budget)
    if budget.allowance == 0:
        return None
    if due.may_continue:
        continued = _fit_continuation(due, stopped, size, depth, budget=budget)
        if continued:
            return continued
    if not due.may_replace:
        return None
    new_check = replace(due, stopped=None, replaces=stopped)
    return _fit_new_check(new_check, size, depth, budget, may_be_full=False)


def _fit_new_check(
    due: DueDomain,
    size: DomainSize,
    depth: CheckDepth,
    budget: CheckBudget,
    *,
    may_be_full: bool = True,
) -> DueDomain:
    """Plan a new check: full, short, or of the newest page only."""
    due_price = price_check(size, depth)
    short_price = price_short_check(size, depth)
    limit = short_price.estimate + budget.for_full_check
    # The kinds differ if a full check is due, but a short check could replace it.
    may_postpone = due_price.kind is not short_price.kind
    full_fits = may_be_full and due_price.estimate <= min(limit, _or_unlimited(budget.per_day))
    postpones = may_postpone and not full_fits
    price = short_price if postpones else due_price

    if size.checked_at is None:  # A domain without a complete check gets only the default ceiling.
        ceiling = price.ordinary
    else:  # The ceiling `unattended` covers the largest check that the domain has completed so far.
        ceiling = max(price.ceiling, int(min(price.unattended, limit)))

    needed = _estimate_needed(size, short_price, due.replaces)
    if _cannot_finish(size, budget, needed, ceiling):
        # Read only the newest page, except for the monthly retry of a complete check.
        is_retry = _is_retry_due(size)
        return replace(
            due,
            requests=price.ordinary if is_retry else 1,
            postpones_full=may_postpone,
            ceiling=price.ordinary,
            is_newest_page=not is_retry,
        )
    requests = min(price.estimate, ceiling)
    return replace(due, requests=requests, postpones_full=postpones, ceiling=ceiling)


def _cannot_finish(size: DomainSize, budget: CheckBudget, needed: int, ceiling: int) -> bool:
    """Return whether a check that needs `needed` paid searches would stop before its end."""
    if budget.available is None:  # Without a provider, an attempt costs no money.
        return False
    if size.partly_read_ads:  # The first check has stopped, and none has completed since.
        return True
    affordable = min(ceiling, budget.available(needed))
    return needed > max(affordable, size.ordinary)


def _estimate_needed(size: DomainSize, short: CheckCost, replaced: Check | None) -> int:
    """Return the searches of the shortest complete check, given what stopped checks have shown."""
    needed = short.estimate
    if size.tried_pages:  # A recent check stopped after this many pages, so they are not enough.
        needed = max(needed, with_margin(size.tried_pages))
    # A stopped full check says nothing about a short one. Only short checks have `until`.
    if replaced and (replaced.until or short.kind is CheckKind.FULL):
        return max(needed, estimate_remaining(size, replaced))
    return needed


def _is_retry_due(size: DomainSize) -> bool:
    """Return whether a month has passed since the last complete check and any try at another."""
    if size.checked_at is None or size.tried_pages:
        return False
    return size.now - size.checked_at >= RETRY_STOPPED_AFTER


def _fit_continuation(
    due: DueDomain, stopped: Check, size: DomainSize, depth: CheckDepth, *, budget: CheckBudget
) -> DueDomain | None:
    """Plan the continuation of a stopped check; None if its remainder exceeds the budget."""
    remaining = estimate_remaining(size, stopped)
    allows_short = price_check(size, depth.without_full_checks).kind is CheckKind.SHORT
    is_full_at_ceiling = stopped.until is None and stopped.needs_consent
    can_be_postponed = is_full_at_ceiling and allows_short
    if budget.available is None or can_be_postponed:
        limit = budget.for_full_check
    else:
        limit = budget.available(remaining + stopped.pages) - budget.promised
    limit = min(limit, budget.left_today)
    if remaining > limit:
        return None
    return continue_within(due, stopped, size, remaining, limit=limit)


def continue_within(
    due: DueDomain, stopped: Check, size: DomainSize, remaining: int, *, limit: float
) -> DueDomain:
    """Return the continuation of a stopped check that needs `remaining` searches, within `limit`.

    The ceiling allows for the whole domain, since nobody knows how far a short check has to go.
    An agreed first check comes with a ceiling, which is what is left of its maximum.
    """
    stopped_check_cost = stopped.pages + price_check(size, CheckDepth(), stopped).estimate
    full_check_cost = price_check(size, CheckDepth(full=True)).estimate
    ceiling = due.ceiling or with_margin(max(full_check_cost, stopped_check_cost))
    return replace(due, requests=remaining, ceiling=int(min(ceiling, limit)))


def _or_unlimited(requests: int | None) -> float:
    return inf if requests is None else requests
