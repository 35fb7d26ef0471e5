"""The entries of a person's feed, at a cost that hardly grows with the domains that they watch."""

from collections.abc import Sequence
from datetime import timedelta

from sqlalchemy import Connection, text

from ppcfetch.domain_name import DomainName
from ppcfetch.following.feed import MOST, Entry, read_feed
from ppcfetch.following.news import read_now
from ppcfetch.following.scope import followed_by

# What an incomplete check has found belongs to a later one, however much later. After a long
# gap, the record of the incomplete check may have been deleted.
_LATEST = text(f"""
WITH watched AS MATERIALIZED (
    SELECT domain, checked_at FROM ({followed_by(":user")}) followed JOIN domains USING (domain)
)
SELECT domain, max(at) AS news_at FROM (
    SELECT domain, CASE WHEN state = 'done' AND NOT shrunk THEN finished_at ELSE checked_at END
    FROM watched JOIN fetches USING (domain)
    WHERE checked_at > :since AND state <> 'active' AND finished_at > :since
        AND (new > 0 OR lost > 0 OR id IN (
            SELECT arrived_in FROM watched JOIN domain_advertisers USING (domain)
            WHERE arrived_in IS NOT NULL
        ))
    UNION ALL
    SELECT domain, checked_at FROM watched
    WHERE checked_at > :since AND (
        SELECT state <> 'done' OR shrunk OR finished_at < checked_at - interval '30 days'
        FROM fetches
        WHERE domain = watched.domain AND finished_at <= :since ORDER BY id DESC LIMIT 1
    )
    UNION ALL
    SELECT domain, known_at FROM watched JOIN new_wordings USING (domain) WHERE known_at > :since
) every (domain, at)
GROUP BY domain ORDER BY news_at DESC, domain LIMIT {MOST + 1} OFFSET :skipped
""")


def read_own_feed(connection: Connection, user_id: int, age: timedelta) -> Sequence[Entry]:
    """Return the latest entries up to this age. Domains are read until no other can be later."""
    since = read_now(connection) - age
    entries: list[Entry] = []
    skipped = 0
    while True:
        rows = connection.execute(_LATEST, {"user": user_id, "since": since, "skipped": skipped})
        latest = rows.all()
        domains = [DomainName(row.domain) for row in latest[:MOST]]
        entries += read_feed(connection, domains, since, user_id)
        entries = sorted(entries, key=lambda entry: entry.checked_at, reverse=True)[:MOST]
        if len(latest) <= MOST:
            return entries
        if len(entries) == MOST and entries[-1].checked_at >= latest[-1].news_at:
            return entries
        skipped += MOST
