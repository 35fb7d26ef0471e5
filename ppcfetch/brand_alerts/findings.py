"""Read what a brand alert has found, and how the user has classified it.

Ada has an alert for the word "Oak". It finds an advertiser whose ads say "Cheap Oak Tents", and the
look-alike domain `oak-outlet.example`. Each is a *finding*, which Ada *reviews*: "own", "partner"
and "unrelated" clear it, and "other" (somebody else) confirms the suspicion. For an advertiser, all
reviews but "unrelated" are stored as *verdicts*, which apply on the whole site.

The table `brand_findings` has three columns whose names need explaining:

- `target` is the advertiser's ID, or the look-alike domain.
- `named` is the brand word in the target's name, or NULL.
- `said_at` is when the target's first ad with a brand word was found, or NULL.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from enum import StrEnum
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.extent import IS_PARTIAL_SQL
from ppcfetch.catalogue.failing import IS_FAILING_SQL
from ppcfetch.catalogue.titles import read_disambiguated_names
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts.accounts import read_accounts
from ppcfetch.verdicts.rule import AdvertiserAccount, Verdict
from ppcfetch.verdicts.store import own_verdict_sql

FINDINGS_PER_PAGE = 25
SAMPLES_PER_FINDING = 3
"""A finding shows at most this many quotes, and this many advertisers."""


class Review(StrEnum):
    """How the owner of an alert has classified a finding."""

    UNKNOWN = "unknown"
    OTHER = Verdict.OTHER.value
    OWN = Verdict.OWN.value
    PARTNER = Verdict.PARTNER.value
    UNRELATED = "unrelated"
    """The suspect only shares the name. This says nothing about who may advertise the domain."""

    @property
    def verdict(self) -> Verdict | None:
        """The verdict that this review gives to an advertiser, if any."""
        if self in {Review.UNKNOWN, Review.UNRELATED}:
            return None
        return Verdict(self.value)


@dataclass(frozen=True, slots=True)
class AdExcerpt:
    """The part of an ad that had a brand word when it was found."""

    creative_id: str
    word: str
    text: str
    from_picture: bool


@dataclass(frozen=True, slots=True)
class Finding:
    """An advertiser or a domain that uses a brand."""

    target: DomainName
    """The advertiser's ID, or the look-alike domain."""
    name: str
    review: Review
    word_in_name: str | None
    """The brand word in its name, if the ad archive's name search has found it."""
    found_at: datetime
    ads: int
    """The number of its ads that contain a brand word."""
    quotes: Sequence[AdExcerpt]
    payers: Mapping[str, str]
    """The names of a domain's largest advertisers, by ID."""
    stored_ads: int
    """The number of its stored ads, with or without a brand word."""
    checked_at: datetime | None
    is_failing: bool
    is_partial: bool
    check_every: timedelta | None
    account: AdvertiserAccount = AdvertiserAccount()
    """Whose account an advertiser is for the brand's domain. Only `review` silences the alert."""
    twin_name: str | None = None
    """Its name plus part of its ID, if another advertiser has the same name."""
    is_political: bool = False
    """Whether it is a political advertiser, whose political ads no check finds."""


UNCLEARED_SQL = t"('unknown', 'other')"
"""The reviews with which a finding is still checked and reported."""

# The next two queries are parts of `FINDINGS`, and use its rows `alert` and `suspect`.

# An unreviewed domain inherits the review of its advertisers, once all of them are reviewed.
_REVIEW_FROM_ADVERTISERS_SQL = t"""
SELECT CASE
    WHEN bool_or(review = 'unknown') THEN NULL
    WHEN bool_or(review = 'other') THEN 'other'
    ELSE min(review)  -- All of them clear the domain, so any will do.
END
FROM (
    SELECT coalesce(
        {own_verdict_sql(t"alert.domain", t"paying.advertiser_id", t"alert.user_id")},
        (
            SELECT review FROM brand_findings
            WHERE alert_id = alert.id AND target = paying.advertiser_id
        ),
        'unknown'
    ) AS review
    FROM domain_advertisers paying
    WHERE paying.domain = suspect.target AND {is_domain_sql(t"suspect.target")}
) advertiser_reviews
"""

# An advertiser inherits the review 'other' from a domain that it advertises. Reviews that clear a
# domain are not inherited, because anybody can buy an ad that leads to a cleared domain.
_REVIEW_FROM_LOOK_ALIKE_SQL = t"""
SELECT 'other'
FROM domain_advertisers paying
JOIN brand_findings look_alike
    ON look_alike.alert_id = alert.id AND look_alike.target = paying.domain
WHERE paying.advertiser_id = suspect.target AND look_alike.review = 'other'
LIMIT 1
"""

FINDINGS = t"""
SELECT alert_id, target, suspect.found_at, said_at, check_every,
    coalesce(advertiser.name, suspect.name) AS name, named,
    coalesce(
        -- A verdict by the owner of the alert, or by their team, outranks all other reviews.
        {own_verdict_sql(t"alert.domain", t"suspect.target", t"alert.user_id")},
        suspect.review,  -- The review that the user gave to this finding.
        ({_REVIEW_FROM_ADVERTISERS_SQL}),
        ({_REVIEW_FROM_LOOK_ALIKE_SQL}),
        'unknown'
    ) AS review
FROM brand_findings suspect
JOIN brand_alerts alert ON alert.id = alert_id
LEFT JOIN LATERAL (
    SELECT name FROM advertisers WHERE advertiser_id = target
    OFFSET 0  -- Forces a look-up by key.
) advertiser ON true
WHERE said_at IS NOT NULL OR named IS NOT NULL
"""
"""Selects each finding that has a brand word in its ads or name, with the review that applies."""

LOOK_ALIKE_ADVERTISERS_SQL = t"""
SELECT alert.domain, paying.advertiser_id, user_id AS set_by, look_alike.found_at AS set_at,
    false AS by_operator
FROM brand_alerts alert
JOIN brand_findings look_alike ON alert_id = alert.id AND review = 'other'
JOIN domain_advertisers paying ON paying.domain = look_alike.target
WHERE {own_verdict_sql(t"alert.domain", t"paying.advertiser_id", t"alert.user_id")} IS NULL
"""
"""Selects the advertisers that inherit 'other' from a look-alike, as if they had that verdict."""

IS_AD_OF_FINDING_SQL = t"""
brand_ads.alert_id = finding.alert_id AND brand_ads.advertiser_id = finding.target
"""
"""The condition that a row of `brand_ads` belongs to the query's row `finding`."""
QUOTE_SQL = t"jsonb_build_array(creative_id, word, quote, from_picture)"
"""The fields of an `AdExcerpt`, from a row of `brand_ads`."""
EDITED_BEFORE_FOUND_SQL = t"""(
    SELECT max(edited_at) FROM jsonb_array_elements(earlier) version,
        CAST(version ->> 'until' AS timestamptz) edited_at
    WHERE edited_at <= found_at
)"""
"""When we saw the last edit of an ad before a name was found in it; NULL if there was none.

The ad's older text may have lacked the name, so a use of the name is dated no earlier than this.
It needs the columns `earlier` of `ad_content`, and `found_at` of the hit or mention.
"""


def count_findings(connection: Connection, alert_id: int) -> Mapping[Review, int]:
    """Return how many findings have each review."""
    count_by_review = t"""
        SELECT review, count(*) FROM ({FINDINGS}) findings
        WHERE alert_id = {alert_id}
        GROUP BY review
    """
    counts = dict.fromkeys(Review, 0)
    for review, count in run_sql(connection, count_by_review):
        counts[Review(review)] = count
    return counts


def read_findings(
    connection: Connection, alert_id: int, review: Review, page: int = 1
) -> Sequence[Finding]:
    """Return a page of the findings with one review, the newest first."""
    skipped = (page - 1) * FINDINGS_PER_PAGE
    findings_on_page = t"""
        SELECT * FROM ({FINDINGS}) findings
        WHERE alert_id = {alert_id} AND review = {review.value}
        ORDER BY found_at DESC, target
        LIMIT {FINDINGS_PER_PAGE:literal} OFFSET {skipped}
    """
    rows = run_sql(connection, _with_details_sql(findings_on_page)).all()
    return _complete_findings(connection, alert_id, rows)


def read_findings_by_target(
    connection: Connection, alert_id: int, targets: Sequence[str]
) -> Sequence[Finding]:
    """Return an alert's findings for the given advertiser IDs and domains."""
    wanted_findings = t"""
        SELECT * FROM ({FINDINGS}) findings
        WHERE alert_id = {alert_id} AND target = ANY(CAST({list(targets)} AS text[]))
    """
    rows = run_sql(connection, _with_details_sql(wanted_findings), plan_once=True).all()
    return _complete_findings(connection, alert_id, rows)


def _with_details_sql(findings: Template) -> Template:
    """Add the other fields of `Finding` to a query that selects rows of `FINDINGS`."""
    return t"""
        SELECT finding.*, checked_at, coalesce(domains.ads, 0) AS stored_ads,
            (SELECT political FROM advertisers WHERE advertiser_id = target) IS true
                AS is_political,
            {IS_FAILING_SQL} AS is_failing, {IS_PARTIAL_SQL} AS is_partial,
            (SELECT count(*) FROM brand_ads WHERE {IS_AD_OF_FINDING_SQL}) AS ads,
            ARRAY(
                SELECT {QUOTE_SQL}
                FROM (
                    SELECT DISTINCT ON (quote) * FROM brand_ads
                    WHERE {IS_AD_OF_FINDING_SQL}
                    ORDER BY quote, found_at DESC, creative_id
                ) distinct_quotes
                ORDER BY is_new DESC, found_at DESC, from_picture, creative_id
                LIMIT {SAMPLES_PER_FINDING:literal}
            ) AS quotes,
            ARRAY(  -- The largest advertisers of a look-alike domain.
                SELECT jsonb_build_array(advertiser_id, advertisers.name)
                FROM domain_advertisers paying
                LEFT JOIN advertisers USING (advertiser_id)
                WHERE paying.domain = target AND {is_domain_sql(t"target")}
                ORDER BY paying.ads DESC, advertiser_id
                LIMIT {SAMPLES_PER_FINDING:literal}
            ) AS payers
        FROM ({findings}) finding
        LEFT JOIN domains ON domains.domain = target
        ORDER BY found_at DESC, target
    """


def _complete_findings(
    connection: Connection, alert_id: int, rows: Sequence[Row[Any]]
) -> Sequence[Finding]:
    findings = [_finding_from_row(row) for row in rows]
    alert_query = t"SELECT domain, user_id FROM brand_alerts WHERE id = {alert_id}"
    alert = run_sql(connection, alert_query, plan_once=True).first()
    if alert is None:
        return []

    advertiser_ids = []
    payer_ids: list[str] = []
    for finding in findings:
        payer_ids.extend(finding.payers)
        if finding.target.advertiser_id:
            advertiser_ids.append(finding.target.name)
    account_keys = [(alert.domain, advertiser_id) for advertiser_id in advertiser_ids]
    accounts = read_accounts(connection, account_keys, alert.user_id)
    unique_names = read_disambiguated_names(connection, {*payer_ids, *advertiser_ids})

    completed = []
    for finding in findings:
        target = finding.target.name
        account = accounts.get((alert.domain, target), AdvertiserAccount())
        payers = {payer: unique_names.get(payer, name) for payer, name in finding.payers.items()}
        twin_name = unique_names.get(target)
        completed.append(replace(finding, account=account, twin_name=twin_name, payers=payers))
    return completed


def finding_name(row: Row[Any]) -> str:
    """Return the display name for a row of `FINDINGS`: the advertiser's name, else the target."""
    return sanitise_text(row.name) or DomainName(row.target).unicode


def _finding_from_row(row: Row[Any]) -> Finding:
    return Finding(
        target=DomainName(row.target),
        name=finding_name(row),
        review=Review(row.review),
        word_in_name=row.named,
        found_at=row.found_at,
        ads=row.ads,
        quotes=[AdExcerpt(*fields) for fields in row.quotes],
        payers={advertiser: sanitise_text(name) or advertiser for advertiser, name in row.payers},
        stored_ads=row.stored_ads,
        is_political=row.is_political,
        checked_at=row.checked_at,
        is_failing=row.is_failing,
        is_partial=row.is_partial,
        check_every=row.check_every,
    )
