"""Explain a job's status and what happens next, for `ppcfetch explain` and the web console.

`explain_job` gathers a `Situation` from PostgreSQL and Redis, and the pure function `explain` puts
it into words. Every reason for a delay is listed; the first determines what happens next.

A queued job waits until it is admitted, and is then published as a message in its pool's Redis
stream. A worker takes an expiring lease on the job and renews it with heartbeats. The sweep, a
periodic maintenance round, publishes jobs that lack a message. See `ppcfetch.queue`.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import cache, partial
from typing import Any, NamedTuple

from sqlalchemy import Engine, Row

from ppcfetch.ad_content.request import PREVIEWS
from ppcfetch.archive.pace import Pace, RequestKind, read_pace, read_pace_limits
from ppcfetch.catalogue.backlog import Backlog, read_backlog
from ppcfetch.checks.lifecycle.postgres.auto_pause import AUTO_PAUSED_BY, read_any_pause
from ppcfetch.checks.lifecycle.postgres.shared_checks import STOPPED_BY_USER
from ppcfetch.checks.permits.forecast import Forecast, read_forecast
from ppcfetch.checks.permits.upcoming import Upcoming, read_upcoming
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound, StreamUnavailable, WaitReason
from ppcfetch.formatting import duration
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.notifications.due import MESSAGE
from ppcfetch.operations.jobs import VIEW_COLUMNS, JobView, job_view_from_row
from ppcfetch.operations.plan import diagnose_plan
from ppcfetch.operations.rate_limits import describe_rate
from ppcfetch.operations.servers import Diagnosis
from ppcfetch.operations.stream_inspector import MessageLocation, RedisInspector
from ppcfetch.operations.sweeper import read_failed_tasks
from ppcfetch.operations.worker_liveness import Liveness, read_liveness
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.lease import LeaseLimits
from ppcfetch.queue.pause import Pause
from ppcfetch.queue.sweep import max_sweep_gap
from ppcfetch.settings import Settings

_PUBLISHING_TASKS = frozenset({"rebuilt", "admitted", "published"})
"""If one of these maintenance tasks fails, a job may stay unpublished."""
_MAX_JOBS_AHEAD = 1000
"""The maximum number of jobs that are counted to find a job's queue position."""

# A job may be what crashes workers if a run reported no outcome (`starts`), or if it was taken over
# in the last hour: at least once if it is running, and otherwise twice.
_IS_SUSPECT = t"""
jobs.starts > 0 OR (
    SELECT count(*) FROM recoveries
    WHERE job_id = jobs.id AND recovered_at > now() - interval '1 hour'
) >= CASE jobs.state WHEN 'running' THEN 1 ELSE 2 END
"""

# One row per job, with its `JobView` columns and the inputs of its `Situation`.
_JOB_STATUS_SQL = t"""
SELECT {VIEW_COLUMNS}, jobs.admitted, jobs.needs_permit, statement_timestamp() AS now,
    {_IS_SUSPECT} AS is_suspect,
    CASE
        -- The forecast describes a wait for the rate limit, so no jobs are counted here.
        WHEN jobs.needs_permit THEN 0
        -- Before admission, count the waiting jobs with an earlier round-robin turn.
        WHEN jobs.state = 'queued' AND NOT jobs.admitted THEN (
            SELECT count(*) FROM (
                SELECT FROM jobs AS other
                WHERE other.pool = jobs.pool AND other.state = 'queued' AND NOT other.admitted
                    AND NOT other.needs_permit AND (other.turn, other.id) < (jobs.turn, jobs.id)
                LIMIT {_MAX_JOBS_AHEAD:literal}
            ) earlier
        )
        -- After admission, count the admitted, queued jobs that became due earlier.
        WHEN jobs.state = 'queued' THEN (
            SELECT count(*) FROM (
                SELECT id, due_at, state FROM jobs AS other
                WHERE other.pool = jobs.pool AND other.state IN ('queued', 'running')
                    AND other.admitted
                ORDER BY other.id LIMIT {_MAX_JOBS_AHEAD:literal}
            ) active
            WHERE active.state = 'queued' AND active.due_at <= statement_timestamp()
                AND (active.due_at, active.id) < (jobs.due_at, jobs.id)
        )
        ELSE 0
    END AS ahead
FROM jobs
"""


class Reason(NamedTuple):
    """Why a job is delayed, and what will end the delay."""

    why: str
    next_step: str


@dataclass(frozen=True, slots=True)
class Situation:
    """Everything that is known about a job at one moment."""

    job: JobView
    now: datetime
    """The time of the database."""
    limits: LeaseLimits
    max_sweep_gap: timedelta
    """The longest time until the next sweep."""
    ahead: int = 0
    """How many jobs are ahead in the queue, up to `_MAX_JOBS_AHEAD`."""
    admitted: bool = True
    pause: Pause | None = None
    """The current pause of the job's pool, if any."""
    server_outages: tuple[Diagnosis, ...] = ()
    """The diagnoses of servers that are unreachable or refuse writes."""
    sweep_errors: tuple[str, ...] = ()
    """Why sweeps fail to admit or publish jobs at the moment."""
    workers: int | None = None
    """The pool's number of live workers. None without Redis, as are `message` and `owner`."""
    message: MessageLocation | None = None
    owner: str | None = None
    """The process that now uses the lease holder's consumer name, such as `bulk.1`."""
    cooldown: timedelta = timedelta(0)
    """The remaining cooldown, during which no request may be sent to the ad archive."""
    needs_permit: bool = False
    """Whether the job's admission depends on the rate limit."""
    is_holder_dead: bool = False
    is_holder_cut_off: bool = False
    is_suspect: bool = False
    """Whether the job recently lost a worker. Each worker runs only one such job at a time."""
    live_consumers: frozenset[str] = frozenset()
    budget_reason: Reason | None = None
    """Why the provider's plan or the daily budget allows none of the job's requests, if so."""

    @property
    def last_heartbeat_at(self) -> datetime:
        """The time of the job's last heartbeat, or else of its creation."""
        return self.job.beat_at or self.job.created_at

    @property
    def lease_ends_at(self) -> datetime:
        """When the job's lease expires, unless a heartbeat renews it."""
        return self.last_heartbeat_at + self.limits.lease

    @property
    def last_progress_at(self) -> datetime | None:
        """When the job last saved a page or was leased, whichever is later."""
        return max(filter(None, (self.job.progressed_at, self.job.taken_at)), default=None)


@dataclass(frozen=True, slots=True)
class Explanation:
    """A job's status in words: where it is (`place`), why, and what happens next."""

    job: JobView
    place: str
    since: datetime | None
    """When the job reached this status, as far as its row shows."""
    why: tuple[str, ...]
    """The reasons why the job is delayed or has stopped."""
    what_next: str
    holder: str | None = None
    """The worker that runs the job. The two ages below refer to its lease."""
    beat_age: timedelta | None = None
    progress_age: timedelta | None = None
    backlog: Backlog | None = None
    """The ads of the job's domain whose text and pictures have yet to be read."""
    forecast: Forecast | None = None
    """Set, like `upcoming`, only by `explain_job` for a job that waits for the rate limit."""
    upcoming: Sequence[Upcoming] = ()
    waits_for_budget: bool = False
    """Whether the job waits for the provider's plan or the daily budget, not the rate limit."""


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
    job_id, domain = (None, target.name) if isinstance(target, DomainName) else (target, None)
    with translate_db_errors(), engine.connect() as connection:
        job_query = t"""
            {_JOB_STATUS_SQL}
            WHERE jobs.id = coalesce(CAST({job_id} AS bigint), (
                SELECT job_id FROM fetches
                WHERE domain = {domain} ORDER BY state = 'active' DESC, id DESC LIMIT 1
            ))
        """
        row = run_sql(connection, job_query).one_or_none()
    if row is None:
        raise NotFound(f"no job of {target} is stored" if domain else f"there is no job {target}")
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
        budget_reasons = {
            job.id: _budget_reason(cached_pace(_request_kind(job), job.pool))
            for job, row in zip(jobs, rows, strict=True)
            if _waits_for_requests(job, needs_permit=row.needs_permit)
        }
    sweep_errors = tuple(
        str(failure) for failure in read_failed_tasks(engine) if failure.chore in _PUBLISHING_TASKS
    )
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
    dead = {name for name, process in owners.items() if (name, process) in liveness.dead}
    cut_off = {name for name, process in owners.items() if (name, process) in liveness.cut_off}
    alive = frozenset(owners.keys() - dead)
    return [
        replace(
            situation,
            workers=sum(Keys.pool_of(name) is situation.job.pool for name in alive),
            message=inspector.where(situation.job.id),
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
    if pace.quota and pace.hold:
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
    if forecast and forecast.waits_for_plan:
        wait = "the plan has too few searches left for it, so it waits until there are more"
        return replace(explanation, why=(wait, *why), upcoming=upcoming)
    if forecast and forecast.pause and forecast.hourly_limit:
        wait = (
            f"it waits for the provider's limit of {forecast.hourly_limit:,} searches an hour,"
            f" and continues by itself in about {duration(forecast.next)}"
        )
        return replace(explanation, why=(wait, *why), forecast=forecast, upcoming=upcoming)
    if forecast:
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


def explain(situation: Situation) -> Explanation:
    """Return where a job is, since when, who runs it, what delays it, and what comes next."""
    match situation.job.state:
        case JobState.QUEUED:
            return _explain_queued(situation)
        case JobState.RUNNING:
            return _explain_running(situation)
        case JobState.DEAD:
            return _explain_dead(situation.job)
    return _explain_ended(situation.job)


def _explain_dead(job: JobView) -> Explanation:
    why = [job.error or "no reason was stored"]
    if job.discarded_at is not None:
        why.append(f"discarded by an operator at {format_utc_time(job.discarded_at)}")
    retry = f"retry it from page {job.pages + 1:,}: ppcfetch dead retry {job.id}"
    return Explanation(job, "dead", job.finished_at, tuple(why), f"nothing, unless you {retry}")


def _explain_ended(job: JobView) -> Explanation:
    if job.needs_consent:
        why = f"{job.error}; `ppcfetch fetch {job.subject} --read-all` does, and so does its page"
        next_step = "nothing, unless the domain is watched and the rest fits the watcher's share"
        place = "stopped by a user" if job.error == STOPPED_BY_USER else "stopped at its ceiling"
        return Explanation(job, place, job.finished_at, why=(why,), what_next=next_step)
    place = "finished" if job.state is JobState.DONE else "cancelled before it had finished"
    return Explanation(job, place, job.finished_at, why=(), what_next="nothing: it has ended")


def _explain_queued(situation: Situation) -> Explanation:
    job = situation.job
    is_due = job.due_at <= situation.now
    reasons = list(_obstacles(situation))
    if is_due:
        reasons.extend(_due_job_reasons(situation))
    return Explanation(
        job,
        place=_describe_location(situation),
        since=job.due_at if is_due else situation.last_heartbeat_at,
        why=tuple(reason.why for reason in reasons),
        what_next=reasons[0].next_step,
        waits_for_budget=situation.budget_reason is not None,
    )


def _explain_running(situation: Situation) -> Explanation:
    job, progress_at = situation.job, situation.last_progress_at
    if situation.lease_ends_at <= situation.now:
        reasons = list(_expired_lease_reasons(situation))
    else:
        reasons = list(_live_lease_reasons(situation))
    return Explanation(
        job,
        place=_describe_location(situation),
        since=job.taken_at,
        why=tuple(reason.why for reason in reasons),
        what_next=reasons[0].next_step if reasons else f"it saves page {job.pages + 1:,}",
        holder=job.holder,
        beat_age=situation.now - situation.last_heartbeat_at,
        progress_age=None if progress_at is None else situation.now - progress_at,
    )


def _obstacles(situation: Situation) -> Iterator[Reason]:
    """Yield what keeps every worker from taking a job, the worst first."""
    job = situation.job
    if situation.workers is None:
        delay = duration(situation.max_sweep_gap)
        next_step = f"start Redis; a sweep then publishes the job within {delay}"
        yield Reason("Redis does not answer, so no job can start", next_step)
    elif situation.server_outages:
        for outage in situation.server_outages:
            yield Reason(f"{outage.found}, so no job can start", outage.advice)
    elif not situation.workers:
        next_step = f"start one: ppcfetch worker --pool {job.pool}"
        yield Reason(f"no worker of the pool {job.pool} is alive", next_step)
    if situation.pause is not None:
        yield Reason(_describe_pause(situation.pause), _describe_pause_end(situation.pause))
    if situation.budget_reason is not None:
        yield situation.budget_reason
    if job.state is JobState.QUEUED and job.due_at > situation.now:
        due = f"it is due at {format_utc_time(job.due_at)}"
        yield Reason(_describe_postponement(situation), f"{due}; {_describe_next_sweep(situation)}")
    elif situation.cooldown:
        yield Reason(_describe_cooldown(situation), "a worker that takes it earlier requeues it")
    for error in situation.sweep_errors:
        next_step = "the next sweep tries again; if that does not help, read the workers' logs"
        yield Reason(error, next_step)


def _describe_pause_end(pause: Pause) -> str:
    if pause.by == AUTO_PAUSED_BY:  # ppcfetch itself has suspended the work, not an operator.
        return "nothing until that is corrected: ppcfetch doctor says how"
    if pause.ends_at:
        return f"nothing until {format_utc_time(pause.ends_at)}, or: ppcfetch resume {pause.pool}"
    return f"nothing until you resume it: ppcfetch resume {pause.pool}"


def _describe_pause(pause: Pause) -> str:
    return f"the pool {pause.pool} is paused {pause.told}"


def _describe_cooldown(situation: Situation) -> str:
    cooldown_end = format_utc_time(situation.now + situation.cooldown)
    return f"no requests are sent to the archive until {cooldown_end}"


def _describe_postponement(situation: Situation) -> str:
    job = situation.job
    error = f": {job.error}" if job.error else ""
    until = f"not due until {format_utc_time(job.due_at)}"
    if job.wait_reason == WaitReason.DISK_FULL:
        return f"{until}{error}"
    if situation.cooldown:
        return f"{until}; {_describe_cooldown(situation)}{error}"
    if job.attempts:
        return f"{until}; failed attempts since the last page: {job.attempts}{error}"
    return f"{until}{error}"


def _due_job_reasons(situation: Situation) -> Iterator[Reason]:
    """Yield what a due job waits for: first its admission, and then a free worker."""
    if situation.admitted:
        if situation.workers is not None:
            yield _queue_position_reason(situation)
    elif not situation.needs_permit:
        why = f"it waits for its turn; jobs ahead of it: {situation.ahead:,}"
        pool = situation.job.pool
        yield Reason(why, f"it is published when the pool {pool} has room; requesters take turns")
    elif situation.budget_reason is None:
        next_step = "it is published when its turn comes; those who wait come first, and take turns"
        yield Reason("it waits for the rate limit, without a thread", next_step)


def _queue_position_reason(situation: Situation) -> Reason:
    """Explain a due, admitted job's wait from the location of its message."""
    job, message = situation.job, situation.message
    if message is None:
        return Reason("it has no message yet", _describe_next_sweep(situation))
    if message.pool is not job.pool:
        why = f"its message is in the stream of {message.pool}, but it belongs to {job.pool}"
        return Reason(why, f"the worker that receives the message moves it to {job.pool}")
    if situation.is_suspect and message.consumer in situation.live_consumers:
        return _suspect_job_reason(message)
    if message.consumer is not None:
        why = f"{message.consumer} has received its message, but not started"
        delay = _takeover_delay(situation, message)
        return Reason(why, f"if it does not start, a free worker takes over in {delay}")
    if situation.ahead:
        return Reason(f"jobs ahead of it: {situation.ahead:,}", "a worker takes it after them")
    return Reason("it is next", "a worker takes it as soon as a thread is free")


def _live_lease_reasons(situation: Situation) -> Iterator[Reason]:
    """Yield what is unusual about a lease that has not expired."""
    limits, holder = situation.limits, situation.job.holder
    silence = situation.now - situation.last_heartbeat_at
    lease_end = format_utc_time(situation.lease_ends_at)
    expiry = f"its lease expires at {lease_end}; then another worker continues"
    if situation.is_holder_dead:
        yield from _obstacles(situation)
        why = f"the worker {holder} is dead, or cut off from both servers"
        takeover = "a free worker then continues, one suspect job at a time"
        yield Reason(why, f"its lease ends by {lease_end}; {takeover}")
        return
    if situation.is_holder_cut_off:
        why = f"the worker {holder} is cut off from the database"
        yield Reason(why, f"unless the worker reconnects, {expiry}")
    elif situation.workers is not None and situation.owner is None:
        yield Reason(f"no process uses the consumer name {holder}", expiry)
    elif silence > 2 * limits.renew:  # `renew` is the interval between heartbeats.
        yield Reason(f"no heartbeat for {duration(silence)}", f"without one, {expiry}")
    if situation.pause is not None:
        yield Reason(_describe_pause(situation.pause), "it saves its current page and is requeued")
    if situation.cooldown:
        next_step = "it waits, or is requeued if that takes longer than a lease"
        yield Reason(_describe_cooldown(situation), next_step)
    progress_at = situation.last_progress_at
    if progress_at is not None and situation.now - progress_at > limits.lease:
        deadline = format_utc_time(progress_at + limits.stall)
        next_step = f"unless one is saved by {deadline}, heartbeats stop and the lease expires"
        yield Reason(f"no page was saved for {duration(situation.now - progress_at)}", next_step)


def _expired_lease_reasons(situation: Situation) -> Iterator[Reason]:
    """Yield what a job with an expired lease waits for."""
    yield from _obstacles(situation)
    job, message = situation.job, situation.message
    why = f"the lease of {job.holder} expired at {format_utc_time(situation.lease_ends_at)}"
    if situation.workers is not None and message is None:
        yield Reason(f"{why}, and the job has no message", _describe_next_sweep(situation))
    elif message is None or message.consumer is None:
        yield Reason(why, "the worker that receives its message continues after the last page")
    elif situation.is_suspect and _is_taken_over(situation, message):
        yield _suspect_job_reason(message)
    else:
        delay = _takeover_delay(situation, message)
        yield Reason(why, f"a free worker takes over in {delay} at the latest")


def _is_taken_over(situation: Situation, message: MessageLocation) -> bool:
    """Return whether a living worker got the message well after the job's last heartbeat."""
    return (
        message.consumer in situation.live_consumers
        and situation.now - message.idle > situation.last_heartbeat_at + situation.limits.renew
    )


def _suspect_job_reason(message: MessageLocation) -> Reason:
    why = f"it has lost a worker, so it waits as a suspect job at {message.consumer}"
    next_step = "it gets its turn: a worker runs one suspect at a time, the longest waiting first"
    return Reason(why, next_step)


def _takeover_delay(situation: Situation, message: MessageLocation) -> str:
    """Format the longest wait for a takeover: the remaining lease plus one heartbeat interval."""
    remaining_lease = max(situation.limits.lease - message.idle, timedelta(0))
    return duration(remaining_lease + situation.limits.renew)


def _describe_next_sweep(situation: Situation) -> str:
    return f"a sweep publishes it within {duration(situation.max_sweep_gap)}"


def _describe_location(situation: Situation) -> str:
    if situation.workers is None:
        return "unknown: Redis does not answer"
    message = situation.message
    if message is None:
        return "not yet offered to the workers"
    if message.consumer is None:
        return f"waiting for a worker of the pool {message.pool}"
    again = f", handed out {message.deliveries} times" if message.deliveries > 1 else ""
    return f"with the worker {message.consumer}, last heard of {duration(message.idle)} ago{again}"


def format_utc_time(at: datetime) -> str:
    """Format a UTC time to the second."""
    return f"{at:%Y-%m-%d %H:%M:%S} UTC"
