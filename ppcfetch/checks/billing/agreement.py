"""Let a user agree to pay for the rest of a check that is running or stopped.

Say a check has stopped at its ceiling of 20 searches. The page tells Ada that the rest costs "about
60 searches, at most 80", and she agrees. She becomes the job's *payer*, whose allowance of searches
is charged, and the job may use 80 more.

The job's task lists the accounts that have agreed under `confirmed_by`, the latest last. An account
is a user ID, or "command". If Ada presses Stop, her agreement is removed from that list, which
stays even if it is then empty. A job without the list has no agreement that anybody could revoke.
"""

from dataclasses import dataclass

from sqlalchemy import Connection

from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.checks.billing.allowance import PAYER_LIMITS, job_ceiling, read_allowance
from ppcfetch.checks.billing.price import CheckPrice, read_price
from ppcfetch.checks.lifecycle.check import Check, CheckDepth
from ppcfetch.checks.lifecycle.shared_check import COMMAND
from ppcfetch.infrastructure.database.sql import run_sql


@dataclass(frozen=True, slots=True)
class RemainingCost:
    """The remaining cost of a running or stopped check, and whether a user may take it over."""

    price: CheckPrice
    searches_left: int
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
    select_job = t"""
        SELECT searches, max_searches, jobs.needs_consent, wait_reason,
            (reason = 'schedule' AND payer IS NULL) AS is_automatic
        FROM jobs
        JOIN fetches ON fetches.job_id = jobs.id
        WHERE jobs.id = {check.job_id}
    """
    job = run_sql(connection, select_job).one_or_none()
    if job is None:
        return None
    price = read_price(connection, check.domain.name, CheckDepth(), check)
    allowance = read_allowance(connection, quota, user_id, per_day)
    # The monthly allowance, if one applies, covers only the searches beyond the default ceiling.
    left_below_default_ceiling = price.default_ceiling - job.searches
    return RemainingCost(
        price,
        searches_left=job_ceiling(job.max_searches, price.default_ceiling) - job.searches,
        is_asking=job.needs_consent,
        can_take_over=job.is_automatic or job.wait_reason in PAYER_LIMITS,
        allowance=allowance.left(left_below_default_ceiling),
    )


def agree_to_pay(
    connection: Connection,
    job_id: int | None,
    user_id: int | None,
    searches: int | None,
    *,
    is_revocable: bool = True,
) -> None:
    """Make a user the payer of a job, and allow it `searches` more; None keeps its ceiling.

    Only an agreement that `is_revocable` is listed under `confirmed_by`. That list then starts
    anew. Nothing changes if the check has no job, so that `job_id` is None.
    """
    new_task = t"task"
    if is_revocable:  # Start an empty list, to which `add_agreement` then appends the user.
        new_task = t"(task || jsonb_build_object('confirmed_by', jsonb_build_array()))"
    # Lift any limit to one page, but remember it, to be restored if the payer withdraws.
    old_limit = t"jsonb_strip_nulls(jsonb_build_object('was_newest_page', task -> 'newest_page'))"
    set_payer = t"""
        UPDATE jobs SET
            payer = {_account(user_id)},
            error = NULL,
            wait_reason = NULL,
            max_searches = coalesce(jobs.searches + CAST({searches} AS bigint), max_searches),
            task = ({new_task} - 'newest_page') || {old_limit}
        WHERE id = {job_id}
    """
    run_sql(connection, set_payer)
    if is_revocable:
        add_agreement(connection, job_id, user_id)


def add_agreement(connection: Connection, job_id: int | None, user_id: int | None) -> None:
    """Put a user or command last in a job's `confirmed_by`, if the job has such a list."""
    account = t"CAST({_account(user_id)} AS text)"
    other_accounts = t"(coalesce(task -> 'confirmed_by', '[]') - {account})"
    # 'unconfirmed' marks a domain's first check until somebody chooses to read all of it.
    append_account = t"""
        UPDATE jobs
        SET task = (task - 'unconfirmed')
            || jsonb_build_object('confirmed_by', {other_accounts} || to_jsonb({account}))
        WHERE id = {job_id} AND task ? 'confirmed_by'
    """
    run_sql(connection, append_account)


def remove_agreement(connection: Connection, job_id: int, user_id: int) -> None:
    """Revoke the agreement of a user who withdraws from a job's check."""
    account = t"CAST({_account(user_id)} AS text)"
    remove_account = t"""
        UPDATE jobs SET task = task || jsonb_build_object(
            'confirmed_by', (task -> 'confirmed_by') - {account},
            -- This makes the schedule revoke the user's agreement to scheduled checks of the
            -- domain too.
            'withdrawn_at', coalesce(task -> 'withdrawn_at', jsonb_build_object())
                || jsonb_build_object({account}, clock_timestamp())
        )
        WHERE id = {job_id} AND task ? 'confirmed_by'
    """
    run_sql(connection, remove_account)


def _account(user_id: int | None) -> str:
    if user_id is None:
        return COMMAND
    return str(user_id)
