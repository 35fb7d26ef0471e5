"""Read and update the permit queue: the jobs that wait, without a thread, for the rate limit.

If a user's list of 500 domains is checked, most of its jobs wait here for a *permit*, which allows
one call to Google's ad archive. The queue consists of the rows of `jobs` with `needs_permit`. They
are grouped by *requester*, which is what queued them (`user:7` or `schedule:7`), and `turn` is a
job's position in its group. Only the first few jobs of each requester are read.

A paid provider also limits searches by the hour and by its plan. The searches that are left are its
*room*, and a job's *need* is how many it will use; see `room`.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from string.templatelib import Template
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
from ppcfetch.infrastructure.database.sql import render_sql, run_sql
from ppcfetch.pool import Pool

WAKE_TIMEOUT = timedelta(seconds=3)
"""A woken job that has not started within this time is late, and is skipped."""
LATE_JOBS = 2
"""A worker pool with this many late jobs is skipped as paused, busy or down. A single late job may
only have lost its Redis message."""
JOBS_PER_REQUESTER = {Pool.INTERACTIVE: 100, Pool.BULK: 8}
"""How many jobs of each requester are read from the front of the queue."""
_MAX_FIRST_PAGES_AT_ONCE = 3
"""A user who waits for more first pages than this has probably requested a whole list."""
_AUTOMATIC_PREFIXES = frozenset({"suggestions", "countries", "profile"})
"""The requester prefixes of bulk jobs that no user has requested."""


@dataclass(frozen=True, slots=True)
class PermitQueue:
    """A snapshot of the front of the permit queue: the first jobs of each requester."""

    now: float
    turns: PermitTurns
    """Who has had permits recently."""
    requests: Sequence[PermitRequest]
    """The eligible requests: excludes those of stalled pools, and those without daily budget."""
    jobs: Mapping[int, Row[Any]]
    """The rows of `_read_front_jobs`, by job ID."""
    room: Room | None = None
    """The searches that a provider allows. `requests` includes those that wait for room."""
    needs: Mapping[int, Need] = field(default_factory=dict)
    """At a provider, the searches that each job needs, by its ID."""

    def order(self) -> Iterator[tuple[PermitRequest, Pool]]:
        """Yield each job's next request with its token bucket, in the order of service."""
        return self.turns.order(self.requests, self.now)


def has_waiting_jobs(database: Engine) -> bool:
    """Return whether any job waits for a permit. This is cheap enough to run for every request."""
    # Ordered, so that the index is used however many rows the planner expects.
    select_first_waiting = b"""
        SELECT id FROM jobs WHERE needs_permit AND state IN ('queued', 'running')
        ORDER BY pool, requester, turn, id LIMIT 1
    """
    with borrow_raw(database) as raw:
        return run_prepared(raw, select_first_waiting, {}).fetchone() is not None


def read_permit_queue(
    connection: Connection, limits: PaceLimits, also: Collection[int] = (), *, depth: int = 0
) -> PermitQueue:
    """Read the permit queue, plus the jobs with IDs in `also`, which want a permit or soon will.

    `depth` is how many jobs of each requester to read, if that is more than usual.
    """
    select_turns = t"""
        SELECT clock_timestamp() AS now, (SELECT value FROM facts WHERE name = 'permits') AS turns
    """
    now, turns_json = run_sql(connection, select_turns).one()
    turns = PermitTurns()
    if turns_json:
        turns = msgspec.json.decode(turns_json, type=PermitTurns)

    front_jobs = _read_front_jobs(connection, also, depth)
    jobs = {job.id: job for job in front_jobs}
    ready_jobs, stalled_jobs = _split_off_stalled(front_jobs, now, always_ready=also)

    sent_today = 0
    if limits.per_day:
        sent_today = requests_today(connection, now)
    quota = None
    if limits.is_billed:
        quota = read_quota(connection)

    requests = []
    for job in ready_jobs:
        if quota and quota.hold(is_automatic=is_automatic(job)):
            continue  # The provider's plan allows this job no search now.
        for request in permit_requests(job, limits):
            if _has_budget(request, Pool(job.pool), limits, sent_today):
                requests.append(request)
    if quota is None:
        return PermitQueue(now.timestamp(), turns, requests, jobs)

    requests = _demote_first_pages(requests, jobs)
    # Jobs that wait for a thread keep their room, or later ones would begin and be cut short.
    requests_for_room = list(requests)
    for job in stalled_jobs:
        for request in permit_requests(job, limits):
            if request.urgency is Urgency.BACKGROUND:
                requests_for_room.append(request)
    needs = _read_needs(connection, requests_for_room, jobs, quota=quota, limits=limits)
    return PermitQueue(now.timestamp(), turns, requests, jobs, read_room(connection, quota), needs)


def _split_off_stalled(
    jobs: Sequence[Row[Any]], now: datetime, *, always_ready: Collection[int]
) -> tuple[list[Row[Any]], list[Row[Any]]]:
    """Return the jobs that could use a permit now, and those that are due but get no thread."""
    late_by_pool = Counter[str]()
    for job in jobs:
        if job.state == "queued" and _is_late(job, now):
            late_by_pool[job.pool] += 1

    ready, stalled = [], []
    for job in jobs:
        if job.id in always_ready:
            ready.append(job)
        elif job.due_at > now:
            continue
        elif _is_late(job, now) or late_by_pool[job.pool] >= LATE_JOBS:
            stalled.append(job)
        else:
            ready.append(job)
    return ready, stalled


def _demote_first_pages(
    requests: Sequence[PermitRequest], jobs: Mapping[int, Row[Any]]
) -> list[PermitRequest]:
    """Lower some requests from `Urgency.FIRST` to `Urgency.LOOK_UP`.

    A provider's last searches in an hour are reserved for first pages. Two kinds may not use them:

    - Look-ups of a whole list, which one button can request. They would use up the reserve, and all
      be left half done. The user's latest look-up is exempt.
    - A check for missing ads, which is wasted if it is interrupted after its first page.
    """
    first_pages = Counter(request.user for request in requests if request.urgency is Urgency.FIRST)
    result = []
    for request in requests:
        job = jobs[request.job]
        has_many = first_pages[request.user] > _MAX_FIRST_PAGES_AT_ONCE
        is_one_of_many = has_many and not job.is_latest_look_up
        if request.urgency is Urgency.FIRST and (is_one_of_many or job.fills_gap):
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
    front_ids = _front_job_ids_sql(also, depth)
    select_jobs = t"""
        {front_ids}
        SELECT id, kind, subject, pool, requester, turn, pages, state, admitted, needs_permit,
            due_at, searches, max_searches, payer,
            (SELECT reason FROM fetches WHERE job_id = jobs.id) AS reason,
            -- The users who wait for the job.
            ARRAY(
                SELECT user_id FROM followers
                WHERE fetch_id = (SELECT id FROM fetches WHERE job_id = jobs.id)
            ) AS followers,
            -- Whether it has read at most one page of a domain that is new to us.
            CASE WHEN kind = {CHECK_JOB:literal} AND pages <= 1 THEN (
                SELECT coalesce(checked_at, partly_read_at) IS NULL FROM domains
                WHERE domain = jobs.subject
            ) END AS begins_first_check,
            -- Whether it is about to look for ads that earlier checks have missed. If the
            -- listing breaks off (`stays_short`), only a full check does that.
            CASE WHEN kind = {CHECK_JOB:literal} AND pages = 0 THEN (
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
        FROM jobs
        WHERE id = ANY(ARRAY(SELECT id FROM chosen)) AND state IN ('queued', 'running')
    """
    return run_sql(connection, select_jobs).all()


def _front_job_ids_sql(also: Collection[int], depth: int) -> Template:
    """Return a WITH clause that defines `chosen`: the IDs for `_read_front_jobs`."""
    bulk = max(JOBS_PER_REQUESTER[Pool.BULK], depth)
    interactive = max(JOBS_PER_REQUESTER[Pool.INTERACTIVE], depth)
    return t"""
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
    """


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
    if pages is None:
        pages = job.pages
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
    request = PermitRequest(job.id, user, job.requester, Urgency.BACKGROUND, job.turn)
    # Page 1 of one new domain may overtake page 2 of another; see `rule`. At a provider, that would
    # leave many checks half done at the end of the hour.
    if job.begins_first_check and pages <= 1 and not limits.is_billed:
        request = replace(request, first_check_pages=pages)
    return [request]


def urgency_of_job(job: Row[Any], limits: PaceLimits, pages: int) -> Urgency:
    """Return the priority class of a job's request after it has read `pages` pages."""
    is_awaited = job.followers or job.pool == Pool.INTERACTIVE
    if not is_awaited or pages >= limits.interactive_pages:
        return Urgency.BACKGROUND
    if pages > 0:
        return Urgency.LOOK_UP
    # A provider's last searches in an hour are for ads, and not for names or an ad's details.
    if limits.is_billed and job.kind != CHECK_JOB:
        return Urgency.LOOK_UP
    return Urgency.FIRST


def ceiling_of_job(job: Row[Any], limits: PaceLimits) -> int:
    """Return the most searches that a job may use at a provider."""
    return job_ceiling(job.max_searches, limits.ordinary_searches)


def read_running_checks(connection: Connection) -> Sequence[int]:
    """Return the job IDs of the checks that occupy a thread."""
    select_running = t"""
        SELECT id FROM jobs WHERE state = 'running' AND admitted AND kind = {CHECK_JOB:literal}
    """
    return run_sql(connection, select_running).scalars().all()


def wake_waiting_jobs(
    connection: Connection, job_ids: Collection[int]
) -> Sequence[tuple[int, Pool]]:
    """Mark waiting jobs as ready; return the (job ID, pool) pairs to publish to Redis, in order."""
    wake_jobs = t"""
        UPDATE jobs SET admitted = true, due_at = statement_timestamp()
        WHERE id = ANY(ARRAY(
            SELECT id FROM jobs
            WHERE id = ANY(CAST({list(job_ids)} AS bigint[])) AND state = 'queued'
                AND needs_permit AND NOT admitted
            FOR UPDATE SKIP LOCKED
        ))
        RETURNING id, pool
    """
    rows = run_sql(connection, wake_jobs)
    woken = {row.id: Pool(row.pool) for row in rows}
    return [(job, woken[job]) for job in job_ids if job in woken]


def record_permit(database: Engine, queue: PermitQueue, request: PermitRequest) -> None:
    """Record that a request got its permit, and take its job out of the queue."""
    queue.turns.record_grant(request, queue.now)
    queue.turns.forget_idle(queue.requests)
    turns = msgspec.json.encode(queue.turns).decode()
    store_turns = upsert_fact_sql(t"'permits'", t"{turns}")
    # A single statement, so that a frozen worker holds no lock. The last writer wins.
    record = t"""
        WITH served AS (
            UPDATE jobs SET needs_permit = false
            WHERE id = ANY(ARRAY(
                SELECT id FROM jobs WHERE id = {request.job} AND state = 'running' AND needs_permit
                FOR UPDATE SKIP LOCKED
            ))
        )
        {store_turns}
    """
    sql, values = render_sql(record)
    with borrow_raw(database) as raw:
        run_prepared(raw, sql.encode(), values)


def is_automatic(job: Row[Any]) -> bool:
    """Return whether a job is charged to the part of a provider's quota for automatic work."""
    if job.reason:
        return job.reason == "schedule" and job.payer is None
    return job.pool == Pool.BULK and job.requester.partition(":")[0] in _AUTOMATIC_PREFIXES


def _has_budget(request: PermitRequest, pool: Pool, limits: PaceLimits, sent_today: int) -> bool:
    """Return whether the daily request budget allows waking a job.

    Background work is judged by the budget of its job's pool. In the interactive pool, it is
    therefore woken even when the budget for background work is used up, and is postponed if the
    rate limiter refuses it. Otherwise it would wait unexplained, because the site and the alarms
    can only say why a whole pool waits.
    """
    if request.urgency is not Urgency.BACKGROUND:
        pool = Pool.INTERACTIVE
    allowance = limits.allowance(RequestKind.SEARCHES, pool)
    return allowance is None or sent_today < allowance
