"""Read and update the permit queue: the jobs that wait, without a thread, for the rate limit.

A permit allows one call to Google's ad archive. The queue consists of the rows of `jobs` with
`needs_permit`, grouped by requester (such as `user:7` or `schedule:7`) and ordered by `turn`. Among
the parameters, `claim` is a job's request for a permit, and `plan` holds the rate limits.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

import msgspec
from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.archive.pace import Lane, PaceLimits
from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.archive.postgres.request_count import requests_today
from ppcfetch.checks.permits.rule import PermitRequest, PermitTurns, Urgency, person_of
from ppcfetch.infrastructure.database.driver import borrow_raw, run_prepared
from ppcfetch.pool import Pool

WAKE_TIMEOUT = timedelta(seconds=3)
"""A woken job that has not started within this time is late, and is skipped."""
LATE_JOBS = 2
"""A worker pool with this many late jobs is skipped as paused, busy or down. A single late job may
only have lost its Redis message."""
JOBS_PER_REQUESTER = {Pool.INTERACTIVE: 100, Pool.BULK: 8}
"""How many jobs of each requester are read from the front of the queue."""
_AUTOMATIC_PREFIXES = frozenset({"suggestions", "countries", "profile"})
"""The requester prefixes of bulk jobs that no user has requested."""

# Ordered, so that the index is used however many rows the planner expects.
_SELECT_FIRST_WAITING = b"""
SELECT id FROM jobs WHERE needs_permit AND state IN ('queued', 'running')
ORDER BY pool, requester, turn, id LIMIT 1
"""

_SELECT_TURNS = text("""
SELECT clock_timestamp() AS now, (SELECT value FROM facts WHERE name = 'permits') AS turns
""")

# One row for each of the first waiting jobs of every requester, and for each active job in :also.
# `requesters` jumps through the index from one requester to the next, so that a long backlog costs
# nothing, and `chosen` takes the first jobs of each. `followers` are the users who wait for the
# job. `begins_first_check` means that it has read at most one page of a domain that is new to us.
_SELECT_FRONT_JOBS = text("""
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

_WAKE_JOBS = text("""
UPDATE jobs SET admitted = true, due_at = statement_timestamp()
WHERE id = ANY(ARRAY(
    SELECT id FROM jobs
    WHERE id = ANY(CAST(:ids AS bigint[])) AND state = 'queued' AND needs_permit AND NOT admitted
    FOR UPDATE SKIP LOCKED
))
RETURNING id, pool
""")

# A single statement, so that a frozen worker holds no lock. Of concurrent writes, the last wins.
_RECORD_PERMIT = b"""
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
class PermitQueue:
    """A snapshot of the front of the permit queue: the first jobs of each requester."""

    now: float
    turns: PermitTurns
    claims: Sequence[PermitRequest]
    """The eligible requests: excludes those of stalled pools, and those without daily budget."""
    jobs: Mapping[int, Row[Any]]

    def order(self) -> Iterator[tuple[PermitRequest, Pool]]:
        """Yield each job's next request with its token bucket, in the order of service."""
        return self.turns.order(self.claims, self.now)


def anybody_waits(database: Engine) -> bool:
    """Return whether any job waits for a permit. This is cheap enough to run for every request."""
    with borrow_raw(database) as raw:
        return run_prepared(raw, _SELECT_FIRST_WAITING, {}).fetchone() is not None


def read_permit_queue(
    connection: Connection, plan: PaceLimits, also: Collection[int] = ()
) -> PermitQueue:
    """Read the permit queue, plus the jobs with IDs in `also`, which want a permit or soon will."""
    now, turns_json = connection.execute(_SELECT_TURNS).one()
    limits = {pool.value: count for pool, count in JOBS_PER_REQUESTER.items()}
    rows = connection.execute(_SELECT_FRONT_JOBS, {**limits, "also": list(also)}).all()
    # Waking a job sets `admitted` and `due_at`, so these jobs were woken but took no permit.
    late = [
        row for row in rows if row.needs_permit and row.admitted and row.due_at < now - WAKE_TIMEOUT
    ]
    unstarted = Counter(row.pool for row in late if row.state == "queued")
    stalled_pools = {pool for pool, count in unstarted.items() if count >= LATE_JOBS}
    waiting = [
        row
        for row in rows
        if row.id in also or not (row.pool in stalled_pools or row in late or row.due_at > now)
    ]
    sent_today = requests_today(connection, now) if plan.per_day else 0
    # Skip jobs for which the paid provider allows no search now; `quota.hold` returns the reason.
    if plan.is_billed and (quota := read_quota(connection)):
        waiting = [row for row in waiting if not quota.hold(is_automatic=is_automatic(row))]
    claims = [
        claim
        for row in waiting
        for claim in permit_requests(row, plan)
        if _has_budget(claim, Pool(row.pool), plan, sent_today)
    ]
    return PermitQueue(
        now.timestamp(),
        msgspec.json.decode(turns_json, type=PermitTurns) if turns_json else PermitTurns(),
        claims,
        {row.id: row for row in rows},
    )


def permit_requests(
    job: Row[Any], plan: PaceLimits, pages: int | None = None
) -> Sequence[PermitRequest]:
    """Return a job's permit requests, now or after it has read `pages` pages.

    The job has one urgent request for each user who waits for it. If no user waits, or the job has
    used up its priority pages, it has a single background request.
    """
    pages = job.pages if pages is None else pages
    waiters = {str(user): f"user:{user}" for user in job.followers}
    if job.pool == Pool.INTERACTIVE:
        waiters[person_of(job.requester)] = job.requester
    urgency = Urgency.LOOK_UP if pages else Urgency.FIRST
    if not waiters or pages >= plan.interactive_pages:
        first_check_pages = pages if job.begins_first_check and pages <= 1 else None
        return [
            PermitRequest(
                job.id,
                person_of(job.requester),
                job.requester,
                Urgency.BACKGROUND,
                job.turn,
                first_check_pages,
            )
        ]
    return [
        PermitRequest(job.id, person, name, urgency, job.turn) for person, name in waiters.items()
    ]


def wake_waiting_jobs(
    connection: Connection, job_ids: Collection[int]
) -> Sequence[tuple[int, Pool]]:
    """Mark waiting jobs as ready; return the (job ID, pool) pairs to publish to Redis, in order."""
    woken = {
        row.id: Pool(row.pool) for row in connection.execute(_WAKE_JOBS, {"ids": list(job_ids)})
    }
    return [(job, woken[job]) for job in job_ids if job in woken]


def record_permit(database: Engine, line: PermitQueue, claim: PermitRequest) -> None:
    """Record that a request got its permit, and take its job out of the queue."""
    line.turns.note(claim, line.now)
    line.turns.forget_idle(line.claims)
    turns = msgspec.json.encode(line.turns).decode()
    with borrow_raw(database) as raw:
        run_prepared(raw, _RECORD_PERMIT, {"job": claim.job, "turns": turns})


def is_automatic(job: Row[Any]) -> bool:
    """Return whether a job is charged to the part of a provider's quota for automatic work."""
    if job.reason:
        return job.reason == "schedule" and job.payer is None
    return job.pool == Pool.BULK and job.requester.partition(":")[0] in _AUTOMATIC_PREFIXES


def _has_budget(claim: PermitRequest, pool: Pool, limits: PaceLimits, sent_today: int) -> bool:
    """Return whether the daily request budget allows waking a job.

    The site and alarms can only explain why a whole pool waits. So background work in the
    interactive pool is woken anyway, and is postponed if the rate limiter refuses it.
    """
    is_background = claim.urgency is Urgency.BACKGROUND
    allowance = limits.allowance(Lane.SEARCHES, pool if is_background else Pool.INTERACTIVE)
    return allowance is None or sent_today < allowance
