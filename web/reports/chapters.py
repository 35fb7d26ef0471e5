"""Lay out a client report's chapters, one per rival, as main rows and collapsed rows of news.

The client sees only the ticked rows. The author's form also shows the unticked ones.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date

from ppcfetch.catalogue.views import StoredAd
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reports.changes import ReportRow, RivalRows
from ppcfetch.reports.competitor_report import CompetitorReport
from ppcfetch.reports.mention_rows import is_mention


@dataclass(frozen=True, slots=True)
class _Row:
    change: ReportRow
    is_included: bool = True
    """Whether the row is in the report that the client sees."""
    has_fields: bool = False
    """Whether the form shows a checkbox and a rewording field beside the row."""


@dataclass(frozen=True, slots=True)
class _Chapter:
    main_rows: Sequence[_Row]
    collapsed_rows: Sequence[_Row]
    more: int
    """How many changes the report counts without showing them as main rows."""
    group: RivalRows | None = None
    """In the form: the rival's changes, if its collapsed rows have a common checkbox."""
    has_ads: bool = False
    is_included: bool = True


def chapters_of(
    report: CompetitorReport, ticked_ads: Mapping[DomainName, Sequence[StoredAd]], *, in_form: bool
) -> Mapping[DomainName, _Chapter]:
    """Return a chapter for each rival with rows or figures, those with news first."""
    included = {rival.domain: rival for rival in report.ticked_changes}
    offered = {rival.domain: rival for rival in report.all_changes} if in_form else {}
    with_ads = [domain for domain, facts in report.facts.items() if facts.ads]
    rivals = [domain for domain in report.facts if domain != report.options.client]
    if not report.options.with_volume_changes:  # The author of this legacy link saw only rows.
        rivals = []
    first = report.options.period.first
    with_news = [
        domain for domain in included if not _has_only_earlier_removal(included[domain], first)
    ]
    chapters = {}
    for domain in dict.fromkeys((*with_news, *rivals, *included, *offered)):
        chapter = _client_chapter(included.get(domain) or RivalRows(domain, (), 0))
        if domain in offered:
            choices = offered[domain]
            is_group_ticked = choices.collapsed_rows_key not in report.left_out
            chapter = _form_chapter(chapter, choices, is_group_ticked=is_group_ticked)
        is_included = domain in included or domain in rivals or bool(ticked_ads.get(domain))
        if is_included or in_form:
            chapters[domain] = replace(chapter, has_ads=domain in with_ads, is_included=is_included)
    return chapters


def _has_only_earlier_removal(changes: RivalRows, first: date) -> bool:
    """Return whether a rival's rows only repeat that its ads were removed before the period."""
    return not changes.more and all(
        row.is_takedown and (row.day or first) < first for row in changes.main_rows
    )


def _client_chapter(included: RivalRows) -> _Chapter:
    """Return the client's view. A single extra row is listed: counting it would save no space."""
    main_rows = [_Row(change) for change in included.main_rows]
    collapsed_rows = [_Row(change) for change in included.collapsed_rows]
    if included.more == len(collapsed_rows) == 1:
        return _Chapter(main_rows + collapsed_rows, (), 0)
    return _Chapter(main_rows, collapsed_rows, included.more)


def _form_chapter(included: _Chapter, offered: RivalRows, *, is_group_ticked: bool) -> _Chapter:
    """Return the author's view of a chapter, in which unticked rows keep their positions."""
    # `offered` has all rows, whether ticked or not. Rows may share a key, and only the first gets
    # form fields. A lone collapsed row is shown as a main row (`is_short`).
    included_keys = {row.change.key for row in (*included.main_rows, *included.collapsed_rows)}
    is_short = is_group_ticked and offered.more == len(offered.collapsed_rows) <= 1
    main_rows = [row for row in included.main_rows if is_mention(row.change)]
    collapsed_rows = []
    with_fields: set[str] = set()
    for index, change in enumerate(offered.rows):
        row = _Row(change, change.key in included_keys, change.key not in with_fields)
        with_fields.add(change.key)
        is_main = index < len(offered.main_rows)
        if is_main or is_short or (row.is_included and not included.more):
            main_rows.append(row)
        else:
            collapsed_rows.append(row)
    return replace(
        included,
        main_rows=main_rows,
        collapsed_rows=collapsed_rows,
        group=None if is_short else offered,
    )
