"""Read a user's recently looked-up domains, and the time from which to show news."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, date, datetime, time

from sqlalchemy import Connection

from ppcfetch.days import RECENT_PERIOD
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.cached_plans import planned_once
from ppcfetch.watches.domain_status import read_now

MAX_RECENT_LOOK_UPS = 5

_SELECT_RECENT_LOOK_UPS = planned_once("""
SELECT latest.domain, fetches.found, fetches.finished_at
FROM (
    SELECT fetches.domain, max(fetches.id) AS id
    FROM followers JOIN fetches ON fetches.id = followers.fetch_id
    WHERE followers.user_id = :user
    GROUP BY fetches.domain ORDER BY max(followers.joined_at) DESC LIMIT :count
) latest JOIN fetches ON fetches.id = latest.id
ORDER BY latest.id DESC
""")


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
    rows = connection.execute(
        _SELECT_RECENT_LOOK_UPS, {"user": user_id, "count": MAX_RECENT_LOOK_UPS}
    )
    return [LookUp(DomainName(row.domain), row.found, row.finished_at) for row in rows]
