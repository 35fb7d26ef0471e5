"""Promote a check that a user waits for: move it from the bulk to the interactive worker pool.

Say shop.example is number 9,000 in the queue of an import, and Ada wants to see it now. If she
presses the button on its page, its check is promoted and runs next. Sometimes merely opening the
page is enough. She is then only a *visitor*, who does not become the payer of billed searches.
The exception is a colleague who visits a check that the limit in `billing.outsiders` would end.

A promoted check counts towards Ada's concurrent checks, even if another user pays for its searches.
Without a provider, it also counts towards her daily allowance.

`fetches.promoted_by` and `promoted_at` record the first promotion. `promoted_from` is set only as
long as that user is a mere visitor, and holds the name of the job's previous requester.
"""

from enum import Enum, auto
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.checks.billing.allowance import PAYER_LIMIT_CODES
from ppcfetch.checks.billing.user_limits import (
    concurrency_refusal,
    limit_reached,
    waits_for_other_payer,
)
from ppcfetch.checks.lifecycle.check import Check, CheckReason
from ppcfetch.checks.lifecycle.postgres.requesters import add_requester, is_requester
from ppcfetch.checks.lifecycle.request import CheckLimits, CheckRequest
from ppcfetch.errors import NotAllowedNow
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.postgres.kinds import promote

_BULK_REASONS = frozenset({CheckReason.IMPORT, CheckReason.SCHEDULE})


class _Promotable(Enum):
    """What it takes to promote a check."""

    NO = auto()
    ON_REQUEST = auto()
    ON_VISIT_OR_REQUEST = auto()


def _read_promotable(connection: Connection, check_id: int) -> _Promotable:
    """Decide whether a check may be promoted. Both the site's pages and requests use this rule."""
    select_check = t"""
        SELECT reason, fetches.pages, promoted_at, jobs.state, pool, wait_reason,
            EXISTS (SELECT FROM quota) AS is_billed
        FROM fetches
        JOIN jobs ON jobs.id = fetches.job_id
        WHERE fetches.id = {check_id} AND fetches.state = 'active'
    """
    check = run_sql(connection, select_check).one_or_none()
    if check is None:
        return _Promotable.NO
    # Only a background check that is in the bulk pool and has read no page needs promotion.
    if check.reason not in _BULK_REASONS or check.pool != Pool.BULK or check.pages:
        return _Promotable.NO

    was_demoted = check.promoted_at is not None  # Promoted once, but back in the bulk pool.
    # A visit must not take a scheduled check out of the budget for automatic checks.
    is_auto_billed = check.is_billed and check.reason == CheckReason.SCHEDULE
    needs_other_payer = check.wait_reason in PAYER_LIMIT_CODES
    if check.state != JobState.QUEUED or was_demoted or is_auto_billed or needs_other_payer:
        return _Promotable.ON_REQUEST
    return _Promotable.ON_VISIT_OR_REQUEST


def is_unstarted_background_check(check: Check) -> bool:
    """Return whether a check of a list, an import or the schedule has yet to read a page."""
    return not check.pages and check.reason in _BULK_REASONS


def awaits_visit(connection: Connection, check_id: int) -> bool:
    """Return whether opening the domain's page may promote this check."""
    return _read_promotable(connection, check_id) is _Promotable.ON_VISIT_OR_REQUEST


def promotion_refusal(
    connection: Connection, check_id: int, user_id: int | None, limits: CheckLimits
) -> NotAllowedNow | None:
    """Return the error for the limit that keeps a user from promoting a check, or None."""
    needs_promotion = _read_promotable(connection, check_id) is not _Promotable.NO
    if needs_promotion and not is_requester(connection, check_id, user_id):
        # This is like starting a check, so both of the user's limits apply.
        return limit_reached(connection, user_id, limits.at_once, limits.pages_per_day)
    if user_id is not None and waits_for_other_payer(connection, check_id, user_id):
        # The user would take over a check that another payer's limit has blocked. That always
        # needs a free slot for a concurrent check.
        return concurrency_refusal(connection, user_id, limits.at_once)
    return None


def require_room_to_promote(connection: Connection, request: CheckRequest, check: Check) -> None:
    """Lock a check's job, and raise NotAllowedNow if promoting it would exceed a user's limit."""
    _lock_job(connection, check)
    if refusal := promotion_refusal(connection, check.id, request.asked_by, request.limits):
        raise refusal


def promote_on_visit(connection: Connection, request: CheckRequest, check: Check) -> None:
    """Promote a check for a visitor if allowed, changing only its job's pool and queue position."""
    job = _lock_job(connection, check)
    if job is None or not awaits_visit(connection, check.id):
        return
    if promotion_refusal(connection, check.id, request.asked_by, request.limits):
        return
    promote(connection, job.id, request.requester, keeps_backoff=True)
    _record_promotion(connection, check.id, request.asked_by, promoted_from=job.requester)
    add_requester(connection, check.id, request.asked_by)


def promote_on_request(connection: Connection, request: CheckRequest, check: Check) -> None:
    """Make a check interactive and due now, for a button, the API or a command."""
    is_recorded = _is_promotion_recorded(connection, request, check)
    if check.job_id:
        promote(connection, check.job_id, request.requester)
    if is_recorded:
        _record_promotion(connection, check.id, request.asked_by, promoted_from=None)

    # If this user had promoted the check by a visit, they are no longer a mere visitor.
    clear_visit = t"""
        UPDATE fetches SET promoted_from = NULL
        WHERE id = {check.id} AND promoted_from IS NOT NULL AND promoted_by = {request.asked_by}
    """
    run_sql(connection, clear_visit)


def _is_promotion_recorded(connection: Connection, request: CheckRequest, check: Check) -> bool:
    """Return whether to record the promotion, which charges its user for some of the pages."""
    is_command = request.asked_by is None
    if is_command and check.reason in _BULK_REASONS:
        return True  # A command has no allowance, so the record costs nobody anything.
    # A check that has already begun needs no promotion. It uses none of this user's pages, unless
    # the user who is charged for it withdraws.
    return _read_promotable(connection, check.id) is not _Promotable.NO


def _lock_job(connection: Connection, check: Check) -> Row[Any] | None:
    lock_job = t"SELECT id, requester FROM jobs WHERE id = {check.job_id} FOR UPDATE"
    return run_sql(connection, lock_job).one_or_none()


def _record_promotion(
    connection: Connection, check_id: int, user_id: int | None, *, promoted_from: str | None
) -> None:
    update_check = t"""
        UPDATE fetches
        SET promoted_at = clock_timestamp(), promoted_by = {user_id},
            promoted_from = {promoted_from}
        WHERE id = {check_id} AND promoted_at IS NULL
    """
    run_sql(connection, update_check)
