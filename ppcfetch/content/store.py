"""Store what previews say and look like, and keep what an ad said before."""

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, fields
from datetime import datetime
from typing import Any

from sqlalchemy import Connection, text

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.content import AdContent, Picture, Source, Words
from ppcfetch.catalogue.views import ContentState
from ppcfetch.content.window import DueAd, Priority, lock_advertisers
from ppcfetch.domains.targets import domain_in
from ppcfetch.infrastructure.database.notifications import notify
from ppcfetch.text.comparing.index import vector_of
from ppcfetch.text.folding import wording_key

NEW_PICTURES = "ppcfetch_pictures"
"""The channel on which transcribers hear of pictures to read."""

MAX_EARLIER = 20
"""How many earlier wordings the page of an ad shows unfolded. All of them are kept."""

CAPTURED_AT = "CASE WHEN state = 'read' THEN read_at ELSE captured_at END"
"""When the words and the picture in a row of `ad_content` were read, whatever failed since."""


@dataclass(frozen=True, slots=True)
class Reading:
    """What became of one try to read the preview of an ad."""

    ad: DueAd
    state: ContentState
    content: AdContent | None = None
    """None if it could not be read."""
    problem: str | None = None
    """Why not, in words for people."""


_WORDS = tuple(field.name for field in fields(Words))
_EXTRAS = ("display_url", "business", "call_to_action", "sitelinks", "video_id")
_READER = ("read_by", "unread", "tried_version", "tried_models")
_TRANSCRIPTION = ("to_transcribe", "transcribe_at", "picture_text", *_READER)
_KEPT = (*_WORDS, "source", "picture", "look", *_TRANSCRIPTION, "earlier")
"""The columns that outlive a failure."""
_TRY = ("state", "problem", "tries", "read_at", "captured_at", "read_from", "asked_at", "priority")
_COLUMNS = (*_KEPT, *_TRY, "wording", "named_domain")

_STORE_PICTURES = text("""
INSERT INTO pictures (hash, body, width, height) VALUES (:hash, :body, :width, :height)
ON CONFLICT (hash) DO NOTHING
""")

_PICTURE_AT = text("""
SELECT body, width, height, hash, look
FROM ad_content JOIN pictures ON pictures.hash = ad_content.picture
WHERE read_from = :address AND picture IS NOT NULL AND look IS NOT NULL AND state = 'read' LIMIT 1
""")

# After a failure, a row still has what an earlier address showed.
_SCRIPT_AT = text(f"""
SELECT {", ".join(_WORDS)}, body, width, height, hash, look
FROM ad_content LEFT JOIN pictures ON pictures.hash = ad_content.picture
WHERE read_from = :address AND source = 'script' AND state = 'read'
    AND (picture IS NOT NULL OR look IS NULL)
LIMIT 1
""")  # noqa: S608 -- our own names

_HELD = text(f"""
SELECT advertiser_id, creative_id, tries, read_from, asked_at, {", ".join(_KEPT)},
    {CAPTURED_AT} AS captured_at
FROM ad_content
WHERE domain = :domain AND creative_id = ANY(CAST(:creatives AS text[]))
ORDER BY advertiser_id, creative_id
FOR UPDATE
""")  # noqa: S608 -- our own names

_STORE = text(f"""
INSERT INTO ad_content (domain, advertiser_id, creative_id, {", ".join(_COLUMNS)}, search)
VALUES (:domain, :advertiser_id, :creative_id, {", ".join(f":{name}" for name in _COLUMNS)},
    CAST(:search AS tsvector))
ON CONFLICT (domain, advertiser_id, creative_id) DO UPDATE SET
    {", ".join(f"{name} = excluded.{name}" for name in (*_COLUMNS, "search"))}
""")  # noqa: S608 -- our own names

# A picture that is locked is being pruned, and waiting for it would deadlock.
_NOTE_REPLACED = text("""
INSERT INTO earlier_pictures (advertiser_id, creative_id, picture, captured_at, replaced_at)
SELECT :advertiser_id, :creative_id, hash, :captured_at, :now
FROM pictures WHERE hash = :picture FOR KEY SHARE SKIP LOCKED
ON CONFLICT DO NOTHING
""")

_NOTHING: Mapping[str, Any] = {
    **dict.fromkeys(_KEPT),
    "sitelinks": [],
    "earlier": [],
    "to_transcribe": False,
}


def picture_at(connection: Connection, address: str) -> Picture | None:
    """Return the stored picture of this address, so that it need not be requested again."""
    row = connection.execute(_PICTURE_AT, {"address": address}).one_or_none()
    return None if row is None else Picture(**row._mapping)  # noqa: SLF001 - part of its interface


def script_at(connection: Connection, address: str) -> AdContent | None:
    """Return what this script showed for another ad or domain, if all of it is still stored."""
    row = connection.execute(_SCRIPT_AT, {"address": address}).one_or_none()
    if row is None:
        return None
    said = {name: getattr(row, name) for name in _WORDS}
    said["sitelinks"] = tuple(row.sitelinks)
    picture = row.hash and Picture(row.body, row.width, row.height, row.hash, row.look)
    return AdContent(Words(**said), picture)


def store_pictures(connection: Connection, pictures: Sequence[Picture]) -> None:
    """Store pictures, each only once."""
    if pictures:
        in_order = sorted(pictures, key=lambda picture: picture.hash)
        connection.execute(_STORE_PICTURES, [asdict(picture) for picture in in_order])


def store_readings(connection: Connection, domain: str, readings: Sequence[Reading]) -> None:
    """Store what became of the previews of some of a domain's ads."""
    pictures = [r.content.picture for r in readings if r.content and r.content.picture]
    store_pictures(connection, pictures)
    lock_advertisers(connection, (reading.ad.advertiser_id for reading in readings))
    creatives = [reading.ad.creative_id for reading in readings]
    rows = connection.execute(_HELD, {"domain": domain, "creatives": creatives}).mappings()
    held = {(row["advertiser_id"], row["creative_id"]): dict(row) for row in rows}
    now = connection.execute(text("SELECT clock_timestamp()")).scalar_one()
    stored = []
    for reading in sorted(readings, key=lambda one: (one.ad.advertiser_id, one.ad.creative_id)):
        advertiser, creative = reading.ad.advertiser_id, reading.ad.creative_id
        before = held.get((advertiser, creative))
        row = _row(before, reading, now)
        if before and before["picture"] not in {None, row["picture"]}:
            connection.execute(_NOTE_REPLACED, {**before, "now": now})
        key = {"domain": domain, "advertiser_id": advertiser, "creative_id": creative}
        stored.append({**key, **row, "named_domain": domain_named_in(row)})
    connection.execute(_STORE, stored)
    if any(row["to_transcribe"] for row in stored):
        notify(connection, NEW_PICTURES)


def words_in(words: Words, source: Source | None) -> dict[str, Any]:
    """Return the columns of an ad's words."""
    return {**asdict(words), "sitelinks": list(words.sitelinks), "source": source}


def derived(values: Mapping[str, Any]) -> dict[str, str | None]:
    """Return the columns by which an ad with these words is compared and found."""
    texts = ("headline", "description", "business", "display_url", "call_to_action")
    return {
        "wording": wording_key(values["headline"], values["description"]),
        "search": vector_of(
            *(values[name] for name in texts), *values["sitelinks"], values.get("picture_text")
        ),
    }


def domain_named_in(values: Mapping[str, Any]) -> str | None:
    """Return the domain that an ad with these words names."""
    named = domain_in(values["display_url"], values["landing_url"])
    return named.name if named else None


def says_the_same(one: Mapping[str, Any], other: Mapping[str, Any]) -> bool:
    """Return whether two versions of an ad have the same words.

    Letters read from a picture may be wrong, so then only wording and numbers are compared.
    """
    if Source.PICTURE in {one.get("source"), other.get("source")}:
        return _wording(one) == _wording(other)
    return (one["headline"], one["description"]) == (other["headline"], other["description"])


def _wording(values: Mapping[str, Any]) -> tuple[str | None, list[str]]:
    said = values["headline"], values["description"]
    return wording_key(*said), re.findall(r"\d", " ".join(filter(None, said)))


def _row(held: Mapping[str, Any] | None, reading: Reading, now: datetime) -> dict[str, Any]:
    """Return the columns of an ad after a try to read its preview."""
    before = held or _NOTHING
    is_same = held is not None and held["read_from"] == reading.ad.address
    values = {name: before[name] for name in _KEPT}
    if reading.content is not None:
        values = _shown(before, reading.content, is_same=is_same)
        values["earlier"] = _earlier(before, values, now)
    return {
        **values,
        **derived(values),
        "earlier": json.dumps(values["earlier"]),
        "state": reading.state,
        "problem": reading.problem,
        "tries": 0 if reading.content else 1 + (before["tries"] if held and is_same else 0),
        "read_at": now,
        "captured_at": None if reading.state is ContentState.READ else before.get("captured_at"),
        "read_from": reading.ad.address,
        "asked_at": None,
        "priority": int(Priority.OPENED) if before.get("asked_at") else _priority(reading.ad),
    }


def _shown(before: Mapping[str, Any], content: AdContent, *, is_same: bool) -> dict[str, Any]:
    """Return the columns of what a preview shows. What it does not replace stays."""
    values = {name: before[name] for name in _KEPT}
    words, picture = content.words, content.picture
    if picture is not None:
        # A picture that was deleted is recognised by its address and its look.
        is_known = picture.hash == before["picture"] or (is_same and picture.look == before["look"])
        values |= {"picture": picture.hash, "look": picture.look}
        if not is_known:
            values |= {**words_in(Words(), None), "picture_text": None, "transcribe_at": None}
    elif words is not None and (not is_same or before["picture"] is None):
        values |= {"picture": None, "look": None, "picture_text": None}
    if words is not None:
        values |= words_in(words, Source.SCRIPT)
    is_unread = values["source"] is None and values["picture_text"] is None
    if is_unread or values["source"] == Source.SCRIPT:
        values |= dict.fromkeys(_READER)
    return values | {
        "landing_url": values["landing_url"] or before["landing_url"],
        "to_transcribe": is_unread and values["picture"] is not None,
    }


def _priority(ad: DueAd) -> int:
    """Return when an ad's picture is transcribed: banners come after all text ads."""
    return ad.priority + (0 if ad.format is AdFormat.TEXT else len(Priority))


def _earlier(before: Mapping[str, Any], after: Mapping[str, Any], now: datetime) -> list[Any]:
    """Return what an ad said before, oldest first."""
    said = {name: before[name] for name in ("headline", "description")}
    said["description"] = said["description"] or before["picture_text"] or None
    is_exact = before["source"] == after["source"] == Source.SCRIPT
    compared = ("landing_url", "picture_text", *(_EXTRAS if is_exact else ()))
    is_kept = says_the_same(before, after) and all(
        not before[name] or before[name] == after[name] for name in compared
    )
    has_said = any(said.values()) or any(before[name] for name in ("landing_url", *_EXTRAS))
    if is_kept or not has_said:
        return list(before["earlier"])
    rest = {name: before[name] for name in _WORDS if before[name]}
    rest["words_from"] = before["source"] or Source.PICTURE
    rest["captured_at"] = before["captured_at"] and before["captured_at"].isoformat()
    return [*before["earlier"], {**rest, **said, "until": now.isoformat()}]
