"""Find the domains that an advertiser's ads lead to, from the URLs in the ads themselves.

The advertiser's page needs this because Google's ad archive lists its ads without a domain.
"""

from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection

from ppcfetch.catalogue.figures import AsOf, Shown
from ppcfetch.days import end_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql

MAX_NAMED_DOMAINS = 50


@dataclass(frozen=True, slots=True)
class NamedDomain:
    """A domain in the display URL or landing page of ads."""

    domain: DomainName
    ads: int
    active: int
    last_shown: datetime | None
    usual: str | None
    """The most frequent headline of these ads."""
    is_exact: bool
    """False if the domain is known only from OCR."""


@dataclass(frozen=True, slots=True)
class NamedDomains:
    """The domains named in an advertiser's ads, as far as their content has been read."""

    rows: tuple[NamedDomain, ...] = ()
    """At most `MAX_NAMED_DOMAINS`, the most active first."""
    count: int = 0
    active: int = 0
    """The number of domains that active ads name."""
    ads: int = 0
    """The number of ads that name a domain."""


def read_named_domains(connection: Connection, advertiser_id: str, as_of: AsOf) -> NamedDomains:
    """Count the ads that are stored under an advertiser, by the domain that they name."""
    active_after = as_of.bounds(Shown.ACTIVE).last_after
    # One row per domain that the ads name. Each row also carries the totals over all domains.
    query = t"""
        SELECT *,
            count(*) OVER () AS domains,
            count(*) FILTER (WHERE active > 0) OVER () AS active_domains,
            CAST(sum(ads) OVER () AS bigint) AS all_ads
        FROM (
            SELECT named_domain,
                count(*) AS ads,
                count(*) FILTER (WHERE last_shown > {active_after}) AS active,
                max(last_shown) AS last_shown,
                bool_or(source = 'script') IS TRUE AS is_exact,
                mode() WITHIN GROUP (ORDER BY coalesce(headline, description) COLLATE "C") AS usual
            FROM ad_content
            CROSS JOIN LATERAL (
                SELECT first_shown, last_shown FROM ads
                WHERE domain = {advertiser_id} AND advertiser_id = {advertiser_id}
                    AND creative_id = ad_content.creative_id
                OFFSET 0  -- Forces one index look-up per ad.
            ) ad
            WHERE domain = {advertiser_id} AND named_domain IS NOT NULL
                AND (first_shown > CAST({end_of(as_of.until)} AS timestamptz)) IS NOT TRUE
            GROUP BY named_domain
        ) named
        ORDER BY active DESC, ads DESC, named_domain
        LIMIT {MAX_NAMED_DOMAINS}
    """
    rows = run_sql(connection, query).all()
    if not rows:
        return NamedDomains()
    domains = tuple(
        NamedDomain(
            DomainName(row.named_domain),
            row.ads,
            row.active,
            row.last_shown,
            row.usual,
            row.is_exact,
        )
        for row in rows
    )
    return NamedDomains(domains, rows[0].domains, rows[0].active_domains, rows[0].all_ads)
