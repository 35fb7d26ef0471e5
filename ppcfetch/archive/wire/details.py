"""Builds the request for an ad's detail page in Google's ad archive, and parses the response.

The details say where, how often and to whom the ad was shown. The private structs give names to the
numbered keys of the archive's JSON.
"""

from collections.abc import Iterable
from contextlib import suppress
from datetime import date
from typing import ClassVar

import msgspec
from msgspec import field

from ppcfetch.archive.details import (
    AdDetails,
    AudienceSelection,
    Criterion,
    Exposure,
    Impressions,
    Platform,
)
from ppcfetch.archive.regions import COUNTRIES
from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.archive.wire.page import COUNT_PATTERN, PLATFORM_CODES, raise_for_error_body
from ppcfetch.archive.wire.preview import read_preview
from ppcfetch.archive.wire.request import REQUEST_CONTEXT, WireRequest, encode_form
from ppcfetch.archive.wire.response import WireContent, decode, decode_as
from ppcfetch.archive.wire.rows import MAX_NAME_LENGTH

PATH = "/anji/_/rpc/LookupService/GetCreativeById?authuser=0"
MAX_VARIANTS = 100

PLATFORMS = {code: Platform(name) for name, code in PLATFORM_CODES.items()}
TOPICS = {
    10001: "Autos & Vehicles",
    10002: "Family & Community",
    10003: "Real Estate",
    10004: "Business & Industrial",
    10005: "Beauty & Personal Care",
    10006: "Occasions & Gifts",
    10007: "Internet & Telecom",
    10009: "Home & Garden",
    10010: "Food & Groceries",
    10011: "Health",
    10012: "Finance",
    10013: "Arts & Entertainment",
    10014: "Sports & Fitness",
    10015: "Hobbies, Games & Leisure",
    10016: "Jobs & Education",
    10017: "Travel & Tourism",
    10018: "Law & Government",
    10019: "Computers & Consumer Electronics",
    10020: "Dining & Nightlife",
    10021: "Apparel",
    10108: "News, Books & Publications",
    13934: "Mobile App Utilities",
}
"""Google's labels of what an ad is about."""


class _CriterionUse(msgspec.Struct):
    included: bool = field(name="1", default=False)
    excluded: bool = field(name="2", default=False)


class _Criteria(msgspec.Struct):
    demography: _CriterionUse | None = field(name="1", default=None)
    places: _CriterionUse | None = field(name="2", default=None)
    context: _CriterionUse | None = field(name="3", default=None)
    customer_lists: _CriterionUse | None = field(name="4", default=None)
    interests: _CriterionUse | None = field(name="5", default=None)


class _Audience(msgspec.Struct):
    criteria: _Criteria | None = field(name="4", default=None)


class _WireExposure(msgspec.Struct):
    """Dates and impressions, in total or for the country or platform whose code is `place`."""

    place: int | None = field(name="1", default=None)
    lower: str | None = field(name="2", default=None)
    upper: str | None = field(name="3", default=None)
    first_day: int | None = field(name="4", default=None)
    last_day: int | None = field(name="5", default=None)
    count_due: int | None = field(name="6", default=None)
    counted_from: int | None = field(name="7", default=None)
    platforms: list[_WireExposure] | None = field(name="8", default=None)


class _Payer(msgspec.Struct):
    name: str | None = field(name="1", default=None)


class _Topic(msgspec.Struct):
    id: int | None = field(name="1", default=None)


class _Labels(msgspec.Struct):
    topic: _Topic | None = field(name="1", default=None)


class _Creative(msgspec.Struct):
    # An invalid value in these fields is dropped, instead of failing the whole response.
    non_essential: ClassVar = ("variants", "audience", "labels", "countries", "total", "payer")

    variants: list[WireContent] | None = field(name="5", default=None)
    audience: _Audience | None = field(name="13", default=None)
    labels: _Labels | None = field(name="16", default=None)
    countries: list[_WireExposure] | None = field(name="17", default=None)
    total: _WireExposure | None = field(name="19", default=None)
    payer: _Payer | str | None = field(name="22", default=None)


class _DetailsResponse(msgspec.Struct):
    creative: _Creative | None = field(name="1", default=None)


def details_request(advertiser_id: str, creative_id: str) -> WireRequest[AdDetails | None]:
    """Build the request for an ad's details."""
    request = {"1": advertiser_id, "2": creative_id, "5": REQUEST_CONTEXT}
    return WireRequest(PATH, encode_form(request), read_details)


def read_details(body: bytes) -> AdDetails | None:
    """Parse an ad's details. Return None for ``{}``: the ad is unknown, or we are blocked.

    Raises: ArchiveUnavailable, ArchiveThrottled, ArchiveRejected, ArchiveChanged.
    """
    anomalies = Anomalies()
    creative = decode_as(_DetailsResponse, body, anomalies).creative
    if creative is None:
        raise_for_error_body(decode(body, anomalies))
        return None
    variants = (
        read_preview(content, anomalies) for content in (creative.variants or [])[:MAX_VARIANTS]
    )
    distinct_variants = tuple(dict.fromkeys(preview for preview in variants if preview.url))

    name = creative.payer
    if isinstance(name, _Payer):
        name = name.name
    payer = None
    if name:
        payer = anomalies.text(name, max_length=MAX_NAME_LENGTH, name="payer")

    topic = None
    if creative.labels and creative.labels.topic:
        topic = TOPICS.get(creative.labels.topic.id or 0)

    return AdDetails(
        variants=distinct_variants,
        countries=_parse_countries(creative.countries),
        total=_parse_exposure(creative.total) if creative.total else None,
        audience=_parse_audience(creative.audience),
        payer=payer,
        topic=topic,
        lacks_country=any(country.place is None for country in creative.countries or ()),
        warnings=anomalies.warnings(),
    )


def _parse_countries(regions: Iterable[_WireExposure] | None) -> dict[str, Exposure] | None:
    """Return the exposures by ISO country code, skipping regions that are not countries."""
    if regions is None:
        return None
    return {
        COUNTRIES[region.place]: _parse_exposure(region)
        for region in regions
        if region.place in COUNTRIES
    }


def _parse_exposure(exposure: _WireExposure) -> Exposure:
    platforms = {}
    for platform in exposure.platforms or ():
        impressions = _parse_impressions(platform)
        if impressions and platform.place in PLATFORMS:
            platforms[PLATFORMS[platform.place]] = impressions
    return Exposure(
        first_day=parse_yyyymmdd(exposure.first_day),
        last_day=parse_yyyymmdd(exposure.last_day),
        impressions=_parse_impressions(exposure),
        platforms=platforms or None,
        counted_from=parse_yyyymmdd(exposure.counted_from),
        count_due=parse_yyyymmdd(exposure.count_due),
    )


def _parse_impressions(exposure: _WireExposure) -> Impressions | None:
    """Return the range of impressions, if any. Small counts come without a lower bound."""
    lower, upper = _parse_count(exposure.lower), _parse_count(exposure.upper)
    if lower is None and upper is None:
        return None
    return Impressions(lower, upper)


def _parse_count(text: str | None) -> int | None:
    if text and COUNT_PATTERN.fullmatch(text):
        return int(text)
    return None


def parse_yyyymmdd(number: int | None) -> date | None:
    """Parse a date written as a number, such as 20261130; None if it is missing or invalid."""
    with suppress(ValueError, OverflowError):
        year, month_day = divmod(number or 0, 10_000)
        month, day = divmod(month_day, 100)
        return date(year, month, day)
    return None


def _parse_audience(audience: _Audience | None) -> dict[Criterion, AudienceSelection] | None:
    if audience is None or audience.criteria is None:
        return None
    selections = {}
    for criterion in Criterion:
        use = getattr(audience.criteria, criterion.name.lower())
        if use:
            selections[criterion] = AudienceSelection(use.included, use.excluded)
    return selections
