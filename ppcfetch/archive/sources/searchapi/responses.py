"""What SearchApi's responses mean.

Source: its documentation, one recorded page, and the code of its users. No recording shows that
nothing was found, so only a response that says so in as many words, or with a zero, counts.
"""

from datetime import datetime
from typing import ClassVar

import msgspec

from ppcfetch.archive.ad import ArchivePage, Query
from ppcfetch.archive.sources.failures import Envelope
from ppcfetch.archive.sources.searchapi import SEARCHAPI
from ppcfetch.archive.sources.source import Account
from ppcfetch.archive.sources.values import (
    NOTHING,
    ListedAd,
    count_of,
    day_of,
    format_code,
    moment_of,
    page_of,
    preview_of,
)
from ppcfetch.archive.suggestions import Suggestions
from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.archive.wire.answer import decode_as
from ppcfetch.archive.wire.names import suggested_advertiser, suggestions_of

MAX_SUGGESTIONS = SEARCHAPI.max_suggestions
_TITLE = SEARCHAPI.title


class _Range(msgspec.Struct):
    lower: str | None = None
    upper: str | None = None


class _Advertiser(msgspec.Struct):
    descriptive: ClassVar = ("name", "region", "ads_count")

    id: str | None = None
    name: str | None = None
    region: str | None = None
    ads_count: _Range | None = None


class _Image(msgspec.Struct):
    link: str | None = None
    width: int | None = None
    height: int | None = None


class _Ad(msgspec.Struct):
    descriptive: ClassVar = ("format", "total_days_shown", "image", "details_script_link")

    id: str | None = None
    advertiser: _Advertiser | None = None
    format: str | None = None
    target_domain: str | None = None
    first_shown_datetime: str | None = None
    last_shown_datetime: str | None = None
    total_days_shown: int | None = None
    image: _Image | None = None
    details_script_link: str | None = None


class _Information(msgspec.Struct):
    total_results: int | None = None


class _Pagination(msgspec.Struct):
    next_page_token: str | None = None


class _Search(Envelope):
    search_information: _Information | None = None
    ad_creatives: list[_Ad | None] | None = None
    pagination: _Pagination | None = None


class _Domain(msgspec.Struct):
    name: str | None = None


class _Names(Envelope):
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
        """The unused allowance and the credits, which older responses do not add up."""
        if self.remaining_searches is not None:
            return self.remaining_searches
        if self.monthly_allowance is None or self.current_month_usage is None:
            return self.remaining_credits
        unused = max(self.monthly_allowance - self.current_month_usage, 0)
        # The oldest responses repeat the unused allowance as credits.
        return (
            unused if self.remaining_credits == unused else unused + (self.remaining_credits or 0)
        )


class _Usage(msgspec.Struct):
    searches_this_hour: int | None = None
    hourly_rate_limit: int | None = None


class _Subscription(msgspec.Struct):
    period_end: str | None = None


class _Me(Envelope):
    account: _Credits | None = None
    api_usage: _Usage | None = None
    subscription: _Subscription | None = None


def read_page(body: bytes, *, now: datetime, query: Query | None = None) -> ArchivePage:
    """Return a page of ads, which is empty only if SearchApi says that it found none.

    Raises: ArchiveUnavailable, ArchiveUnreadable.
    """
    findings = Anomalies()
    search = decode_as(_Search, body, findings)
    search.require_success(_TITLE)
    total = (search.search_information or _Information()).total_results
    cursor = search.pagination and search.pagination.next_page_token
    if search.ad_creatives is None or not (search.ad_creatives or cursor):
        counts_none = total == 0 or (total is None and search.ad_creatives == [])
        if search.says_no_results or (counts_none and search.status and not search.error):
            return NOTHING
        raise search.unknown(_TITLE, "ad_creatives")
    return page_of(
        [_listed(ad) if ad else None for ad in search.ad_creatives or ()],
        next_cursor=cursor or None,
        total=total,
        query=query,
        now=now,
        findings=findings,
    )


def read_suggestions(body: bytes) -> Suggestions | None:
    """Return the well-formed suggestions, None if SearchApi says that there are none.

    Raises: ArchiveUnavailable, ArchiveUnreadable.
    """
    names = decode_as(_Names, body, Anomalies())
    names.require_success(_TITLE)
    if not names.advertisers and not names.domains:
        if names.says_no_results or ([] in (names.advertisers, names.domains) and not names.error):
            return None
        raise names.unknown(_TITLE, "advertisers")
    advertisers = [
        suggested_advertiser(one.id, one.name, one.region, (size.lower, size.upper))
        for one in filter(None, names.advertisers or ())
        for size in [one.ads_count or _Range()]
    ]
    domains = [one.name for one in names.domains or () if one and one.name]
    return suggestions_of(advertisers, domains, limit=MAX_SUGGESTIONS)


def read_account(body: bytes) -> Account:
    """Return what is left of the plan. Raises: ArchiveUnavailable, ArchiveUnreadable."""
    me = decode_as(_Me, body, Anomalies())
    plan, usage = me.account or _Credits(), me.api_usage or _Usage()
    left = count_of(plan.searches_left)
    if left is None:
        raise me.unknown(_TITLE, "account.remaining_credits")
    renews_on = day_of((me.subscription or _Subscription()).period_end)
    return Account(
        left,
        per_month=count_of(plan.monthly_allowance) or None,
        per_hour=count_of(usage.hourly_rate_limit) or None,
        renews_on=renews_on,
        used_this_hour=count_of(usage.searches_this_hour),
        renews_early=bool(plan.has_automatic_early_renewal_enabled),
    )


def _listed(ad: _Ad) -> ListedAd:
    advertiser, image = ad.advertiser or _Advertiser(), ad.image or _Image()
    return ListedAd(
        advertiser=advertiser.id,
        creative=ad.id,
        format=format_code(ad.format),
        first_shown=moment_of(ad.first_shown_datetime),
        last_shown=moment_of(ad.last_shown_datetime),
        name=advertiser.name,
        days=ad.total_days_shown,
        domain=ad.target_domain,
        preview=preview_of(image.link, ad.details_script_link, image.width, image.height),
    )
