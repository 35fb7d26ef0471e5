"""What is new on domains as entries of a feed: one for each check that found something new.

Wordings become known later, and readers show an entry only once. So they have entries of their own.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from sqlalchemy import Connection, text

from ppcfetch.catalogue.views import StoredAd
from ppcfetch.domain_name import DomainName
from ppcfetch.following.news import DomainNews, read_news, read_now

MOST = 50
"""Entries of a feed."""

_CHECKS = text("""
SELECT domain, id, finished_at, new FROM fetches
WHERE domain = ANY(CAST(:domains AS text[])) AND state = 'done' AND NOT shrunk
    AND finished_at > :since
ORDER BY id
""")
_WORDED = text("""
SELECT DISTINCT domain FROM new_wordings
WHERE domain = ANY(CAST(:domains AS text[])) AND known_at > :since
""")
_ADDRESSES_UNTIL = text("""
SELECT CAST(value AS timestamptz) FROM facts WHERE name = 'feed addresses until'
""")


@dataclass(frozen=True, slots=True)
class Entry:
    """What one check has found."""

    fetch_id: int
    checked_at: datetime
    """When it became known: at the end of the check, or when its ads had been read."""
    news: DomainNews
    """Only what is new since the check before."""


@dataclass(frozen=True, slots=True)
class _Check:
    id: int
    finished_at: datetime
    new: int


def read_feed(
    connection: Connection,
    domains: Sequence[DomainName],
    since: datetime,
    viewer: int | None = None,
) -> Sequence[Entry]:
    """Return the newest entries, the latest first."""
    checks: dict[str, list[_Check]] = defaultdict(list)
    values = {"domains": [domain.name for domain in domains], "since": since}
    for row in connection.execute(_CHECKS, values):
        checks[row.domain].append(_Check(row.id, row.finished_at, row.new))
    changed = {*checks, *connection.scalars(_WORDED, values)}
    checked = [domain for domain in domains if domain.name in changed]
    entries = [
        entry
        for news in read_news(connection, checked, since, viewer=viewer)
        for entry in _entries(news, checks[news.domain.name])
    ]
    return sorted(entries, key=lambda entry: entry.checked_at, reverse=True)[:MOST]


def read_recent(
    connection: Connection, domains: Sequence[DomainName], age: timedelta, viewer: int | None = None
) -> Sequence[Entry]:
    """Return the entries up to this age."""
    return read_feed(connection, domains, read_now(connection) - age, viewer)


def read_addresses_until(connection: Connection) -> datetime | None:
    """Return the time of the last entry that a release up to 0.3 sent with its address as ID."""
    until: datetime | None = connection.scalar(_ADDRESSES_UNTIL)
    return until


def _entries(news: DomainNews, checks: Sequence[_Check]) -> Iterator[Entry]:
    """Yield an entry for each complete check with news, and for wordings that were known later.

    What a check has found that failed belongs to the next complete one.
    """
    ids = [check.id for check in checks[:-1]]
    worded = defaultdict(list)
    for wording in news.wordings:
        worded[wording.fetch_id, wording.known_at].append(wording)
    payers = {
        one.advertiser_id: bisect_left(ids, news.found_in[one.advertiser_id])
        for one in news.newcomers
    }
    lost = None if news.lost_in is None else bisect_left(ids, news.lost_in)
    groups: dict[int, list[StoredAd]] = {
        place: [] for place in (*payers.values(), lost) if place is not None
    }
    for stored in news.ads:
        groups.setdefault(bisect_left(ids, stored.first_fetch_id), []).append(stored)
    for place, ads in groups.items():
        check = checks[place]
        unseen, busy = news.new - len(news.ads), {one.ad.advertiser_id for one in ads}
        yield Entry(
            check.id,
            check.finished_at,
            replace(
                news,
                checked_at=check.finished_at,
                new=min(len(ads) + unseen, max(len(ads), check.new)),
                newcomers=[one for one in news.newcomers if payers[one.advertiser_id] == place],
                wordings=worded.pop((check.id, check.finished_at), ()),
                strangers=[one for one in news.strangers if one.advertiser_id in busy],
                lost=news.lost if place == lost else 0,
                gone=(),
                failing_since=None,
                ads=ads,
            ),
        )
    rest = replace(news, new=0, newcomers=(), strangers=(), lost=0, gone=(), failing_since=None)
    for (fetch_id, known_at), said in worded.items():
        ads = [stored for one in said for stored in one.same.ads]
        yield Entry(fetch_id, known_at, replace(rest, wordings=said, ads=ads))
