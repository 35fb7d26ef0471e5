"""Load the data for an advertiser's page: the domains that it advertises, and sample ads.

A user sees that Oak Ltd pays for ads to oak.example, and opens Oak Ltd to learn what else it
advertises. The page lists its domains, each with a typical ad. `Catalogue.advertiser` calls this.

An ad is *active* if it was shown in the 30 days before its domain's last check. A *wording* is a
text that ads share. In the queries, `OFFSET 0` forces one index look-up per row.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from operator import attrgetter
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.ads import CONTENT_COLUMNS, JOIN_CONTENT_SQL, newest_ads, stored_ad
from ppcfetch.catalogue.extent import IS_PARTIAL_SQL, Extent, read_extents
from ppcfetch.catalogue.figures import Figures
from ppcfetch.catalogue.figures_by_domain import ACTIVE_AFTER, read_figures_by_domain
from ppcfetch.catalogue.payers import has_name_of
from ppcfetch.catalogue.search.names import MAX_CANDIDATES, AdvertiserHit, find_advertisers
from ppcfetch.catalogue.views import AdQuery, AdSort, StoredAd
from ppcfetch.days import archive_day_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.text.folding import fold_text

MAX_PAID_DOMAINS = 50
"""At most this many domains are listed."""
SAMPLE_ADS_PER_DOMAIN = 100
"""This many ads per domain are sampled to find the most frequent wording and the countries."""
DOMAINS_WITH_NEWEST = 4
"""The newest ads are taken from this many domains."""
MAX_LATEST_ADS = 60
"""At most this many newest ads are read from those domains together."""
MAX_NAMESAKES = 10


@dataclass(frozen=True, slots=True)
class PaidDomain:
    """A domain that the advertiser pays to advertise, with a summary of its ads there."""

    domain: DomainName
    ads: int
    figures: Figures
    first_shown: datetime | None
    last_shown: datetime | None
    usual: StoredAd | None
    """An ad with the most frequent wording; None if no ad text is known."""
    countries: Sequence[str]
    """Where its ads were shown, as far as is known."""
    has_its_name: bool
    """Whether the advertiser's name matches the domain, like "Oak Ltd" and oak.example."""
    may_be_earlier: bool
    """Whether some of its ads have no first date, so that they may be older than `first_shown`."""
    running: int | None = None
    """The advertiser's running ads at the domain's last count; None if they were not recorded."""
    extent: Extent = Extent()  # noqa: RUF009 - frozen
    """Whether all of the domain's ads are stored, or only a part."""


@dataclass(frozen=True, slots=True)
class AdvertiserPage:
    """The data for an advertiser's page."""

    advertiser_id: str
    name: str | None
    now: datetime
    ads: int
    domain_count: int
    active_domains: int
    """The number of domains on which it has active ads."""
    domains: Sequence[PaidDomain]
    """The domains on which it has the most ads, sorted by active ads in descending order."""
    newest: Sequence[StoredAd]
    namesakes: Sequence[AdvertiserHit]
    """Other advertisers with the same name."""
    is_partial: bool = False
    """Whether only a part of the ads is stored for any of its domains."""


def read_advertiser(connection: Connection, advertiser_id: str) -> AdvertiserPage:
    """Return an advertiser with the domains that have most of its ads. Raises: NotFound."""
    advertiser = _read_totals(connection, advertiser_id)
    if advertiser is None:
        raise NotFound(f"there is no advertiser {advertiser_id} here")
    rows = _read_paid_domains(connection, advertiser_id)
    names = [DomainName(row.paid_domain) for row in rows]
    figures = read_figures_by_domain(connection, names, advertiser_id)
    extents = read_extents(connection, names)
    domains = []
    for name, row in zip(names, rows, strict=True):
        domains.append(_build_paid_domain(row, figures[name], extents[name], advertiser.name))
    domains.sort(key=lambda paid: (-paid.figures.active, -paid.ads, paid.domain.name))
    return AdvertiserPage(
        advertiser_id=advertiser.advertiser_id,
        name=advertiser.name,
        now=advertiser.now,
        ads=advertiser.ads,
        domain_count=advertiser.domains,
        active_domains=advertiser.active_domains,
        domains=domains,
        newest=_read_newest_ads(connection, domains, advertiser_id),
        namesakes=_find_namesakes(connection, advertiser),
        is_partial=advertiser.is_partial,
    )


def _read_totals(connection: Connection, advertiser_id: str) -> Row[Any] | None:
    """Return the advertiser's name, and its totals over all domains."""
    # The `domain` column can also hold an advertiser's ID, which `is_domain_sql` excludes.
    # `ACTIVE_AFTER` and `IS_PARTIAL_SQL` read the row of `domains`.
    query = t"""
        SELECT advertiser.advertiser_id, advertiser.name,
            CAST(coalesce(sum(paid.ads), 0) AS bigint) AS ads,
            count(paid.domain) AS domains,
            count(paid.domain) FILTER (
                WHERE {archive_day_sql(t"paid.last_shown")} > {ACTIVE_AFTER}
            ) AS active_domains,
            bool_or(domains.is_partial) IS true AS is_partial,
            clock_timestamp() AS now
        FROM advertisers advertiser
        LEFT JOIN domain_advertisers paid ON paid.advertiser_id = advertiser.advertiser_id
            AND {is_domain_sql(t"paid.domain")}
        LEFT JOIN LATERAL (
            SELECT domain, checked_at, {IS_PARTIAL_SQL} AS is_partial FROM domains
            WHERE domain = paid.domain OFFSET 0
        ) domains ON true
        WHERE advertiser.advertiser_id = {advertiser_id}
        GROUP BY advertiser.advertiser_id
    """
    return run_sql(connection, query).one_or_none()


def _read_paid_domains(connection: Connection, advertiser_id: str) -> Sequence[Row[Any]]:
    """Return a row for each of the domains on which the advertiser has the most ads.

    The wording and the countries come from a sample of its ads.
    """
    # `selected` is one ad with the most frequent wording, under the name that the imported
    # fragments expect. Its columns are null if no text is known.
    query = t"""
        WITH paid AS MATERIALIZED (
            SELECT domain, ads, first_shown, last_shown
            FROM domain_advertisers
            WHERE advertiser_id = {advertiser_id} AND {is_domain_sql(t"domain")}
            ORDER BY ads DESC, domain
            LIMIT {MAX_PAID_DOMAINS}
        )
        SELECT paid.domain AS paid_domain,
            paid.ads AS paid_ads,
            paid.first_shown AS paid_since,
            paid.last_shown AS paid_until,
            EXISTS (
                -- The daily counters file ads without a start date under minus infinity.
                SELECT FROM ad_days
                WHERE domain = paid.domain AND advertiser_id = {advertiser_id}
                    AND day = '-infinity' AND started > 0
            ) AS has_undated_ads,
            ({_running_ads_sql(advertiser_id)}) AS running_ads,
            sampled.country_codes AS sampled_countries,
            selected.*, advertisers.name, {CONTENT_COLUMNS}
        FROM paid
        LEFT JOIN LATERAL (
            SELECT wording, min(creative_id) AS creative_id
            FROM ({_sample_sql(advertiser_id, t"wording, creative_id")}) sample
            WHERE wording IS NOT NULL
            GROUP BY wording
            ORDER BY count(*) DESC, wording
            LIMIT 1
        ) most_frequent ON true
        LEFT JOIN LATERAL (
            SELECT array_agg(DISTINCT country) AS country_codes
            FROM ({_sample_sql(advertiser_id, t"countries")}) sample
            CROSS JOIN LATERAL unnest(sample.countries) AS country
        ) sampled ON true
        LEFT JOIN LATERAL (
            SELECT * FROM ads
            WHERE domain = paid.domain AND advertiser_id = {advertiser_id}
                AND creative_id = most_frequent.creative_id
            OFFSET 0
        ) selected ON true
        LEFT JOIN advertisers ON advertisers.advertiser_id = selected.advertiser_id
        {JOIN_CONTENT_SQL}
    """
    return run_sql(connection, query).all()


def _sample_sql(advertiser_id: str, columns: Template) -> Template:
    """Return a subquery for the content of some of the advertiser's ads on `paid.domain`."""
    return t"""
        SELECT {columns} FROM ad_content
        WHERE domain = paid.domain AND advertiser_id = {advertiser_id}
        LIMIT {SAMPLE_ADS_PER_DOMAIN}
    """


def _running_ads_sql(advertiser_id: str) -> Template:
    """Return a subquery for the advertiser's running ads on `paid.domain`, in all formats."""
    return t"""
        SELECT (
            -- The JSON has a count for each advertiser and format.
            SELECT coalesce(sum(CAST(value AS integer)), 0)
            FROM json_each_text(running -> 'ads' -> CAST({advertiser_id} AS text))
        )
        FROM domain_activity
        WHERE domain = paid.domain
            -- JSON that is left over from an older check gives no row.
            AND CAST(running ->> 'fetch_id' AS bigint) = fetch_id
    """


def _build_paid_domain(
    row: Row[Any], figures: Figures, extent: Extent, advertiser_name: str | None
) -> PaidDomain:
    domain = DomainName(row.paid_domain)
    usual_ad = None
    if row.creative_id is not None:
        usual_ad = stored_ad(row)
    return PaidDomain(
        domain=domain,
        ads=row.paid_ads,
        figures=figures,
        first_shown=row.paid_since,
        last_shown=row.paid_until,
        usual=usual_ad,
        countries=row.sampled_countries or (),
        has_its_name=has_name_of(advertiser_name, domain),
        may_be_earlier=row.has_undated_ads,
        running=row.running_ads,
        extent=extent,
    )


def _read_newest_ads(
    connection: Connection, domains: Sequence[PaidDomain], advertiser_id: str
) -> Sequence[StoredAd]:
    """Return the latest ads from the domains with the most new ads, newest first.

    Ads with neither picture nor text are omitted, unless there are no others.
    """
    ranked = sorted(domains, key=attrgetter("figures.new", "figures.active"), reverse=True)
    busiest = ranked[:DOMAINS_WITH_NEWEST]
    ads: list[StoredAd] = []
    for paid in busiest:
        query = AdQuery(paid.domain, advertiser_id=advertiser_id, sort=AdSort.FIRST_SHOWN)
        newest = newest_ads(connection, query, MAX_LATEST_ADS // len(busiest))
        ads += [stored for stored in newest if stored.ad.first_shown is not None]
    visible = [stored for stored in ads if stored.content.picture or stored.content.wording]
    return sorted(visible or ads, key=attrgetter("ad.first_shown"), reverse=True)


def _find_namesakes(connection: Connection, advertiser: Row[Any]) -> Sequence[AdvertiserHit]:
    if not advertiser.name:
        return ()
    # Ask for all candidates, because larger advertisers such as "Oak Shop" match "Oak" too.
    hits = find_advertisers(connection, advertiser.name, MAX_CANDIDATES)
    same_name = [hit for hit in hits if fold_text(hit.name or "") == fold_text(advertiser.name)]
    namesakes = [hit for hit in same_name if hit.advertiser_id != advertiser.advertiser_id]
    return namesakes[:MAX_NAMESAKES]
