"""Build the table "All advertisers" of a domain page. A payer is an advertiser of this domain.

The ads to shop.example may be paid for by the shop, by its agency and by a stranger. Each row gives
a verdict (own account, partner or "somebody else") and its reason, such as "Set by you on 3 May".
A stranger with ads in the last 30 days is a warning, and comes first. Users can override verdicts,
so the table depends on `user_id`, which is None for an anonymous visitor.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from math import ceil

from ppcfetch.catalogue.domain_page import read_extra_third_parties, read_recent_payer_ids
from ppcfetch.catalogue.payers import MAX_OTHER_DOMAINS, PayingAdvertiser, read_domain_advertisers
from ppcfetch.catalogue.reader import Read
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.formatting import _, day, number, plural
from ppcfetch.news.grouping.ranking import WARNING_VERDICT
from ppcfetch.verdicts.rule import VerdictBasis
from ppcfetch.verdicts.words import VERDICT_LABELS, verdict_reasons
from web.domain_page.reading import as_visible
from web.http.visitor import may_browse, services

_PAGE_SIZE = 50


@dataclass(frozen=True, slots=True)
class PayerRow:
    """The table row of one advertiser."""

    payer: PayingAdvertiser
    name: str
    verdict: str
    evidence: str
    """The reason for the verdict."""
    is_warning: bool
    """Whether the advertiser is "somebody else" and has active ads."""
    countries: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class PayerPage:
    """One page of the table."""

    payers: Sequence[PayingAdvertiser] = ()
    number: int = 1
    last: int = 1
    """The number of the last page."""
    listed: int = 0
    """The number of advertisers on all pages."""


def with_every_warning(read: Read, page: DomainPage, user_id: int | None) -> DomainPage:
    """Add the "somebody else" advertisers that `page.payers` omits for having too few ads."""
    if page.advertiser_count <= len(page.payers):
        return page
    others = read(read_extra_third_parties, page, user_id)
    return replace(page, payers=(*page.payers, *as_visible(others)))


def page_of_payers(page: DomainPage, page_number: int, user_id: int | None) -> PayerPage:
    """Return the table's page with this number, or the nearest page that exists.

    Every advertiser of the last 30 days is on some page, so that the table adds up to the count.
    """
    by_id = {advertiser.advertiser_id: advertiser for advertiser in page.payers}
    all_ids = _ordered_advertiser_ids(page, by_id)
    last_page = max(ceil(len(all_ids) / _PAGE_SIZE), 1)
    current = min(max(page_number, 1), last_page)
    page_ids = all_ids[(current - 1) * _PAGE_SIZE : current * _PAGE_SIZE]

    # `page.payers` is limited in size, so load the other advertisers of this table page by ID.
    missing = [advertiser_id for advertiser_id in page_ids if advertiser_id not in by_id]
    if page.as_of and missing:
        # With `count=0`, none of the domain's largest advertisers are loaded beside them.
        loaded = services().catalogue.read(
            read_domain_advertisers, page.domain, page.as_of, count=0, also=missing, viewer=user_id
        )
        by_id |= {advertiser.advertiser_id: advertiser for advertiser in as_visible(loaded)}
    advertisers = [by_id[advertiser_id] for advertiser_id in page_ids if advertiser_id in by_id]
    return PayerPage(tuple(advertisers), current, last_page, len(all_ids))


def _ordered_advertiser_ids(page: DomainPage, loaded: Mapping[str, PayingAdvertiser]) -> list[str]:
    """Return each ID once: warnings, then advertisers with running ads, then all others."""
    ids = [advertiser.advertiser_id for advertiser in loaded.values() if _is_warning(advertiser)]
    if page.as_of and page.as_of.running:  # A past day has no list of running ads.
        ids.extend(page.as_of.running.by_advertiser)
        ids.extend(loaded)
        if page.advertiser_count > len(loaded):
            ids += services().catalogue.read(read_recent_payer_ids, page.domain, page.as_of)
    else:
        ids.extend(loaded)
    return list(dict.fromkeys(ids))


def payer_rows(page: DomainPage, user_id: int | None) -> Sequence[PayerRow]:
    """Return a row for each of `page.payers`. Warnings come even before an owner with more ads."""
    countries = _countries_by_advertiser(page)
    return [
        PayerRow(
            payer=advertiser,
            name=advertiser.label,
            verdict=VERDICT_LABELS[advertiser.verdict],
            evidence=explain_verdict(advertiser, user_id),
            is_warning=_is_warning(advertiser),
            countries=tuple(sorted(countries[advertiser.advertiser_id])),
        )
        for advertiser in sorted(page.payers, key=_is_warning, reverse=True)
    ]


def _countries_by_advertiser(page: DomainPage) -> defaultdict[str, set[str]]:
    """Collect the countries of the ads that the page has loaded."""
    countries: defaultdict[str, set[str]] = defaultdict(set)
    for outline in page.matches.outlines:  # The ads that match the filters.
        if outline.countries:
            countries[outline.advertiser_id].update(outline.countries)
    for stored in page.matches.at_other_times:  # The ads that would match in another period.
        countries[stored.ad.advertiser_id].update(stored.content.countries or ())
    return countries


def _is_warning(advertiser: PayingAdvertiser) -> bool:
    return advertiser.verdict is WARNING_VERDICT and advertiser.figures.active > 0


def explain_verdict(
    payer: PayingAdvertiser, user_id: int | None, *, with_others: bool = True
) -> str:
    """Explain an advertiser's verdict. `with_others` adds which other domains it advertises.

    The explanation says nothing about other domains to a visitor who may not browse.
    """
    parts = list(_verdict_reasons(payer, user_id))
    if with_others and may_browse():
        parts.append(_describe_other_domains(payer))
    evidence = "; ".join(parts)
    return evidence[:1].upper() + evidence[1:]


def _verdict_reasons(advertiser: PayingAdvertiser, user_id: int | None) -> Iterator[str]:
    """Yield who set the verdict by hand, or else the facts that it was derived from."""
    if advertiser.evidence is VerdictBasis.PERSON:
        stored_verdict = advertiser.account.said
        if advertiser.set_by == user_id:
            sentence = _("Set by you on {}")
        elif stored_verdict and not stored_verdict.by_operator:
            sentence = _("Set by a colleague on {}")
        else:
            sentence = _("Set by an operator on {}")
        yield sentence.format(day(advertiser.set_at))
        return
    if advertiser.matching_domain and may_browse():
        yield _("name matches {}").format(advertiser.matching_domain.unicode)
    yield from verdict_reasons(advertiser.account.record)


def _describe_other_domains(advertiser: PayingAdvertiser) -> str:
    count = len(advertiser.elsewhere)
    if not count:
        return _("pays for no other domain here")
    if count == 1 and advertiser.listed_elsewhere:
        return _("also pays for {}").format(advertiser.elsewhere[0].unicode)
    if count == MAX_OTHER_DOMAINS:
        return _("pays for {} or more other domains here").format(number(count))
    return plural(count, "pays for {} other domain here", "pays for {} other domains here")
