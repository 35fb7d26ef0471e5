"""What SerpApi's responses mean.

Source: its documentation, and recorded responses. Links to SerpApi in them are never read.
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
from ppcfetch.archive.sources.source import Account
from ppcfetch.archive.sources.values import (
    NOTHING,
    ListedAd,
    count_of,
    day_of,
    format_code,
    page_of,
    preview_of,
)
from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.archive.wire.answer import Moment, decode_as
from ppcfetch.archive.wire.details import numbered_day
from ppcfetch.archive.wire.names import country_code, stored_name
from ppcfetch.errors import ArchiveUnreadable

_TITLE = SERPAPI.title
_RANGE = re.compile(r"([0-9]{1,18}) ?[-–] ?([0-9]{1,18})")
_UNIX_TIMES = range(10**9, 10**10)


class _Ad(msgspec.Struct):
    descriptive: ClassVar = (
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


class _Information(msgspec.Struct):
    descriptive: ClassVar = ("format", "ad_funded_by", "regions")

    total_results: int | None = None
    results_state: str | None = None
    format: str | None = None
    ad_funded_by: str | None = None
    regions: list[_Region] | None = None


class _Pagination(msgspec.Struct):
    next_page_token: str | None = None


class _Profile(msgspec.Struct):
    descriptive: ClassVar = ("name", "legal_name", "country_code")

    id: str | None = None
    name: str | None = None
    legal_name: str | None = None
    country_code: str | None = None


class _Response(Envelope):
    search_information: _Information | None = None

    @property
    def found_nothing(self) -> bool:
        state = self.search_information and self.search_information.results_state
        return self.says_no_results or state == "Fully empty"


class _Search(_Response):
    ad_creatives: list[_Ad | None] | None = None
    serpapi_pagination: _Pagination | None = None
    advertiser: _Profile | None = None


class _Account(Envelope):
    """The response also repeats the key and an e-mail address, which are not read."""

    total_searches_left: int | None = None
    searches_per_month: int | None = None
    account_rate_limit_per_hour: int | None = None
    plan_renewal_date: str | None = None
    this_hour_searches: int | None = None


def read_page(body: bytes, *, now: datetime, query: Query | None = None) -> ArchivePage:
    """Return a page of ads, which is empty only if SerpApi says that it found none.

    Raises: ArchiveUnavailable, ArchiveUnreadable.
    """
    findings = Anomalies()
    search = _search_in(body, findings)
    cursor = search.serpapi_pagination and search.serpapi_pagination.next_page_token
    if search.ad_creatives is None or not (search.ad_creatives or cursor):
        if search.found_nothing:
            return NOTHING
        raise search.unknown(_TITLE, "ad_creatives")
    return page_of(
        [_listed(ad) if ad else None for ad in search.ad_creatives or ()],
        next_cursor=cursor or None,
        total=(search.search_information or _Information()).total_results,
        query=query,
        now=now,
        findings=findings,
    )


def read_details(body: bytes) -> AdDetails | None:
    """Return an ad's countries; None if SerpApi does not find the ad.

    Its variants are left out: only some have a preview, so their number would be wrong.

    Raises: ArchiveUnavailable, ArchiveUnreadable.
    """
    findings = Anomalies()
    search = decode_as(_Response, body, findings)
    search.require_success(_TITLE)
    about = search.search_information
    # For an ad without variants, the error says "no results" beside its regions.
    if (search.found_nothing and not (about and about.regions)) or (about is None and search.error):
        return None
    if about is None or about == _Information():
        raise search.unknown(_TITLE, "search_information")
    countries = {
        COUNTRIES[one.region]: _exposure(one)
        for one in about.regions or ()
        if one.region in COUNTRIES
    }
    return AdDetails(
        countries=None if about.regions is None else countries,
        payer=stored_name(about.ad_funded_by),
        lacks_country=any(region.region is None for region in about.regions or ()),
        warnings=findings.warnings(),
    )


def read_advertiser(body: bytes, *, advertiser_id: str) -> Advertiser | None:
    """Return an advertiser's profile; None if SerpApi finds neither that nor an ad.

    Raises: ArchiveUnavailable, ArchiveUnreadable.
    """
    search = _search_in(body, Anomalies())
    profile = search.advertiser
    if profile is None or profile == _Profile():
        if search.ad_creatives:
            return Advertiser(advertiser_id, None)
        if search.found_nothing:
            return None
        raise search.unknown(_TITLE, "advertiser")
    if profile.id != advertiser_id:
        message = f"{_TITLE}'s response is about another advertiser"
        raise ArchiveUnreadable(message, field="advertiser.id")
    return Advertiser(
        advertiser_id,
        stored_name(profile.name),
        country_code(profile.country_code),
        legal_name=stored_name(profile.legal_name),
    )


def read_account(body: bytes) -> Account:
    """Return what is left of the plan. Raises: ArchiveUnavailable, ArchiveUnreadable."""
    account = decode_as(_Account, body, Anomalies())
    left = count_of(account.total_searches_left)
    if left is None:
        raise account.unknown(_TITLE, "total_searches_left")
    return Account(
        left,
        per_month=count_of(account.searches_per_month) or None,
        per_hour=count_of(account.account_rate_limit_per_hour) or None,
        renews_on=day_of(account.plan_renewal_date),
        used_this_hour=count_of(account.this_hour_searches),
    )


def _search_in(body: bytes, findings: Anomalies) -> _Search:
    search = decode_as(_Search, body, findings)
    search.require_success(_TITLE)
    return search


def _listed(ad: _Ad) -> ListedAd:
    return ListedAd(
        advertiser=ad.advertiser_id,
        creative=ad.ad_creative_id,
        format=format_code(ad.format),
        first_shown=None if ad.first_shown is None else Moment(str(ad.first_shown)),
        last_shown=None if ad.last_shown is None else Moment(str(ad.last_shown)),
        name=ad.advertiser,
        days=ad.total_days_shown,
        domain=ad.target_domain,
        preview=preview_of(ad.image, ad.link, ad.width, ad.height),
    )


def _exposure(region: _Region) -> Exposure:
    times = _RANGE.fullmatch((region.times_shown or "").replace(",", ""))
    return Exposure(
        first_day=_day(region.first_shown),
        last_day=_day(region.last_shown),
        impressions=Impressions(int(times[1]) or None, int(times[2])) if times else None,
    )


def _day(number: int | None) -> date | None:
    """Return a day that is recorded as 20261130, although it is documented as a Unix time."""
    if number is not None and number in _UNIX_TIMES:
        return datetime.fromtimestamp(number, UTC).date()
    return numbered_day(number)
