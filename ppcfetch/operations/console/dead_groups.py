"""Dead jobs that need a decision, grouped by their error."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection, text

from ppcfetch.operations.status import MAX_COUNTED

MAX_EXAMPLES = 3

# Subjects and long numbers differ from job to job. HTTP statuses have three digits, and stay.
_GROUPS = text(f"""
SELECT md5(kind || ' ' || cause) AS key, kind,
    CASE WHEN min(error) = max(error) THEN min(error) ELSE cause END,
    array_agg(id ORDER BY id), (array_agg(subject ORDER BY id))[1:{MAX_EXAMPLES}], max(finished_at)
FROM (
    SELECT id, kind, subject, finished_at, error,
        regexp_replace(replace(coalesce(error, ''), subject, '…'), '[0-9]{{4,}}', '…', 'g') AS cause
    FROM undecided_jobs ORDER BY id DESC LIMIT {MAX_COUNTED}
) newest
GROUP BY kind, cause ORDER BY count(*) DESC, max(id) DESC
""")  # noqa: S608 -- our own numbers


@dataclass(frozen=True, slots=True)
class DeadGroup:
    """Jobs of one kind that died of the same error."""

    key: str
    kind: str
    error: str
    jobs: Sequence[int]
    """Oldest first."""
    examples: Sequence[str]
    """The subjects of the first jobs."""
    last_died: datetime | None


def read_dead_groups(connection: Connection) -> list[DeadGroup]:
    """Return the groups of the newest MAX_COUNTED dead jobs, largest first."""
    return [DeadGroup(*row) for row in connection.execute(_GROUPS)]
