"""What each pool has done in the last hour, minute by minute."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta

from sqlalchemy import Connection, text

from ppcfetch.pool import Pool

MINUTE = timedelta(minutes=1)
MINUTES = 60

_COUNTS = text("""
SELECT 'jobs' AS what, pool, date_trunc('minute', finished_at) AS minute, count(*) AS number
FROM jobs WHERE state = 'done' AND finished_at BETWEEN :since AND :now GROUP BY 2, 3
UNION ALL
SELECT 'pages', split_part(holder, '.', 1), date_trunc('minute', written_at), count(*)
FROM page_log WHERE written_at BETWEEN :since AND :now GROUP BY 2, 3
""")

Counts = Mapping[tuple[str, str, datetime], int]
"""By what was counted, pool and minute."""


@dataclass(frozen=True, slots=True)
class Activity:
    """Finished jobs and saved pages in each minute, ending with the current one."""

    jobs: tuple[int, ...]
    pages: tuple[int, ...]


class LastHour:
    """Remembers past minutes, so that an open page counts only the newest rows."""

    def __init__(self) -> None:
        self._known: tuple[datetime, Counts] | None = None

    def read(self, connection: Connection, now: datetime) -> Mapping[Pool, Activity]:
        """Return the activity of each pool. Several threads may call this at once."""
        current = now.replace(second=0, microsecond=0)
        minutes = [current - MINUTE * back for back in reversed(range(MINUTES))]
        settled, known = self._known or (minutes[0], {})
        since = max(min(settled, current), minutes[0])
        counts = {key: number for key, number in known.items() if minutes[0] <= key[2] < since}
        for row in connection.execute(_COUNTS, {"since": since, "now": now}):
            counts[row.what, row.pool, row.minute] = row.number
        self._known = current - MINUTE, counts  # rows of that minute may not be committed yet

        def series(what: str, pool: Pool) -> tuple[int, ...]:
            return tuple(counts.get((what, pool, minute), 0) for minute in minutes)

        return {pool: Activity(series("jobs", pool), series("pages", pool)) for pool in Pool}
