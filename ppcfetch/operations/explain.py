"""Explain why a job is where it is, and what happens next, in words.

Every reason that applies is named. What happens next is decided by the first one.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Engine, Row, text

from ppcfetch.archive.pace import Lane, read_pace, read_plan
from ppcfetch.catalogue.backlog import Backlog, read_backlog
from ppcfetch.content.request import PREVIEWS
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound, StreamUnavailable, WaitReason
from ppcfetch.fetching.permits.forecast import Forecast, Upcoming, read_forecast, read_upcoming
from ppcfetch.fetching.refresh.postgres.hold import HELD_BY, read_any_pause
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.jobs import VIEW_COLUMNS, JobView, view_of
from ppcfetch.operations.rate_limits import describe_rate
from ppcfetch.operations.servers import Finding
from ppcfetch.operations.stream_inspector import MessageLocation, RedisInspector
from ppcfetch.operations.sweeper import failed_chores
from ppcfetch.operations.worker_liveness import Liveness, read_liveness
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.queue.lease import Limits
from ppcfetch.queue.pause import Pause
from ppcfetch.queue.sweep import longest_gap
from ppcfetch.reporting.messages.due import MESSAGE
from ppcfetch.settings import Settings
from ppcfetch.words import duration

NOTHING = timedelta(0)
PUBLISHING = frozenset({"rebuilt", "admitted", "published"})
"""Chores of a sweep without which a job may wait."""
_LOOKED_AT = 1000
"""How many jobs of a pool are counted at most for a place in line."""

_SELECT = f"""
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
            LIMIT {_LOOKED_AT}
        ) line
    ) WHEN jobs.state = 'queued' THEN (
        SELECT count(*) FROM (
            SELECT id, due_at, state FROM jobs AS other
            WHERE other.pool = jobs.pool AND other.state IN ('queued', 'running')
                AND other.admitted
            ORDER BY other.id LIMIT {_LOOKED_AT}
        ) line
        WHERE line.state = 'queued' AND line.due_at <= statement_timestamp()
            AND (line.due_at, line.id) < (jobs.due_at, jobs.id)
    ) ELSE 0 END AS ahead
FROM jobs
"""  # noqa: S608 -- our own names
_JOBS = text(f"{_SELECT} WHERE jobs.id = ANY(CAST(:ids AS bigint[])) ORDER BY jobs.id DESC")
_JOB = text(f"""{_SELECT}
WHERE jobs.id = coalesce(CAST(:id AS bigint), (
    SELECT job_id FROM fetches
    WHERE domain = :domain ORDER BY state = 'active' DESC, id DESC LIMIT 1
))
""")  # noqa: S608 -- our own names


@dataclass(frozen=True, slots=True)
class Situation:
    """Everything that is known about a job at one moment."""

    job: JobView
    now: datetime
    """The time of the database."""
    limits: Limits
    sweep: timedelta
    """The longest time until the next sweep."""
    ahead: int = 0
    """How many jobs come first, counted up to a thousand."""
    admitted: bool = True
    pause: Pause | None = None
    """The pause of its pool."""
    refusals: tuple[Finding, ...] = ()
    """Servers that refuse writes."""
    sweep_errors: tuple[str, ...] = ()
    """Why sweeps fail to admit or publish jobs at the moment."""
    workers: int | None = None
    """How many processes work for its pool. None, like all that follows, without Redis."""
    message: MessageLocation | None = None
    owner: str | None = None
    """The process that uses the consumer name of its holder."""
    rest: timedelta = NOTHING
    """For how long nothing may be requested from the archive."""
    needs_permit: bool = False
    is_holder_dead: bool = False
    is_holder_cut_off: bool = False
    is_suspect: bool = False
    """The job has lost workers lately, so that its next lease may have to wait for a turn."""
    living: frozenset[str] = frozenset()
    """The consumer names of the workers that are alive."""

    @property
    def beat(self) -> datetime:
        """The last sign of life."""
        return self.job.beat_at or self.job.created_at

    @property
    def moved(self) -> datetime | None:
        """When the last page was saved, or else the lease was taken."""
        return max(filter(None, (self.job.progressed_at, self.job.taken_at)), default=None)


@dataclass(frozen=True, slots=True)
class Explanation:
    """Why a job is where it is."""

    job: JobView
    place: str
    since: datetime | None
    """When it came there, as far as the row says."""
    why: tuple[str, ...]
    """What holds it up."""
    what_next: str
    holder: str | None = None
    """Who runs it; the ages below are of this lease."""
    beat_age: timedelta | None = None
    progress_age: timedelta | None = None
    backlog: Backlog | None = None
    """What is still to be read of the ads of its domain."""
    forecast: Forecast | None = None
    """This and the next are known for a single job that waits for the rate limit."""
    upcoming: Sequence[Upcoming] = ()


Reason = tuple[str, str]
"""What holds a job up, and what ends that."""


def explain_job(
    engine: Engine,
    inspector: RedisInspector,
    settings: Settings,
    what: int | DomainName,
    *,
    broken: Sequence[Finding] = (),
) -> Explanation:
    """Explain a job, or that of a domain's active or newest fetch.

    `broken` are findings about servers that do not work. Raises: NotFound.
    """
    job_id, domain = (None, what.name) if isinstance(what, DomainName) else (what, None)
    with translated(), engine.connect() as connection:
        row = connection.execute(_JOB, {"id": job_id, "domain": domain}).one_or_none()
    if row is None:
        raise NotFound(f"no job of {what} is stored" if domain else f"there is no job {what}")
    [found] = _explain_rows(engine, inspector, settings, [row], broken=broken)
    if row.needs_permit and found.job.state is JobState.QUEUED:
        found = _with_order(engine, found)
    if found.job.state in {JobState.QUEUED, JobState.RUNNING} and found.job.kind != MESSAGE:
        found = _with_rate(engine, found, is_in_line=row.needs_permit)
    return _with_backlog(engine, found)


def explain_jobs(
    engine: Engine, inspector: RedisInspector, settings: Settings, job_ids: Sequence[int]
) -> list[Explanation]:
    """Explain those of the jobs that exist, newest first, without their domains' backlogs."""
    with translated(), engine.connect() as connection:
        rows = connection.execute(_JOBS, {"ids": list(job_ids)}).all()
    return _explain_rows(engine, inspector, settings, rows)


def _explain_rows(
    engine: Engine,
    inspector: RedisInspector,
    settings: Settings,
    rows: Sequence[Row[Any]],
    *,
    broken: Sequence[Finding] = (),
) -> list[Explanation]:
    """Read what the jobs share once, and wait for a silent Redis once."""
    with translated(), engine.connect() as connection:
        pauses = {pool: read_any_pause(connection, pool) for pool in Pool}
    errors = tuple(str(one) for one in failed_chores(engine) if one.chore in PUBLISHING)
    situations = [
        Situation(
            view_of(row),
            row.now,
            settings.limits,
            longest_gap(settings.sweep_every),
            row.ahead,
            row.admitted,
            pauses[row.pool],
            tuple(one for one in broken if one.away),
            errors,
            needs_permit=row.needs_permit,
            is_suspect=row.is_suspect,
        )
        for row in rows
    ]
    with suppress(StreamUnavailable):
        owners, rest = inspector.owners(), inspector.resting(settings.egresses)
        liveness = read_liveness(engine, inspector) if owners else Liveness()
        dead = dict(owners.items() & liveness.dead)
        cut_off = dict(owners.items() & liveness.cut_off)
        situations = [
            replace(
                it,
                workers=sum(Keys.pool_of(name) is it.job.pool for name in owners.keys() - dead),
                message=inspector.where(it.job.id),
                owner=owners.get(it.job.holder or ""),
                rest=rest,
                is_holder_dead=it.job.holder in dead,
                is_holder_cut_off=it.job.holder in cut_off,
                living=frozenset(owners.keys() - dead),
            )
            for it in situations
        ]
    return list(map(explain, situations))


def _with_order(engine: Engine, found: Explanation) -> Explanation:
    """Add when a job's turn comes, and whom the next requests belong to."""
    with translated(), engine.connect() as connection:
        forecast, upcoming = read_forecast(connection, found.job.id), read_upcoming(connection)
    why = list(found.why)
    if forecast:
        when = f"its own is in about {duration(forecast.next)}"
        why.append(f"requests before its next one: {forecast.ahead:,}; {when}")
    if upcoming:
        shares = Counter(f"{one.person} (class {one.urgency})" for one in upcoming)
        listed = ", ".join(f"{count} to {whom}" for whom, count in shares.items())
        why.append(f"the next requests go: {listed}")
    return replace(found, why=tuple(why), forecast=forecast, upcoming=upcoming)


def _with_rate(engine: Engine, found: Explanation, *, is_in_line: bool) -> Explanation:
    """Add an outage of the archive, or else the rate limit that the job waits for."""
    job = found.job
    lane = Lane.PICTURES if job.kind == PREVIEWS else Lane.SEARCHES
    with translated(), engine.connect() as connection:
        plan, outage = read_plan(connection), read_pace(connection, lane, job.pool).outage
    if outage:
        why = "all requests to the archive fail; ppcfetch status --egresses shows the last error"
        return replace(found, why=(why, *found.why))
    is_limited = is_in_line or lane.is_preview or job.wait_reason == WaitReason.RATE_LIMIT
    if is_limited and plan and plan.rates.get(lane):
        return replace(found, why=(*found.why, describe_rate(plan, lane)))
    return found


def _with_backlog(engine: Engine, found: Explanation) -> Explanation:
    """Add what is left of the job's domain: the work on it goes on after a job has ended."""
    with translated(), engine.connect() as connection:
        backlog = read_backlog(connection, [found.job.subject])
    if backlog and found.job.state is JobState.DONE:
        found = replace(found, what_next="the words and pictures of the domain's ads are read")
    return replace(found, backlog=backlog)


def explain(it: Situation) -> Explanation:
    """Return where a job is, since when, who runs it, what holds it up, and what comes next."""
    job = it.job
    match job.state:
        case JobState.QUEUED:
            return _queued(it)
        case JobState.RUNNING:
            return _running(it)
        case JobState.DEAD:
            why = [job.error or "no reason was stored"]
            if job.discarded_at is not None:
                why.append(f"discarded by an operator at {moment(job.discarded_at)}")
            retry = f"retry it from page {job.pages + 1:,}: ppcfetch dead retry {job.id}"
            return Explanation(
                job, "dead", job.finished_at, tuple(why), f"nothing, unless you {retry}"
            )
    if job.needs_consent:
        why = [f"{job.error}; `ppcfetch fetch {job.subject} --read-all` does, and so does its page"]
        then = "nothing, unless the domain is watched and the rest fits the watcher's share"
        return Explanation(job, "stopped at its ceiling", job.finished_at, tuple(why), then)
    place = "finished" if job.state is JobState.DONE else "cancelled before it had finished"
    return Explanation(job, place, job.finished_at, (), "nothing: it has ended")


def _queued(it: Situation) -> Explanation:
    job = it.job
    is_due = job.due_at <= it.now
    reasons = list(_obstacles(it))
    if is_due and it.needs_permit and not it.admitted:
        then = "it is published when its turn comes; those who wait come first, and take turns"
        reasons.append(("it waits for the rate limit, without a thread", then))
    elif is_due and not it.admitted:
        # Until its turn it has no message.
        why = f"it waits for its turn; jobs ahead of it: {it.ahead:,}"
        then = f"it is published when the pool {job.pool} has room; requesters take turns"
        reasons.append((why, then))
    elif is_due and it.workers is not None:
        reasons.append(_place_in_line(it))
    since = job.due_at if is_due else it.beat
    return Explanation(job, _place(it), since, tuple(why for why, _ in reasons), reasons[0][1])


def _running(it: Situation) -> Explanation:
    job = it.job
    has_expired = it.beat + it.limits.lease <= it.now
    reasons = list(_after_expiry(it) if has_expired else _while_leased(it))
    return Explanation(
        job,
        _place(it),
        job.taken_at,
        tuple(why for why, _ in reasons),
        reasons[0][1] if reasons else f"it saves page {job.pages + 1:,}",
        holder=job.holder,
        beat_age=it.now - it.beat,
        progress_age=None if it.moved is None else it.now - it.moved,
    )


def _obstacles(it: Situation) -> Iterator[Reason]:
    """Yield what keeps every worker from taking a job, the worst first."""
    job = it.job
    if it.workers is None:
        then = f"start Redis; a sweep then publishes the job within {duration(it.sweep)}"
        yield "Redis does not answer, so no job can start", then
    elif it.refusals:
        for one in it.refusals:
            yield f"{one.found}, so no job can start", one.advice
    elif not it.workers:
        then = f"start one: ppcfetch worker --pool {job.pool}"
        yield f"no worker of the pool {job.pool} is alive", then
    if it.pause is not None:
        yield _paused(it.pause), _until_resumed(it.pause)
    if job.state is JobState.QUEUED and job.due_at > it.now:
        due = f"it is due at {moment(job.due_at)}"
        yield _not_due(it), f"{due}; a sweep publishes it within {duration(it.sweep)}"
    elif it.rest:
        yield _resting(it), "a worker that takes it earlier requeues it"
    for error in it.sweep_errors:
        then = "the next sweep tries again; if that does not help, read the workers' logs"
        yield error, then


def _until_resumed(pause: Pause) -> str:
    if pause.by == HELD_BY:
        return "nothing until that is corrected: ppcfetch doctor says how"
    if pause.ends_at:
        return f"nothing until {moment(pause.ends_at)}, or: ppcfetch resume {pause.pool}"
    return f"nothing until you resume it: ppcfetch resume {pause.pool}"


def _paused(pause: Pause) -> str:
    return f"the pool {pause.pool} is paused {pause.told}"


def _resting(it: Situation) -> str:
    return f"no requests are sent to the archive until {moment(it.now + it.rest)}"


def _not_due(it: Situation) -> str:
    job = it.job
    error = f": {job.error}" if job.error else ""
    until = f"not due until {moment(job.due_at)}"
    if job.wait_reason == WaitReason.DISK_FULL:
        return f"{until}{error}"
    if it.rest:
        return f"{until}; {_resting(it)}{error}"
    if job.attempts:
        return f"{until}; failed attempts since the last page: {job.attempts}{error}"
    return f"{until}: the archive or our rate limit asked us to wait{error}"


def _place_in_line(it: Situation) -> Reason:
    """Return where a due job stands when nothing else holds it up."""
    job, message = it.job, it.message
    if message is None:
        return "it has no message yet", _swept(it)
    if message.pool is not job.pool:
        why = f"its message is in the stream of {message.pool}, but it belongs to {job.pool}"
        return why, f"the worker that receives the message moves it to {job.pool}"
    if it.is_suspect and message.consumer in it.living:
        return _suspects_turn(message)
    if message.consumer is not None:
        why = f"{message.consumer} has received its message, but not started"
        return why, f"if it does not start, a free worker takes over in {_takeover(it, message)}"
    if it.ahead:
        return f"jobs ahead of it: {it.ahead:,}", "a worker takes it after them"
    return "it is next", "a worker takes it as soon as a thread is free"


def _while_leased(it: Situation) -> Iterator[Reason]:
    """Yield what is unusual about a lease that has not expired."""
    limits, silence = it.limits, it.now - it.beat
    expiry = f"its lease expires at {moment(it.beat + limits.lease)}; then another worker continues"
    if it.is_holder_dead:
        yield from _obstacles(it)
        end = moment(it.beat + limits.lease)
        then = f"its lease ends by {end}; a free worker then continues, one suspect job at a time"
        yield f"the worker {it.job.holder} is dead, or cut off from both servers", then
        return
    if it.is_holder_cut_off:
        why = f"the worker {it.job.holder} is cut off from the database"
        yield why, f"unless the worker reconnects, {expiry}"
    elif it.workers is not None and it.owner is None:
        yield f"no process uses the consumer name {it.job.holder}", expiry
    elif silence > 2 * limits.renew:
        yield f"no heartbeat for {duration(silence)}", f"without one, {expiry}"
    if it.pause is not None:
        yield _paused(it.pause), "it saves its current page and is requeued"
    if it.rest:
        yield _resting(it), "it waits, or is requeued if that takes longer than a lease"
    if it.moved is not None and it.now - it.moved > limits.lease:
        end = moment(it.moved + limits.stall)
        then = f"unless one is saved by {end}, heartbeats stop and the lease expires"
        yield f"no page was saved for {duration(it.now - it.moved)}", then


def _after_expiry(it: Situation) -> Iterator[Reason]:
    """Yield what a job with an expired lease waits for."""
    yield from _obstacles(it)
    why = f"the lease of {it.job.holder} expired at {moment(it.beat + it.limits.lease)}"
    if it.workers is not None and it.message is None:
        yield f"{why}, and the job has no message", _swept(it)
    elif it.message is None or it.message.consumer is None:
        yield why, "the worker that receives its message continues after the last page"
    elif it.is_suspect and _is_claimed(it, it.message):
        yield _suspects_turn(it.message)
    else:
        yield why, f"a free worker takes over in {_takeover(it, it.message)} at the latest"


def _is_claimed(it: Situation, message: MessageLocation) -> bool:
    """Return whether a living worker got the message well after the job's last heartbeat."""
    return message.consumer in it.living and it.now - message.idle > it.beat + it.limits.renew


def _suspects_turn(message: MessageLocation) -> Reason:
    why = f"it has lost a worker, so it waits as a suspect job at {message.consumer}"
    return why, "it gets its turn: a worker runs one suspect at a time, the longest waiting first"


def _takeover(it: Situation, message: MessageLocation) -> str:
    return duration(max(it.limits.lease - message.idle, NOTHING) + it.limits.renew)


def _swept(it: Situation) -> str:
    return f"a sweep publishes it within {duration(it.sweep)}"


def _place(it: Situation) -> str:
    if it.workers is None:
        return "unknown: Redis does not answer"
    message = it.message
    if message is None:
        return "not yet offered to the workers"
    if message.consumer is None:
        return f"waiting for a worker of the pool {message.pool}"
    again = f", handed out {message.deliveries} times" if message.deliveries > 1 else ""
    return f"with the worker {message.consumer}, last heard of {duration(message.idle)} ago{again}"


def moment(at: datetime) -> str:
    """Return a time to the second."""
    return f"{at:%Y-%m-%d %H:%M:%S} UTC"
