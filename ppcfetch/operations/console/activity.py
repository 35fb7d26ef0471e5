"""Each worker pool's throughput in the last hour, by minute, for the operators' web console."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool

MINUTE = timedelta(minutes=1)
_MINUTES_SHOWN = 60


type Counts = Mapping[tuple[str, str, datetime], int]
"""Counts keyed by metric ("jobs" or "pages"), pool and minute."""


@dataclass(frozen=True, slots=True)
class PoolThroughput:
    """Finished jobs and saved pages of ads per minute, ending with the current minute."""

    jobs: tuple[int, ...]
    pages: tuple[int, ...]


class ThroughputReader:
    """Reads throughput and caches past minutes, so that a reload counts only the newest rows."""

    def __init__(self) -> None:
        self._cache: tuple[datetime, Counts] | None = None

    def read(self, connection: Connection, now: datetime) -> Mapping[Pool, PoolThroughput]:
        """Return the throughput of each pool. Safe to call from several threads."""
        current = now.replace(second=0, microsecond=0)
        minutes = [current - MINUTE * age for age in reversed(range(_MINUTES_SHOWN))]
        # Reuse the cached minutes that are still within the hour, and query only from `since` on.
        cached_until, cached = self._cache or (minutes[0], {})
        since = max(min(cached_until, current), minutes[0])
        counts = {
            (metric, pool, minute): number
            for (metric, pool, minute), number in cached.items()
            if minutes[0] <= minute < since
        }
        count_by_minute = t"""
            SELECT 'jobs' AS metric, pool, date_trunc('minute', finished_at) AS minute,
                count(*) AS number
            FROM jobs WHERE state = 'done' AND finished_at BETWEEN {since} AND {now}
            GROUP BY 2, 3
            UNION ALL
            -- The holder is a worker, whose name begins with its pool, as in `bulk.1`.
            SELECT 'pages', split_part(holder, '.', 1), date_trunc('minute', written_at), count(*)
            FROM page_log WHERE written_at BETWEEN {since} AND {now}
            GROUP BY 2, 3
        """
        for row in run_sql(connection, count_by_minute):
            counts[row.metric, row.pool, row.minute] = row.number
        # The previous minute may still have uncommitted rows, so it is recounted next time.
        self._cache = current - MINUTE, counts

        def series(metric: str, pool: Pool) -> tuple[int, ...]:
            return tuple(counts.get((metric, pool, minute), 0) for minute in minutes)

        return {pool: PoolThroughput(series("jobs", pool), series("pages", pool)) for pool in Pool}
