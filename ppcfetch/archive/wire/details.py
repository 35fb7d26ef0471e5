"""What is sent for the archive's own page of an ad, and what its answer means."""

from collections.abc import Iterable
from contextlib import suppress
from datetime import date
from typing import ClassVar

import msgspec
from msgspec import field

from ppcfetch.archive.details import (
    AdDetails,
    Criterion,
    Exposure,
    Impressions,
    Platform,
    Selection,
)
from ppcfetch.archive.regions import COUNTRIES
from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.archive.wire.answer import Content, decode, decode_as
from ppcfetch.archive.wire.page import COUNT, PLATFORM_CODES, refuse_error
from ppcfetch.archive.wire.preview import read_preview
from ppcfetch.archive.wire.question import CONTEXT, Question, form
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


class _Used(msgspec.Struct):
    included: bool = field(name="1", default=False)
    excluded: bool = field(name="2", default=False)


class _Criteria(msgspec.Struct):
    demography: _Used | None = field(name="1", default=None)
    places: _Used | None = field(name="2", default=None)
    context: _Used | None = field(name="3", default=None)
    customer_lists: _Used | None = field(name="4", default=None)
    interests: _Used | None = field(name="5", default=None)


class _Audience(msgspec.Struct):
    criteria: _Criteria | None = field(name="4", default=None)


class _Shown(msgspec.Struct):
    """Impressions in a country, on a platform (then `place` is the platform) or in total."""

    place: int | None = field(name="1", default=None)
    lower: str | None = field(name="2", default=None)
    upper: str | None = field(name="3", default=None)
    first_day: int | None = field(name="4", default=None)
    last_day: int | None = field(name="5", default=None)
    count_due: int | None = field(name="6", default=None)
    counted_from: int | None = field(name="7", default=None)
    platforms: "list[_Shown] | None" = field(name="8", default=None)


class _Payer(msgspec.Struct):
    name: str | None = field(name="1", default=None)


class _Topic(msgspec.Struct):
    id: int | None = field(name="1", default=None)


class _Labels(msgspec.Struct):
    topic: _Topic | None = field(name="1", default=None)


class _Creative(msgspec.Struct):
    descriptive: ClassVar = ("variants", "audience", "labels", "countries", "total", "payer")

    variants: list[Content] | None = field(name="5", default=None)
    audience: _Audience | None = field(name="13", default=None)
    labels: _Labels | None = field(name="16", default=None)
    countries: list[_Shown] | None = field(name="17", default=None)
    total: _Shown | None = field(name="19", default=None)
    payer: _Payer | str | None = field(name="22", default=None)


class _Answer(msgspec.Struct):
    creative: _Creative | None = field(name="1", default=None)


def details_of(advertiser_id: str, creative_id: str) -> Question[AdDetails | None]:
    """Return what requests the page of an ad."""
    request = {"1": advertiser_id, "2": creative_id, "5": CONTEXT}
    return Question(PATH, form(request), read_details)


def read_details(body: bytes) -> AdDetails | None:
    """Return the details in an answer; None if it is ``{}``: no such ad, or a silent block.

    Raises: ArchiveUnavailable, ArchiveThrottled, ArchiveRejected, ArchiveChanged.
    """
    findings = Anomalies()
    creative = decode_as(_Answer, body, findings).creative
    if creative is None:
        refuse_error(decode(body, findings))
        return None
    variants = (read_preview(one, findings) for one in (creative.variants or [])[:MAX_VARIANTS])
    name = creative.payer.name if isinstance(creative.payer, _Payer) else creative.payer
    topic = creative.labels.topic if creative.labels else None
    return AdDetails(
        variants=tuple(dict.fromkeys(one for one in variants if one.url)),
        countries=_countries(creative.countries),
        total=_exposure(creative.total) if creative.total else None,
        audience=_audience(creative.audience),
        payer=findings.text(name, longest=MAX_NAME_LENGTH, name="payer") if name else None,
        topic=TOPICS.get(topic.id or 0) if topic else None,
        lacks_country=any(shown.place is None for shown in creative.countries or ()),
        warnings=findings.warnings(),
    )


def _countries(shown: Iterable[_Shown] | None) -> dict[str, Exposure] | None:
    """Return when an ad was shown in each country; regions that are no country are left out."""
    if shown is None:
        return None
    return {COUNTRIES[one.place]: _exposure(one) for one in shown if one.place in COUNTRIES}


def _exposure(shown: _Shown) -> Exposure:
    platforms = {
        PLATFORMS[one.place]: impressions
        for one in shown.platforms or ()
        if one.place in PLATFORMS and (impressions := _impressions(one))
    }
    return Exposure(
        first_day=numbered_day(shown.first_day),
        last_day=numbered_day(shown.last_day),
        impressions=_impressions(shown),
        platforms=platforms or None,
        counted_from=numbered_day(shown.counted_from),
        count_due=numbered_day(shown.count_due),
    )


def _impressions(shown: _Shown) -> Impressions | None:
    """Return a range; the archive leaves out its lower end for few impressions."""
    lower, upper = (
        int(count) if count and COUNT.fullmatch(count) else None
        for count in (shown.lower, shown.upper)
    )
    return None if lower is None and upper is None else Impressions(lower, upper)


def numbered_day(number: int | None) -> date | None:
    """Return the day of a number such as 20261130."""
    with suppress(ValueError, OverflowError):
        year, rest = divmod(number or 0, 10_000)
        return date(year, *divmod(rest, 100))
    return None


def _audience(audience: _Audience | None) -> dict[Criterion, Selection] | None:
    if audience is None or audience.criteria is None:
        return None
    used = {each: getattr(audience.criteria, each.name.lower()) for each in Criterion}
    return {each: Selection(one.included, one.excluded) for each, one in used.items() if one}
