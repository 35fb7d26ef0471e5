"""Merge the database rows of one ad into a single record for the evidence export (a ZIP file).

An ad is stored once per *target*, the domain or advertiser under which Google's ad archive listed
it. An ad found under both `oak.example` and its advertiser has two rows, but is exported once.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, fields, replace
from datetime import UTC, datetime
from enum import StrEnum
from typing import Any
from urllib.parse import quote

from sqlalchemy import Row

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.archive.content import TextOrigin, Words
from ppcfetch.archive.details import AdDetails, DetailsSummary, Exposure
from ppcfetch.catalogue.views import ContentState
from ppcfetch.domains.domain_name import DomainName

_MIN_TIME = datetime.min.replace(tzinfo=UTC)
_TEXT_FIELDS = [field.name for field in fields(Words)]


class DomainAttribution(StrEnum):
    """How we know which domain an ad leads to."""

    ARCHIVE = "archive"
    AD = "ad"
    """Only from the ad's text or link; the archive has not confirmed it."""


@dataclass(frozen=True, slots=True)
class AdSnapshot:
    """The text and picture that an ad showed at one time."""

    words: Words = Words()  # noqa: RUF009 - frozen
    source: TextOrigin | None = None
    picture_text: str | None = None
    picture: bytes | None = None
    """The picture's hash."""
    is_pruned: bool = False
    """Whether the picture was deleted to free storage."""
    captured_at: datetime | None = None
    until: datetime | None = None
    """When a newer version was found; None for the current version."""

    @property
    def has_words(self) -> bool:
        """Whether any words or links are known."""
        return self.words != Words() or bool(self.picture_text)

    @property
    def file(self) -> str | None:
        """The picture's path in the ZIP, or None without a picture."""
        return picture_file(self.picture) if self.picture else None


@dataclass(frozen=True, slots=True)
class AdRecord:
    """Everything stored about one ad. Unknown values are None."""

    advertiser_id: str
    creative_id: str
    format: AdFormat
    first_shown: datetime | None
    last_shown: datetime | None
    days_shown: int | None
    first_found_at: datetime | None
    last_found_at: datetime | None
    domains: Sequence[str]
    origin: DomainAttribution | None
    state: ContentState
    """The result of the last download of the ad's content. A failure leaves `content` as it was."""
    tried_at: datetime | None
    content: AdSnapshot
    earlier: Sequence[AdSnapshot]
    countries: Mapping[str, Exposure]
    countries_at: datetime | None
    """When the full list of the ad's countries was last requested from the archive."""
    payer: str | None
    """The name of the ad's funder, according to the archive."""
    platforms: Sequence[str] = ()
    summary: DetailsSummary = DetailsSummary()  # noqa: RUF009 - frozen

    def link(self, archive: str) -> str:
        """Return the URL of the ad's page in the archive, whose base URL is `archive`."""
        advertiser, creative = quote(self.advertiser_id, safe=""), quote(self.creative_id, safe="")
        return f"{archive}/advertiser/{advertiser}/creative/{creative}?region=anywhere"


def picture_file(digest: bytes) -> str:
    """Return a picture's path in the ZIP. It contains no text that an advertiser controls."""
    return f"pictures/{digest.hex()}.webp"


def merge_ad_rows(rows: Sequence[Row[Any]], replaced: Iterable[AdSnapshot]) -> AdRecord:
    """Merge an ad's rows (one per target) and its `replaced` pictures into one record."""
    oldest = min(rows, key=lambda row: row.first_found_at or _MIN_TIME)
    latest = max(rows, key=lambda row: row.last_fetch_id)
    versions = [_current_version(latest), *_earlier_versions(latest, replaced)]
    content, *earlier = _distinct_versions(versions)
    domains, origin = _landing_domains(rows, content)
    details = AdDetails.from_json(latest.details or {})
    # Searches by country give only the codes, so the ad's details take precedence.
    countries = {code: Exposure() for code in latest.countries or ()}
    countries.update(details.countries or {})
    return AdRecord(
        advertiser_id=latest.advertiser_id,
        creative_id=latest.creative_id,
        format=FORMATS_BY_CODE.get(latest.format, AdFormat.UNKNOWN),
        first_shown=min(filter(None, (row.first_shown for row in rows)), default=None),
        last_shown=max(filter(None, (row.last_shown for row in rows)), default=None),
        days_shown=latest.days_shown,
        first_found_at=oldest.first_found_at,
        last_found_at=latest.last_found_at,
        domains=domains,
        origin=origin,
        state=ContentState(latest.state or ContentState.WAITING),
        tried_at=latest.read_at,
        content=content,
        earlier=earlier,
        countries=dict(sorted(countries.items())),
        countries_at=latest.details_at,
        payer=details.payer,
        platforms=sorted({name for row in rows for name in row.platforms or ()}),
        summary=details.summary,
    )


def _parse_words(values: Mapping[str, Any]) -> Words:
    text_fields = {name: values[name] for name in _TEXT_FIELDS if values.get(name)}
    text_fields["sitelinks"] = tuple(text_fields.get("sitelinks", ()))
    return Words(**text_fields)


def _current_version(row: Row[Any]) -> AdSnapshot:
    source = None
    if row.source:
        source = TextOrigin(row.source)
    elif row.picture_text:
        source = TextOrigin.PICTURE
    return AdSnapshot(
        words=_parse_words(row._asdict()),
        source=source,
        picture_text=row.picture_text or None,
        picture=row.picture,
        # `look` is the picture's perceptual hash, which stays when the picture is deleted.
        is_pruned=row.picture is None and row.look is not None,
        captured_at=row.captured_at,
    )


def _earlier_versions(row: Row[Any], replaced: Iterable[AdSnapshot]) -> list[AdSnapshot]:
    """Return past versions, newest first, pairing texts and pictures replaced at the same time."""
    pictures = {version.until: version for version in replaced}
    versions = []
    for entry in row.earlier or ():
        until = datetime.fromisoformat(entry["until"])
        source, captured = entry.get("words_from"), entry.get("captured_at")
        version = replace(
            pictures.pop(until, AdSnapshot(until=until)),
            words=_parse_words(entry),
            source=source and TextOrigin(source),
            captured_at=captured and datetime.fromisoformat(captured),
        )
        versions.append(version)
    versions.extend(pictures.values())  # These pictures were replaced while the text stayed.
    return sorted(versions, key=lambda version: version.until or _MIN_TIME, reverse=True)


def _distinct_versions(versions: Sequence[AdSnapshot]) -> Iterator[AdSnapshot]:
    """Yield the first version, and each further version whose text or picture is not a repeat."""
    # A missing picture and an empty text never count as new.
    seen: set[object] = {None, (Words(), None)}
    for index, version in enumerate(versions):
        picture_and_text = {version.picture, (version.words, version.picture_text)}
        if index == 0 or picture_and_text - seen:
            yield version
        seen |= picture_and_text


def _landing_domains(
    rows: Sequence[Row[Any]], content: AdSnapshot
) -> tuple[list[str], DomainAttribution | None]:
    """Return the domains under which the archive lists the ad, or else the domain the ad names."""
    if listed := [row.domain for row in rows if not DomainName(row.domain).advertiser_id]:
        return listed, DomainAttribution.ARCHIVE
    domain_in_ad = content.words.domain
    if domain_in_ad:
        return [domain_in_ad.name], DomainAttribution.AD
    return [], None
