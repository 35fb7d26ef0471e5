"""Settle the cost at each step of a requested check: start, join, continue and withdraw.

Say the schedule is checking a large shop out of the budget for automatic checks, and Ada clicks
"Check now". She joins that check and makes it urgent, so she has to *take it over*: she becomes
its payer, provided that she can afford the rest and has accepted any high price. If she withdraws
later, the cost passes to those who still want the check.

`lifecycle.postgres` calls these functions in the transaction that takes the step. If a provider
bills us, which a row in `quota` shows, the user pays in searches, and otherwise in daily pages.
"""

from dataclasses import dataclass, replace

from sqlalchemy import Connection

from ppcfetch.archive.postgres.quota import Quota, read_quota
from ppcfetch.checks.billing.agreement import (
    RemainingCost,
    add_agreement,
    agree_to_pay,
    read_remaining_cost,
)
from ppcfetch.checks.billing.allowance import PAYER_LIMIT_CODES
from ppcfetch.checks.billing.handover import charge_remaining_pages, hand_over, record_allowance
from ppcfetch.checks.billing.outsiders import describe_outsiders_limit
from ppcfetch.checks.billing.price import CheckPrice
from ppcfetch.checks.billing.user_limits import (
    BudgetUsed,
    checks_left,
    concurrency_refusal,
    describe_next_check,
    require_allowance,
)
from ppcfetch.checks.lifecycle.check import Check, CheckReason
from ppcfetch.checks.lifecycle.request import CheckRequest, ReadAll, Trigger
from ppcfetch.checks.lifecycle.shared_check import NewPayer, SharedCheck
from ppcfetch.formatting import _, number
from ppcfetch.infrastructure.database.sql import run_sql


@dataclass(frozen=True, slots=True)
class Extension:
    """How much more a stopped check may read when it is continued. None sets no limit."""

    searches: int | None = None
    """The limit that applies if a provider bills the requests."""
    pages: int | None = None
    """The limit that applies if requests are free."""


def bill_start(
    connection: Connection, request: CheckRequest, job_id: int, price: CheckPrice
) -> None:
    """Record that the user has accepted the price of a new check, if it needs agreement."""
    if request.accepted_ceiling and price.needs_agreement and read_quota(connection):
        ceiling = price.ceiling_for(request.accepted_ceiling)
        agree_to_pay(connection, job_id, request.asked_by, ceiling)


def bill_joining(
    connection: Connection, request: CheckRequest, check: Check, *, has_joined: bool
) -> bool:
    """Record what a user agrees to by joining an active check; return False if they may not join.

    An explicit request needs the lock on the check's job. `has_joined` says whether the user is
    already among the check's requesters.
    Raises: BudgetUsed if the allowance is too small and the user agreed, or a program is calling.
    """
    if request.is_explicit:
        quota = read_quota(connection)
        if quota:  # A provider bills the searches.
            may_join = _join_billed(connection, quota, request, check, has_joined=has_joined)
            if not may_join:
                return False
        elif request.read_all is not ReadAll.NO:
            add_agreement(connection, check.job_id, request.asked_by)
    record_allowance(connection, [check.id], request.limits.pages_per_day)
    return True


def _join_billed(
    connection: Connection, quota: Quota, request: CheckRequest, check: Check, *, has_joined: bool
) -> bool:
    cost = read_remaining_cost(
        connection, quota, check, user_id=request.asked_by, per_day=request.limits.pages_per_day
    )
    if cost is not None and cost.can_take_over:
        return _take_over(connection, request, check, cost, has_joined=has_joined)

    # Somebody else goes on paying. If they withdraw, a user who has agreed pays the rest.
    if request.read_all is ReadAll.YES:
        add_agreement(connection, check.job_id, request.asked_by)
    return True


def _take_over(
    connection: Connection,
    request: CheckRequest,
    check: Check,
    cost: RemainingCost,
    *,
    has_joined: bool,
) -> bool:
    """Make the user the payer of an active check; return False if they cannot or will not pay."""
    price, user_id = cost.price, request.asked_by
    accepted_ceiling = request.accepted_ceiling
    if accepted_ceiling is None and request.read_all is ReadAll.YES:
        accepted_ceiling = price.ceiling
    has_accepted = accepted_ceiling is not None
    is_program = request.trigger is Trigger.PROGRAM

    if cost.allowance is not None and cost.allowance < price.estimate:
        # The site explains why nothing happens, but a program would take silence for success.
        if has_accepted or (is_program and not has_joined):
            raise _allowance_error(connection, request, cost.allowance)
        return False

    if is_program and not has_accepted:
        # A program cannot be shown the price. So it pays, but within the check's old ceiling.
        agree_to_pay(connection, check.job_id, user_id, searches=None, is_revocable=False)
        return True
    if price.needs_agreement and not has_accepted:
        return False  # The user has to see the price first.

    # Only an agreement to a high price is recorded as one that the user can revoke with Stop.
    searches = price.ceiling_for(accepted_ceiling)
    agree_to_pay(connection, check.job_id, user_id, searches, is_revocable=price.needs_agreement)
    return True


def grant_extension(
    connection: Connection, request: CheckRequest, stopped: Check
) -> Extension | None:
    """Return how much more a stopped check may read; None if the request does not agree to pay.

    An empty `Extension()` lets the check go on without a limit of its own.
    Raises: BudgetUsed, TooManyActive.
    """
    quota = read_quota(connection)
    if request.read_all is ReadAll.NO:
        return None
    if request.read_all is ReadAll.IF_FREE and quota is not None:
        return None
    refusal = concurrency_refusal(connection, request.asked_by, request.limits.at_once)
    if refusal:
        raise refusal
    if quota is None:
        return _extension_in_pages(connection, request, stopped)
    return _extension_in_searches(connection, quota, request, stopped)


def _extension_in_pages(connection: Connection, request: CheckRequest, stopped: Check) -> Extension:
    user_id, per_day = request.asked_by, request.limits.pages_per_day
    require_allowance(connection, user_id, per_day)
    if stopped.reason is CheckReason.PERSON and stopped.asked_by == user_id:
        # However long it gets, a check that the user has started counts as at most a quarter of
        # their allowance; see `charges`.
        return Extension()
    pages_left = checks_left(connection, user_id, per_day)  # It counts checks of one page.
    if pages_left is None:
        return Extension()
    return Extension(pages=max(pages_left, 1))


def _extension_in_searches(
    connection: Connection, quota: Quota, request: CheckRequest, stopped: Check
) -> Extension:
    user_id, per_day = request.asked_by, request.limits.pages_per_day
    cost = read_remaining_cost(connection, quota, stopped, user_id=user_id, per_day=per_day)
    if cost is None:  # The check's job has been deleted.
        return Extension()
    if cost.allowance == 0:
        raise _allowance_error(connection, request, 0)
    accepted_ceiling = request.accepted_ceiling or cost.price.ceiling
    return Extension(searches=cost.price.ceiling_for(accepted_ceiling))


def bill_continuation(
    connection: Connection, request: CheckRequest, continued: Check, extension: Extension
) -> None:
    """Charge the user who has continued a check for all that it reads from now on."""
    agree_to_pay(connection, continued.job_id, request.asked_by, extension.searches)
    record_allowance(connection, [continued.id], request.limits.pages_per_day)
    charge_remaining_pages(connection, continued.id, request.asked_by)


def bill_successor(connection: Connection, remaining: SharedCheck, payer: NewPayer | None) -> None:
    """Pass both costs of a check to its remaining requesters: the searches and the daily pages.

    `payer` is None if the same account goes on paying for the searches.
    """
    if payer:
        change_payer = t"""
            UPDATE jobs SET
                payer = {payer.account},
                -- Null means the default ceiling.
                max_searches = CASE WHEN {payer.keeps_ceiling} THEN max_searches ELSE NULL END
            WHERE id = {remaining.job_id}
        """
        run_sql(connection, change_payer)
        end_wait_for_old_payer = t"""
            UPDATE jobs
            SET wait_reason = NULL, error = NULL, due_at = least(due_at, clock_timestamp())
            WHERE id = {remaining.job_id} AND wait_reason = ANY(CAST({PAYER_LIMIT_CODES} AS text[]))
        """
        run_sql(connection, end_wait_for_old_payer)
        remaining = replace(remaining, payer=payer.account or remaining.payer)
    hand_over(connection, remaining)


def _allowance_error(connection: Connection, request: CheckRequest, allowance: int) -> BudgetUsed:
    user_id, per_day = request.asked_by, request.limits.pages_per_day
    if message := describe_outsiders_limit(connection, user_id, per_day):
        return BudgetUsed(message)
    template = _("Your allowance has {} searches left, too few for this check.")
    next_check = describe_next_check(connection, user_id, per_day)
    return BudgetUsed(f"{template.format(number(allowance))} {next_check}".rstrip())
