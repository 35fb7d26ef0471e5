"""Estimate how many pages each job that waits for the rate limit has left to read.

A *requester* is what queued a job, such as `lists:7` for user 7's lists. A job's *turn* is its
position among its requester's jobs. The `PermitQueue` holds only the first few jobs of each
requester. The rest, its *backlog*, can be thousands of jobs, so they are only counted.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass

from sqlalchemy import Connection

from ppcfetch.archive.pace import PaceLimits
from ppcfetch.checks.billing.page_count import read_lengths
from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.checks.permits.front_jobs import FrontJob, ceiling_of_job
from ppcfetch.checks.permits.permit_queue import PermitQueue
from ppcfetch.checks.permits.rule import PermitRequest, Urgency, user_of
from ppcfetch.infrastructure.database.sql import run_sql

_MAX_BACKLOG_JOBS = 20_000  # For each requester.
_LAST_TURN = 2**62  # A turn behind every real job.
_MAX_ADMITTED_CHECKS = 32
_JOBS_FOR_AVERAGE = 200  # The average length of a check is taken from this many finished jobs.
_DEFAULT_CHECK_PAGES = 2  # The assumed average if none of them is a check.


@dataclass(frozen=True, slots=True)
class Work:
    """The pages left to one job, or to `job_count` backlog jobs that stand in line as one."""

    requests: Sequence[PermitRequest]
    """The requests for the next permit: one for each waiting user, or one for background work."""
    pages_left: int
    pages_read: int = 0
    job_count: int = 1
    knows_size: bool = False
    """If false, `pages_left` assumes checks of average length."""

    @property
    def urgency(self) -> Urgency:
        """The priority class of the most urgent request."""
        return min(request.urgency for request in self.requests)

    @property
    def is_urgent(self) -> bool:
        """Whether the job goes before background work."""
        return self.urgency is not Urgency.BACKGROUND

    @property
    def first_request(self) -> PermitRequest:
        """The only request of background work. An urgent job may have more."""
        return self.requests[0]


def read_admitted_checks(connection: Connection) -> Sequence[int]:
    """Return a sample of the checks that are running or about to, and will soon need permits."""
    select_admitted = t"""
        SELECT id FROM jobs
        WHERE kind = {CHECK_JOB:literal} AND state IN ('queued', 'running') AND admitted
        ORDER BY pool DESC, id  -- the interactive pool first
        LIMIT {_MAX_ADMITTED_CHECKS:literal}
    """
    return run_sql(connection, select_admitted).scalars().all()


def read_work(
    connection: Connection, queue: PermitQueue, limits: PaceLimits, target: FrontJob | None = None
) -> dict[int, Work]:
    """Return the work by job ID. The backlog is included only to forecast a `target` job."""
    check_pages = read_lengths(connection, queue.jobs)
    average_pages = _read_average_pages(connection, max_pages=limits.bulk_pages)
    requests_by_job = defaultdict[int, list[PermitRequest]](list)
    for request in queue.requests:
        requests_by_job[request.job].append(request)

    work = {}
    for job_id, requests in requests_by_job.items():
        job = queue.jobs[job_id]
        if job_id in check_pages:
            total_pages = check_pages[job_id]  # None if the check's length is not known yet.
        else:  # A job that is no check needs one more request.
            total_pages = job.pages + 1
        pages_left = (total_pages or round(average_pages)) - job.pages
        if limits.is_billed:  # At a paid provider, the job stops at its spending limit.
            pages_left = min(pages_left, ceiling_of_job(job, limits) - job.searches)
        knows_size = total_pages is not None
        work[job_id] = Work(requests, max(pages_left, 1), job.pages, knows_size=knows_size)
    if target is not None:
        work |= _read_backlog(connection, queue, target, average_pages)
    return work


def _read_average_pages(connection: Connection, *, max_pages: int) -> float:
    """Return the average length of recent checks, each capped so that no huge one skews it."""
    select_average = t"""
        SELECT coalesce(avg(least(pages, {max_pages})), {_DEFAULT_CHECK_PAGES:literal})
        FROM (
            SELECT kind, pages FROM jobs
            WHERE state = 'done'
            ORDER BY finished_at DESC
            LIMIT {_JOBS_FOR_AVERAGE:literal}
        ) latest
        WHERE kind = {CHECK_JOB:literal}
    """
    return float(run_sql(connection, select_average).scalar_one())


def _read_backlog(
    connection: Connection, queue: PermitQueue, target: FrontJob, average_pages: float
) -> dict[int, Work]:
    """Return each requester's backlog as two made-up jobs: ahead of `target`, and behind it."""
    background = [request for request in queue.requests if request.urgency is Urgency.BACKGROUND]
    requesters = list({request.requester for request in background})
    # One row per requester: how many jobs of its backlog are ahead of the target, and behind it.
    count_backlog = t"""
        SELECT name AS requester,
            count(*) FILTER (WHERE is_ahead) AS ahead,
            count(*) FILTER (WHERE NOT is_ahead) AS behind
        FROM unnest(CAST({requesters} AS text[])) AS asked (name)
        CROSS JOIN LATERAL (
            SELECT (turn, id) < ({target.turn}, {target.id}) AS is_ahead FROM jobs
            WHERE pool = 'bulk' AND requester = name AND state IN ('queued', 'running')
                AND id <> ALL(CAST({list(queue.jobs)} AS bigint[]))  -- not already in the queue
                AND due_at <= statement_timestamp()
            ORDER BY turn
            LIMIT {_MAX_BACKLOG_JOBS}
        ) waiting
        GROUP BY name
    """
    backlog: dict[int, Work] = {}
    for row in run_sql(connection, count_backlog):
        # The target has a position only among its own requester's jobs. The backlog of any other
        # requester simply comes after that requester's real jobs.
        turn_ahead = _LAST_TURN
        if row.requester == target.requester:
            turn_ahead = target.turn
        for job_count, turn in [(row.ahead, turn_ahead), (row.behind, _LAST_TURN)]:
            if not job_count:
                continue
            job_id = -1 - len(backlog)  # Negative, so it goes before a real job with the same turn.
            user = user_of(row.requester)
            request = PermitRequest(job_id, user, row.requester, Urgency.BACKGROUND, turn)
            pages_left = max(round(job_count * average_pages), 1)
            backlog[job_id] = Work([request], pages_left, job_count=job_count)
    return backlog
