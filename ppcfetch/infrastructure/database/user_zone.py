"""Read a user's time zone, which decides when her days, weeks and months begin."""

from zoneinfo import ZoneInfo

from sqlalchemy import Connection

from ppcfetch.days import zone_named
from ppcfetch.infrastructure.database.sql import run_sql


def read_time_zone(connection: Connection, user_id: int) -> ZoneInfo:
    """Return a user's time zone, which is UTC unless the user has chosen another."""
    name = run_sql(connection, t"SELECT time_zone FROM users WHERE id = {user_id}").scalar()
    return zone_named(name or "UTC")
