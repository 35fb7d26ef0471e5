"""The line: jobs that wait for a permit without a thread, as the database knows them."""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

import msgspec
from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.archive.pace import Lane, Plan
from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.archive.postgres.request_count import requests_today
from ppcfetch.fetching.permits.rule import Claim, Turns, Urgency, person_of
from ppcfetch.infrastructure.database.driver import ask, lent
from ppcfetch.pool import Pool

PROMPT = timedelta(seconds=3)
"""A called job that has not started by then is late, and is passed over."""
LATE_JOBS = 2
"""A pool with as many is paused, busy or gone. One alone may only have lost its message."""
FIRST_JOBS = {Pool.INTERACTIVE: 100, Pool.BULK: 8}
"""How many jobs of each requester are looked at."""
_AUTOMATIC = frozenset({"suggestions", "countries", "profile"})
"""How the requesters of bulk jobs begin that no person has asked for."""

# Ordered, so that the index is used however many rows the planner expects.
_FIRST_WAITING = b"""
SELECT id FROM jobs WHERE needs_permit AND state IN ('queued', 'running')
ORDER BY pool, requester, turn, id LIMIT 1
"""

_TURNS = text("""
SELECT clock_timestamp() AS now, (SELECT value FROM facts WHERE name = 'permits') AS turns
""")

# `requesters` skips through the index, so the cost does not grow with the length of a list.
_JOBS = text("""
WITH RECURSIVE requesters AS (
    (
        SELECT pool, requester FROM jobs WHERE needs_permit AND state IN ('queued', 'running')
        ORDER BY pool, requester LIMIT 1
    )
    UNION ALL
    SELECT following.pool, following.requester FROM requesters CROSS JOIN LATERAL (
        SELECT pool, requester FROM jobs
        WHERE needs_permit AND state IN ('queued', 'running')
            AND (pool, requester) > (requesters.pool, requesters.requester)
        ORDER BY pool, requester LIMIT 1
    ) following
), chosen AS (
    SELECT first.id FROM requesters CROSS JOIN LATERAL (
        SELECT id FROM jobs
        WHERE needs_permit AND state IN ('queued', 'running')
            AND pool = requesters.pool AND requester = requesters.requester
        ORDER BY turn, id
        LIMIT CASE requesters.pool WHEN 'bulk' THEN :bulk ELSE :interactive END
    ) first
    UNION
    SELECT unnest(CAST(:also AS bigint[]))
)
SELECT id, kind, subject, pool, requester, turn, pages, state, admitted, needs_permit, due_at,
    searches, max_searches, payer, (SELECT reason FROM fetches WHERE job_id = jobs.id) AS reason,
    ARRAY(
        SELECT user_id FROM followers
        WHERE fetch_id = (SELECT id FROM fetches WHERE job_id = jobs.id)
    ) AS followers,
    CASE WHEN kind = 'walk' AND pages <= 1 THEN (
        SELECT coalesce(checked_at, partly_read_at) IS NULL FROM domains WHERE domain = jobs.subject
    ) END AS begins_first_check
FROM jobs WHERE id = ANY(ARRAY(SELECT id FROM chosen)) AND state IN ('queued', 'running')
""")

_CALL = text("""
UPDATE jobs SET admitted = true, due_at = statement_timestamp()
WHERE id = ANY(ARRAY(
    SELECT id FROM jobs
    WHERE id = ANY(CAST(:ids AS bigint[])) AND state = 'queued' AND needs_permit AND NOT admitted
    FOR UPDATE SKIP LOCKED
))
RETURNING id, pool
""")

# One statement, so that a frozen worker keeps no lock. Of two at once the later one counts.
_NOTE_PERMIT = b"""
WITH served AS (
    UPDATE jobs SET needs_permit = false
    WHERE id = ANY(ARRAY(
        SELECT id FROM jobs WHERE id = %(job)s AND state = 'running' AND needs_permit
        FOR UPDATE SKIP LOCKED
    ))
)
INSERT INTO facts (name, value) VALUES ('permits', %(turns)s)
ON CONFLICT (name) DO UPDATE SET value = excluded.value
"""


@dataclass(frozen=True, slots=True)
class Line:
    """The first jobs of each requester at one moment."""

    now: float
    turns: Turns
    claims: Sequence[Claim]
    """Without those of a pool that starts nothing, or of a class without budget."""
    jobs: Mapping[int, Row[Any]]

    def order(self) -> Iterator[tuple[Claim, Pool]]:
        """Yield the jobs' next requests as `Turns.order` does."""
        return self.turns.order(self.claims, self.now)


def anybody_waits(database: Engine) -> bool:
    """Return whether there is a line at all; cheap enough for every request."""
    with lent(database) as raw:
        return ask(raw, _FIRST_WAITING, {}).fetchone() is not None


def read_line(connection: Connection, plan: Plan, also: Collection[int] = ()) -> Line:
    """Return the line, with some more jobs that want a permit or soon will."""
    now, stored = connection.execute(_TURNS).one()
    limits = {pool.value: count for pool, count in FIRST_JOBS.items()}
    rows = connection.execute(_JOBS, {**limits, "also": list(also)}).all()
    late = [row for row in rows if row.needs_permit and row.admitted and row.due_at < now - PROMPT]
    unstarted = Counter(row.pool for row in late if row.state == "queued")
    passed_over = {pool for pool, count in unstarted.items() if count >= LATE_JOBS}
    waiting = [
        row
        for row in rows
        if row.id in also or not (row.pool in passed_over or row in late or row.due_at > now)
    ]
    spent = requests_today(connection, now) if plan.per_day else 0
    if plan.is_billed and (quota := read_quota(connection)):
        waiting = [row for row in waiting if not quota.hold(is_automatic=is_automatic(row))]
    claims = [
        claim
        for row in waiting
        for claim in claims_of(row, plan)
        if _has_budget(claim, Pool(row.pool), plan, spent)
    ]
    return Line(
        now.timestamp(),
        msgspec.json.decode(stored, type=Turns) if stored else Turns(),
        claims,
        {row.id: row for row in rows},
    )


def claims_of(job: Row[Any], plan: Plan, pages: int | None = None) -> Sequence[Claim]:
    """Return the claims of a job, now or once it has this many pages."""
    pages = job.pages if pages is None else pages
    waiting = {str(user): f"user:{user}" for user in job.followers}
    if job.pool == Pool.INTERACTIVE:
        waiting[person_of(job.requester)] = job.requester
    urgency = Urgency.LOOK_UP if pages else Urgency.FIRST
    if not waiting or pages >= plan.interactive_pages:
        so_far = pages if job.begins_first_check and pages <= 1 else None
        return [
            Claim(
                job.id,
                person_of(job.requester),
                job.requester,
                Urgency.BACKGROUND,
                job.turn,
                so_far,
            )
        ]
    return [Claim(job.id, person, name, urgency, job.turn) for person, name in waiting.items()]


def call(connection: Connection, job_ids: Collection[int]) -> Sequence[tuple[int, Pool]]:
    """Admit jobs whose permits are free; return those that have to be published, in order."""
    called = {row.id: Pool(row.pool) for row in connection.execute(_CALL, {"ids": list(job_ids)})}
    return [(job, called[job]) for job in job_ids if job in called]


def note_permit(database: Engine, line: Line, claim: Claim) -> None:
    """Store that a claim has had its turn."""
    line.turns.note(claim, line.now)
    line.turns.forget_idle(line.claims)
    turns = msgspec.json.encode(line.turns).decode()
    with lent(database) as raw:
        ask(raw, _NOTE_PERMIT, {"job": claim.job, "turns": turns})


def is_automatic(job: Row[Any]) -> bool:
    """Return whether a job's searches come out of the automatic share of a provider's plan."""
    if job.reason:
        return job.reason == "schedule" and job.payer is None
    return job.pool == Pool.BULK and job.requester.partition(":")[0] in _AUTOMATIC


def _has_budget(claim: Claim, pool: Pool, plan: Plan, spent: int) -> bool:
    """Return whether to call a job. Pages and alarms know only why a whole pool waits.

    So background work in the interactive pool is called, and rests if the rate limiter refuses it.
    """
    is_background = claim.urgency is Urgency.BACKGROUND
    allowance = plan.allowance(Lane.SEARCHES, pool if is_background else Pool.INTERACTIVE)
    return allowance is None or spent < allowance
