"""Estimate how long a job waits for the rate limit: "next page in 20 s, done in 3 minutes".

Every request to Google's ad archive needs a permit from a token bucket. A forecast counts the
permits granted until the job is done, if no new jobs arrive, and divides them by the request rate.

If a paid provider such as SerpApi relays the requests, the job must also wait for *room*: searches
that are left in the provider's hourly limit, and in its monthly plan. Such a wait is not
estimated; see `shortage`.
"""

from dataclasses import dataclass, replace
from datetime import timedelta

from sqlalchemy import Connection

from ppcfetch.archive.pace import Pace, PaceLimits, read_pace, read_pace_limits
from ppcfetch.checks.permits.front_jobs import urgency_of_job
from ppcfetch.checks.permits.hourly_limit import WINDOW
from ppcfetch.checks.permits.permit_queue import PermitQueue, read_permit_queue
from ppcfetch.checks.permits.queued_work import read_admitted_checks, read_work
from ppcfetch.checks.permits.room import Room
from ppcfetch.checks.permits.rule import Urgency
from ppcfetch.checks.permits.shortage import Shortage, explain_shortage
from ppcfetch.checks.permits.simulation import PermitCount, Simulation
from ppcfetch.pool import Pool

_HIGH_RATE = 10.0
"""Above this many requests a second, threads and response times decide how long a job takes."""
_PROVIDER_REQUEST_TIME = timedelta(seconds=1)
"""The assumed time per request at a provider: responses take longer, but some arrive together."""


@dataclass(frozen=True, slots=True)
class Forecast:
    """A job's expected waiting times, given its queue position and the current request rate."""

    ahead: int
    """The number of requests that go before the job's next request."""
    next: timedelta | None
    """The time until the job's next request; None if the `shortage` may delay even that."""
    end: timedelta | None
    """The time until the job's last request; None if there is a `shortage`."""
    knows_size: bool
    """If false, `end` assumes a job of average length."""
    requests: int = 0
    """The number of requests, of all jobs, up to this job's last request."""
    shortage: Shortage | None = None


def read_forecast(connection: Connection, job_id: int) -> Forecast | None:
    """Return a job's forecast; None unless the rate limit decides how long it waits.

    The job may instead wait for a worker, for tomorrow's budget or for the end of an outage.
    """
    limits = read_pace_limits(connection)
    if limits is None or not limits.search_rate:  # There is no rate limit.
        return None
    queue = read_permit_queue(connection, limits, [job_id, *read_admitted_checks(connection)])
    if not _is_rate_limited(job_id, queue, limits):
        return None
    job = queue.jobs[job_id]
    pace = read_pace(connection, pool=Pool(job.pool))  # The rate at present, after any slowdown.
    if pace.outage:  # All requests are failing, so no estimate would hold.
        return None

    work = read_work(connection, queue, limits, target=job)
    token_time = 1 / (pace.per_second or limits.search_rate)  # In seconds.
    # To find the job's next request, pretend that it is its last.
    one_page_work = {**work, job_id: replace(work[job_id], pages_left=1)}
    until_next = Simulation(one_page_work, queue, limits, token_time).run_until_done(job_id)
    until_end = Simulation(work, queue, limits, token_time).run_until_done(job_id)
    forecast = Forecast(
        ahead=until_next.granted - 1,
        next=_time_for(until_next, queue, pace, token_time),
        end=_time_for(until_end, queue, pace, token_time),
        knows_size=work[job_id].knows_size,
        requests=until_end.granted,
    )
    room = queue.room
    if room is None:  # Only a provider has an hourly limit and a plan.
        return forecast

    need = queue.needs[job_id]
    reserved = room.set_aside(queue.needs.values()).get(job_id, 0)
    own_hourly_rate = WINDOW.total_seconds() / token_time
    has_room = reserved > 0
    if need.is_known and need.urgency is not Urgency.FIRST:  # A first page reserves only itself.
        has_room = reserved >= min(need.searches, own_hourly_rate)
    last_urgency = urgency_of_job(job, limits, job.pages + work[job_id].pages_left - 1)
    if has_room and _fits(forecast.requests, room, last_urgency, own_hourly_rate):
        waits_for_worker = job.state == "queued" and not job.needs_permit
        return None if waits_for_worker else forecast

    if not (reserved and _fits(forecast.ahead + 1, room, need.urgency, own_hourly_rate)):
        forecast = replace(forecast, next=None)
    shortage = explain_shortage(job, need, room, limits, is_waiting=not reserved)
    return replace(forecast, end=None, shortage=shortage)


def _fits(searches: int, room: Room, urgency: Urgency, own_hourly_rate: float) -> bool:
    """Return whether a provider has room for so many searches, sent at our own rate."""
    searches_this_hour = min(searches, own_hourly_rate)
    return searches <= room.plan_left and searches_this_hour <= room.hour.room_for(urgency)


def _is_rate_limited(job_id: int, queue: PermitQueue, limits: PaceLimits) -> bool:
    if not any(request.job == job_id for request in queue.requests):
        return False  # The job has ended, or waits for something else, such as tomorrow's budget.
    if limits.total_search_rate <= _HIGH_RATE:
        return True
    # A high rate delays only the jobs that have had to queue, unless a provider adds its limits.
    return queue.jobs[job_id].needs_permit or queue.room is not None


def _time_for(count: PermitCount, queue: PermitQueue, pace: Pace, token_time: float) -> timedelta:
    """Return how long the bucket needs to produce the tokens for `count`.

    At 5 s a token, 3 tokens take 15 s. If the bucket was last empty 2 s ago, it has been filling
    since then, so only 13 s remain.
    """
    # The bucket was empty at the last permit, and when the first job had to queue.
    first_queued_at = min(job.due_at.timestamp() for job in queue.jobs.values())
    last_permit_at = queue.turns.last
    empty_at = max(last_permit_at, first_queued_at)
    seconds_since_empty = max(queue.now - empty_at, 0)

    # The first `refill` tokens restore the reserve for urgent jobs, and the others become permits.
    tokens_needed = count.refill + count.granted
    # The bucket has gained at most the reserve and one token, or a job would have got a permit.
    seconds_filled = min(seconds_since_empty, (count.refill + 1) * token_time)
    wait = pace.time_for(tokens_needed) - timedelta(seconds=seconds_filled)
    if queue.room is not None:
        wait = max(wait, (count.granted - 1) * _PROVIDER_REQUEST_TIME)
    return max(wait, pace.wait)  # Nothing is sent before a block or other suspension has ended.
