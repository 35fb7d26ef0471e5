"""Let a user agree to pay for a check that is running or stopped.

Providers bill each request, or search, so a check stops at its ceiling: a limit on its searches.
Agreeing sets a new ceiling and makes the user the payer, whose personal allowance of searches is
charged. `checks` calls this module while it handles a request.
"""

from dataclasses import dataclass

from sqlalchemy import Connection, text

from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.checks.lifecycle.check import Check, CheckDepth, CheckReason
from ppcfetch.checks.lifecycle.postgres.budget import (
    BudgetUsed,
    checks_left,
    describe_next_check,
    require_allowance,
)
from ppcfetch.checks.lifecycle.postgres.continuing import Continuation, continue_check
from ppcfetch.checks.lifecycle.postgres.requesters import add_agreement, is_requester
from ppcfetch.checks.lifecycle.postgres.spending import PAYER_LIMITS, read_allowance, read_price
from ppcfetch.checks.lifecycle.price import CheckCost
from ppcfetch.checks.lifecycle.request import CheckRequest
from ppcfetch.formatting import _, number
from ppcfetch.pool import Pool

_SELECT_JOB_SPENDING = text("""
SELECT searches, max_searches, jobs.needs_consent, wait_reason,
    reason = 'schedule' AND payer IS NULL AS is_automatic
FROM jobs JOIN fetches ON fetches.job_id = jobs.id WHERE jobs.id = :job
""")

_LOCK_JOB = text("SELECT FROM jobs WHERE id = :job FOR UPDATE")

# Sets the payer, and allows :searches more.
_SET_PAYER = text("""
UPDATE jobs SET payer = :payer, error = NULL, wait_reason = NULL,
    max_searches = coalesce(searches + CAST(:searches AS bigint), max_searches),
    -- A revocable agreement gets a list of agreeing users, from which Stop removes them.
    task = CASE WHEN :is_revocable THEN task || '{"confirmed_by": []}' ELSE task END
        -- Lift any limit to one page, but remember it, to be restored if the payer withdraws.
        - 'newest_page'
        || jsonb_strip_nulls(jsonb_build_object('was_newest_page', task -> 'newest_page'))
WHERE id = :job
""")


@dataclass(frozen=True, slots=True)
class RemainingCost:
    """The remaining cost of a running or stopped check, and whether a user may take it over."""

    price: CheckCost  # Its field `ordinary` is the default ceiling, which needs no agreement.
    searches_left: int
    """The searches left before the check reaches its ceiling."""
    is_asking: bool
    """Whether the check has stopped and needs agreement to continue."""
    can_take_over: bool
    """Whether a user may take over: the schedule pays now, or the payer has reached a limit."""
    allowance: int | None
    """How many searches the user can pay for; None for no limit."""


def read_remaining_cost(
    connection: Connection, quota: Quota, check: Check, *, user_id: int | None, per_day: int | None
) -> RemainingCost | None:
    """Return a check's remaining cost, with the user's allowance; None if its job was deleted."""
    job = connection.execute(_SELECT_JOB_SPENDING, {"job": check.job_id}).one_or_none()
    if job is None:
        return None
    price = read_price(connection, check.domain.name, CheckDepth(), check)
    allowance = read_allowance(connection, quota, user_id, per_day)
    return RemainingCost(
        price,
        searches_left=max(job.max_searches or 0, price.ordinary) - job.searches,
        is_asking=job.needs_consent,
        can_take_over=job.is_automatic or job.wait_reason in PAYER_LIMITS,
        allowance=allowance.left(price.ordinary - job.searches),
    )


def join_billed(connection: Connection, quota: Quota, request: CheckRequest, check: Check) -> bool:
    """Return whether a request may join a running check, and transfer the cost if necessary.

    Joining makes a check urgent, so a scheduled check would leave the budget for automatic checks.
    Raises: BudgetUsed if the allowance is too small and the user agreed, or a program is calling.
    """
    connection.execute(_LOCK_JOB, {"job": check.job_id})
    cost = read_remaining_cost(
        connection, quota, check, user_id=request.asked_by, per_day=request.limits.pages_per_day
    )
    if cost is None or not cost.can_take_over:
        if request.agrees_to_cost and check.job_id:
            add_agreement(connection, check.job_id, request.asked_by)
        return True
    # Joining means paying. `accepted` is the number of searches that the user agreed to, if any.
    price, accepted = cost.price, request.accepts
    if accepted is None and request.agrees_to_cost:
        accepted = price.ceiling
    if cost.allowance is not None and cost.allowance < price.estimate:
        # The site explains why nothing happens, but a program would take silence for success.
        has_requested = is_requester(connection, check.id, request.asked_by)
        if accepted is None and (has_requested or not request.is_unattended):
            return False
        raise _allowance_error(connection, request, cost.allowance)
    if accepted is None and price.needs_agreement and not request.is_unattended:
        return False
    # A program (`is_unattended`) that has accepted no cost pays, but cannot raise the ceiling.
    keeps_ceiling = accepted is None and request.is_unattended
    searches = None if keeps_ceiling else price.allowed(accepted)
    is_revocable = price.needs_agreement and not keeps_ceiling
    agree_to_pay(connection, check.job_id, request.asked_by, searches, is_revocable=is_revocable)
    return True


def agree_to_pay(
    connection: Connection,
    job_id: int | None,
    user_id: int | None,
    searches: int | None,
    *,
    is_revocable: bool = True,
) -> None:
    """Make a user the payer of a job, and allow it `searches` more; None keeps its ceiling."""
    terms = {"payer": str(user_id or "command"), "searches": searches}
    connection.execute(_SET_PAYER, {"job": job_id, "is_revocable": is_revocable, **terms})
    if is_revocable and job_id:
        add_agreement(connection, job_id, user_id)


def continue_for_user(
    connection: Connection, quota: Quota | None, request: CheckRequest, check: Check
) -> bool:
    """Continue a stopped check at the user's cost; return False if it cannot be continued.

    Raises: BudgetUsed.
    """
    user_id, per_day = request.asked_by, request.limits.pages_per_day
    searches = pages = None
    if quota is None:  # No provider bills us, so only the user's daily pages limit the check.
        require_allowance(connection, user_id, per_day)
        # A check that the user started counts as at most a quarter of their allowance anyway.
        is_own_check = check.reason is CheckReason.PERSON and check.asked_by == user_id
        pages_left = None if is_own_check else checks_left(connection, user_id, per_day)
        if pages_left is not None:
            pages = max(pages_left, 1)
    elif cost := read_remaining_cost(connection, quota, check, user_id=user_id, per_day=per_day):
        if cost.allowance == 0:
            raise _allowance_error(connection, request, 0)
        searches = cost.price.allowed(request.accepts or cost.price.ceiling)
    continuation = Continuation(Pool.INTERACTIVE, request.requester, pages=pages)
    job_id = continue_check(connection, check, continuation)
    if job_id is None:
        return False
    agree_to_pay(connection, job_id, user_id, searches)
    return True


def _allowance_error(connection: Connection, request: CheckRequest, allowance: int) -> BudgetUsed:
    template = _("Your allowance has {} searches left, too few for this check.")
    next_check = describe_next_check(connection, request.asked_by, request.limits.pages_per_day)
    return BudgetUsed(f"{template.format(number(allowance))} {next_check}".rstrip())
