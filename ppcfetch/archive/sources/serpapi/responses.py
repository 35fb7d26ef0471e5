"""Parses the JSON responses of SerpApi, a paid provider of Google's ad archive.

The structs mirror its JSON, as known from its documentation and recorded responses. Links back to
SerpApi are ignored. In a struct's `non_essential` fields, an invalid value is only dropped, with a
warning.
"""

import re
from datetime import UTC, date, datetime
from typing import ClassVar

import msgspec

from ppcfetch.archive.ad import Advertiser, ArchivePage, Query
from ppcfetch.archive.details import AdDetails, Exposure, Impressions
from ppcfetch.archive.regions import COUNTRIES
from ppcfetch.archive.sources.failures import Envelope
from ppcfetch.archive.sources.serpapi import SERPAPI
from ppcfetch.archive.sources.source import ProviderAccount
from ppcfetch.archive.sources.values import (
    NO_ADS_PAGE,
    ListedAd,
    build_provider_page,
    clamp_count,
    format_code,
    parse_utc_day,
    preview_of,
)
from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.archive.wire.details import parse_yyyymmdd
from ppcfetch.archive.wire.names import country_code, sanitise_name
from ppcfetch.archive.wire.response import Moment, decode_as
from ppcfetch.errors import ArchiveUnreadable

_PROVIDER = SERPAPI.title
_RANGE_PATTERN = re.compile(r"([0-9]{1,18}) ?[-–] ?([0-9]{1,18})")
_UNIX_TIMES = range(10**9, 10**10)


class _Ad(msgspec.Struct):
    non_essential: ClassVar = (
        "advertiser",
        "format",
        "total_days_shown",
        "image",
        "width",
        "height",
        "link",
    )

    advertiser_id: str | None = None
    advertiser: str | None = None
    ad_creative_id: str | None = None
    format: str | None = None
    first_shown: int | None = None
    last_shown: int | None = None
    total_days_shown: int | None = None
    target_domain: str | None = None
    image: str | None = None
    width: int | None = None
    height: int | None = None
    link: str | None = None


class _Region(msgspec.Struct):
    region: int | None = None
    first_shown: int | None = None
    last_shown: int | None = None
    times_shown: str | None = None


class _SearchInfo(msgspec.Struct):
    non_essential: ClassVar = ("format", "ad_funded_by", "regions")

    total_results: int | None = None
    results_state: str | None = None
    format: str | None = None
    ad_funded_by: str | None = None
    regions: list[_Region] | None = None


_EMPTY_SEARCH_INFO = _SearchInfo()


class _Pagination(msgspec.Struct):
    next_page_token: str | None = None


class _Profile(msgspec.Struct):
    non_essential: ClassVar = ("name", "legal_name", "country_code")

    id: str | None = None
    name: str | None = None
    legal_name: str | None = None
    country_code: str | None = None


_EMPTY_PROFILE = _Profile()


class _Response(Envelope):
    search_information: _SearchInfo | None = None

    @property
    def found_nothing(self) -> bool:
        """Whether SerpApi says, in either of its two ways, that the search has no results."""
        if self.says_no_results:
            return True
        info = self.search_information
        return info is not None and info.results_state == "Fully empty"


class _SearchResponse(_Response):
    ad_creatives: list[_Ad | None] | None = None
    serpapi_pagination: _Pagination | None = None
    advertiser: _Profile | None = None


class _AccountResponse(Envelope):
    """The account's limits. The API key and e-mail address in the response are not read."""

    total_searches_left: int | None = None
    searches_per_month: int | None = None
    account_rate_limit_per_hour: int | None = None
    plan_renewal_date: str | None = None


def read_page(body: bytes, *, now: datetime, query: Query | None = None) -> ArchivePage:
    """Return a page of ads, which is empty only if SerpApi says that it found none.

    Raises: ArchiveUnavailable, ArchiveUnreadable.
    """
    anomalies = Anomalies()
    response = _decode_search(body, anomalies)
    ads = response.ad_creatives
    cursor = None
    if response.serpapi_pagination:
        cursor = response.serpapi_pagination.next_page_token or None

    # An empty list of ads counts as a page only if another page follows.
    is_page = bool(ads) or (ads is not None and cursor is not None)
    if not is_page:
        if response.found_nothing:
            return NO_ADS_PAGE
        raise response.missing_field_error(_PROVIDER, "ad_creatives")

    info = response.search_information or _EMPTY_SEARCH_INFO
    return build_provider_page(
        [_to_listed_ad(ad) if ad else None for ad in ads or ()],
        next_cursor=cursor,
        total=info.total_results,
        query=query,
        now=now,
        anomalies=anomalies,
    )


def read_details(body: bytes) -> AdDetails | None:
    """Parse an ad's countries and funder name; None if SerpApi does not find the ad.

    The ad's variants are omitted: only some have a preview, so their number would be wrong.

    Raises: ArchiveUnavailable, ArchiveUnreadable.
    """
    anomalies = Anomalies()
    response = decode_as(_Response, body, anomalies)
    response.require_success(_PROVIDER)
    info = response.search_information
    if info is None:
        if response.found_nothing or response.error:
            return None
        raise response.missing_field_error(_PROVIDER, "search_information")
    # An ad without variants comes with a "no results" error even though its regions are listed.
    if response.found_nothing and not info.regions:
        return None
    if info == _EMPTY_SEARCH_INFO:
        raise response.missing_field_error(_PROVIDER, "search_information")

    countries = None
    if info.regions is not None:
        countries = {}
        for entry in info.regions:
            if entry.region in COUNTRIES:
                countries[COUNTRIES[entry.region]] = _parse_exposure(entry)

    return AdDetails(
        countries=countries,
        payer=sanitise_name(info.ad_funded_by),
        lacks_country=any(region.region is None for region in info.regions or ()),
        warnings=anomalies.warnings(),
    )


def read_advertiser(body: bytes, *, advertiser_id: str) -> Advertiser | None:
    """Return an advertiser's profile; None if SerpApi finds neither a profile nor an ad.

    Raises: ArchiveUnavailable, ArchiveUnreadable.
    """
    response = _decode_search(body, Anomalies())
    profile = response.advertiser
    if profile is None or profile == _EMPTY_PROFILE:
        if response.ad_creatives:
            return Advertiser(advertiser_id, None)
        if response.found_nothing:
            return None
        raise response.missing_field_error(_PROVIDER, "advertiser")
    if profile.id != advertiser_id:
        message = f"{_PROVIDER}'s response is about another advertiser"
        raise ArchiveUnreadable(message, field="advertiser.id")
    return Advertiser(
        advertiser_id,
        sanitise_name(profile.name),
        country_code(profile.country_code),
        legal_name=sanitise_name(profile.legal_name),
    )


def read_account(body: bytes) -> ProviderAccount:
    """Parse the account's limits and usage. Raises: ArchiveUnavailable, ArchiveUnreadable."""
    account = decode_as(_AccountResponse, body, Anomalies())
    searches_left = clamp_count(account.total_searches_left)
    if searches_left is None:
        raise account.missing_field_error(_PROVIDER, "total_searches_left")
    return ProviderAccount(
        searches_left,
        per_month=clamp_count(account.searches_per_month) or None,
        per_hour=clamp_count(account.account_rate_limit_per_hour) or None,
        renews_on=parse_utc_day(account.plan_renewal_date),
    )


def _decode_search(body: bytes, anomalies: Anomalies) -> _SearchResponse:
    response = decode_as(_SearchResponse, body, anomalies)
    response.require_success(_PROVIDER)
    return response


def _to_listed_ad(ad: _Ad) -> ListedAd:
    return ListedAd(
        advertiser=ad.advertiser_id,
        creative=ad.ad_creative_id,
        format=format_code(ad.format),
        first_shown=_to_moment(ad.first_shown),
        last_shown=_to_moment(ad.last_shown),
        name=ad.advertiser,
        days=ad.total_days_shown,
        domain=ad.target_domain,
        preview=preview_of(ad.image, ad.link, ad.width, ad.height),
    )


def _to_moment(unix_time: int | None) -> Moment | None:
    """Convert a time to Google's format, which has the seconds as text."""
    if unix_time is None:
        return None
    return Moment(seconds=str(unix_time))


def _parse_exposure(region: _Region) -> Exposure:
    """Return when and how often an ad was shown in a region."""
    impressions = None
    times_shown = (region.times_shown or "").replace(",", "")  # such as "2,000 - 3,000"
    if bounds := _RANGE_PATTERN.fullmatch(times_shown):
        impressions = Impressions(lower=int(bounds[1]) or None, upper=int(bounds[2]))
    return Exposure(
        first_day=_parse_day(region.first_shown),
        last_day=_parse_day(region.last_shown),
        impressions=impressions,
    )


def _parse_day(number: int | None) -> date | None:
    """Parse a date given as 20261130 (seen in recordings) or as a Unix time (as documented)."""
    if number is not None and number in _UNIX_TIMES:
        return datetime.fromtimestamp(number, UTC).date()
    return parse_yyyymmdd(number)
