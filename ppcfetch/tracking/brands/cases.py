"""The case against one advertiser: its ads that use a brand, or lead to a look-alike domain."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.catalogue.ads import CONTENT, WITH_CONTENT, stored_ad
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.errors import NotFound
from ppcfetch.tracking.brands.findings import FINDINGS, Quote, Review
from ppcfetch.tracking.scope import alerts_of
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.store import own_verdict_sql
from ppcfetch.words import plain

MAX_ADS = 10_000
"""In a case, the most recently shown."""
MAX_PAYERS = 50
"""Of a look-alike domain, the largest."""

_ALERT = text(f"""
SELECT id, words FROM brand_alerts WHERE id IN ({alerts_of(":user")}) AND domain = :brand
""")

_ITS_OWN = f"""(target = :target OR target IN (
    SELECT paying.domain FROM domain_advertisers paying
    WHERE advertiser_id = :target AND {is_domain_sql("paying.domain")}
))"""
"""Whether a finding is the suspect, or a domain that it pays for."""

_FINDINGS = text(f"""
SELECT target, name, named, review FROM ({FINDINGS}) finding
WHERE alert_id = :alert AND {_ITS_OWN} ORDER BY target
""")

_ADVERTISER = text(f"""
SELECT (SELECT name FROM advertisers WHERE advertiser_id = :target) AS name,
    (SELECT political FROM advertisers WHERE advertiser_id = :target) IS true AS is_political,
    (SELECT checked_at FROM domains WHERE domain = :target) AS checked_at,
    {own_verdict_sql(":brand", ":target", ":user")} AS verdict
""")

_ADS = text(f"""
WITH chosen AS (
    SELECT creative_id, true AS has_word FROM brand_ads
    WHERE alert_id = :alert AND advertiser_id = :target
    UNION ALL
    SELECT creative_id, false FROM ads
    WHERE domain = ANY(CAST(:domains AS text[])) AND advertiser_id = :target
)
SELECT creative_id, bool_or(has_word) AS has_word FROM chosen CROSS JOIN LATERAL (
    SELECT last_shown FROM ads
    WHERE advertiser_id = :target AND creative_id = chosen.creative_id OFFSET 0
) ad
GROUP BY creative_id ORDER BY max(last_shown) DESC NULLS LAST, creative_id LIMIT {MAX_ADS}
""")

# The copy under a domain says where the ad leads.
_SHOWN = text(f"""
SELECT kept.*, advertisers.name, {CONTENT}, hit.word, hit.quote, hit.from_picture
FROM unnest(CAST(:creatives AS text[])) WITH ORDINALITY AS wanted (id, place)
CROSS JOIN LATERAL (
    SELECT * FROM ads WHERE advertiser_id = :target AND creative_id = wanted.id
    ORDER BY domain = :target, last_fetch_id DESC LIMIT 1
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
LEFT JOIN brand_ads hit
    ON (hit.alert_id, hit.advertiser_id, hit.creative_id) = (:alert, :target, wanted.id)
{WITH_CONTENT}
ORDER BY wanted.place
""")

_PAYERS = text(f"""
SELECT advertiser_id, name, ads FROM domain_advertisers LEFT JOIN advertisers USING (advertiser_id)
WHERE domain = :target ORDER BY ads DESC, advertiser_id LIMIT {MAX_PAYERS}
""")

_STANDINGS = text(f"""
SELECT domain, {own_verdict_sql("alert.domain", ":target", ":user")} AS verdict, found.*
FROM brand_alerts alert CROSS JOIN LATERAL (
    SELECT count(*) > 0 AS has_case,
        bool_or(target = :target AND review = 'unrelated') IS true AS is_unrelated,
        bool_or(review = 'other') IS true AS has_marked_look_alike
    FROM brand_findings
    WHERE alert_id = alert.id AND (said_at IS NOT NULL OR named IS NOT NULL) AND {_ITS_OWN}
) found
WHERE alert.id IN ({alerts_of(":user")}) ORDER BY domain
""")

_SUSPECT = {Review.UNKNOWN, Review.OTHER}


@dataclass(frozen=True, slots=True)
class Case:
    """What an alert holds against a suspect."""

    alert_id: int
    brand: DomainName
    words: Sequence[str]
    suspect: DomainName
    name: str
    review: Review
    named: str | None
    """The brand word in its name."""
    findings: Sequence[DomainName]
    """What a review of the case applies to: the suspect, and the look-alikes that it pays for."""
    ads: Sequence[str] = ()
    """The IDs of an advertiser's ads in the case, the most recently shown first."""
    with_word: int = 0
    """How many of them have a brand word. The others only lead to a look-alike."""
    checked_at: datetime | None = None
    is_political: bool = False

    @property
    def look_alikes(self) -> Sequence[DomainName]:
        """The domains among the findings."""
        return [one for one in self.findings if not one.advertiser_id]


@dataclass(frozen=True, slots=True)
class Exhibit:
    """An ad of a case."""

    stored: StoredAd
    quote: Quote | None
    """What it said when it was found; None if it only leads to a look-alike."""


@dataclass(frozen=True, slots=True)
class Standing:
    """How an advertiser stands with one of a person's alerts."""

    domain: DomainName
    verdict: Verdict | None
    """The person's own, which may be about a look-alike domain that it pays for."""
    has_case: bool
    is_unrelated: bool


def read_standings(connection: Connection, user_id: int, advertiser_id: str) -> Sequence[Standing]:
    """Return how an advertiser stands with each alert of a person."""
    return [
        Standing(
            domain=DomainName(row.domain),
            verdict=_verdict(row),
            has_case=row.has_case,
            is_unrelated=row.is_unrelated and not row.verdict,
        )
        for row in connection.execute(_STANDINGS, {"user": user_id, "target": advertiser_id})
    ]


def _verdict(standing: Row[Any]) -> Verdict | None:
    if standing.verdict:
        return Verdict(standing.verdict)
    return Verdict.OTHER if standing.has_marked_look_alike and not standing.is_unrelated else None


def read_case(connection: Connection, user_id: int, brand: DomainName, suspect: DomainName) -> Case:
    """Return the case of a finding, or of a payer of one.

    A domain has no ads of its own: they are in the cases of its payers. Raises: NotFound.
    """
    values: dict[str, object] = {"user": user_id, "brand": brand.name, "target": suspect.name}
    alert = connection.execute(_ALERT, values).first()
    values["alert"] = alert and alert.id
    found = {row.target: row for row in connection.execute(_FINDINGS, values)}
    if alert is None or not found:
        raise NotFound(f"your brand alert for {brand} has not found {suspect}")
    own, about = found.get(suspect.name), connection.execute(_ADVERTISER, values).one()
    of_domains = min((row.review for row in found.values()), key=lambda one: one not in _SUSPECT)
    review = Review(own.review if own else about.verdict or of_domains)
    # An agency may also work for a namesake that was cleared.
    findings = [
        DomainName(target)
        for target, row in found.items()
        if row is own or row.review in _SUSPECT or row.review == review or review not in _SUSPECT
    ] or list(map(DomainName, found))
    domains = [one.name for one in findings if not one.advertiser_id]
    ads = connection.execute(_ADS, {**values, "domains": domains}).all()
    return Case(
        alert_id=alert.id,
        brand=brand,
        words=alert.words,
        suspect=suspect,
        name=plain(own.name if own else about.name) or suspect.unicode,
        review=review,
        named=own.named if own else None,
        findings=findings,
        ads=[row.creative_id for row in ads],
        with_word=sum(row.has_word for row in ads),
        checked_at=about.checked_at,
        is_political=about.is_political,
    )


def read_exhibits(connection: Connection, case: Case, ads: Sequence[str]) -> Sequence[Exhibit]:
    """Return some ads of a case, in the same order."""
    values = {"alert": case.alert_id, "target": case.suspect.name, "creatives": list(ads)}
    return [
        Exhibit(
            stored_ad(row),
            Quote(row.creative_id, row.word, row.quote, row.from_picture) if row.word else None,
        )
        for row in connection.execute(_SHOWN, values)
    ]


def read_payers_of(connection: Connection, domain: DomainName) -> Mapping[str, tuple[str, int]]:
    """Return the name and the number of ads of a look-alike's advertisers, by ID."""
    rows = connection.execute(_PAYERS, {"target": domain.name})
    return {row.advertiser_id: (plain(row.name) or row.advertiser_id, row.ads) for row in rows}
