"""The meter: the one place that lets a billed request be sent, and counts it.

A provider's client calls `Meter.pay` just before each request of any job, whether that is a page, a
retry, a control query or an ad's details. The request is counted before it is sent, so a crash or a
time-out leaves nothing uncounted. Only a request that was certainly free is taken back.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from datetime import timedelta
from functools import partial
from typing import Any

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.archive.postgres.quota import count_searches, read_quota
from ppcfetch.errors import (
    AllowanceUsed,
    CeilingReached,
    DatabaseUnavailable,
    LeaseLost,
    NeedsConsent,
    PlanUsedUp,
    WaitReason,
)
from ppcfetch.fetching.permits.line import is_automatic
from ppcfetch.fetching.permits.rule import person_of
from ppcfetch.fetching.refresh.fetch import WALK, FetchReason
from ppcfetch.fetching.refresh.postgres.spending import PAYER_LIMITS, read_allowance
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.queue.job import Job

_RETRY = timedelta(hours=1)
"""Allowances and shares grow again without notice. Looking costs no search."""

_PAYING: ContextVar[Job] = ContextVar("paying")

_JOB = text("""
SELECT searches, max_searches, requester, pool, payer, reason, asked_by,
    coalesce(task ->> 'domain', task ->> 'advertiser') AS domain
FROM jobs LEFT JOIN fetches ON fetches.job_id = jobs.id
WHERE jobs.id = :job AND fence = :fence AND jobs.state = 'running'
FOR NO KEY UPDATE OF jobs
""")

_IS_ACTIVE = text("SELECT disabled_at IS NULL FROM users WHERE id = :user")

# One payment at a time, so that two checks cannot both take a person's last search.
_LOCK_PLAN = text("SELECT FROM quota FOR UPDATE")

_COUNT = text("UPDATE jobs SET searches = searches + :searches WHERE id = :job")

_RECORD = text("""
INSERT INTO spending (sent_at, user_id, domain, purpose, searches)
VALUES (
    clock_timestamp(), (SELECT id FROM users WHERE id = :user), :domain, :purpose, :searches
)
RETURNING id
""")

_ERASE = text("DELETE FROM spending WHERE id = :id")


class Meter:
    """Counts searches against the job, its payer and the plan; threads can share it."""

    def __init__(self, database: Engine, ordinary: int, per_day: int | None) -> None:
        """Take the ceiling of a job that has no other, and each person's daily allowance."""
        self._database = database
        self._ordinary = ordinary
        self._per_day = per_day

    def require(self, job: Job) -> None:
        """Raise what `pay` would, so that a job does not wait for a permit that it cannot use."""
        with translated(), self._database.begin() as connection:
            self._judge(connection, job, 1)

    @contextmanager
    def charging(self, job: Job) -> Iterator[None]:
        """Charge a job with the requests that this thread sends meanwhile."""
        token = _PAYING.set(job)
        try:
            yield
        finally:
            _PAYING.reset(token)

    def pay(self, searches: int) -> Callable[[], None]:
        """Count a request that is about to be sent; return what takes that back.

        Raises: NeedsConsent or CeilingReached at the job's ceiling; AllowanceUsed, PlanUsedUp,
        LeaseLost, DatabaseUnavailable.
        """
        job = _PAYING.get()
        with translated(), self._database.begin() as connection:
            entry = self._judge(connection, job, searches)
            automatic = entry["purpose"] == "automatic"
            if not count_searches(connection, searches, is_automatic=automatic):
                raise PlanUsedUp("the plan has no searches left")
            connection.execute(_COUNT, {"job": job.id, "searches": searches})
            record = connection.execute(_RECORD, entry).scalar_one()
        return partial(self._refund, job.id, record, searches, automatic=automatic)

    def _judge(self, connection: Connection, job: Job, searches: int) -> dict[str, Any]:
        """Return the row of `spending` for a request, or raise why it may not be sent."""
        row = connection.execute(_JOB, {"job": job.id, "fence": job.fence}).one_or_none()
        if row is None:
            raise LeaseLost(f"job {job.id} has been leased again or cancelled")
        purpose = "agreed" if row.searches + searches > self._ordinary else "ordinary"
        purpose = "automatic" if is_automatic(row) else purpose
        payer = row.payer or (str(row.asked_by) if row.reason else person_of(row.requester))
        user_id = int(payer) if payer.isdigit() else None
        ceiling = max(row.max_searches or 0, self._ordinary)
        if purpose == "agreed" and _has_left(connection, row, user_id):
            ceiling = row.searches
        if row.searches + searches > ceiling:
            used = f"it has used the {ceiling:,} searches that it may"
            if job.kind == WALK:
                raise NeedsConsent(f"{used}: the rest is read when somebody agrees to its price")
            raise CeilingReached(f"{used}: an operator's retry allows as many again")
        connection.execute(_LOCK_PLAN)
        # While the whole plan allows nothing, the job keeps its place in the line for permits.
        if (quota := read_quota(connection)) and not quota.hold():
            allowance = read_allowance(connection, quota, user_id, self._per_day)
            limit = allowance.limit_reached(purpose, searches)
            if purpose == "automatic" and not quota.automatic_left:
                limit = WaitReason.SHARE
            if limit:
                raise AllowanceUsed(PAYER_LIMITS[limit], retry_after=_RETRY, reason=limit)
        return {"user": user_id, "domain": row.domain, "purpose": purpose, "searches": searches}

    def _refund(self, job_id: int, record: int, searches: int, *, automatic: bool) -> None:
        with suppress(DatabaseUnavailable), translated(), self._database.begin() as connection:
            connection.execute(_COUNT, {"job": job_id, "searches": -searches})
            connection.execute(_ERASE, {"id": record})
            count_searches(connection, -searches, is_automatic=automatic)


def _has_left(connection: Connection, job: Row[Any], user_id: int | None) -> bool:
    """Return whether a job's payer is disabled or deleted, which ends their agreement."""
    if user_id is None:
        return job.reason == FetchReason.PERSON and job.payer is None
    return not connection.scalar(_IS_ACTIVE, {"user": user_id})
