"""What a person's watchlist shows: what is new there, and what they have looked up."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection, text

from ppcfetch.catalogue.news import DomainNews, read_news
from ppcfetch.domain_name import DomainName
from ppcfetch.refresh.postgres.budget import pages_read

MOST = 1_000
"""The watched domains that are looked at: those that were checked last."""
LOOK_UPS = 5

_WATCHED = text("""
SELECT watched.domain, count(*) OVER () AS total
FROM watched_domains watched LEFT JOIN domains ON domains.domain = watched.domain
WHERE watched.user_id = :user
ORDER BY domains.checked_at DESC NULLS LAST, watched.domain LIMIT :most
""")

_NAMES = text(
    "SELECT domain FROM watched_domains WHERE user_id = :user ORDER BY domain LIMIT :most"
)

_LOOK_UPS = text("""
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
    """All domains, also if there are more than are looked at."""
    look_ups: Sequence[LookUp]
    pages: int
    """Pages of the archive that the person's checks have read within a day."""


def watched_by(connection: Connection, user_id: int) -> Sequence[DomainName]:
    """Return the domains that a person watches, by name, at most `MOST`."""
    names = connection.scalars(_NAMES, {"user": user_id, "most": MOST})
    return list(map(DomainName, names))


def read_watch_list(connection: Connection, user_id: int, since: datetime) -> WatchList:
    """Return what is new on the domains that a person watches."""
    now: datetime = connection.execute(text("SELECT clock_timestamp()")).scalar_one()
    watched = connection.execute(_WATCHED, {"user": user_id, "most": MOST}).all()
    look_ups = connection.execute(_LOOK_UPS, {"user": user_id, "count": LOOK_UPS})
    return WatchList(
        now=now,
        pages=pages_read(connection, user_id),
        news=read_news(connection, [DomainName(row.domain) for row in watched], since),
        count=watched[0].total if watched else 0,
        look_ups=[LookUp(DomainName(row.domain), row.found, row.finished_at) for row in look_ups],
    )
