"""Findings by company, the worst first. A look-alike domain belongs to the advertiser who pays."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass

from sqlalchemy import Connection

from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.tracking.brands.findings import FINDINGS, ITS_ADS, Review
from ppcfetch.tracking.brands.mentions import read_own_accounts
from ppcfetch.tracking.lists.rivalries import read_rivals_of
from ppcfetch.tracking.scope import alerts_of
from ppcfetch.verdicts.rule import YEAR

# A namesake has the word in its name, has long advertised, and never for the brand's domain.
_SUSPECTS = planned_once(f"""
WITH finding AS MATERIALIZED (
    SELECT every.*, brand.domain AS brand
    FROM brand_alerts brand
    CROSS JOIN LATERAL (SELECT * FROM ({FINDINGS}) one WHERE alert_id = brand.id OFFSET 0) every
    WHERE brand.id = ANY(ARRAY({alerts_of(":user")})) AND brand.id = coalesce(:alert, brand.id)
        AND review = :review
), paid AS MATERIALIZED (
    SELECT DISTINCT ON (alert_id, target) alert_id, target, advertiser_id
    FROM finding JOIN domain_advertisers ON domain = target
    WHERE {is_domain_sql("target")}
        AND (alert_id, advertiser_id) IN (SELECT alert_id, target FROM finding)
    ORDER BY alert_id, target, ads DESC, advertiser_id
)
SELECT alert_id, brand, target, coalesce(advertiser_id, target) AS company,
    (SELECT count(*) FROM {ITS_ADS}) AS brand_ads,
    EXISTS (SELECT FROM domains WHERE domain = target AND ads > 0) AS has_ads,
    named IS NOT NULL AND (
        SELECT min(first_shown) < now() - :year AND NOT bool_or(domain = brand)
        FROM domain_advertisers held WHERE held.advertiser_id = target
    ) IS true AS is_namesake
FROM finding LEFT JOIN paid USING (alert_id, target)
ORDER BY found_at DESC, target, brand
""")

_PAID = planned_once("""
SELECT domain, advertiser_id FROM domain_advertisers
WHERE domain = ANY(CAST(:domains AS text[])) AND advertiser_id = ANY(CAST(:ids AS text[]))
""")


@dataclass(frozen=True, slots=True)
class Suspect:
    """A finding, as far as its place among the others depends on it."""

    alert_id: int
    brand: str
    target: str
    company: str
    """The advertiser, or a domain whose advertiser is no finding with the same review."""
    brand_ads: int
    has_ads: bool
    is_namesake: bool


def read_companies(
    connection: Connection,
    user_id: int,
    review: Review = Review.UNKNOWN,
    alert_id: int | None = None,
) -> Sequence[Sequence[Suspect]]:
    """Return the findings of a person's alerts, or of one, grouped by company.

    Those with most ads that use the brand come first, namesakes and those without ads last.
    """
    values = {"user": user_id, "alert": alert_id, "review": review.value, "year": YEAR}
    companies = defaultdict(list)
    for row in connection.execute(_SUSPECTS, values):
        companies[row.company].append(Suspect(*row))
    return sorted(companies.values(), key=_harmlessness)


def without_listed_rivals(
    connection: Connection, user_id: int, companies: Sequence[Sequence[Suspect]]
) -> Sequence[Sequence[Suspect]]:
    """Leave out a brand's listed rivals and their own accounts, unless they pay for ads to it."""
    suspects = [one for company in companies for one in company]
    rivals = (
        read_rivals_of(connection, user_id, {one.brand for one in suspects}) if suspects else {}
    )
    if not any(rivals.values()):
        return companies
    values = {
        "domains": [*set(rivals).union(*rivals.values())],
        "ids": [one.target for one in suspects],
    }
    paid = {(row.domain, row.advertiser_id) for row in connection.execute(_PAID, values)}
    owned = defaultdict(set)
    for domain, advertiser in read_own_accounts(connection, paid, user_id):
        owned[advertiser].add(domain)

    def is_asked(one: Suspect) -> bool:
        is_rival = rivals[one.brand] & {one.target, *owned[one.target]}
        return not is_rival or (one.brand, one.target) in paid

    return [asked for company in companies if (asked := list(filter(is_asked, company)))]


def _harmlessness(company: Sequence[Suspect]) -> tuple[bool, bool, int]:
    return (
        not any(one.has_ads or one.brand_ads for one in company),
        any(one.is_namesake for one in company),
        -sum(one.brand_ads for one in company),
    )
