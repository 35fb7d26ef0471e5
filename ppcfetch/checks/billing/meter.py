"""Authorise and count the requests ("searches") that a provider such as SerpApi bills.

Say a worker is about to fetch page 21 of Ada's check. The provider's client first calls
`Meter.pay`, as it does before every request of a job, including retries. The search must fit:

- the job's *ceiling*, the most searches that the job may spend;
- the allowance of the *payer*, here Ada, the user who is charged;
- if Ada is outside the team, the limit that she shares with the other `outsiders`;
- the provider's hourly limit, and the plan that the site has bought.

If it fits, it is counted and then sent, so a crash or timeout leaves nothing uncounted. Only a
request that was certainly free is refunded. `allowance` explains the *purpose* of a search.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.archive.pace import RATE_LIMITED_PREFIX, PaceLimits
from ppcfetch.archive.postgres.quota import (
    Quota,
    count_outsiders_searches,
    count_searches,
    read_quota,
)
from ppcfetch.checks.billing.allowance import PAYER_LIMITS, read_allowance
from ppcfetch.checks.billing.outsiders import is_limited_outsider
from ppcfetch.checks.lifecycle.check import CHECK_JOB, OUTSIDERS_ERROR, CheckReason
from ppcfetch.checks.lifecycle.postgres.shared_checks import read_shared_checks
from ppcfetch.checks.lifecycle.shared_check import COMMAND, account_of
from ppcfetch.checks.permits.front_jobs import ceiling_of_job, is_automatic, urgency_of_job
from ppcfetch.checks.permits.hourly_limit import read_hourly_usage
from ppcfetch.checks.permits.rule import Urgency, user_of
from ppcfetch.errors import (
    AgreementNeeded,
    AllowanceUsed,
    ArchiveThrottled,
    CeilingReached,
    DatabaseUnavailable,
    LeaseLost,
    NoPermit,
    NothingToContinue,
    PlanUsedUp,
    WaitReason,
)
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.queue.job import Job
from ppcfetch.verdicts.team import is_in_team

_RETRY_DELAY = timedelta(hours=1)
"""Nothing signals that a used-up allowance has refilled, so the job polls. That costs no search."""


@dataclass(slots=True)
class _Call:
    """The searches that a job has sent under one permit to call the archive.

    That is usually one. An empty response adds a retry, and a test that the archive still answers.
    """

    job: Job
    searches: int = 0


_CURRENT_CALL: ContextVar[_Call] = ContextVar("paying")


@dataclass(frozen=True, slots=True)
class _Charge:
    """Who pays for a request, and from which of their allowances."""

    user_id: int | None
    purpose: str
    is_by_outsider: bool = False
    """Whether it also counts against the joint limit of users outside the team."""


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
            self._authorise(connection, job, _lock_job(connection, job), searches=1)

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

        Raises: AgreementNeeded or CeilingReached at the job's ceiling; AgreementNeeded at the
        limit of outsiders; NoPermit or ArchiveThrottled at the hourly limit; AllowanceUsed,
        PlanUsedUp, LeaseLost, DatabaseUnavailable.
        """
        call = _CURRENT_CALL.get()
        job = call.job
        with translate_db_errors(), self._database.begin() as connection:
            job_row = _lock_job(connection, job)
            charge = self._authorise(connection, job, job_row, searches)
            self._require_room_in_hour(connection, job_row, searches, already_sent=call.searches)

            automatic = charge.purpose == "automatic"
            if not count_searches(connection, searches, is_automatic=automatic):
                raise PlanUsedUp("the plan has no searches left")
            if charge.is_by_outsider:
                count_outsiders_searches(connection, searches)
            _add_job_searches(connection, job.id, searches)
            insert_spending = t"""
                INSERT INTO spending (sent_at, user_id, domain, purpose, searches)
                VALUES (
                    clock_timestamp(),
                    (SELECT id FROM users WHERE id = {charge.user_id}),  -- null if deleted
                    {job_row.domain}, {charge.purpose}, {searches}
                )
                RETURNING id
            """
            spending_id = run_sql(connection, insert_spending).scalar_one()
        call.searches += searches
        return partial(self._refund, job.id, spending_id, searches, charge)

    def _authorise(
        self, connection: Connection, job: Job, job_row: Row[Any], searches: int
    ) -> _Charge:
        """Return who pays for a request, or raise if the ceiling or their allowance forbids it."""
        charge = _Charge(purpose=self._purpose(job_row, searches), user_id=_paying_user_id(job_row))

        ceiling = ceiling_of_job(job_row, self._limits)
        if charge.purpose == "agreed" and _is_payer_gone(connection, job_row, charge.user_id):
            ceiling = job_row.searches  # Allow nothing more.
        if job_row.searches + searches > ceiling:
            message = f"it has used the {ceiling:,} searches that it may"
            if job.kind == CHECK_JOB:
                raise AgreementNeeded(
                    f"{message}: the rest is read when somebody agrees to its price"
                )
            raise CeilingReached(f"{message}: an operator's retry allows as many again")

        # Serialises payments, so that two jobs cannot both take a user's or an hour's last search.
        run_sql(connection, t"SELECT FROM quota FOR UPDATE")
        quota = read_quota(connection)
        if quota is None:
            return charge
        if self._is_outsiders_look_up(connection, job_row, charge):
            if searches <= quota.outsiders_left:
                charge = replace(charge, is_by_outsider=True)
            elif other_charge := _find_other_charge(connection, job_row, charge.purpose):
                charge = other_charge
            else:
                raise _outsiders_error(job_row)
        self._require_allowance(connection, quota, charge, searches)
        return charge

    def _is_outsiders_look_up(
        self, connection: Connection, job_row: Row[Any], charge: _Charge
    ) -> bool:
        if charge.purpose == "automatic":
            return False
        is_command = charge.user_id is None and not _is_payer_gone(connection, job_row, None)
        if is_command:
            return False
        return is_limited_outsider(connection, charge.user_id, self._daily_allowance)

    def _require_allowance(
        self, connection: Connection, quota: Quota, charge: _Charge, searches: int
    ) -> None:
        if quota.hold():
            # The provider allows nobody to search now. The job should keep its place in the queue
            # for permits, rather than be postponed for its payer.
            return
        allowance = read_allowance(connection, quota, charge.user_id, self._daily_allowance)
        limit = allowance.limit_reached(charge.purpose, searches)
        if charge.purpose == "automatic" and not quota.automatic_left:
            limit = WaitReason.SHARE
        if limit:
            raise AllowanceUsed(PAYER_LIMITS[limit], retry_after=_RETRY_DELAY, reason=limit)

    def _require_room_in_hour(
        self, connection: Connection, job_row: Row[Any], searches: int, *, already_sent: int
    ) -> None:
        """Raise unless the provider's hourly limit allows a request of this job.

        Part of each hour's searches is reserved for urgent jobs; `Urgency.FIRST` may use them all.
        So may a call that has `already_sent` searches, because it would have to send those searches
        again if it were interrupted.
        """
        quota = read_quota(connection)
        if quota is None:
            return
        hour = read_hourly_usage(connection, quota)
        if not already_sent:
            urgency = urgency_of_job(job_row, self._limits, job_row.pages)
            if not hour.room_for(urgency):
                raise NoPermit  # Another thread has taken the last search since the permit.
        if searches > hour.room_for(Urgency.FIRST):
            # The queue for permits would wake the job as soon as one search fits, which is too few.
            wait = hour.wait_for(already_sent + searches, Urgency.FIRST)
            message = f"{RATE_LIMITED_PREFIX} {wait.total_seconds():.0f} s"
            raise ArchiveThrottled(message, retry_after=wait, reason=WaitReason.RATE_LIMIT)

    def _purpose(self, job_row: Row[Any], searches: int) -> str:
        if is_automatic(job_row):
            return "automatic"
        if job_row.searches + searches > self._limits.ordinary_searches:
            return "agreed"  # Beyond the default ceiling, somebody has accepted the cost.
        return "ordinary"

    def _refund(self, job_id: int, spending_id: int, searches: int, charge: _Charge) -> None:
        with (
            suppress(DatabaseUnavailable),
            translate_db_errors(),
            self._database.begin() as connection,
        ):
            _add_job_searches(connection, job_id, -searches)
            run_sql(connection, t"DELETE FROM spending WHERE id = {spending_id}")
            count_searches(connection, -searches, is_automatic=charge.purpose == "automatic")
            if charge.is_by_outsider:
                count_outsiders_searches(connection, -searches)


def _lock_job(connection: Connection, job: Job) -> Row[Any]:
    """Lock a job and return its row. The columns of `fetches` are null unless it is a check."""
    lock_job = t"""
        SELECT searches, max_searches, requester, pool, payer, reason, asked_by,
            jobs.pages, jobs.kind, fetches.id AS check_id,
            coalesce(task ->> 'domain', task ->> 'advertiser') AS domain,
            ARRAY(SELECT user_id FROM followers WHERE fetch_id = fetches.id) AS followers
        FROM jobs
        LEFT JOIN fetches ON fetches.job_id = jobs.id
        WHERE jobs.id = {job.id}
            -- `fence` grows with each lease, so a worker that has lost the job gets no row.
            AND fence = {job.fence}
            AND jobs.state = 'running'
        FOR NO KEY UPDATE OF jobs
    """
    job_row = run_sql(connection, lock_job).one_or_none()
    if job_row is None:
        raise LeaseLost(f"job {job.id} has been leased again or cancelled")
    return job_row


def _find_other_charge(connection: Connection, job_row: Row[Any], purpose: str) -> _Charge | None:
    """Return who else pays for a search of an outsider's check; None if nobody does.

    The team must not wait for the limit of outsiders. So a colleague, a command or a watch that
    wants the same check pays for it, but beyond the default ceiling only after agreeing.
    """
    if job_row.check_id is None:
        return None
    [check] = read_shared_checks(connection, [job_row.check_id], with_ended=True)
    requesters = check.known_requesters()
    if check.visitor:  # Without this check, the visit would have started one.
        requesters.append(check.visitor)
    # Only the scheduler knows whether the check fits the share of a watcher who has joined it.
    accounts = [account_of(name) for name in requesters if not name.startswith("schedule:")]
    if purpose == "agreed":
        accounts = list(check.agreed_accounts)

    if COMMAND in accounts:
        return _Charge(None, purpose)
    select_member = t"""
        SELECT min(id) FROM users
        WHERE id = ANY(CAST({[int(account) for account in accounts]} AS bigint[]))
            AND {is_in_team(t"users.id")}
    """
    if member_id := run_sql(connection, select_member).scalar():
        return _Charge(member_id, purpose)

    is_wanted_by_watch = job_row.reason == CheckReason.SCHEDULE and check.queued_by in requesters
    if is_wanted_by_watch and purpose == "ordinary":  # The outsider had taken it over.
        return _Charge(job_row.asked_by, "automatic")
    return None


def _outsiders_error(job_row: Row[Any]) -> AgreementNeeded:
    """Return the error that ends a job at the limit of outsiders.

    The job does not wait, because waiting jobs would use up the next period's searches at once.
    """
    if job_row.check_id is None or not job_row.pages:
        return NothingToContinue(OUTSIDERS_ERROR)
    return AgreementNeeded(f"{OUTSIDERS_ERROR}: the rest is read when a colleague asks for it")


def _add_job_searches(connection: Connection, job_id: int, searches: int) -> None:
    run_sql(connection, t"UPDATE jobs SET searches = searches + {searches} WHERE id = {job_id}")


def _paying_user_id(job_row: Row[Any]) -> int | None:
    """Return the explicit payer, or else the requester; None for a command or a deleted user."""
    is_check = job_row.reason is not None
    if is_check and not job_row.payer:
        asked_by: int | None = job_row.asked_by
        return asked_by
    account = job_row.payer or user_of(job_row.requester)
    if not account.isdigit():  # It names no user, as in "command".
        return None
    return int(account)


def _is_payer_gone(connection: Connection, job_row: Row[Any], user_id: int | None) -> bool:
    """Return whether a job's payer is disabled or deleted, which ends their agreement."""
    if user_id is None:
        # A command needs no user. But if a person started the check, their account was deleted.
        return job_row.reason == CheckReason.PERSON and job_row.payer is None
    is_enabled = t"SELECT disabled_at IS NULL FROM users WHERE id = {user_id}"
    return not run_sql(connection, is_enabled).scalar()
