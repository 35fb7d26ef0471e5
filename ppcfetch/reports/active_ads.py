"""Count each domain's active ads at the end of a period, for list overviews and client reports.

An ad is active on a day if it was shown within the 30 days up to that day.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date

from sqlalchemy import Connection

from ppcfetch.catalogue.figures import AsOf
from ppcfetch.days import ACTIVE_PERIOD, archive_day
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
    rows = run_sql(connection, select_checked_domains)
    last_days = {row.domain: min(archive_day(row.checked_at), period.last) for row in rows}

    checked_names = list(last_days)
    select_daily_counts = t"""
        SELECT requested.domain, counted.*
        FROM unnest(CAST({checked_names} AS text[])) AS requested (domain)
        CROSS JOIN LATERAL (
            SELECT day, CAST(sum(started) AS bigint) AS started, CAST(sum(ended) AS bigint) AS ended
            FROM ad_days
            WHERE domain = requested.domain
                AND advertiser_id = ''  -- The totals of all advertisers.
                AND day > {period.first - ACTIVE_PERIOD}
            GROUP BY day
        ) counted
    """
    daily_counts = defaultdict(list)
    for domain, day, started, ended in run_sql(connection, select_daily_counts):
        daily_counts[domain].append((day, started, ended))
    removal_days = read_removal_days(connection, last_days)
    return {
        DomainName(name): _active_on(last, daily_counts[name], removal_days.get(name, date.max))
        for name, last in last_days.items()
    }


def _active_on(day: date, days: Sequence[tuple[date, int, int]], taken_down: date) -> int:
    """Count like `recent_counts_sql`: ads last shown after the cutoff, minus ads begun after `day`.

    Each entry of `days` is (date, ads first shown, ads last shown).
    """
    cutoff = AsOf(day, day, taken_down if taken_down <= day else None).active_cutoff
    active = 0
    for when, started, ended in days:
        if when > cutoff:
            active += ended
        if when > day:
            active -= started
    return active
