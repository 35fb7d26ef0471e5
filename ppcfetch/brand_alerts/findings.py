"""Read the findings of brand alerts, and provide the SQL that the rest of the package shares.

A finding is an advertiser or a look-alike domain (`oak-outlet.example`) that uses a brand word, in
its ads or in its name. The user reviews each finding. "Own", "partner" and "unrelated" clear it;
"other" (somebody else) confirms it. All but "unrelated" double as verdicts, which say whose account
an advertiser is for a domain (see `ppcfetch.verdicts`).
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from enum import StrEnum
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.extent import IS_LOWER_BOUND_SQL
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
        return None if self in {Review.UNKNOWN, Review.UNRELATED} else Verdict(self.value)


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
    name: str
    review: Review
    named: str | None
    """The brand word in its name, if the ad archive's name search has found it."""
    found_at: datetime
    ads: int
    """The number of its ads that contain a brand word."""
    quotes: Sequence[AdExcerpt]
    payers: Mapping[str, str]
    """The names of a domain's largest advertisers, by ID."""
    stored_ads: int
    checked_at: datetime | None
    is_failing: bool
    check_every: timedelta | None
    account: AdvertiserAccount = AdvertiserAccount()
    """Whose account an advertiser is for the brand's domain. Only `review` silences the alert."""
    twin_name: str | None = None
    """Its name plus part of its ID, if another advertiser has the same name."""
    is_political: bool = False
    """Whether it is a political advertiser, whose political ads no check finds."""


UNCLEARED_SQL = t"('unknown', 'other')"
"""The reviews with which a finding is still checked and reported."""

# An unreviewed domain inherits the review of its advertisers, once all of them are reviewed. If
# they differ, `min` makes 'other' win.
_ADVERTISERS_REVIEW_SQL = t"""
SELECT CASE WHEN bool_and(review <> 'unknown') THEN min(review) END FROM (
    SELECT coalesce({own_verdict_sql(t"alert.domain", t"paying.advertiser_id", t"alert.user_id")}, (
        SELECT review FROM brand_findings
        WHERE alert_id = alert.id AND target = paying.advertiser_id
    ), 'unknown') AS review
    FROM domain_advertisers paying
    WHERE paying.domain = found.target AND {is_domain_sql(t"found.target")}
) payers
"""

# An advertiser inherits the review 'other' from a domain that it advertises. Reviews that clear a
# domain are not inherited, because anybody can buy an ad that leads to a cleared domain.
_LOOK_ALIKE_REVIEW_SQL = t"""
SELECT 'other' FROM domain_advertisers paying
JOIN brand_findings marked ON marked.alert_id = alert.id AND marked.target = paying.domain
WHERE paying.advertiser_id = found.target AND marked.review = 'other' LIMIT 1
"""

LOOK_ALIKE_ADVERTISERS_SQL = t"""
SELECT alert.domain, paying.advertiser_id, user_id AS set_by, marked.found_at AS set_at,
    false AS by_operator
FROM brand_alerts alert JOIN brand_findings marked ON alert_id = alert.id AND review = 'other'
JOIN domain_advertisers paying ON paying.domain = marked.target
WHERE {own_verdict_sql(t"alert.domain", t"paying.advertiser_id", t"alert.user_id")} IS NULL
"""
"""Selects the advertisers that inherit 'other' from a look-alike, as if they had that verdict."""

FINDINGS = t"""
SELECT alert_id, target, found.found_at, said_at, check_every,
    coalesce(known.name, found.name) AS name, named,
    coalesce(
        {own_verdict_sql(t"alert.domain", t"found.target", t"alert.user_id")},
        found.review, ({_ADVERTISERS_REVIEW_SQL}), ({_LOOK_ALIKE_REVIEW_SQL}), 'unknown'
    ) AS review
FROM brand_findings found JOIN brand_alerts alert ON alert.id = alert_id
LEFT JOIN LATERAL (
    SELECT name FROM advertisers WHERE advertiser_id = target OFFSET 0
) known ON true
WHERE said_at IS NOT NULL OR named IS NOT NULL
"""
"""Selects one row per finding with a brand word in its name (`named`) or ads (since `said_at`).

`review` is the first of these that exists: a verdict by the alert's owner or their team, the
finding's stored review, and an inherited review. `OFFSET 0` forces a look-up by key."""

FINDING_ADS_SQL = t"brand_ads WHERE alert_id = finding.alert_id AND advertiser_id = finding.target"
"""Follows FROM, to select the ads of the row `finding` that contain a brand word."""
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
        SELECT review, count(*) FROM ({FINDINGS}) findings WHERE alert_id = {alert_id} GROUP BY 1
    """
    counts = {row[0]: row[1] for row in run_sql(connection, count_by_review)}
    return {review: counts.get(review, 0) for review in Review}


def read_findings(
    connection: Connection, alert_id: int, review: Review, page: int = 1
) -> Sequence[Finding]:
    """Return a page of the findings with one review, the newest first."""
    skipped = (page - 1) * FINDINGS_PER_PAGE
    on_page = t"""
        review = {review.value}
        ORDER BY found_at DESC, target LIMIT {FINDINGS_PER_PAGE:literal} OFFSET {skipped}
    """
    rows = run_sql(connection, _details_sql(alert_id, on_page)).all()
    return _complete_findings(connection, alert_id, rows)


def read_findings_by_target(
    connection: Connection, alert_id: int, targets: Sequence[str]
) -> Sequence[Finding]:
    """Return an alert's findings for the given advertiser IDs and domains."""
    query = _details_sql(alert_id, t"target = ANY(CAST({list(targets)} AS text[]))")
    rows = run_sql(connection, query, plan_once=True).all()
    return _complete_findings(connection, alert_id, rows)


def _details_sql(alert_id: int, chosen: Template) -> Template:
    # One row per finding that matches the filter `chosen`, with the columns for a `Finding`.
    return t"""
        SELECT finding.*, checked_at, coalesce(domains.ads, 0) AS stored_ads,
            (SELECT political FROM advertisers WHERE advertiser_id = target) IS true
                AS is_political,
            -- The latest check of the suspect did not complete, or checks have missed some of its
            -- ads.
            attempted_at > coalesce(checked_at, '-infinity') OR {IS_LOWER_BOUND_SQL} AS is_failing,
            (SELECT count(*) FROM {FINDING_ADS_SQL}) AS ads,
            ARRAY(
                -- Distinct texts, those of new ads first.
                SELECT {QUOTE_SQL} FROM (
                    SELECT DISTINCT ON (quote) * FROM {FINDING_ADS_SQL}
                    ORDER BY quote, found_at DESC, creative_id
                ) different ORDER BY is_new DESC, found_at DESC, from_picture, creative_id
                LIMIT {SAMPLES_PER_FINDING:literal}
            ) AS quotes,
            ARRAY(
                SELECT jsonb_build_array(advertiser_id, advertisers.name)
                FROM domain_advertisers paying LEFT JOIN advertisers USING (advertiser_id)
                WHERE paying.domain = target AND {is_domain_sql(t"target")}
                ORDER BY paying.ads DESC, advertiser_id LIMIT {SAMPLES_PER_FINDING:literal}
            ) AS payers
        FROM (
            SELECT * FROM ({FINDINGS}) findings WHERE alert_id = {alert_id} AND {chosen}
        ) finding LEFT JOIN domains ON domains.domain = target
        ORDER BY found_at DESC, target
    """


def _complete_findings(
    connection: Connection, alert_id: int, rows: Sequence[Row[Any]]
) -> Sequence[Finding]:
    """Turn rows into findings, adding each advertiser's account and unambiguous name."""
    findings = [_finding_from_row(row) for row in rows]
    alert_query = t"SELECT domain, user_id FROM brand_alerts WHERE id = {alert_id}"
    alert = run_sql(connection, alert_query, plan_once=True).first()
    if alert is None:
        return []
    names = {
        finding.target.name: finding.name for finding in findings if finding.target.advertiser_id
    }
    accounts = read_accounts(connection, [(alert.domain, key) for key in names], alert.user_id)
    payer_names = {key: name for finding in findings for key, name in finding.payers.items()}
    unique_names = read_disambiguated_names(connection, payer_names | names)
    return [
        replace(
            finding,
            account=accounts.get((alert.domain, finding.target.name), AdvertiserAccount()),
            twin_name=unique_names.get(finding.target.name),
            payers={key: unique_names.get(key, name) for key, name in finding.payers.items()},
        )
        for finding in findings
    ]


def finding_name(row: Row[Any]) -> str:
    """Return the display name for a row of `FINDINGS`: the advertiser's name, else the target."""
    return sanitise_text(row.name) or DomainName(row.target).unicode


def _finding_from_row(row: Row[Any]) -> Finding:
    return Finding(
        target=DomainName(row.target),
        name=finding_name(row),
        review=Review(row.review),
        named=row.named,
        found_at=row.found_at,
        ads=row.ads,
        quotes=[AdExcerpt(*fields) for fields in row.quotes],
        payers={advertiser: sanitise_text(name) or advertiser for advertiser, name in row.payers},
        stored_ads=row.stored_ads,
        is_political=row.is_political,
        checked_at=row.checked_at,
        is_failing=bool(row.is_failing),
        check_every=row.check_every,
    )
