"""The preview queue: domains whose ad previews (texts and pictures) wait to be downloaded.

If 1,000 imported domains each got a job at once, they would occupy every thread, in no useful
order. Instead they wait in this queue, the table `preview_backlog`. The most urgent domain (lowest
`priority`) gets a job in the background pool, 'bulk', when one of a few slots is free. The module
`request` fills the queue and creates the jobs, and `previews` runs them.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from sqlalchemy import Connection, Engine, text

from ppcfetch.ad_content.window import DueAd, PendingPreviews, Priority
from ppcfetch.archive.ad import PreviewKind
from ppcfetch.archive.pace import RequestKind, read_pace
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.queue.job import Job

PREVIEW_SLOTS = 2
"""How many domains are downloaded concurrently in the background, per route to the archive."""
MAX_JOBS_PER_SLOT = 3
"""The job limit per slot, including postponed jobs, which would otherwise pile up in an outage."""

# The redundant `kind <> 'walk'` matches the condition of a partial index on `jobs`.
_ACTIVE_JOB_SQL = "kind = 'previews' AND state IN ('queued', 'running') AND kind <> 'walk'"
# A queued domain is waiting if it is due and has no job yet.
_WAITING_SQL = f"""
due_at <= statement_timestamp()
AND NOT EXISTS (SELECT FROM jobs WHERE {_ACTIVE_JOB_SQL} AND subject = preview_backlog.domain)
"""

_ENQUEUE_DOMAIN = text("""
INSERT INTO preview_backlog (domain, ads, pictures, scripts, priority, due_at)
VALUES (:domain, :ads, :pictures, :scripts, :priority, coalesce(:due_at, clock_timestamp()))
ON CONFLICT (domain) DO UPDATE SET ads = excluded.ads, pictures = excluded.pictures,
    scripts = excluded.scripts, priority = excluded.priority, due_at = excluded.due_at
""")

_DEQUEUE_DOMAIN = text("DELETE FROM preview_backlog WHERE domain = :domain")

_UPDATE_COUNTS = text("""
UPDATE preview_backlog SET ads = :ads, pictures = :pictures, scripts = :scripts,
    priority = :priority
WHERE domain = :domain
""")

# Returns one waiting domain per free slot. The LIMIT is the smaller of two numbers: the slots that
# no due job occupies, and the room under the job limit, which counts postponed jobs too. With 2
# slots, no due job and 5 postponed ones, that is min(2 - 0, 6 - 5) = 1. A job requeues its domain
# when it ends. If it dies or is cancelled instead, the domain is due again in six hours.
_TAKE_NEXT_DOMAINS = text(f"""
UPDATE preview_backlog SET due_at = clock_timestamp() + interval '6 hours'
WHERE domain = ANY(ARRAY(
    SELECT domain FROM preview_backlog WHERE {_WAITING_SQL}
    ORDER BY priority, due_at
    LIMIT greatest(0, (
        SELECT least(
            :slots - count(*) FILTER (WHERE due_at <= statement_timestamp()),
            :slots * {MAX_JOBS_PER_SLOT} - count(*)
        )
        FROM jobs WHERE {_ACTIVE_JOB_SQL} AND pool = 'bulk'
    ))
    FOR UPDATE SKIP LOCKED
))
RETURNING domain
""")  # noqa: S608 -- our own names

# Returns one row with the fields of `CompetingWork`. `asked_at` is when a user opened an unread ad.
# A job is `admitted` once it may be handed to a worker. With `needs_permit`, its admission depends
# on the rate limit for searches.
_SELECT_COMPETING_WORK = text(f"""
SELECT
    least(
        (SELECT priority FROM preview_backlog WHERE {_WAITING_SQL} ORDER BY priority LIMIT 1),
        (
            SELECT min(priority) FROM jobs JOIN preview_backlog line ON line.domain = jobs.subject
            WHERE {_ACTIVE_JOB_SQL} AND pool = 'bulk' AND state = 'queued'
                AND jobs.due_at <= statement_timestamp()
        )
    ) AS priority,
    (SELECT count(*) FROM ad_content WHERE domain = :domain AND asked_at IS NOT NULL) AS opened,
    (SELECT count(*) FROM jobs WHERE {_ACTIVE_JOB_SQL} AND pool = :pool) AS jobs,
    (
        SELECT count(*) FROM jobs
        WHERE {_ACTIVE_JOB_SQL} AND pool = :pool AND state = 'running' AND id < :job
    ) AS older,
    EXISTS (
        SELECT FROM jobs
        WHERE pool = :pool AND state = 'queued' AND admitted AND kind <> 'previews'
            AND due_at <= statement_timestamp() AND (pool = 'interactive' OR needs_permit)
    ) AS thread_is_needed
""")  # noqa: S608 -- our own names


@dataclass(frozen=True, slots=True)
class CompetingWork:
    """Other work that competes with a preview job for the rate limit or for its thread."""

    priority: int | None
    """The most urgent priority of any domain waiting for a slot or thread; None if none waits."""
    opened: int
    """The number of unread ads in the job's own domain that users have opened."""
    jobs: int
    """The number of queued or running preview jobs in the job's pool, including this job."""
    older: int
    """How many of those jobs are running and were queued before this job."""
    thread_is_needed: bool
    """Whether a non-preview job needs a thread: an interactive one, or one ready to search."""


def enqueue_domain(connection: Connection, domain: str, pending: PendingPreviews) -> None:
    """Queue a domain last within its priority, or remove it if no previews are pending."""
    if not pending.due and pending.retry_at is None:
        connection.execute(_DEQUEUE_DOMAIN, {"domain": domain})
        return
    due_at = None if pending.due else pending.retry_at
    connection.execute(_ENQUEUE_DOMAIN, {**_backlog_columns(domain, pending.due), "due_at": due_at})


def update_backlog(connection: Connection, domain: str, due: Sequence[DueAd]) -> None:
    """Update a queued domain's counts and priority from the ads that are still due."""
    connection.execute(_UPDATE_COUNTS, _backlog_columns(domain, due))


def take_next_domains(connection: Connection, slots: int) -> Sequence[str]:
    """Return the domains that should get a job now, one for each free slot.

    Return nothing while the archive blocks us or the request budget is used up. Each job would be
    postponed and free its slot for the next, until the whole queue had become postponed jobs, which
    resume in no particular order.
    """
    if read_pace(connection, RequestKind.PICTURES).continues_at:
        return []
    return connection.scalars(_TAKE_NEXT_DOMAINS, {"slots": slots}).all()


def read_competing_work(database: Engine, job: Job) -> CompetingWork:
    """Return the other work that a preview job may have to yield to."""
    parameters = {"domain": job.task["domain"], "job": job.id, "pool": job.pool}
    with translate_db_errors(), database.connect() as connection:
        return CompetingWork(*connection.execute(_SELECT_COMPETING_WORK, parameters).one())


def _backlog_columns(domain: str, due: Sequence[DueAd]) -> dict[str, object]:
    # Ads that share a preview need only one download.
    kinds = list({ad.address: ad.preview.kind for ad in due}.values())
    return {
        "domain": domain,
        "ads": len(due),
        "priority": int(min((ad.priority for ad in due), default=Priority.ACTIVE)),
        "pictures": kinds.count(PreviewKind.IMAGE) + kinds.count(PreviewKind.PAGE),
        "scripts": kinds.count(PreviewKind.SCRIPT),
    }
