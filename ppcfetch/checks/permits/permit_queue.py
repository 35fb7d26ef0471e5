"""Read and update the permit queue: the jobs that wait, without a thread, for the rate limit.

A permit allows one call to Google's ad archive. The queue consists of the rows of `jobs` with
`needs_permit`, grouped by requester (such as `user:7` or `schedule:7`) and ordered by `turn`.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Any

import msgspec
from sqlalchemy import Connection, Engine, Row

from ppcfetch.archive.pace import PaceLimits, RequestKind
from ppcfetch.archive.postgres.quota import Quota, read_quota
from ppcfetch.archive.postgres.request_count import requests_today
from ppcfetch.checks.billing.allowance import job_ceiling
from ppcfetch.checks.billing.page_count import read_lengths
from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.checks.permits.room import Need, Room, read_room
from ppcfetch.checks.permits.rule import PermitRequest, PermitTurns, Urgency, user_of
from ppcfetch.infrastructure.database.driver import borrow_raw, run_prepared
from ppcfetch.infrastructure.database.facts import upsert_fact_sql
from ppcfetch.infrastructure.database.sql import fragment_text, run_sql
from ppcfetch.pool import Pool

WAKE_TIMEOUT = timedelta(seconds=3)
"""A woken job that has not started within this time is late, and is skipped."""
LATE_JOBS = 2
"""A worker pool with this many late jobs is skipped as paused, busy or down. A single late job may
only have lost its Redis message."""
JOBS_PER_REQUESTER = {Pool.INTERACTIVE: 100, Pool.BULK: 8}
"""How many jobs of each requester are read from the front of the queue."""
_MAX_FIRST_PAGES_AT_ONCE = 3
_AUTOMATIC_PREFIXES = frozenset({"suggestions", "countries", "profile"})
"""The requester prefixes of bulk jobs that no user has requested."""

# Ordered, so that the index is used however many rows the planner expects.
_SELECT_FIRST_WAITING = b"""
SELECT id FROM jobs WHERE needs_permit AND state IN ('queued', 'running')
ORDER BY pool, requester, turn, id LIMIT 1
"""


# A single statement, so that a frozen worker holds no lock. Of concurrent writes, the last wins.
_RECORD_PERMIT = f"""
WITH served AS (
    UPDATE jobs SET needs_permit = false
    WHERE id = ANY(ARRAY(
        SELECT id FROM jobs WHERE id = %(job)s AND state = 'running' AND needs_permit
        FOR UPDATE SKIP LOCKED
    ))
)
{fragment_text(upsert_fact_sql(t"'permits'", t"%(turns)s"))}
""".encode()  # noqa: S608 -- our own text


@dataclass(frozen=True, slots=True)
class PermitQueue:
    """A snapshot of the front of the permit queue: the first jobs of each requester."""

    now: float
    turns: PermitTurns
    requests: Sequence[PermitRequest]
    """The eligible requests: excludes those of stalled pools, and those without daily budget."""
    jobs: Mapping[int, Row[Any]]
    room: Room | None = None
    """The searches that a provider allows. `requests` includes those that wait for room."""
    needs: Mapping[int, Need] = field(default_factory=dict)
    """At a provider, the searches that each job needs, by its ID."""

    def order(self) -> Iterator[tuple[PermitRequest, Pool]]:
        """Yield each job's next request with its token bucket, in the order of service."""
        return self.turns.order(self.requests, self.now)


def has_waiting_jobs(database: Engine) -> bool:
    """Return whether any job waits for a permit. This is cheap enough to run for every request."""
    with borrow_raw(database) as raw:
        return run_prepared(raw, _SELECT_FIRST_WAITING, {}).fetchone() is not None


def read_permit_queue(
    connection: Connection, limits: PaceLimits, also: Collection[int] = (), *, depth: int = 0
) -> PermitQueue:
    """Read the permit queue, plus the jobs with IDs in `also`, which want a permit or soon will.

    `depth` is how many jobs of each requester to read, if that is more than usual.
    """
    query = t"""
        SELECT clock_timestamp() AS now, (SELECT value FROM facts WHERE name = 'permits') AS turns
    """
    now, turns_json = run_sql(connection, query).one()
    rows = _read_front_jobs(connection, also, depth)
    unstarted = Counter(row.pool for row in rows if _is_late(row, now) and row.state == "queued")
    stalled_pools = {pool for pool, count in unstarted.items() if count >= LATE_JOBS}
    waiting, late = [], []
    for row in rows:
        is_ready = row.due_at <= now and not _is_late(row, now) and row.pool not in stalled_pools
        if is_ready or row.id in also:
            waiting.append(row)
        elif row.due_at <= now:
            late.append(row)
    sent_today = requests_today(connection, now) if limits.per_day else 0
    quota = read_quota(connection) if limits.is_billed else None
    if quota:
        # Skip jobs for which the plan allows no search now; `quota.hold` returns the reason.
        waiting = [row for row in waiting if not quota.hold(is_automatic=is_automatic(row))]
    requests = [
        request
        for row in waiting
        for request in permit_requests(row, limits)
        if _has_budget(request, Pool(row.pool), limits, sent_today)
    ]
    turns = msgspec.json.decode(turns_json, type=PermitTurns) if turns_json else PermitTurns()
    jobs = {row.id: row for row in rows}
    if quota is None:
        return PermitQueue(now.timestamp(), turns, requests, jobs)

    requests = _demote_first_pages(requests, jobs)
    # Jobs that wait for a thread keep their room, or later ones would begin and be cut short.
    late_requests = [
        request
        for row in late
        for request in permit_requests(row, limits)
        if request.urgency is Urgency.BACKGROUND
    ]
    needs = _read_needs(connection, [*requests, *late_requests], jobs, quota=quota, limits=limits)
    return PermitQueue(now.timestamp(), turns, requests, jobs, read_room(connection, quota), needs)


def _demote_first_pages(
    requests: Sequence[PermitRequest], jobs: Mapping[int, Row[Any]]
) -> list[PermitRequest]:
    """Treat those first pages like later pages that may not use a provider's last searches.

    - One button can request look-ups of a whole list. Those must neither use up the searches that
      are reserved for first pages, nor all be left half done. A user's latest look-up is exempt.
    - A check for missing ads is wasted if it is interrupted after its first page.
    """
    first_pages = Counter(request.user for request in requests if request.urgency is Urgency.FIRST)
    result = []
    for request in requests:
        job = jobs[request.job]
        is_mass = first_pages[request.user] > _MAX_FIRST_PAGES_AT_ONCE and not job.is_latest_look_up
        if request.urgency is Urgency.FIRST and (is_mass or job.fills_gap):
            result.append(replace(request, urgency=Urgency.LOOK_UP))
        else:
            result.append(request)
    return result


def _read_needs(
    connection: Connection,
    requests: Sequence[PermitRequest],
    jobs: Mapping[int, Row[Any]],
    *,
    quota: Quota,
    limits: PaceLimits,
) -> dict[int, Need]:
    """Return how many searches each requesting job still needs at a provider, by its ID."""
    check_pages = read_lengths(connection, {request.job for request in requests})
    needs: dict[int, Need] = {}
    for request in sorted(requests, key=lambda request: request.urgency):
        job = jobs[request.job]
        if job.id in needs:  # A shared look-up has several requests, and the most urgent counts.
            continue
        searches = ceiling_of_job(job, limits) - job.searches
        total_pages = check_pages.get(job.id, job.pages + 1)  # Other jobs need one more request.
        if total_pages is not None:
            searches = min(searches, total_pages - job.pages)
        needs[job.id] = Need(
            request,
            max(searches, 1),
            # A wait for the plan to renew does not count as a wait for the hour.
            waits_since=max(job.due_at, quota.began_at or job.due_at),
            is_known=total_pages is not None,
            has_begun=bool(job.pages or job.searches),
        )
    return needs


def _read_front_jobs(
    connection: Connection, also: Collection[int], depth: int
) -> Sequence[Row[Any]]:
    """Return the first waiting jobs of every requester, and each active job in `also`."""
    bulk = max(JOBS_PER_REQUESTER[Pool.BULK], depth)
    interactive = max(JOBS_PER_REQUESTER[Pool.INTERACTIVE], depth)
    query = t"""
        WITH RECURSIVE requesters AS (
            -- Jump through the index from one requester to the next, so that a long backlog costs
            -- nothing.
            (
                SELECT pool, requester FROM jobs
                WHERE needs_permit AND state IN ('queued', 'running')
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
            -- The first jobs of each requester.
            SELECT first.id FROM requesters CROSS JOIN LATERAL (
                SELECT id FROM jobs
                WHERE needs_permit AND state IN ('queued', 'running')
                    AND pool = requesters.pool AND requester = requesters.requester
                ORDER BY turn, id
                LIMIT CASE requesters.pool WHEN 'bulk' THEN {bulk} ELSE {interactive} END
            ) first
            UNION
            SELECT unnest(CAST({list(also)} AS bigint[]))
        )
        SELECT id, kind, subject, pool, requester, turn, pages, state, admitted, needs_permit,
            due_at, searches, max_searches, payer,
            (SELECT reason FROM fetches WHERE job_id = jobs.id) AS reason,
            -- The users who wait for the job.
            ARRAY(
                SELECT user_id FROM followers
                WHERE fetch_id = (SELECT id FROM fetches WHERE job_id = jobs.id)
            ) AS followers,
            -- Whether it has read at most one page of a domain that is new to us.
            CASE WHEN kind = 'walk' AND pages <= 1 THEN (
                SELECT coalesce(checked_at, partly_read_at) IS NULL FROM domains
                WHERE domain = jobs.subject
            ) END AS begins_first_check,
            -- Whether it is about to look for ads that earlier checks have missed. If the
            -- listing breaks off (`stays_short`), only a full check does that.
            CASE WHEN kind = 'walk' AND pages = 0 THEN (
                SELECT gap_after IS NOT NULL OR (stays_short AND fetches.kind = 'full')
                FROM fetches JOIN domains USING (domain) WHERE job_id = jobs.id
            ) END AS fills_gap,
            -- Whether it is about to begin the last look-up that its user has requested.
            CASE WHEN pool = 'interactive' AND pages = 0 THEN (
                SELECT reason = 'person' AND NOT EXISTS (
                    SELECT FROM fetches later
                    WHERE later.asked_by = fetches.asked_by AND later.asked_at > fetches.asked_at
                        AND later.reason = 'person'
                )
                FROM fetches WHERE job_id = jobs.id
            ) END AS is_latest_look_up
        FROM jobs WHERE id = ANY(ARRAY(SELECT id FROM chosen)) AND state IN ('queued', 'running')
    """
    return run_sql(connection, query).all()


def _is_late(job: Row[Any], now: datetime) -> bool:
    """Return whether a job was woken, which sets `admitted` and `due_at`, but took no permit."""
    return bool(job.needs_permit and job.admitted and job.due_at < now - WAKE_TIMEOUT)


def permit_requests(
    job: Row[Any], limits: PaceLimits, pages: int | None = None
) -> Sequence[PermitRequest]:
    """Return a job's permit requests, now or after it has read `pages` pages.

    The job has one urgent request for each user who waits for it. If no user waits, or the job has
    used up its priority pages, it has a single background request.
    """
    pages = job.pages if pages is None else pages
    urgency = urgency_of_job(job, limits, pages)
    if urgency is not Urgency.BACKGROUND:
        waiters = {str(user): f"user:{user}" for user in job.followers}
        if job.pool == Pool.INTERACTIVE:
            waiters[user_of(job.requester)] = job.requester
        return [
            PermitRequest(job.id, user, requester, urgency, job.turn)
            for user, requester in waiters.items()
        ]
    user = user_of(job.requester)
    # At a provider, overtaking would leave many checks half done at the end of the hour.
    gives_way = job.begins_first_check and pages <= 1 and not limits.is_billed
    first_pages = pages if gives_way else None
    return [PermitRequest(job.id, user, job.requester, Urgency.BACKGROUND, job.turn, first_pages)]


def urgency_of_job(job: Row[Any], limits: PaceLimits, pages: int) -> Urgency:
    """Return the priority class of a job's request after it has read `pages` pages."""
    is_awaited = job.followers or job.pool == Pool.INTERACTIVE
    if not is_awaited or pages >= limits.interactive_pages:
        return Urgency.BACKGROUND
    # A provider's last searches in an hour are for ads, and not for names or an ad's details.
    is_first_page = pages == 0 and (job.kind == CHECK_JOB or not limits.is_billed)
    return Urgency.FIRST if is_first_page else Urgency.LOOK_UP


def ceiling_of_job(job: Row[Any], limits: PaceLimits) -> int:
    """Return the most searches that a job may use at a provider."""
    return job_ceiling(job.max_searches, limits.ordinary_searches)


def read_running_checks(connection: Connection) -> Sequence[int]:
    """Return the job IDs of the checks that occupy a thread."""
    query = t"SELECT id FROM jobs WHERE state = 'running' AND admitted AND kind = 'walk'"
    return run_sql(connection, query).scalars().all()


def wake_waiting_jobs(
    connection: Connection, job_ids: Collection[int]
) -> Sequence[tuple[int, Pool]]:
    """Mark waiting jobs as ready; return the (job ID, pool) pairs to publish to Redis, in order."""
    query = t"""
        UPDATE jobs SET admitted = true, due_at = statement_timestamp()
        WHERE id = ANY(ARRAY(
            SELECT id FROM jobs
            WHERE id = ANY(CAST({list(job_ids)} AS bigint[])) AND state = 'queued'
                AND needs_permit AND NOT admitted
            FOR UPDATE SKIP LOCKED
        ))
        RETURNING id, pool
    """
    rows = run_sql(connection, query)
    woken = {row.id: Pool(row.pool) for row in rows}
    return [(job, woken[job]) for job in job_ids if job in woken]


def record_permit(database: Engine, queue: PermitQueue, request: PermitRequest) -> None:
    """Record that a request got its permit, and take its job out of the queue."""
    queue.turns.record_grant(request, queue.now)
    queue.turns.forget_idle(queue.requests)
    turns = msgspec.json.encode(queue.turns).decode()
    with borrow_raw(database) as raw:
        run_prepared(raw, _RECORD_PERMIT, {"job": request.job, "turns": turns})


def is_automatic(job: Row[Any]) -> bool:
    """Return whether a job is charged to the part of a provider's quota for automatic work."""
    if job.reason:
        return job.reason == "schedule" and job.payer is None
    return job.pool == Pool.BULK and job.requester.partition(":")[0] in _AUTOMATIC_PREFIXES


def _has_budget(request: PermitRequest, pool: Pool, limits: PaceLimits, sent_today: int) -> bool:
    """Return whether the daily request budget allows waking a job.

    The site and alarms can only explain why a whole pool waits. So background work in the
    interactive pool is woken anyway, and is postponed if the rate limiter refuses it.
    """
    is_background = request.urgency is Urgency.BACKGROUND
    allowance = limits.allowance(RequestKind.SEARCHES, pool if is_background else Pool.INTERACTIVE)
    return allowance is None or sent_today < allowance
