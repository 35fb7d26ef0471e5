"""The rows that a report has about each rival, and in its form also those that are left out."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date

from ppcfetch.catalogue.views import StoredAd
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.changes import Change, ChangeKind, Changes
from ppcfetch.reporting.reports.competitor_report import CompetitorReport
from ppcfetch.reporting.reports.mention_rows import is_mention


@dataclass(frozen=True, slots=True)
class _Row:
    change: Change
    is_told: bool = True
    """Whether the client reads it."""
    has_fields: bool = False
    """Whether a checkbox and a field for new words stand beside it."""


@dataclass(frozen=True, slots=True)
class _Chapter:
    listed: Sequence[_Row]
    folded: Sequence[_Row]
    more: int
    """The changes that the client is told of by their number."""
    further: Changes | None = None
    """In the form, the rival's changes if the further ones have a common checkbox."""
    has_ads: bool = False
    is_told: bool = True


def chapters_of(
    report: CompetitorReport, ticked_ads: Mapping[DomainName, Sequence[StoredAd]], *, in_form: bool
) -> Mapping[DomainName, _Chapter]:
    """Return a chapter for each rival with rows or figures, those with news first."""
    told = {one.domain: one for one in report.changes}
    offered = {one.domain: one for one in report.choices} if in_form else {}
    with_ads = [domain for domain, one in report.facts.items() if one.ads]
    rivals = [domain for domain in report.facts if domain != report.brief.client]
    if not report.brief.with_acts:  # The author of such an earlier link has seen only rows.
        rivals = []
    first = report.brief.period.first
    with_news = [domain for domain in told if not _has_only_earlier_removal(told[domain], first)]
    chapters = {}
    for domain in dict.fromkeys((*with_news, *rivals, *told, *offered)):
        chapter = _as_told(told.get(domain) or Changes(domain, (), {}, 0))
        if own := offered.get(domain):
            has_further = own.key_of_further not in report.left_out
            chapter = _as_offered(chapter, own, has_further=has_further)
        is_told = domain in told or domain in rivals or bool(ticked_ads.get(domain))
        if is_told or in_form:
            chapters[domain] = replace(chapter, has_ads=domain in with_ads, is_told=is_told)
    return chapters


def _has_only_earlier_removal(changes: Changes, first: date) -> bool:
    """Return whether a rival's rows only repeat that its ads were removed before the period."""
    return not changes.more and all(
        row.kind is ChangeKind.TAKEDOWN and (row.day or first) < first for row in changes.listed
    )


def _as_told(told: Changes) -> _Chapter:
    """One further row needs no more room than the note that would count it."""
    listed, further = [*map(_Row, told.listed)], [*map(_Row, told.further)]
    if told.more == len(further) == 1:
        return _Chapter(listed + further, (), 0)
    return _Chapter(listed, further, told.more)


def _as_offered(told: _Chapter, offered: Changes, *, has_further: bool) -> _Chapter:
    """Return a chapter in which each row that is left out keeps its place."""
    told_keys = {one.change.key for one in (*told.listed, *told.folded)}
    is_short = has_further and offered.more == len(offered.further) <= 1
    listed = [one for one in told.listed if is_mention(one.change)]
    folded, with_fields = list[_Row](), set[str]()
    for place, change in enumerate((*offered.listed, *offered.further)):
        row = _Row(change, change.key in told_keys, change.key not in with_fields)
        with_fields.add(change.key)
        is_listed = place < len(offered.listed) or is_short or (row.is_told and not told.more)
        (listed if is_listed else folded).append(row)
    return replace(told, listed=listed, folded=folded, further=None if is_short else offered)
