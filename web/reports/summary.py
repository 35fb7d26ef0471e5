"""Write the summary of a client report, and a sentence about each rival that has no news.

If five rivals changed their ads, the summary describes the biggest change of three of them, and
ends with "2 other rivals changed their ads." If none did, it gives a count of running ads instead.

A *row* is one piece of news, which the author can untick. A `Clause` is a text together with the
keys of the data on which it relies; see `dependencies`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, isolate_bidi, plural
from ppcfetch.formatting import day as format_day
from ppcfetch.news.sentences.clause import Clause
from ppcfetch.reports.changes import ReportRow
from ppcfetch.reports.competitor_report import CompetitorReport
from ppcfetch.reports.mention_rows import is_mention
from web.rendering.facts import ShownFacts, describe_top_rival
from web.reports.clauses import figures_clause, opening_dependencies, summary_clause
from web.reports.dependencies import of_brand_use

_MAX_SUMMARY_RIVALS = 3
"""The summary describes the biggest change of this many rivals."""

type _RivalRow = tuple[DomainName, ReportRow]


def key_of_figures(report: CompetitorReport) -> str:
    """Return the key of the checkbox with which the author leaves out the counts of ads."""
    return f"{report.options.client.name}/figures"


def summarise(
    report: CompetitorReport, facts: Mapping[DomainName, ShownFacts]
) -> Sequence[Sequence[Clause]]:
    """Return the summary's paragraphs: the top rivals' biggest changes, then counts of the rest."""
    top_rows = _top_rows(report)
    rivals = list(dict.fromkeys(domain for domain, _row in top_rows))
    described_rivals = rivals[:_MAX_SUMMARY_RIVALS]
    paragraphs = []
    other_rows = []
    for domain, row in top_rows:
        if domain in described_rivals:
            paragraphs.append([summary_clause(domain, row, report.options.edits.wording_of(row))])
        else:
            other_rows.append((domain, row))
    if not paragraphs and key_of_figures(report) not in report.left_out:
        paragraphs.append([_describe_top_rival(report, facts) or _describe_client(report, facts)])
    if counts := _count_clauses(report, other_rows):
        paragraphs.append(counts)
    return paragraphs


def _top_rows(report: CompetitorReport) -> list[_RivalRow]:
    """Return each rival's top change and its top mention of the client.

    The row that the author chose as the report's lead comes first.
    """
    edits, first_day = report.options.edits, report.options.period.first
    rows = [(rival.domain, row) for rival in report.ticked_changes for row in rival.main_rows]

    def lead_then_most_important(rival_row: _RivalRow) -> tuple[bool, int]:
        _domain, row = rival_row
        return not edits.is_lead(row), row.rank

    rows.sort(key=lead_then_most_important)
    top_rows: dict[tuple[DomainName, bool], _RivalRow] = {}
    for domain, row in rows:
        # A row that belongs to another period too must not open this period's report.
        has_summary_sentence = row.sentence and not row.cannot_lead
        is_takedown_in_period = row.is_takedown and (row.day or date.min) >= first_day
        if has_summary_sentence or is_takedown_in_period or edits.is_lead(row):
            slot = (domain, is_mention(row))  # Each rival has one for a change, one for a mention.
            top_rows.setdefault(slot, (domain, row))
    return list(top_rows.values())


def _count_clauses(report: CompetitorReport, other_rows: Sequence[_RivalRow]) -> list[Clause]:
    """Return the sentences that count the rivals of `other_rows`, and the uses of the brand."""
    counts = []
    if other_rows:
        rivals = {domain for domain, _row in other_rows}
        words = plural(
            len(rivals), "{} other rival changed its ads.", "{} other rivals changed their ads."
        )
        keys = [key for domain, row in other_rows for key in opening_dependencies(domain, row)]
        counts.append(Clause((words,), keys))
    uses = [use for use in report.brand_uses if use.ads]
    if uses:
        words = plural(
            len(uses),
            "Your brand was used by {} advertiser.",
            "Your brand was used by {} advertisers.",
        )
        keys = [key for use in uses for key in of_brand_use(report, use)]
        counts.append(Clause((words,), keys))
    return counts


def _describe_top_rival(
    report: CompetitorReport, facts: Mapping[DomainName, ShownFacts]
) -> Clause | None:
    """Return the figures of the rival that stands out, if any.

    A rival with an unticked row is passed over, since its figures may tell the same story.
    """
    if not report.options.with_volume_changes:
        return None
    passed_over = {report.options.client}
    for rival in report.all_changes:
        if any(row.key in report.left_out for row in rival.main_rows):
            passed_over.add(rival.domain)
    candidates = {domain: shown for domain, shown in facts.items() if domain not in passed_over}
    top_rival = describe_top_rival(candidates, report.names)
    if not top_rival:
        return None
    domain, sentence = top_rival
    clause = figures_clause(_with_source(sentence), facts[domain])
    return replace(clause, dependencies=[domain.name, *clause.dependencies])


def _describe_client(report: CompetitorReport, facts: Mapping[DomainName, ShownFacts]) -> Clause:
    """Say how many ads the client itself runs."""
    client = report.options.client
    if early_count := report.early_counts.get(client):
        ads = plural(early_count.ads, "{} running ad", "{} running ads")
        if not early_count.is_exact:
            ads = _("at least {}").format(ads)
        sentence = _("Your site had {} on {}.").format(ads, format_day(early_count.day))
        return Clause((_with_source(sentence),))
    client_facts = facts.get(client)
    if client_facts is None or not client_facts.figure:
        return Clause((_("There are no figures for your site in this period."),))
    if client_facts.count_suffix:
        sentence = _("Your site had {}.").format(client_facts.phrase)
    else:
        sentence = _("Your site has {}.").format(client_facts.phrase)
    return figures_clause(_with_source(sentence), client_facts)


def _with_source(sentence: str) -> str:
    source = _("Our source is Google’s public archive.")
    return f"{sentence} {source}"


def describe_rivals_without_rows(
    report: CompetitorReport, facts: Mapping[DomainName, ShownFacts]
) -> Mapping[DomainName, Clause]:
    """Return a sentence for each rival that has no row. It reveals nothing that was unticked."""
    with_rows = {rival.domain for rival in report.ticked_changes if rival.main_rows}
    changed = {rival.domain for rival in report.all_changes}
    sentences = {}
    for domain in facts.keys() - with_rows - {report.options.client}:
        shown, name = facts[domain], isolate_bidi(report.names[domain.name])
        comparison = shown.facts.comparison
        if comparison.ads is None or comparison.is_outdated:
            words = _("We have no figures for {} in this period.").format(name)
        elif domain not in changed and key_of_figures(report) not in report.left_out:
            words = _("{} had {}.").format(name, shown.phrase)
            if shown.formats:
                words += f" {shown.formats}"
        elif comparison.ads or shown.facts.ads or shown.facts.unread_ads:
            words = _("{} advertised in this period.").format(name)
        else:
            words = _("We have no ads of {} to show.").format(name)
        sentences[domain] = figures_clause(words, shown)
    return sentences
