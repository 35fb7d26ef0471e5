"""Of the thousands of ads that a page counts, only those that it shows are read whole."""

from collections.abc import Sequence

from ppcfetch.catalogue.read_ads import read_whole, stand_in
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.catalogue.wordings import Alike, SameAds
from web.http.visitor import services


def with_faces(page: DomainPage, groups: Sequence[Alike]) -> Sequence[SameAds]:
    """Return some groups of the page's outlines, each with the ad that stands for it read whole."""
    faces = [next((one for one in group if one.has_picture), group[0]) for group in groups]
    whole = [face.stored for face in faces if face.stored]
    if len(whole) < len(faces):
        whole = list(services().catalogue.read(read_whole, page.domain, faces))
    return [
        SameAds(
            tuple(ad if one is face else one.stored or stand_in(page.domain, one) for one in group)
        )
        for group, face, ad in zip(groups, faces, whole, strict=True)
    ]
