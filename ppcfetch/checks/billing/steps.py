"""Settle the cost at each step of a requested check: start, join, continue and withdraw.

`lifecycle.postgres` calls these functions in the transaction that takes the step. If a provider
bills us, which a row in `quota` shows, the user pays in searches, and otherwise in daily pages.
"""

from dataclasses import dataclass, replace

from sqlalchemy import Connection, text

from ppcfetch.archive.postgres.quota import Quota, read_quota
from ppcfetch.checks.billing.agreement import add_agreement, agree_to_pay, read_remaining_cost
from ppcfetch.checks.billing.allowance import PAYER_LIMIT_CODES
from ppcfetch.checks.billing.handover import charge_remaining_pages, hand_over, record_allowance
from ppcfetch.checks.billing.price import CheckPrice
from ppcfetch.checks.billing.user_limits import (
    BudgetUsed,
    checks_left,
    describe_next_check,
    limit_reached,
    require_allowance,
)
from ppcfetch.checks.lifecycle.check import Check, CheckReason
from ppcfetch.checks.lifecycle.request import CheckRequest, ReadAll, Trigger
from ppcfetch.checks.lifecycle.shared_check import NewPayer, SharedCheck
from ppcfetch.formatting import _, number

_CHANGE_PAYER = text("""
UPDATE jobs SET payer = :payer, max_searches = CASE WHEN :keeps_ceiling THEN max_searches END
WHERE id = :job
""")

_END_WAIT_FOR_PAYER = text("""
UPDATE jobs SET wait_reason = NULL, error = NULL, due_at = least(due_at, clock_timestamp())
WHERE id = :job AND wait_reason = ANY(CAST(:limits AS text[]))
""")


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
    accepted = request.accepted_ceiling
    if accepted and price.needs_agreement and read_quota(connection):
        agree_to_pay(connection, job_id, request.asked_by, price.ceiling_for(accepted))


def bill_joining(
    connection: Connection, request: CheckRequest, check: Check, *, has_joined: bool
) -> bool:
    """Return whether a request may join an active check, and record what the user agrees to.

    An explicit request needs the lock on the check's job. `has_joined` says whether the user is
    already among the check's requesters.
    Raises: BudgetUsed if the allowance is too small and the user agreed, or a program is calling.
    """
    if request.is_explicit:
        quota = read_quota(connection)
        if quota and not _join_billed(connection, quota, request, check, has_joined=has_joined):
            return False
        if not quota and request.read_all is not ReadAll.NO:
            add_agreement(connection, check.job_id, request.asked_by)
    record_allowance(connection, [check.id], request.limits.pages_per_day)
    return True


def _join_billed(
    connection: Connection, quota: Quota, request: CheckRequest, check: Check, *, has_joined: bool
) -> bool:
    """Make the user the payer if joining requires that; return False if they cannot or will not.

    Joining makes a check urgent, so a scheduled check would leave the budget for automatic checks.
    """
    cost = read_remaining_cost(
        connection, quota, check, user_id=request.asked_by, per_day=request.limits.pages_per_day
    )
    if cost is None or not cost.can_take_over:
        if request.read_all is ReadAll.YES:
            add_agreement(connection, check.job_id, request.asked_by)
        return True
    # Joining means paying. `accepted` is the number of searches that the user agreed to, if any.
    price, accepted = cost.price, request.accepted_ceiling
    if accepted is None and request.read_all is ReadAll.YES:
        accepted = price.ceiling
    if cost.allowance is not None and cost.allowance < price.estimate:
        # The site explains why nothing happens, but a program would take silence for success.
        if accepted is None and (has_joined or request.trigger is not Trigger.PROGRAM):
            return False
        raise _allowance_error(connection, request, cost.allowance)
    if accepted is None and price.needs_agreement and request.trigger is not Trigger.PROGRAM:
        return False
    # A program that has accepted no cost pays, but cannot raise the ceiling.
    keeps_ceiling = accepted is None and request.trigger is Trigger.PROGRAM
    searches = None if keeps_ceiling else price.ceiling_for(accepted)
    is_revocable = price.needs_agreement and not keeps_ceiling
    agree_to_pay(connection, check.job_id, request.asked_by, searches, is_revocable=is_revocable)
    return True


def grant_extension(
    connection: Connection, request: CheckRequest, stopped: Check
) -> Extension | None:
    """Return how much more a stopped check may read; None if the request does not agree to pay.

    Raises: BudgetUsed, TooManyActive.
    """
    quota = read_quota(connection)
    if request.read_all is ReadAll.NO:
        return None
    if request.read_all is ReadAll.IF_FREE and quota is not None:
        return None
    user_id, per_day = request.asked_by, request.limits.pages_per_day
    if refusal := limit_reached(connection, user_id, request.limits.at_once, None):
        raise refusal
    if quota is None:
        require_allowance(connection, user_id, per_day)
        # A check that the user started counts as at most a quarter of their allowance anyway.
        is_own_check = stopped.reason is CheckReason.PERSON and stopped.asked_by == user_id
        pages_left = None if is_own_check else checks_left(connection, user_id, per_day)
        return Extension(pages=None if pages_left is None else max(pages_left, 1))
    cost = read_remaining_cost(connection, quota, stopped, user_id=user_id, per_day=per_day)
    if cost is None:
        return Extension()
    if cost.allowance == 0:
        raise _allowance_error(connection, request, 0)
    accepted = request.accepted_ceiling or cost.price.ceiling
    return Extension(searches=cost.price.ceiling_for(accepted))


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
        terms = {"payer": payer.account, "keeps_ceiling": payer.keeps_ceiling}
        connection.execute(_CHANGE_PAYER, {"job": remaining.job_id, **terms})
        limits = {"job": remaining.job_id, "limits": PAYER_LIMIT_CODES}
        connection.execute(_END_WAIT_FOR_PAYER, limits)
        remaining = replace(remaining, payer=payer.account or remaining.payer)
    hand_over(connection, remaining)


def _allowance_error(connection: Connection, request: CheckRequest, allowance: int) -> BudgetUsed:
    template = _("Your allowance has {} searches left, too few for this check.")
    next_check = describe_next_check(connection, request.asked_by, request.limits.pages_per_day)
    return BudgetUsed(f"{template.format(number(allowance))} {next_check}".rstrip())
