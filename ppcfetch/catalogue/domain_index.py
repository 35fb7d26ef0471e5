"""List the domains that visitors can browse on the start page, the index page and the sitemap.

A visitor can page through the domains by name, or by their number of running ads (those shown
within three days). A domain appears if it has ads and no operator has unlisted it. After each
complete check, its running ads are counted and stored in `domain_activity`.

A page continues after the last domain of the previous page, so the last page costs no more than the
first. Lists by name read `domain_advertisers`, which has no rows for the many imported domains that
are unchecked or have no ads.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from typing import Any

import msgspec
from sqlalchemy import Connection, Row

from ppcfetch.ad_volume.busiest import first_recent_day
from ppcfetch.ad_volume.running import RunningAds
from ppcfetch.catalogue.extent import EXTENT_COLUMNS, JOIN_COUNT_SQL, RunningCount, extents_of
from ppcfetch.catalogue.titles import read_advertiser_names
from ppcfetch.days import start_of_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.infrastructure.database.sql import run_sql

_IS_LISTED_SQL = t"""
    {is_domain_sql(t"domain")}  -- and not an advertiser's ID
    AND domain NOT IN (SELECT domain FROM unlisted_domains)
"""
_MAX_BIGINT = 2**63 - 1
_RUNNING_ADS_DECODER = msgspec.json.Decoder(RunningAds)


@dataclass(frozen=True, slots=True)
class _IndexRow:
    domain: DomainName
    checked_at: datetime | None
    """The time of the counted check, or else of the last complete one; None if there is neither."""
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
    after_ads, after_domain = after or (_MAX_BIGINT, "")
    # The order is by falling count, then by rising name. The count is negated throughout, so
    # that both keys rise, and one row comparison can find the start of the page in the index.
    select_page = t"""
        SELECT domain FROM domain_activity
        WHERE (-running_ads, domain) > (-CAST({after_ads} AS bigint), {after_domain})
            AND -running_ads <= -CAST({min_ads} AS bigint)  -- At least min_ads are running.
            AND {_IS_LISTED_SQL}
            AND (SELECT ads > 0 FROM domains WHERE domains.domain = domain_activity.domain)
        ORDER BY -running_ads, domain
        LIMIT {count}
    """
    # `plan_once` keeps a generic query plan. A plan for the actual values would read and sort all
    # remaining rows on the last few pages.
    return run_sql(connection, select_page, plan_once=True).scalars().all()


def read_busiest_listed(connection: Connection, count: int, today: date) -> Sequence[str]:
    """Return the domains with the most running ads, using outdated counts only to fill up."""
    first_day = first_recent_day(today)
    select_recently_counted = t"""
        SELECT domain
        FROM domain_activity
        JOIN domains USING (domain)
        WHERE domain_activity.checked_on >= {first_day}
            -- The day of the count has no index, but the time of the check has. So if recent checks
            -- are few, the planner can start from them instead of reading every outdated count.
            AND domains.checked_at >= {start_of_sql(t"CAST({first_day} AS date)")}
            AND -running_ads < 0  -- Some ads are running. The index has the negated count.
            AND domains.ads > 0
            AND {_IS_LISTED_SQL}
        ORDER BY -running_ads, domain
        LIMIT {count}
    """
    recently_counted = run_sql(connection, select_recently_counted).scalars().all()
    if len(recently_counted) == count:
        return recently_counted

    busiest = list(recently_counted)
    for domain in read_by_running_ads(connection, count, min_ads=1):
        if domain not in recently_counted:
            busiest.append(domain)
    return busiest[:count]


def read_by_name(connection: Connection, count: int, after: str = "") -> dict[str, datetime | None]:
    """Return the next domains alphabetically, mapped to the time of their last complete check."""
    select_page = t"""
        SELECT domain, (SELECT checked_at FROM domains WHERE domains.domain = listed.domain)
        FROM (
            SELECT DISTINCT domain FROM domain_advertisers
            WHERE domain > {after} AND ads > 0 AND {_IS_LISTED_SQL}
            ORDER BY domain LIMIT {count}
        ) listed
        ORDER BY domain
    """
    return dict(run_sql(connection, select_page).all())


def read_recently_checked(
    connection: Connection, count: int
) -> Sequence[tuple[DomainName, datetime]]:
    """Return the domains with the latest complete checks, each with the time of that check."""
    select_latest = t"""
        SELECT domain, checked_at FROM domains
        WHERE checked_at IS NOT NULL AND ads > 0 AND {_IS_LISTED_SQL}
        ORDER BY checked_at DESC LIMIT {count}
    """
    rows = run_sql(connection, select_latest)
    return [(DomainName(row.domain), row.checked_at) for row in rows]


def read_page_breaks(connection: Connection, size: int) -> Sequence[str]:
    """Return the `after` values for page 2 onwards of `read_by_name`. This reads every domain."""
    # Find the first domain of each later page, and return the domain before it. With 50 domains on
    # a page, those are the 50th, the 100th and so on, but never the very last domain.
    select_breaks = t"""
        SELECT previous_domain
        FROM (
            SELECT lag(domain) OVER by_name AS previous_domain,
                row_number() OVER by_name - 1 AS domains_before
            FROM (
                SELECT DISTINCT domain FROM domain_advertisers WHERE ads > 0 AND {_IS_LISTED_SQL}
            ) listed
            WINDOW by_name AS (ORDER BY domain)
        ) numbered
        WHERE domains_before > 0 AND domains_before % {size} = 0
        ORDER BY domains_before
    """
    return run_sql(connection, select_breaks).scalars().all()


def read_index_rows(connection: Connection, domains: Sequence[str]) -> Sequence[_IndexRow]:
    """Return the index page's row for each stored domain, in the given order."""
    domain_array = t"CAST({list(domains)} AS text[])"
    select_domains = t"""
        SELECT domain, checked_at, {EXTENT_COLUMNS},
            CAST(activity.running AS text) AS running_ads_json,
            (
                SELECT advertiser_id FROM domain_advertisers
                WHERE domain = domains.domain
                ORDER BY ads DESC, advertiser_id
                LIMIT 1
            ) AS advertiser_with_most_ads
        FROM domains
        {JOIN_COUNT_SQL}
        LEFT JOIN LATERAL (
            SELECT running FROM domain_activity
            WHERE domain = domains.domain
            OFFSET 0  -- Forces one index look-up for each domain.
        ) activity ON true
        WHERE domain = ANY({domain_array})
        ORDER BY array_position({domain_array}, domain)
    """
    rows = run_sql(connection, select_domains).all()
    advertiser_ids = [_largest_advertiser(row) for row in rows]
    names = read_advertiser_names(connection, set(filter(None, advertiser_ids)))
    extents = extents_of(connection, rows)

    index_rows = []
    for row, advertiser_id in zip(rows, advertiser_ids, strict=True):
        domain = DomainName(row.domain)
        extent = extents[row.domain]
        index_row = _IndexRow(
            domain=domain,
            checked_at=extent.time_of_count(row.checked_at),
            running=extent.running,
            advertiser_id=advertiser_id,
            advertiser_name=names.get(advertiser_id or "", ""),
        )
        index_rows.append(index_row)
    return index_rows


def _largest_advertiser(row: Row[Any]) -> str | None:
    """Return the ID of the advertiser with the most running ads, or else with the most ads."""
    if row.running_ads_json:
        busiest_first = _RUNNING_ADS_DECODER.decode(row.running_ads_json).by_advertiser
        if busiest_first:
            return next(iter(busiest_first))
    advertiser_id: str | None = row.advertiser_with_most_ads
    return advertiser_id


def is_any_unlisted(connection: Connection, domains: Collection[str]) -> bool:
    """Return whether an operator has unlisted any of the domains."""
    names = list(domains)
    query = t"""
        SELECT EXISTS (SELECT FROM unlisted_domains WHERE domain = ANY(CAST({names} AS text[])))
    """
    return bool(run_sql(connection, query, plan_once=True).scalar())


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
