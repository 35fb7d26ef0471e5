"""Remove withdrawn claims from an old stored report, by parsing its sentences.

Reports without `data-clauses` record only which claims a whole row relies on. Here is such a row:

    <li data-rests-on="oak.example event:1 event:2">
      <p>Oak launched <bdi>8 text ads</bdi> on 4 May; the new ads include “40% Off”</p>
    </li>

Event 1 is the launch, the row's *opening claim*, and event 2 is the offer. If we withdraw the
offer, only the clause after the semicolon goes. If we withdraw the launch, the whole row goes,
together with its sentence in the summary, its ad and the totals that count it.

The keys in `data-rests-on` are the element's *dependencies*. The patterns and CSS classes here
match stored HTML, and must not change. For newer reports, `corrections` uses `clause_cuts`.
"""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from lxml.html import HtmlElement

from ppcfetch.ad_copy.copy_changes import ENDING_KINDS
from ppcfetch.ad_volume.volume_changes import FALL_KINDS
from ppcfetch.formatting import _, number
from ppcfetch.news_kinds import Kind
from ppcfetch.reports.claims import ReportedClaim
from ppcfetch.reports.repeats import EXAMPLES_XPATH, contains_phrase, cut_repeated_phrase
from ppcfetch.reports.stored_page import dependent_elements, element_dependencies

_ROWS_XPATH = ".//*[@class='changes']//li[@data-rests-on]"
_ROW_QUOTATIONS_XPATH = "p//bdi[not(@dir)][starts-with(., '“')]"

_STOP_REMARK_XPATH = ".//*[@class='standing'] | .//*[@class='tally']/span[contains(., $words)]"
"""Any `standing` remark, and the parts of a domain's figures (`tally`) that contain `$words`."""
_FIGURE_SENTENCE_XPATH = """
(self::span[parent::*[@class='lead']][not(contains(@data-rests-on, ':'))] | p[@class='standing'])
[contains(., $words)]
"""
"""With `$words`: a `lead` sentence that depends only on domains, or a `standing` paragraph."""
_PUNCTUATION_XPATH = (
    "../span[@class='vh' or .=';' or .=','] | following-sibling::span[@class='dim']"
)
"""What stands beside a remark: separators, visually hidden text (`vh`) and dimmed notes."""

_PAID_FOR = _(", paid for by {}").format("")
_QUOTATION = "“[^”]*”"
_QUOTATION_PATTERN = re.compile(_QUOTATION)
_LIST_SEPARATOR = "(?:,? and |, )"
_LATER_CLAUSE_PATTERN = re.compile(
    rf"""
    {_QUOTATION}                    # Skip a quotation, because it may contain a semicolon.
    | (?P<clause>
        ;
        (?: {_QUOTATION}
          | (?! \.†?\s*$ ) [^;“]    # Stop at the next semicolon, or at the final full stop.
        )*
    )
    """,
    re.VERBOSE,
)
_FIRST_CHANGE_PATTERN = re.compile(rf"(?:{_QUOTATION}|(?! for )[^;,])*")
"""Matches up to the first comma, semicolon or " for " that is outside a quotation."""

type _RowKey = frozenset[str]
"""A row's dependencies, which identify the row and its sentence in the summary."""


class _Cut(NamedTuple):
    """The text to remove from a row whose opening claim is still valid."""

    phrases: Sequence[str]
    withdrawn_tail: str
    """The end of the sentence, such as " for four days", if that reports a withdrawn change."""

    def occurs_in(self, text: str) -> bool:
        return any(contains_phrase(text, phrase) for phrase in self.phrases)


def cut_from_sentences(body: HtmlElement, claims: Mapping[str, ReportedClaim]) -> None:
    """Remove the withdrawn claims from a page, in place. `claims` is keyed by dependency."""
    withdrawn = {dependency: claim for dependency, claim in claims.items() if claim.withdrawn_on}
    surviving_rows, dropped_rows = _plan_rows(body, claims)
    examples = set(body.xpath(EXAMPLES_XPATH))  # Sample ads, and entries in the table of offers.

    for part in body.findall(".//*[@data-rests-on]"):
        dependencies = element_dependencies(part)
        withdrawn_keys = dependencies & withdrawn.keys()
        if not withdrawn_keys:
            continue
        is_example = part in examples
        if is_example and all(withdrawn[key].kind in ENDING_KINDS for key in withdrawn_keys):
            continue  # An ad or offer is still a true example if only its ending is withdrawn.
        if dependencies in surviving_rows and not is_example:
            _shorten_row(part, surviving_rows[dependencies])
        elif _must_drop(dependencies, withdrawn_keys, surviving_rows, dropped_rows):
            part.drop_tree()

    for claim in withdrawn.values():
        for part in dependent_elements(body, claim.domain):
            _cut_repeats(part, claim, claims)


def find_quotation_in_sentences(parts: Iterable[HtmlElement], phrase: str) -> str:
    """Return the shortest quotation in the elements that contains `phrase`, with quote marks."""
    quotations = []
    for part in parts:
        quotations += _QUOTATION_PATTERN.findall(part.text_content())
    matching = [quotation for quotation in quotations if contains_phrase(quotation, phrase)]
    return str(min(matching, key=len, default=""))


def _plan_rows(
    body: HtmlElement, claims: Mapping[str, ReportedClaim]
) -> tuple[dict[_RowKey, _Cut], list[_RowKey]]:
    """Return the rows that survive, each with the text to cut from it, and the rows to drop."""
    surviving_rows = {}
    dropped_rows = []
    for row in body.xpath(_ROWS_XPATH):
        dependencies = element_dependencies(row)
        row_claims = [claims[dependency] for dependency in dependencies & claims.keys()]
        if _row_survives(row, row_claims):
            withdrawn = [claim for claim in row_claims if claim.withdrawn_on]
            surviving_rows[dependencies] = _plan_cut(row, withdrawn)
        else:
            dropped_rows.append(dependencies)
    return surviving_rows, dropped_rows


def _must_drop(
    dependencies: frozenset[str],
    withdrawn_keys: Collection[str],
    surviving_rows: Collection[_RowKey],
    dropped_rows: Collection[_RowKey],
) -> bool:
    """Return whether an element, such as a total, must go because of its withdrawn dependencies.

    A total lists all dependencies of the rows that it counts. It is still right if those rows were
    only shortened. It is wrong if one was dropped, or if a withdrawn claim has no such row.
    """
    # An element counts a row if it lists all of that row's dependencies.
    counts_dropped_row = any(row <= dependencies for row in dropped_rows)
    if counts_dropped_row and dependencies not in surviving_rows:
        return True

    keys_of_shortened_rows: set[str] = set()
    for row in surviving_rows:
        if row <= dependencies:
            keys_of_shortened_rows.update(row)
    return any(key not in keys_of_shortened_rows for key in withdrawn_keys)


def _read_main_quotation(row: HtmlElement) -> tuple[str, str]:
    """Return a row's main quotation and the text after it; both empty for a launch or stop."""
    quotations = row.xpath(_ROW_QUOTATIONS_XPATH)
    if not quotations:
        return "", ""
    text_after = quotations[0].tail or ""
    return quotations[0].text_content(), text_after.rstrip()


def _row_survives(row: HtmlElement, claims: Sequence[ReportedClaim]) -> bool:
    """Return whether the claim that opens a row is still valid."""
    if not any(claim.withdrawn_on for claim in claims):
        return True

    main_quotation, _text_after = _read_main_quotation(row)
    if main_quotation:
        # In `advertised “Free Delivery” for four days`, the offer's start and its ending have the
        # same phrase. The start opens the row. An ending does so only if there is no start.
        quoted_claims = [claim for claim in claims if contains_phrase(main_quotation, claim.phrase)]
        if not quoted_claims:
            return False
        starts = [claim for claim in quoted_claims if claim.kind not in ENDING_KINDS]
        opening_claims = starts or quoted_claims
        return not any(claim.withdrawn_on for claim in opening_claims)

    # Claims without a phrase are launches, stops and the like.
    volume_changes = [claim for claim in claims if not claim.phrase]
    if volume_changes:
        return not any(claim.withdrawn_on for claim in volume_changes)

    # The row counts many price changes, and stays while any of them is valid.
    return not all(claim.withdrawn_on for claim in claims)


def _plan_cut(row: HtmlElement, withdrawn: Sequence[ReportedClaim]) -> _Cut:
    """Return the text to cut from a surviving row.

    In `Oak advertised “Free Delivery” for four days; it added “Sale”`, the first quotation is the
    main one. A withdrawn ending takes " for four days" with it, and "Sale" takes its own clause.
    """
    main_quotation, text_after = _read_main_quotation(row)
    text_after = text_after.partition(_PAID_FOR)[0]
    later_clauses = text_after.partition(";")[2]
    clauses_and_details = " ".join([later_clauses, *row.xpath("details//text()")])

    phrases = []
    withdrawn_tail = ""
    for claim in withdrawn:
        if not contains_phrase(main_quotation, claim.phrase):
            phrases.append(claim.phrase)
        # If no clause or detail quotes the claim, it must be a later change to the main offer.
        if claim.kind in ENDING_KINDS or not contains_phrase(clauses_and_details, claim.phrase):
            withdrawn_tail = _FIRST_CHANGE_PATTERN.sub("", text_after, count=1)
    return _Cut(phrases, withdrawn_tail)


def _shorten_row(part: HtmlElement, cut: _Cut) -> None:
    """Apply a cut to a surviving row, or to its sentence in the report's summary."""
    for element in list(part.iter()):
        if element.tail:
            element.tail = _shorten_text(element.tail, cut)
        if element.text:
            element.text = _shorten_text(element.text, cut)
        has_children = len(element) > 0
        if not has_children and cut.occurs_in(element.text or ""):
            element.drop_tree()

    # Drop a list of the row's members if none of its quotations is left.
    for members in part.find_class("members"):
        if members.find(".//bdi") is None:
            members.drop_tree()


def _shorten_text(text: str, cut: _Cut) -> str:
    def shorten_clause(match: re.Match[str]) -> str:
        if match["clause"]:
            return _without_quotations(match["clause"], cut)
        return match[0]

    sentence, paid_for, advertiser = text.partition(_PAID_FOR)
    sentence = sentence.replace(cut.withdrawn_tail, "")
    sentence = _LATER_CLAUSE_PATTERN.sub(shorten_clause, sentence)
    return sentence + paid_for + advertiser


def _without_quotations(clause: str, cut: _Cut) -> str:
    """Remove withdrawn quotations from a clause that lists them; return "" if none remains."""
    for quotation in _QUOTATION_PATTERN.findall(clause):
        if cut.occurs_in(quotation):
            # Remove its separator too: without “B”, `“A”, “B” and “C”` becomes `“A” and “C”`.
            before_another = f"{re.escape(quotation)}{_LIST_SEPARATOR}(?=“)"
            after_another = f"(?<=”){_LIST_SEPARATOR}{re.escape(quotation)}"
            clause = re.sub(f"{before_another}|{after_another}", "", clause)
    if cut.occurs_in(clause):
        return ""
    return clause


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

    punctuation = []
    for remark in remarks:
        punctuation += remark.xpath(_PUNCTUATION_XPATH)
    # An element may have been found twice, but can be dropped only once.
    for element in dict.fromkeys(remarks + punctuation):
        element.drop_tree()
