"""Tell whether a report has changed between its preview and the press of "Create secret link".

The preview sends back two pairs of hashes: of a question, and of the report's answer. Without
scripts an author may change the form and press at once, so only answers to one question compare.
"""

from hashlib import sha256

from ppcfetch.reporting.reports.competitor_report import CompetitorReport


def fingerprint(report: CompetitorReport) -> str:
    """Return what a preview sends back."""
    return " ".join(f"{question}:{answer}" for question, answer in _answers(report).items())


def has_changed(report: CompetitorReport, seen: str) -> bool:
    """Return whether a report differs from the preview with this fingerprint."""
    answers = _answers(report)
    pairs = (one.partition(":") for one in seen.split())
    return any(answers.get(question, answer) != answer for question, _colon, answer in pairs)


def _answers(report: CompetitorReport) -> dict[str, str]:
    brief, edits = report.brief, report.brief.edits
    scope = brief.client, brief.period, brief.rivals
    choices = [
        *map(sorted, (brief.unticked, brief.ticked or (), brief.findings, edits.pins)),
        sorted(edits.names.items()),
        sorted(edits.wordings),
        sorted(one.id for one in brief.saved),
        edits.lead,
    ]
    return {_hash(scope): _hash(_evidence(report)), _hash((scope, choices)): _hash(_words(report))}


def _evidence(report: CompetitorReport) -> object:
    """Return the figures and events, which none of the author's choices changes."""
    figures = [
        (
            domain,
            one.numbers,
            sorted(one.activity.started(one.period.first, one.period.last).items()),
        )
        for domain, one in report.facts.items()
    ]
    tops = (top for own in report.choices for top in (*own.listed, *own.further))
    return [*figures, *report.early_counts.items()], sorted(
        {one for top in tops for row in (top, *top.under) for one in row.event_ids}
    )


def _words(report: CompetitorReport) -> object:
    """Return the rows, marks, ads, offers and uses of the brand that the choices let in."""
    rows = (row for own in report.changes for row in (*own.listed, *own.further))
    ads = [ad for facts in report.facts.values() for ad in (*facts.ads, *facts.unread_ads)]
    ads += [one.ad for one in report.examples]
    return (
        [(str(row.line), row.line.evidence, row.sentence) for row in rows],
        [act.id for one in report.facts.values() for act in one.acts],
        [(one.ad.creative_id, one.content.words, one.content.picture) for one in ads],
        [(one.offer.headline, one.since) for shop in report.shops for one in shop.offers],
        report.brand_uses,
    )


def _hash(value: object) -> str:
    return sha256(repr(value).encode()).hexdigest()[:12]
