"""An advertiser's page: every domain that it pays for, and what its ads say there."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from operator import attrgetter
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.catalogue.ads import CONTENT, WITH_CONTENT, newest_ads, stored_ad
from ppcfetch.catalogue.figures import Figures
from ppcfetch.catalogue.payers import has_name_of
from ppcfetch.catalogue.search.names import AdvertiserHit, find_advertisers
from ppcfetch.catalogue.several import ACTIVE_AFTER, figures_of_all
from ppcfetch.catalogue.views import AdQuery, AdSort, StoredAd
from ppcfetch.days import archive_day_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.errors import NotFound
from ppcfetch.text.folding import fold

DOMAINS = 50
"""Domains that are listed."""
ADS_LOOKED_AT = 100
"""Ads of each domain among which the most frequent wording is looked for."""
DOMAINS_WITH_NEWEST, NEWEST = 4, 60
"""From how many domains the newest ads are shown, and how many are read altogether."""
NAMESAKES = 10

_ADVERTISER = text(f"""
SELECT of_all.advertiser_id, of_all.name, CAST(coalesce(sum(held.ads), 0) AS bigint) AS ads,
    count(held.domain) AS domains,
    count(held.domain) FILTER (
        WHERE {archive_day_sql("held.last_shown")} > {ACTIVE_AFTER}
    ) AS active_domains,
    clock_timestamp() AS now
FROM advertisers of_all
LEFT JOIN domain_advertisers held ON held.advertiser_id = of_all.advertiser_id
    AND {is_domain_sql("held.domain")}
LEFT JOIN LATERAL (
    SELECT domain, checked_at FROM domains WHERE domain = held.domain OFFSET 0
) domains ON true
WHERE of_all.advertiser_id = :advertiser
GROUP BY of_all.advertiser_id
""")  # noqa: S608 -- our own names

# For each domain one ad with the most frequent wording among the newest ones there.
_DOMAINS = text(f"""
WITH paid AS MATERIALIZED (
    SELECT domain, ads, first_shown, last_shown FROM domain_advertisers
    WHERE advertiser_id = :advertiser AND {is_domain_sql("domain")}
    ORDER BY ads DESC, domain LIMIT :count
)
SELECT paid.domain AS paid_domain, paid.ads AS paid_ads, paid.first_shown AS since,
    paid.last_shown AS until, EXISTS (
        SELECT FROM ad_days WHERE domain = paid.domain AND advertiser_id = :advertiser
            AND day = '-infinity' AND started > 0
    ) AS undated, (
        SELECT (
            SELECT coalesce(sum(CAST(value AS integer)), 0)
            FROM json_each_text(running -> 'ads' -> CAST(:advertiser AS text))
        ) FROM domain_activity
        WHERE domain = paid.domain AND CAST(running ->> 'fetch_id' AS bigint) = fetch_id
    ) AS running_ads, places.found AS places, kept.*, advertisers.name, {CONTENT}
FROM paid
LEFT JOIN LATERAL (
    SELECT wording, min(creative_id) AS creative_id FROM (
        SELECT wording, creative_id FROM ad_content
        WHERE domain = paid.domain AND advertiser_id = :advertiser LIMIT :looked_at
    ) newest
    WHERE wording IS NOT NULL GROUP BY wording ORDER BY count(*) DESC, wording LIMIT 1
) usual ON true
LEFT JOIN LATERAL (
    SELECT array_agg(DISTINCT place) AS found FROM (
        SELECT countries FROM ad_content
        WHERE domain = paid.domain AND advertiser_id = :advertiser LIMIT :looked_at
    ) newest CROSS JOIN LATERAL unnest(countries) AS place
) places ON true
LEFT JOIN LATERAL (
    SELECT * FROM ads WHERE domain = paid.domain AND advertiser_id = :advertiser
        AND creative_id = usual.creative_id
    OFFSET 0
) kept ON true
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{WITH_CONTENT}
""")  # noqa: S608 -- our own names


@dataclass(frozen=True, slots=True)
class PaidDomain:
    """One of the domains that an advertiser pays for."""

    domain: DomainName
    ads: int
    figures: Figures
    first_shown: datetime | None
    last_shown: datetime | None
    usual: StoredAd | None
    """An ad with the most frequent wording; None if no words were read."""
    countries: Sequence[str]
    """Where its ads were shown, as far as is known."""
    has_its_name: bool
    """Whether the advertiser is called like the domain."""
    may_be_earlier: bool
    """Whether some of its ads have no first date, so that they may be older than `first_shown`."""
    running: int | None = None
    """Its running ads at the domain's last count; None if that has not stored them."""


@dataclass(frozen=True, slots=True)
class AdvertiserPage:
    """What is stored about an advertiser."""

    advertiser_id: str
    name: str | None
    now: datetime
    ads: int
    domain_count: int
    active_domains: int
    """Domains with ads that were active at their last check."""
    domains: Sequence[PaidDomain]
    """Those with the most ads; the most active first."""
    newest: Sequence[StoredAd]
    namesakes: Sequence[AdvertiserHit]
    """Other accounts with the same name."""


def read_advertiser(connection: Connection, advertiser_id: str) -> AdvertiserPage:
    """Return an advertiser with the domains that have most of its ads. Raises: NotFound."""
    values = {"advertiser": advertiser_id, "count": DOMAINS, "looked_at": ADS_LOOKED_AT}
    row = connection.execute(_ADVERTISER, values).one_or_none()
    if row is None:
        raise NotFound(f"there is no advertiser {advertiser_id} here")
    rows = connection.execute(_DOMAINS, values).all()
    figures = figures_of_all(
        connection, [DomainName(one.paid_domain) for one in rows], advertiser_id
    )
    domains = sorted(
        (_paid(one, figures[DomainName(one.paid_domain)], row.name) for one in rows),
        key=lambda paid: (-paid.figures.active, -paid.ads, paid.domain.name),
    )
    return AdvertiserPage(
        advertiser_id=row.advertiser_id,
        name=row.name,
        now=row.now,
        ads=row.ads,
        domain_count=row.domains,
        active_domains=row.active_domains,
        domains=domains,
        newest=_newest(connection, domains, advertiser_id),
        namesakes=_namesakes(connection, row),
    )


def _paid(row: Row[Any], figures: Figures, name: str | None) -> PaidDomain:
    domain = DomainName(row.paid_domain)
    return PaidDomain(
        domain=domain,
        ads=row.paid_ads,
        figures=figures,
        first_shown=row.since,
        last_shown=row.until,
        usual=None if row.creative_id is None else stored_ad(row),
        countries=row.places or (),
        has_its_name=has_name_of(name, domain),
        may_be_earlier=row.undated,
        running=row.running_ads,
    )


def _newest(
    connection: Connection, domains: Sequence[PaidDomain], advertiser_id: str
) -> Sequence[StoredAd]:
    """Return the newest ads on the domains where most ads are new, the newest first.

    Those that cannot be seen yet are left out if others can.
    """
    busiest = sorted(
        domains, key=lambda paid: (paid.figures.new, paid.figures.active), reverse=True
    )[:DOMAINS_WITH_NEWEST]
    found = [
        stored
        for paid in busiest
        for stored in newest_ads(
            connection,
            AdQuery(paid.domain, None, advertiser_id, AdSort.FIRST_SHOWN),
            NEWEST // len(busiest),
        )
        if stored.ad.first_shown is not None
    ]
    visible = [one for one in found if one.content.picture or one.content.wording]
    return sorted(visible or found, key=attrgetter("ad.first_shown"), reverse=True)


def _namesakes(connection: Connection, row: Row[Any]) -> Sequence[AdvertiserHit]:
    if not row.name:
        return ()
    hits = find_advertisers(connection, row.name, NAMESAKES + 1)
    same = [hit for hit in hits if fold(hit.name or "") == fold(row.name)]
    return [hit for hit in same if hit.advertiser_id != row.advertiser_id]
