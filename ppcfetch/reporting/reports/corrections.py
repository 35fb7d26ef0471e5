"""Say what no longer holds in the stored page of a secret link, and take those claims out.

Names and quotations in a correction are copied from the page. So a correction uses the author's
name for a rival, lacks hidden names, and cannot quote what the author has left out.
"""

from collections.abc import Mapping, Sequence
from datetime import date
from typing import NamedTuple

from lxml.html import HtmlElement

from ppcfetch.activity.acts import FALLS
from ppcfetch.news_kinds import Kind, MoveKind
from ppcfetch.reporting.reports.clause_cuts import cut_clauses, find_quotation_in, has_clauses
from ppcfetch.reporting.reports.grounds import FALL, IDLE
from ppcfetch.reporting.reports.page_cuts import cut_claims, find_quoted
from ppcfetch.reporting.reports.stored_page import StoredPage, drop_fallen, parts_resting_on
from ppcfetch.reporting.reports.withdrawals import BRAND_USE, MENTION, Losses, ToldClaim
from ppcfetch.tracking.phrases.moves import ENDINGS
from ppcfetch.words import _, isolate

_NOUNS: Mapping[str, str] = {
    Kind.ADS_LAUNCHED: _("launch"),
    Kind.FORMAT_NEW: _("launch"),
    Kind.ADS_RESUMED: _("return"),
    Kind.TAKEN_DOWN: _("removal of ads"),
    MoveKind.PRICE_CUT: _("price cut"),
    MoveKind.PRICE_RISE: _("price rise"),
    MoveKind.PRICE_RESTORED: _("return to an earlier price"),
    MoveKind.BIGGER_DISCOUNT: _("bigger discount"),
    MoveKind.SMALLER_DISCOUNT: _("smaller discount"),
    MoveKind.NEW_OFFER: _("new offer"),
    MoveKind.NEW_PHRASE: _("new message"),
}


class Correction(NamedTuple):
    """What no longer holds, and the day on which we withdrew the claim."""

    day: date
    words: str


def correct_page(page: StoredPage, losses: Losses) -> tuple[StoredPage, Sequence[Correction]]:
    """Return a page without its withdrawn claims, and their corrections, the oldest first."""
    if not any(claim.withdrawn_on for claim in losses.claims.values()):
        return page, ()
    body = page.read_body()
    drop_fallen(body, losses.removed)
    described = [
        (claim, Correction(claim.withdrawn_on, words))
        for ground, claim in losses.claims.items()
        if claim.withdrawn_on and (words := _describe(body, ground, claim))
    ]
    with_fall = {claim.domain for claim, _correction in described if claim.kind in FALLS}
    corrections = {
        correction
        for claim, correction in described
        if not (claim.kind in {FALL, IDLE} and claim.domain in with_fall)
    }
    (cut_clauses if has_clauses(body) else cut_claims)(body, losses.claims)
    return page.with_body(body), sorted(corrections)


def _describe(body: HtmlElement, ground: str, claim: ToldClaim) -> str:
    """Return the correction of a claim; nothing if the page does not make that claim."""
    parts, about_domain = parts_resting_on(body, ground), parts_resting_on(body, claim.domain)
    who = _name_in(parts if claim.kind == BRAND_USE else about_domain) or _("a rival")
    if claim.kind in {*FALLS, FALL, IDLE}:
        has_figures = any(part.find_class("tally") for part in about_domain)
        is_told = bool(parts) and claim.kind in FALLS
        return _describe_fall(claim, is_told=is_told, has_figures=has_figures).format(who)
    if not parts:
        return ""
    if claim.kind == BRAND_USE:
        return _("{} had not used your brand in its ads. We had misread a picture.").format(who)
    if claim.kind == MENTION:
        words = _("{} had not said “{}”. We had misread the picture of its ad.")
        return words.format(who, isolate(claim.phrase))
    quotation = (find_quotation_in if has_clauses(body) else find_quoted)(parts, claim.phrase)
    return _describe_event(claim, parts, who, quotation)


def _describe_fall(claim: ToldClaim, *, is_told: bool, has_figures: bool) -> str:
    """Return a sentence with a place for the rival. A fall that was left out is not named."""
    if not is_told:
        words = _("Google listed more ads of {} later, so its figures here are too low.")
        return words if has_figures else ""
    denial = (
        _("{} had not stopped.") if claim.kind == Kind.ADS_STOPPED else _("{} had not cut back.")
    )
    if claim.is_cutback:
        denial = _("{} had not stopped, but cut back.")
    if has_figures:
        return denial + _(" Google listed more of its ads later, so its figures here are too low.")
    return denial + _(" Google listed more of its ads later.")


def _describe_event(
    claim: ToldClaim, parts: Sequence[HtmlElement], who: str, quotation: str
) -> str:
    """Return the correction of a move or an act. An offer without a row is only called an offer."""
    noun = _NOUNS.get(claim.kind, _("change"))
    is_only_in_table = all(part.xpath("ancestor::table") for part in parts)
    if is_only_in_table and claim.kind in ENDINGS:
        return ""
    if is_only_in_table:
        quotation = f"“{isolate(parts[0].xpath('string(.//bdi)'))}”"
    if claim.is_backdated and quotation:
        words = _("{who} had advertised {what} before this period. We found its older ads later.")
    elif is_only_in_table:
        words = _("We can no longer confirm this offer of {who}: {what}.")
    elif not claim.phrase:
        words = _("We can no longer confirm the {noun} that we reported for {who}.")
    elif not quotation:
        words = _("We can no longer confirm a change that we counted for {who}.")
    elif claim.kind in ENDINGS:
        words = _("We can no longer confirm that {who} stopped advertising {what}.")
    else:
        words = _("We can no longer confirm the {noun} that we reported for {who}: {what}.")
    return words.format(who=who, noun=noun, what=quotation)


def _name_in(parts: Sequence[HtmlElement]) -> str:
    names = (part.xpath("string(.//h3/bdi | th//bdi)") for part in parts)
    return isolate(next(filter(None, names), ""))
