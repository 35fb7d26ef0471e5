"""Summarise many domains in a table with one row each, for the CLI and the API.

An agency asks for the numbers of its 200 clients' domains at once. Each gets a `DomainOverview`:
say, 120 active ads, of which 4 are new, from 3 advertisers. The module `figures` defines active,
new and gone quiet.
"""

from collections.abc import Sequence
from dataclasses import dataclass, fields, replace
from datetime import date, datetime
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.extent import (
    EXTENT_COLUMNS,
    EXTENT_FIELDS,
    JOIN_COUNT_SQL,
    Extent,
    extents_of,
)
from ppcfetch.catalogue.figures import Figures
from ppcfetch.catalogue.figures_by_domain import ACTIVE_AFTER, read_figures_by_domain
from ppcfetch.days import archive_day_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.infrastructure.database.sql import run_sql

OVERVIEW_BATCH_SIZE = 500
"""This many domains are read per query."""


@dataclass(frozen=True, slots=True)
class DomainOverview:
    """A domain's numbers, as of its last complete check. None means unknown."""

    domain: str
    checked_at: datetime | None
    active: int | None
    new: int | None
    gone_quiet: int | None
    ads: int | None
    advertisers: int | None
    largest_advertiser: str | None
    """The name, or else the ID, of the advertiser with the most active ads."""
    first_shown: date | None
    last_shown: date | None
    active_advertisers: int | None = None
    """How many of the advertisers have active ads."""
    running_ads: int | None = None
    """The latest count of running ads. It may be known before the first check is complete."""
    extent: Extent = Extent()  # noqa: RUF009 - frozen
    """Whether all of the domain's ads are stored, or only a part."""

    @property
    def record(self) -> dict[str, Any]:
        """The values of `OVERVIEW_COLUMNS`, by name."""
        return {name: getattr(self, name) for name in _FIGURE_COLUMNS} | self.extent.fields


_FIGURE_COLUMNS = [field.name for field in fields(DomainOverview) if field.name != "extent"]
OVERVIEW_COLUMNS = (*_FIGURE_COLUMNS, *EXTENT_FIELDS)


def read_domain_overviews(
    connection: Connection, domains: Sequence[DomainName]
) -> Sequence[DomainOverview]:
    """Return a row for each domain in the same order, also for those never checked."""
    figures = read_figures_by_domain(connection, domains)
    rows = _read_overview_rows(connection, [domain.name for domain in domains])
    extents = extents_of(connection, rows)
    return [
        _build_overview(domain, row, figures.get(domain, Figures()), extents[domain.name])
        for domain, row in zip(domains, rows, strict=True)
    ]


def _read_overview_rows(connection: Connection, domains: list[str]) -> Sequence[Row[Any]]:
    """Return one row per domain, in the given order."""
    query = t"""
        SELECT requested.domain, domains.checked_at, domains.ads, domains.advertisers,
            {EXTENT_COLUMNS},  -- For `extents_of`.
            {archive_day_sql(t"totals.first_shown")} AS first_shown,
            {archive_day_sql(t"totals.last_shown")} AS last_shown,
            totals.active_advertisers,
            -- The advertiser in the last check's summary, or else the one with the most ads.
            coalesce(advertisers.name, domain_summaries.advertiser_id, largest.advertiser)
                AS advertiser
        FROM unnest(CAST({domains} AS text[])) WITH ORDINALITY
            AS requested (domain, position_in_list)
        LEFT JOIN domains ON domains.domain = requested.domain
        {JOIN_COUNT_SQL}  -- The latest count of running ads, which is part of the extent.
        LEFT JOIN domain_summaries
            ON domain_summaries.domain = requested.domain
            AND domain_summaries.fetch_id = domains.complete_fetch_id
        LEFT JOIN advertisers ON advertisers.advertiser_id = domain_summaries.advertiser_id
        LEFT JOIN LATERAL (
            SELECT min(first_shown) AS first_shown,
                max(last_shown) AS last_shown,
                count(*) FILTER (
                    WHERE {archive_day_sql(t"last_shown")} > {ACTIVE_AFTER}
                ) AS active_advertisers
            FROM domain_advertisers
            WHERE domain = requested.domain
        ) totals ON true
        LEFT JOIN LATERAL (
            SELECT coalesce(name, advertiser_id) AS advertiser
            FROM domain_advertisers
            LEFT JOIN advertisers USING (advertiser_id)
            WHERE domain = requested.domain AND ads > 0
            ORDER BY ads DESC, advertiser_id
            LIMIT 1
        ) largest ON true
        ORDER BY requested.position_in_list
    """
    return run_sql(connection, query).all()


def _build_overview(
    domain: DomainName, row: Row[Any], counts: Figures, extent: Extent
) -> DomainOverview:
    overview = DomainOverview(
        domain=domain.name,
        checked_at=None,
        active=None,
        new=None,
        gone_quiet=None,
        ads=None,
        advertisers=None,
        largest_advertiser=row.advertiser,
        first_shown=row.first_shown,
        last_shown=row.last_shown,
        running_ads=extent.running_ads,
        extent=extent,
    )
    # The time at which the running ads were counted, or else that of the last complete check.
    checked_at = extent.time_of_count(row.checked_at)
    if checked_at is None:
        return overview

    return replace(
        overview,
        checked_at=checked_at.replace(microsecond=0),
        active=counts.active,
        new=counts.new,
        gone_quiet=extent.gone_quiet(counts.quiet),  # 0 if the check may have missed running ads.
        ads=row.ads,
        advertisers=row.advertisers,
        active_advertisers=row.active_advertisers,
    )


def checked_domains(connection: Connection, after: str = "") -> Sequence[DomainName]:
    """Return the next batch of domains that have a complete check, in alphabetical order."""
    query = t"""
        SELECT domain FROM domains
        WHERE domain > {after} AND checked_at IS NOT NULL AND {is_domain_sql(t"domain")}
        ORDER BY domain LIMIT {OVERVIEW_BATCH_SIZE}
    """
    return list(map(DomainName, run_sql(connection, query).scalars()))


def read_checked_advertisers(connection: Connection) -> Sequence[str]:
    """Return the IDs of the advertisers that were checked by themselves, and have stored ads."""
    query = t"""
        SELECT domain FROM domains WHERE ads > 0 AND NOT ({is_domain_sql(t"domain")})
        ORDER BY domain
    """
    return run_sql(connection, query).scalars().all()
