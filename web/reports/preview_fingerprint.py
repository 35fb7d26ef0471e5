"""Detect whether a report has changed between its preview and the press of "Create secret link".

The preview submits two `inputs:content` pairs of hashes. Without JavaScript an author can change
the form and submit it unpreviewed, so content is compared only where the inputs are equal.
"""

from hashlib import sha256

from ppcfetch.reports.competitor_report import CompetitorReport


def fingerprint(report: CompetitorReport) -> str:
    """Return the hash pairs that a preview embeds in its form."""
    return " ".join(f"{inputs}:{content}" for inputs, content in _content_hashes(report).items())


def has_changed(report: CompetitorReport, seen: str) -> bool:
    """Return whether a report differs from the preview with this fingerprint."""
    hashes = _content_hashes(report)
    pairs = (pair.partition(":") for pair in seen.split())
    return any(hashes.get(inputs, content) != content for inputs, _colon, content in pairs)


def _content_hashes(report: CompetitorReport) -> dict[str, str]:
    """Map input hashes to content hashes, once without and once with the author's choices."""
    options, edits = report.options, report.options.edits
    scope = options.client, options.period, options.rivals
    choices = [
        *map(sorted, (options.unticked, options.confirmed or (), options.findings, edits.pins)),
        sorted(edits.names.items()),
        sorted(edits.wordings),
        sorted(ad.id for ad in options.saved),
        edits.lead,
    ]
    return {
        _hash(scope): _hash(_underlying_data(report)),
        _hash((scope, choices)): _hash(_selected_content(report)),
    }


def _underlying_data(report: CompetitorReport) -> object:
    """Return the figures and events, which none of the author's choices changes."""
    figures = [
        (
            domain,
            facts.comparison,
            sorted(facts.activity.started_by_format(facts.period.first, facts.period.last).items()),
        )
        for domain, facts in report.facts.items()
    ]
    event_ids: set[int] = set()
    for rival in report.all_changes:
        for parent in rival.rows:
            for row in (parent, *parent.nested_rows):
                event_ids.update(row.event_ids)
    return [*figures, *report.early_counts.items()], sorted(event_ids)


def _selected_content(report: CompetitorReport) -> object:
    """Return the rows, chart markers, ads, offers and brand uses that the author has included."""
    rows = (row for rival in report.ticked_changes for row in rival.rows)
    ads = [ad for facts in report.facts.values() for ad in (*facts.ads, *facts.unread_ads)]
    ads += [example.ad for example in report.examples]
    return (
        [(str(row.line), row.line.evidence, row.sentence) for row in rows],
        [event.id for facts in report.facts.values() for event in facts.volume_changes],
        [(stored.ad.creative_id, stored.content.words, stored.content.picture) for stored in ads],
        [(entry.offer.headline, entry.since) for shop in report.shops for entry in shop.offers],
        report.brand_uses,
    )


def _hash(value: object) -> str:
    return sha256(repr(value).encode()).hexdigest()[:12]
