"""Advertisers, single ads and searches in the API."""

from ppcfetch.catalogue.search.results import look_up
from web.api.answers import (
    Ad,
    Advertiser,
    AdvertiserDomain,
    Found,
    FoundAdvertiser,
    FoundDomain,
    ad_of,
    day_of,
    numbers_of,
)
from web.api.questions import MAX_TYPED, Search
from web.http.visitor import services
from web.rendering.formatting import plain


def get_advertiser(advertiser: str) -> Advertiser:
    """Return an advertiser and the domains that it pays for, as far as they were looked up."""
    page = services().catalogue.advertiser(advertiser)
    return Advertiser(
        advertiser_id=page.advertiser_id,
        advertiser=page.name,
        ads=page.ads,
        domain_count=page.domain_count,
        domains=[
            AdvertiserDomain(
                **numbers_of(paid.figures),
                domain=paid.domain.name,
                ads=paid.ads,
                first_shown=day_of(paid.first_shown),
                last_shown=day_of(paid.last_shown),
            )
            for paid in page.domains
        ],
    )


def get_ad(advertiser: str, ad: str) -> Ad:
    """Return an ad, as it was last seen."""
    return ad_of(services().catalogue.ad(advertiser, ad).newest)


def search(question: Search) -> Found:
    """Search for domains, advertisers and words in ads."""
    found = services().catalogue.read(look_up, plain(question.q, MAX_TYPED), question.limit)
    return Found(
        domains=[
            FoundDomain(domain=hit.domain.name, ads=hit.ads, checked_at=hit.checked_at)
            for hit in found.domains
        ],
        advertisers=[
            FoundAdvertiser(
                advertiser_id=hit.advertiser_id,
                advertiser=hit.name,
                ads=hit.ads,
                domains=hit.domains,
            )
            for hit in found.advertisers
        ],
        ads=[ad_of(stored) for stored in found.ads.ads],
        ad_count=found.ads.count,
        notes=list(found.notes),
    )
