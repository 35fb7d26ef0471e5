"""Retired names of `ppcfetch.following`."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import partial
from math import inf

from sqlalchemy import Connection, text

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMAT_CODES
from ppcfetch.catalogue.ads import CONTENT_COLUMNS, JOIN_CONTENT_SQL
from ppcfetch.days import ACTIVE_PERIOD, archive_day_sql, start_of_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.postgres.budget import pages_read
from ppcfetch.retired.news import DomainNews
from ppcfetch.retired.news import read_news as _read_news
from ppcfetch.tracking.scope import followed_domains_sql
from ppcfetch.tracking.shares.debts import Debts
from ppcfetch.tracking.shares.share import DueDomain
from ppcfetch.tracking.watches.finishing import read_last_forecast
from ppcfetch.tracking.watches.news import read_now
from ppcfetch.tracking.watches.watch_list import LookUp, read_look_ups

read_news = partial(_read_news, with_first=False)
"""As `ppcfetch.catalogue.news` had it: nothing is new in a first check."""

PAUSE = timedelta(minutes=30)
"""Without effect: news stays in the inbox until it is marked as read."""

_TEXT = FORMAT_CODES[AdFormat.TEXT]
_ASKED = """
FROM unnest(
    CAST(:domains AS text[]), CAST(:bases AS bigint[]), CAST(:latest AS bigint[]),
    CAST(:starts AS timestamptz[])
) AS asked (domain, base, latest, start)
"""

OLD_WORDINGS = text(f"""
SELECT kept.*, advertisers.name, {CONTENT_COLUMNS}
{_ASKED}
CROSS JOIN LATERAL (
    SELECT DISTINCT ON (worded.advertiser_id, worded.headline COLLATE "C", worded.wording) old.*
    FROM ad_content worded
    CROSS JOIN LATERAL (
        SELECT * FROM ads
        WHERE domain = asked.domain AND advertiser_id = worded.advertiser_id
            AND creative_id = worded.creative_id
        OFFSET 0
    ) old
    WHERE worded.domain = asked.domain AND worded.wording IS NOT NULL
        AND (old.first_fetch_id <= asked.base OR old.first_shown IS NULL
            OR old.first_shown < asked.start)
    ORDER BY worded.advertiser_id, worded.headline COLLATE "C", worded.wording,
        old.last_shown DESC NULLS LAST
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{JOIN_CONTENT_SQL}
""")

NOT_ALL_READ = text(f"""
SELECT asked.domain
{_ASKED}
JOIN unnest(CAST(:domains AS text[]), CAST(:quiet AS timestamptz[])) AS active (domain, after)
    USING (domain)
CROSS JOIN LATERAL (
    SELECT FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
    CROSS JOIN LATERAL (
        SELECT FROM ads old
        WHERE format = wanted.format AND domain = asked.domain AND last_shown > active.after
            AND (first_fetch_id <= asked.base OR first_shown IS NULL OR first_shown < asked.start)
            AND NOT EXISTS (
                SELECT FROM ad_content
                WHERE domain = old.domain AND advertiser_id = old.advertiser_id
                    AND creative_id = old.creative_id
                    AND (wording IS NOT NULL OR (
                        state <> 'waiting' AND NOT (to_transcribe AND old.format = {_TEXT})
                    ))
                OFFSET 0
            )
        ORDER BY last_shown NULLS FIRST LIMIT 1
    ) oldest
    LIMIT 1
) unread
""")

NEW_ADS = text(f"""
SELECT kept.*, advertisers.name, {CONTENT_COLUMNS}
{_ASKED}
CROSS JOIN unnest(CAST(:formats AS smallint[])) AS wanted (format)
CROSS JOIN LATERAL (
    SELECT recent.*, count(*) OVER () AS counted FROM (
        SELECT * FROM ads
        WHERE format = wanted.format AND domain = asked.domain AND first_shown >= asked.start
        ORDER BY first_shown DESC NULLS LAST, advertiser_id, creative_id LIMIT :recent
    ) recent
    WHERE first_fetch_id > asked.base AND first_fetch_id <= asked.latest
    ORDER BY first_shown DESC, advertiser_id, creative_id LIMIT :count
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{JOIN_CONTENT_SQL}
ORDER BY kept.first_shown DESC, kept.advertiser_id, kept.creative_id
""")

WORDINGS = text(f"""
SELECT fetch_id, known_at, read_ads, kept.*, advertisers.name, {CONTENT_COLUMNS}
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
CROSS JOIN LATERAL (
    SELECT * FROM events, unnest(creative_ids) AS creative_id
    WHERE domain = asked.domain AND is_news AND known_at > :since
        AND kind IN ('wording_new', 'wording_changed')
    ORDER BY known_at DESC LIMIT :count
) told
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE domain = asked.domain AND advertiser_id = told.advertiser_id
        AND creative_id = told.creative_id
    OFFSET 0
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{JOIN_CONTENT_SQL}
ORDER BY kept.first_shown DESC, kept.advertiser_id, kept.creative_id
""")

NEWCOMERS = text(f"""
SELECT asked.domain, came.*
{_ASKED}
JOIN unnest(CAST(:domains AS text[]), CAST(:firsts AS bigint[])) AS compared (domain, id)
    USING (domain)
CROSS JOIN LATERAL (
    SELECT DISTINCT ON (advertiser_id) advertiser_id, fetch_id AS found_in,
        {start_of_sql("away_since")} AS away_since, fetch_id <= compared.id AS is_first
    FROM events
    WHERE domain = asked.domain AND is_news AND kind = 'advertiser_active'
        AND fetch_id > asked.base AND fetch_id <= asked.latest
    ORDER BY advertiser_id, fetch_id DESC LIMIT :count
) came
""")

GONE = text(f"""
SELECT asked.domain, gone.advertiser_id
FROM unnest(CAST(:domains AS text[]), CAST(:then AS date[]), CAST(:now AS date[]))
    AS asked (domain, "then", now)
CROSS JOIN LATERAL (
    SELECT advertiser_id FROM domain_advertisers
    WHERE domain = asked.domain
        AND {archive_day_sql("last_shown")} > "then" - {ACTIVE_PERIOD.days}
        AND {archive_day_sql("last_shown")} <= now - {ACTIVE_PERIOD.days}
    ORDER BY ads DESC, advertiser_id LIMIT :count
) gone
""")


_NAMES = text(f"SELECT domain FROM ({followed_domains_sql(':user')}) followed ORDER BY domain")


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


def read_watch_list(connection: Connection, user_id: int, since: datetime) -> WatchList:
    """Return what is new on the domains that a person watches."""
    watched = watched_by(connection, user_id)
    return WatchList(
        now=read_now(connection),
        pages=pages_read(connection, user_id),
        news=_read_news(connection, watched, since, viewer=user_id),
        count=len(watched),
        look_ups=read_look_ups(connection, user_id),
    )


def forecast_of_list(connection: Connection, list_id: int) -> timedelta | None:
    """Return how long a list's checks take; None if the rate limit does not decide that."""
    last = read_last_forecast(connection, list_id)
    return last.end if last else None


def affordable(connection: Connection, due: Iterable[DueDomain], share: float) -> list[DueDomain]:
    """Return the checks that may start now, as `Debts.choose` does."""
    waiting = list(due)
    return Debts(connection, share).choose(waiting) if waiting and share < inf else waiting
