"""Correct a shared report: remove the claims that we have withdrawn, and explain each removal.

`links` calls `correct_page` whenever it opens a stored report. A claim is a statement such as "Elm
cut a price", and its dependency is the key that ties it to HTML elements, such as `event:12`. A
fall is a cutback or stop in a rival's advertising.

Names and quotations in a correction are copied from the page. So a correction uses the author's
name for a rival, omits hidden names, and cannot quote anything that the author left out.
"""

from collections.abc import Mapping, Sequence
from datetime import date
from typing import NamedTuple

from lxml.html import HtmlElement

from ppcfetch.ad_copy.copy_changes import ENDINGS
from ppcfetch.ad_volume.volume_changes import FALL_KINDS
from ppcfetch.formatting import _, isolate_bidi
from ppcfetch.news_kinds import CopyChangeKind, Kind
from ppcfetch.reports.clause_cuts import cut_clauses, find_quotation_in, has_clauses
from ppcfetch.reports.dependencies import FALL, IDLE
from ppcfetch.reports.page_cuts import cut_claims, find_quoted
from ppcfetch.reports.stored_page import StoredPage, dependent_elements, drop_invalidated
from ppcfetch.reports.withdrawals import BRAND_USE, MENTION, InvalidatedParts, ReportedClaim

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
    corrections = {
        correction
        for claim, correction in described
        if not (claim.kind in {FALL, IDLE} and claim.domain in domains_with_fall)
    }
    if has_clauses(body):
        cut_clauses(body, invalid.claims)
    else:
        cut_claims(body, invalid.claims)  # The page marks no clauses, so its text must be parsed.
    return page.with_body(body), sorted(corrections)


def _describe_claim(body: HtmlElement, dependency: str, claim: ReportedClaim) -> str:
    """Return the sentence that corrects a claim, or "" if the page does not make that claim."""
    elements = dependent_elements(body, dependency)
    domain_elements = dependent_elements(body, claim.domain)
    name = _find_name(elements if claim.kind == BRAND_USE else domain_elements) or _("a rival")
    if claim.kind in {*FALL_KINDS, FALL, IDLE}:
        has_figures = any(element.find_class("tally") for element in domain_elements)
        has_row = bool(elements) and claim.kind in FALL_KINDS
        return _describe_fall(claim, has_row=has_row, has_figures=has_figures).format(name)
    if not elements:
        return ""
    if claim.kind == BRAND_USE:
        return _("{} had not used your brand in its ads. We had misread a picture.").format(name)
    if claim.kind == MENTION:
        sentence = _("{} had not said “{}”. We had misread the picture of its ad.")
        return sentence.format(name, isolate_bidi(claim.phrase))
    find_quotation = find_quotation_in if has_clauses(body) else find_quoted
    quotation = find_quotation(elements, claim.phrase)
    return _describe_event(claim, elements, name, quotation)


def _describe_fall(claim: ReportedClaim, *, has_row: bool, has_figures: bool) -> str:
    """Return a template with `{}` for the rival. Without a row, only figures are corrected."""
    if not has_row:
        sentence = _("Google listed more ads of {} later, so its figures here are too low.")
        return sentence if has_figures else ""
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
    if is_only_in_table and claim.kind in ENDINGS:
        return ""
    if is_only_in_table:
        quotation = f"“{isolate_bidi(elements[0].xpath('string(.//bdi)'))}”"
    if claim.is_backdated and quotation:
        sentence = _(
            "{who} had advertised {what} before this period. We found its older ads later."
        )
    elif is_only_in_table:
        sentence = _("We can no longer confirm this offer of {who}: {what}.")
    elif not claim.phrase:
        sentence = _("We can no longer confirm the {noun} that we reported for {who}.")
    elif not quotation:
        sentence = _("We can no longer confirm a change that we counted for {who}.")
    elif claim.kind in ENDINGS:
        sentence = _("We can no longer confirm that {who} stopped advertising {what}.")
    else:
        sentence = _("We can no longer confirm the {noun} that we reported for {who}: {what}.")
    return sentence.format(who=name, noun=noun, what=quotation)


def _find_name(elements: Sequence[HtmlElement]) -> str:
    """Return the first name in a heading or table header of the elements, or ""."""
    names = (element.xpath("string(.//h3/bdi | th//bdi)") for element in elements)
    return isolate_bidi(next(filter(None, names), ""))
