"""Load one ad as the current visitor may see it, for its page, the API and the form that saves it.

The archive may list an ad under several domains, and ppcfetch stores a copy for each of them that
was looked up. Somebody who reached the ad from oak.example, and who may not browse (see
`ppcfetch.guests`), must not learn that elm.example was looked up too.
"""

from collections.abc import Sequence
from dataclasses import replace

from ppcfetch.catalogue.pages.ad import AdPage
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import SameAds
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.watches.familiar import read_familiar_domains
from web.http.visitor import current_user, may_browse, services


def read_visible_ad(advertiser_id: str, creative_id: str) -> AdPage:
    """Return an ad without the domains that the visitor must not learn of. Raises: NotFound."""
    catalogue = services().catalogue
    page = catalogue.ad(advertiser_id, creative_id)
    if may_browse():
        return page
    copies = _visible_copies(page.sightings)
    if not copies:
        # Show the ad as a check of its advertiser would have stored it, which is without a domain.
        ad = replace(page.newest, domain=DomainName(page.newest.ad.advertiser_id))
        return replace(page, newest=ad, sightings=[], checks={}, same=SameAds((ad,)), others=[])
    if page.newest not in copies:
        page = catalogue.ad(advertiser_id, creative_id, stored_under=copies[0].domain)
    return replace(page, sightings=copies)


def _visible_copies(copies: Sequence[StoredAd]) -> Sequence[StoredAd]:
    """Return the copies whose domain the ad itself names, or that the visitor knows already."""
    if len(copies) <= 1:  # The visitor can have found the ad only under this domain.
        return copies
    known = {copy.content.words.domain for copy in copies}
    user = current_user()
    if user:
        domains = [copy.domain for copy in copies]
        known.update(services().catalogue.read(read_familiar_domains, user.id, domains))
    return [copy for copy in copies if copy.domain in known]
