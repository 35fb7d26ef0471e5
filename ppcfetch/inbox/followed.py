"""What is new on the domains that a person follows, and which of them could not be checked.

One statement ranks them all. Only those on the page are read in full.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from sqlalchemy import Connection, text

from ppcfetch.catalogue.figures import ACTIVE
from ppcfetch.domain_name import DomainName
from ppcfetch.following.news import DomainNews, read_news, read_now
from ppcfetch.following.scope import in_inbox_of

PAGE = 30
"""Domains whose news are read."""
FAILURES = 10
"""Domains that are named as not working."""

# Signs of news, the weightiest first: a newcomer, a wording, ads, an advertiser that has gone.
_RANKED = text(f"""
WITH followed AS MATERIALIZED (
    SELECT domain, checked_at, attempted_at, checked_at > :since AS is_checked
    FROM ({in_inbox_of(":viewer")}) own LEFT JOIN domains USING (domain) WHERE is_followed
), checks AS MATERIALIZED (
    SELECT id, domain, new + lost AS ads FROM followed JOIN fetches USING (domain)
    WHERE is_checked AND state <> 'active' AND finished_at > :since
), signs AS (
    SELECT domain, min(weight) AS weight, sum(ads) AS ads FROM (
        SELECT domain, CASE WHEN arrived_in IN (SELECT id FROM checks) THEN 0 ELSE 3 END, 0
        FROM followed JOIN domain_advertisers USING (domain)
        WHERE is_checked AND (
            arrived_in IN (SELECT id FROM checks)
            OR last_shown + interval '{ACTIVE.days} days' BETWEEN :since AND checked_at
        )
        UNION ALL
        SELECT domain, 1, 0 FROM followed JOIN new_wordings USING (domain) WHERE known_at > :since
        UNION ALL SELECT domain, 2, ads FROM checks WHERE ads > 0
    ) every (domain, weight, ads) GROUP BY domain
), failed AS MATERIALIZED (
    SELECT followed.domain, id, finished_at, error FROM followed CROSS JOIN LATERAL (
        SELECT * FROM fetches
        WHERE domain = followed.domain AND state IN ('done', 'partial', 'failed')
        ORDER BY id DESC LIMIT 1
    ) latest
    WHERE attempted_at IS DISTINCT FROM checked_at AND (state <> 'done' OR shrunk)
)
SELECT count(*) AS followed, count(*) FILTER (WHERE is_checked) AS checked,
    ARRAY(
        SELECT domain FROM followed LEFT JOIN signs USING (domain)
        ORDER BY weight NULLS LAST, ads DESC, domain
        LIMIT {PAGE} OFFSET :skipped
    ) AS domains,
    (SELECT count(*) FROM failed) AS failed,
    ARRAY(
        SELECT jsonb_build_array(domain, id, finished_at, error) FROM failed
        ORDER BY finished_at DESC, domain LIMIT {FAILURES}
    ) AS failures
FROM followed
""")


@dataclass(frozen=True, slots=True)
class Failure:
    """The latest check of a domain, which did not reach the end."""

    domain: DomainName
    fetch_id: int
    at: datetime
    error: str | None


@dataclass(frozen=True, slots=True)
class Followed:
    """One page of the domains that a person follows, those likeliest to have news first."""

    now: datetime
    count: int
    checked: int
    """Those that were checked since the moment."""
    news: Sequence[DomainNews]
    """The weightiest first, then domains without news."""
    failed: int
    failures: Sequence[Failure]

    @property
    def rows(self) -> Sequence[DomainNews]:
        """The domains with news. That one cannot be checked is no news, but a failure."""
        working = (replace(news, failing_since=None) for news in self.news)
        return [news for news in working if news.is_news]


def read_followed(connection: Connection, user_id: int, since: datetime, page: int = 1) -> Followed:
    """Return what is new for a person since a moment."""
    values = {"viewer": user_id, "since": since, "skipped": (page - 1) * PAGE}
    found = connection.execute(_RANKED, values).one()
    return Followed(
        now=read_now(connection),
        count=found.followed,
        checked=found.checked,
        news=read_news(connection, list(map(DomainName, found.domains)), since, viewer=user_id),
        failed=found.failed,
        failures=[
            Failure(DomainName(domain), fetch_id, datetime.fromisoformat(at), error)
            for domain, fetch_id, at, error in found.failures
        ],
    )
