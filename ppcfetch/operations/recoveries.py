"""Read recoveries (takeovers of a job from a dead or silent worker), for status and metrics."""

from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection, text

from ppcfetch.pool import Pool

_MAX_LISTED = 10

_COUNT_BY_POOL = text("SELECT pool, count(*) AS jobs FROM recoveries GROUP BY pool")

_SELECT_RECENT_RECOVERIES = text("""
SELECT job_id, jobs.subject, last_holder, recovered_at, jobs.kind, total
FROM (
    SELECT *, count(*) OVER () AS total FROM recoveries
    WHERE pool = ANY(CAST(:pools AS text[])) AND recovered_at > now() - interval '24 hours'
    ORDER BY recovered_at DESC LIMIT :most
) newest
LEFT JOIN jobs ON jobs.id = job_id
ORDER BY recovered_at DESC
""")


@dataclass(frozen=True, slots=True)
class Recovery:
    """One takeover of a job from the worker `last_holder`."""

    job: int
    subject: str | None
    """What the job is about, such as a domain; None once the job has been deleted."""
    last_holder: str
    recovered_at: datetime
    kind: str | None = None
    """The job's kind; None once the job has been deleted."""


def count_recoveries(connection: Connection) -> dict[Pool, int]:
    """Return how many jobs of each pool were ever taken over."""
    counts = {row.pool: row.jobs for row in connection.execute(_COUNT_BY_POOL)}
    return {pool: counts.get(pool, 0) for pool in Pool}


def read_recent_recoveries(connection: Connection) -> tuple[int, list[Recovery]]:
    """Return the number of takeovers in the last 24 hours, and the newest ten."""
    rows = connection.execute(
        _SELECT_RECENT_RECOVERIES, {"pools": list(map(str, Pool)), "most": _MAX_LISTED}
    ).all()
    total = rows[0].total if rows else 0
    return total, [Recovery(*row[:-1]) for row in rows]
