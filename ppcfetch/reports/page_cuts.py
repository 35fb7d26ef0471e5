"""Remove withdrawn claims from a stored report that lacks `data-clauses`, by parsing its text.

Suppose a row reports a launch and, after a semicolon, quotes one of its offers. If we withdraw the
offer, only that clause goes. If we withdraw the launch, the row's opening claim, the whole row
goes, together with its summary sentence, its ad and the totals that count it.

An element's `data-rests-on` lists its dependencies, the keys of the claims that it relies on, such
as `event:12`. The patterns and CSS classes here match stored HTML, and must not change.
`corrections` calls this module for those pages, and `clause_cuts` for all others.
"""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from lxml.html import HtmlElement

from ppcfetch.ad_copy.copy_changes import ENDINGS
from ppcfetch.ad_volume.volume_changes import FALL_KINDS
from ppcfetch.formatting import _, number
from ppcfetch.news_kinds import Kind
from ppcfetch.reports.repeats import EXAMPLES_XPATH, contains_phrase, cut_repeated_phrase
from ppcfetch.reports.stored_page import dependent_elements, element_dependencies
from ppcfetch.reports.withdrawals import ReportedClaim

_ROWS_XPATH = ".//*[@class='changes']//li[@data-rests-on]"
_STOP_REMARK_XPATH = ".//*[@class='standing'] | .//*[@class='tally']/span[contains(., $words)]"
_FIGURE_SENTENCE_XPATH = """
(self::span[parent::*[@class='lead']][not(contains(@data-rests-on, ':'))] | p[@class='standing'])
[contains(., $words)]
"""
_PAID_FOR = _(", paid for by {}").format("")
_PUNCTUATION_XPATH = (
    "../span[@class='vh' or .=';' or .=','] | following-sibling::span[@class='dim']"
)
_QUOTE = "“[^”]*”"
_QUOTE_PATTERN = re.compile(_QUOTE)
_FINAL_FULL_STOP = r"\.†?\s*$"
_LATER_CLAUSE_PATTERN = re.compile(rf"{_QUOTE}|(;(?:{_QUOTE}|(?!{_FINAL_FULL_STOP})[^;“])*)")
"""Captures a clause that starts with a semicolon, skipping semicolons inside quotations."""
_FIRST_STEP_PATTERN = re.compile(rf"(?:{_QUOTE}|(?! for )[^;,])*")
"""Matches the text after a quoted offer, up to where later changes or other wordings begin."""
_LIST_SEPARATOR = "(?:,? and |, )"

type _RowKey = frozenset[str]
"""A row's dependencies, which identify the row and its sentence in the summary."""


class _Cut(NamedTuple):
    """The text to remove from a row whose opening claim is still valid."""

    phrases: Sequence[str]
    later_steps: str
    """The end of the row's sentence, if it reports a later change that was withdrawn."""

    def occurs_in(self, words: str) -> bool:
        return any(contains_phrase(words, phrase) for phrase in self.phrases)


def cut_claims(body: HtmlElement, claims: Mapping[str, ReportedClaim]) -> None:
    """Remove the withdrawn claims from a page, in place. `claims` is keyed by dependency."""
    withdrawn = {dependency: claim for dependency, claim in claims.items() if claim.withdrawn_on}
    surviving_rows, dropped_rows = _plan_rows(body, claims)
    examples = set(body.xpath(EXAMPLES_XPATH))
    for part in body.findall(".//*[@data-rests-on]"):
        dependencies = element_dependencies(part)
        lost = dependencies & withdrawn.keys()
        if not lost:
            continue
        is_example = part in examples
        if is_example and all(withdrawn[key].kind in ENDINGS for key in lost):
            continue  # An ad or offer is still a true example if only its ending is withdrawn.
        if dependencies in surviving_rows and not is_example:
            _shorten(part, surviving_rows[dependencies])
        elif _must_drop(dependencies, lost, surviving_rows, dropped_rows):
            part.drop_tree()
    for claim in withdrawn.values():
        for part in dependent_elements(body, claim.domain):
            _cut_repeats(part, claim, claims)


def find_quoted(parts: Iterable[HtmlElement], phrase: str) -> str:
    """Return the shortest quotation in the elements that contains `phrase`, with quote marks."""
    quotations = (quote for part in parts for quote in _QUOTE_PATTERN.findall(part.text_content()))
    matching = (quote for quote in quotations if contains_phrase(quote, phrase))
    return str(min(matching, key=len, default=""))


def _plan_rows(
    body: HtmlElement, claims: Mapping[str, ReportedClaim]
) -> tuple[dict[_RowKey, _Cut], list[_RowKey]]:
    """Return the rows that survive, each with the text to cut from it, and the rows to drop."""
    surviving, dropped = {}, []
    for row in body.xpath(_ROWS_XPATH):
        dependencies = element_dependencies(row)
        row_claims = [claims[dependency] for dependency in dependencies & claims.keys()]
        if _row_survives(row, row_claims):
            withdrawn = [claim for claim in row_claims if claim.withdrawn_on]
            surviving[dependencies] = _plan_cut(row, withdrawn)
        else:
            dropped.append(dependencies)
    return surviving, dropped


def _must_drop(
    dependencies: frozenset[str],
    lost: Collection[str],
    surviving_rows: Collection[_RowKey],
    dropped_rows: Collection[_RowKey],
) -> bool:
    """Return whether an element must go because its `lost` dependencies are withdrawn.

    An element such as a total counts each row whose dependencies it includes. It stays only if it
    counts no dropped row, and everything that it lost belongs to a surviving row that it counts.
    """
    counts_dropped_row = any(row <= dependencies for row in dropped_rows)
    if counts_dropped_row and dependencies not in surviving_rows:
        return True
    in_counted_rows = {key for row in surviving_rows if row <= dependencies for key in row}
    return not in_counted_rows.issuperset(lost)


def _split_at_subject(row: HtmlElement) -> tuple[str, str]:
    """Return a row's main quotation and the text after it; both empty for a launch or stop."""
    quotes = row.xpath("p//bdi[not(@dir)][starts-with(., '“')]")
    return (quotes[0].text_content(), (quotes[0].tail or "").rstrip()) if quotes else ("", "")


def _row_survives(row: HtmlElement, claims: Sequence[ReportedClaim]) -> bool:
    """Return whether the claim that opens a row is still valid."""
    if not any(claim.withdrawn_on for claim in claims):
        return True
    subject, _suffix = _split_at_subject(row)
    if subject:
        quoted = [claim for claim in claims if contains_phrase(subject, claim.phrase)]
        opening = [claim for claim in quoted if claim.kind not in ENDINGS] or quoted
        return bool(opening) and not any(claim.withdrawn_on for claim in opening)
    # Claims without a phrase are launches, stops and the like.
    volume_changes = [claim for claim in claims if not claim.phrase]
    if volume_changes:
        return not any(claim.withdrawn_on for claim in volume_changes)
    return not all(claim.withdrawn_on for claim in claims)  # The row counts many price changes.


def _plan_cut(row: HtmlElement, withdrawn: Sequence[ReportedClaim]) -> _Cut:
    """Return the text to cut from a surviving row. An unquoted claim must be a later change."""
    subject, suffix = _split_at_subject(row)
    suffix = suffix.partition(_PAID_FOR)[0]
    phrases = [claim.phrase for claim in withdrawn if not contains_phrase(subject, claim.phrase)]
    other_text = " ".join((suffix.partition(";")[2], *row.xpath("details//text()")))
    loses_later_step = any(
        claim.kind in ENDINGS or not contains_phrase(other_text, claim.phrase)
        for claim in withdrawn
    )
    later_steps = _FIRST_STEP_PATTERN.sub("", suffix, count=1) if loses_later_step else ""
    return _Cut(phrases, later_steps)


def _without_quotations(clause: str, cut: _Cut) -> str:
    """Remove withdrawn quotations from a clause that lists them; return "" if none remains."""
    for quote in map(re.escape, filter(cut.occurs_in, _QUOTE_PATTERN.findall(clause))):
        # Remove it with its separator: without “B”, `“A”, “B” and “C”` becomes `“A” and “C”`.
        clause = re.sub(f"{quote}{_LIST_SEPARATOR}(?=“)|(?<=”){_LIST_SEPARATOR}{quote}", "", clause)
    return "" if cut.occurs_in(clause) else clause


def _shorten(part: HtmlElement, cut: _Cut) -> None:
    """Apply a cut to a surviving row, or to its sentence in the report's summary."""

    def shorten(words: str) -> str:
        claims, paid_for, advertiser = words.partition(_PAID_FOR)
        shortened = _LATER_CLAUSE_PATTERN.sub(
            lambda match: _without_quotations(match[1], cut) if match[1] else match[0],
            claims.replace(cut.later_steps, ""),
        )
        return shortened + paid_for + advertiser

    for element in list(part.iter()):
        element.tail = element.tail and shorten(element.tail)
        element.text = element.text and shorten(element.text)
        if len(element) == 0 and cut.occurs_in(element.text or ""):
            element.drop_tree()
    for members in part.find_class("members"):
        if members.find(".//bdi") is None:
            members.drop_tree()


def _cut_repeats(
    part: HtmlElement, claim: ReportedClaim, claims: Mapping[str, ReportedClaim]
) -> None:
    """Remove content that repeats a withdrawn claim without listing it as a dependency."""
    if claim.kind in FALL_KINDS:
        _cut_fall(part, is_stop=claim.kind == Kind.ADS_STOPPED)
    else:
        cut_repeated_phrase(part, claim, claims)


def _cut_fall(part: HtmlElement, *, is_stop: bool) -> None:
    """Remove the arrow and remarks that report a drop in a domain's ads. The figures stay."""
    remarks = part.find_class("down")
    remarks += part.xpath(_FIGURE_SENTENCE_XPATH, words=_("down from {}").format(""))
    if is_stop:
        for path in (_STOP_REMARK_XPATH, _FIGURE_SENTENCE_XPATH):
            remarks += part.xpath(path, words=_("none since {}").format(""))
        for cell in part.xpath("td[normalize-space() = $words]", words=_("No running ads")):
            cell.text = number(None)
    punctuation = [sibling for remark in remarks for sibling in remark.xpath(_PUNCTUATION_XPATH)]
    for element in dict.fromkeys((*remarks, *punctuation)):
        element.drop_tree()
