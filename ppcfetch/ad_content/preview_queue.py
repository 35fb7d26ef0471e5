"""The preview queue: domains whose ad previews (texts and pictures) wait to be downloaded.

If 1,000 imported domains each got a job at once, they would occupy every thread, in no useful
order. Instead they wait in this queue, the table `preview_backlog`. The most urgent domain (lowest
`priority`) gets a job in the background pool, 'bulk', when one of a few slots is free. The module
`request` fills the queue and creates the jobs, and `previews` runs them.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

from sqlalchemy import Connection, Engine

from ppcfetch.ad_content.window import DueAd, PendingPreviews, Priority
from ppcfetch.archive.ad import PreviewKind
from ppcfetch.archive.pace import RequestKind, read_pace
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.queue.job import Job

PREVIEW_SLOTS = 2
"""How many domains are downloaded concurrently in the background, per route to the archive."""
MAX_JOBS_PER_SLOT = 3
"""The job limit per slot, including postponed jobs, which would otherwise pile up in an outage."""

# The last condition is redundant, but lets Postgres use a partial index that leaves out the jobs of
# checks, whose kind is 'walk'.
_IS_ACTIVE_PREVIEW_JOB = t"""
    jobs.kind = 'previews' AND jobs.state IN ('queued', 'running') AND jobs.kind <> 'walk'
"""
# A queued domain is waiting if it is due and has no job yet.
_IS_WAITING_DOMAIN = t"""
    preview_backlog.due_at <= statement_timestamp()
    AND NOT EXISTS (
        SELECT FROM jobs WHERE {_IS_ACTIVE_PREVIEW_JOB} AND jobs.subject = preview_backlog.domain
    )
"""


@dataclass(frozen=True, slots=True)
class CompetingWork:
    """Other work that competes with a preview job for the rate limit or for its thread."""

    waiting_priority: int | None
    """The most urgent priority of any domain waiting for a slot or thread; None if none waits."""
    opened_ads: int
    """The number of unread ads in the job's own domain that users have opened."""
    preview_jobs: int
    """The number of queued or running preview jobs in the job's pool, including this job."""
    older_running_jobs: int
    """How many of those jobs are running and were queued before this job."""
    thread_is_needed: bool
    """Whether a non-preview job needs a thread: an interactive one, or one ready to search."""


@dataclass(frozen=True, slots=True)
class _Backlog:
    """What remains to be downloaded for one domain."""

    ads: int
    pictures: int
    scripts: int
    priority: int
    """The priority of the most urgent ad."""


def enqueue_domain(connection: Connection, domain: str, pending: PendingPreviews) -> None:
    """Queue a domain last within its priority, or remove it if no previews are pending."""
    if pending.due:
        postponed_until = None
    elif pending.retry_at is not None:
        postponed_until = pending.retry_at
    else:
        run_sql(connection, t"DELETE FROM preview_backlog WHERE domain = {domain}")
        return
    backlog = _count_backlog(pending.due)
    upsert_domain = t"""
        INSERT INTO preview_backlog (domain, ads, pictures, scripts, priority, due_at)
        VALUES (
            {domain}, {backlog.ads}, {backlog.pictures}, {backlog.scripts}, {backlog.priority},
            coalesce({postponed_until}, clock_timestamp())
        )
        ON CONFLICT (domain) DO UPDATE
        SET ads = excluded.ads, pictures = excluded.pictures, scripts = excluded.scripts,
            priority = excluded.priority, due_at = excluded.due_at
    """
    run_sql(connection, upsert_domain)


def update_backlog(connection: Connection, domain: str, due: Sequence[DueAd]) -> None:
    """Update a queued domain's counts and priority from the ads that are still due."""
    backlog = _count_backlog(due)
    update_counts = t"""
        UPDATE preview_backlog
        SET ads = {backlog.ads}, pictures = {backlog.pictures}, scripts = {backlog.scripts},
            priority = {backlog.priority}
        WHERE domain = {domain}
    """
    run_sql(connection, update_counts)


def take_next_domains(connection: Connection, slots: int) -> Sequence[str]:
    """Return the domains that should get a job now, one for each free slot.

    Return nothing while the archive blocks us or the request budget is used up. Each job would be
    postponed and free its slot for the next, until the whole queue had become postponed jobs, which
    resume in no particular order.
    """
    if read_pace(connection, RequestKind.PICTURES).continues_at:
        return []
    # With 2 slots, no due job and 5 postponed jobs, there is room for min(2 - 0, 6 - 5) = 1 job.
    room_for_jobs = t"""
        SELECT least(
            -- The free slots. A postponed job occupies no slot.
            {slots} - count(*) FILTER (WHERE jobs.due_at <= statement_timestamp()),
            -- The room under the job limit, which counts postponed jobs too.
            {slots} * {MAX_JOBS_PER_SLOT:literal} - count(*)
        )
        FROM jobs
        WHERE {_IS_ACTIVE_PREVIEW_JOB} AND jobs.pool = 'bulk'
    """
    # A job requeues its domain when it ends. If the job dies or is cancelled instead, the domain is
    # due again in six hours.
    take_domains = t"""
        UPDATE preview_backlog SET due_at = clock_timestamp() + interval '6 hours'
        WHERE domain = ANY(ARRAY(
            SELECT domain FROM preview_backlog
            WHERE {_IS_WAITING_DOMAIN}
            ORDER BY priority, due_at
            LIMIT greatest(0, ({room_for_jobs}))
            FOR UPDATE SKIP LOCKED
        ))
        RETURNING domain
    """
    return run_sql(connection, take_domains).scalars().all()


def read_competing_work(database: Engine, job: Job) -> CompetingWork:
    """Return the other work that a preview job may have to yield to."""
    priority_waiting_for_slot = t"""
        SELECT priority FROM preview_backlog WHERE {_IS_WAITING_DOMAIN} ORDER BY priority LIMIT 1
    """
    priority_waiting_for_thread = t"""
        SELECT min(preview_backlog.priority)
        FROM jobs
        JOIN preview_backlog ON preview_backlog.domain = jobs.subject
        WHERE {_IS_ACTIVE_PREVIEW_JOB} AND jobs.pool = 'bulk' AND jobs.state = 'queued'
            AND jobs.due_at <= statement_timestamp()
    """
    count_opened_ads = t"""
        SELECT count(*) FROM ad_content
        WHERE domain = {job.task["domain"]}
            AND asked_at IS NOT NULL -- a user has opened the ad, and it is still unread
    """
    count_preview_jobs = t"""
        SELECT count(*) FROM jobs WHERE {_IS_ACTIVE_PREVIEW_JOB} AND pool = {job.pool}
    """
    other_jobs_ready_to_run = t"""
        SELECT FROM jobs
        WHERE pool = {job.pool} AND state = 'queued' AND kind <> 'previews'
            AND admitted -- the job queue allows it to be handed to a worker
            AND due_at <= statement_timestamp()
            -- A job with needs_permit is admitted only as the rate limit for searches allows.
            AND (pool = 'interactive' OR needs_permit)
    """
    competing_work_query = t"""
        SELECT
            least(({priority_waiting_for_slot}), ({priority_waiting_for_thread}))
                AS waiting_priority,
            ({count_opened_ads}) AS opened_ads,
            ({count_preview_jobs}) AS preview_jobs,
            ({count_preview_jobs} AND state = 'running' AND id < {job.id}) AS older_running_jobs,
            EXISTS ({other_jobs_ready_to_run}) AS thread_is_needed
    """
    with translate_db_errors(), database.connect() as connection:
        return CompetingWork(*run_sql(connection, competing_work_query).one())


def _count_backlog(due: Sequence[DueAd]) -> _Backlog:
    # Ads that share a preview need only one download.
    kind_by_preview = {ad.address: ad.preview.kind for ad in due}
    downloads = Counter(kind_by_preview.values())
    return _Backlog(
        ads=len(due),
        pictures=downloads[PreviewKind.IMAGE] + downloads[PreviewKind.PAGE],
        scripts=downloads[PreviewKind.SCRIPT],
        priority=int(min((ad.priority for ad in due), default=Priority.ACTIVE)),
    )
