"""Group dead (permanently failed) jobs by error, for the web console and `ppcfetch doctor`.

Only jobs that an operator has yet to retry or discard are included.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.operations.status import MAX_COUNTED_JOBS

MAX_EXAMPLES = 3


@dataclass(frozen=True, slots=True)
class DeadGroup:
    """Jobs of one kind that died of the same error."""

    key: str
    kind: str
    error: str
    jobs: Sequence[int]
    """The job IDs, oldest first."""
    examples: Sequence[str]
    """The subjects, such as domains, of the oldest few jobs."""
    last_died: datetime | None


def read_dead_groups(connection: Connection) -> list[DeadGroup]:
    """Return the groups of the newest `MAX_COUNTED_JOBS` dead jobs, largest first."""
    # One row per `DeadGroup`, with its fields in order.
    groups_query = t"""
        SELECT md5(kind || ' ' || cause) AS key, kind,
            CASE WHEN min(error) = max(error) THEN min(error) ELSE cause END,
            array_agg(id ORDER BY id),
            (array_agg(subject ORDER BY id))[1:{MAX_EXAMPLES:literal}],
            max(finished_at)
        FROM (
            SELECT id, kind, subject, finished_at, error,
                -- Mask the subject and numbers of four or more digits, which vary between jobs.
                -- Three-digit HTTP statuses still distinguish errors.
                regexp_replace(
                    replace(coalesce(error, ''), subject, '…'), '[0-9]{{4,}}', '…', 'g'
                ) AS cause
            FROM undecided_jobs ORDER BY id DESC LIMIT {MAX_COUNTED_JOBS:literal}
        ) newest
        GROUP BY kind, cause
        ORDER BY count(*) DESC, max(id) DESC
    """
    return [DeadGroup(*row) for row in run_sql(connection, groups_query)]
