"""Read the case against somebody who uses a brand, for the case page and its evidence download.

Ada's alert for "Oak" has found Tents Ltd, which advertises "Cheap Oak Tents" and also pays for ads
of the look-alike domain `oak-outlet.example`. Its *case* collects both kinds of ads, so that Ada
can review the company once, and download the evidence.

- The *suspect* is the advertiser or the look-alike domain. A `DomainName` can hold either.
- A *finding* is a suspect's entry in the alert.
- A *review* is how Ada has classified a finding. `OTHER` (somebody else) confirms the suspicion.
- A *verdict* is her classification of an advertiser for the whole site, and counts as a review.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.brand_alerts.findings import FINDINGS, AdExcerpt, Review
from ppcfetch.catalogue.ads import CONTENT_COLUMNS, JOIN_CONTENT_SQL, stored_ad
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.errors import NotFound
from ppcfetch.followed import user_alerts_sql
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.store import own_verdict_sql

MAX_ADS = 10_000
"""A case includes at most this many ads, the most recently shown."""
MAX_LISTED_ADVERTISERS = 50
"""Only this many of a look-alike domain's largest advertisers are listed."""


_UNCLEARED = {Review.UNKNOWN, Review.OTHER}
"""A finding with one of these reviews is still under suspicion. Any other review clears it."""


@dataclass(frozen=True, slots=True)
class Case:
    """The findings and ads that a brand alert has collected about one suspect."""

    alert_id: int
    brand: DomainName
    words: Sequence[str]
    suspect: DomainName
    name: str
    review: Review
    word_in_name: str | None
    """The brand word in the suspect's name, if any."""
    findings: Sequence[DomainName]
    """What a review of the case applies to: the suspect, and the look-alikes that it pays for."""
    ads: Sequence[str] = ()
    """The IDs of an advertiser's ads in the case, the most recently shown first."""
    ads_with_word: int = 0
    """How many of `ads` contain a brand word. The others only lead to a look-alike."""
    checked_at: datetime | None = None
    is_political: bool = False

    @property
    def look_alikes(self) -> Sequence[DomainName]:
        """The domains among the findings."""
        return [target for target in self.findings if not target.advertiser_id]


@dataclass(frozen=True, slots=True)
class Exhibit:
    """An ad of a case."""

    stored: StoredAd
    quote: AdExcerpt | None
    """The text with the brand word, as it was found; None if the ad only leads to a look-alike."""


@dataclass(frozen=True, slots=True)
class AdvertiserStatus:
    """An advertiser's status in the user's brand alert for `domain`."""

    domain: DomainName
    verdict: Verdict | None
    """The user's verdict. Without one, `OTHER` is inherited from a look-alike it advertises."""
    has_case: bool
    is_unrelated: bool


def read_advertiser_statuses(
    connection: Connection, user_id: int, advertiser_id: str
) -> Sequence[AdvertiserStatus]:
    """Return an advertiser's status in each brand alert that a user sees."""
    verdict = own_verdict_sql(t"alert.domain", t"{advertiser_id}", user_id)
    statuses_query = t"""
        SELECT domain, {verdict} AS verdict, findings.*
        FROM brand_alerts alert
        CROSS JOIN LATERAL (
            SELECT count(*) > 0 AS has_case,
                bool_or(target = {advertiser_id} AND review = 'unrelated') IS true AS is_unrelated,
                bool_or(review = 'other') IS true AS has_confirmed_look_alike
            FROM brand_findings
            WHERE alert_id = alert.id
                -- A finding counts only while a brand word is in its ads or in its name.
                AND (said_at IS NOT NULL OR named IS NOT NULL)
                AND {_in_case_sql(advertiser_id)}
        ) findings
        WHERE alert.id IN ({user_alerts_sql(user_id)})
        ORDER BY domain
    """
    return [_build_status(row) for row in run_sql(connection, statuses_query)]


def _build_status(row: Row[Any]) -> AdvertiserStatus:
    verdict = None
    if row.verdict:
        verdict = Verdict(row.verdict)
    elif row.has_confirmed_look_alike and not row.is_unrelated:
        verdict = Verdict.OTHER
    return AdvertiserStatus(
        domain=DomainName(row.domain),
        verdict=verdict,
        has_case=row.has_case,
        is_unrelated=row.is_unrelated and not row.verdict,
    )


def read_case(connection: Connection, user_id: int, brand: DomainName, suspect: DomainName) -> Case:
    """Return the case of a suspect, or of an advertiser of a look-alike domain.

    A domain's case has no ads: they are in the cases of its advertisers. Raises: NotFound.
    """
    alert_query = t"""
        SELECT id, words FROM brand_alerts
        WHERE id IN ({user_alerts_sql(user_id)}) AND domain = {brand.name}
    """
    alert = run_sql(connection, alert_query).first()
    not_found = f"your brand alert for {brand} has not found {suspect}"
    if alert is None:
        raise NotFound(not_found)

    findings_query = t"""
        SELECT target, name, named, review FROM ({FINDINGS}) finding
        WHERE alert_id = {alert.id} AND {_in_case_sql(suspect.name)}
        ORDER BY target
    """
    rows = {row.target: row for row in run_sql(connection, findings_query)}
    if not rows:
        raise NotFound(not_found)
    reviews = {target: Review(row.review) for target, row in rows.items()}
    uncleared = [target for target, review in reviews.items() if review in _UNCLEARED]

    profile = _select_profile(connection, user_id, brand, suspect)
    if own_finding := rows.get(suspect.name):
        name = own_finding.name
        word_in_name = own_finding.named
        review = reviews[suspect.name]
    else:
        # The suspect is no finding itself, and only advertises look-alike domains.
        name = profile.name
        word_in_name = None
        review = _inherited_review(profile.verdict, list(reviews.values()))

    # While the suspect is not cleared, omit its domains that the user has cleared: an agency may
    # also work for an innocent company of the same name.
    targets = list(rows)
    if review in _UNCLEARED and uncleared:
        targets = uncleared
    findings = [DomainName(target) for target in targets]
    look_alikes = [target.name for target in findings if not target.advertiser_id]
    ads = _select_case_ads(connection, alert.id, suspect.name, look_alikes)
    return Case(
        alert_id=alert.id,
        brand=brand,
        words=alert.words,
        suspect=suspect,
        name=sanitise_text(name) or suspect.unicode,
        review=review,
        word_in_name=word_in_name,
        findings=findings,
        ads=[row.creative_id for row in ads],
        ads_with_word=sum(row.has_word for row in ads),
        checked_at=profile.checked_at,
        is_political=profile.is_political,
    )


def _inherited_review(verdict: str | None, look_alike_reviews: Sequence[Review]) -> Review:
    """Return an advertiser's verdict, else a look-alike's review, preferring an uncleared one."""
    if verdict:
        return Review(verdict)
    for review in look_alike_reviews:
        if review in _UNCLEARED:
            return review
    return look_alike_reviews[0]


def _select_profile(
    connection: Connection, user_id: int, brand: DomainName, suspect: DomainName
) -> Row[Any]:
    """Return what the site knows about a suspect apart from the alert, and the user's verdict."""
    profile_query = t"""
        SELECT (SELECT name FROM advertisers WHERE advertiser_id = {suspect.name}) AS name,
            (SELECT political FROM advertisers WHERE advertiser_id = {suspect.name}) IS true
                AS is_political,
            (SELECT checked_at FROM domains WHERE domain = {suspect.name}) AS checked_at,
            {own_verdict_sql(t"{brand.name}", t"{suspect.name}", user_id)} AS verdict
    """
    return run_sql(connection, profile_query).one()


def _select_case_ads(
    connection: Connection, alert_id: int, advertiser_id: str, domains: list[str]
) -> Sequence[Row[Any]]:
    """Return the advertiser's ads that contain a brand word or lead to one of the `domains`."""
    case_ads_query = t"""
        WITH chosen AS (
            SELECT creative_id, true AS has_word FROM brand_ads
            WHERE alert_id = {alert_id} AND advertiser_id = {advertiser_id}
            UNION ALL
            SELECT creative_id, false FROM ads
            WHERE domain = ANY(CAST({domains} AS text[])) AND advertiser_id = {advertiser_id}
        )
        SELECT creative_id, bool_or(has_word) AS has_word
        FROM chosen
        CROSS JOIN LATERAL (
            SELECT last_shown FROM ads
            WHERE advertiser_id = {advertiser_id} AND creative_id = chosen.creative_id
            OFFSET 0  -- Forces a look-up by key.
        ) ad
        GROUP BY creative_id
        ORDER BY max(last_shown) DESC NULLS LAST, creative_id
        LIMIT {MAX_ADS:literal}
    """
    return run_sql(connection, case_ads_query).all()


def read_exhibits(connection: Connection, case: Case, ads: Sequence[str]) -> Sequence[Exhibit]:
    """Return the ads of a case that have the given creative IDs, in the order of the IDs."""
    # One row per requested ad, with its content and quote. An ad can be stored under both its
    # advertiser and a domain; the domain's copy is preferred, because it shows where the ad leads.
    exhibits_query = t"""
        SELECT selected.*, advertisers.name, {CONTENT_COLUMNS},
            hit.word, hit.quote, hit.from_picture
        FROM unnest(CAST({list(ads)} AS text[])) WITH ORDINALITY AS wanted (id, place)
        CROSS JOIN LATERAL (
            SELECT * FROM ads WHERE advertiser_id = {case.suspect.name} AND creative_id = wanted.id
            -- False sorts first, so the advertiser's own copy comes last.
            ORDER BY domain = {case.suspect.name}, last_fetch_id DESC LIMIT 1
        ) selected
        LEFT JOIN advertisers ON advertisers.advertiser_id = selected.advertiser_id
        LEFT JOIN brand_ads hit
            ON (hit.alert_id, hit.advertiser_id, hit.creative_id)
                = ({case.alert_id}, {case.suspect.name}, wanted.id)
        {JOIN_CONTENT_SQL}
        ORDER BY wanted.place
    """
    exhibits = []
    for row in run_sql(connection, exhibits_query):
        quote = None
        if row.word:
            quote = AdExcerpt(row.creative_id, row.word, row.quote, row.from_picture)
        exhibits.append(Exhibit(stored_ad(row), quote))
    return exhibits


def read_look_alike_advertisers(
    connection: Connection, domain: DomainName
) -> Mapping[str, tuple[str, int]]:
    """Return the name and the number of ads of a look-alike's advertisers, by ID."""
    advertisers_query = t"""
        SELECT advertiser_id, name, ads FROM domain_advertisers
        LEFT JOIN advertisers USING (advertiser_id)
        WHERE domain = {domain.name} ORDER BY ads DESC, advertiser_id
        LIMIT {MAX_LISTED_ADVERTISERS:literal}
    """
    rows = run_sql(connection, advertisers_query)
    return {
        row.advertiser_id: (sanitise_text(row.name) or row.advertiser_id, row.ads) for row in rows
    }


def _in_case_sql(target: str) -> Template:
    """Return a condition for the findings of the suspect and of the domains that it advertises."""
    return t"""(target = {target} OR target IN (
        SELECT paying.domain FROM domain_advertisers paying
        WHERE advertiser_id = {target} AND {is_domain_sql(t"paying.domain")}
    ))"""
