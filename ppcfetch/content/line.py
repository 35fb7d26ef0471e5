"""The line of domains whose previews wait, the most urgent first.

Only a few of them have a job at a time. So the order holds across domains, and reading never takes
more than a few threads. `ppcfetch.catalogue.backlog` shows the line to people.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from sqlalchemy import Connection, Engine, text

from ppcfetch.archive.ad import PreviewKind
from ppcfetch.archive.pace import Lane, read_pace
from ppcfetch.content.window import DueAd, Plan, Priority
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.queue.job import Job

LANES = 2
"""Domains that are read unasked at the same time, over one egress."""
JOBS_A_LANE = 3
"""Resting ones included: in an outage each job rests, and the whole line would become jobs."""

_ACTIVE = "kind = 'previews' AND state IN ('queued', 'running') AND kind <> 'walk'"
_WAITS = f"""
due_at <= statement_timestamp()
AND NOT EXISTS (SELECT FROM jobs WHERE {_ACTIVE} AND subject = preview_backlog.domain)
"""

_JOIN = text("""
INSERT INTO preview_backlog (domain, ads, pictures, scripts, priority, due_at)
VALUES (:domain, :ads, :pictures, :scripts, :priority, coalesce(:due_at, clock_timestamp()))
ON CONFLICT (domain) DO UPDATE SET ads = excluded.ads, pictures = excluded.pictures,
    scripts = excluded.scripts, priority = excluded.priority, due_at = excluded.due_at
""")

_LEAVE = text("DELETE FROM preview_backlog WHERE domain = :domain")

_COUNT = text("""
UPDATE preview_backlog SET ads = :ads, pictures = :pictures, scripts = :scripts,
    priority = :priority
WHERE domain = :domain
""")

# A job that rests leaves its lane. The end of a job puts its domain back in line; if the job dies
# or is cancelled instead, the domain waits for some hours.
_TAKE = text(f"""
UPDATE preview_backlog SET due_at = clock_timestamp() + interval '6 hours'
WHERE domain = ANY(ARRAY(
    SELECT domain FROM preview_backlog WHERE {_WAITS}
    ORDER BY priority, due_at
    LIMIT greatest(0, (
        SELECT least(
            :lanes - count(*) FILTER (WHERE due_at <= statement_timestamp()),
            :lanes * {JOBS_A_LANE} - count(*)
        )
        FROM jobs WHERE {_ACTIVE} AND pool = 'bulk'
    ))
    FOR UPDATE SKIP LOCKED
))
RETURNING domain
""")  # noqa: S608 -- our own names

_RIVALS = text(f"""
SELECT
    least(
        (SELECT priority FROM preview_backlog WHERE {_WAITS} ORDER BY priority LIMIT 1),
        (
            SELECT min(priority) FROM jobs JOIN preview_backlog line ON line.domain = jobs.subject
            WHERE {_ACTIVE} AND pool = 'bulk' AND state = 'queued'
                AND jobs.due_at <= statement_timestamp()
        )
    ) AS priority,
    (SELECT count(*) FROM ad_content WHERE domain = :domain AND asked_at IS NOT NULL) AS opened,
    (SELECT count(*) FROM jobs WHERE {_ACTIVE} AND pool = :pool) AS jobs,
    (
        SELECT count(*) FROM jobs
        WHERE {_ACTIVE} AND pool = :pool AND state = 'running' AND id < :job
    ) AS older,
    EXISTS (
        SELECT FROM jobs
        WHERE pool = :pool AND state = 'queued' AND admitted AND kind <> 'previews'
            AND due_at <= statement_timestamp() AND (pool = 'interactive' OR needs_permit)
    ) AS look_up_waits
""")  # noqa: S608 -- our own names


@dataclass(frozen=True, slots=True)
class Rivals:
    """What else wants the rate or the thread of a job that reads previews."""

    priority: int | None
    """That of the first domain that waits for a lane or a thread."""
    opened: int
    """Unread ads of the job's own domain that people have opened."""
    jobs: int
    """Active jobs of its kind and pool, itself included."""
    older: int
    """Those of them that are running and were queued before it."""
    look_up_waits: bool
    """Whether a look-up, or a search whose permit is free, waits for a thread of its pool."""


def join_line(connection: Connection, domain: str, plan: Plan) -> None:
    """Put a domain last among those of its priority, or take it out if nothing is left."""
    if not plan.due and plan.retry_at is None:
        connection.execute(_LEAVE, {"domain": domain})
        return
    due_at = None if plan.due else plan.retry_at
    connection.execute(_JOIN, {**_counts(domain, plan.due), "due_at": due_at})


def note_left(connection: Connection, domain: str, due: Sequence[DueAd]) -> None:
    """Store how much is left of a domain that is being read."""
    connection.execute(_COUNT, _counts(domain, due))


def take_next(connection: Connection, lanes: int) -> Sequence[str]:
    """Return the domains that are to get a job now, one for each free lane.

    None does during a block or without budget: each job would rest and free its lane for the next,
    until the whole line had turned into resting jobs, which wake in no order.
    """
    if read_pace(connection, Lane.PICTURES).continues_at:
        return []
    return connection.scalars(_TAKE, {"lanes": lanes}).all()


def rivals_of(database: Engine, job: Job) -> Rivals:
    """Return what a job may have to give way to."""
    values = {"domain": job.task["domain"], "job": job.id, "pool": job.pool}
    with translated(), database.connect() as connection:
        return Rivals(*connection.execute(_RIVALS, values).one())


def _counts(domain: str, due: Sequence[DueAd]) -> dict[str, object]:
    kinds = list({ad.address: ad.preview.kind for ad in due}.values())
    return {
        "domain": domain,
        "ads": len(due),
        "priority": int(min((ad.priority for ad in due), default=Priority.ACTIVE)),
        "pictures": kinds.count(PreviewKind.IMAGE) + kinds.count(PreviewKind.PAGE),
        "scripts": kinds.count(PreviewKind.SCRIPT),
    }
