"""The row for deciding: one company, with all that a person needs to say whose account it is."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from sqlalchemy import Connection

from ppcfetch.catalogue.ads import AD, CONTENT, WITH_CONTENT, stored_ad
from ppcfetch.catalogue.payers import Payer, other_domains_sql
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.tracking.brands.companies import Suspect
from ppcfetch.tracking.brands.findings import Finding, Review, read_chosen
from ppcfetch.verdicts.rule import Verdict, suggest

PAGE = 25
"""Rows on a page."""
MAX_QUESTIONS = 30
"""Domains of one row. The others follow once these are decided."""
LOOKED_AT = 20
"""Ads among which the one to show is chosen."""

_ELSEWHERE = planned_once(f"""
SELECT advertiser_id, {other_domains_sql("asked")} AS domains
FROM (SELECT unnest(CAST(:ids AS text[])) AS advertiser_id, '' AS domain) asked
""")

# The ad that is asked for, or else one of the advertiser's ads to the domain that can be seen.
_ADS = planned_once(f"""
SELECT asked.place, {AD}, advertisers.name, {CONTENT}
FROM unnest(CAST(:domains AS text[]), CAST(:ids AS text[]), CAST(:creatives AS text[]))
    WITH ORDINALITY AS asked (domain, id, creative, place)
CROSS JOIN LATERAL (
    SELECT one.* FROM (
        (
            SELECT domain, creative_id, 0 AS choice FROM ad_content
            WHERE advertiser_id = asked.id AND creative_id = asked.creative LIMIT {LOOKED_AT}
        ) UNION ALL (
            SELECT domain, creative_id, CASE WHEN wording IS NULL THEN 2 ELSE 1 END FROM ad_content
            WHERE domain = asked.domain AND advertiser_id = asked.id
                AND (wording IS NOT NULL OR picture IS NOT NULL)
            LIMIT {LOOKED_AT}
        ) UNION ALL (
            SELECT domain, creative_id, 3 FROM ads
            WHERE domain = asked.domain AND advertiser_id = asked.id LIMIT 1
        )
    ) offered
    CROSS JOIN LATERAL (
        SELECT * FROM ads
        WHERE domain = offered.domain AND advertiser_id = asked.id
            AND creative_id = offered.creative_id
        OFFSET 0
    ) one
    ORDER BY choice, last_shown DESC NULLS LAST, one.creative_id LIMIT 1
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{WITH_CONTENT}
""")


@dataclass(frozen=True, slots=True)
class Question:
    """What a company is to one domain: it pays for ads to it, uses its brand, or both."""

    domain: DomainName
    payer: Payer | None = None
    findings: Sequence[Finding] = ()
    """The advertiser before its look-alike domains."""
    is_namesake: bool = False

    @property
    def suggested(self) -> Review | None:
        """The likeliest answer, if there is anything to go by."""
        if self.payer:
            return Review(self.payer.suggested) if self.payer.suggested else None
        first = self.findings[0]
        if first.review is not Review.UNKNOWN:
            return None
        if first.account.verdict or first.account.record.share:
            return Review(first.account.verdict or suggest(first.account.record, 0))
        if self.is_namesake:
            return Review.UNRELATED
        return Review.OTHER if any(one.ads or one.stored_ads for one in self.findings) else None


@dataclass(frozen=True, slots=True)
class Decision:
    """A company and the questions about it."""

    company: DomainName
    """An advertiser, or a look-alike domain."""
    questions: Sequence[Question]
    more: int = 0
    """Further domains that it pays for and is not reviewed for."""
    elsewhere: Sequence[DomainName] = ()
    """What else it pays for, as far as is known here."""
    ad: StoredAd | None = None

    @property
    def name(self) -> str:
        """What people call the company."""
        first = self.questions[0]
        if first.payer:
            return first.payer.label
        return first.findings[0].twin_name or first.findings[0].name

    @property
    def findings(self) -> Sequence[Finding]:
        """Of all its questions."""
        return [one for question in self.questions for one in question.findings]

    @property
    def suggested(self) -> Review | None:
        """The likeliest answer, if it is the same for all its questions."""
        first, *others = {question.suggested for question in self.questions}
        return None if others else first


def group_payers(payers: Iterable[tuple[DomainName, Payer]]) -> Sequence[Decision]:
    """Return a row for each advertiser: doubted own accounts first, then likely strangers."""
    questions = defaultdict(list)
    for domain, payer in payers:
        questions[payer.advertiser_id].append(Question(domain, payer))
    rows = (
        Decision(DomainName(key), own[:MAX_QUESTIONS], more=len(own[MAX_QUESTIONS:]))
        for key, own in questions.items()
    )
    return sorted(rows, key=lambda row: min(map(_harmlessness, row.questions)))


def read_suspects(
    connection: Connection, companies: Sequence[Sequence[Suspect]]
) -> Sequence[Decision]:
    """Return a row for each company that `read_companies` has found."""
    targets = defaultdict(list)
    for company in companies:
        for one in company[:MAX_QUESTIONS]:
            targets[one.alert_id].append(one.target)
    findings = {
        (alert, one.target.name): one
        for alert, chosen in targets.items()
        for one in read_chosen(connection, alert, chosen)
    }
    return [_suspect(company[:MAX_QUESTIONS], findings) for company in companies]


def merge(suspects: Sequence[Decision], payers: Sequence[Decision]) -> Sequence[Decision]:
    """Return the suspects, then the payers. A company that is both has one row."""
    rows = {row.company: row for row in suspects}
    for row in payers:
        questions = {one.domain: one for one in rows.get(row.company, row).questions}
        for one in row.questions:
            questions[one.domain] = replace(questions.get(one.domain, one), payer=one.payer)
        rows[row.company] = replace(row, questions=list(questions.values()))
    return list(rows.values())


def illustrate(connection: Connection, rows: Sequence[Decision]) -> Sequence[Decision]:
    """Return the rows, each with an ad and with the company's other domains."""
    if not rows:
        return rows
    domains, ids, creatives = map(list, zip(*map(_ad_to_show, rows), strict=True))
    found = connection.execute(_ADS, {"domains": domains, "ids": ids, "creatives": creatives})
    ads = {row.place: stored_ad(row) for row in found}
    paid = {row.advertiser_id: row.domains for row in connection.execute(_ELSEWHERE, {"ids": ids})}
    return [
        replace(row, ad=ads.get(place), elsewhere=_unmentioned(row, paid[advertiser]))
        for place, (row, advertiser) in enumerate(zip(rows, ids, strict=True), 1)
    ]


def _harmlessness(question: Question) -> int:
    if question.payer and question.payer.verdict:
        return 0
    return 1 if question.suggested == Verdict.OTHER.value else 2


def _suspect(company: Sequence[Suspect], findings: Mapping[tuple[int, str], Finding]) -> Decision:
    by_brand = defaultdict(list)
    for one in sorted(company, key=lambda one: one.target != one.company):
        by_brand[one.brand].append(one)
    questions = [
        Question(
            DomainName(brand),
            findings=[findings[one.alert_id, one.target] for one in own],
            is_namesake=own[0].is_namesake,
        )
        for brand, own in by_brand.items()
    ]
    return Decision(DomainName(company[0].company), questions)


def _ad_to_show(row: Decision) -> tuple[str, str, str | None]:
    """Return a domain, an advertiser and perhaps one of its ads: best one that uses the brand."""
    first, company = row.questions[0], row.company
    quoted = next((quote.creative_id for one in row.findings for quote in one.quotes), None)
    if not company.advertiser_id:
        return company.name, next(iter(first.findings[0].payers), ""), None
    if first.payer:
        return first.domain.name, company.name, quoted
    return first.findings[-1].target.name, company.name, quoted


def _unmentioned(row: Decision, domains: Iterable[str]) -> Sequence[DomainName]:
    named = {one.domain for one in row.questions if one.payer} | {
        one.target for one in row.findings
    }
    return [domain for domain in map(DomainName, domains) if domain not in named]
