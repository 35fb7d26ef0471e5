"""Store a picture's transcript (its OCR result) with every ad that shows the picture.

`transcribe` is the caller, and identifies pictures by hash. In `ad_content`, `source` is 'script'
for exact text that needs no OCR, 'picture' for a text ad's fields read by OCR, and otherwise NULL.
A banner's loose words go in `picture_text`, and `earlier` lists an ad's previous texts.
"""

import json
from collections.abc import Sequence
from dataclasses import replace
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.ad_content.broken import is_broken_text, restore_content
from ppcfetch.ad_content.ocr.engine import Transcript
from ppcfetch.ad_content.store import (
    derived_columns,
    domain_named_in,
    says_the_same,
    words_to_columns,
)
from ppcfetch.ad_content.window import lock_advertisers
from ppcfetch.archive.content import TextOrigin, Words
from ppcfetch.catalogue.unread import UNCLEAR
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.text.folding import edit_distance

VERSION = 1
"""The version of the OCR code. Raise it after an improvement to redo all stored pictures."""
MAX_MISREAD = 2
"""The largest edit distance from the expected domain that is treated as an OCR error."""


def is_outdated(models: Sequence[str]) -> Template:
    """Return the condition that OCR should be run again on a row of `ad_content`.

    The row is not queued for OCR and has no text from a script. Either older code has read it, or
    no ad fields were found and some of `models` are untried.
    """
    return t"""(
        source IS DISTINCT FROM 'script' AND NOT to_transcribe AND (
            coalesce(tried_version, 0) < {VERSION:literal}
            OR tried_version = {VERSION:literal} AND source IS NULL
                AND NOT tried_models @> CAST({list(models)} AS text[])
        )
    )"""


def set_tried_sql(models: Sequence[str]) -> Template:
    """Return the assignments that record an OCR attempt.

    The tried models accumulate, or processes with different models would redo each other's work for
    ever.
    """
    return t"""
        tried_version = {VERSION:literal}, tried_models = ARRAY(
            SELECT unnest(CAST({list(models)} AS text[]))
            UNION SELECT unnest(tried_models) WHERE tried_version = {VERSION:literal} ORDER BY 1
        )
    """


def _ad_key_sql(ad: Row[Any]) -> Template:
    return t"""
        domain = {ad.domain} AND advertiser_id = {ad.advertiser_id}
            AND creative_id = {ad.creative_id}
    """


def correct_display_url(address: str | None, domain: str) -> str | None:
    """Fix small OCR errors in the domain of an ad's display URL.

    For the domain `tarnside.example`, `tarnsicle.example/sale` becomes `tarnside.example/sale`.
    """
    host, slash, path = (address or "").partition("/")
    prefix = "www." if host.startswith("www.") else ""
    if edit_distance(host.removeprefix("www."), domain) > MAX_MISREAD:
        return address
    return f"{prefix}{domain}{slash}{path}"


def lock_picture(connection: Connection, picture: bytes | None) -> None:
    """Lock the advertisers whose ads show a picture, as `lock_advertisers` does."""
    advertisers_query = t"SELECT DISTINCT advertiser_id FROM ad_content WHERE picture = {picture}"
    lock_advertisers(connection, run_sql(connection, advertisers_query).scalars())


def cached_transcript(
    connection: Connection, picture: bytes, models: Sequence[str]
) -> Transcript | None:
    """Return the picture's stored transcript, unless it has none or `models` may do better."""
    transcript_query = t"""
        SELECT source, headline, description, display_url, business, sitelinks, picture_text,
            read_by, unread
        FROM ad_content
        WHERE picture = {picture}
            AND (source = 'picture' OR source IS NULL AND picture_text IS NOT NULL)
            AND tried_version = {VERSION:literal} AND transcribe_at IS NULL
            AND NOT {is_outdated(models)}
        LIMIT 1
    """
    ad = run_sql(connection, transcript_query).one_or_none()
    if ad is None:
        return None
    links = tuple(ad.sitelinks)
    fields = Words(ad.headline, ad.description, ad.display_url, ad.business, sitelinks=links)
    return Transcript(fields if ad.source else ad.picture_text, _model(ad), ad.unread or UNCLEAR)


def store_transcript(
    connection: Connection, picture: bytes, transcript: Transcript, models: Sequence[str]
) -> None:
    """Store a transcript with every ad that is waiting for it or has an outdated one.

    The replaced text is not added to the ad's history, since the ad itself has not changed.
    """
    lock_picture(connection, picture)
    # Locks the ads with this picture that await OCR, are reserved for it (`transcribe_at`), or are
    # outdated. `targets` lists all domains and advertisers under which the same ad is stored.
    lock_waiting_ads = t"""
        SELECT domain, advertiser_id, creative_id, earlier, landing_url, source, picture_text,
            read_by, read_at, ARRAY(
                SELECT domain FROM ad_content copy WHERE copy.creative_id = ad_content.creative_id
                ORDER BY domain
            ) AS targets
        FROM ad_content
        WHERE picture = {picture} AND source IS DISTINCT FROM 'script'
            AND (to_transcribe OR transcribe_at IS NOT NULL OR {is_outdated(models)})
        ORDER BY domain, advertiser_id, creative_id
        FOR UPDATE
    """
    for ad in run_sql(connection, lock_waiting_ads).all():
        was_read_by_missing_model = ad.read_by and _model(ad) not in models
        if is_broken_text(transcript.found):
            # The archive sometimes serves an error picture in place of the ad. Undo that download.
            restore_content(connection, ad, picture)
        elif was_read_by_missing_model and not transcript.found:
            # Keep that model's text.
            record_try = t"""
                UPDATE ad_content SET transcribe_at = NULL, {set_tried_sql(models)}
                WHERE {_ad_key_sql(ad)}
            """
            run_sql(connection, record_try)
        else:
            _store_columns(connection, ad, _transcript_columns(ad, transcript), models)


def _store_columns(
    connection: Connection, ad: Row[Any], columns: dict[str, Any], models: Sequence[str]
) -> None:
    statement = t"""
        UPDATE ad_content SET source = {columns["source"]}, headline = {columns["headline"]},
            description = {columns["description"]}, business = {columns["business"]},
            display_url = {columns["display_url"]}, sitelinks = {columns["sitelinks"]},
            wording = {columns["wording"]}, search = CAST({columns["search"]} AS tsvector),
            earlier = {columns["earlier"]}, picture_text = {columns["picture_text"]},
            to_transcribe = false, transcribe_at = NULL, named_domain = {columns["named_domain"]},
            read_by = {columns["read_by"]}, unread = {columns["unread"]}, {set_tried_sql(models)}
        WHERE {_ad_key_sql(ad)}
    """
    run_sql(connection, statement)


def _transcript_columns(ad: Row[Any], transcript: Transcript) -> dict[str, Any]:
    """Return the values of `ad_content` that a transcript gives an ad."""
    result = transcript.found
    if isinstance(result, Words):
        words, banner = result, None
    else:
        words, banner = Words(), result
    words = _with_corrected_url(words, ad.targets)
    source = TextOrigin.PICTURE if banner is None else None
    values = {**words_to_columns(words, source), "picture_text": banner}
    earlier: list[Any] = ad.earlier
    if earlier and _has_same_text(earlier[-1], values):
        earlier = earlier[:-1]  # only the picture has changed
    return {
        **values,
        **derived_columns(values),
        "named_domain": domain_named_in({**values, "landing_url": ad.landing_url}),
        "earlier": json.dumps(earlier),
        "read_by": f"{transcript.model}/{VERSION}" if result and transcript.model else None,
        "unread": None if result else transcript.unread,
    }


def _with_corrected_url(words: Words, targets: Sequence[str]) -> Words:
    """Correct the display URL towards the most similar of the domains that list the ad."""
    host = (words.display_url or "").partition("/")[0].removeprefix("www.")
    nearest = min(targets, key=lambda target: edit_distance(host, target))
    return replace(words, display_url=correct_display_url(words.display_url, nearest))


def _model(ad: Row[Any]) -> str | None:
    """Return the model's name from a `read_by` value such as "Tesseract Latin/1"."""
    return str(ad.read_by).partition("/")[0] if ad.read_by else None


def _has_same_text(before: dict[str, Any], now: dict[str, Any]) -> bool:
    if before.get("words_from") == TextOrigin.SCRIPT:
        return False  # keep exact text in the history: it is more reliable and may be fuller
    return says_the_same(before, {**now, "description": now["description"] or now["picture_text"]})
