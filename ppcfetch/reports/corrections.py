"""Correct a shared report: remove the claims that we have withdrawn, and explain each removal.

Ada has sent her client a link that says "Elm cut a price", and we later find that the price was
misread. When the link is next opened, that *claim* is gone, and a note says "We can no longer
confirm the price cut that we reported for Elm". A claim's *dependency* is the key that ties it to
HTML elements, such as `event:12`. A *fall* is a cutback or stop in a rival's advertising.

Names and quotations in a correction are copied from the page. So a correction uses the author's
name for a rival, omits hidden names, and cannot quote anything that the author left out.
"""

from collections.abc import Mapping, Sequence
from datetime import date
from typing import NamedTuple

from lxml.html import HtmlElement

from ppcfetch.ad_copy.copy_changes import ENDING_KINDS
from ppcfetch.ad_volume.volume_changes import FALL_KINDS
from ppcfetch.formatting import _, isolate_bidi
from ppcfetch.news_kinds import CopyChangeKind, Kind
from ppcfetch.reports.claims import BRAND_USE, MENTION, ReportedClaim
from ppcfetch.reports.clause_cuts import cut_clauses, find_quotation_in_clauses, has_clauses
from ppcfetch.reports.dependencies import FALL, IDLE
from ppcfetch.reports.page_cuts import cut_from_sentences, find_quotation_in_sentences
from ppcfetch.reports.stored_page import StoredPage, dependent_elements, drop_invalidated
from ppcfetch.reports.withdrawals import InvalidatedParts

_NOUN_BY_KIND: Mapping[str, str] = {
    Kind.ADS_LAUNCHED: _("launch"),
    Kind.FORMAT_NEW: _("launch"),
    Kind.ADS_RESUMED: _("return"),
    Kind.TAKEN_DOWN: _("removal of ads"),
    CopyChangeKind.PRICE_CUT: _("price cut"),
    CopyChangeKind.PRICE_RISE: _("price rise"),
    CopyChangeKind.PRICE_RESTORED: _("return to an earlier price"),
    CopyChangeKind.BIGGER_DISCOUNT: _("bigger discount"),
    CopyChangeKind.SMALLER_DISCOUNT: _("smaller discount"),
    CopyChangeKind.NEW_OFFER: _("new offer"),
    CopyChangeKind.NEW_PHRASE: _("new message"),
}


class Correction(NamedTuple):
    """The day on which we withdrew a claim, and the sentence that explains it to the reader."""

    day: date
    words: str


def correct_page(
    page: StoredPage, invalid: InvalidatedParts
) -> tuple[StoredPage, Sequence[Correction]]:
    """Return a page without its withdrawn claims, and their corrections, the oldest first."""
    if not any(claim.withdrawn_on for claim in invalid.claims.values()):
        return page, ()
    body = page.read_body()
    drop_invalidated(body, invalid.removed)

    described = []
    for dependency, claim in invalid.claims.items():
        if not claim.withdrawn_on:
            continue
        sentence = _describe_claim(body, dependency, claim)
        if sentence:
            described.append((claim, Correction(claim.withdrawn_on, sentence)))

    # FALL ("down from 40") and IDLE ("none since May") are remarks beside a domain's figures. They
    # need no correction of their own if that domain's stop or cutback gets one.
    domains_with_fall = {
        claim.domain for claim, _correction in described if claim.kind in FALL_KINDS
    }
    corrections = set()
    for claim, correction in described:
        is_remark = claim.kind in {FALL, IDLE}
        if not (is_remark and claim.domain in domains_with_fall):
            corrections.add(correction)

    if has_clauses(body):
        cut_clauses(body, invalid.claims)
    else:
        cut_from_sentences(body, invalid.claims)
    return page.with_body(body), sorted(corrections)


def _describe_claim(body: HtmlElement, dependency: str, claim: ReportedClaim) -> str:
    """Return the sentence that corrects a claim, or "" if the page does not make that claim."""
    elements = dependent_elements(body, dependency)
    domain_elements = dependent_elements(body, claim.domain)
    if claim.kind in {*FALL_KINDS, FALL, IDLE}:
        # A fall also affects the domain's figures (class `tally`), even if no row reports it.
        has_figures = any(element.find_class("tally") for element in domain_elements)
        has_row = bool(elements) and claim.kind in FALL_KINDS
        sentence = _describe_fall(claim, has_row=has_row, has_figures=has_figures)
        return sentence.format(_find_name(domain_elements))

    if not elements:
        return ""
    if claim.kind == BRAND_USE:
        sentence = _("{} had not used your brand in its ads. We had misread a picture.")
        return sentence.format(_find_name(elements))

    name = _find_name(domain_elements)
    if claim.kind == MENTION:
        sentence = _("{} had not said “{}”. We had misread the picture of its ad.")
        return sentence.format(name, isolate_bidi(claim.phrase))

    if has_clauses(body):
        quotation = find_quotation_in_clauses(elements, claim.phrase)
    else:
        quotation = find_quotation_in_sentences(elements, claim.phrase)
    return _describe_event(claim, elements, name, quotation)


def _describe_fall(claim: ReportedClaim, *, has_row: bool, has_figures: bool) -> str:
    """Return a template with `{}` for the rival. Without a row, only figures are corrected."""
    if not has_row:
        if has_figures:
            return _("Google listed more ads of {} later, so its figures here are too low.")
        return ""

    if claim.is_cutback:
        denial = _("{} had not stopped, but cut back.")
    elif claim.kind == Kind.ADS_STOPPED:
        denial = _("{} had not stopped.")
    else:
        denial = _("{} had not cut back.")
    if has_figures:
        return denial + _(" Google listed more of its ads later, so its figures here are too low.")
    return denial + _(" Google listed more of its ads later.")


def _describe_event(
    claim: ReportedClaim, elements: Sequence[HtmlElement], name: str, quotation: str
) -> str:
    """Return the correction of an event, such as a launch or a price cut.

    If the event appears only in the offer table, the sentence speaks of an offer, not a change.
    """
    noun = _NOUN_BY_KIND.get(claim.kind, _("change"))
    is_only_in_table = all(element.xpath("ancestor::table") for element in elements)
    if is_only_in_table:
        if claim.kind in ENDING_KINDS:
            return ""
        offer_text = elements[0].xpath("string(.//bdi)")
        quotation = f"“{isolate_bidi(offer_text)}”"

    if claim.is_backdated and quotation:
        sentence = _(
            "{who} had advertised {what} before this period. We found its older ads later."
        )
    elif is_only_in_table:
        sentence = _("We can no longer confirm this offer of {who}: {what}.")
    elif not claim.phrase:
        # A launch or the like has no words to quote.
        sentence = _("We can no longer confirm the {noun} that we reported for {who}.")
    elif not quotation:
        # The page only counted this change, so the correction must not reveal its words.
        sentence = _("We can no longer confirm a change that we counted for {who}.")
    elif claim.kind in ENDING_KINDS:
        sentence = _("We can no longer confirm that {who} stopped advertising {what}.")
    else:
        sentence = _("We can no longer confirm the {noun} that we reported for {who}: {what}.")
    return sentence.format(who=name, noun=noun, what=quotation)


def _find_name(elements: Sequence[HtmlElement]) -> str:
    """Return the first name in a heading or table header of the elements, or else "a rival"."""
    name = ""
    for element in elements:
        name = element.xpath("string(.//h3/bdi | th//bdi)")
        if name:
            break
    return isolate_bidi(name) or _("a rival")
