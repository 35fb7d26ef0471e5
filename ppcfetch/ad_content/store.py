"""Store downloaded ad previews in the table `ad_content`, keeping each ad's earlier texts.

A preview is either a script, which gives an ad's exact text, or a picture, which is transcribed
later by OCR; the column `source` says where the text came from. `read_from` is the preview's
address (its URL or another stable key), `look` is the picture's perceptual hash, and `picture_text`
is unstructured OCR text, as from a banner. The job in `previews` is the main caller.
"""

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, fields
from datetime import datetime
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, text

from ppcfetch.ad_content.window import DueAd, Priority, lock_advertisers
from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.content import AdContent, Picture, TextOrigin, Words
from ppcfetch.catalogue.views import ContentState
from ppcfetch.domains.targets import domain_in
from ppcfetch.infrastructure.database.notifications import notify
from ppcfetch.infrastructure.database.sql import join_sql, run_sql
from ppcfetch.text.comparing.index import build_tsvector
from ppcfetch.text.folding import wording_key

NEW_PICTURES = "ppcfetch_pictures"
"""The PostgreSQL channel that notifies OCR processes of new pictures."""

MAX_EARLIER = 20
"""How many earlier texts an ad's page shows expanded. All of them are stored."""

CAPTURED_AT = t"CASE WHEN state = 'read' THEN read_at ELSE captured_at END"
"""SQL for when a row's text and picture were downloaded, even if later attempts failed."""


@dataclass(frozen=True, slots=True)
class PreviewResult:
    """The result of one attempt to download an ad's preview."""

    ad: DueAd
    state: ContentState
    content: AdContent | None = None
    """None if the attempt failed."""
    problem: str | None = None
    """The error message for users, if the attempt failed."""


_TEXT_COLUMNS = tuple(field.name for field in fields(Words))
_EXTRA_COLUMNS = ("display_url", "business", "call_to_action", "sitelinks", "video_id")
_OCR_MODEL_COLUMNS = ("read_by", "unread", "tried_version", "tried_models")
_OCR_COLUMNS = ("to_transcribe", "transcribe_at", "picture_text", *_OCR_MODEL_COLUMNS)
_CONTENT_COLUMNS = (*_TEXT_COLUMNS, "source", "picture", "look", *_OCR_COLUMNS, "earlier")
"""The columns that keep their values when a download fails."""
_ATTEMPT_COLUMNS = (
    "state",
    "problem",
    "tries",
    "read_at",
    "captured_at",
    "read_from",
    "asked_at",
    "priority",
)
_COLUMNS = (*_CONTENT_COLUMNS, *_ATTEMPT_COLUMNS, "wording", "named_domain")


_EMPTY_CONTENT: Mapping[str, Any] = {
    **dict.fromkeys(_CONTENT_COLUMNS),
    "sitelinks": [],
    "earlier": [],
    "to_transcribe": False,
}


def stored_picture(connection: Connection, address: str) -> Picture | None:
    """Return the stored picture of this address, so that it need not be requested again."""
    picture_query = t"""
        SELECT body, width, height, hash, look
        FROM ad_content JOIN pictures ON pictures.hash = ad_content.picture
        WHERE read_from = {address} AND picture IS NOT NULL AND look IS NOT NULL AND state = 'read'
        LIMIT 1
    """
    row = run_sql(connection, picture_query).one_or_none()
    return None if row is None else Picture(**row._mapping)  # noqa: SLF001 - part of its interface


def stored_script_content(connection: Connection, address: str) -> AdContent | None:
    """Return a script's content as stored for any ad; None if missing or partly deleted."""
    # Failed rows are excluded, because they still hold the content of an earlier address. So are
    # rows whose picture was deleted to free space, which have a `look` but no `picture`.
    script_content_query = t"""
        SELECT {_column_list(_TEXT_COLUMNS)}, body, width, height, hash, look
        FROM ad_content LEFT JOIN pictures ON pictures.hash = ad_content.picture
        WHERE read_from = {address} AND source = 'script' AND state = 'read'
            AND (picture IS NOT NULL OR look IS NULL)
        LIMIT 1
    """
    row = run_sql(connection, script_content_query).one_or_none()
    if row is None:
        return None
    words = {name: getattr(row, name) for name in _TEXT_COLUMNS}
    words["sitelinks"] = tuple(row.sitelinks)
    picture = row.hash and Picture(row.body, row.width, row.height, row.hash, row.look)
    return AdContent(Words(**words), picture)


def store_pictures(connection: Connection, pictures: Sequence[Picture]) -> None:
    """Store pictures, each only once."""
    if pictures:
        in_order = sorted(pictures, key=lambda picture: picture.hash)
        insert_pictures = """
            INSERT INTO pictures (hash, body, width, height) VALUES (:hash, :body, :width, :height)
            ON CONFLICT (hash) DO NOTHING
        """
        connection.execute(text(insert_pictures), [asdict(picture) for picture in in_order])


def store_preview_results(
    connection: Connection, domain: str, results: Sequence[PreviewResult]
) -> None:
    """Store download results for a domain's ads, and notify OCR processes of new pictures."""
    pictures = [
        result.content.picture for result in results if result.content and result.content.picture
    ]
    store_pictures(connection, pictures)
    lock_advertisers(connection, (result.ad.advertiser_id for result in results))
    creatives = [result.ad.creative_id for result in results]
    lock_content = t"""
        SELECT advertiser_id, creative_id, tries, read_from, asked_at,
            {_column_list(_CONTENT_COLUMNS)}, {CAPTURED_AT} AS captured_at
        FROM ad_content
        WHERE domain = {domain} AND creative_id = ANY(CAST({creatives} AS text[]))
        ORDER BY advertiser_id, creative_id
        FOR UPDATE
    """
    rows = run_sql(connection, lock_content).mappings()
    old_rows = {(row["advertiser_id"], row["creative_id"]): dict(row) for row in rows}
    now = run_sql(connection, t"SELECT clock_timestamp()").scalar_one()
    new_rows = []
    for result in sorted(results, key=lambda result: result.ad.key):
        advertiser, creative = result.ad.key
        before = old_rows.get(result.ad.key)
        row = _build_row(before, result, now)
        if before and before["picture"] not in {None, row["picture"]}:
            # A picture that is locked is being pruned, and waiting for it would deadlock.
            record_replaced_picture = t"""
                INSERT INTO earlier_pictures
                    (advertiser_id, creative_id, picture, captured_at, replaced_at)
                SELECT {advertiser}, {creative}, hash, {before["captured_at"]}, {now}
                FROM pictures WHERE hash = {before["picture"]} FOR KEY SHARE SKIP LOCKED
                ON CONFLICT DO NOTHING
            """
            run_sql(connection, record_replaced_picture)
        key = {"domain": domain, "advertiser_id": advertiser, "creative_id": creative}
        new_rows.append({**key, **row, "named_domain": domain_named_in(row)})
    _upsert_content(connection, new_rows)
    if any(row["to_transcribe"] for row in new_rows):
        notify(connection, NEW_PICTURES)


def _upsert_content(connection: Connection, rows: Sequence[Mapping[str, Any]]) -> None:
    names = ", ".join(_COLUMNS)
    placeholders = ", ".join(f":{name}" for name in _COLUMNS)
    assignments = ", ".join(f"{name} = excluded.{name}" for name in (*_COLUMNS, "search"))
    statement = f"""
        INSERT INTO ad_content (domain, advertiser_id, creative_id, {names}, search)
        VALUES (:domain, :advertiser_id, :creative_id, {placeholders}, CAST(:search AS tsvector))
        ON CONFLICT (domain, advertiser_id, creative_id) DO UPDATE SET {assignments}
    """  # noqa: S608 -- our own names
    connection.execute(text(statement), rows)


def _column_list(names: Sequence[str]) -> Template:
    return join_sql(t", ", [t"{name:identifier}" for name in names])


def words_to_columns(words: Words, source: TextOrigin | None) -> dict[str, Any]:
    """Convert an ad's text to column values of `ad_content`."""
    return {**asdict(words), "sitelinks": list(words.sitelinks), "source": source}


def derived_columns(values: Mapping[str, Any]) -> dict[str, str | None]:
    """Derive the columns `wording` (groups equal texts) and `search` (full-text index)."""
    texts = ("headline", "description", "business", "display_url", "call_to_action")
    return {
        "wording": wording_key(values["headline"], values["description"]),
        "search": build_tsvector(
            *(values[name] for name in texts), *values["sitelinks"], values.get("picture_text")
        ),
    }


def domain_named_in(values: Mapping[str, Any]) -> str | None:
    """Return the domain in an ad's display URL or landing URL, if any."""
    domain = domain_in(values["display_url"], values["landing_url"])
    return domain.name if domain else None


def says_the_same(one: Mapping[str, Any], other: Mapping[str, Any]) -> bool:
    """Return whether two versions of an ad have the same words.

    If either comes from OCR, which makes errors, only normalised text and digits are compared.
    """
    if TextOrigin.PICTURE in {one.get("source"), other.get("source")}:
        return _wording_and_digits(one) == _wording_and_digits(other)
    return (one["headline"], one["description"]) == (other["headline"], other["description"])


def _wording_and_digits(values: Mapping[str, Any]) -> tuple[str | None, list[str]]:
    texts = values["headline"], values["description"]
    return wording_key(*texts), re.findall(r"\d", " ".join(filter(None, texts)))


def _build_row(
    old_row: Mapping[str, Any] | None, result: PreviewResult, now: datetime
) -> dict[str, Any]:
    """Return an ad's new column values after a download attempt."""
    before = old_row or _EMPTY_CONTENT
    same_address = old_row is not None and old_row["read_from"] == result.ad.address
    values = {name: before[name] for name in _CONTENT_COLUMNS}
    if result.content is not None:
        values = _merge_content(before, result.content, same_address=same_address)
        values["earlier"] = _updated_history(before, values, now)
    # `tries` counts consecutive failures at one address.
    earlier_failures = before["tries"] if same_address else 0
    return {
        **values,
        **derived_columns(values),
        "earlier": json.dumps(values["earlier"]),
        "state": result.state,
        "problem": result.problem,
        "tries": 0 if result.content else earlier_failures + 1,
        "read_at": now,
        "captured_at": None if result.state is ContentState.READ else before.get("captured_at"),
        "read_from": result.ad.address,
        # `asked_at` marked an ad that a user opened. Its urgency now passes on to OCR.
        "asked_at": None,
        "priority": int(Priority.OPENED) if before.get("asked_at") else _ocr_priority(result.ad),
    }


def _merge_content(
    before: Mapping[str, Any], content: AdContent, *, same_address: bool
) -> dict[str, Any]:
    """Overwrite only what the new content replaces. A changed picture clears the old text."""
    values = {name: before[name] for name in _CONTENT_COLUMNS}
    words, picture = content.words, content.picture
    if picture is not None:
        # A picture that was deleted is recognised by its address and perceptual hash.
        looks_the_same = same_address and picture.look == before["look"]
        is_same_picture = picture.hash == before["picture"] or looks_the_same
        values |= {"picture": picture.hash, "look": picture.look}
        if not is_same_picture:
            values |= words_to_columns(Words(), None)
            values |= {"picture_text": None, "transcribe_at": None}
    # Text without a picture keeps a stored picture only if it is from the same address.
    elif words is not None and (not same_address or before["picture"] is None):
        values |= {"picture": None, "look": None, "picture_text": None}
    if words is not None:
        values |= words_to_columns(words, TextOrigin.SCRIPT)
    lacks_text = values["source"] is None and values["picture_text"] is None
    if lacks_text or values["source"] == TextOrigin.SCRIPT:
        values |= dict.fromkeys(_OCR_MODEL_COLUMNS)
    return values | {
        "landing_url": values["landing_url"] or before["landing_url"],
        "to_transcribe": lacks_text and values["picture"] is not None,
    }


def _ocr_priority(ad: DueAd) -> int:
    """Return the priority of an ad's picture for OCR: banners come after all text ads."""
    return ad.priority + (0 if ad.format is AdFormat.TEXT else len(Priority))


def _updated_history(
    before: Mapping[str, Any], after: Mapping[str, Any], now: datetime
) -> list[Any]:
    """Return an ad's earlier versions, oldest first, adding `before` if its text was replaced."""
    old_text = {name: before[name] for name in ("headline", "description")}
    old_text["description"] = old_text["description"] or before["picture_text"] or None
    had_extras = any(before[name] for name in ("landing_url", *_EXTRA_COLUMNS))
    had_text = any(old_text.values()) or had_extras
    if not (had_text and _has_changed(before, after)):
        return list(before["earlier"])
    version = {name: before[name] for name in _TEXT_COLUMNS if before[name]}
    version["words_from"] = before["source"] or TextOrigin.PICTURE
    version["captured_at"] = before["captured_at"] and before["captured_at"].isoformat()
    return [*before["earlier"], {**version, **old_text, "until": now.isoformat()}]


def _has_changed(before: Mapping[str, Any], after: Mapping[str, Any]) -> bool:
    """Return whether an ad's text has changed. Filling in an empty minor column is no change."""
    minor_columns = ["landing_url", "picture_text"]
    if before["source"] == after["source"] == TextOrigin.SCRIPT:  # both are exact, not from OCR
        minor_columns += _EXTRA_COLUMNS
    has_replaced_value = any(before[name] and before[name] != after[name] for name in minor_columns)
    return has_replaced_value or not says_the_same(before, after)
