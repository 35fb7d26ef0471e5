"""The record of one ad, merged from all targets under which it is stored."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, fields, replace
from datetime import UTC, datetime
from enum import StrEnum
from typing import Any
from urllib.parse import quote

from sqlalchemy import Row

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMATS
from ppcfetch.archive.content import Source, Words
from ppcfetch.archive.details import AdDetails, Exposure, Summary
from ppcfetch.catalogue.views import ContentState
from ppcfetch.domains.domain_name import DomainName

_NEVER = datetime.min.replace(tzinfo=UTC)
_WORDS = [field.name for field in fields(Words)]


class Origin(StrEnum):
    """Who says that an ad leads to a domain."""

    ARCHIVE = "archive"
    AD = "ad"
    """Its own words or link, which the archive has not confirmed."""


@dataclass(frozen=True, slots=True)
class Version:
    """What an ad showed at one time."""

    words: Words = Words()  # noqa: RUF009 - frozen
    source: Source | None = None
    picture_text: str | None = None
    picture: bytes | None = None
    """Its hash."""
    is_pruned: bool = False
    """Whether it had a picture that was deleted to make room."""
    captured_at: datetime | None = None
    until: datetime | None = None
    """When something else was found in its place."""

    @property
    def has_words(self) -> bool:
        """Whether any words or links are known."""
        return self.words != Words() or bool(self.picture_text)

    @property
    def file(self) -> str | None:
        """The path of its picture in the ZIP."""
        return picture_file(self.picture) if self.picture else None


@dataclass(frozen=True, slots=True)
class Record:
    """All that is known of an ad; None where something is not."""

    advertiser_id: str
    creative_id: str
    format: AdFormat
    first_shown: datetime | None
    last_shown: datetime | None
    days_shown: int | None
    first_found_at: datetime | None
    last_found_at: datetime | None
    domains: Sequence[str]
    origin: Origin | None
    state: ContentState
    """Of the last attempt to read its preview. After a failure, `content` is what was there."""
    tried_at: datetime | None
    content: Version
    earlier: Sequence[Version]
    countries: Mapping[str, Exposure]
    countries_at: datetime | None
    """When the archive was last asked for all of them."""
    payer: str | None
    platforms: Sequence[str] = ()
    summary: Summary = Summary()  # noqa: RUF009 - frozen

    def link(self, archive: str) -> str:
        """Return the ad's page on the archive's website."""
        advertiser, creative = quote(self.advertiser_id, safe=""), quote(self.creative_id, safe="")
        return f"{archive}/advertiser/{advertiser}/creative/{creative}?region=anywhere"


def picture_file(digest: bytes) -> str:
    """Return a path that no advertiser has a say in."""
    return f"pictures/{digest.hex()}.webp"


def merge(
    rows: Sequence[Row[Any]],
    replaced: Iterable[Version],
    *,
    is_hidden: bool = False,  # noqa: ARG001 - released; no row has a hidden name
) -> Record:
    """Return the record of an ad from its row under each target, and its replaced pictures."""
    first = min(rows, key=lambda row: row.first_found_at or _NEVER)
    last = max(rows, key=lambda row: row.last_fetch_id)
    versions = [_current(last), *_earlier(last, replaced)]
    content, *earlier = _distinct(versions)
    domains, origin = _domains(rows, content)
    details = AdDetails.from_json(last.details or {})
    searched = {code: Exposure() for code in last.countries or ()}
    return Record(
        advertiser_id=last.advertiser_id,
        creative_id=last.creative_id,
        format=FORMATS.get(last.format, AdFormat.UNKNOWN),
        first_shown=min(filter(None, (row.first_shown for row in rows)), default=None),
        last_shown=max(filter(None, (row.last_shown for row in rows)), default=None),
        days_shown=last.days_shown,
        first_found_at=first.first_found_at,
        last_found_at=last.last_found_at,
        domains=domains,
        origin=origin,
        state=ContentState(last.state or ContentState.WAITING),
        tried_at=last.read_at,
        content=content,
        earlier=earlier,
        countries=dict(sorted({**searched, **(details.countries or {})}.items())),
        countries_at=last.details_at,
        payer=details.payer,
        platforms=sorted({name for row in rows for name in row.platforms or ()}),
        summary=details.summary,
    )


def _words(values: Mapping[str, Any]) -> Words:
    known = {name: values[name] for name in _WORDS if values.get(name)}
    known["sitelinks"] = tuple(known.get("sitelinks", ()))
    return Words(**known)


def _current(row: Row[Any]) -> Version:
    return Version(
        words=_words(row._asdict()),
        source=Source(row.source) if row.source else Source.PICTURE if row.picture_text else None,
        picture_text=row.picture_text or None,
        picture=row.picture,
        is_pruned=row.picture is None and row.look is not None,
        captured_at=row.captured_at,
    )


def _earlier(row: Row[Any], replaced: Iterable[Version]) -> list[Version]:
    """Return earlier words, each with the picture that was replaced with them, newest first."""
    pictures = {one.until: one for one in replaced}
    found = []
    for said in row.earlier or ():
        until, captured = datetime.fromisoformat(said["until"]), said.get("captured_at")
        found.append(
            replace(
                pictures.pop(until, Version(until=until)),
                words=_words(said),
                source=said.get("words_from") and Source(said["words_from"]),
                captured_at=captured and datetime.fromisoformat(captured),
            )
        )
    return sorted([*found, *pictures.values()], key=lambda one: one.until or _NEVER, reverse=True)


def _distinct(versions: Sequence[Version]) -> Iterator[Version]:
    """Yield the first version, and each later one that shows other words or another picture."""
    seen: set[object] = {None, (Words(), None)}
    for place, version in enumerate(versions):
        parts = {version.picture, (version.words, version.picture_text)}
        if place == 0 or parts - seen:
            yield version
        seen |= parts


def _domains(rows: Sequence[Row[Any]], content: Version) -> tuple[list[str], Origin | None]:
    if listed := [row.domain for row in rows if not DomainName(row.domain).advertiser_id]:
        return listed, Origin.ARCHIVE
    named = content.words.domain
    return ([named.name], Origin.AD) if named else ([], None)
