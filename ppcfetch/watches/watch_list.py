"""Read a user's recently looked-up domains, and the time from which to show news."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, date, datetime, time

from sqlalchemy import Connection

from ppcfetch.days import RECENT_PERIOD
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.domain_status import read_now

MAX_RECENT_LOOK_UPS = 5


@dataclass(frozen=True, slots=True)
class LookUp:
    """A check of a domain that a user requested, and how many ads it `found`."""

    domain: DomainName
    found: int
    finished_at: datetime | None
    """None while it is being checked."""


def read_news_start(
    connection: Connection, day: date | None, visit: datetime | None = None
) -> datetime:
    """Return the time from which to show news: `day`, else the last `visit`, else a week ago."""
    now = read_now(connection)
    if day:
        return min(datetime.combine(day, time.min, UTC), now)
    return visit or now - RECENT_PERIOD


def read_look_ups(connection: Connection, user_id: int) -> Sequence[LookUp]:
    """Return the domains that a user looked up most recently."""
    recent_look_ups = t"""
        SELECT latest.domain, fetches.found, fetches.finished_at
        FROM (
            SELECT fetches.domain, max(fetches.id) AS id
            FROM followers
            JOIN fetches ON fetches.id = followers.fetch_id
            WHERE followers.user_id = {user_id}
            GROUP BY fetches.domain
            ORDER BY max(followers.joined_at) DESC
            LIMIT {MAX_RECENT_LOOK_UPS}
        ) latest
        JOIN fetches ON fetches.id = latest.id
        ORDER BY latest.id DESC
    """
    rows = run_sql(connection, recent_look_ups, plan_once=True)
    return [LookUp(DomainName(row.domain), row.found, row.finished_at) for row in rows]
