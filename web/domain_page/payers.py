"""The table of those who pay, with the reason for each verdict."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from ppcfetch.catalogue.domain_page import read_recent_payer_ids, read_unlisted_others
from ppcfetch.catalogue.payers import ELSEWHERE, Evidence, Payer, read_payers
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.tracking.news.rows.ranking import WARNS
from ppcfetch.verdicts.words import VERDICTS as VERDICTS  # noqa: PLC0414 - also imported from here
from ppcfetch.verdicts.words import facts_of
from ppcfetch.words import _, day, number
from web.domain_page.reading import as_visible
from web.domain_page.selection import Section, Selection
from web.http.visitor import may_browse, services

SHORT = 8
_ON_PAGE = 50


@dataclass(frozen=True, slots=True)
class PayerRow:
    """One advertiser."""

    payer: Payer
    name: str
    verdict: str
    evidence: str
    is_warning: bool
    """Somebody else pays at the moment."""
    countries: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class PayerPage:
    """One page of the table."""

    payers: Sequence[Payer] = ()
    number: int = 1
    last: int = 1
    listed: int = 0
    """The advertisers on all pages."""


def with_every_warning(page: DomainPage, viewer: int | None) -> DomainPage:
    """Return a page that also lists those who are somebody else, however few ads they have."""
    if page.advertiser_count <= len(page.payers):
        return page
    others = services().catalogue.read(read_unlisted_others, page, viewer)
    return replace(page, payers=(*page.payers, *as_visible(others)))


def page_of_payers(page: DomainPage, wanted: int, viewer: int | None) -> PayerPage:
    """Return a page of a domain's advertisers, or the nearest page that there is.

    Every advertiser of the last 30 days is on some page, so that the table adds up to the count.
    """
    known = {one.advertiser_id: one for one in page.payers}
    running = page.as_of.running.by_advertiser if page.as_of and page.as_of.running else {}
    warnings = [key for key, one in known.items() if _is_warning(one)]
    read, recent = services().catalogue.read, list[str]()
    if page.as_of and page.as_of.running and page.advertiser_count > len(known):
        recent += read(read_recent_payer_ids, page.domain, page.as_of)
    listed = list(dict.fromkeys([*warnings, *running, *known, *recent]))
    last = max(-(-len(listed) // _ON_PAGE), 1)
    at = min(max(wanted, 1), last)
    keys = listed[(at - 1) * _ON_PAGE : at * _ON_PAGE]
    if page.as_of and (missing := [key for key in keys if key not in known]):
        found = read(read_payers, page.domain, page.as_of, count=0, also=missing, viewer=viewer)
        known |= {one.advertiser_id: one for one in as_visible(found)}
    return PayerPage(tuple(known[key] for key in keys if key in known), at, last, len(listed))


def payer_rows(page: DomainPage, selection: Selection, user_id: int | None) -> Sequence[PayerRow]:
    """Return the rows: a few, unless all are wanted."""
    countries: dict[str, set[str]] = {payer.advertiser_id: set() for payer in page.payers}
    for stored in page.choice.at_other_times:
        countries.setdefault(stored.ad.advertiser_id, set()).update(stored.content.countries or ())
    for one in page.choice.outlines:
        if one.countries and one.advertiser_id in countries:
            countries[one.advertiser_id].update(one.countries)
    # Somebody else who pays at the moment comes before an owner with more ads.
    payers = sorted(page.payers, key=_is_warning, reverse=True)
    shown = payers if selection.whole is Section.PAYERS else payers[:SHORT]
    return [
        PayerRow(
            payer=payer,
            name=payer.label,
            verdict=VERDICTS[payer.verdict],
            evidence=evidence_of(payer, user_id, with_others=may_browse()),
            is_warning=_is_warning(payer),
            countries=tuple(sorted(countries.get(payer.advertiser_id, ()))),
        )
        for payer in shown
    ]


def _is_warning(payer: Payer) -> bool:
    return payer.verdict is WARNS and payer.figures.active > 0


def evidence_of(payer: Payer, user_id: int | None, *, with_others: bool = True) -> str:
    """Return why an advertiser's account is said to be whose, and what else it pays for."""
    parts = [*_reasons(payer, user_id), *([_elsewhere(payer)] if with_others else ())]
    evidence = "; ".join(parts)
    return evidence[:1].upper() + evidence[1:]


def _reasons(payer: Payer, user_id: int | None) -> Iterator[str]:
    if payer.evidence is Evidence.PERSON:
        by_you = payer.set_by == user_id
        sentence = _("Set by you on {}") if by_you else _("Set by an operator on {}")
        if not by_you and payer.account.said and not payer.account.said.by_operator:
            sentence = _("Set by a colleague on {}")
        yield sentence.format(day(payer.set_at))
        return
    if payer.named:
        yield _("name matches {}").format(payer.named.unicode)
    yield from facts_of(payer.account.record)


def _elsewhere(payer: Payer) -> str:
    count = len(payer.elsewhere)
    if not count:
        return _("pays for no other domain here")
    if count == 1:
        return _("also pays for {}").format(payer.elsewhere[0].unicode)
    if count == ELSEWHERE:
        return _("pays for {} or more other domains here").format(number(count))
    return _("pays for {} other domains here").format(number(count))
