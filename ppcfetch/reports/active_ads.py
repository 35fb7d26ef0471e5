"""Count each domain's active ads at the end of a period, for list overviews and client reports.

An ad is active on a day if it was shown within the 30 days up to that day.
"""

from collections.abc import Mapping, Sequence
from datetime import date

from sqlalchemy import Connection

from ppcfetch.catalogue.figures import AsOf
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.queries.takedowns import read_removal_days
from ppcfetch.reports.period import ReportPeriod


def count_active_ads(
    connection: Connection, domains: Sequence[DomainName], period: ReportPeriod
) -> Mapping[DomainName, int]:
    """Return each domain's active ads at the end of a period, or at its last check before that.

    Domains that have not been checked since the period began are left out.
    """
    names = [domain.name for domain in domains]
    select_checked_domains = t"""
        SELECT domain, checked_at
        FROM domains
        WHERE domain = ANY(CAST({names} AS text[])) AND checked_at >= {period.start}
    """
    rows = run_sql(connection, select_checked_domains, plan_once=True)
    last_days = {row.domain: min(archive_day(row.checked_at), period.last) for row in rows}

    removal_days = read_removal_days(connection, last_days)
    cutoffs = []
    for name, day in last_days.items():
        removed_on = removal_days.get(name, date.max)
        cutoffs.append(AsOf(day, day, removed_on if removed_on <= day else None).active_cutoff)

    # Count like `recent_counts_sql`: ads last shown after the cutoff, minus ads begun afterwards.
    select_counts = t"""
        SELECT domain, (
            SELECT coalesce(sum(ended - CASE WHEN day > last_day THEN started ELSE 0 END), 0)
            FROM ad_days
            WHERE domain = requested.domain
                AND advertiser_id = ''  -- The totals of all advertisers.
                AND day > cutoff
        ) AS active
        FROM unnest(
            CAST({list(last_days)} AS text[]),
            CAST({list(last_days.values())} AS date[]),
            CAST({cutoffs} AS date[])
        ) AS requested (domain, last_day, cutoff)
    """
    rows = run_sql(connection, select_counts, plan_once=True)
    return {DomainName(row.domain): int(row.active) for row in rows}
