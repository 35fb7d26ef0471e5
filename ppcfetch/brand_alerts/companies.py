"""Group what brand alerts have found by company, for the inbox and the review pages.

Ada's alert for "Oak" finds the advertiser Tents Ltd, and also the look-alike domain
`oak-outlet.example`, whose ads Tents Ltd pays for. These are two *suspects*, but one *company*, so
Ada is asked about them together.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.brand_alerts.findings import FINDINGS, IS_AD_OF_FINDING_SQL, Review
from ppcfetch.brand_alerts.mentions import read_own_accounts
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.followed import user_alerts_sql
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.rivalries import read_rivals_of
from ppcfetch.verdicts.rule import YEAR


@dataclass(frozen=True, slots=True)
class Suspect:
    """An advertiser or domain that one alert has found, with the facts to group and rank it."""

    alert_id: int
    brand: str
    target: str
    """The advertiser's ID, or the look-alike domain."""
    company: str
    """The ID of the advertiser. For a look-alike domain, that is its largest advertiser among the
    findings with the same review. If it has none, the domain is a company of its own."""
    brand_ads: int
    """The number of its ads that contain a brand word."""
    has_ads: bool
    is_namesake: bool
    """Whether it probably just shares the name: the brand word is in its name, and it began to
    advertise over a year ago, but never for the brand's domain."""


def read_companies(
    connection: Connection,
    user_id: int,
    review: Review = Review.UNKNOWN,
    alert_id: int | None = None,
) -> Sequence[Sequence[Suspect]]:
    """Return the findings of a user's alerts, or only of `alert_id`, grouped by company.

    Companies with the most ads that use the brand come first; namesakes and companies without ads
    come last.
    """
    companies = defaultdict(list)
    for row in _select_suspects(connection, user_id, review, alert_id):
        companies[row.company].append(Suspect(*row))
    return sorted(companies.values(), key=_sort_key)


def _select_suspects(
    connection: Connection, user_id: int, review: Review, alert_id: int | None
) -> Sequence[Row[*tuple[Any, ...]]]:
    """Return one row per suspect with the given review, with the fields of `Suspect`."""
    has_brand_word_in_name = t"finding.named IS NOT NULL"
    is_old_and_unconnected = t"""(
        SELECT min(advertised.first_shown) < now() - {YEAR}
            AND NOT bool_or(advertised.domain = finding.brand)
        FROM domain_advertisers advertised
        WHERE advertised.advertiser_id = finding.target
    ) IS true"""
    suspects_query = t"""
        WITH finding AS MATERIALIZED (
            -- OFFSET 0 forces Postgres to collect the findings alert by alert.
            SELECT of_alert.*, brand.domain AS brand
            FROM brand_alerts brand CROSS JOIN LATERAL (
                SELECT * FROM ({FINDINGS}) findings WHERE alert_id = brand.id OFFSET 0
            ) of_alert
            WHERE brand.id = ANY(ARRAY({user_alerts_sql(user_id)}))
                AND brand.id = coalesce({alert_id}, brand.id)
                AND review = {review.value}
        ), main_advertiser AS MATERIALIZED (
            -- The largest advertiser of each look-alike domain, among the advertisers that are
            -- findings.
            SELECT DISTINCT ON (alert_id, target) alert_id, target, advertiser_id
            FROM finding JOIN domain_advertisers ON domain = target
            WHERE {is_domain_sql(t"target")}
                AND (alert_id, advertiser_id) IN (SELECT alert_id, target FROM finding)
            ORDER BY alert_id, target, ads DESC, advertiser_id
        )
        SELECT alert_id, brand, target,
            coalesce(main_advertiser.advertiser_id, target) AS company,
            (SELECT count(*) FROM brand_ads WHERE {IS_AD_OF_FINDING_SQL}) AS brand_ads,
            EXISTS (SELECT FROM domains WHERE domain = finding.target AND ads > 0) AS has_ads,
            ({has_brand_word_in_name} AND {is_old_and_unconnected}) AS is_namesake
        FROM finding
        LEFT JOIN main_advertiser USING (alert_id, target)
        ORDER BY found_at DESC, target, brand
    """
    return run_sql(connection, suspects_query, plan_once=True).all()


def without_listed_rivals(
    connection: Connection, user_id: int, companies: Sequence[Sequence[Suspect]]
) -> Sequence[Sequence[Suspect]]:
    """Drop suspects that the user's lists name as the brand's rivals, or that such a rival owns.

    An advertiser stays if it also runs ads that lead to the brand's domain.
    """
    suspects = [suspect for company in companies for suspect in company]
    if not suspects:
        return companies
    rivals_by_brand = read_rivals_of(connection, user_id, {suspect.brand for suspect in suspects})
    if not any(rivals_by_brand.values()):
        return companies

    brands_and_rivals = set(rivals_by_brand)
    for rivals in rivals_by_brand.values():
        brands_and_rivals.update(rivals)
    targets = [suspect.target for suspect in suspects]
    advertised_domains_query = t"""
        SELECT domain, advertiser_id FROM domain_advertisers
        WHERE domain = ANY(CAST({list(brands_and_rivals)} AS text[]))
            AND advertiser_id = ANY(CAST({targets} AS text[]))
    """
    advertised = {
        (row.domain, row.advertiser_id)
        for row in run_sql(connection, advertised_domains_query, plan_once=True)
    }
    owned_domains = defaultdict(set)
    for domain, advertiser in read_own_accounts(connection, advertised, user_id):
        owned_domains[advertiser].add(domain)

    def needs_review(suspect: Suspect) -> bool:
        if (suspect.brand, suspect.target) in advertised:
            return True
        rivals = rivals_by_brand[suspect.brand]
        return suspect.target not in rivals and owned_domains[suspect.target].isdisjoint(rivals)

    remaining_companies = []
    for company in companies:
        remaining_suspects = [suspect for suspect in company if needs_review(suspect)]
        if remaining_suspects:
            remaining_companies.append(remaining_suspects)
    return remaining_companies


def _sort_key(company: Sequence[Suspect]) -> tuple[bool, bool, int]:
    has_ads = any(suspect.has_ads or suspect.brand_ads for suspect in company)
    is_namesake = any(suspect.is_namesake for suspect in company)
    brand_ads = sum(suspect.brand_ads for suspect in company)
    return not has_ads, is_namesake, -brand_ads
