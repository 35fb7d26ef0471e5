"""Load the full data of the few ads that a domain page displays.

The page counts thousands of ads, so it starts from outlines: just enough to group and sort them.
"""

from collections.abc import Sequence

from ppcfetch.catalogue.read_ads import placeholder_ad, read_full_ads
from ppcfetch.catalogue.views import DomainPage, Outline, StoredAd
from ppcfetch.catalogue.wordings import OutlineGroup, SameAds
from web.http.visitor import services


def load_ad_groups(page: DomainPage, groups: Sequence[OutlineGroup]) -> Sequence[SameAds]:
    """Convert groups of outlines to groups of ads, fully loading one sample ad of each.

    The sample is the first ad with a picture, or else the first ad. Other ads that are not loaded
    yet become placeholders.
    """
    samples = [
        next((outline for outline in group if outline.has_picture), group[0]) for group in groups
    ]
    full_ads = [sample.stored for sample in samples if sample.stored]
    if len(full_ads) < len(samples):
        full_ads = list(services().catalogue.read(read_full_ads, page.domain, samples))
    ad_groups = []
    for group, sample, sample_ad in zip(groups, samples, full_ads, strict=True):
        ads = (sample_ad if outline is sample else _as_ad(page, outline) for outline in group)
        ad_groups.append(SameAds(tuple(ads)))
    return ad_groups


def _as_ad(page: DomainPage, outline: Outline) -> StoredAd:
    return outline.stored or placeholder_ad(page.domain, outline)
