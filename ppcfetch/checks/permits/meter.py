"""Authorise and count the requests ("searches") that a provider such as SerpApi bills.

The provider's client calls `Meter.pay` before every request of a job, including retries. Counting
comes first, so a crash or timeout leaves nothing uncounted; only a request that was certainly free
is refunded.

A request must fit the plan bought from the provider, the allowance of the user who is charged (the
payer), and the job's ceiling. The ceiling is the most searches that the job may spend: at 10, a
check of a domain with 30 pages of ads ends incomplete.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from datetime import timedelta
from functools import partial
from typing import Any

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.archive.postgres.quota import count_searches, read_quota
from ppcfetch.checks.lifecycle.check import CHECK_JOB, CheckReason
from ppcfetch.checks.lifecycle.postgres.spending import PAYER_LIMITS, read_allowance
from ppcfetch.checks.permits.permit_queue import is_automatic
from ppcfetch.checks.permits.rule import user_of
from ppcfetch.errors import (
    AgreementNeeded,
    AllowanceUsed,
    CeilingReached,
    DatabaseUnavailable,
    LeaseLost,
    PlanUsedUp,
    WaitReason,
)
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.queue.job import Job

_RETRY_DELAY = timedelta(hours=1)
"""Nothing signals that a used-up allowance has refilled, so the job polls. That costs no search."""

_CHARGED_JOB: ContextVar[Job] = ContextVar("paying")

# `fence` grows with each lease, so a worker that has lost the job gets no row.
_LOCK_JOB = text("""
SELECT searches, max_searches, requester, pool, payer, reason, asked_by,
    coalesce(task ->> 'domain', task ->> 'advertiser') AS domain
FROM jobs LEFT JOIN fetches ON fetches.job_id = jobs.id
WHERE jobs.id = :job AND fence = :fence AND jobs.state = 'running'
FOR NO KEY UPDATE OF jobs
""")

_SELECT_USER_ENABLED = text("SELECT disabled_at IS NULL FROM users WHERE id = :user")

# Serialises payments, so that two jobs cannot both take a user's last search.
_LOCK_QUOTA = text("SELECT FROM quota FOR UPDATE")

_ADD_JOB_SEARCHES = text("UPDATE jobs SET searches = searches + :searches WHERE id = :job")

_INSERT_SPENDING = text("""
INSERT INTO spending (sent_at, user_id, domain, purpose, searches)
VALUES (
    clock_timestamp(), (SELECT id FROM users WHERE id = :user), :domain, :purpose, :searches
)
RETURNING id
""")

_DELETE_SPENDING = text("DELETE FROM spending WHERE id = :id")


class Meter:
    """Counts searches against the job, its payer and the plan; threads can share it."""

    def __init__(self, database: Engine, default_ceiling: int, per_day: int | None) -> None:
        """`per_day` is each user's daily allowance."""
        self._database = database
        self._default_ceiling = default_ceiling
        self._daily_allowance = per_day

    def require(self, job: Job) -> None:
        """Raise what `pay` would, before the job spends time waiting for the rate limit."""
        with translate_db_errors(), self._database.begin() as connection:
            self._authorise(connection, job, 1)

    @contextmanager
    def charging(self, job: Job) -> Iterator[None]:
        """Make `pay` charge this job for the requests that the thread sends inside the block."""
        token = _CHARGED_JOB.set(job)
        try:
            yield
        finally:
            _CHARGED_JOB.reset(token)

    def pay(self, searches: int) -> Callable[[], None]:
        """Count a request that is about to be sent; return a function that refunds it.

        Raises: AgreementNeeded or CeilingReached at the job's ceiling; AllowanceUsed, PlanUsedUp,
        LeaseLost, DatabaseUnavailable.
        """
        job = _CHARGED_JOB.get()
        with translate_db_errors(), self._database.begin() as connection:
            spending = self._authorise(connection, job, searches)
            automatic = spending["purpose"] == "automatic"
            if not count_searches(connection, searches, is_automatic=automatic):
                raise PlanUsedUp("the plan has no searches left")
            connection.execute(_ADD_JOB_SEARCHES, {"job": job.id, "searches": searches})
            spending_id = connection.execute(_INSERT_SPENDING, spending).scalar_one()
        return partial(self._refund, job.id, spending_id, searches, automatic=automatic)

    def _authorise(self, connection: Connection, job: Job, searches: int) -> dict[str, Any]:
        """Return the values of a request's `spending` row, or raise if a limit forbids it."""
        row = connection.execute(_LOCK_JOB, {"job": job.id, "fence": job.fence}).one_or_none()
        if row is None:
            raise LeaseLost(f"job {job.id} has been leased again or cancelled")
        purpose = self._purpose(row, searches)
        user_id = _paying_user_id(row)
        ceiling = max(row.max_searches or 0, self._default_ceiling)
        if purpose == "agreed" and _is_payer_gone(connection, row, user_id):
            ceiling = row.searches  # Allow nothing more.
        if row.searches + searches > ceiling:
            message = f"it has used the {ceiling:,} searches that it may"
            if job.kind == CHECK_JOB:
                raise AgreementNeeded(
                    f"{message}: the rest is read when somebody agrees to its price"
                )
            raise CeilingReached(f"{message}: an operator's retry allows as many again")
        connection.execute(_LOCK_QUOTA)
        # Enforce the payer's own limits, unless the provider allows nobody to search now
        # (`quota.hold()`). In that case the job should keep its place in the permit queue.
        if (quota := read_quota(connection)) and not quota.hold():
            allowance = read_allowance(connection, quota, user_id, self._daily_allowance)
            limit = allowance.limit_reached(purpose, searches)
            if purpose == "automatic" and not quota.automatic_left:
                limit = WaitReason.SHARE
            if limit:
                raise AllowanceUsed(PAYER_LIMITS[limit], retry_after=_RETRY_DELAY, reason=limit)
        return {"user": user_id, "domain": row.domain, "purpose": purpose, "searches": searches}

    def _purpose(self, job: Row[Any], searches: int) -> str:
        if is_automatic(job):
            return "automatic"
        # Searches beyond the default ceiling are "agreed": somebody has accepted their cost.
        return "agreed" if job.searches + searches > self._default_ceiling else "ordinary"

    def _refund(self, job_id: int, spending_id: int, searches: int, *, automatic: bool) -> None:
        with (
            suppress(DatabaseUnavailable),
            translate_db_errors(),
            self._database.begin() as connection,
        ):
            connection.execute(_ADD_JOB_SEARCHES, {"job": job_id, "searches": -searches})
            connection.execute(_DELETE_SPENDING, {"id": spending_id})
            count_searches(connection, -searches, is_automatic=automatic)


def _paying_user_id(job: Row[Any]) -> int | None:
    """Return the explicit payer, or else the requester; None for a command or a deleted user."""
    is_check = job.reason is not None
    requester = str(job.asked_by) if is_check else user_of(job.requester)
    payer = job.payer or requester
    return int(payer) if payer.isdigit() else None


def _is_payer_gone(connection: Connection, job: Row[Any], user_id: int | None) -> bool:
    """Return whether a job's payer is disabled or deleted, which ends their agreement."""
    if user_id is None:
        return job.reason == CheckReason.PERSON and job.payer is None
    return not connection.scalar(_SELECT_USER_ENABLED, {"user": user_id})
