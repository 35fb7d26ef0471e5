"""The table of those who pay, with the reason for each verdict."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from ppcfetch.catalogue.payers import ELSEWHERE, Evidence, Payer
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.tracking.news.rows.ranking import WARNS
from ppcfetch.verdicts.rule import Verdict
from ppcfetch.verdicts.words import VERDICTS as VERDICTS  # noqa: PLC0414 - also imported from here
from ppcfetch.verdicts.words import facts_of
from ppcfetch.words import _, day, number
from web.domain_page.selection import Section, Selection
from web.http.visitor import may_browse

SHORT = 8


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


def has_lone_owner(page: DomainPage) -> bool:
    """Return whether a checked domain's only advertiser is its own account."""
    if page.domain.advertiser_id or not page.complete or page.advertiser_count != 1:
        return False
    return any(one.verdict is Verdict.OWN for one in page.payers)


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
