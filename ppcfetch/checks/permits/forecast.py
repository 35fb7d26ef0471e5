"""Estimate how long a job waits for the rate limit: "next page in 20 s, done in 3 minutes".

Every request to Google's ad archive needs a permit. We replay the permit queue, assuming that no
new jobs arrive. Look-ups, which users wait for, go before background work. Users take turns, and so
do each user's requesters, such as their lists and their schedule.

A `claim` is a job's application for its next permit (a `PermitRequest`). A `fetch` is the row of a
check, the download of one domain's ads, whose job has the kind "walk".
"""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from copy import deepcopy
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial
from math import ceil
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.pace import Lane, PaceLimits, read_pace, read_pace_limits
from ppcfetch.checks.permits.line import PermitQueue, permit_requests, read_permit_queue
from ppcfetch.checks.permits.rule import (
    BACKGROUND_EVERY,
    OPERATOR,
    PermitRequest,
    PermitTurns,
    Urgency,
    person_of,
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

# `lower` and `upper` bound the domain's number of ads. `rereads` means that the check is only
# rereading its first pages. `last_refresh` is the pages of the last complete check, unless full.
_READ_SIZES = text("""
SELECT job_id, fetches.kind = 'full' AS is_full, fetches.pages, jobs.checkpoint ? 'lap' AS rereads,
    coalesce(fetches.total_lower, domains.total_lower) AS lower,
    coalesce(fetches.total_upper, domains.total_upper) AS upper,
    (
        SELECT pages FROM fetches earlier WHERE id = complete_fetch_id AND kind = 'refresh'
    ) AS last_refresh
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

    claims: Sequence[PermitRequest]
    left: int
    pages: int = 0
    jobs: int = 1
    is_known: bool = False


def read_forecast(connection: Connection, job_id: int) -> Forecast | None:
    """Return an active job's forecast; None if the rate limit is not what the job waits for."""
    limits = read_pace_limits(connection)
    if limits is None or not (rate := limits.rates.get(Lane.SEARCHES)):
        return None
    queue = read_permit_queue(
        connection, limits, [job_id, *connection.scalars(_SELECT_ADMITTED_JOBS)]
    )
    if not any(claim.job == job_id for claim in queue.claims):
        return None
    job = queue.jobs[job_id]
    # At a paid provider or a high rate, only a job already in the permit queue waits for the limit.
    if (
        limits.is_billed or rate * len(limits.egresses) > MAX_FORECAST_RATE
    ) and not job.needs_permit:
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
    is_drained = queue.turns.used_reserve or any(map(_is_urgent, queue.claims))
    refill = round(limits.reserve * len(limits.egresses)) if is_drained else 0

    def simulate(requests: int) -> tuple[int, timedelta]:
        """Return the permits granted, and the time taken, until the job has sent `requests`."""
        target = replace(work[job_id], left=requests)
        permits, needs_refill = _Simulation(
            {**work, job_id: target}, queue, limits, interval
        ).until(job_id)
        extra = refill if needs_refill else 0
        waited = timedelta(seconds=min(elapsed, interval * (1 + extra)))
        return permits, max(pace.time_for(permits + extra) - waited, pace.wait)

    permits, next_wait = simulate(1)
    requests, end_wait = simulate(work[job_id].left)
    return Forecast(permits - 1, next_wait, end_wait, work[job_id].is_known, requests)


def read_upcoming(connection: Connection, count: int = 10) -> Sequence[Upcoming]:
    """Return the next requests in their order; none while no job waits for the rate limit."""
    limits = read_pace_limits(connection)
    if limits is None or not (rate := limits.rates.get(Lane.SEARCHES)):
        return []
    queue = read_permit_queue(connection, limits, connection.scalars(_SELECT_ADMITTED_JOBS).all())
    if not any(job.needs_permit for job in queue.jobs.values()):
        return []
    simulation = _Simulation(
        _read_front_work(connection, queue, limits)[0],
        queue,
        limits,
        1 / rate / len(limits.egresses),
    )
    served = [simulation.step() for _ in range(count) if simulation.work]
    user_ids = [int(claim.person) for claim, _ in served if claim.person != OPERATOR]
    emails = {row.id: row.email for row in connection.execute(_SELECT_EMAILS, {"ids": user_ids})}
    return [
        Upcoming(urgency, emails.get(claim.person, claim.person), job.id, job.kind, job.subject)
        for claim, urgency in served
        for job in [queue.jobs[claim.job]]
    ]


def _read_front_work(
    connection: Connection, queue: PermitQueue, limits: PaceLimits
) -> tuple[dict[int, _Work], float]:
    """Return the work of the queue's jobs by job ID, and the average pages of recent checks."""
    fetches = {
        row.job_id: row for row in connection.execute(_READ_SIZES, {"ids": list(queue.jobs)})
    }
    average_pages = float(
        connection.execute(_SELECT_AVERAGE_PAGES, {"most": limits.bulk_pages}).scalar_one()
    )
    work: dict[int, _Work] = {}
    for claim in queue.claims:
        if claim.job not in work:
            fetch, pages = fetches.get(claim.job), queue.jobs[claim.job].pages
            size = _estimate_requests(fetch) if fetch else pages + 1
            remaining = max((size or round(average_pages)) - pages, 1)
            if limits.is_billed:  # The job stops at its spending limit.
                job = queue.jobs[claim.job]
                remaining = min(
                    remaining, max((job.max_searches or limits.ordinary_searches) - job.searches, 1)
                )
            work[claim.job] = _Work((), remaining, pages, is_known=size is not None)
        work[claim.job].claims = [*work[claim.job].claims, claim]
    return work, average_pages


def _read_all_work(
    connection: Connection, queue: PermitQueue, limits: PaceLimits, job: Row[Any]
) -> dict[int, _Work]:
    """Return all waiting work by job ID. Groups of jobs further back get negative IDs."""
    work, average = _read_front_work(connection, queue, limits)
    parameters = {
        "requesters": list({claim.requester for claim in queue.claims if not _is_urgent(claim)}),
        "known": list(queue.jobs),
        "turn": job.turn,
        "job": job.id,
        "most": MAX_COUNTED,
    }
    for row in connection.execute(_COUNT_OTHER_JOBS, parameters):
        ahead_turn = job.turn if row.requester == job.requester else _LAST_TURN
        for job_count, turn in ((row.ahead, ahead_turn), (row.behind, _LAST_TURN)):
            if job_count:
                group_id, person = -len(work), person_of(row.requester)
                claim = PermitRequest(group_id, person, row.requester, Urgency.BACKGROUND, turn)
                work[group_id] = _Work([claim], max(round(job_count * average), 1), jobs=job_count)
    return work


def _estimate_requests(fetch: Row[Any]) -> int | None:
    """Return the total number of requests that a check will take, or None if unknown."""
    pages: int = fetch.pages
    if fetch.rereads:
        return pages + 1
    if not fetch.is_full:
        return fetch.last_refresh if (fetch.last_refresh or 0) > pages else None
    if fetch.lower is None or fetch.upper is None:
        return None
    total_pages: int = max(ceil((fetch.lower + fetch.upper) / 2 / ADS_PER_PAGE), pages + 1)
    return total_pages + (total_pages > 1)  # it ends by reading the first page again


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
        claim = self._turns.next(
            [claim for item in self.work.values() for claim in item.claims], now
        )
        urgency, item = self._turns.urgency_of(claim, now), self.work[claim.job]
        self._turns.note(claim, now)
        self._granted, item.left, item.pages = self._granted + 1, item.left - 1, item.pages + 1
        if not item.left:
            del self.work[claim.job]
        elif _is_urgent(claim) or claim.first_check_pages is not None:
            item.claims = permit_requests(self._queue.jobs[claim.job], self._limits, item.pages)
        return claim, urgency

    def until(self, job: int) -> tuple[int, bool]:
        """Return the permits granted until a job is done, and whether it outlasts all look-ups.

        Only look-ups are simulated. Background work can last days, so it is estimated by formula.
        """
        while job in self.work:
            urgent = sum(
                min(item.left, self._limits.interactive_pages - item.pages)
                for item in self.work.values()
                if _is_urgent(item.claims[0])
            )
            if urgent and self._granted * len(self.work) < MAX_SIMULATION_COST:
                self.step()
            elif _is_urgent(self.work[job].claims[0]):
                return self._granted + urgent + urgent // (BACKGROUND_EVERY - 1), False
            else:
                background = _count_background_permits(job, self.work, self._turns, self._limits)
                return self._granted + urgent + background, True
        return self._granted, False


def _count_background_permits(
    job: int, work: Mapping[int, _Work], turns: PermitTurns, limits: PaceLimits
) -> int:
    """Return how many permits all background work uses until the given background job is done."""
    target, [job_claim] = work[job], work[job].claims
    # The jobs of one requester alternate in rounds of `bulk_pages` pages.
    rounds = ceil((target.pages % limits.bulk_pages + target.left) / limits.bulk_pages)
    needed = target.left
    # After one page, a domain's first check lets the next few first checks read a page each. So a
    # one-page target can overtake longer jobs, and a longer target can be overtaken.
    giving_way = [peer.claims[0] for peer in work.values() if peer.pages + peer.left > 1]
    overtaken = [
        claim.turn for claim in giving_way if target.left == 1 and job_claim.may_pass(claim)
    ]
    by_requester: Counter[str] = Counter()
    by_user: Counter[str] = Counter()
    for other in work.values():
        claim = other.claims[0]
        if other is target or _is_urgent(claim):
            continue
        if claim.requester == job_claim.requester:
            # `cap` is the most pages that the other job reads before the target job finishes: it
            # gets as many rounds as the target, or one fewer if it is queued behind it.
            is_behind = (claim.turn, claim.job) > (job_claim.turn, job_claim.job)
            cap = (
                rounds - is_behind
            ) * limits.bulk_pages * other.jobs - other.pages % limits.bulk_pages
            if overtaken and claim.turn >= min(overtaken):
                cap = min(cap, int(claim.first_check_pages == 0))
            elif job_claim in giving_way and claim.may_pass(job_claim):
                cap = max(cap, 1)
            needed += min(other.left, max(cap, 0))
        elif claim.person == job_claim.person:
            by_requester[claim.requester] += other.left
        else:
            by_user[claim.person] += other.left
    # Add the permits of the user's other requesters, and then those of the other users.
    served_at = partial(turns.served_at, Urgency.BACKGROUND)
    needed = _round_robin_total(
        needed, by_requester, job_claim.requester, partial(served_at, job_claim.person)
    )
    return _round_robin_total(needed, by_user, job_claim.person, served_at)


def _round_robin_total(
    needed: int, demands: Counter[str], member: str, served_at: Callable[[str], float]
) -> int:
    """Return the permits granted in a round robin until `member` has had `needed` of them.

    `demands` gives the permits that each other member wants. The least recently served goes first.
    """
    return needed + sum(
        min(demand, needed - (served_at(other) > served_at(member)))
        for other, demand in demands.items()
    )


def _is_urgent(claim: PermitRequest) -> bool:
    return claim.urgency is not Urgency.BACKGROUND
