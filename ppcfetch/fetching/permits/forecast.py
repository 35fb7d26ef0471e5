"""When a job gets its permits, if nobody else arrives: the rule, played forward."""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from copy import deepcopy
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial
from math import ceil
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.pace import Lane, Plan, read_pace, read_plan
from ppcfetch.fetching.permits.line import Line, claims_of, read_line
from ppcfetch.fetching.permits.rule import (
    BACKGROUND_EVERY,
    OPERATOR,
    Claim,
    Turns,
    Urgency,
    person_of,
)
from ppcfetch.pool import Pool

ADS_PER_PAGE = 100
SLOW = 10.0
"""Requests a second. Above this, threads and responses decide how long a job takes."""
EFFORT = 3000
"""How many comparisons of claims a forecast may cost; the rest is calculated."""
MAX_COUNTED = 20_000
"""Jobs of one requester."""

_LAST = 2**62

_UNDER_WAY = text("""
SELECT id FROM jobs
WHERE state IN ('queued', 'running') AND admitted AND kind = 'walk' ORDER BY pool DESC, id LIMIT 32
""")

_SIZES = text("""
SELECT job_id, fetches.kind = 'full' AS is_full, fetches.pages, jobs.checkpoint ? 'lap' AS rereads,
    coalesce(fetches.total_lower, domains.total_lower) AS lower,
    coalesce(fetches.total_upper, domains.total_upper) AS upper,
    (
        SELECT pages FROM fetches earlier WHERE id = complete_fetch_id AND kind = 'refresh'
    ) AS last_refresh
FROM fetches JOIN domains USING (domain) JOIN jobs ON jobs.id = job_id
WHERE job_id = ANY(CAST(:ids AS bigint[]))
""")

_USUAL = text("""
SELECT coalesce(avg(least(pages, :most)), 2) FROM (
    SELECT kind, pages FROM jobs WHERE state = 'done' ORDER BY finished_at DESC LIMIT 200
) latest WHERE kind = 'walk'
""")

_FURTHER = text("""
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

_EMAILS = text("SELECT CAST(id AS text), email FROM users WHERE id = ANY(CAST(:ids AS bigint[]))")


@dataclass(frozen=True, slots=True)
class Forecast:
    """What a job can expect from its place in line and the pace."""

    ahead: int
    """Requests before its next one."""
    next: timedelta
    """Until its next request."""
    end: timedelta
    """Until its last one."""
    knows_size: bool
    """Otherwise `end` assumes that it is as long as most."""
    requests: int = 0
    """Of all jobs together, until its last one."""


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
    """A job, or several of one requester that are not looked at one by one."""

    claims: Sequence[Claim]
    left: int
    pages: int = 0
    jobs: int = 1
    is_known: bool = False


def read_forecast(connection: Connection, job_id: int) -> Forecast | None:
    """Return what an active job can expect; None if the rate limit does not decide that."""
    plan = read_plan(connection)
    if plan is None or not (rate := plan.rates.get(Lane.SEARCHES)):
        return None
    line = read_line(connection, plan, [job_id, *connection.scalars(_UNDER_WAY)])
    if not any(claim.job == job_id for claim in line.claims):
        return None
    job = line.jobs[job_id]
    if (plan.is_billed or rate * len(plan.egresses) > SLOW) and not job.needs_permit:
        return None
    pace = read_pace(connection, pool=Pool(job.pool))
    if pace.outage:
        return None
    work = _read_work(connection, line, plan, job)
    each = 1 / (pace.per_second or rate)
    # The bucket was empty at the last permit, or when the line began.
    began = min(one.due_at.timestamp() for one in line.jobs.values())
    passed = max(line.now - max(line.turns.last, began), 0)
    # Background work continues only when the bucket has a burst for look-ups again.
    is_drained = line.turns.used_reserve or any(map(_is_urgent, line.claims))
    refill = round(plan.reserve * len(plan.egresses)) if is_drained else 0

    def until(requests: int) -> tuple[int, timedelta]:
        own = replace(work[job_id], left=requests)
        permits, is_last = _Play({**work, job_id: own}, line, plan, each).until(job_id)
        extra = refill if is_last else 0
        credit = timedelta(seconds=min(passed, each * (1 + extra)))
        return permits, max(pace.time_for(permits + extra) - credit, pace.wait)

    permits, first = until(1)
    requests, end = until(work[job_id].left)
    return Forecast(permits - 1, first, end, work[job_id].is_known, requests)


def read_upcoming(connection: Connection, count: int = 10) -> Sequence[Upcoming]:
    """Return the next requests in their order; none while no job waits for the rate limit."""
    plan = read_plan(connection)
    if plan is None or not (rate := plan.rates.get(Lane.SEARCHES)):
        return []
    line = read_line(connection, plan, connection.scalars(_UNDER_WAY).all())
    if not any(job.needs_permit for job in line.jobs.values()):
        return []
    play = _Play(_read_jobs(connection, line, plan)[0], line, plan, 1 / rate / len(plan.egresses))
    served = [play.step() for _ in range(count) if play.work]
    accounts = [int(claim.person) for claim, _ in served if claim.person != OPERATOR]
    names = {row.id: row.email for row in connection.execute(_EMAILS, {"ids": accounts})}
    return [
        Upcoming(urgency, names.get(claim.person, claim.person), job.id, job.kind, job.subject)
        for claim, urgency in served
        for job in [line.jobs[claim.job]]
    ]


def _read_jobs(connection: Connection, line: Line, plan: Plan) -> tuple[dict[int, _Work], float]:
    """Return the work of the line's jobs, and how many requests a check usually takes."""
    fetches = {row.job_id: row for row in connection.execute(_SIZES, {"ids": list(line.jobs)})}
    usual = float(connection.execute(_USUAL, {"most": plan.bulk_pages}).scalar_one())
    work: dict[int, _Work] = {}
    for claim in line.claims:
        if claim.job not in work:
            fetch, pages = fetches.get(claim.job), line.jobs[claim.job].pages
            size = _size_of(fetch) if fetch else pages + 1
            left = max((size or round(usual)) - pages, 1)
            if plan.is_billed:  # it stops at its ceiling
                job = line.jobs[claim.job]
                left = min(
                    left, max((job.max_searches or plan.ordinary_searches) - job.searches, 1)
                )
            work[claim.job] = _Work((), left, pages, is_known=size is not None)
        work[claim.job].claims = [*work[claim.job].claims, claim]
    return work, usual


def _read_work(connection: Connection, line: Line, plan: Plan, job: Row[Any]) -> dict[int, _Work]:
    """Return all that waits by job, with negative numbers for those further down the line."""
    work, usual = _read_jobs(connection, line, plan)
    values = {
        "requesters": list({claim.requester for claim in line.claims if not _is_urgent(claim)}),
        "known": list(line.jobs),
        "turn": job.turn,
        "job": job.id,
        "most": MAX_COUNTED,
    }
    for row in connection.execute(_FURTHER, values):
        first = job.turn if row.requester == job.requester else _LAST
        for jobs, turn in ((row.ahead, first), (row.behind, _LAST)):
            if jobs:
                number, person = -len(work), person_of(row.requester)
                claim = Claim(number, person, row.requester, Urgency.BACKGROUND, turn)
                work[number] = _Work([claim], max(round(jobs * usual), 1), jobs=jobs)
    return work


def _size_of(fetch: Row[Any]) -> int | None:
    """Return how many requests a fetch takes in all, None if that cannot be told."""
    pages: int = fetch.pages
    if fetch.rereads:
        return pages + 1
    if not fetch.is_full:
        return fetch.last_refresh if (fetch.last_refresh or 0) > pages else None
    if fetch.lower is None or fetch.upper is None:
        return None
    listed: int = max(ceil((fetch.lower + fetch.upper) / 2 / ADS_PER_PAGE), pages + 1)
    return listed + (listed > 1)  # it ends by reading the first page again


class _Play:
    """The rule, applied to a copy of the line."""

    def __init__(self, work: Mapping[int, _Work], line: Line, plan: Plan, each: float) -> None:
        self.work = {number: replace(one) for number, one in work.items()}
        self._turns = deepcopy(line.turns)
        self._line, self._plan, self._each = line, plan, each
        self._given = 0

    def step(self) -> tuple[Claim, Urgency]:
        """Give out one permit; return to whom, and in which class."""
        now = self._line.now + self._given * self._each
        claim = self._turns.next([claim for one in self.work.values() for claim in one.claims], now)
        urgency, one = self._turns.urgency_of(claim, now), self.work[claim.job]
        self._turns.note(claim, now)
        self._given, one.left, one.pages = self._given + 1, one.left - 1, one.pages + 1
        if not one.left:
            del self.work[claim.job]
        elif _is_urgent(claim) or claim.first_check_pages is not None:
            one.claims = claims_of(self._line.jobs[claim.job], self._plan, one.pages)
        return claim, urgency

    def until(self, job: int) -> tuple[int, bool]:
        """Return how many permits pass until a job is done, and whether it outlasts all look-ups.

        The rule is played while people wait. Background work can last days, and is calculated.
        """
        while job in self.work:
            urgent = sum(
                min(one.left, self._plan.interactive_pages - one.pages)
                for one in self.work.values()
                if _is_urgent(one.claims[0])
            )
            if urgent and self._given * len(self.work) < EFFORT:
                self.step()
            elif _is_urgent(self.work[job].claims[0]):
                return self._given + urgent + urgent // (BACKGROUND_EVERY - 1), False
            else:
                rest = _background(job, self.work, self._turns, self._plan)
                return self._given + urgent + rest, True
        return self._given, False


def _background(job: int, work: Mapping[int, _Work], turns: Turns, plan: Plan) -> int:
    """Return how many permits background work gets until one of its jobs is done."""
    own, [mine] = work[job], work[job].claims
    rounds = ceil((own.pages % plan.bulk_pages + own.left) / plan.bulk_pages)
    needed = own.left
    giving_way = [other.claims[0] for other in work.values() if other.pages + other.left > 1]
    passed = [claim.turn for claim in giving_way if own.left == 1 and mine.may_pass(claim)]
    requesters: Counter[str] = Counter()
    people: Counter[str] = Counter()
    for one in work.values():
        claim = one.claims[0]
        if one is own or _is_urgent(claim):
            continue
        if claim.requester == mine.requester:
            is_behind = (claim.turn, claim.job) > (mine.turn, mine.job)
            share = (rounds - is_behind) * plan.bulk_pages * one.jobs - one.pages % plan.bulk_pages
            if passed and claim.turn >= min(passed):
                share = min(share, int(claim.first_check_pages == 0))
            elif mine in giving_way and claim.may_pass(mine):
                share = max(share, 1)
            needed += min(one.left, max(share, 0))
        elif claim.person == mine.person:
            requesters[claim.requester] += one.left
        else:
            people[claim.person] += one.left
    served = partial(turns.served_at, Urgency.BACKGROUND)
    needed = _in_turns(needed, requesters, mine.requester, partial(served, mine.person))
    return _in_turns(needed, people, mine.person, served)


def _in_turns(needed: int, others: Counter[str], own: str, served: Callable[[str], float]) -> int:
    """Return how many permits pass until one of several who take turns has had enough."""
    return needed + sum(
        min(left, needed - (served(other) > served(own))) for other, left in others.items()
    )


def _is_urgent(claim: Claim) -> bool:
    return claim.urgency is not Urgency.BACKGROUND
