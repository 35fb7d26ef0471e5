"""Estimate how long a job waits for the rate limit: "next page in 20 s, done in 3 minutes".

Every request to Google's ad archive needs a permit, and `rule` says who gets the next one. Look-ups
(urgent jobs, which a user waits for) go before background work. Users take turns, and so do each
user's requesters, such as their lists and their schedule.

A forecast counts the permits that are granted until a job is done, assuming that no new jobs
arrive, and divides them by the request rate. While look-ups wait, it replays the queue permit by
permit. Background work can last days, so its permits are counted by a formula.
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

from ppcfetch.archive.pace import PaceLimits, RequestKind, read_pace, read_pace_limits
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

# One row per check, with the facts for `_estimate_total_pages`.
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
    """The remaining work of one job, or of a group of jobs with the same requester."""

    requests: Sequence[PermitRequest]
    """One for each user who waits for a look-up; a single one for background work."""
    pages_left: int
    pages_read: int = 0
    job_count: int = 1
    knows_size: bool = False
    """If false, `pages_left` is a guess."""

    @property
    def is_urgent(self) -> bool:
        return _is_urgent(self.requests[0])


def read_forecast(connection: Connection, job_id: int) -> Forecast | None:
    """Return an active job's forecast; None if the rate limit is not what the job waits for."""
    limits = read_pace_limits(connection)
    rate = limits.rates.get(RequestKind.SEARCHES) if limits else None
    if limits is None or not rate:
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

    def forecast_pages(page_count: int) -> tuple[int, timedelta]:
        """Return the permits granted, and the time taken, until the job has read this many more."""
        target = replace(work[job_id], pages_left=page_count)
        simulation = _Simulation({**work, job_id: target}, queue, limits, interval)
        permits, outlasts_look_ups = simulation.run_until_done(job_id)
        refill = _reserve_to_refill(queue, limits) if outlasts_look_ups else 0
        already_waited = min(_seconds_since_bucket_was_empty(queue), interval * (1 + refill))
        wait = pace.time_for(permits + refill) - timedelta(seconds=already_waited)
        return permits, max(wait, pace.wait)

    permits_to_next, next_wait = forecast_pages(1)
    permits_to_end, end_wait = forecast_pages(work[job_id].pages_left)
    return Forecast(
        ahead=permits_to_next - 1,
        next=next_wait,
        end=end_wait,
        knows_size=work[job_id].knows_size,
        requests=permits_to_end,
    )


def _reserve_to_refill(queue: PermitQueue, limits: PaceLimits) -> int:
    """Return how many tokens the rate limiter must save for look-ups before background work."""
    is_drained = queue.turns.used_reserve or any(map(_is_urgent, queue.requests))
    return round(limits.reserve * len(limits.egresses)) if is_drained else 0


def _seconds_since_bucket_was_empty(queue: PermitQueue) -> float:
    # The rate limiter had no token left at the last permit, or when the queue formed.
    queued_since = min(job.due_at.timestamp() for job in queue.jobs.values())
    return max(queue.now - max(queue.turns.last, queued_since), 0)


def read_upcoming(connection: Connection, count: int = 10) -> Sequence[Upcoming]:
    """Return the next requests in their order; none while no job waits for the rate limit."""
    limits = read_pace_limits(connection)
    rate = limits.rates.get(RequestKind.SEARCHES) if limits else None
    if limits is None or not rate:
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
        total_pages = _estimate_total_pages(check) if check else job.pages + 1
        pages_left = (total_pages or round(average_pages)) - job.pages
        if limits.is_billed:  # The job stops at its ceiling.
            ceiling = job.max_searches or limits.ordinary_searches
            pages_left = min(pages_left, ceiling - job.searches)
        knows_size = total_pages is not None
        work[job_id] = _Work(requests, max(pages_left, 1), job.pages, knows_size=knows_size)
    return work, average_pages


def _read_all_work(
    connection: Connection, queue: PermitQueue, limits: PaceLimits, job: Row[Any]
) -> dict[int, _Work]:
    """Return all waiting work by job ID.

    `queue` has only each requester's first jobs. The others are counted and added as up to two
    groups per requester, those ahead of `job` and those behind it, under made-up negative IDs.
    """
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
                work[group_id] = _Work([request], pages_left, job_count=job_count)
    return work


def _estimate_total_pages(check: Row[Any]) -> int | None:
    """Return how many pages a check reads in all, including repeats, or None if unknown."""
    pages: int = check.pages
    if check.rereads:
        return pages + 1
    if not check.is_full:
        previous_pages: int = check.last_short_pages or 0
        return previous_pages if previous_pages > pages else None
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
        item.pages_left -= 1
        item.pages_read += 1
        if not item.pages_left:
            del self.work[request.job]
        elif _is_urgent(request) or request.first_check_pages is not None:
            # The priority of such a job depends on the pages that it has read.
            job = self._queue.jobs[request.job]
            item.requests = permit_requests(job, self._limits, item.pages_read)
        return request, urgency

    def run_until_done(self, job_id: int) -> tuple[int, bool]:
        """Return the permits granted until a job is done, and whether it outlasts all look-ups."""
        while job_id in self.work and self._should_replay():
            self.step()
        if job_id not in self.work:
            return self._granted, False
        urgent = self._urgent_pages_left()
        if self.work[job_id].is_urgent:
            guaranteed_to_background = urgent // (BACKGROUND_EVERY - 1)
            return self._granted + urgent + guaranteed_to_background, False
        background = _count_background_permits(job_id, self.work, self._turns, self._limits)
        return self._granted + urgent + background, True

    def _should_replay(self) -> bool:
        comparisons = self._granted * len(self.work)
        return self._urgent_pages_left() != 0 and comparisons < MAX_SIMULATION_COST

    def _urgent_pages_left(self) -> int:
        """Return the pages that look-ups read before they end or become background work."""
        return sum(
            min(item.pages_left, self._limits.interactive_pages - item.pages_read)
            for item in self.work.values()
            if item.is_urgent
        )


def _count_background_permits(
    job_id: int, work: Mapping[int, _Work], turns: PermitTurns, limits: PaceLimits
) -> int:
    """Return how many permits all background work uses until the given background job is done."""
    [target_request] = work[job_id].requests
    user, requester = target_request.user, target_request.requester
    other_requesters: Counter[str] = Counter()  # The pages left to this user's other requesters.
    other_users: Counter[str] = Counter()
    for other in work.values():
        request = other.requests[0]
        if other.is_urgent or request.requester == requester:
            continue
        if request.user == user:
            other_requesters[request.requester] += other.pages_left
        else:
            other_users[request.user] += other.pages_left

    # Count outwards: the permits of the job's requester, then of its user, then of all users.
    served_at = partial(turns.served_at, Urgency.BACKGROUND)
    requester_permits = _count_requester_permits(work[job_id], work.values(), limits.bulk_pages)
    user_permits = _round_robin_total(
        requester_permits, other_requesters, requester, partial(served_at, user)
    )
    return _round_robin_total(user_permits, other_users, user, served_at)


def _count_requester_permits(target: _Work, work: Collection[_Work], round_pages: int) -> int:
    """Return how many permits the background jobs of `target`'s requester use until it is done.

    Those jobs alternate in rounds of `round_pages` pages. The exception is a domain's first check,
    which after one page lets the next few first checks read a page each (`PermitRequest.may_pass`).
    """
    [target_request] = target.requests
    multi_page_requests = [job.requests[0] for job in work if job.pages_read + job.pages_left > 1]
    overtaken_turns = [
        request.turn
        for request in multi_page_requests
        if target.pages_left == 1 and target_request.may_pass(request)
    ]
    permits = target.pages_left
    for other in work:
        request = other.requests[0]
        if other is target or other.is_urgent or request.requester != target_request.requester:
            continue
        max_pages = _pages_in_rounds_before(target, other, round_pages)
        if overtaken_turns and request.turn >= min(overtaken_turns):
            # The target goes first, except that an unstarted first check still reads one page.
            max_pages = min(max_pages, 1 if request.first_check_pages == 0 else 0)
        elif target_request in multi_page_requests and request.may_pass(target_request):
            max_pages = max(max_pages, 1)  # The other job overtakes the target for one page.
        permits += min(other.pages_left, max(max_pages, 0))
    return permits


def _pages_in_rounds_before(target: _Work, other: _Work, round_pages: int) -> int:
    """Return the most pages that `other` reads in its rounds before `target`'s last round ends."""
    own, theirs = target.requests[0], other.requests[0]
    target_rounds = ceil((target.pages_read % round_pages + target.pages_left) / round_pages)
    is_behind = (theirs.turn, theirs.job) > (own.turn, own.job)
    rounds = target_rounds - 1 if is_behind else target_rounds
    read_in_current_round = other.pages_read % round_pages
    return rounds * round_pages * other.job_count - read_in_current_round


def _round_robin_total(
    needed: int, demands: Counter[str], member: str, served_at: Callable[[str], float]
) -> int:
    """Return the permits granted in a round robin until `member` has had `needed` of them.

    `demands` gives the permits that each other member wants. The least recently served goes first.
    If `member` needs 3 and the only other wants 10, the total is 5, or 6 if the other goes first.
    """
    total = needed
    for other, demand in demands.items():
        goes_later = served_at(other) > served_at(member)
        total += min(demand, needed - 1 if goes_later else needed)
    return total


def _is_urgent(request: PermitRequest) -> bool:
    return request.urgency is not Urgency.BACKGROUND
