"""Gather what PostgreSQL and Redis know about a job, and have it explained.

An operator runs `ppcfetch explain 42` to learn why job 42 has not finished. This module reads the
job's `Situation`, and `reasons.explain` puts it into words. For a single job, it then adds the wait
for the rate limit and the domain's unread ads.

A job is *admitted* when its turn comes, and only then gets a message in its pool's Redis stream. A
job that *needs a permit* is admitted only when the rate limit allows its next request.
"""

from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial
from typing import Any

from sqlalchemy import Engine, Row

from ppcfetch.ad_content.request import PREVIEWS
from ppcfetch.archive.pace import Pace, RequestKind, read_pace, read_pace_limits
from ppcfetch.catalogue.backlog import read_backlog
from ppcfetch.checks.lifecycle.postgres.auto_pause import read_any_pause
from ppcfetch.checks.permits.forecast import read_forecast
from ppcfetch.checks.permits.upcoming import read_upcoming
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound, StreamUnavailable, WaitReason
from ppcfetch.formatting import duration, format_moment
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.notifications.due import MESSAGE
from ppcfetch.operations.explain.reasons import explain
from ppcfetch.operations.explain.situation import Explanation, Reason, Situation
from ppcfetch.operations.jobs import VIEW_COLUMNS, JobView, job_view_from_row
from ppcfetch.operations.plan import diagnose_plan
from ppcfetch.operations.rate_limits import describe_rate
from ppcfetch.operations.servers import Diagnosis
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.operations.sweeper import read_failed_tasks
from ppcfetch.operations.worker_liveness import Liveness, read_liveness
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.sweep import max_sweep_gap
from ppcfetch.settings import Settings

_PUBLISHING_TASKS = frozenset({"rebuilt", "admitted", "published"})
"""If one of these maintenance tasks fails, a job may stay unpublished."""
_MAX_JOBS_AHEAD = 1000
"""The maximum number of jobs that are counted to find a job's queue position."""

# Whether a job may be what crashes workers.
_IS_SUSPECT = t"""
jobs.starts > 0  -- A run has reported no outcome.
OR (
    -- Or it was taken over in the last hour: at least once if it is running, and otherwise twice.
    SELECT count(*) FROM recoveries
    WHERE job_id = jobs.id AND recovered_at > now() - interval '1 hour'
) >= CASE jobs.state WHEN 'running' THEN 1 ELSE 2 END
"""

# The number of waiting jobs with an earlier round-robin turn.
_JOBS_AHEAD_BEFORE_ADMISSION = t"""
SELECT count(*) FROM (
    SELECT FROM jobs AS other
    WHERE other.pool = jobs.pool AND other.state = 'queued' AND NOT other.admitted
        AND NOT other.needs_permit AND (other.turn, other.id) < (jobs.turn, jobs.id)
    LIMIT {_MAX_JOBS_AHEAD:literal}
) earlier
"""

# The number of admitted, queued jobs that became due earlier.
_JOBS_AHEAD_AFTER_ADMISSION = t"""
SELECT count(*) FROM (
    SELECT id, due_at, state FROM jobs AS other
    WHERE other.pool = jobs.pool AND other.state IN ('queued', 'running') AND other.admitted
    ORDER BY other.id LIMIT {_MAX_JOBS_AHEAD:literal}
) active
WHERE active.state = 'queued' AND active.due_at <= statement_timestamp()
    AND (active.due_at, active.id) < (jobs.due_at, jobs.id)
"""

# One row per job, with its `JobView` columns and the inputs of its `Situation`.
_JOB_STATUS_SQL = t"""
SELECT {VIEW_COLUMNS}, jobs.admitted, jobs.needs_permit, statement_timestamp() AS now,
    {_IS_SUSPECT} AS is_suspect,
    CASE
        -- The forecast describes a wait for the rate limit, so no jobs are counted here.
        WHEN jobs.needs_permit THEN 0
        WHEN jobs.state = 'queued' AND NOT jobs.admitted THEN ({_JOBS_AHEAD_BEFORE_ADMISSION})
        WHEN jobs.state = 'queued' THEN ({_JOBS_AHEAD_AFTER_ADMISSION})
        ELSE 0
    END AS ahead
FROM jobs
"""


def explain_job(
    engine: Engine,
    inspector: RedisInspector,
    settings: Settings,
    target: int | DomainName,
    *,
    broken: Sequence[Diagnosis] = (),
) -> Explanation:
    """Explain a job, given its ID or a domain (meaning the domain's active or newest check).

    `broken` has the diagnoses of failing servers. Raises: NotFound.
    """
    row = _read_job_row(engine, target)
    [explanation] = _explain_rows(engine, inspector, settings, [row], broken=broken)

    # These details take further queries, so `explain_jobs` leaves them out.
    job = explanation.job
    if row.needs_permit and job.state is JobState.QUEUED and not explanation.waits_for_budget:
        explanation = _with_forecast(engine, explanation)
    if job.state in {JobState.QUEUED, JobState.RUNNING} and job.kind != MESSAGE:
        explanation = _with_rate_limit(engine, explanation, needs_permit=row.needs_permit)
    return _with_backlog(engine, explanation)


def explain_jobs(
    engine: Engine, inspector: RedisInspector, settings: Settings, job_ids: Sequence[int]
) -> list[Explanation]:
    """Explain several jobs, newest first, without backlogs. Unknown IDs are ignored."""
    with translate_db_errors(), engine.connect() as connection:
        jobs_query = t"""
            {_JOB_STATUS_SQL} WHERE jobs.id = ANY(CAST({list(job_ids)} AS bigint[]))
            ORDER BY jobs.id DESC
        """
        rows = run_sql(connection, jobs_query).all()
    return _explain_rows(engine, inspector, settings, rows)


def _read_job_row(engine: Engine, target: int | DomainName) -> Row[Any]:
    if isinstance(target, DomainName):
        job_id = t"""(
            SELECT job_id FROM fetches
            WHERE domain = {target.name} ORDER BY state = 'active' DESC, id DESC LIMIT 1
        )"""
        not_found = f"no job of {target} is stored"
    else:
        job_id = t"CAST({target} AS bigint)"
        not_found = f"there is no job {target}"
    with translate_db_errors(), engine.connect() as connection:
        row = run_sql(connection, t"{_JOB_STATUS_SQL} WHERE jobs.id = {job_id}").one_or_none()
    if row is None:
        raise NotFound(not_found)
    return row


def _explain_rows(
    engine: Engine,
    inspector: RedisInspector,
    settings: Settings,
    rows: Sequence[Row[Any]],
    *,
    broken: Sequence[Diagnosis] = (),
) -> list[Explanation]:
    """Explain job rows, reading what they share once and waiting for at most one Redis timeout."""
    jobs = [job_view_from_row(row) for row in rows]
    with translate_db_errors(), engine.connect() as connection:
        pauses = {pool: read_any_pause(connection, pool) for pool in Pool}
        cached_pace = cache(partial(read_pace, connection))
        budget_reasons = {}
        for job, row in zip(jobs, rows, strict=True):
            if _waits_for_requests(job, needs_permit=row.needs_permit):
                pace = cached_pace(_request_kind(job), job.pool)
                budget_reasons[job.id] = _budget_reason(pace)
    sweep_errors = tuple(
        str(failure) for failure in read_failed_tasks(engine) if failure.name in _PUBLISHING_TASKS
    )
    # `away` marks a server that is unreachable or refuses writes.
    server_outages = tuple(diagnosis for diagnosis in broken if diagnosis.away)
    situations = [
        Situation(
            job=job,
            now=row.now,
            limits=settings.limits,
            max_sweep_gap=max_sweep_gap(settings.sweep_every),
            ahead=row.ahead,
            admitted=row.admitted,
            pause=pauses[row.pool],
            server_outages=server_outages,
            sweep_errors=sweep_errors,
            needs_permit=row.needs_permit,
            is_suspect=row.is_suspect,
            budget_reason=budget_reasons.get(job.id),
        )
        for job, row in zip(jobs, rows, strict=True)
    ]
    with suppress(StreamUnavailable):
        situations = _with_redis_state(engine, inspector, settings, situations)
    return [explain(situation) for situation in situations]


def _with_redis_state(
    engine: Engine, inspector: RedisInspector, settings: Settings, situations: Sequence[Situation]
) -> list[Situation]:
    """Add the workers, each job's message and the cooldown. Raises: StreamUnavailable."""
    owners = inspector.owners()  # Maps each worker's name, such as `bulk.1`, to its process.
    cooldown = inspector.shortest_cooldown(settings.egresses)
    liveness = read_liveness(engine, inspector) if owners else Liveness()
    # A worker that is cut off is alive, but has lost its database session.
    dead = {name for name, process in owners.items() if (name, process) in liveness.dead}
    cut_off = {name for name, process in owners.items() if (name, process) in liveness.cut_off}
    alive = frozenset(owners.keys() - dead)
    return [
        replace(
            situation,
            workers=sum(Keys.pool_of(name) is situation.job.pool for name in alive),
            message=inspector.where(situation.job.id),
            # The job's `holder` is the name of the worker that has its lease.
            owner=owners.get(situation.job.holder or ""),
            cooldown=cooldown,
            is_holder_dead=situation.job.holder in dead,
            is_holder_cut_off=situation.job.holder in cut_off,
            live_consumers=alive,
        )
        for situation in situations
    ]


def _request_kind(job: JobView) -> RequestKind:
    return RequestKind.PICTURES if job.kind == PREVIEWS else RequestKind.SEARCHES


def _waits_for_requests(job: JobView, *, needs_permit: bool) -> bool:
    """Return whether the job's progress depends on when it may next send a request."""
    return needs_permit or job.kind == PREVIEWS or job.wait_reason == WaitReason.RATE_LIMIT


def _budget_reason(pace: Pace) -> Reason | None:
    """Return why the provider's plan or the daily budget allows no request; None if both do."""
    if pace.quota and pace.quota_pause:
        diagnosis = diagnose_plan(pace.quota, is_automatic=False)
        return Reason(diagnosis.found, diagnosis.advice)
    if pace.per_day and not pace.left_today:
        why = "today's budget of requests for this work is used up (PPCFETCH_REQUESTS_PER_DAY)"
        return Reason(why, "it continues when the budget renews, at midnight UTC")
    return None


def _with_forecast(engine: Engine, explanation: Explanation) -> Explanation:
    """Add when the rate limit will allow the job's next request, and who is served next."""
    with translate_db_errors(), engine.connect() as connection:
        forecast = read_forecast(connection, explanation.job.id)
        upcoming = read_upcoming(connection)
    why = list(explanation.why)
    shortage = forecast.shortage if forecast else None
    if shortage and shortage.is_waiting and shortage.hourly_limit is None:
        wait = "the plan has too few searches left for it, so it waits until there are more"
        return replace(explanation, why=(wait, *why), upcoming=upcoming)
    if shortage and shortage.is_waiting:
        wait = f"it waits for the provider's limit of {shortage.hourly_limit:,} searches an hour"
        if shortage.earliest:
            wait += f", at least until {format_moment(shortage.earliest)}"
        return replace(explanation, why=(wait, *why), forecast=forecast, upcoming=upcoming)
    if forecast and forecast.next is not None:
        when = f"its own is in about {duration(forecast.next)}"
        why.append(f"requests before its next one: {forecast.ahead:,}; {when}")
    if upcoming:
        request_counts = Counter(
            f"{request.person} (class {request.urgency})" for request in upcoming
        )
        summary = ", ".join(f"{count} to {who}" for who, count in request_counts.items())
        why.append(f"the next requests go: {summary}")
    return replace(explanation, why=tuple(why), forecast=forecast, upcoming=upcoming)


def _with_rate_limit(
    engine: Engine, explanation: Explanation, *, needs_permit: bool
) -> Explanation:
    """Add an outage of the archive, or else the rate limit that the job waits for."""
    job = explanation.job
    request_kind = _request_kind(job)
    with translate_db_errors(), engine.connect() as connection:
        limits = read_pace_limits(connection)
        outage = read_pace(connection, request_kind, job.pool).outage
    if outage:
        why = "all requests to the archive fail; ppcfetch status --egresses shows the last error"
        return replace(explanation, why=(why, *explanation.why))
    if explanation.waits_for_budget or not _waits_for_requests(job, needs_permit=needs_permit):
        return explanation
    if limits and limits.rates.get(request_kind):
        return replace(explanation, why=(*explanation.why, describe_rate(limits, request_kind)))
    return explanation


def _with_backlog(engine: Engine, explanation: Explanation) -> Explanation:
    """Add the domain's backlog, since reading its ads continues after the job has ended."""
    with translate_db_errors(), engine.connect() as connection:
        backlog = read_backlog(connection, [explanation.job.subject])
    if backlog and explanation.job.state is JobState.DONE:
        next_step = "the words and pictures of the domain's ads are read"
        return replace(explanation, backlog=backlog, what_next=next_step)
    return replace(explanation, backlog=backlog)
