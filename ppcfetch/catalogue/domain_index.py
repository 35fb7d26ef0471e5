"""List the domains that visitors can browse on the start page, the index page and the sitemap.

A domain appears if it has ads and no operator has unlisted it. Its running ads (shown within three
days) are counted after each complete check.

Lists use keyset pagination, so the last page costs no more than the first. Lists by name read
`domain_advertisers`, which has no rows for the many imported domains that are unchecked or have no
ads.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from typing import Any

import msgspec
from sqlalchemy import Connection, Row

from ppcfetch.ad_volume.busiest import first_recent_day
from ppcfetch.ad_volume.running import RunningAds
from ppcfetch.catalogue.extent import RunningCount, read_extents
from ppcfetch.catalogue.titles import read_advertiser_names
from ppcfetch.days import start_of_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.infrastructure.database.sql import run_sql

_IS_LISTED_SQL = (
    t"{is_domain_sql(t'domain')} AND domain NOT IN (SELECT domain FROM unlisted_domains)"
)
_MAX_BIGINT = 2**63 - 1


_RUNNING_ADS_DECODER = msgspec.json.Decoder(RunningAds)


@dataclass(frozen=True, slots=True)
class _IndexRow:
    domain: DomainName
    checked_at: datetime | None
    """None until a check is complete."""
    running: RunningCount | None
    """None until the domain's running ads have been counted."""
    advertiser_id: str | None
    """The advertiser with the most running ads, or else with the most ads."""
    advertiser_name: str
    """Empty if the name is hidden or unknown."""


def read_by_running_ads(
    connection: Connection, count: int, after: tuple[int, str] | None = None, *, min_ads: int = 0
) -> Sequence[str]:
    """Return a page of the domains with `min_ads` or more running ads, the busiest first.

    `after` is the (running ads, name) of the previous page's last domain. Domains whose running ads
    have not been counted yet are omitted.
    """
    running, domain = after or (_MAX_BIGINT, "")
    # `plan_once` keeps a generic query plan. A plan for the actual values would read and sort all
    # remaining rows on the last few pages. Negating the count lets one row comparison cover both
    # keys.
    query = t"""
        SELECT domain FROM domain_activity counted
        WHERE (-running_ads, domain) > (-CAST({running} AS bigint), {domain})
            AND -running_ads <= -CAST({min_ads} AS bigint) AND {_IS_LISTED_SQL}
            AND (SELECT ads > 0 FROM domains WHERE domains.domain = counted.domain)
        ORDER BY -running_ads, domain LIMIT {count}
    """
    return run_sql(connection, query, plan_once=True).scalars().all()


def read_busiest_listed(connection: Connection, count: int, today: date) -> Sequence[str]:
    """Return the domains with the most running ads, using outdated counts only to fill up."""
    first_day = first_recent_day(today)
    # `checked_on` has no index. With `checked_at`, the planner can start from the recent checks if
    # those are few, instead of reading every outdated count.
    query = t"""
        SELECT domain FROM domain_activity JOIN domains USING (domain)
        WHERE checked_on >= {first_day}
            AND checked_at >= {start_of_sql(t"CAST({first_day} AS date)")}
            AND -running_ads < 0 AND ads > 0 AND {_IS_LISTED_SQL}
        ORDER BY -running_ads, domain LIMIT {count}
    """
    recent = run_sql(connection, query).scalars().all()
    if len(recent) == count:
        return recent
    of_any_age = read_by_running_ads(connection, count, min_ads=1)
    return list(dict.fromkeys([*recent, *of_any_age]))[:count]


def read_by_name(connection: Connection, count: int, after: str = "") -> dict[str, datetime | None]:
    """Return the next domains alphabetically, mapped to the time of their last complete check."""
    query = t"""
        SELECT domain, (SELECT checked_at FROM domains WHERE domains.domain = listed.domain)
        FROM (
            SELECT DISTINCT domain FROM domain_advertisers
            WHERE domain > {after} AND ads > 0 AND {_IS_LISTED_SQL}
            ORDER BY domain LIMIT {count}
        ) listed
        ORDER BY domain
    """
    return dict(run_sql(connection, query).all())


def read_recently_checked(
    connection: Connection, count: int
) -> Sequence[tuple[DomainName, datetime]]:
    """Return the domains with the latest complete checks, each with the time of that check."""
    query = t"""
        SELECT domain, checked_at FROM domains
        WHERE checked_at IS NOT NULL AND ads > 0 AND {_IS_LISTED_SQL}
        ORDER BY checked_at DESC LIMIT {count}
    """
    rows = run_sql(connection, query)
    return [(DomainName(row.domain), row.checked_at) for row in rows]


def read_page_breaks(connection: Connection, size: int) -> Sequence[str]:
    """Return the `after` values for page 2 onwards of `read_by_name`. This reads every domain."""
    # The last domain of each page, except for the final page.
    query = t"""
        SELECT previous FROM (
            SELECT lag(domain) OVER by_name AS previous, row_number() OVER by_name - 1 AS place
            FROM (
                SELECT DISTINCT domain FROM domain_advertisers WHERE ads > 0 AND {_IS_LISTED_SQL}
            ) listed
            WINDOW by_name AS (ORDER BY domain)
        ) numbered
        WHERE place > 0 AND place % {size} = 0 ORDER BY place
    """
    return run_sql(connection, query).scalars().all()


def read_index_rows(connection: Connection, domains: Sequence[str]) -> Sequence[_IndexRow]:
    """Return the index page's row for each stored domain, in the given order."""
    # `running` is JSON with the running ads per advertiser. OFFSET 0 forces one look-up per domain.
    query = t"""
        SELECT domain, checked_at, CAST(running AS text), (
            SELECT advertiser_id FROM domain_advertisers WHERE domain = domains.domain
            ORDER BY ads DESC, advertiser_id LIMIT 1
        ) AS with_most_ads
        FROM domains LEFT JOIN LATERAL (
            SELECT running FROM domain_activity WHERE domain = domains.domain OFFSET 0
        ) counted ON true
        WHERE domain = ANY(CAST({list(domains)} AS text[]))
        ORDER BY array_position(CAST({list(domains)} AS text[]), domain)
    """
    rows = run_sql(connection, query).all()
    advertiser_ids = [_largest_advertiser(row) for row in rows]
    names = read_advertiser_names(connection, set(filter(None, advertiser_ids)))
    extents = read_extents(connection, list(map(DomainName, domains)))
    return [
        _IndexRow(
            domain=DomainName(row.domain),
            checked_at=extents[DomainName(row.domain)].time_of_count(row.checked_at),
            running=extents[DomainName(row.domain)].running,
            advertiser_id=advertiser_id,
            advertiser_name=names.get(advertiser_id or "", ""),
        )
        for row, advertiser_id in zip(rows, advertiser_ids, strict=True)
    ]


def without_unlisted(connection: Connection, domains: Collection[str]) -> Sequence[DomainName]:
    """Filter out the domains that an operator has unlisted."""
    unlisted = _read_unlisted(connection, domains)
    return [DomainName(domain) for domain in domains if domain not in unlisted]


def is_any_unlisted(connection: Connection, domains: Collection[str]) -> bool:
    """Return whether an operator has unlisted any of the domains."""
    return bool(_read_unlisted(connection, domains))


def awaits_count(connection: Connection, domains: Collection[str]) -> bool:
    """Return whether any of the domains is being checked, or its ads are about to be counted."""
    names = list(domains)
    # `fetches` has one row per check, and the 'activity' task counts the running ads afterwards.
    query = t"""
        SELECT EXISTS (
            SELECT FROM fetches WHERE state = 'active' AND domain = ANY(CAST({names} AS text[]))
            UNION ALL
            SELECT FROM event_queue
            WHERE task = 'activity' AND domain = ANY(CAST({names} AS text[]))
        )
    """
    return bool(run_sql(connection, query).scalar())


def _read_unlisted(connection: Connection, domains: Collection[str]) -> set[str]:
    names = list(domains)
    query = t"SELECT domain FROM unlisted_domains WHERE domain = ANY(CAST({names} AS text[]))"
    return set(run_sql(connection, query).scalars())


def _largest_advertiser(row: Row[Any]) -> str | None:
    # `by_advertiser` has the advertiser with the most running ads first.
    running = _RUNNING_ADS_DECODER.decode(row.running).by_advertiser if row.running else {}
    return next(iter(running), row.with_most_ads)
