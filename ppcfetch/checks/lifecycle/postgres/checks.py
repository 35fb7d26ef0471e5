"""Request, read and cancel checks in PostgreSQL.

When Ada asks for a check of shop.example, `store_request` tries these steps in order:

1. If the shop has an active check, she joins it. A check in the background is also *promoted*,
   which moves it from the bulk to the interactive worker pool.
2. If its latest check has stopped at its *ceiling* (its spending limit), or was cancelled, that
   check is continued if she agrees to the cost.
3. Otherwise a new check is created with its job, unless the shop is fresh or she is at a limit.

A *visit* is a request triggered merely by opening the domain's page. An *explicit* request comes
from a button, the API or a command. `billing.steps` settles the cost at each step.
"""

from datetime import datetime
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.archive.ad import TotalRange
from ppcfetch.checks.billing.price import is_cancelled_midway, read_price
from ppcfetch.checks.billing.steps import (
    Extension,
    bill_continuation,
    bill_joining,
    bill_start,
    grant_extension,
)
from ppcfetch.checks.billing.user_limits import limit_reached
from ppcfetch.checks.lifecycle.check import (
    CHECK_JOB,
    Check,
    CheckKind,
    CheckReason,
    CheckState,
    CheckTask,
    Freshness,
)
from ppcfetch.checks.lifecycle.postgres.continuing import continue_check, is_recently_stopped
from ppcfetch.checks.lifecycle.postgres.ends import cancel_check
from ppcfetch.checks.lifecycle.postgres.forgotten import was_ever_forgotten_sql
from ppcfetch.checks.lifecycle.postgres.promotion import (
    promote_on_request,
    promote_on_visit,
    require_room_to_promote,
)
from ppcfetch.checks.lifecycle.postgres.requesters import (
    add_requester,
    is_requester,
    lock_for_joining,
)
from ppcfetch.checks.lifecycle.request import (
    AlreadyFresh,
    CheckRequest,
    NeedsExplicitRequest,
    ReadAll,
    RequestedCheck,
    Trigger,
)
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import DatabaseUnavailable, NotFound
from ppcfetch.formatting import _, format_moment
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.postgres.admission import ADMISSION_WINDOW, admit_committed
from ppcfetch.queue.postgres.kinds import enqueue_jobs

_MAX_ATTEMPTS = 5

POOLS = {
    CheckReason.PERSON: Pool.INTERACTIVE,
    CheckReason.COMMAND: Pool.INTERACTIVE,
    CheckReason.IMPORT: Pool.BULK,
    CheckReason.SCHEDULE: Pool.BULK,
}
"""The pool in which a job starts: interactive if somebody waits for it, else bulk."""

CHECK_COLUMNS = t"""
id, job_id, domain, state, reason, asked_by, asked_at, finished_at, total_lower, total_upper, pages,
found, new, changed, unseen, warnings, error, kind, until, in_order, shrunk, lost,
needs_consent, broke_off, as_of, has_recent_gap, is_doubted,
coalesce(started_at, (SELECT taken_at FROM jobs WHERE jobs.id = fetches.job_id)) AS started_at
"""
"""The columns that `check_from_row` needs. The statement must not give `fetches` an alias.

`started_at` is stored with the first page; until then it is taken from the job."""


def check_from_row(row: Row[Any]) -> Check:
    """Return the check of a row that has `CHECK_COLUMNS`."""
    return Check(
        id=row.id,
        job_id=row.job_id,
        domain=DomainName(row.domain),
        state=CheckState(row.state),
        reason=CheckReason(row.reason),
        asked_by=row.asked_by,
        asked_at=row.asked_at,
        started_at=row.started_at,
        finished_at=row.finished_at,
        total=total_of(row),
        pages=row.pages,
        found=row.found,
        new=row.new,
        changed=row.changed,
        unseen=row.unseen,
        warnings=row.warnings,
        error=row.error,
        kind=CheckKind(row.kind),
        until=row.until,
        in_order=row.in_order,
        shrunk=row.shrunk,
        lost=row.lost,
        needs_consent=row.needs_consent,
        broke_off=row.broke_off,
        as_of=row.as_of,
        has_recent_gap=row.has_recent_gap,
        is_doubted=row.is_doubted,
    )


def total_of(row: Row[Any]) -> TotalRange | None:
    """Return how many ads the archive lists, for the row of a check or a domain."""
    if row.total_lower is None or row.total_upper is None:
        return None
    return TotalRange(row.total_lower, row.total_upper)


def store_request(connection: Connection, request: CheckRequest) -> tuple[Row[Any], bool]:
    """Join, continue or create a check of the domain; return its row, and whether it existed.

    A check that has recently stopped at its ceiling is returned as it is, and will not run, unless
    the request agrees to continuing it.
    Raises: NotAllowedNow if the domain is fresh, or the user has reached a limit.
    """
    if request.limits.at_once is not None and request.asked_by is not None:
        # Serialises a user's requests, so that two cannot both take the last slot for concurrent
        # checks.
        lock_user = t"""
            SELECT pg_advisory_xact_lock(hashtextextended('ppcfetch.asker', {request.asked_by}))
        """
        run_sql(connection, lock_user)

    # Retry if a concurrent transaction ends or creates a check, or deletes the domain.
    for _attempt in range(_MAX_ATTEMPTS):
        if request.trigger is Trigger.VISIT:
            _refuse_if_tried_lately(connection, request)

        active = run_sql(connection, _active_check_sql(request.domain)).one_or_none()
        if active is not None:
            if not lock_for_joining(connection, active.id):
                continue  # It has just ended.
            _join_check(connection, request, active)
            return active, True

        stopped = _reuse_stopped_check(connection, request)
        if stopped is not None:
            return stopped, True

        _refuse_if_fresh_or_at_limit(connection, request)
        _add_domain(connection, request)
        created = _create_check(connection, request)
        if created is not None:
            return created, False
    raise DatabaseUnavailable(f"checks of {request.domain} begin and end too fast")


def check_job(
    row: Any,
    pool: Pool,
    requester: str,
    *,
    is_first: bool = False,
    max_searches: int | None = None,
    is_newest_page: bool = False,
) -> NewJob:
    """Return the job of a new check, from a row with its id, job_id, domain and until."""
    checkpoint = {}
    if row.until:
        checkpoint["until"] = row.until.isoformat()
    task = CheckTask(row.id, DomainName(row.domain), is_first, is_newest_page=is_newest_page)
    return NewJob(
        kind=CHECK_JOB,
        task=task.to_json(),
        subject=task.domain.name,
        requester=requester,
        pool=pool,
        checkpoint=checkpoint,
        id=row.job_id,
        max_searches=max_searches,
    )


def _active_check_sql(domain: DomainName) -> Template:
    return t"SELECT {CHECK_COLUMNS} FROM fetches WHERE domain = {domain.name} AND state = 'active'"


def _freshness_sql(domain: DomainName) -> Template:
    return t"""
        SELECT checked_at, attempted_at, clock_timestamp() AS now
        FROM domains WHERE domain = {domain.name}
    """


def _join_check(connection: Connection, request: CheckRequest, active: Row[Any]) -> None:
    """Add the requester to an active check. A visit changes at most its pool and queue position."""
    check = check_from_row(active)
    if request.trigger is Trigger.VISIT and POOLS[check.reason] is Pool.BULK:
        promote_on_visit(connection, request, check)
        return
    # Test the user's limits before billing records anything, and promote only if they may join.
    if request.is_explicit:
        require_room_to_promote(connection, request, check)
    has_joined = is_requester(connection, check.id, request.asked_by)
    may_join = bill_joining(connection, request, check, has_joined=has_joined)
    if not may_join:  # The user would have to pay for the check, and cannot or will not.
        return
    if request.is_explicit:
        promote_on_request(connection, request, check)
    add_requester(connection, check.id, request.asked_by)


def continues_cancelled(request: CheckRequest, latest: Check, now: datetime) -> bool:
    """Return whether a request continues the domain's latest check, which was cancelled."""
    is_too_short = latest.is_short and request.limits.depth.full
    has_asked = request.is_explicit and request.read_all is ReadAll.YES
    return has_asked and not is_too_short and is_cancelled_midway(latest, now)


def _reuse_stopped_check(connection: Connection, request: CheckRequest) -> Row[Any] | None:
    """Return the domain's stopped check, after continuing it if the request agrees.

    Reusing it avoids paying for the same pages again. Return None if a new check is needed: there
    is no stopped check, or it is outdated or cannot be continued.
    """
    select_latest = t"""
        SELECT {CHECK_COLUMNS}, clock_timestamp() AS now
        FROM fetches
        WHERE domain = {request.domain.name}
        ORDER BY id DESC LIMIT 1
    """
    latest = run_sql(connection, select_latest).one_or_none()
    if latest is None:
        return None
    check = check_from_row(latest)
    is_reusable = check.needs_consent or continues_cancelled(request, check, latest.now)
    if not is_reusable:
        return None

    # Only somebody who waits for the check can agree to continue it.
    extension = None
    if POOLS[request.reason] is Pool.INTERACTIVE:
        extension = grant_extension(connection, request, check)
    if extension is not None:
        return _continue_stopped_check(connection, request, check, extension)

    # The check stays stopped, and is the answer to this request for as long as it is recent.
    if is_recently_stopped(connection, check.id, request.limits.max_age):
        return latest
    return None


def _continue_stopped_check(
    connection: Connection, request: CheckRequest, check: Check, extension: Extension
) -> Row[Any] | None:
    """Continue a check at the requester's cost; return its row, or None if that is impossible."""
    is_continued = continue_check(
        connection, check, extension, pool=Pool.INTERACTIVE, requester=request.requester
    )
    if not is_continued:
        return None
    add_requester(connection, check.id, request.asked_by)
    promote_on_request(connection, request, check)
    continued = run_sql(connection, _active_check_sql(request.domain)).one()
    bill_continuation(connection, request, check_from_row(continued), extension)
    return continued


def _refuse_if_tried_lately(connection: Connection, request: CheckRequest) -> None:
    """Refuse to start a check on a visit if one has ended recently, with any outcome.

    Otherwise a page that was sent before a user pressed Stop would start the check again.
    """
    row = run_sql(connection, _freshness_sql(request.domain)).one_or_none()
    if row is None:
        return
    freshness = Freshness(row.checked_at, row.attempted_at)
    if not freshness.is_checked_on_visit(row.now, request.limits.max_age):
        raise AlreadyFresh(_("A check of {} has ended recently.").format(request.domain))


def _refuse_if_fresh_or_at_limit(connection: Connection, request: CheckRequest) -> None:
    row = run_sql(connection, _freshness_sql(request.domain)).one_or_none()
    if row is not None and not request.force:
        freshness = Freshness(row.checked_at, row.attempted_at)
        if not freshness.is_stale(row.now, request.limits.max_age):
            template = _("{} is fresh: it was last checked on {}")
            raise AlreadyFresh(template.format(request.domain, format_moment(row.checked_at)))
    limits = request.limits
    refusal = limit_reached(connection, request.asked_by, limits.at_once, limits.pages_per_day)
    if refusal:
        raise refusal


def _add_domain(connection: Connection, request: CheckRequest) -> None:
    """Add the domain if it is not stored. Raises: NeedsExplicitRequest."""
    name = request.domain.name
    insert_domain = t"""
        INSERT INTO domains (domain, title) VALUES ({name}, {request.domain.title})
        ON CONFLICT (domain) DO NOTHING
    """
    is_added = run_sql(connection, insert_domain).rowcount > 0
    # This test comes second, because the insert may have waited for `ppcfetch forget` to end.
    if is_added and request.trigger is Trigger.VISIT:
        was_forgotten = run_sql(connection, t"SELECT {was_ever_forgotten_sql(t'{name}')}").scalar()
        if was_forgotten:
            raise NeedsExplicitRequest(_("Press “Check now” to check {}.").format(request.domain))


def _create_check(connection: Connection, request: CheckRequest) -> Row[Any] | None:
    """Return the new check; None if somebody else has made one or deleted the domain meanwhile."""
    # A domain without ads may be pruned at this moment: then it has to be added again.
    lock_domain = t"{_freshness_sql(request.domain)} FOR KEY SHARE"
    domain = run_sql(connection, lock_domain).one_or_none()
    if domain is None:
        return None
    price = read_price(connection, request.domain.name, request.limits.depth)
    insert_check = t"""
        INSERT INTO fetches (domain, reason, asked_by, asked_at, kind, until, job_id)
        VALUES (
            {request.domain.name}, {request.reason}, {request.asked_by}, clock_timestamp(),
            {price.kind}, {price.until}, nextval('jobs_id_seq')
        )
        ON CONFLICT (domain) WHERE state = 'active' DO NOTHING
        RETURNING {CHECK_COLUMNS}
    """
    row = run_sql(connection, insert_check).one_or_none()
    if row is None:
        return None

    pool = POOLS[request.reason]
    is_first = domain.checked_at is None
    # The job's spending limit depends on the cost that the user was shown.
    is_unattended = request.trigger is Trigger.PROGRAM
    ceiling = price.ceiling_for(request.accepted_ceiling, is_unattended=is_unattended)
    job = check_job(row, pool, request.requester, is_first=is_first, max_searches=ceiling)
    enqueue_jobs(connection, [job])
    bill_start(connection, request, row.job_id, price)
    if request.asked_by is not None:
        add_requester(connection, row.id, request.asked_by)
    return row


def find_check(connection: Connection, check_id: int) -> Check | None:
    """Return the check with this ID, if there is one."""
    query = t"SELECT {CHECK_COLUMNS} FROM fetches WHERE id = {check_id}"
    row = run_sql(connection, query).one_or_none()
    if row is None:
        return None
    return check_from_row(row)


class PostgresChecks:
    """The port `ppcfetch.checks.lifecycle.request.Checks` on PostgreSQL."""

    def __init__(self, engine: Engine, window: int = ADMISSION_WINDOW) -> None:
        self._engine = engine
        self._admission_window = window

    def request(self, request: CheckRequest) -> RequestedCheck:
        """Join the domain's active check, or create one with its job."""
        with translate_db_errors(), self._engine.begin() as connection:
            row, joined = store_request(connection, request)
        jobs = admit_committed(self._engine, self._admission_window, [row.job_id])
        return RequestedCheck(check_from_row(row), jobs, joined)

    def get(self, check_id: int) -> Check:
        """Return a check as it is now."""
        with translate_db_errors(), self._engine.begin() as connection:
            check = find_check(connection, check_id)
        if check is None:
            raise NotFound(f"there is no check {check_id}")
        return check

    def cancel(self, check_id: int) -> bool:
        """Cancel the check's job, which ends the check."""
        with translate_db_errors(), self._engine.begin() as connection:
            return cancel_check(connection, check_id)
