"""Put a job's `Situation` into words, without reading from any server.

For example, a queued job may get the reason "no worker of the pool bulk is alive", with the next
step "start one". Every reason for a delay is listed; the first determines what happens next.

A queued job waits until it is *admitted*, and is then *published* as a message in its pool's Redis
stream. A worker takes an expiring *lease* on the job and renews it with heartbeats. The *sweep*, a
periodic maintenance round, publishes jobs that lack a message. A *suspect* job has recently lost a
worker, and may have crashed it. See `ppcfetch.queue`.
"""

from collections.abc import Iterator
from datetime import datetime, timedelta

from ppcfetch.checks.lifecycle.postgres.auto_pause import AUTO_PAUSED_BY
from ppcfetch.checks.lifecycle.postgres.shared_checks import STOPPED_BY_USER
from ppcfetch.errors import WaitReason
from ppcfetch.formatting import duration
from ppcfetch.operations.explain.situation import Explanation, Reason, Situation
from ppcfetch.operations.jobs import JobView
from ppcfetch.operations.stream_inspector import MessageLocation
from ppcfetch.queue.job import JobState
from ppcfetch.queue.pause import Pause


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
        if job.error == STOPPED_BY_USER:
            place = "stopped by a user"
        else:
            place = "stopped at its ceiling"
        return Explanation(job, place, job.finished_at, why=(why,), what_next=next_step)
    if job.state is JobState.DONE:
        place = "finished"
    else:
        place = "cancelled before it had finished"
    return Explanation(job, place, job.finished_at, why=(), what_next="nothing: it has ended")


def _explain_queued(situation: Situation) -> Explanation:
    job = situation.job
    reasons = list(_obstacles(situation))
    if job.due_at <= situation.now:
        since = job.due_at
        reasons.extend(_due_job_reasons(situation))
    else:
        since = situation.last_heartbeat_at
    # There is always a reason. `_obstacles` has one for a job that is not due, for a missing Redis
    # and for a used-up budget, and `_due_job_reasons` covers every other case.
    return Explanation(
        job,
        place=_describe_location(situation),
        since=since,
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
    what_next = f"it saves page {job.pages + 1:,}"
    if reasons:
        what_next = reasons[0].next_step
    progress_age = None
    if progress_at is not None:
        progress_age = situation.now - progress_at
    return Explanation(
        job,
        place=_describe_location(situation),
        since=job.taken_at,
        why=tuple(reason.why for reason in reasons),
        what_next=what_next,
        holder=job.holder,
        beat_age=situation.now - situation.last_heartbeat_at,
        progress_age=progress_age,
    )


def _obstacles(situation: Situation) -> Iterator[Reason]:
    """Yield what keeps every worker from taking a job, the worst first."""
    job = situation.job
    if not situation.has_redis:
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
        if situation.has_redis:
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
    elif situation.has_redis and situation.owner is None:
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
    if situation.has_redis and message is None:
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
    if not situation.has_redis:
        return "unknown: Redis does not answer"
    message = situation.message
    if message is None:
        return "not yet offered to the workers"
    if message.consumer is None:
        return f"waiting for a worker of the pool {message.pool}"
    again = ""
    if message.deliveries > 1:
        again = f", handed out {message.deliveries} times"
    return f"with the worker {message.consumer}, last heard of {duration(message.idle)} ago{again}"


def format_utc_time(at: datetime) -> str:
    """Format a UTC time to the second."""
    return f"{at:%Y-%m-%d %H:%M:%S} UTC"
