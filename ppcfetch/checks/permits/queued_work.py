"""Estimate how many pages each job that waits for the rate limit has left to read.

A *requester* is what queued a job, such as `lists:7` for user 7's lists. A job's *turn* is its
position among its requester's jobs. The `PermitQueue` holds only the first few jobs of each
requester. The rest, its *backlog*, can be thousands of jobs, so they are only counted.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.pace import PaceLimits
from ppcfetch.checks.billing.page_count import read_lengths
from ppcfetch.checks.permits.permit_queue import PermitQueue, ceiling_of_job
from ppcfetch.checks.permits.rule import PermitRequest, Urgency, user_of

_MAX_BACKLOG_JOBS = 20_000  # For each requester.
_LAST_TURN = 2**62  # A turn behind every real job.

_SELECT_ADMITTED_CHECKS = text("""
SELECT id FROM jobs
WHERE kind = 'walk'  -- the job of a check
    AND state IN ('queued', 'running') AND admitted
ORDER BY pool DESC, id LIMIT 32  -- the interactive pool first
""")

_SELECT_AVERAGE_CHECK_PAGES = text("""
SELECT coalesce(avg(least(pages, :max_pages)), 2) FROM (  -- capped, so no huge check skews it
    SELECT kind, pages FROM jobs WHERE state = 'done' ORDER BY finished_at DESC LIMIT 200
) latest WHERE kind = 'walk'
""")

# One row per requester: how many jobs of its backlog are ahead of the target, and how many behind.
_COUNT_BACKLOG = text("""
SELECT name AS requester, count(*) FILTER (WHERE is_ahead) AS ahead,
    count(*) FILTER (WHERE NOT is_ahead) AS behind
FROM unnest(CAST(:requesters AS text[])) AS asked (name)
CROSS JOIN LATERAL (
    SELECT (turn, id) < (:target_turn, :target_id) AS is_ahead FROM jobs
    WHERE pool = 'bulk' AND requester = name AND state IN ('queued', 'running')
        AND id <> ALL(CAST(:listed_ids AS bigint[])) AND due_at <= statement_timestamp()
    ORDER BY turn LIMIT :max_jobs
) waiting
GROUP BY name
""")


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
    def request(self) -> PermitRequest:
        """The first request, which is the only one unless the job `is_urgent`."""
        return self.requests[0]


def read_admitted_checks(connection: Connection) -> Sequence[int]:
    """Return a sample of the checks that are running or about to, and will soon need permits."""
    return connection.scalars(_SELECT_ADMITTED_CHECKS).all()


def read_work(
    connection: Connection, queue: PermitQueue, limits: PaceLimits, target: Row[Any] | None = None
) -> dict[int, Work]:
    """Return the work by job ID. The backlog is included only to forecast a `target` job."""
    check_pages = read_lengths(connection, queue.jobs)
    result = connection.execute(_SELECT_AVERAGE_CHECK_PAGES, {"max_pages": limits.bulk_pages})
    average_pages = float(result.scalar_one())
    requests_by_job = defaultdict[int, list[PermitRequest]](list)
    for request in queue.requests:
        requests_by_job[request.job].append(request)

    work = {}
    for job_id, requests in requests_by_job.items():
        job = queue.jobs[job_id]
        total_pages = check_pages.get(job_id, job.pages + 1)  # Other jobs need one more request.
        pages_left = (total_pages or round(average_pages)) - job.pages
        if limits.is_billed:  # At a paid provider, the job stops at its spending limit.
            pages_left = min(pages_left, ceiling_of_job(job, limits) - job.searches)
        knows_size = total_pages is not None
        work[job_id] = Work(requests, max(pages_left, 1), job.pages, knows_size=knows_size)
    if target is not None:
        work |= _read_backlog(connection, queue, target, average_pages)
    return work


def _read_backlog(
    connection: Connection, queue: PermitQueue, target: Row[Any], average_pages: float
) -> dict[int, Work]:
    """Return each requester's backlog as two made-up jobs: ahead of `target`, and behind it."""
    background = [request for request in queue.requests if request.urgency is Urgency.BACKGROUND]
    parameters = {
        "requesters": list({request.requester for request in background}),
        "listed_ids": list(queue.jobs),
        "target_turn": target.turn,
        "target_id": target.id,
        "max_jobs": _MAX_BACKLOG_JOBS,
    }
    backlog: dict[int, Work] = {}

    def add(requester: str, job_count: int, turn: int) -> None:
        job_id = -1 - len(backlog)  # Negative, so it goes before a real job with the same turn.
        request = PermitRequest(job_id, user_of(requester), requester, Urgency.BACKGROUND, turn)
        pages_left = max(round(job_count * average_pages), 1)
        backlog[job_id] = Work([request], pages_left, job_count=job_count)

    for row in connection.execute(_COUNT_BACKLOG, parameters):
        if row.ahead:  # Being ahead matters only among the jobs of the target's own requester.
            is_own = row.requester == target.requester
            add(row.requester, row.ahead, turn=target.turn if is_own else _LAST_TURN)
        if row.behind:
            add(row.requester, row.behind, turn=_LAST_TURN)
    return backlog
