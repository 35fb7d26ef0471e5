"""Count the active, new and quiet ads (see `figures`) of many domains in one query.

Each domain's counts refer to the day of its own last complete check.
"""

from collections.abc import Iterable, Mapping

from sqlalchemy import Connection

from ppcfetch.catalogue.figures import ALL_ADVERTISERS, Cutoffs, Figures, recent_counts_sql
from ppcfetch.days import ACTIVE_PERIOD, RECENT_PERIOD, archive_day_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql

# A comparison with `clock_timestamp()`, which is volatile, could not be an index condition.
CHECKED_ON = archive_day_sql(t"coalesce(domains.checked_at, now())")
_TAKEN_DOWN_ON = t"(SELECT max(day) FROM removals WHERE removals.domain = domains.domain)"
ACTIVE_AFTER = t"greatest({CHECKED_ON} - {ACTIVE_PERIOD.days:literal}, {_TAKEN_DOWN_ON})"
"""`AsOf.active_cutoff` for a row of `domains`: ads last shown after this day are active."""

_CUTOFF_COLUMNS = Cutoffs(
    t"bounds.until", t"bounds.new_cutoff", t"bounds.active_cutoff", t"bounds.quiet_cutoff"
)

# Computes each domain's cut-off days: `new_cutoff` is 7 days before its check, `active_cutoff` 30
# and `quiet_cutoff` 37, or later if its ads were taken down.
JOIN_FIGURES_SQL = t"""
CROSS JOIN LATERAL (
    SELECT CAST('infinity' AS date) AS until, greatest(week_ago, taken_down_on) AS new_cutoff,
        greatest(
            week_ago + {RECENT_PERIOD.days:literal} - {ACTIVE_PERIOD.days:literal}, taken_down_on
        ) AS active_cutoff,
        greatest(
            week_ago - {ACTIVE_PERIOD.days:literal},
                CASE WHEN taken_down_on <= week_ago THEN taken_down_on END
        ) AS quiet_cutoff
    FROM (
        SELECT {CHECKED_ON} - {RECENT_PERIOD.days:literal} AS week_ago,
            {_TAKEN_DOWN_ON} AS taken_down_on OFFSET 0
    ) days
) bounds
CROSS JOIN LATERAL (
    SELECT {recent_counts_sql(_CUTOFF_COLUMNS)} FROM ad_days
    WHERE domain = asked.domain AND advertiser_id = asked.advertiser_id
        AND day > bounds.quiet_cutoff
) counted
"""
"""Adds the three counts to a query over `domains` and `asked (domain, advertiser_id)`."""


def read_figures_by_domain(
    connection: Connection, domains: Iterable[DomainName], advertiser_id: str = ALL_ADVERTISERS
) -> Mapping[DomainName, Figures]:
    """Return each domain's counts, optionally for one advertiser. `Figures.total` stays 0."""
    names = [domain.name for domain in domains]
    advertiser_ids = [advertiser_id] * len(names)
    query = t"""
        SELECT asked.domain, asked.advertiser_id, counted.*
        FROM unnest(CAST({names} AS text[]), CAST({advertiser_ids} AS text[]))
            AS asked (domain, advertiser_id)
        JOIN domains ON domains.domain = asked.domain
        {JOIN_FIGURES_SQL}
    """
    return {
        DomainName(row.domain): Figures(active=row.active, new=row.new, quiet=row.quiet)
        for row in run_sql(connection, query)
    }
