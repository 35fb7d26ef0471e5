"""API views for an advertiser's profile, a single ad, and searching the stored ads."""

from dataclasses import replace

from ppcfetch.archive.ad import Advertiser as Profile
from ppcfetch.catalogue.views import DomainPage, DomainQuery
from ppcfetch.catalogue.words import describe_no_ads
from ppcfetch.domains.targets import parse_advertiser
from ppcfetch.errors import NotFound
from ppcfetch.formatting import sanitise_text
from ppcfetch.lists.search import search_for
from web.api.answers import (
    Ad,
    Advertiser,
    AdvertiserDomain,
    AllAds,
    Found,
    FoundAdvertiser,
    FoundDomain,
    NamedDomain,
    ad_count_fields,
    day_of,
    page_count_fields,
    serialise_ads,
)
from web.api.domains import read_completion
from web.api.questions import MAX_API_QUERY_LENGTH, Search
from web.domain_page.reading import read_domain
from web.http.long_lists import wait_for_search
from web.http.visitor import current_user, services, site
from web.pages.visible_ad import read_visible_ad


def get_advertiser(advertiser: str) -> Advertiser:
    """Return an advertiser and the domains that it pays for, as far as they were looked up."""
    # An advertiser can be checked like a domain, with its ID in place of the domain name.
    page = read_domain(DomainQuery(parse_advertiser(advertiser)))
    if page.is_unknown_advertiser:
        raise NotFound(describe_no_ads(is_unknown=True))
    # `page` describes the checks of the advertiser itself, if any, and `summary` its stored ads.
    summary = services().catalogue.advertiser(page.domain.name)
    profile = page.advertiser or Profile(summary.advertiser_id, summary.name)
    return Advertiser(
        legal_name=profile.legal_name,
        is_verified=profile.is_verified,
        country=profile.country,
        is_political=profile.is_political,
        only_country=site().only_country,
        is_partial=summary.is_partial or page.extent.is_partial,
        all_ads=_advertiser_totals(page) if page.is_looked_up else None,
        advertiser_id=summary.advertiser_id,
        advertiser=summary.name,
        ads=summary.ads,
        domain_count=summary.domain_count,
        domains=[
            AdvertiserDomain(
                **ad_count_fields(row.figures, row.extent),
                **row.extent.fields,
                domain=row.domain.name,
                ads=row.ads,
                first_shown=day_of(row.first_shown),
                last_shown=day_of(row.last_shown),
            )
            for row in summary.domains
        ],
    )


def _advertiser_totals(page: DomainPage) -> AllAds:
    return AllAds(
        **page_count_fields(page),
        completion=read_completion(page),
        named_domains=[
            NamedDomain(
                domain=row.domain.name, active=row.active, ads=row.ads, is_exact=row.is_exact
            )
            for row in page.named_domains.rows
        ],
        domains_known=page.named_domains.ads,
    )


def get_ad(advertiser: str, ad: str) -> Ad:
    """Return an ad, as it was last seen."""
    page = read_visible_ad(advertiser, ad)
    # An ad can be stored under several domains. Report the domain whose check saw it last.
    last_seen = max(page.sightings, key=lambda stored: stored.last_check_id, default=page.newest)
    return serialise_ads([replace(page.newest, domain=last_seen.domain)])[0]


def search(params: Search) -> Found:
    """Search for domains, advertisers and words in ads."""
    user = current_user()
    query = sanitise_text(params.q, MAX_API_QUERY_LENGTH)
    wait_for_search(query)
    results = services().catalogue.read(search_for, user.id if user else None, query, params.limit)
    return Found(
        domains=[
            FoundDomain(
                domain=hit.domain.name, ads=hit.ads, checked_at=hit.checked_at, **hit.extent.fields
            )
            for hit in results.domains
        ],
        advertisers=[
            FoundAdvertiser(
                advertiser_id=hit.advertiser_id,
                advertiser=hit.name,
                ads=hit.ads,
                domains=hit.domains,
                is_partial=hit.is_partial,
            )
            for hit in results.advertisers
        ],
        ads=serialise_ads(results.ads.ads),
        ad_count=results.ads.count,
        notes=list(results.notes),
    )
