"""Build the rows in which a user classifies companies, for the inbox and the review pages.

A company needs a review if it advertises one of the user's domains, or if a brand alert found it
using the user's brand (a *suspect*; its entry in the alert is a *finding*). A row, `Decision`, has
one question per domain: is this company the owner, a partner, somebody else, or unrelated?
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from sqlalchemy import Connection

from ppcfetch.brand_alerts.companies import Suspect
from ppcfetch.brand_alerts.findings import Finding, Review, read_findings_by_target
from ppcfetch.catalogue.ads import CONTENT_COLUMNS, JOIN_CONTENT_SQL, STORED_AD_COLUMNS, stored_ad
from ppcfetch.catalogue.payers import PayingAdvertiser, other_domains_sql
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts.rule import Verdict, suggest_verdict

REVIEW_PAGE_SIZE = 25
MAX_QUESTIONS = 30
"""The maximum number of domains in a row. Further domains appear once these are decided."""
AD_CANDIDATES = 20
"""The number of candidates from which a row's example ad is chosen."""


@dataclass(frozen=True, slots=True)
class ReviewQuestion:
    """A company to classify for one domain, whose site it advertises or whose brand it uses."""

    domain: DomainName
    payer: PayingAdvertiser | None = None
    """The company's advertiser account, if it is under review for advertising the domain."""
    findings: Sequence[Finding] = ()
    """The finding about the advertiser first, then those about its look-alike domains."""
    is_namesake: bool = False
    """Whether the company probably just shares the brand's name; see `Suspect.is_namesake`."""

    @property
    def suggested(self) -> Review | None:
        """The most likely answer, or None if there is no basis for a suggestion."""
        if self.payer:
            return Review(self.payer.suggested) if self.payer.suggested else None
        if self.findings[0].review is not Review.UNKNOWN:
            return None
        account = self.findings[0].account
        if account.verdict:
            return Review(account.verdict)
        if account.record.share:  # The company has run some of the domain's own ads.
            return Review(suggest_verdict(account.record, other_domains=0))
        if self.is_namesake:
            return Review.UNRELATED
        has_ads = any(finding.ads or finding.stored_ads for finding in self.findings)
        return Review.OTHER if has_ads else None


@dataclass(frozen=True, slots=True)
class Decision:
    """A review row: a company and the questions about it."""

    company: DomainName
    """An advertiser's ID, or a look-alike domain."""
    questions: Sequence[ReviewQuestion]
    more: int = 0
    """The number of further unreviewed domains, beyond `MAX_QUESTIONS`."""
    elsewhere: Sequence[DomainName] = ()
    """Other domains that the company is known to advertise."""
    ad: StoredAd | None = None

    @property
    def name(self) -> str:
        """The company's display name."""
        first = self.questions[0]
        if first.payer:
            return first.payer.label
        return first.findings[0].twin_name or first.findings[0].name

    @property
    def findings(self) -> Sequence[Finding]:
        """The findings of all questions."""
        return [finding for question in self.questions for finding in question.findings]

    @property
    def suggested(self) -> Review | None:
        """The suggested answer if all questions agree on it, otherwise None."""
        suggestions = {question.suggested for question in self.questions}
        return suggestions.pop() if len(suggestions) == 1 else None


def group_by_advertiser(
    payers: Iterable[tuple[DomainName, PayingAdvertiser]],
) -> Sequence[Decision]:
    """Group (domain, advertiser) pairs into one row per advertiser, the most urgent first."""
    by_advertiser = defaultdict(list)
    for domain, advertiser in payers:
        by_advertiser[advertiser.advertiser_id].append(ReviewQuestion(domain, advertiser))
    rows = (
        Decision(DomainName(key), questions[:MAX_QUESTIONS], more=len(questions[MAX_QUESTIONS:]))
        for key, questions in by_advertiser.items()
    )
    return sorted(rows, key=lambda row: min(map(_urgency_rank, row.questions)))


def read_suspects(
    connection: Connection, companies: Sequence[Sequence[Suspect]]
) -> Sequence[Decision]:
    """Load the findings of the companies from `read_companies`, and return a row per company."""
    targets_by_alert = defaultdict(list)
    for company in companies:
        for suspect in company[:MAX_QUESTIONS]:
            targets_by_alert[suspect.alert_id].append(suspect.target)
    findings = {
        (alert_id, finding.target.name): finding
        for alert_id, targets in targets_by_alert.items()
        for finding in read_findings_by_target(connection, alert_id, targets)
    }
    return [_suspect_row(company[:MAX_QUESTIONS], findings) for company in companies]


def merge_decisions(suspects: Sequence[Decision], payers: Sequence[Decision]) -> Sequence[Decision]:
    """Return the suspects' rows, then the advertisers'. A company in both gets one combined row."""
    rows = {row.company: row for row in suspects}
    for row in payers:
        existing = rows.get(row.company, row)
        questions = {question.domain: question for question in existing.questions}
        for question in row.questions:
            combined = questions.get(question.domain, question)
            questions[question.domain] = replace(combined, payer=question.payer)
        rows[row.company] = replace(row, questions=list(questions.values()))
    return list(rows.values())


def with_example_ads(connection: Connection, rows: Sequence[Decision]) -> Sequence[Decision]:
    """Return the rows with an example ad and the company's other domains filled in."""
    if not rows:
        return rows
    domains, advertiser_ids, creatives = map(list, zip(*map(_example_ad_key, rows), strict=True))
    ads = _read_example_ads(connection, domains, advertiser_ids, creatives)
    query = t"""
        SELECT advertiser_id, {other_domains_sql(t"wanted")} AS domains
        FROM (SELECT unnest(CAST({advertiser_ids} AS text[])) AS advertiser_id, '' AS domain) wanted
    """
    advertised = {
        row.advertiser_id: row.domains for row in run_sql(connection, query, plan_once=True)
    }
    return [
        replace(row, ad=ads.get(index), elsewhere=_other_domains(row, advertised[advertiser]))
        for index, (row, advertiser) in enumerate(zip(rows, advertiser_ids, strict=True), 1)
    ]


def _read_example_ads(
    connection: Connection,
    domains: list[str],
    advertiser_ids: list[str],
    creatives: list[str | None],
) -> dict[int, StoredAd]:
    """Return one example ad per requested (domain, advertiser, creative ID), numbered from 1."""
    query = t"""
        SELECT wanted.row_index, {STORED_AD_COLUMNS}, advertisers.name, {CONTENT_COLUMNS}
        FROM unnest(CAST({domains} AS text[]), CAST({advertiser_ids} AS text[]),
            CAST({creatives} AS text[]))
            WITH ORDINALITY AS wanted (domain, id, creative, row_index)
        CROSS JOIN LATERAL (
            SELECT candidate.* FROM (
                (  -- The best example is the requested creative.
                    SELECT domain, creative_id, 0 AS priority FROM ad_content
                    WHERE advertiser_id = wanted.id AND creative_id = wanted.creative
                    LIMIT {AD_CANDIDATES:literal}
                ) UNION ALL (  -- Next is an ad for the domain with text, then one with a picture.
                    SELECT domain, creative_id, CASE WHEN wording IS NULL THEN 2 ELSE 1 END
                    FROM ad_content
                    WHERE domain = wanted.domain AND advertiser_id = wanted.id
                        AND (wording IS NOT NULL OR picture IS NOT NULL)
                    LIMIT {AD_CANDIDATES:literal}
                ) UNION ALL (  -- Failing that, any ad for the domain.
                    SELECT domain, creative_id, 3 FROM ads
                    WHERE domain = wanted.domain AND advertiser_id = wanted.id LIMIT 1
                )
            ) ranked
            CROSS JOIN LATERAL (
                SELECT * FROM ads
                WHERE domain = ranked.domain AND advertiser_id = wanted.id
                    AND creative_id = ranked.creative_id
                OFFSET 0  -- Forces one lookup per candidate.
            ) candidate
            ORDER BY priority, last_shown DESC NULLS LAST, candidate.creative_id LIMIT 1
        ) kept
        LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
        {JOIN_CONTENT_SQL}
    """
    return {row.row_index: stored_ad(row) for row in run_sql(connection, query, plan_once=True)}


def _urgency_rank(question: ReviewQuestion) -> int:
    """Rank disputed verdicts first, then advertisers that are probably somebody else."""
    if question.payer and question.payer.verdict:
        return 0
    return 1 if question.suggested == Verdict.OTHER.value else 2


def _suspect_row(
    company: Sequence[Suspect], findings: Mapping[tuple[int, str], Finding]
) -> Decision:
    by_brand = defaultdict(list)
    # The company's own finding sorts before those about its look-alike domains.
    for suspect in sorted(company, key=lambda suspect: suspect.target != suspect.company):
        by_brand[suspect.brand].append(suspect)
    questions = [
        ReviewQuestion(
            DomainName(brand),
            findings=[findings[suspect.alert_id, suspect.target] for suspect in suspects],
            is_namesake=suspects[0].is_namesake,
        )
        for brand, suspects in by_brand.items()
    ]
    return Decision(DomainName(company[0].company), questions)


def _example_ad_key(row: Decision) -> tuple[str, str, str | None]:
    """Return (domain, advertiser ID, creative ID or None), preferring an ad that uses the brand."""
    first, company = row.questions[0], row.company
    quotes = [quote for finding in row.findings for quote in finding.quotes]
    quoted_ad = quotes[0].creative_id if quotes else None
    if not company.advertiser_id:  # A look-alike domain: use its first advertiser.
        return company.name, next(iter(first.findings[0].payers), ""), None
    # The last finding is about a look-alike domain, if the advertiser has one.
    target = first.domain if first.payer else first.findings[-1].target
    return target.name, company.name, quoted_ad


def _other_domains(row: Decision, domains: Iterable[str]) -> Sequence[DomainName]:
    in_row = {question.domain for question in row.questions if question.payer}
    in_row |= {finding.target for finding in row.findings}
    return [domain for domain in map(DomainName, domains) if domain not in in_row]
