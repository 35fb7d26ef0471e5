"""What a person's watchlist shows: what is new there, and what they have looked up."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, date, datetime, time

from sqlalchemy import Connection, text

from ppcfetch.catalogue.figures import RECENT
from ppcfetch.database.reading import planned_once
from ppcfetch.domain_name import DomainName
from ppcfetch.following.news import DomainNews, read_news, read_now
from ppcfetch.following.scope import followed_by
from ppcfetch.refresh.postgres.budget import pages_read

LOOK_UPS = 5

_NAMES = text(f"SELECT domain FROM ({followed_by(':user')}) followed ORDER BY domain")

_LOOK_UPS = planned_once("""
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
    """A domain that a person had checked."""

    domain: DomainName
    found: int
    finished_at: datetime | None
    """None while it is being checked."""


@dataclass(frozen=True, slots=True)
class WatchList:
    """A person's watched domains."""

    now: datetime
    news: Sequence[DomainNews]
    """The weightiest first, then domains without news."""
    count: int
    look_ups: Sequence[LookUp]
    pages: int
    """Pages of the archive that the person's checks have read within a day."""


def watched_by(connection: Connection, user_id: int) -> Sequence[DomainName]:
    """Return the domains that a person watches, by name."""
    names = connection.scalars(_NAMES, {"user": user_id})
    return list(map(DomainName, names))


def read_since(connection: Connection, day: date | None, visit: datetime | None = None) -> datetime:
    """Return since when a person is shown news: a chosen day, their last visit, or a week."""
    now = read_now(connection)
    return min(datetime.combine(day, time.min, UTC), now) if day else visit or now - RECENT


def read_watch_list(connection: Connection, user_id: int, since: datetime) -> WatchList:
    """Return what is new on the domains that a person watches."""
    watched = watched_by(connection, user_id)
    return WatchList(
        now=read_now(connection),
        pages=pages_read(connection, user_id),
        news=read_news(connection, watched, since, viewer=user_id),
        count=len(watched),
        look_ups=read_look_ups(connection, user_id),
    )


def read_look_ups(connection: Connection, user_id: int) -> Sequence[LookUp]:
    """Return the domains that a person had checked last."""
    rows = connection.execute(_LOOK_UPS, {"user": user_id, "count": LOOK_UPS})
    return [LookUp(DomainName(row.domain), row.found, row.finished_at) for row in rows]
