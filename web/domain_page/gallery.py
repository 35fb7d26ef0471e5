"""Build the gallery of a domain page: the filters, and the ads that match them.

The gallery has two tabs. One shows the ads as cards, and the other is a table of their wordings
(distinct texts). Only the open tab is filled.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from ppcfetch.catalogue.views import DomainPage, Facet
from web.domain_page.cache import data_version, page_cache
from web.domain_page.facets import (
    FacetGroup,
    Option,
    build_facets,
    filter_caveats,
    needs_look_up,
    period_filter,
    selected_options,
)
from web.domain_page.headings import count_matching_ads, gallery_heading
from web.domain_page.placements import PlacementEstimate, country_options, estimate_look_up
from web.domain_page.polling import progress_hash
from web.domain_page.selection import ORDERS, Order, PageSection, PageSelection
from web.domain_page.wordings import Cards, Wordings, cards_of, wordings_of


@dataclass(frozen=True, slots=True)
class Gallery:
    """The gallery's heading and filters, for the page's template."""

    heading: str
    matching_count: int
    orders: Mapping[Order, str]
    """The label of each sort order."""
    facets: Sequence[FacetGroup]
    active_filters: Sequence[Option]
    """For each filter in use, a link that removes it."""
    caveats: Sequence[str]
    """Sentences on why the filters may miss ads."""
    needs_country_look_up: bool
    """Whether asking the archive could find more ads for the selected country."""
    needs_platform_look_up: bool
    look_up: PlacementEstimate
    country_options: str
    """The HTML options of all countries that can be looked up; empty for anonymous visitors."""

    @property
    def has_unknown_placement(self) -> bool:
        """Whether a look-up could find more ads for the selected platform or country."""
        return self.needs_platform_look_up or self.needs_country_look_up


def build_gallery(page: DomainPage, selection: PageSelection, *, is_signed_in: bool) -> Gallery:
    """Build the heading and the filters. Only signed-in users are offered look-ups."""
    facets = build_facets(page, selection, can_look_up=is_signed_in)
    return Gallery(
        heading=gallery_heading(page, selection),
        matching_count=count_matching_ads(page, selection),
        orders=ORDERS,
        facets=facets,
        active_filters=[*period_filter(selection), *selected_options(facets)],
        caveats=filter_caveats(page, selection),
        needs_country_look_up=needs_look_up(page, Facet.COUNTRY, selection.query.country),
        needs_platform_look_up=needs_look_up(page, Facet.PLATFORM, selection.query.platform),
        look_up=estimate_look_up(page, selection),
        country_options=country_options() if is_signed_in else "",
    )


def build_tabs(
    page: DomainPage,
    selection: PageSelection,
    wordings_on_screen: Sequence[str] = (),
    ads_on_screen: Sequence[str] = (),
) -> tuple[Wordings, Cards]:
    """Return the contents of both tabs. The ads whose IDs are on screen keep their positions."""
    if selection.expanded is PageSection.WORDINGS:
        return wordings_of(page, selection, wordings_on_screen), Cards((), 0)
    return Wordings((), 0), cards_of(page, selection, ads_on_screen)


def cached_tabs(page: DomainPage, selection: PageSelection) -> tuple[Wordings, Cards]:
    """Return the tabs of a newly opened page from the cache, as they are the same for everybody."""
    cache = page_cache().tables
    version = (data_version(page), progress_hash(page))
    tabs = cache.get(selection, version)
    if tabs is not None:
        return tabs
    wordings, cards = build_tabs(page, selection)
    ad_count = sum(card.count for card in cards.cards)
    ad_count += sum(row.same.count for row in wordings.rows)
    cache.put(selection, version, (wordings, cards), weight=1 + ad_count)
    return wordings, cards
