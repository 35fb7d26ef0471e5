"""Promotion: a check that waits in the bulk pool moves to the interactive pool for a person.

The check then counts towards that person's checks at once and daily allowance, whoever pays for it.
"""

from enum import Enum, auto

from sqlalchemy import Connection, text

from ppcfetch.errors import NotAllowedNow
from ppcfetch.fetching.refresh.fetch import Fetch, FetchReason
from ppcfetch.fetching.refresh.postgres.budget import limit_reached, waits_for_other_payer
from ppcfetch.fetching.refresh.postgres.requesters import add_requester, is_requester
from ppcfetch.fetching.refresh.postgres.spending import LIMIT_CODES
from ppcfetch.fetching.refresh.request import Request
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.postgres.kinds import promote

_BACKGROUND = frozenset({FetchReason.IMPORT, FetchReason.SCHEDULE})

_READ_WAITING_CHECK = text("""
SELECT reason, fetches.pages, promoted_at, jobs.state, pool, wait_reason,
    EXISTS (SELECT FROM quota) AS is_billed
FROM fetches JOIN jobs ON jobs.id = job_id
WHERE fetches.id = :fetch AND fetches.state = 'active'
""")

_LOCK_JOB = text("SELECT id, requester FROM jobs WHERE id = :job FOR UPDATE")

_NOTE_PROMOTION = text("""
UPDATE fetches SET promoted_at = clock_timestamp(), promoted_by = :user, promoted_from = :earlier
WHERE id = :fetch AND promoted_at IS NULL
""")

# The person who has promoted the check is no longer a mere visitor.
_NOTE_REQUEST = text("""
UPDATE fetches SET promoted_from = NULL
WHERE id = :fetch AND promoted_from IS NOT NULL AND promoted_by = :user
""")


class _Promotable(Enum):
    """What it takes to promote a check."""

    NO = auto()
    ON_REQUEST = auto()
    ON_VISIT_OR_REQUEST = auto()


def _read_promotable(connection: Connection, fetch_id: int) -> _Promotable:
    """Decide whether a check may be promoted. Pages and requests all go by this answer."""
    check = connection.execute(_READ_WAITING_CHECK, {"fetch": fetch_id}).one_or_none()
    if check is None or check.pool != Pool.BULK or check.pages or check.reason not in _BACKGROUND:
        return _Promotable.NO
    has_spilled = check.promoted_at is not None
    must_stay_in_share = check.is_billed and check.reason == FetchReason.SCHEDULE
    needs_other_payer = check.wait_reason in LIMIT_CODES
    if check.state != JobState.QUEUED or has_spilled or must_stay_in_share or needs_other_payer:
        return _Promotable.ON_REQUEST
    return _Promotable.ON_VISIT_OR_REQUEST


def is_unbegun_background_work(fetch: Fetch) -> bool:
    """Return whether a check of a list, an import or the schedule has yet to read a page."""
    return not fetch.pages and fetch.reason in _BACKGROUND


def awaits_visit(connection: Connection, fetch_id: int) -> bool:
    """Return whether a check waits in the bulk pool such that opening its page may promote it."""
    return _read_promotable(connection, fetch_id) is _Promotable.ON_VISIT_OR_REQUEST


def promotion_refusal(
    connection: Connection,
    fetch_id: int,
    user_id: int | None,
    *,
    at_once: int | None,
    per_day: int | None,
) -> NotAllowedNow | None:
    """Return the limit that keeps a person from promoting a check, if any.

    No limit applies to a check that needs no promotion, or that the person has already requested.
    The exception is a check that waits for another payer: taking it over needs a free place among
    the person's checks at once.
    """
    needs_promotion = _read_promotable(connection, fetch_id) is not _Promotable.NO
    if needs_promotion and not is_requester(connection, fetch_id, user_id):
        return limit_reached(connection, user_id, at_once, per_day)
    if user_id is not None and waits_for_other_payer(connection, fetch_id, user_id):
        return limit_reached(connection, user_id, at_once, None)
    return None


def require_room_to_promote(connection: Connection, request: Request, fetch: Fetch) -> None:
    """Lock a check's job, and raise NotAllowedNow if promoting it would exceed a person's limit."""
    connection.execute(_LOCK_JOB, {"job": fetch.job_id})
    if refusal := _refusal_of(connection, request, fetch):
        raise refusal


def promote_on_visit(connection: Connection, request: Request, fetch: Fetch) -> None:
    """Change the pool and the turn of a check that awaits a visit, and nothing else of its job."""
    job = connection.execute(_LOCK_JOB, {"job": fetch.job_id}).one_or_none()
    if job and awaits_visit(connection, fetch.id) and not _refusal_of(connection, request, fetch):
        promote(connection, job.id, request.requester, keeps_backoff=True)
        values = {"fetch": fetch.id, "user": request.asked_by, "earlier": job.requester}
        connection.execute(_NOTE_PROMOTION, values)
        add_requester(connection, fetch.id, request.asked_by)


def promote_on_request(connection: Connection, request: Request, fetch: Fetch) -> None:
    """Make a check interactive and due now, for a button, the API or a command.

    Keeping a check running that has begun costs a person nothing until it is handed over to them.
    """
    values = {"fetch": fetch.id, "user": request.asked_by, "earlier": None}
    is_by_command = request.asked_by is None and fetch.reason in _BACKGROUND
    is_promotion = is_by_command or _read_promotable(connection, fetch.id) is not _Promotable.NO
    if fetch.job_id:
        promote(connection, fetch.job_id, request.requester)
    if is_promotion:
        connection.execute(_NOTE_PROMOTION, values)
    connection.execute(_NOTE_REQUEST, values)


def count_as_promoted(connection: Connection, fetch_id: int, user_id: int) -> None:
    """Count a check towards a person's daily allowance, unless somebody has promoted it before."""
    connection.execute(_NOTE_PROMOTION, {"fetch": fetch_id, "user": user_id, "earlier": None})


def _refusal_of(connection: Connection, request: Request, fetch: Fetch) -> NotAllowedNow | None:
    limits = {"at_once": request.limit, "per_day": request.pages_per_day}
    return promotion_refusal(connection, fetch.id, request.asked_by, **limits)
