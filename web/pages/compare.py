"""The Flask view for `/compare`, which shows several domains side by side.

It also lists the advertisers ("payers") that the domains share, and suggests other domains that
their advertisers pay for.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from flask import render_template, request, url_for

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.extent import describe_partial
from ppcfetch.catalogue.figures import Figures
from ppcfetch.catalogue.payers import PayingAdvertiser, disambiguated_names
from ppcfetch.catalogue.related_domains import rank_other_domains
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.catalogue.wordings import SameAds, group_into_cards
from ppcfetch.catalogue.words import FORMAT_LABELS
from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.entries import describe_doubt, split_entries
from ppcfetch.errors import InvalidDomain
from ppcfetch.formatting import _, number
from web.domain_page.figures import Figure, comparison_figures
from web.domain_page.reading import read_domain
from web.domain_page.selection import PageSelection, selection_from
from web.pages import blueprint

MAX_COMPARED_DOMAINS = 4  # as many as fit side by side
MAX_INPUT_LENGTH = 5_000  # enough for four long links
MAX_SUGGESTED_DOMAINS = 8
ADS_PER_DOMAIN = 2
ROW_LABELS = (_("Shown in the last 30 days"), _("Their advertisers"), _("New"))
"""In the order of the figures that `comparison_figures` returns."""


@dataclass(frozen=True, slots=True)
class ComparisonColumn:
    """A domain in a comparison."""

    page: DomainPage
    selection: PageSelection
    figures: Sequence[Figure]
    """The figures for the table's `ROW_LABELS`; empty if the domain has no ads."""
    formats: str
    cards: Sequence[SameAds]
    remove_url: str
    """The URL of the comparison without this domain."""

    @property
    def is_unchecked(self) -> bool:
        """Whether nothing is known about the domain's ads, not even that it has none."""
        return not self.page.ads and not self.page.last_complete


@dataclass(frozen=True, slots=True)
class SharedPayer:
    """An advertiser of at least two of the domains."""

    advertiser_id: str
    name: str
    payers: Sequence[PayingAdvertiser | None]
    """The advertiser's record for each column; None for a domain that does not list it."""


@blueprint.get("/compare")
def compare() -> str:
    """Show up to four domains beside each other."""
    domains, problems = _parse_domains(request.args.get("domains", ""))
    columns = [_build_column(domain, domains) for domain in domains]
    pages = [column.page for column in columns]
    related = []
    for domain, count in _related_domains(pages):
        add_url = None
        if len(domains) < MAX_COMPARED_DOMAINS:
            add_url = _compare_url([*domains, domain])
        related.append((domain, count, add_url))
    return render_template(
        "pages/compare.html",
        columns=columns,
        rows=list(enumerate(ROW_LABELS)),
        typed=", ".join(domain.unicode for domain in domains),
        problems=problems,
        partial=describe_partial((page.domain, page.extent) for page in pages),
        shared=_shared_advertisers(pages),
        twins=disambiguated_names([payer for page in pages for payer in page.payers]),
        related=related,
    )


def _parse_domains(text: str) -> tuple[Sequence[DomainName], Sequence[str]]:
    """Parse user input into (distinct domains, error messages)."""
    if len(text) > MAX_INPUT_LENGTH:
        return [], [_("That is too long: at most {} characters.").format(number(MAX_INPUT_LENGTH))]
    domains: list[DomainName] = []
    doubt = describe_doubt(text)
    problems = [doubt] if doubt else []
    for part in split_entries(text):
        try:
            domains.append(DomainName.parse(part))
        except InvalidDomain as error:
            problems.append(str(error))
    distinct = list(dict.fromkeys(domains))
    if len(distinct) > MAX_COMPARED_DOMAINS:
        problems.append(_("You can compare at most {} domains.").format(MAX_COMPARED_DOMAINS))
    return distinct[:MAX_COMPARED_DOMAINS], problems[:MAX_COMPARED_DOMAINS]


def _compare_url(domains: Sequence[DomainName]) -> str:
    return url_for("pages.compare", domains=" ".join(domain.name for domain in domains))


def _build_column(domain: DomainName, domains: Sequence[DomainName]) -> ComparisonColumn:
    selection = selection_from(domain, {}, archive_today())
    page = read_domain(selection.query)
    ads_with_content = [ad for ad in page.newest if ad.content.picture or ad.content.wording]
    return ComparisonColumn(
        page=page,
        selection=selection,
        figures=comparison_figures(page, selection),
        formats=_describe_formats(page),
        cards=group_into_cards(ads_with_content)[:ADS_PER_DOMAIN],
        remove_url=_compare_url([other for other in domains if other != domain]),
    )


def _describe_formats(page: DomainPage) -> str:
    """Describe the active ads by format, such as "12 text, 3 video"."""
    counts = [(page.figures.get(kind, Figures()).active, kind) for kind in AdFormat]
    phrase = ", ".join(f"{number(count)} {FORMAT_LABELS[kind]}" for count, kind in counts if count)
    return page.extent.at_least(phrase) if phrase else ""


def _shared_advertisers(pages: Sequence[DomainPage]) -> Sequence[SharedPayer]:
    """Return the advertisers of at least two of the domains, those with most active ads first."""
    by_advertiser: dict[str, dict[DomainName, PayingAdvertiser]] = {}
    for page in pages:
        for advertiser in page.payers:
            by_advertiser.setdefault(advertiser.advertiser_id, {})[page.domain] = advertiser
    shared = sorted(
        (by_domain for by_domain in by_advertiser.values() if len(by_domain) > 1),
        key=lambda by_domain: -sum(advertiser.figures.active for advertiser in by_domain.values()),
    )
    rows = []
    for by_domain in shared:
        # The ID and name are the same in every domain's record, so take the first.
        first = next(iter(by_domain.values()))
        per_column = [by_domain.get(page.domain) for page in pages]
        rows.append(SharedPayer(first.advertiser_id, first.label, per_column))
    return rows


def _related_domains(pages: Sequence[DomainPage]) -> Sequence[tuple[DomainName, int]]:
    """Return other domains of the same advertisers, each with the number of shared advertisers."""
    advertisers = {payer.advertiser_id: payer for page in pages for payer in page.payers}
    compared = {page.domain for page in pages}
    ranked = rank_other_domains(advertisers.values())
    others = [(domain, count) for domain, count in ranked if domain not in compared]
    return others[:MAX_SUGGESTED_DOMAINS]
