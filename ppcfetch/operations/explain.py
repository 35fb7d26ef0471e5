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
from typing import Any

from sqlalchemy import Engine, Row, text

from ppcfetch.ad_content.request import PREVIEWS
from ppcfetch.archive.pace import Lane, Pace, read_pace, read_pace_limits
from ppcfetch.catalogue.backlog import Backlog, read_backlog
from ppcfetch.checks.lifecycle.postgres.hold import HELD_BY, read_any_pause
from ppcfetch.checks.lifecycle.postgres.parties import STOPPED_BY_USER
from ppcfetch.checks.permits.forecast import Forecast, Upcoming, read_forecast, read_upcoming
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound, StreamUnavailable, WaitReason
from ppcfetch.formatting import duration
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.notifications.due import MESSAGE
from ppcfetch.operations.jobs import VIEW_COLUMNS, JobView, job_view_from_row
from ppcfetch.operations.plan import diagnose_plan
from ppcfetch.operations.rate_limits import describe_rate
from ppcfetch.operations.servers import Diagnosis
from ppcfetch.operations.stream_inspector import MessageLocation, RedisInspector
from ppcfetch.operations.sweeper import failed_chores
from ppcfetch.operations.worker_liveness import Liveness, read_liveness
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.lease import LeaseLimits
from ppcfetch.queue.pause import Pause
from ppcfetch.queue.sweep import max_sweep_gap
from ppcfetch.settings import Settings

NOTHING = timedelta(0)
PUBLISHING_CHORES = frozenset({"rebuilt", "admitted", "published"})
"""If one of these sweep tasks fails, a job may stay unpublished."""
_MAX_JOBS_AHEAD = 1000
"""The maximum number of jobs that are counted to find a job's queue position."""

Reason = tuple[str, str]
"""Two clauses: why a job is delayed, and what will end the delay."""

# One row per job, with its `JobView` columns and two computed ones.
#
# `is_suspect` means that the job may crash workers: a run reported no outcome (`starts`), or the
# job was taken over in the last hour, at least once if it is running and otherwise twice.
#
# `ahead` counts the jobs before it in the queue. The CASE distinguishes a job that
# - waits for the rate limit (`needs_permit`): 0, because `_with_forecast` describes that wait;
# - waits for admission: the waiting jobs with an earlier round-robin `turn`;
# - is admitted: the admitted, queued jobs that became due earlier.
_JOB_FACTS_SQL = f"""
SELECT {VIEW_COLUMNS}, jobs.admitted, jobs.needs_permit, statement_timestamp() AS now,
    jobs.starts > 0 OR CASE jobs.state WHEN 'running' THEN 0 ELSE 1 END < (
        SELECT count(*) FROM recoveries
        WHERE job_id = jobs.id AND recovered_at > now() - interval '1 hour'
    ) AS is_suspect,
    CASE WHEN jobs.needs_permit THEN 0 WHEN jobs.state = 'queued' AND NOT jobs.admitted THEN (
        SELECT count(*) FROM (
            SELECT FROM jobs AS other
            WHERE other.pool = jobs.pool AND other.state = 'queued' AND NOT other.admitted
                AND NOT other.needs_permit AND (other.turn, other.id) < (jobs.turn, jobs.id)
            LIMIT {_MAX_JOBS_AHEAD}
        ) line
    ) WHEN jobs.state = 'queued' THEN (
        SELECT count(*) FROM (
            SELECT id, due_at, state FROM jobs AS other
            WHERE other.pool = jobs.pool AND other.state IN ('queued', 'running')
                AND other.admitted
            ORDER BY other.id LIMIT {_MAX_JOBS_AHEAD}
        ) line
        WHERE line.state = 'queued' AND line.due_at <= statement_timestamp()
            AND (line.due_at, line.id) < (jobs.due_at, jobs.id)
    ) ELSE 0 END AS ahead
FROM jobs
"""  # noqa: S608 -- interpolates only constants
_SELECT_JOBS = text(
    f"{_JOB_FACTS_SQL} WHERE jobs.id = ANY(CAST(:ids AS bigint[])) ORDER BY jobs.id DESC"
)
_SELECT_JOB = text(f"""{_JOB_FACTS_SQL}
WHERE jobs.id = coalesce(CAST(:id AS bigint), (
    SELECT job_id FROM fetches
    WHERE domain = :domain ORDER BY state = 'active' DESC, id DESC LIMIT 1
))
""")  # noqa: S608 -- interpolates only constants


@dataclass(frozen=True, slots=True)
class Situation:
    """Everything that is known about a job at one moment."""

    job: JobView
    now: datetime
    """The time of the database."""
    limits: LeaseLimits
    sweep: timedelta
    """The longest time until the next sweep."""
    ahead: int = 0
    """How many jobs are ahead in the queue, up to `_MAX_JOBS_AHEAD`."""
    admitted: bool = True
    pause: Pause | None = None
    """The current pause of the job's pool, if any."""
    refusals: tuple[Diagnosis, ...] = ()
    """Servers that refuse writes."""
    sweep_errors: tuple[str, ...] = ()
    """Why sweeps fail to admit or publish jobs at the moment."""
    workers: int | None = None
    """The pool's number of live workers. None without Redis, as are `message` and `owner`."""
    message: MessageLocation | None = None
    owner: str | None = None
    """The process that now uses the lease holder's consumer name, such as `bulk.1`."""
    rest: timedelta = NOTHING
    """The remaining cooldown, during which no request may be sent to the ad archive."""
    needs_permit: bool = False
    """Whether the job's admission depends on the rate limit."""
    is_holder_dead: bool = False
    is_holder_cut_off: bool = False
    is_suspect: bool = False
    """Whether the job recently lost a worker. Each worker runs only one such job at a time."""
    living: frozenset[str] = frozenset()
    """The consumer names of the workers that are alive."""
    hold: Reason | None = None
    """Why the provider's plan or the daily budget allows none of the job's requests, if so."""

    @property
    def beat(self) -> datetime:
        """The time of the job's last heartbeat, or else of its creation."""
        return self.job.beat_at or self.job.created_at

    @property
    def moved(self) -> datetime | None:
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
    is_held: bool = False
    """Whether the job waits for the provider's plan or the daily budget, not the rate limit."""


def explain_job(
    engine: Engine,
    inspector: RedisInspector,
    settings: Settings,
    what: int | DomainName,
    *,
    broken: Sequence[Diagnosis] = (),
) -> Explanation:
    """Explain a job, given its ID or a domain (meaning the domain's active or newest check).

    `broken` has the diagnoses of failing servers. Raises: NotFound.
    """
    job_id, domain = (None, what.name) if isinstance(what, DomainName) else (what, None)
    with translate_db_errors(), engine.connect() as connection:
        row = connection.execute(_SELECT_JOB, {"id": job_id, "domain": domain}).one_or_none()
    if row is None:
        raise NotFound(f"no job of {what} is stored" if domain else f"there is no job {what}")
    [explanation] = _explain_rows(engine, inspector, settings, [row], broken=broken)
    if row.needs_permit and explanation.job.state is JobState.QUEUED and not explanation.is_held:
        explanation = _with_forecast(engine, explanation)
    if (
        explanation.job.state in {JobState.QUEUED, JobState.RUNNING}
        and explanation.job.kind != MESSAGE
    ):
        explanation = _with_rate_limit(engine, explanation, needs_permit=row.needs_permit)
    return _with_backlog(engine, explanation)


def explain_jobs(
    engine: Engine, inspector: RedisInspector, settings: Settings, job_ids: Sequence[int]
) -> list[Explanation]:
    """Explain several jobs, newest first, without backlogs. Unknown IDs are ignored."""
    with translate_db_errors(), engine.connect() as connection:
        rows = connection.execute(_SELECT_JOBS, {"ids": list(job_ids)}).all()
    return _explain_rows(engine, inspector, settings, rows)


def _explain_rows(
    engine: Engine,
    inspector: RedisInspector,
    settings: Settings,
    rows: Sequence[Row[Any]],
    *,
    broken: Sequence[Diagnosis] = (),
) -> list[Explanation]:
    """Explain job rows, reading shared facts once and waiting for at most one Redis timeout."""
    jobs = [job_view_from_row(row) for row in rows]
    with translate_db_errors(), engine.connect() as connection:
        pauses = {pool: read_any_pause(connection, pool) for pool in Pool}
        pace_of = cache(partial(read_pace, connection))
        holds = {
            job.id: _hold_reason(pace_of(_lane_of(job), job.pool))
            for job, row in zip(jobs, rows, strict=True)
            if _waits_for_requests(job, needs_permit=row.needs_permit)
        }
    errors = tuple(
        str(failure) for failure in failed_chores(engine) if failure.chore in PUBLISHING_CHORES
    )
    situations = [
        Situation(
            job,
            row.now,
            settings.limits,
            max_sweep_gap(settings.sweep_every),
            row.ahead,
            row.admitted,
            pauses[row.pool],
            tuple(diagnosis for diagnosis in broken if diagnosis.away),
            errors,
            needs_permit=row.needs_permit,
            is_suspect=row.is_suspect,
            hold=holds.get(job.id),
        )
        for job, row in zip(jobs, rows, strict=True)
    ]
    with suppress(StreamUnavailable):
        # Add what Redis knows. `owners` maps each worker's name, such as `bulk.1`, to its process.
        owners, cooldown = inspector.owners(), inspector.resting(settings.egresses)
        liveness = read_liveness(engine, inspector) if owners else Liveness()
        dead = dict(owners.items() & liveness.dead)
        cut_off = dict(owners.items() & liveness.cut_off)
        situations = [
            replace(
                situation,
                workers=sum(
                    Keys.pool_of(name) is situation.job.pool for name in owners.keys() - dead
                ),
                message=inspector.where(situation.job.id),
                owner=owners.get(situation.job.holder or ""),
                rest=cooldown,
                is_holder_dead=situation.job.holder in dead,
                is_holder_cut_off=situation.job.holder in cut_off,
                living=frozenset(owners.keys() - dead),
            )
            for situation in situations
        ]
    return list(map(explain, situations))


def _lane_of(job: JobView) -> Lane:
    return Lane.PICTURES if job.kind == PREVIEWS else Lane.SEARCHES


def _waits_for_requests(job: JobView, *, needs_permit: bool) -> bool:
    """Return whether the job's progress depends on when it may next send a request."""
    return needs_permit or job.kind == PREVIEWS or job.wait_reason == WaitReason.RATE_LIMIT


def _hold_reason(pace: Pace) -> Reason | None:
    """Return why the provider's plan or the daily budget allows no request; None if both do."""
    if pace.quota and pace.hold:
        diagnosis = diagnose_plan(pace.quota, is_automatic=False)
        return diagnosis.found, diagnosis.advice
    if pace.per_day and not pace.left_today:
        why = "today's budget of requests for this work is used up (PPCFETCH_REQUESTS_PER_DAY)"
        return why, "it continues when the budget renews, at midnight UTC"
    return None


def _with_forecast(engine: Engine, explanation: Explanation) -> Explanation:
    """Add when the rate limit will allow the job's next request, and who is served next."""
    with translate_db_errors(), engine.connect() as connection:
        forecast, upcoming = (
            read_forecast(connection, explanation.job.id),
            read_upcoming(connection),
        )
    why = list(explanation.why)
    if forecast:
        when = f"its own is in about {duration(forecast.next)}"
        why.append(f"requests before its next one: {forecast.ahead:,}; {when}")
    if upcoming:
        request_counts = Counter(
            f"{request.person} (class {request.urgency})" for request in upcoming
        )
        summary = ", ".join(
            f"{count} to {requester}" for requester, count in request_counts.items()
        )
        why.append(f"the next requests go: {summary}")
    return replace(explanation, why=tuple(why), forecast=forecast, upcoming=upcoming)


def _with_rate_limit(
    engine: Engine, explanation: Explanation, *, needs_permit: bool
) -> Explanation:
    """Add an outage of the archive, or else the rate limit that the job waits for."""
    job = explanation.job
    lane = _lane_of(job)
    with translate_db_errors(), engine.connect() as connection:
        plan, outage = read_pace_limits(connection), read_pace(connection, lane, job.pool).outage
    if outage:
        why = "all requests to the archive fail; ppcfetch status --egresses shows the last error"
        return replace(explanation, why=(why, *explanation.why))
    is_limited = _waits_for_requests(job, needs_permit=needs_permit) and not explanation.is_held
    if is_limited and plan and plan.rates.get(lane):
        return replace(explanation, why=(*explanation.why, describe_rate(plan, lane)))
    return explanation


def _with_backlog(engine: Engine, explanation: Explanation) -> Explanation:
    """Add the domain's backlog, since reading its ads continues after the job has ended."""
    with translate_db_errors(), engine.connect() as connection:
        backlog = read_backlog(connection, [explanation.job.subject])
    if backlog and explanation.job.state is JobState.DONE:
        explanation = replace(
            explanation, what_next="the words and pictures of the domain's ads are read"
        )
    return replace(explanation, backlog=backlog)


def explain(it: Situation) -> Explanation:
    """Return where a job is, since when, who runs it, what holds it up, and what comes next."""
    job = it.job
    match job.state:
        case JobState.QUEUED:
            return _explain_queued(it)
        case JobState.RUNNING:
            return _explain_running(it)
        case JobState.DEAD:
            why = [job.error or "no reason was stored"]
            if job.discarded_at is not None:
                why.append(f"discarded by an operator at {format_utc_time(job.discarded_at)}")
            retry = f"retry it from page {job.pages + 1:,}: ppcfetch dead retry {job.id}"
            return Explanation(
                job, "dead", job.finished_at, tuple(why), f"nothing, unless you {retry}"
            )
    if job.needs_consent:
        why = [f"{job.error}; `ppcfetch fetch {job.subject} --read-all` does, and so does its page"]
        then = "nothing, unless the domain is watched and the rest fits the watcher's share"
        place = "stopped by a user" if job.error == STOPPED_BY_USER else "stopped at its ceiling"
        return Explanation(job, place, job.finished_at, tuple(why), then)
    place = "finished" if job.state is JobState.DONE else "cancelled before it had finished"
    return Explanation(job, place, job.finished_at, (), "nothing: it has ended")


def _explain_queued(facts: Situation) -> Explanation:
    job = facts.job
    is_due = job.due_at <= facts.now
    reasons = list(_obstacles(facts))
    if is_due and facts.needs_permit and not facts.admitted:
        then = "it is published when its turn comes; those who wait come first, and take turns"
        if facts.hold is None:
            reasons.append(("it waits for the rate limit, without a thread", then))
    elif is_due and not facts.admitted:
        # A job has no message until it is admitted.
        why = f"it waits for its turn; jobs ahead of it: {facts.ahead:,}"
        then = f"it is published when the pool {job.pool} has room; requesters take turns"
        reasons.append((why, then))
    elif is_due and facts.workers is not None:
        reasons.append(_queue_position_reason(facts))
    since = job.due_at if is_due else facts.beat
    return Explanation(
        job,
        _describe_location(facts),
        since,
        tuple(why for why, _ in reasons),
        reasons[0][1],
        is_held=facts.hold is not None,
    )


def _explain_running(facts: Situation) -> Explanation:
    job = facts.job
    has_expired = facts.beat + facts.limits.lease <= facts.now
    reasons = list(_expired_lease_reasons(facts) if has_expired else _live_lease_reasons(facts))
    return Explanation(
        job,
        _describe_location(facts),
        job.taken_at,
        tuple(why for why, _ in reasons),
        reasons[0][1] if reasons else f"it saves page {job.pages + 1:,}",
        holder=job.holder,
        beat_age=facts.now - facts.beat,
        progress_age=None if facts.moved is None else facts.now - facts.moved,
    )


def _obstacles(facts: Situation) -> Iterator[Reason]:
    """Yield what keeps every worker from taking a job, the worst first."""
    job = facts.job
    if facts.workers is None:
        then = f"start Redis; a sweep then publishes the job within {duration(facts.sweep)}"
        yield "Redis does not answer, so no job can start", then
    elif facts.refusals:
        for refusal in facts.refusals:
            yield f"{refusal.found}, so no job can start", refusal.advice
    elif not facts.workers:
        then = f"start one: ppcfetch worker --pool {job.pool}"
        yield f"no worker of the pool {job.pool} is alive", then
    if facts.pause is not None:
        yield _describe_pause(facts.pause), _describe_pause_end(facts.pause)
    if facts.hold is not None:
        yield facts.hold
    if job.state is JobState.QUEUED and job.due_at > facts.now:
        due = f"it is due at {format_utc_time(job.due_at)}"
        yield (
            _describe_postponement(facts),
            f"{due}; a sweep publishes it within {duration(facts.sweep)}",
        )
    elif facts.rest:
        yield _describe_cooldown(facts), "a worker that takes it earlier requeues it"
    for error in facts.sweep_errors:
        then = "the next sweep tries again; if that does not help, read the workers' logs"
        yield error, then


def _describe_pause_end(pause: Pause) -> str:
    if pause.by == HELD_BY:  # ppcfetch itself has suspended the work, not an operator.
        return "nothing until that is corrected: ppcfetch doctor says how"
    if pause.ends_at:
        return f"nothing until {format_utc_time(pause.ends_at)}, or: ppcfetch resume {pause.pool}"
    return f"nothing until you resume it: ppcfetch resume {pause.pool}"


def _describe_pause(pause: Pause) -> str:
    return f"the pool {pause.pool} is paused {pause.told}"


def _describe_cooldown(facts: Situation) -> str:
    return f"no requests are sent to the archive until {format_utc_time(facts.now + facts.rest)}"


def _describe_postponement(facts: Situation) -> str:
    job = facts.job
    error = f": {job.error}" if job.error else ""
    until = f"not due until {format_utc_time(job.due_at)}"
    if job.wait_reason == WaitReason.DISK_FULL:
        return f"{until}{error}"
    if facts.rest:
        return f"{until}; {_describe_cooldown(facts)}{error}"
    if job.attempts:
        return f"{until}; failed attempts since the last page: {job.attempts}{error}"
    return f"{until}{error}"


def _queue_position_reason(facts: Situation) -> Reason:
    """Explain a due, admitted job's wait from the location of its message."""
    job, message = facts.job, facts.message
    if message is None:
        return "it has no message yet", _describe_next_sweep(facts)
    if message.pool is not job.pool:
        why = f"its message is in the stream of {message.pool}, but it belongs to {job.pool}"
        return why, f"the worker that receives the message moves it to {job.pool}"
    if facts.is_suspect and message.consumer in facts.living:
        return _suspect_job_reason(message)
    if message.consumer is not None:
        why = f"{message.consumer} has received its message, but not started"
        return (
            why,
            f"if it does not start, a free worker takes over in {_takeover_delay(facts, message)}",
        )
    if facts.ahead:
        return f"jobs ahead of it: {facts.ahead:,}", "a worker takes it after them"
    return "it is next", "a worker takes it as soon as a thread is free"


def _live_lease_reasons(facts: Situation) -> Iterator[Reason]:
    """Yield what is unusual about a lease that has not expired."""
    limits, silence = facts.limits, facts.now - facts.beat
    expiry = (
        f"its lease expires at {format_utc_time(facts.beat + limits.lease)}; "
        "then another worker continues"
    )
    if facts.is_holder_dead:
        yield from _obstacles(facts)
        end = format_utc_time(facts.beat + limits.lease)
        then = f"its lease ends by {end}; a free worker then continues, one suspect job at a time"
        yield f"the worker {facts.job.holder} is dead, or cut off from both servers", then
        return
    if facts.is_holder_cut_off:
        why = f"the worker {facts.job.holder} is cut off from the database"
        yield why, f"unless the worker reconnects, {expiry}"
    elif facts.workers is not None and facts.owner is None:
        yield f"no process uses the consumer name {facts.job.holder}", expiry
    elif silence > 2 * limits.renew:  # `renew` is the interval between heartbeats.
        yield f"no heartbeat for {duration(silence)}", f"without one, {expiry}"
    if facts.pause is not None:
        yield _describe_pause(facts.pause), "it saves its current page and is requeued"
    if facts.rest:
        yield (
            _describe_cooldown(facts),
            "it waits, or is requeued if that takes longer than a lease",
        )
    if facts.moved is not None and facts.now - facts.moved > limits.lease:
        end = format_utc_time(facts.moved + limits.stall)
        then = f"unless one is saved by {end}, heartbeats stop and the lease expires"
        yield f"no page was saved for {duration(facts.now - facts.moved)}", then


def _expired_lease_reasons(facts: Situation) -> Iterator[Reason]:
    """Yield what a job with an expired lease waits for."""
    yield from _obstacles(facts)
    why = (
        f"the lease of {facts.job.holder} "
        f"expired at {format_utc_time(facts.beat + facts.limits.lease)}"
    )
    if facts.workers is not None and facts.message is None:
        yield f"{why}, and the job has no message", _describe_next_sweep(facts)
    elif facts.message is None or facts.message.consumer is None:
        yield why, "the worker that receives its message continues after the last page"
    elif facts.is_suspect and _is_taken_over(facts, facts.message):
        yield _suspect_job_reason(facts.message)
    else:
        yield (
            why,
            f"a free worker takes over in {_takeover_delay(facts, facts.message)} at the latest",
        )


def _is_taken_over(facts: Situation, message: MessageLocation) -> bool:
    """Return whether a living worker got the message well after the job's last heartbeat."""
    return (
        message.consumer in facts.living
        and facts.now - message.idle > facts.beat + facts.limits.renew
    )


def _suspect_job_reason(message: MessageLocation) -> Reason:
    why = f"it has lost a worker, so it waits as a suspect job at {message.consumer}"
    return why, "it gets its turn: a worker runs one suspect at a time, the longest waiting first"


def _takeover_delay(facts: Situation, message: MessageLocation) -> str:
    """Format the longest wait for a takeover: the remaining lease plus one heartbeat interval."""
    return duration(max(facts.limits.lease - message.idle, NOTHING) + facts.limits.renew)


def _describe_next_sweep(facts: Situation) -> str:
    return f"a sweep publishes it within {duration(facts.sweep)}"


def _describe_location(facts: Situation) -> str:
    if facts.workers is None:
        return "unknown: Redis does not answer"
    message = facts.message
    if message is None:
        return "not yet offered to the workers"
    if message.consumer is None:
        return f"waiting for a worker of the pool {message.pool}"
    again = f", handed out {message.deliveries} times" if message.deliveries > 1 else ""
    return f"with the worker {message.consumer}, last heard of {duration(message.idle)} ago{again}"


def format_utc_time(at: datetime) -> str:
    """Format a UTC time to the second."""
    return f"{at:%Y-%m-%d %H:%M:%S} UTC"
