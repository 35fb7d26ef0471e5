"""Promote a check that a user waits for: move it from the bulk to the interactive worker pool.

A check is promoted by an explicit request, or sometimes by a mere visit to the domain's page. It
then counts towards that user's concurrent checks, even if another user (the payer) is charged for
its billed searches. Without a provider, it also counts towards the promoter's daily allowance.
"""

from enum import Enum, auto

from sqlalchemy import Connection, text

from ppcfetch.checks.billing.allowance import PAYER_LIMIT_CODES
from ppcfetch.checks.billing.user_limits import limit_reached, waits_for_other_payer
from ppcfetch.checks.lifecycle.check import Check, CheckReason
from ppcfetch.checks.lifecycle.postgres.requesters import add_requester, is_requester
from ppcfetch.checks.lifecycle.request import CheckLimits, CheckRequest
from ppcfetch.errors import NotAllowedNow
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.postgres.kinds import promote

_BULK_REASONS = frozenset({CheckReason.IMPORT, CheckReason.SCHEDULE})

_READ_WAITING_CHECK = text("""
SELECT reason, fetches.pages, promoted_at, jobs.state, pool, wait_reason,
    EXISTS (SELECT FROM quota) AS is_billed
FROM fetches JOIN jobs ON jobs.id = job_id
WHERE fetches.id = :fetch AND fetches.state = 'active'
""")

_LOCK_JOB = text("SELECT id, requester FROM jobs WHERE id = :job FOR UPDATE")

# `promoted_from` is set only for a visit, and holds the job's previous requester.
_RECORD_PROMOTION = text("""
UPDATE fetches SET promoted_at = clock_timestamp(), promoted_by = :user, promoted_from = :earlier
WHERE id = :fetch AND promoted_at IS NULL
""")

# After an explicit request, the user who promoted the check is no longer a mere visitor.
_CLEAR_VISITOR = text("""
UPDATE fetches SET promoted_from = NULL
WHERE id = :fetch AND promoted_from IS NOT NULL AND promoted_by = :user
""")


class _Promotable(Enum):
    """What it takes to promote a check."""

    NO = auto()
    ON_REQUEST = auto()
    ON_VISIT_OR_REQUEST = auto()


def _read_promotable(connection: Connection, check_id: int) -> _Promotable:
    """Decide whether a check may be promoted. Both the site's pages and requests use this rule."""
    check = connection.execute(_READ_WAITING_CHECK, {"fetch": check_id}).one_or_none()
    # Only a background check that is in the bulk pool and has read no page needs promotion.
    if check is None or check.pool != Pool.BULK or check.pages or check.reason not in _BULK_REASONS:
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
    """Return the error for the limit that keeps a user from promoting a check, or None.

    No limit applies if the check needs no promotion or the user has already requested it. However,
    taking over a check that is blocked by another payer's limit always needs a free check slot.
    """
    needs_promotion = _read_promotable(connection, check_id) is not _Promotable.NO
    if needs_promotion and not is_requester(connection, check_id, user_id):
        return limit_reached(connection, user_id, limits.at_once, limits.pages_per_day)
    if user_id is not None and waits_for_other_payer(connection, check_id, user_id):
        return limit_reached(connection, user_id, limits.at_once, None)
    return None


def require_room_to_promote(connection: Connection, request: CheckRequest, check: Check) -> None:
    """Lock a check's job, and raise NotAllowedNow if promoting it would exceed a user's limit."""
    connection.execute(_LOCK_JOB, {"job": check.job_id})
    if refusal := promotion_refusal(connection, check.id, request.asked_by, request.limits):
        raise refusal


def promote_on_visit(connection: Connection, request: CheckRequest, check: Check) -> None:
    """Promote a check for a visitor if allowed, changing only its job's pool and queue position."""
    job = connection.execute(_LOCK_JOB, {"job": check.job_id}).one_or_none()
    if job is None or not awaits_visit(connection, check.id):
        return
    if not promotion_refusal(connection, check.id, request.asked_by, request.limits):
        promote(connection, job.id, request.requester, keeps_backoff=True)
        parameters = {"fetch": check.id, "user": request.asked_by, "earlier": job.requester}
        connection.execute(_RECORD_PROMOTION, parameters)
        add_requester(connection, check.id, request.asked_by)


def promote_on_request(connection: Connection, request: CheckRequest, check: Check) -> None:
    """Make a check interactive and due now, for a button, the API or a command.

    A check that has already begun uses none of this user's pages until the charged user withdraws.
    """
    parameters = {"fetch": check.id, "user": request.asked_by, "earlier": None}
    is_by_command = request.asked_by is None and check.reason in _BULK_REASONS
    is_promotion = is_by_command or _read_promotable(connection, check.id) is not _Promotable.NO
    if check.job_id:
        promote(connection, check.job_id, request.requester)
    if is_promotion:
        connection.execute(_RECORD_PROMOTION, parameters)
    connection.execute(_CLEAR_VISITOR, parameters)
