"""Store downloaded ad previews in the table `ad_content`, keeping each ad's earlier texts.

An ad said "20% off" last week, and today's download says "30% off". The ad's row gets the new text,
and the old text is appended to the column `earlier`. A download that fails only records its error,
and leaves the stored text and picture alone.

A preview is either a script, which gives an ad's exact text, or a picture, which OCR transcribes
later. The main columns, besides the fields of `Words`, are:

- `source`: whether the text came from a script or a picture.
- `read_from`: the preview's address, which is its URL or another stable key.
- `picture` and `look`: the picture's exact hash and its perceptual hash.
- `picture_text`: loose words that OCR found, as in a banner.
"""

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, fields
from datetime import datetime
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection

from ppcfetch.ad_content.window import AdKey, DueAd, Priority, lock_advertisers
from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.content import AdContent, Picture, TextOrigin, Words
from ppcfetch.catalogue.views import ContentState
from ppcfetch.domains.targets import domain_in
from ppcfetch.infrastructure.database.notifications import notify
from ppcfetch.infrastructure.database.sql import join_sql, render_sql, run_sql
from ppcfetch.text.comparing.index import build_tsvector
from ppcfetch.text.folding import wording_key

NEW_PICTURES = "ppcfetch_pictures"
"""The PostgreSQL channel that notifies OCR processes of new pictures."""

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
_SECONDARY_TEXT_COLUMNS = ("display_url", "business", "call_to_action", "sitelinks", "video_id")
_OCR_MODEL_COLUMNS = ("read_by", "unread", "tried_version", "tried_models")
"""The columns that record which OCR models have tried the picture, and with what success."""
_CONTENT_COLUMNS = (
    *_TEXT_COLUMNS,
    *_OCR_MODEL_COLUMNS,
    "source",
    "picture",
    "look",
    "picture_text",
    "to_transcribe",
    "transcribe_at",
    "earlier",
)
"""The columns that keep their values when a download fails."""
_KEY_COLUMNS = ("domain", "advertiser_id", "creative_id")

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
    if row is None:
        return None
    return Picture(row.body, row.width, row.height, row.hash, row.look)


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
    picture = None
    if row.hash is not None:
        picture = Picture(row.body, row.width, row.height, row.hash, row.look)
    return AdContent(Words(**words), picture)


def store_pictures(connection: Connection, pictures: Sequence[Picture]) -> None:
    """Store pictures, each only once."""
    if not pictures:
        return
    insert_pictures = t"""
        INSERT INTO pictures (hash, body, width, height)
        SELECT * FROM unnest(
            CAST({[picture.hash for picture in pictures]} AS bytea[]),
            CAST({[picture.body for picture in pictures]} AS bytea[]),
            CAST({[picture.width for picture in pictures]} AS int[]),
            CAST({[picture.height for picture in pictures]} AS int[])
        ) AS downloaded (hash, body, width, height)
        ORDER BY hash -- the same order in every transaction, to avoid deadlocks
        ON CONFLICT (hash) DO NOTHING
    """
    run_sql(connection, insert_pictures)


def store_preview_results(
    connection: Connection, domain: str, results: Sequence[PreviewResult]
) -> None:
    """Store download results for a domain's ads, and notify OCR processes of new pictures."""
    pictures = []
    for result in results:
        if result.content and result.content.picture:
            pictures.append(result.content.picture)
    store_pictures(connection, pictures)
    lock_advertisers(connection, (result.ad.advertiser_id for result in results))
    old_rows = _lock_rows(connection, domain, [result.ad.creative_id for result in results])
    now = run_sql(connection, t"SELECT clock_timestamp()").scalar_one()

    new_rows = []
    for result in sorted(results, key=lambda result: result.ad.key):
        old_row = old_rows.get(result.ad.key)
        new_row = _build_row(domain, old_row, result, now)
        if old_row and old_row["picture"] and old_row["picture"] != new_row["picture"]:
            _record_replaced_picture(connection, old_row, now)
        new_rows.append(new_row)
    _upsert_rows(connection, new_rows)
    if any(row["to_transcribe"] for row in new_rows):
        notify(connection, NEW_PICTURES)


def _lock_rows(
    connection: Connection, domain: str, creative_ids: list[str]
) -> dict[AdKey, dict[str, Any]]:
    lock_content = t"""
        SELECT advertiser_id, creative_id, tries, read_from, asked_at,
            {_column_list(_CONTENT_COLUMNS)}, {CAPTURED_AT} AS captured_at
        FROM ad_content
        WHERE domain = {domain} AND creative_id = ANY(CAST({creative_ids} AS text[]))
        ORDER BY advertiser_id, creative_id
        FOR UPDATE
    """
    rows = run_sql(connection, lock_content).mappings()
    return {(row["advertiser_id"], row["creative_id"]): dict(row) for row in rows}


def _record_replaced_picture(
    connection: Connection, old_row: Mapping[str, Any], now: datetime
) -> None:
    insert_earlier_picture = t"""
        INSERT INTO earlier_pictures (advertiser_id, creative_id, picture, captured_at, replaced_at)
        SELECT {old_row["advertiser_id"]}, {old_row["creative_id"]}, hash,
            {old_row["captured_at"]}, {now}
        FROM pictures
        WHERE hash = {old_row["picture"]}
        -- A picture that is locked is being pruned, and waiting for it would deadlock.
        FOR KEY SHARE SKIP LOCKED
        ON CONFLICT DO NOTHING
    """
    run_sql(connection, insert_earlier_picture)


def _upsert_rows(connection: Connection, rows: Sequence[Mapping[str, Any]]) -> None:
    """Write rows of `_build_row`, as one statement that the driver repeats for each row."""
    columns = list(rows[0])
    assignments = []
    for name in columns:
        if name not in _KEY_COLUMNS:
            assignments.append(t"{name:identifier} = excluded.{name:identifier}")
    # Each None becomes one parameter, which each row then fills with its own value.
    placeholders = [None] * len(columns)
    upsert_row = t"""
        INSERT INTO ad_content ({_column_list(columns)})
        VALUES ({join_sql(t", ", placeholders)})
        ON CONFLICT (domain, advertiser_id, creative_id) DO UPDATE
        SET {join_sql(t", ", assignments)}
    """
    sql, parameters = render_sql(upsert_row)
    values_by_row = []
    for row in rows:
        values = [row[name] for name in columns]
        values_by_row.append(dict(zip(parameters, values, strict=True)))
    connection.exec_driver_sql(sql, values_by_row)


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


def has_same_words(first: Mapping[str, Any], second: Mapping[str, Any]) -> bool:
    """Return whether two versions of an ad have the same words.

    If either comes from OCR, which makes errors, only normalised text and digits are compared.
    """
    if TextOrigin.PICTURE in {first.get("source"), second.get("source")}:
        return _wording_and_digits(first) == _wording_and_digits(second)
    return (first["headline"], first["description"]) == (second["headline"], second["description"])


def _wording_and_digits(values: Mapping[str, Any]) -> tuple[str | None, list[str]]:
    headline, description = values["headline"], values["description"]
    digits = re.findall(r"\d", (headline or "") + (description or ""))
    return wording_key(headline, description), digits


def _build_row(
    domain: str, old_row: Mapping[str, Any] | None, result: PreviewResult, now: datetime
) -> dict[str, Any]:
    """Return an ad's new column values after a download attempt."""
    ad = result.ad
    before = old_row or _EMPTY_CONTENT
    same_address = old_row is not None and old_row["read_from"] == ad.address

    row = {name: before[name] for name in _CONTENT_COLUMNS}
    # `tries` counts consecutive failures at one address.
    if result.content is not None:
        _apply_content(row, result.content, same_address=same_address)
        if _has_text(before) and _has_changed(before, row):
            row["earlier"] = [*before["earlier"], _history_entry(before, until=now)]
        tries = 0
    elif same_address:
        tries = before["tries"] + 1
    else:
        tries = 1

    # `read_at` is the time of the last attempt, which normally also dates the stored content. If
    # this attempt brought none, the time of the stored content is kept in `captured_at` instead.
    captured_at = None
    if result.state is not ContentState.READ:
        captured_at = before.get("captured_at")

    row.update(derived_columns(row))
    row.update(
        domain=domain,
        advertiser_id=ad.advertiser_id,
        creative_id=ad.creative_id,
        named_domain=domain_named_in(row),
        earlier=json.dumps(row["earlier"]),
        state=result.state,
        problem=result.problem,
        tries=tries,
        read_at=now,
        captured_at=captured_at,
        read_from=ad.address,
        # `asked_at` marked an ad that a user opened. Its urgency now passes on to OCR.
        asked_at=None,
        priority=_ocr_priority(ad, was_opened=before.get("asked_at") is not None),
    )
    return row


def _apply_content(row: dict[str, Any], content: AdContent, *, same_address: bool) -> None:
    """Update an ad's stored columns in `row`, overwriting only what the new content replaces."""
    old_landing_url = row["landing_url"]

    # First the picture, which may make the stored text obsolete.
    if content.picture is not None:
        # A picture that was deleted is recognised by its address and perceptual hash (`look`).
        looks_the_same = same_address and content.picture.look == row["look"]
        is_same_picture = content.picture.hash == row["picture"] or looks_the_same
        row.update(picture=content.picture.hash, look=content.picture.look)
        if not is_same_picture:
            # The stored text belongs to the old picture.
            row.update(words_to_columns(Words(), None), picture_text=None, transcribe_at=None)
    elif content.words is not None:
        # Text without a picture keeps a stored picture only if it is from the same address.
        keeps_picture = same_address and row["picture"] is not None
        if not keeps_picture:
            row.update(picture=None, look=None, picture_text=None)

    # Then the exact text, if the preview is a script.
    if content.words is not None:
        row.update(words_to_columns(content.words, TextOrigin.SCRIPT))
    if not row["landing_url"]:
        row["landing_url"] = old_landing_url

    # Finally, a picture that is left without any text waits for OCR.
    lacks_text = row["source"] is None and row["picture_text"] is None
    row["to_transcribe"] = lacks_text and row["picture"] is not None
    if lacks_text or row["source"] == TextOrigin.SCRIPT:
        for name in _OCR_MODEL_COLUMNS:
            row[name] = None


def _ocr_priority(ad: DueAd, *, was_opened: bool) -> int:
    """Return the priority of an ad's picture for OCR. Lower values go first."""
    if was_opened:
        return int(Priority.OPENED)
    if ad.format is AdFormat.TEXT:
        return int(ad.priority)
    # Shift a banner beyond the last priority, so that it comes after all text ads.
    return ad.priority + len(Priority)


def _has_text(row: Mapping[str, Any]) -> bool:
    columns = ("headline", "description", "picture_text", "landing_url", *_SECONDARY_TEXT_COLUMNS)
    return any(row[name] for name in columns)


def _has_changed(before: Mapping[str, Any], after: Mapping[str, Any]) -> bool:
    """Return whether an ad's text has changed.

    Apart from the headline and description, filling in a column that was empty is no change.
    """
    compared_if_set = ["landing_url", "picture_text"]
    if before["source"] == after["source"] == TextOrigin.SCRIPT:  # both are exact, not from OCR
        compared_if_set += _SECONDARY_TEXT_COLUMNS
    for name in compared_if_set:
        if before[name] and before[name] != after[name]:
            return True
    return not has_same_words(before, after)


def _history_entry(row: Mapping[str, Any], *, until: datetime) -> dict[str, Any]:
    """Return a row's text as an entry for `earlier`. A banner's words become its description."""
    entry = {name: row[name] for name in _TEXT_COLUMNS if row[name]}
    entry["words_from"] = row["source"] or TextOrigin.PICTURE
    entry["captured_at"] = None
    if row["captured_at"] is not None:
        entry["captured_at"] = row["captured_at"].isoformat()
    entry["headline"] = row["headline"]
    entry["description"] = row["description"] or row["picture_text"] or None
    entry["until"] = until.isoformat()
    return entry
