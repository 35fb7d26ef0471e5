"""Estimate how long a job waits for the rate limit: "next page in 20 s, done in 3 minutes".

Every request to Google's ad archive needs a permit. We replay the permit queue, assuming that no
new jobs arrive. Look-ups, which users wait for, go before background work. Users take turns, and so
do each user's requesters, such as their lists and their schedule.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from copy import deepcopy
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial
from math import ceil
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.pace import Lane, PaceLimits, read_pace, read_pace_limits
from ppcfetch.checks.permits.permit_queue import PermitQueue, permit_requests, read_permit_queue
from ppcfetch.checks.permits.rule import (
    BACKGROUND_EVERY,
    OPERATOR,
    PermitRequest,
    PermitTurns,
    Urgency,
    user_of,
)
from ppcfetch.pool import Pool

ADS_PER_PAGE = 100
MAX_FORECAST_RATE = 10.0
"""Above this many requests a second, threads and response times decide how long a job takes."""
MAX_SIMULATION_COST = 3000
"""The simulation stops after about this many comparisons, and a formula estimates the remainder."""
MAX_COUNTED = 20_000
"""At most this many waiting jobs are counted for each requester."""

_LAST_TURN = 2**62  # A queue position behind every real job.

# A sample of the checks that are running or about to run, and so will soon need permits too.
_SELECT_ADMITTED_JOBS = text("""
SELECT id FROM jobs
WHERE state IN ('queued', 'running') AND admitted AND kind = 'walk' ORDER BY pool DESC, id LIMIT 32
""")

# One row per check, with the facts for `_estimate_requests`.
_SELECT_CHECK_SIZES = text("""
SELECT job_id, fetches.kind = 'full' AS is_full, fetches.pages,
    jobs.checkpoint ? 'lap' AS rereads,  -- the check is only rereading its first pages
    -- The bounds of the number of ads.
    coalesce(fetches.total_lower, domains.total_lower) AS lower,
    coalesce(fetches.total_upper, domains.total_upper) AS upper,
    (  -- The pages of the last complete check, if it was short.
        SELECT pages FROM fetches earlier WHERE id = complete_fetch_id AND kind = 'refresh'
    ) AS last_short_pages
FROM fetches JOIN domains USING (domain) JOIN jobs ON jobs.id = job_id
WHERE job_id = ANY(CAST(:ids AS bigint[]))
""")

_SELECT_AVERAGE_PAGES = text("""
SELECT coalesce(avg(least(pages, :most)), 2) FROM (
    SELECT kind, pages FROM jobs WHERE state = 'done' ORDER BY finished_at DESC LIMIT 200
) latest WHERE kind = 'walk'
""")

# One row per requester: how many of its due bulk jobs, other than :known, precede and follow :job.
_COUNT_OTHER_JOBS = text("""
SELECT name AS requester, count(*) FILTER (WHERE is_ahead) AS ahead,
    count(*) FILTER (WHERE NOT is_ahead) AS behind
FROM unnest(CAST(:requesters AS text[])) AS asked (name)
CROSS JOIN LATERAL (
    SELECT (turn, id) < (:turn, :job) AS is_ahead FROM jobs
    WHERE pool = 'bulk' AND requester = name AND state IN ('queued', 'running')
        AND id <> ALL(CAST(:known AS bigint[])) AND due_at <= statement_timestamp()
    ORDER BY turn LIMIT :most
) waiting
GROUP BY name
""")

_SELECT_EMAILS = text(
    "SELECT CAST(id AS text), email FROM users WHERE id = ANY(CAST(:ids AS bigint[]))"
)


@dataclass(frozen=True, slots=True)
class Forecast:
    """A job's expected waiting times, given its queue position and the current request rate."""

    ahead: int
    """The number of requests that go before the job's next request."""
    next: timedelta
    """The time until the job's next request."""
    end: timedelta
    """The time until the job's last request."""
    knows_size: bool
    """If false, `end` assumes a job of average length."""
    requests: int = 0
    """The number of requests, of all jobs, up to this job's last request."""


@dataclass(frozen=True, slots=True)
class Upcoming:
    """One of the next requests, for operators."""

    urgency: Urgency
    person: str
    """An e-mail address, or `OPERATOR`."""
    job: int
    kind: str
    subject: str


@dataclass(slots=True)
class _Work:
    """The remaining work of one job, or of a group of `jobs` with the same requester.

    `left` counts the requests to go, and `pages` those done. Unless `is_known`, `left` is a guess.
    """

    requests: Sequence[PermitRequest]
    left: int
    pages: int = 0
    jobs: int = 1
    is_known: bool = False


def read_forecast(connection: Connection, job_id: int) -> Forecast | None:
    """Return an active job's forecast; None if the rate limit is not what the job waits for."""
    limits = read_pace_limits(connection)
    if limits is None or not (rate := limits.rates.get(Lane.SEARCHES)):
        return None
    admitted_ids = connection.scalars(_SELECT_ADMITTED_JOBS)
    queue = read_permit_queue(connection, limits, [job_id, *admitted_ids])
    if not any(request.job == job_id for request in queue.requests):
        return None
    job = queue.jobs[job_id]
    # At a paid provider or a high rate, only a job already in the permit queue waits for the limit.
    is_fast = rate * len(limits.egresses) > MAX_FORECAST_RATE
    if (limits.is_billed or is_fast) and not job.needs_permit:
        return None
    pace = read_pace(connection, pool=Pool(job.pool))
    if pace.outage:
        return None
    work = _read_all_work(connection, queue, limits, job)
    interval = 1 / (pace.per_second or rate)
    # The token bucket was empty at the last permit, or when the queue formed.
    queued_since = min(row.due_at.timestamp() for row in queue.jobs.values())
    elapsed = max(queue.now - max(queue.turns.last, queued_since), 0)
    # Background work resumes only after the bucket has refilled its reserve for look-ups.
    is_drained = queue.turns.used_reserve or any(map(_is_urgent, queue.requests))
    refill = round(limits.reserve * len(limits.egresses)) if is_drained else 0

    def simulate(request_count: int) -> tuple[int, timedelta]:
        """Return the permits granted, and the time taken, until the job has sent this many."""
        target = replace(work[job_id], left=request_count)
        simulation = _Simulation({**work, job_id: target}, queue, limits, interval)
        permits, needs_refill = simulation.run_until_done(job_id)
        extra = refill if needs_refill else 0
        waited = timedelta(seconds=min(elapsed, interval * (1 + extra)))
        return permits, max(pace.time_for(permits + extra) - waited, pace.wait)

    permits_to_next, next_wait = simulate(1)
    permits_to_end, end_wait = simulate(work[job_id].left)
    return Forecast(permits_to_next - 1, next_wait, end_wait, work[job_id].is_known, permits_to_end)


def read_upcoming(connection: Connection, count: int = 10) -> Sequence[Upcoming]:
    """Return the next requests in their order; none while no job waits for the rate limit."""
    limits = read_pace_limits(connection)
    if limits is None or not (rate := limits.rates.get(Lane.SEARCHES)):
        return []
    queue = read_permit_queue(connection, limits, connection.scalars(_SELECT_ADMITTED_JOBS).all())
    if not any(job.needs_permit for job in queue.jobs.values()):
        return []
    work, _average_pages = _read_front_work(connection, queue, limits)
    simulation = _Simulation(work, queue, limits, interval=1 / rate / len(limits.egresses))
    served = [simulation.step() for _ in range(count) if simulation.work]
    user_ids = [int(request.user) for request, _ in served if request.user != OPERATOR]
    emails = {row.id: row.email for row in connection.execute(_SELECT_EMAILS, {"ids": user_ids})}
    upcoming = []
    for request, urgency in served:
        job, person = queue.jobs[request.job], emails.get(request.user, request.user)
        upcoming.append(Upcoming(urgency, person, job.id, job.kind, job.subject))
    return upcoming


def _read_front_work(
    connection: Connection, queue: PermitQueue, limits: PaceLimits
) -> tuple[dict[int, _Work], float]:
    """Return the work of the queue's jobs by job ID, and the average pages of recent checks."""
    rows = connection.execute(_SELECT_CHECK_SIZES, {"ids": list(queue.jobs)})
    checks = {row.job_id: row for row in rows}
    average_pages = float(
        connection.execute(_SELECT_AVERAGE_PAGES, {"most": limits.bulk_pages}).scalar_one()
    )
    requests_by_job = defaultdict[int, list[PermitRequest]](list)
    for request in queue.requests:
        requests_by_job[request.job].append(request)
    work = {}
    for job_id, requests in requests_by_job.items():
        job, check = queue.jobs[job_id], checks.get(job_id)
        total_pages = _estimate_requests(check) if check else job.pages + 1
        pages_left = (total_pages or round(average_pages)) - job.pages
        if limits.is_billed:  # The job stops at its ceiling.
            ceiling = job.max_searches or limits.ordinary_searches
            pages_left = min(pages_left, ceiling - job.searches)
        is_known = total_pages is not None
        work[job_id] = _Work(requests, max(pages_left, 1), job.pages, is_known=is_known)
    return work, average_pages


def _read_all_work(
    connection: Connection, queue: PermitQueue, limits: PaceLimits, job: Row[Any]
) -> dict[int, _Work]:
    """Return all waiting work by job ID. Groups of jobs further back get negative IDs."""
    work, average_pages = _read_front_work(connection, queue, limits)
    requesters = {request.requester for request in queue.requests if not _is_urgent(request)}
    parameters = {
        "requesters": list(requesters),
        "known": list(queue.jobs),
        "turn": job.turn,
        "job": job.id,
        "most": MAX_COUNTED,
    }
    for row in connection.execute(_COUNT_OTHER_JOBS, parameters):
        ahead_turn = job.turn if row.requester == job.requester else _LAST_TURN
        for job_count, turn in ((row.ahead, ahead_turn), (row.behind, _LAST_TURN)):
            if job_count:
                group_id, user = -len(work), user_of(row.requester)
                request = PermitRequest(group_id, user, row.requester, Urgency.BACKGROUND, turn)
                pages_left = max(round(job_count * average_pages), 1)
                work[group_id] = _Work([request], pages_left, jobs=job_count)
    return work


def _estimate_requests(check: Row[Any]) -> int | None:
    """Return the total number of requests that a check will take, or None if unknown."""
    pages: int = check.pages
    if check.rereads:
        return pages + 1
    if not check.is_full:
        return check.last_short_pages if (check.last_short_pages or 0) > pages else None
    if check.lower is None or check.upper is None:
        return None
    total_pages: int = max(ceil((check.lower + check.upper) / 2 / ADS_PER_PAGE), pages + 1)
    return total_pages + 1 if total_pages > 1 else total_pages  # It ends by rereading page 1.


class _Simulation:
    """Grants permits on a copy of the queue, one every `interval` seconds."""

    def __init__(
        self, work: Mapping[int, _Work], queue: PermitQueue, limits: PaceLimits, interval: float
    ) -> None:
        self.work = {job_id: replace(item) for job_id, item in work.items()}
        self._turns = deepcopy(queue.turns)
        self._queue, self._limits, self._interval = queue, limits, interval
        self._granted = 0

    def step(self) -> tuple[PermitRequest, Urgency]:
        """Grant one permit; return the request that got it, and that request's urgency."""
        now = self._queue.now + self._granted * self._interval
        waiting = [request for item in self.work.values() for request in item.requests]
        request = self._turns.next(waiting, now)
        urgency = self._turns.urgency_of(request, now)
        self._turns.record_grant(request, now)
        self._granted += 1
        item = self.work[request.job]
        item.left -= 1
        item.pages += 1
        if not item.left:
            del self.work[request.job]
        elif _is_urgent(request) or request.first_check_pages is not None:
            item.requests = permit_requests(self._queue.jobs[request.job], self._limits, item.pages)
        return request, urgency

    def run_until_done(self, job: int) -> tuple[int, bool]:
        """Return the permits granted until a job is done, and whether it outlasts all look-ups.

        Only look-ups are simulated. Background work can last days, so it is estimated by formula.
        """
        while job in self.work:
            urgent = sum(
                min(item.left, self._limits.interactive_pages - item.pages)
                for item in self.work.values()
                if _is_urgent(item.requests[0])
            )
            if urgent and self._granted * len(self.work) < MAX_SIMULATION_COST:
                self.step()
            elif _is_urgent(self.work[job].requests[0]):
                return self._granted + urgent + urgent // (BACKGROUND_EVERY - 1), False
            else:
                background = _count_background_permits(job, self.work, self._turns, self._limits)
                return self._granted + urgent + background, True
        return self._granted, False


def _count_background_permits(
    job: int, work: Mapping[int, _Work], turns: PermitTurns, limits: PaceLimits
) -> int:
    """Return how many permits all background work uses until the given background job is done."""
    [target_request] = work[job].requests
    by_requester: Counter[str] = Counter()
    by_user: Counter[str] = Counter()
    for other in work.values():
        request = other.requests[0]
        if _is_urgent(request) or request.requester == target_request.requester:
            continue
        if request.user == target_request.user:
            by_requester[request.requester] += other.left
        else:
            by_user[request.user] += other.left
    # Add the permits of the user's other requesters, and then those of the other users.
    served_at = partial(turns.served_at, Urgency.BACKGROUND)
    user, requester = target_request.user, target_request.requester
    requester_permits = _count_requester_permits(work[job], work.values(), limits.bulk_pages)
    user_permits = _round_robin_total(
        requester_permits, by_requester, requester, partial(served_at, user)
    )
    return _round_robin_total(user_permits, by_user, user, served_at)


def _count_requester_permits(target: _Work, work: Collection[_Work], round_pages: int) -> int:
    """Return how many permits the background jobs of `target`'s requester use until it is done.

    Those jobs alternate in rounds of `round_pages` pages.
    """
    [target_request] = target.requests
    target_rounds = ceil((target.pages % round_pages + target.left) / round_pages)
    # After one page, a domain's first check lets the next few first checks read a page each. So a
    # one-page target can overtake longer jobs, and a longer target can be overtaken.
    giving_way = [peer.requests[0] for peer in work if peer.pages + peer.left > 1]
    overtaken_turns = [
        request.turn
        for request in giving_way
        if target.left == 1 and target_request.may_pass(request)
    ]
    permits = target.left
    for other in work:
        request = other.requests[0]
        if other is target or _is_urgent(request) or request.requester != target_request.requester:
            continue
        # The other job gets as many rounds as the target, or one fewer if it is queued behind it.
        is_behind = (request.turn, request.job) > (target_request.turn, target_request.job)
        rounds = target_rounds - 1 if is_behind else target_rounds
        max_pages = rounds * round_pages * other.jobs - other.pages % round_pages
        if overtaken_turns and request.turn >= min(overtaken_turns):
            max_pages = min(max_pages, 1 if request.first_check_pages == 0 else 0)
        elif target_request in giving_way and request.may_pass(target_request):
            max_pages = max(max_pages, 1)
        permits += min(other.left, max(max_pages, 0))
    return permits


def _round_robin_total(
    needed: int, demands: Counter[str], member: str, served_at: Callable[[str], float]
) -> int:
    """Return the permits granted in a round robin until `member` has had `needed` of them.

    `demands` gives the permits that each other member wants. The least recently served goes first.
    """
    total = needed
    for other, demand in demands.items():
        goes_later = served_at(other) > served_at(member)
        total += min(demand, needed - 1 if goes_later else needed)
    return total


def _is_urgent(request: PermitRequest) -> bool:
    return request.urgency is not Urgency.BACKGROUND
