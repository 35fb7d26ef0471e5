"""The API view for a brand alert's findings: advertisers and domains that use a user's brand."""

from datetime import datetime

from pydantic import Field

from ppcfetch.brand_alerts.alerts import read_alerts
from ppcfetch.brand_alerts.findings import FINDINGS_PER_PAGE, Finding, Review, read_findings
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.verdicts import Verdict
from web.api.answers import Answer
from web.api.questions import Question
from web.http.visitor import require_user, services


class FindingFilter(Question):
    """The filter and page number for a list of findings."""

    review: Review = Field(
        default=Review.UNKNOWN, description="`unknown`, `other`, `own`, `partner` or `unrelated`"
    )
    page: int = Field(default=1, ge=1, le=10_000, description=f"of {FINDINGS_PER_PAGE} findings")


class BrandQuote(Answer):
    """The part of an ad that has a brand word."""

    creative_id: str
    word: str
    text: str
    from_picture: bool


class BrandFinding(Answer):
    """An advertiser or a domain that uses a brand."""

    advertiser_id: str | None
    domain: str | None
    name: str
    word_in_name: str | None
    ads: int = Field(description="an advertiser's ads with a brand word")
    quotes: list[BrandQuote] = Field(description="up to three")
    found_at: datetime
    checked_at: datetime | None
    account: Verdict | None = Field(default=None, description="as for the domain's advertisers")


class BrandFindings(Answer):
    """A page of findings, the newest first."""

    words: list[str]
    total: int = Field(description="findings with this review")
    is_full: bool = Field(description="whether the ads of further advertisers are ignored")
    findings: list[BrandFinding]


def list_findings(domain: str, params: FindingFilter) -> BrandFindings:
    """List the findings of your brand alert for a domain.

    The archive has no search by text, so these are never all ads that use the brand.
    Raises: NotFound.
    """
    read = services().catalogue.read
    alerts = read(read_alerts, require_user().id, DomainName.parse(domain))
    if not alerts:
        raise NotFound("You have no brand alert for this domain. Create one on the domain’s page.")
    [alert] = alerts
    findings = read(read_findings, alert.id, params.review, params.page)
    return BrandFindings(
        words=list(alert.words),
        total=alert.counts[params.review],
        is_full=alert.is_full,
        findings=[_serialise_finding(finding) for finding in findings],
    )


def _serialise_finding(finding: Finding) -> BrandFinding:
    return BrandFinding(
        advertiser_id=finding.target.advertiser_id,
        domain=None if finding.target.advertiser_id else finding.target.name,
        name=finding.name,
        word_in_name=finding.word_in_name,
        ads=finding.ads,
        quotes=[BrandQuote.model_validate(quote, from_attributes=True) for quote in finding.quotes],
        found_at=finding.found_at,
        checked_at=finding.checked_at,
        account=finding.account.verdict,
    )
