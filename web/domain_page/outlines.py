"""Load the full data of the few ads that a domain page displays.

The page counts thousands of ads, so it starts from outlines: just enough to group and sort them.
"""

from collections.abc import Sequence

from ppcfetch.catalogue.read_ads import read_whole, stand_in
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.catalogue.wordings import Alike, SameAds
from web.http.visitor import services


def with_faces(page: DomainPage, groups: Sequence[Alike]) -> Sequence[SameAds]:
    """Convert groups of outlines to groups of ads, fully loading one representative of each.

    The representative is the first ad with a picture, or else the first ad.
    """
    representatives = [
        next((outline for outline in group if outline.has_picture), group[0]) for group in groups
    ]
    full_ads = [
        representative.stored for representative in representatives if representative.stored
    ]
    if len(full_ads) < len(representatives):
        full_ads = list(services().catalogue.read(read_whole, page.domain, representatives))
    return [
        SameAds(
            tuple(
                ad
                if outline is representative
                else outline.stored or stand_in(page.domain, outline)
                for outline in group
            )
        )
        for group, representative, ad in zip(groups, representatives, full_ads, strict=True)
    ]
