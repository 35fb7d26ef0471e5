"""Counts today's requests to the ad archive (by UTC), to enforce the daily budget."""

from datetime import UTC, datetime, time, timedelta

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.sql import run_sql


def database_time(connection: Connection) -> datetime:
    """Return the current time by the database's clock, in UTC."""
    now: datetime = run_sql(connection, t"SELECT clock_timestamp()").scalar_one()
    return now.astimezone(UTC)


def requests_today(connection: Connection, now: datetime) -> int:
    """Return how many requests were counted since midnight."""
    query = t"SELECT requests FROM request_count WHERE day = {now.date()}"
    return run_sql(connection, query).scalar() or 0


def count_request(connection: Connection, now: datetime, limit: int | None = None) -> bool:
    """Count a request, unless the day has reached the limit; return whether it was counted."""
    statement = t"""
        INSERT INTO request_count (day, requests) VALUES ({now.date()}, 1)
        -- The table has a single row, which restarts at 1 on a new day.
        ON CONFLICT (only_row) DO UPDATE
        SET day = excluded.day,
            requests = CASE request_count.day
                WHEN excluded.day THEN request_count.requests + 1
                ELSE 1
            END
        WHERE request_count.day <> excluded.day
            -- A null limit never stops the count.
            OR (request_count.requests >= CAST({limit} AS bigint)) IS NOT TRUE
    """
    return bool(run_sql(connection, statement).rowcount)


def next_midnight(now: datetime) -> datetime:
    """Return when the count starts again."""
    return datetime.combine(now.date() + timedelta(days=1), time.min, UTC)
