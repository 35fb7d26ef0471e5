"""Domains beside each other, the advertisers that they share, and further domains of those."""

import re
from collections.abc import Sequence
from dataclasses import dataclass

from flask import render_template, request, url_for

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.figures import Figures
from ppcfetch.catalogue.payers import Payer, twins_among
from ppcfetch.catalogue.related_domains import rank_other_domains
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.catalogue.wordings import SameAds, fold_ads
from ppcfetch.catalogue.words import FORMATS
from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidDomain
from ppcfetch.words import _, number
from web.domain_page.figures import Figure, figures_of
from web.domain_page.reading import read_domain
from web.domain_page.selection import Selection, selection_from
from web.pages import blueprint

MOST = 4
"""Domains that fit beside each other."""
MAX_TYPED = 1_000
RELATED = 8
CARDS = 2
ROWS = (_("Shown in the last 30 days"), _("Their advertisers"), _("New"), _("Gone quiet"))
"""What the figures of a domain page are about."""
_BETWEEN = re.compile(r"[\s,;]+")


@dataclass(frozen=True, slots=True)
class Column:
    """A domain in a comparison."""

    page: DomainPage
    selection: Selection
    figures: Sequence[Figure]
    """Those of its own page; none without ads."""
    formats: str
    cards: Sequence[SameAds]
    without: str
    """The address of the comparison without it."""


@dataclass(frozen=True, slots=True)
class SharedPayer:
    """An advertiser of at least two of the domains."""

    advertiser_id: str
    name: str
    payers: Sequence[Payer | None]
    """It as an advertiser of each domain."""


@blueprint.get("/compare")
def compare() -> str:
    """Show up to four domains beside each other."""
    domains, problems = _domains(request.args.get("domains", "")[:MAX_TYPED])
    columns = [_column(domain, domains) for domain in domains]
    pages = [column.page for column in columns]
    return render_template(
        "pages/compare.html",
        columns=columns,
        rows=list(enumerate(ROWS)),
        typed=", ".join(domain.unicode for domain in domains),
        problems=problems,
        shared=_shared(pages),
        twins=twins_among([payer for page in pages for payer in page.payers]),
        related=[
            (domain, count, _address([*domains, domain]) if len(domains) < MOST else None)
            for domain, count in _related(pages)
        ],
    )


def _domains(typed: str) -> tuple[Sequence[DomainName], Sequence[str]]:
    """Return the domains in a text, each once, and what is wrong with the others."""
    domains: list[DomainName] = []
    problems: list[str] = []
    for part in filter(None, _BETWEEN.split(typed)):
        try:
            domains.append(DomainName.parse(part))
        except InvalidDomain as invalid:
            problems.append(str(invalid))
    found = list(dict.fromkeys(domains))
    if len(found) > MOST:
        problems.append(_("You can compare at most {} domains.").format(MOST))
    return found[:MOST], problems[:MOST]


def _address(domains: Sequence[DomainName]) -> str:
    return url_for("pages.compare", domains=" ".join(domain.name for domain in domains))


def _column(domain: DomainName, domains: Sequence[DomainName]) -> Column:
    selection = selection_from(domain, {}, archive_today())
    page = read_domain(selection.query)
    visible = [one for one in page.newest if one.content.picture or one.content.wording]
    return Column(
        page=page,
        selection=selection,
        figures=figures_of(page, selection),
        formats=_formats(page),
        cards=fold_ads(visible)[:CARDS],
        without=_address([one for one in domains if one != domain]),
    )


def _formats(page: DomainPage) -> str:
    """Return how many active ads there are of each format."""
    counts = [(page.figures.get(one, Figures()).active, one) for one in AdFormat]
    return ", ".join(f"{number(count)} {FORMATS[one]}" for count, one in counts if count)


def _shared(pages: Sequence[DomainPage]) -> Sequence[SharedPayer]:
    """Return who advertises at least two of the domains, the most active first."""
    found: dict[str, dict[DomainName, Payer]] = {}
    for page in pages:
        for payer in page.payers:
            found.setdefault(payer.advertiser_id, {})[page.domain] = payer
    shared = sorted(
        (payers for payers in found.values() if len(payers) > 1),
        key=lambda payers: -sum(payer.figures.active for payer in payers.values()),
    )
    return [
        SharedPayer(
            advertiser_id=one.advertiser_id,
            name=one.label,
            payers=[payers.get(page.domain) for page in pages],
        )
        for payers in shared
        for one in [next(iter(payers.values()))]
    ]


def _related(pages: Sequence[DomainPage]) -> Sequence[tuple[DomainName, int]]:
    """Return other domains of the same advertisers, with how many of them they share."""
    payers = {payer.advertiser_id: payer for page in pages for payer in page.payers}
    compared = {page.domain for page in pages}
    ranked = rank_other_domains(payers.values())
    return [(domain, count) for domain, count in ranked if domain not in compared][:RELATED]
