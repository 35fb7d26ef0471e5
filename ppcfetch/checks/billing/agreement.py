"""Let a user agree to pay for a check that is running or stopped.

Agreeing sets a new ceiling and makes the user the payer, whose allowance of searches is charged.
The job's task lists who has agreed, under `confirmed_by`.
"""

from dataclasses import dataclass

from sqlalchemy import Connection, text

from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.checks.billing.allowance import PAYER_LIMITS, job_ceiling, read_allowance
from ppcfetch.checks.billing.price import CheckPrice, read_price
from ppcfetch.checks.lifecycle.check import Check, CheckDepth

_SELECT_JOB_SPENDING = text("""
SELECT searches, max_searches, jobs.needs_consent, wait_reason,
    reason = 'schedule' AND payer IS NULL AS is_automatic
FROM jobs JOIN fetches ON fetches.job_id = jobs.id WHERE jobs.id = :job
""")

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

# Moves or adds :who (a user ID, or "command") to the end of `confirmed_by`, the list of agreements.
_ADD_AGREEMENT = text("""
UPDATE jobs SET task = (task - 'unconfirmed') || jsonb_build_object(
    'confirmed_by',
    (coalesce(task -> 'confirmed_by', '[]') - CAST(:who AS text)) || to_jsonb(CAST(:who AS text))
)
WHERE id = :job AND task ? 'confirmed_by'
""")

# `withdrawn_at` makes the schedule revoke the user's agreement for scheduled checks of the domain.
_REMOVE_AGREEMENT = text("""
UPDATE jobs SET task = task || jsonb_build_object(
    'confirmed_by', (task -> 'confirmed_by') - CAST(:who AS text),
    'withdrawn_at', coalesce(task -> 'withdrawn_at', '{}')
        || jsonb_build_object(CAST(:who AS text), clock_timestamp())
)
WHERE id = :job AND task ? 'confirmed_by'
""")


@dataclass(frozen=True, slots=True)
class RemainingCost:
    """The remaining cost of a running or stopped check, and whether a user may take it over."""

    price: CheckPrice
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
        searches_left=job_ceiling(job.max_searches, price.default_ceiling) - job.searches,
        is_asking=job.needs_consent,
        can_take_over=job.is_automatic or job.wait_reason in PAYER_LIMITS,
        allowance=allowance.left(price.default_ceiling - job.searches),
    )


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
    if is_revocable:
        add_agreement(connection, job_id, user_id)


def add_agreement(connection: Connection, job_id: int | None, user_id: int | None) -> None:
    """Add the agreement of a user or command to a job, if its task has a `confirmed_by` list."""
    account = "command" if user_id is None else str(user_id)
    connection.execute(_ADD_AGREEMENT, {"job": job_id, "who": account})


def remove_agreement(connection: Connection, job_id: int, user_id: int) -> None:
    """Revoke the agreement of a user who withdraws from a job's check."""
    connection.execute(_REMOVE_AGREEMENT, {"job": job_id, "who": str(user_id)})
