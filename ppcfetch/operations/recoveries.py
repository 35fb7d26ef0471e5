"""Jobs that were taken over from a worker that died or fell silent."""

from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection, text

from ppcfetch.pool import Pool

_LISTED = 10

_TOTALS = text("SELECT pool, count(*) AS jobs FROM recoveries GROUP BY pool")

_LAST_DAY = text("""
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
    """One takeover of a job."""

    job: int
    subject: str | None
    """None once the job has been deleted."""
    last_holder: str
    recovered_at: datetime
    kind: str | None = None
    """The job's kind; None once the job has been deleted."""


def count_recoveries(connection: Connection) -> dict[Pool, int]:
    """Return how many jobs of each pool were ever taken over."""
    counted = {row.pool: row.jobs for row in connection.execute(_TOTALS)}
    return {pool: counted.get(pool, 0) for pool in Pool}


def read_recent_recoveries(connection: Connection) -> tuple[int, list[Recovery]]:
    """Return the number of takeovers in the last 24 hours, and the newest ten."""
    rows = connection.execute(_LAST_DAY, {"pools": list(map(str, Pool)), "most": _LISTED}).all()
    return rows[0].total if rows else 0, [Recovery(*row[:-1]) for row in rows]
