"""Read a user's time zone, which decides when her days, weeks and months begin."""

from collections.abc import Collection, Mapping
from zoneinfo import ZoneInfo

from sqlalchemy import Connection

from ppcfetch.days import zone_named
from ppcfetch.infrastructure.database.snapshot import once_per_snapshot
from ppcfetch.infrastructure.database.sql import run_sql


def read_time_zone(connection: Connection, user_id: int) -> ZoneInfo:
    """Return a user's time zone, which is UTC unless the user has chosen another."""
    return zone_named(_read_zone_names(connection, [user_id]).get(user_id) or "UTC")


@once_per_snapshot
def _read_zone_names(connection: Connection, user_ids: Collection[int]) -> Mapping[int, str]:
    query = t"SELECT id, time_zone FROM users WHERE id = ANY(CAST({user_ids} AS bigint[]))"
    return dict(run_sql(connection, query, plan_once=True).all())
