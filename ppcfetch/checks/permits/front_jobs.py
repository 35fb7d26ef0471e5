"""Read the jobs at the front of the queue for the rate limit, and work out how urgent each is.

Jobs are grouped by their *requester*, which is what queued them, such as `lists:7` for the lists of
user 7. If those lists have 500 waiting jobs, only the first 8 are read, since the others cannot be
next.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.archive.pace import PaceLimits
from ppcfetch.checks.billing.allowance import job_ceiling
from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.checks.permits.rule import PermitRequest, Urgency, user_of
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool

JOBS_PER_REQUESTER = {Pool.INTERACTIVE: 100, Pool.BULK: 8}
_AUTOMATIC_PREFIXES = frozenset({"suggestions", "countries", "profile"})
"""The requester prefixes of bulk jobs that no user has requested."""


@dataclass(frozen=True, slots=True)
class FrontJob:
    """A row of `jobs`, with the facts about its check that decide its priority."""

    id: int
    kind: str
    subject: str
    pool: str
    requester: str
    turn: int
    """The job's position among its requester's jobs."""
    pages: int
    state: str
    admitted: bool
    """Whether the job has been offered to the workers."""
    needs_permit: bool
    due_at: datetime
    searches: int
    max_searches: int | None
    payer: str | None
    reason: str | None
    """The `CheckReason`; None if the job is not a check."""
    followers: list[int]
    """The IDs of the users who wait for the job."""
    begins_first_check: bool | None
    """Whether it has read at most one page of a domain that is new to us."""
    fills_gap: bool | None
    """Whether it is about to look for ads that earlier checks have missed."""
    is_latest_look_up: bool | None
    """Whether it is about to begin the check that its user has requested last."""


type _JobRow = FrontJob | Row[Any]
"""`billing.meter` passes a row of its own, with the columns that are needed."""


def read_front_jobs(
    connection: Connection, extra_job_ids: Collection[int], depth: int
) -> Sequence[FrontJob]:
    """Return the first waiting jobs of every requester, and the extra jobs that are active."""
    with_front_ids = _front_job_ids_sql(extra_job_ids, depth)
    select_jobs = t"""
        {with_front_ids}
        SELECT id, kind, subject, pool, requester, turn, pages, state, admitted, needs_permit,
            due_at, searches, max_searches, payer,
            (SELECT reason FROM fetches WHERE job_id = jobs.id) AS reason,
            ARRAY(
                SELECT user_id FROM followers
                WHERE fetch_id = (SELECT id FROM fetches WHERE job_id = jobs.id)
            ) AS followers,
            CASE WHEN kind = {CHECK_JOB:literal} AND pages <= 1 THEN (
                SELECT coalesce(checked_at, partly_read_at) IS NULL FROM domains
                WHERE domain = jobs.subject
            ) END AS begins_first_check,
            -- `gap_after` is set if running ads were missed. `stays_short` means that the listing
            -- keeps ending too early, and only a full check can get to the ads beyond.
            CASE WHEN kind = {CHECK_JOB:literal} AND pages = 0 THEN (
                SELECT gap_after IS NOT NULL OR (stays_short AND fetches.kind = 'full')
                FROM fetches JOIN domains USING (domain) WHERE job_id = jobs.id
            ) END AS fills_gap,
            CASE WHEN pool = 'interactive' AND pages = 0 THEN (
                SELECT reason = 'person' AND NOT EXISTS (
                    SELECT FROM fetches later
                    WHERE later.asked_by = fetches.asked_by AND later.asked_at > fetches.asked_at
                        AND later.reason = 'person'
                )
                FROM fetches WHERE job_id = jobs.id
            ) END AS is_latest_look_up
        FROM jobs
        WHERE id = ANY(ARRAY(SELECT id FROM front_ids)) AND state IN ('queued', 'running')
    """
    return [FrontJob(**row) for row in run_sql(connection, select_jobs).mappings()]


def _front_job_ids_sql(extra_job_ids: Collection[int], depth: int) -> Template:
    bulk = max(JOBS_PER_REQUESTER[Pool.BULK], depth)
    interactive = max(JOBS_PER_REQUESTER[Pool.INTERACTIVE], depth)
    return t"""
        WITH RECURSIVE requesters AS (
            -- This is SELECT DISTINCT pool, requester, without reading a long backlog: it takes the
            -- first pair in the index, and then repeatedly jumps to the next greater pair.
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
        ), front_ids AS (
            -- The first jobs of each requester.
            SELECT first.id FROM requesters CROSS JOIN LATERAL (
                SELECT id FROM jobs
                WHERE needs_permit AND state IN ('queued', 'running')
                    AND pool = requesters.pool AND requester = requesters.requester
                ORDER BY turn, id
                LIMIT CASE requesters.pool WHEN 'bulk' THEN {bulk} ELSE {interactive} END
            ) first
            UNION
            SELECT unnest(CAST({list(extra_job_ids)} AS bigint[]))
        )
    """


def permit_requests(
    job: FrontJob, limits: PaceLimits, pages: int | None = None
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


def urgency_of_job(job: _JobRow, limits: PaceLimits, pages: int) -> Urgency:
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


def ceiling_of_job(job: _JobRow, limits: PaceLimits) -> int:
    """Return the most searches that a job may use at a provider."""
    return job_ceiling(job.max_searches, limits.ordinary_searches)


def is_automatic(job: _JobRow) -> bool:
    """Return whether a job is charged to the part of a provider's quota for automatic work."""
    if job.reason:
        return job.reason == "schedule" and job.payer is None
    return job.pool == Pool.BULK and job.requester.partition(":")[0] in _AUTOMATIC_PREFIXES
