"""Cut withdrawn claims out of a page that 0.9.0 or 0.10.0 has stored, by reading its English.

These patterns fit the sentences of those releases, and must not change. Later pages: `clause_cuts`.

A row rests on all its events: a launch also on its offers, and a price cut on each of its wordings.
The row goes only with the claim that opens it. Otherwise it loses the clause or the folded line
that quotes the withdrawn phrase. The row's sentence on the first page, its ad and the totals that
count the row share its fate. The classes that are looked for here are part of the stored format.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from lxml.html import HtmlElement

from ppcfetch.activity.acts import FALLS
from ppcfetch.news_kinds import Kind
from ppcfetch.reporting.reports.repeats import ADS_AND_OFFERS, cut_repeated_phrase, says
from ppcfetch.reporting.reports.stored_page import grounds_of_part, parts_resting_on
from ppcfetch.reporting.reports.withdrawals import ToldClaim
from ppcfetch.tracking.phrases.moves import ENDINGS
from ppcfetch.words import _, number

_ROWS = ".//*[@class='changes']//li[@data-rests-on]"
_LASTING_STOP = ".//*[@class='standing'] | .//*[@class='tally']/span[contains(., $words)]"
_FIGURES_IN_A_SENTENCE = """
(self::span[parent::*[@class='lead']][not(contains(@data-rests-on, ':'))] | p[@class='standing'])
[contains(., $words)]
"""
_PAID_FOR = _(", paid for by {}").format("")
_BESIDE_REMARK = "../span[@class='vh' or .=';' or .=','] | following-sibling::span[@class='dim']"
_QUOTATION = re.compile("“[^”]*”")
_LATER_CLAUSE = re.compile(r"“[^”]*”|(;(?:“[^”]*”|(?!\.†?\s*$)[^;“])*)")
"""A quotation is matched only to skip the semicolons inside it."""
_FIRST_STEP = re.compile(r"(?:“[^”]*”|(?! for )[^;,])*")
"""What follows the quotation of a move, until the later steps and other wordings begin."""


class _Cut(NamedTuple):
    """What a row loses although its opening claim holds."""

    phrases: Sequence[str]
    later_steps: str
    """The end of the row's sentence, if a step that is told there was withdrawn."""

    def is_in(self, words: str) -> bool:
        return any(says(words, phrase) for phrase in self.phrases)


def cut_claims(body: HtmlElement, claims: Mapping[str, ToldClaim]) -> None:
    """Remove the withdrawn ones of some claims, given by ground, from the body of a page."""
    withdrawn = {ground: claim for ground, claim in claims.items() if claim.withdrawn_on}
    standing, fallen = {}, []
    for row in body.xpath(_ROWS):
        grounds = grounds_of_part(row)
        own = [claims[ground] for ground in grounds & claims.keys()]
        if _is_standing(row, own):
            standing[grounds] = _plan_cut(row, [claim for claim in own if claim.withdrawn_on])
        else:
            fallen.append(grounds)
    shown = set(body.xpath(ADS_AND_OFFERS))
    for part in body.findall(".//*[@data-rests-on]"):
        grounds = grounds_of_part(part)
        lost = [withdrawn[ground] for ground in sorted(grounds & withdrawn.keys())]
        in_standing_rows = {ground for row in standing if row <= grounds for ground in row}
        if not lost or (part in shown and all(claim.kind in ENDINGS for claim in lost)):
            continue
        is_explained = in_standing_rows.issuperset(grounds & withdrawn.keys())
        if grounds in standing and part not in shown:
            _shorten(part, standing[grounds])
        elif not is_explained or any(row <= grounds for row in fallen if grounds not in standing):
            part.drop_tree()
    for claim in withdrawn.values():
        for part in parts_resting_on(body, claim.domain):
            _cut_repeats(part, claim, claims)


def find_quoted(parts: Iterable[HtmlElement], phrase: str) -> str:
    """Return the shortest quotation in some parts of a page that has a phrase, with its marks."""
    quotations = (found for part in parts for found in _QUOTATION.findall(part.text_content()))
    return str(min((found for found in quotations if says(found, phrase)), key=len, default=""))


def _subject_of(row: HtmlElement) -> tuple[str, str]:
    """Return the quotation that a row is about, and the rest of its sentence. An act has none."""
    found = row.xpath("p//bdi[not(@dir)][starts-with(., '“')]")
    return (found[0].text_content(), (found[0].tail or "").rstrip()) if found else ("", "")


def _is_standing(row: HtmlElement, claims: Sequence[ToldClaim]) -> bool:
    """Return whether the claim that opens a row still holds."""
    if not any(claim.withdrawn_on for claim in claims):
        return True
    if subject := _subject_of(row)[0]:
        quoted = [claim for claim in claims if says(subject, claim.phrase)]
        opening = [claim for claim in quoted if claim.kind not in ENDINGS] or quoted
        return bool(opening) and not any(claim.withdrawn_on for claim in opening)
    if acts := [claim for claim in claims if not claim.phrase]:
        return not any(claim.withdrawn_on for claim in acts)
    return not all(claim.withdrawn_on for claim in claims)  # The row counts many price changes.


def _plan_cut(row: HtmlElement, lost: Sequence[ToldClaim]) -> _Cut:
    """Return what a standing row loses. A move that no clause or line quotes is a later step."""
    subject, rest = _subject_of(row)
    rest = rest.partition(_PAID_FOR)[0]
    phrases = [claim.phrase for claim in lost if not says(subject, claim.phrase)]
    others = " ".join((rest.partition(";")[2], *row.xpath("details//text()")))
    has_step = any(claim.kind in ENDINGS or not says(others, claim.phrase) for claim in lost)
    return _Cut(phrases, _FIRST_STEP.sub("", rest, count=1) if has_step else "")


def _without_quotations(clause: str, cut: _Cut) -> str:
    """Return a clause without the lost ones in its list of quotations; nothing if none is left."""
    for lost in map(re.escape, filter(cut.is_in, _QUOTATION.findall(clause))):
        clause = re.sub(f"{lost}(?:,? and |, )(?=“)|(?<=”)(?:,? and |, ){lost}", "", clause)
    return "" if cut.is_in(clause) else clause


def _shorten(part: HtmlElement, cut: _Cut) -> None:
    """Remove what a standing row, or its sentence on the first page, says of withdrawn moves."""

    def shorten(words: str) -> str:
        claims, paid_for, payer = words.partition(_PAID_FOR)
        kept = _LATER_CLAUSE.sub(
            lambda found: _without_quotations(found[1], cut) if found[1] else found[0],
            claims.replace(cut.later_steps, ""),
        )
        return kept + paid_for + payer

    for element in list(part.iter()):
        element.tail = element.tail and shorten(element.tail)
        element.text = element.text and shorten(element.text)
        if not len(element) and cut.is_in(element.text or ""):
            element.drop_tree()
    for members in part.find_class("members"):
        if members.find(".//bdi") is None:
            members.drop_tree()


def _cut_repeats(part: HtmlElement, claim: ToldClaim, claims: Mapping[str, ToldClaim]) -> None:
    """Remove what repeats a withdrawn claim in a part about its domain, without resting on it."""
    if claim.kind in FALLS:
        _cut_fall(part, is_stop=claim.kind == Kind.ADS_STOPPED)
    else:
        cut_repeated_phrase(part, claim, claims)


def _cut_fall(part: HtmlElement, *, is_stop: bool) -> None:
    """Remove the arrow and the words that call a domain's figures a fall. The figures stay."""
    remarks = part.find_class("down")
    remarks += part.xpath(_FIGURES_IN_A_SENTENCE, words=_("down from {}").format(""))
    if is_stop:
        for path in (_LASTING_STOP, _FIGURES_IN_A_SENTENCE):
            remarks += part.xpath(path, words=_("none since {}").format(""))
        for cell in part.xpath("td[normalize-space() = $words]", words=_("No running ads")):
            cell.text = number(None)
    punctuation = [beside for remark in remarks for beside in remark.xpath(_BESIDE_REMARK)]
    for element in dict.fromkeys((*remarks, *punctuation)):
        element.drop_tree()
