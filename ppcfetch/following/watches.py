"""Watched domains: each person's list, and those that the schedule should request."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from sqlalchemy import Engine, text

from ppcfetch.database.engine import translated
from ppcfetch.database.places import count_alone
from ppcfetch.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.words import _, number


@dataclass(frozen=True, slots=True)
class WatchedDomain:
    """One line of a person's list."""

    domain: DomainName
    checked_at: datetime | None
    """When a fetch last read the domain to its end, None if none has."""
    ads: int
    is_active: bool = False
    """Whether a fetch is under way."""


@dataclass(frozen=True, slots=True)
class WatchFacts:
    """How many domains are watched, and how many of them are due."""

    watched: int
    due: int | None
    """None while nothing is scheduled."""


MAX_WATCHES = 10_000
"""Domains that one person may watch."""

_ADD = text("""
INSERT INTO watches (user_id, domain)
SELECT :user, :domain WHERE (SELECT count(*) FROM watches WHERE user_id = :user) < :most
ON CONFLICT (user_id, domain) DO NOTHING
""")

_HAS = text("SELECT true FROM watches WHERE user_id = :user AND domain = :domain")

_LIST_OF = text("""
SELECT lists.id, lists.name
FROM list_watches
JOIN lists ON lists.id = list_id AND (lists.shared OR lists.user_id = list_watches.user_id)
JOIN list_domains USING (list_id)
WHERE list_watches.user_id = :user AND domain = :domain ORDER BY lists.id LIMIT 1
""")

_REMOVE = text("DELETE FROM watches WHERE user_id = :user AND domain = :domain")

_LIST = text("""
SELECT watches.domain, domains.checked_at, coalesce(domains.ads, 0) AS ads,
    EXISTS (
        SELECT FROM fetches WHERE fetches.domain = watches.domain AND fetches.state = 'active'
    ) AS active
FROM watches LEFT JOIN domains ON domains.domain = watches.domain
WHERE watches.user_id = :user
ORDER BY watches.domain LIMIT :count
""")

# What people watch, if that is scheduled at all, and lists that are refreshed regularly.
_WANTED = """
SELECT domain, coalesce(min(since), '-infinity') AS since, min(every) AS every,
    array_agg(DISTINCT user_id) AS people
FROM (
    SELECT user_id, domain, created_at AS since, CAST(:every AS interval) AS every
    FROM watched_domains LEFT JOIN watches USING (user_id, domain)
    WHERE CAST(:every AS interval) IS NOT NULL
    UNION ALL
    SELECT user_id, domain, created_at, refresh_every
    FROM lists JOIN list_domains ON list_id = lists.id
    WHERE refresh_every IS NOT NULL
) wanted GROUP BY domain
"""

# When a domain is due depends on its name and on the last fetch: every round gets the same answer,
# and domains that were read together drift apart.
_COMES_DUE = f"""
SELECT watched.domain, watched.people, coalesce(domains.attempted_at, watched.since)
    + watched.every * (
        CASE WHEN domains.attempted_at IS NULL THEN 0 ELSE 1 END
        + 0.25 * (abs(hashtextextended(watched.domain, coalesce(domains.complete_fetch_id, 0))
            % 1000) / 1000.0)
    ) AS due_at
FROM ({_WANTED}) watched
LEFT JOIN domains ON domains.domain = watched.domain
WHERE NOT EXISTS (
    SELECT FROM fetches WHERE fetches.domain = watched.domain AND fetches.state = 'active'
)
"""

# Everybody's longest due domain comes first, then everybody's second: nobody can fill the schedule.
_DUE = text(f"""
SELECT domain FROM (
    SELECT domain, due_at, row_number() OVER (PARTITION BY person ORDER BY due_at, domain) AS turn
    FROM ({_COMES_DUE}) coming, unnest(people) AS person
    WHERE due_at <= clock_timestamp()
) due
GROUP BY domain ORDER BY min(turn), min(due_at), domain LIMIT :count
""")

_FACTS = text(f"""
SELECT (SELECT count(DISTINCT domain) FROM watched_domains) AS watched,
    (SELECT count(*) FROM ({_COMES_DUE}) coming WHERE due_at <= clock_timestamp()) AS due
""")


class PostgresWatches:
    """Watched domains; reads go to an engine that may be unable to write."""

    def __init__(self, reading: Engine, writing: Engine) -> None:
        self._reading = reading
        self._writing = writing

    def add(self, user_id: int, domain: DomainName) -> None:
        """Add a domain to a person's list. Raises: NotAllowedNow when the list is full."""
        asked = {"user": user_id, "domain": domain.name, "most": MAX_WATCHES}
        with translated(), self._writing.begin() as connection:
            count_alone(connection, user_id)
            added = connection.execute(_ADD, asked).rowcount
            if not added and connection.scalar(_HAS, asked) is None:
                sentence = _("You already watch {} domains, the maximum.")
                raise NotAllowedNow(sentence.format(number(MAX_WATCHES)))

    def remove(self, user_id: int, domain: DomainName) -> None:
        """Remove a domain from a person's list."""
        with translated(), self._writing.begin() as connection:
            connection.execute(_REMOVE, {"user": user_id, "domain": domain.name})

    def has(self, user_id: int, domain: DomainName) -> bool:
        """Return whether a domain is on a person's list."""
        with translated(), self._reading.begin() as connection:
            return bool(connection.scalar(_HAS, {"user": user_id, "domain": domain.name}))

    def list_of(self, user_id: int, domain: DomainName) -> tuple[int, str] | None:
        """Return number and name of a list with which a person watches a domain, if any."""
        with translated(), self._reading.begin() as connection:
            row = connection.execute(_LIST_OF, {"user": user_id, "domain": domain.name}).first()
        return None if row is None else (row.id, row.name)

    def of(self, user_id: int, count: int) -> Sequence[WatchedDomain]:
        """Return the first `count` domains of a person's list, by name."""
        with translated(), self._reading.begin() as connection:
            rows = connection.execute(_LIST, {"user": user_id, "count": count}).all()
        return [
            WatchedDomain(DomainName(row.domain), row.checked_at, row.ads, is_active=row.active)
            for row in rows
        ]

    def due(self, every: timedelta | None, count: int) -> Sequence[DomainName]:
        """Return domains that are due, longest first.

        Watched ones are due when their last check is older than `every`, None for never; those of a
        list that is refreshed regularly, at its own pace.
        """
        with translated(), self._reading.begin() as connection:
            rows = connection.scalars(_DUE, {"every": every, "count": count}).all()
        return [DomainName(name) for name in rows]

    def facts(self, every: timedelta | None) -> WatchFacts:
        """Count the domains that are watched and due."""
        asked = {"every": every}
        with translated(), self._reading.begin() as connection:
            row = connection.execute(_FACTS, asked).one()
        return WatchFacts(row.watched, row.due if every else None)
