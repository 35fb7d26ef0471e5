"""Counts today's requests to the ad archive (by UTC), to enforce the daily budget."""

from datetime import UTC, datetime, time, timedelta

from sqlalchemy import Connection, text

_SELECT_COUNT = text("SELECT requests FROM request_count WHERE day = :day")

# The table has a single row, which restarts at 1 on a new day. A null `:limit` never stops the
# count.
_INCREMENT_COUNT = text("""
INSERT INTO request_count AS spent (day, requests) VALUES (:day, 1)
ON CONFLICT (only_row) DO UPDATE
SET day = excluded.day,
    requests = CASE spent.day WHEN excluded.day THEN spent.requests + 1 ELSE 1 END
WHERE spent.day <> excluded.day OR (spent.requests >= CAST(:limit AS bigint)) IS NOT TRUE
""")


def database_time(connection: Connection) -> datetime:
    """Return the current time by the database's clock, in UTC."""
    now: datetime = connection.execute(text("SELECT clock_timestamp()")).scalar_one()
    return now.astimezone(UTC)


def requests_today(connection: Connection, now: datetime) -> int:
    """Return how many requests were counted since midnight."""
    return connection.scalar(_SELECT_COUNT, {"day": now.date()}) or 0


def count_request(connection: Connection, now: datetime, limit: int | None = None) -> bool:
    """Count a request, unless the day has reached the limit; return whether it was counted."""
    return bool(connection.execute(_INCREMENT_COUNT, {"day": now.date(), "limit": limit}).rowcount)


def next_midnight(now: datetime) -> datetime:
    """Return when the count starts again."""
    return datetime.combine(now.date() + timedelta(days=1), time.min, UTC)
