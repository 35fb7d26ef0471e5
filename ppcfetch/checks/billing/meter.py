"""Authorise and count the requests ("searches") that a provider such as SerpApi bills.

The provider's client calls `Meter.pay` before every request of a job, including retries. Counting
comes first, so a crash or timeout leaves nothing uncounted; only a request that was certainly free
is refunded.

A request must fit the plan bought from the provider, its hourly limit, the allowance of the user
who is charged (the payer), and the job's ceiling: the most searches that the job may spend.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from typing import Any

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.archive.pace import RATE_LIMITED_PREFIX, PaceLimits
from ppcfetch.archive.postgres.quota import count_searches, read_quota
from ppcfetch.checks.billing.allowance import PAYER_LIMITS, read_allowance
from ppcfetch.checks.lifecycle.check import CHECK_JOB, CheckReason
from ppcfetch.checks.permits.hourly_limit import read_hourly_usage
from ppcfetch.checks.permits.permit_queue import ceiling_of_job, is_automatic, urgency_of_job
from ppcfetch.checks.permits.rule import Urgency, user_of
from ppcfetch.errors import (
    AgreementNeeded,
    AllowanceUsed,
    ArchiveThrottled,
    CeilingReached,
    DatabaseUnavailable,
    LeaseLost,
    NoPermit,
    PlanUsedUp,
    WaitReason,
)
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.queue.job import Job

_RETRY_DELAY = timedelta(hours=1)
"""Nothing signals that a used-up allowance has refilled, so the job polls. That costs no search."""


@dataclass(slots=True)
class _Call:
    """A job's use of one permit. An empty response adds a retry and a control query to it."""

    job: Job
    searches: int = 0


_CURRENT_CALL: ContextVar[_Call] = ContextVar("paying")

# `fence` grows with each lease, so a worker that has lost the job gets no row.
_LOCK_JOB = text("""
SELECT searches, max_searches, requester, pool, payer, reason, asked_by, jobs.pages, jobs.kind,
    coalesce(task ->> 'domain', task ->> 'advertiser') AS domain,
    ARRAY(SELECT user_id FROM followers WHERE fetch_id = fetches.id) AS followers
FROM jobs LEFT JOIN fetches ON fetches.job_id = jobs.id
WHERE jobs.id = :job AND fence = :fence AND jobs.state = 'running'
FOR NO KEY UPDATE OF jobs
""")

_SELECT_USER_ENABLED = text("SELECT disabled_at IS NULL FROM users WHERE id = :user")

# Serialises payments, so that two jobs cannot both take a user's or an hour's last search.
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

    def __init__(self, database: Engine, limits: PaceLimits, per_day: int | None) -> None:
        """`per_day` is each user's daily allowance."""
        self._database = database
        self._limits = limits
        self._daily_allowance = per_day

    def require(self, job: Job) -> None:
        """Raise if a spending limit stops the job, before it spends time waiting for a permit."""
        with translate_db_errors(), self._database.begin() as connection:
            self._authorise(connection, job, _lock_job(connection, job), 1)

    @contextmanager
    def charging(self, job: Job) -> Iterator[None]:
        """Make `pay` charge this job for the requests that the thread sends inside the block."""
        token = _CURRENT_CALL.set(_Call(job))
        try:
            yield
        finally:
            _CURRENT_CALL.reset(token)

    def pay(self, searches: int) -> Callable[[], None]:
        """Count a request that is about to be sent; return a function that refunds it.

        Raises: AgreementNeeded or CeilingReached at the job's ceiling; NoPermit or
        ArchiveThrottled at the hourly limit; AllowanceUsed, PlanUsedUp,
        LeaseLost, DatabaseUnavailable.
        """
        call = _CURRENT_CALL.get()
        job = call.job
        with translate_db_errors(), self._database.begin() as connection:
            row = _lock_job(connection, job)
            spending = self._authorise(connection, job, row, searches)
            self._require_room_in_hour(connection, row, searches, already_sent=call.searches)
            automatic = spending["purpose"] == "automatic"
            if not count_searches(connection, searches, is_automatic=automatic):
                raise PlanUsedUp("the plan has no searches left")
            connection.execute(_ADD_JOB_SEARCHES, {"job": job.id, "searches": searches})
            spending_id = connection.execute(_INSERT_SPENDING, spending).scalar_one()
        call.searches += searches
        return partial(self._refund, job.id, spending_id, searches, automatic=automatic)

    def _authorise(
        self, connection: Connection, job: Job, row: Row[Any], searches: int
    ) -> dict[str, Any]:
        """Return the values of a request's `spending` row, or raise if a limit forbids it."""
        purpose = self._purpose(row, searches)
        user_id = _paying_user_id(row)
        ceiling = ceiling_of_job(row, self._limits)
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

    def _require_room_in_hour(
        self, connection: Connection, job: Row[Any], searches: int, *, already_sent: int
    ) -> None:
        """Raise unless the provider's hourly limit allows a request of this job.

        A call that has `already_sent` searches may use the reserves. If it were interrupted, it
        would have to send those searches again.
        """
        quota = read_quota(connection)
        if quota is None:
            return
        hour = read_hourly_usage(connection, quota)
        if not already_sent and not hour.room_for(urgency_of_job(job, self._limits, job.pages)):
            raise NoPermit  # Another thread has taken the last search since the gate looked.
        if searches > hour.room_for(Urgency.FIRST):
            # The gate would wake the job as soon as one search fits, which is too few.
            wait = hour.wait_for(already_sent + searches, Urgency.FIRST)
            message = f"{RATE_LIMITED_PREFIX} {wait.total_seconds():.0f} s"
            raise ArchiveThrottled(message, retry_after=wait, reason=WaitReason.RATE_LIMIT)

    def _purpose(self, job: Row[Any], searches: int) -> str:
        if is_automatic(job):
            return "automatic"
        # Searches beyond the default ceiling are "agreed": somebody has accepted their cost.
        return "agreed" if job.searches + searches > self._limits.ordinary_searches else "ordinary"

    def _refund(self, job_id: int, spending_id: int, searches: int, *, automatic: bool) -> None:
        with (
            suppress(DatabaseUnavailable),
            translate_db_errors(),
            self._database.begin() as connection,
        ):
            connection.execute(_ADD_JOB_SEARCHES, {"job": job_id, "searches": -searches})
            connection.execute(_DELETE_SPENDING, {"id": spending_id})
            count_searches(connection, -searches, is_automatic=automatic)


def _lock_job(connection: Connection, job: Job) -> Row[Any]:
    row = connection.execute(_LOCK_JOB, {"job": job.id, "fence": job.fence}).one_or_none()
    if row is None:
        raise LeaseLost(f"job {job.id} has been leased again or cancelled")
    return row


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
