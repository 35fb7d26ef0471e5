"""Read recoveries (takeovers of a job from a dead or silent worker), for status and metrics."""

from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool

_MAX_LISTED = 10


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
    rows = run_sql(connection, t"SELECT pool, count(*) AS jobs FROM recoveries GROUP BY pool")
    counts = {row.pool: row.jobs for row in rows}
    return {pool: counts.get(pool, 0) for pool in Pool}


def read_recent_recoveries(connection: Connection) -> tuple[int, list[Recovery]]:
    """Return the number of takeovers in the last 24 hours, and the newest ten."""
    pools = [str(pool) for pool in Pool]
    recent_recoveries_query = t"""
        SELECT job_id, jobs.subject, last_holder, recovered_at, jobs.kind, total
        FROM (
            SELECT *, count(*) OVER () AS total FROM recoveries
            WHERE pool = ANY(CAST({pools} AS text[]))
                AND recovered_at > now() - interval '24 hours'
            ORDER BY recovered_at DESC LIMIT {_MAX_LISTED}
        ) newest
        LEFT JOIN jobs ON jobs.id = job_id
        ORDER BY recovered_at DESC
    """
    rows = run_sql(connection, recent_recoveries_query).all()
    if not rows:
        return 0, []
    recoveries = [
        Recovery(row.job_id, row.subject, row.last_holder, row.recovered_at, row.kind)
        for row in rows
    ]
    return rows[0].total, recoveries
