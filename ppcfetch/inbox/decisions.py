"""Build the rows in which a user classifies companies, for the inbox and the review pages.

Tents Ltd pays for ads that lead to Ada's domain `oak.example`, and her brand alert has also found
it using the name of `fern.example`. Ada gets one row, a `Decision`, with a question for each of the
two domains: is Tents Ltd the owner, a partner, somebody else, or unrelated?

- A *payer* is an advertiser that pays for ads which lead to the user's domain.
- A *suspect* uses the user's brand, and its entry in the brand alert is a *finding*.
- A `Review` is an answer. A `Verdict` is the same, without the answers "unrelated" and "unknown".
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
from ppcfetch.verdicts.rule import suggest_verdict

REVIEW_PAGE_SIZE = 25
MAX_QUESTIONS = 30
"""The maximum number of domains in a row. Further domains appear once these are decided."""
AD_CANDIDATES = 20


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
            if self.payer.suggested:
                return Review(self.payer.suggested)
            return None

        main_finding = self.findings[0]
        if main_finding.review is not Review.UNKNOWN:
            return None  # The user has already answered.
        account = main_finding.account
        if account.verdict:
            return Review(account.verdict)
        if account.record.share:  # The company has run some of the domain's own ads.
            return Review(suggest_verdict(account.record, other_domains=0))
        if self.is_namesake:
            return Review.UNRELATED
        if any(finding.ads or finding.stored_ads for finding in self.findings):
            return Review.OTHER
        return None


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
        question = self.questions[0]
        if question.payer:
            return question.payer.label
        main_finding = question.findings[0]
        return main_finding.twin_name or main_finding.name

    @property
    def findings(self) -> Sequence[Finding]:
        """The findings of all questions."""
        return [finding for question in self.questions for finding in question.findings]

    @property
    def suggested(self) -> Review | None:
        """The suggested answer if all questions agree on it, otherwise None."""
        suggestions = {question.suggested for question in self.questions}
        if len(suggestions) == 1:
            return suggestions.pop()
        return None


@dataclass(frozen=True, slots=True)
class _WantedAd:
    domain: str
    advertiser_id: str
    creative_id: str | None = None
    """The ad to prefer, because it uses the brand."""


def group_by_advertiser(
    payers: Iterable[tuple[DomainName, PayingAdvertiser]],
) -> Sequence[Decision]:
    """Group (domain, advertiser) pairs into one row per advertiser, the most urgent first."""
    by_advertiser = defaultdict(list)
    for domain, advertiser in payers:
        by_advertiser[advertiser.advertiser_id].append(ReviewQuestion(domain, advertiser))
    rows = []
    for advertiser_id, questions in by_advertiser.items():
        left_out = max(0, len(questions) - MAX_QUESTIONS)
        rows.append(Decision(DomainName(advertiser_id), questions[:MAX_QUESTIONS], more=left_out))
    return sorted(rows, key=_urgency_rank)


def read_suspects(
    connection: Connection, companies: Sequence[Sequence[Suspect]]
) -> Sequence[Decision]:
    """Return a row per company. A company is given as its suspects, as by `read_companies`."""
    targets_by_alert = defaultdict(list)
    for company in companies:
        for suspect in company[:MAX_QUESTIONS]:
            targets_by_alert[suspect.alert_id].append(suspect.target)
    findings = {}
    for alert_id, targets in targets_by_alert.items():
        for finding in read_findings_by_target(connection, alert_id, targets):
            findings[alert_id, finding.target.name] = finding
    return [_suspect_row(company[:MAX_QUESTIONS], findings) for company in companies]


def merge_decisions(suspects: Sequence[Decision], payers: Sequence[Decision]) -> Sequence[Decision]:
    """Return the suspects' rows, then the advertisers'. A company in both gets one combined row."""
    rows = {row.company: row for row in suspects}
    for row in payers:
        questions = {}
        if suspect_row := rows.get(row.company):
            questions = {question.domain: question for question in suspect_row.questions}
        for question in row.questions:
            if brand_question := questions.get(question.domain):
                questions[question.domain] = replace(brand_question, payer=question.payer)
            else:
                questions[question.domain] = question
        rows[row.company] = replace(row, questions=list(questions.values()))
    return list(rows.values())


def with_example_ads(connection: Connection, rows: Sequence[Decision]) -> Sequence[Decision]:
    """Return the rows with an example ad and the company's other domains filled in."""
    if not rows:
        return rows
    wanted_ads = [_wanted_ad(row) for row in rows]
    ads = _read_example_ads(connection, wanted_ads)

    advertiser_ids = [wanted.advertiser_id for wanted in wanted_ads]
    # `other_domains_sql` omits the row's `domain`. An empty one omits none.
    advertised_domains_query = t"""
        SELECT advertiser_id, {other_domains_sql(t"wanted")} AS domains
        FROM (SELECT unnest(CAST({advertiser_ids} AS text[])) AS advertiser_id, '' AS domain) wanted
    """
    domains_by_advertiser = {}
    for advertiser_id, domains in run_sql(connection, advertised_domains_query, plan_once=True):
        domains_by_advertiser[advertiser_id] = domains

    completed = []
    for row, advertiser_id, ad in zip(rows, advertiser_ids, ads, strict=True):
        elsewhere = _other_domains(row, domains_by_advertiser[advertiser_id])
        completed.append(replace(row, ad=ad, elsewhere=elsewhere))
    return completed


def _read_example_ads(
    connection: Connection, wanted_ads: Sequence[_WantedAd]
) -> list[StoredAd | None]:
    domains = [wanted.domain for wanted in wanted_ads]
    advertiser_ids = [wanted.advertiser_id for wanted in wanted_ads]
    creative_ids = [wanted.creative_id for wanted in wanted_ads]
    # The candidates for one row `wanted`. The lowest priority number wins.
    candidates = t"""
        (  -- The best example is the requested creative.
            SELECT domain, creative_id, 0 AS priority FROM ad_content
            WHERE advertiser_id = wanted.id AND creative_id = wanted.creative
            LIMIT {AD_CANDIDATES:literal}
        ) UNION ALL (  -- Next is an ad for the domain with text, then one with a picture.
            SELECT domain, creative_id, CASE WHEN wording IS NULL THEN 2 ELSE 1 END FROM ad_content
            WHERE domain = wanted.domain AND advertiser_id = wanted.id
                AND (wording IS NOT NULL OR picture IS NOT NULL)
            LIMIT {AD_CANDIDATES:literal}
        ) UNION ALL (  -- Failing that, any ad for the domain.
            SELECT domain, creative_id, 3 FROM ads
            WHERE domain = wanted.domain AND advertiser_id = wanted.id
            LIMIT 1
        )
    """
    best_candidate = t"""
        SELECT ad.*
        FROM ({candidates}) candidate
        CROSS JOIN LATERAL (
            SELECT * FROM ads
            WHERE domain = candidate.domain AND advertiser_id = wanted.id
                AND creative_id = candidate.creative_id
            OFFSET 0  -- Forces one lookup per candidate.
        ) ad
        ORDER BY candidate.priority, ad.last_shown DESC NULLS LAST, ad.creative_id
        LIMIT 1
    """
    examples_query = t"""
        SELECT wanted.row_number, {STORED_AD_COLUMNS}, advertisers.name, {CONTENT_COLUMNS}
        FROM unnest(
            CAST({domains} AS text[]), CAST({advertiser_ids} AS text[]),
            CAST({creative_ids} AS text[])
        ) WITH ORDINALITY AS wanted (domain, id, creative, row_number)
        CROSS JOIN LATERAL ({best_candidate}) selected
        LEFT JOIN advertisers ON advertisers.advertiser_id = selected.advertiser_id
        {JOIN_CONTENT_SQL}
    """
    examples: list[StoredAd | None] = [None] * len(wanted_ads)
    for row in run_sql(connection, examples_query, plan_once=True):
        examples[row.row_number - 1] = stored_ad(row)  # SQL counts from 1.
    return examples


def _urgency_rank(row: Decision) -> int:
    """Rank disputed verdicts first, then advertisers that are probably somebody else."""
    if any(question.payer and question.payer.verdict for question in row.questions):
        return 0
    if any(question.suggested is Review.OTHER for question in row.questions):
        return 1
    return 2


def _suspect_row(
    suspects: Sequence[Suspect], findings: Mapping[tuple[int, str], Finding]
) -> Decision:
    """Return the row for one company's suspects. `findings` is keyed by alert ID and target."""
    suspects_by_brand = defaultdict(list)
    # The company's own finding sorts before those about its look-alike domains.
    for suspect in sorted(suspects, key=lambda suspect: suspect.target != suspect.company):
        suspects_by_brand[suspect.brand].append(suspect)

    questions = []
    for brand, brand_suspects in suspects_by_brand.items():
        brand_findings = [findings[suspect.alert_id, suspect.target] for suspect in brand_suspects]
        is_namesake = brand_suspects[0].is_namesake
        questions.append(
            ReviewQuestion(DomainName(brand), findings=brand_findings, is_namesake=is_namesake)
        )
    return Decision(DomainName(suspects[0].company), questions)


def _wanted_ad(row: Decision) -> _WantedAd:
    question = row.questions[0]
    is_look_alike = not row.company.advertiser_id
    if is_look_alike:
        largest_advertiser = next(iter(question.findings[0].payers), "")
        return _WantedAd(row.company.name, largest_advertiser)

    if question.payer:
        domain = question.domain
    else:
        # The last finding is about a look-alike domain, if the advertiser has one.
        domain = question.findings[-1].target
    for finding in row.findings:
        if finding.quotes:
            return _WantedAd(domain.name, row.company.name, finding.quotes[0].creative_id)
    return _WantedAd(domain.name, row.company.name)


def _other_domains(row: Decision, domains: Iterable[str]) -> Sequence[DomainName]:
    in_row = {question.domain for question in row.questions if question.payer}
    in_row |= {finding.target for finding in row.findings}
    return [domain for domain in map(DomainName, domains) if domain not in in_row]
