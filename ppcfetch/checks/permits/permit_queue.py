"""Read and update the queue of jobs that wait, without a thread, for the rate limit.

If a user's list of 500 domains is checked, most of its jobs wait here for a *permit*, which allows
one call to Google's ad archive. The queue consists of the rows of `jobs` with `needs_permit`.
`gate` reads the front of the queue, *wakes* the next job by offering it to the workers again, and
records the permit once the job has taken it.

A provider (a paid service that searches for us) also limits searches by the hour and by its plan.
The snapshot then includes how many searches are left, and how many each job needs.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta

import msgspec
from sqlalchemy import Connection, Engine

from ppcfetch.archive.pace import PaceLimits, RequestKind
from ppcfetch.archive.postgres.quota import Quota, read_quota
from ppcfetch.archive.postgres.request_count import requests_today
from ppcfetch.checks.billing.page_count import read_lengths
from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.checks.permits.front_jobs import (
    FrontJob,
    ceiling_of_job,
    is_automatic,
    permit_requests,
    read_front_jobs,
)
from ppcfetch.checks.permits.room import Need, Room, read_room
from ppcfetch.checks.permits.rule import PermitRequest, PermitTurns, Urgency
from ppcfetch.infrastructure.database.driver import borrow_raw, run_prepared
from ppcfetch.infrastructure.database.facts import upsert_fact_sql
from ppcfetch.infrastructure.database.sql import render_sql, run_sql
from ppcfetch.pool import Pool

WAKE_TIMEOUT = timedelta(seconds=3)
"""A woken job that has not taken its permit within this time is late, and is skipped."""
LATE_JOBS = 2
"""A worker pool with this many late jobs is skipped as paused, busy or down. A single late job may
only have lost its Redis message."""
_MAX_FIRST_PAGES_AT_ONCE = 3
"""A user who waits for more first pages than this has probably requested a whole list."""


@dataclass(frozen=True, slots=True)
class PermitQueue:
    """A snapshot of the front of the permit queue: the first jobs of each requester."""

    now: float
    turns: PermitTurns
    """Who has had permits recently."""
    requests: Sequence[PermitRequest]
    """The requests of the jobs that could get a thread now, and fit the day's budget."""
    jobs: Mapping[int, FrontJob]
    room: Room | None = None
    """The searches that a provider still allows. They may not suffice for all `requests`."""
    needs: Mapping[int, Need] = field(default_factory=dict)

    def order(self) -> Iterator[tuple[PermitRequest, Pool]]:
        """Yield each job's next request in order, with the pool whose tokens it may use."""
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
    connection: Connection,
    limits: PaceLimits,
    extra_job_ids: Collection[int] = (),
    *,
    depth: int = 0,
) -> PermitQueue:
    """Read the front of the queue, and some extra jobs that want a permit or soon will.

    `depth` is how many jobs of each requester to read, if that is more than usual.
    """
    select_turns = t"""
        SELECT clock_timestamp() AS now, (SELECT value FROM facts WHERE name = 'permits') AS turns
    """
    now, turns_json = run_sql(connection, select_turns).one()
    turns = PermitTurns()
    if turns_json:
        turns = msgspec.json.decode(turns_json, type=PermitTurns)

    front_jobs = read_front_jobs(connection, extra_job_ids, depth)
    jobs = {job.id: job for job in front_jobs}
    ready_jobs, stalled_jobs = _split_off_stalled(front_jobs, now, always_ready=extra_job_ids)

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
    # Searches are set aside for stalled background jobs too. Otherwise later jobs would begin, and
    # be cut short once the stalled ones run.
    competing_requests = [*requests, *_background_requests(stalled_jobs, limits)]
    needs = _read_needs(connection, competing_requests, jobs, quota=quota, limits=limits)
    return PermitQueue(now.timestamp(), turns, requests, jobs, read_room(connection, quota), needs)


def _background_requests(jobs: Sequence[FrontJob], limits: PaceLimits) -> Iterator[PermitRequest]:
    for job in jobs:
        for request in permit_requests(job, limits):
            if request.urgency is Urgency.BACKGROUND:
                yield request


def _is_late(job: FrontJob, now: datetime) -> bool:
    was_woken = job.needs_permit and job.admitted
    return was_woken and job.due_at < now - WAKE_TIMEOUT  # Waking has set `due_at`.


def _split_off_stalled(
    jobs: Sequence[FrontJob], now: datetime, *, always_ready: Collection[int]
) -> tuple[list[FrontJob], list[FrontJob]]:
    """Return the jobs that could use a permit now, and the *stalled* ones, which get no thread."""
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
    requests: Sequence[PermitRequest], jobs: Mapping[int, FrontJob]
) -> list[PermitRequest]:
    """Take the highest priority away from requests that would waste a provider's last searches.

    The last searches in an hour are reserved for first pages. Two kinds of job may not use them:

    - The checks of a whole list, which one button can request. They would use up the reserve, and
      all be left half done. The check that the user has requested last is exempt.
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
    jobs: Mapping[int, FrontJob],
    *,
    quota: Quota,
    limits: PaceLimits,
) -> dict[int, Need]:
    check_pages = read_lengths(connection, {request.job for request in requests})
    needs: dict[int, Need] = {}
    for request in sorted(requests, key=lambda request: request.urgency):
        job = jobs[request.job]
        if job.id in needs:  # A job has a request for each waiting user; the most urgent counts.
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


def _has_budget(request: PermitRequest, pool: Pool, limits: PaceLimits, sent_today: int) -> bool:
    """Return whether the daily request budget allows waking a job.

    Urgent requests may use the interactive pool's budget, and others that of their job's pool.

    So a long check in the interactive pool is woken even if the background budget is used up. That
    is deliberate: the rate limiter then postpones the job with a reason. In this queue it would
    wait unexplained, because the site and the alarms can only say why a whole pool waits.
    """
    if request.urgency is not Urgency.BACKGROUND:
        pool = Pool.INTERACTIVE
    allowance = limits.allowance(RequestKind.SEARCHES, pool)
    return allowance is None or sent_today < allowance
