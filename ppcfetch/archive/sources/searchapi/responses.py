"""Parses the JSON responses of SearchApi, a paid provider of Google's ad archive.

The structs mirror its JSON, as known from its documentation, one recorded page and its users' code.
In a struct's `non_essential` fields, an invalid value is only dropped, with a warning. We have no
recording of an empty result, so a response counts as empty only if it says so explicitly, in words
or with a zero count.
"""

from datetime import datetime
from typing import ClassVar

import msgspec

from ppcfetch.archive.ad import ArchivePage, Query
from ppcfetch.archive.sources.failures import Envelope
from ppcfetch.archive.sources.searchapi import SEARCHAPI
from ppcfetch.archive.sources.source import ProviderAccount
from ppcfetch.archive.sources.values import (
    NO_ADS_PAGE,
    ListedAd,
    build_provider_page,
    clamp_count,
    format_code,
    parse_iso_moment,
    parse_utc_day,
    preview_of,
)
from ppcfetch.archive.suggestions import SuggestedAdvertiser, Suggestions
from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.archive.wire.names import build_suggestions, suggested_advertiser
from ppcfetch.archive.wire.response import decode_as

MAX_SUGGESTIONS = SEARCHAPI.max_suggestions
_PROVIDER = SEARCHAPI.title


class _Range(msgspec.Struct):
    lower: str | None = None
    upper: str | None = None


class _Advertiser(msgspec.Struct):
    non_essential: ClassVar = ("name", "region", "ads_count")

    id: str | None = None
    name: str | None = None
    region: str | None = None
    ads_count: _Range | None = None


class _Image(msgspec.Struct):
    link: str | None = None
    width: int | None = None
    height: int | None = None


class _Ad(msgspec.Struct):
    non_essential: ClassVar = ("format", "total_days_shown", "image", "details_script_link")

    id: str | None = None
    advertiser: _Advertiser | None = None
    format: str | None = None
    target_domain: str | None = None
    first_shown_datetime: str | None = None
    last_shown_datetime: str | None = None
    total_days_shown: int | None = None
    image: _Image | None = None
    details_script_link: str | None = None


class _SearchInfo(msgspec.Struct):
    total_results: int | None = None


class _Pagination(msgspec.Struct):
    next_page_token: str | None = None


class _SearchResponse(Envelope):
    search_information: _SearchInfo | None = None
    ad_creatives: list[_Ad | None] | None = None
    pagination: _Pagination | None = None


class _Domain(msgspec.Struct):
    name: str | None = None


class _SuggestionsResponse(Envelope):
    advertisers: list[_Advertiser | None] | None = None
    domains: list[_Domain | None] | None = None


class _Credits(msgspec.Struct):
    remaining_searches: int | None = None
    remaining_credits: int | None = None
    """One-off credits only, so normally 0 on a paid plan."""
    monthly_allowance: int | None = None
    current_month_usage: int | None = None
    has_automatic_early_renewal_enabled: bool | None = None

    @property
    def searches_left(self) -> int | None:
        """The unused monthly allowance plus one-off credits. Older responses lack this sum."""
        if self.remaining_searches is not None:
            return self.remaining_searches
        if self.monthly_allowance is None or self.current_month_usage is None:
            return self.remaining_credits
        unused = max(self.monthly_allowance - self.current_month_usage, 0)
        # The oldest responses repeat the unused allowance as credits.
        if self.remaining_credits == unused:
            return unused
        return unused + (self.remaining_credits or 0)


class _Usage(msgspec.Struct):
    hourly_rate_limit: int | None = None


class _Subscription(msgspec.Struct):
    period_end: str | None = None


class _AccountResponse(Envelope):
    account: _Credits | None = None
    api_usage: _Usage | None = None
    subscription: _Subscription | None = None


def read_page(body: bytes, *, now: datetime, query: Query | None = None) -> ArchivePage:
    """Return a page of ads, which is empty only if SearchApi says that it found none.

    Raises: ArchiveUnavailable, ArchiveUnreadable.
    """
    anomalies = Anomalies()
    response = decode_as(_SearchResponse, body, anomalies)
    response.require_success(_PROVIDER)
    total = (response.search_information or _SearchInfo()).total_results
    cursor = response.pagination and response.pagination.next_page_token
    # An empty list with a cursor is a valid page. Otherwise, no ads must be confirmed explicitly.
    if response.ad_creatives is None or not (response.ad_creatives or cursor):
        has_zero_count = total == 0 or (total is None and response.ad_creatives == [])
        if response.says_no_results or (has_zero_count and response.status and not response.error):
            return NO_ADS_PAGE
        raise response.missing_field_error(_PROVIDER, "ad_creatives")
    return build_provider_page(
        [_to_listed_ad(ad) if ad else None for ad in response.ad_creatives or ()],
        next_cursor=cursor or None,
        total=total,
        query=query,
        now=now,
        anomalies=anomalies,
    )


def read_suggestions(body: bytes) -> Suggestions | None:
    """Parse the advertisers and domains found by name; None if SearchApi reports no matches.

    Malformed entries are dropped. Raises: ArchiveUnavailable, ArchiveUnreadable.
    """
    response = decode_as(_SuggestionsResponse, body, Anomalies())
    response.require_success(_PROVIDER)
    if not response.advertisers and not response.domains:
        has_empty_list = response.advertisers == [] or response.domains == []
        if response.says_no_results or (has_empty_list and not response.error):
            return None
        raise response.missing_field_error(_PROVIDER, "advertisers")
    advertisers = [_to_suggestion(entry) for entry in response.advertisers or () if entry]
    domains = [domain.name for domain in response.domains or () if domain and domain.name]
    return build_suggestions(advertisers, domains, limit=MAX_SUGGESTIONS)


def read_account(body: bytes) -> ProviderAccount:
    """Parse the account's limits and usage. Raises: ArchiveUnavailable, ArchiveUnreadable."""
    response = decode_as(_AccountResponse, body, Anomalies())
    plan, usage = response.account or _Credits(), response.api_usage or _Usage()
    searches_left = clamp_count(plan.searches_left)
    if searches_left is None:
        raise response.missing_field_error(_PROVIDER, "account.remaining_credits")
    renews_on = parse_utc_day((response.subscription or _Subscription()).period_end)
    return ProviderAccount(
        searches_left,
        per_month=clamp_count(plan.monthly_allowance) or None,
        per_hour=clamp_count(usage.hourly_rate_limit) or None,
        renews_on=renews_on,
        renews_early=bool(plan.has_automatic_early_renewal_enabled),
    )


def _to_suggestion(entry: _Advertiser) -> SuggestedAdvertiser:
    count = entry.ads_count or _Range()
    return suggested_advertiser(entry.id, entry.name, entry.region, (count.lower, count.upper))


def _to_listed_ad(ad: _Ad) -> ListedAd:
    advertiser, image = ad.advertiser or _Advertiser(), ad.image or _Image()
    return ListedAd(
        advertiser=advertiser.id,
        creative=ad.id,
        format=format_code(ad.format),
        first_shown=parse_iso_moment(ad.first_shown_datetime),
        last_shown=parse_iso_moment(ad.last_shown_datetime),
        name=advertiser.name,
        days=ad.total_days_shown,
        domain=ad.target_domain,
        preview=preview_of(image.link, ad.details_script_link, image.width, image.height),
    )
