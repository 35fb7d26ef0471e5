"""Read the jobs at the front of the queue for the ad archive's rate limit.

Jobs are grouped by their *requester*, which is what queued them, such as `lists:7` for the lists of
user 7. If those lists have 500 waiting jobs, only the first 8 are read, since the others cannot be
next.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from datetime import datetime
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool

JOBS_PER_REQUESTER = {Pool.INTERACTIVE: 100, Pool.BULK: 8}
"""How many jobs of each requester are read from the front of the queue."""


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
    """Return a WITH clause that defines `front_ids`: the IDs for `read_front_jobs`."""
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
