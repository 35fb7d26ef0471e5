"""Store a picture's transcript (its OCR result) with every ad that shows the picture.

Fifty ads may share one screenshot. `transcribe` runs OCR on it once, and this module copies the
text to each ad's row of `ad_content`. Pictures are identified by hash. A row is in one of these
states:

- Exact text from a script, which needs no OCR: `source` is 'script'.
- Waiting for OCR: `to_transcribe` is true. `transcribe_at` is set once a process has reserved it.
- Read as a text ad, with a headline and other fields: `source` is 'picture'.
- Read as a banner: `source` is NULL, and `picture_text` has the loose words.
- Unreadable: `source` is NULL, `picture_text` is empty, and `unread` gives the reason.

`tried_version` and `tried_models` record which OCR code and models have tried the picture.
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
    has_same_words,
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


def is_outdated_sql(models: Sequence[str]) -> Template:
    """Return the condition that OCR should be run again on a row of `ad_content`."""
    return t"""(
        source IS DISTINCT FROM 'script'
        AND NOT to_transcribe
        AND (
            -- Older code has read the picture.
            coalesce(tried_version, 0) < {VERSION:literal}
            -- This code found no fields of a text ad, and some of the models are untried.
            OR (
                tried_version = {VERSION:literal} AND source IS NULL
                AND NOT tried_models @> CAST({list(models)} AS text[])
            )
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
            UNION
            -- The earlier attempts count only if the same version of the code made them.
            SELECT unnest(tried_models) WHERE tried_version = {VERSION:literal}
            ORDER BY 1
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


def lock_picture(connection: Connection, picture: bytes) -> None:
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
            AND (
                source = 'picture'  -- It was read as a text ad,
                OR (source IS NULL AND picture_text IS NOT NULL)  -- as a banner, or in vain.
            )
            AND tried_version = {VERSION:literal}
            AND transcribe_at IS NULL  -- No process is reading it again.
            AND NOT {is_outdated_sql(models)}
        LIMIT 1
    """
    ad = run_sql(connection, transcript_query).one_or_none()
    if ad is None:
        return None
    text = ad.picture_text
    if ad.source == TextOrigin.PICTURE:
        sitelinks = tuple(ad.sitelinks)
        text = Words(ad.headline, ad.description, ad.display_url, ad.business, sitelinks=sitelinks)
    return Transcript(text, _model_that_read(ad), ad.unread or UNCLEAR)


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
            AND (to_transcribe OR transcribe_at IS NOT NULL OR {is_outdated_sql(models)})
        ORDER BY domain, advertiser_id, creative_id
        FOR UPDATE
    """
    for ad in run_sql(connection, lock_waiting_ads).all():
        was_read_by_missing_model = ad.read_by and _model_that_read(ad) not in models
        if is_broken_text(transcript.text):
            # The archive sometimes serves an error picture in place of the ad. Undo that download.
            restore_content(connection, ad, picture)
        elif was_read_by_missing_model and not transcript.text:
            # This process lacks the model that read the stored text, so keep that text.
            record_try = t"""
                UPDATE ad_content SET transcribe_at = NULL, {set_tried_sql(models)}
                WHERE {_ad_key_sql(ad)}
            """
            run_sql(connection, record_try)
        else:
            _write_transcript(connection, ad, transcript, models)


def _write_transcript(
    connection: Connection, ad: Row[Any], transcript: Transcript, models: Sequence[str]
) -> None:
    """Replace one ad's text with a transcript, and end its reservation."""
    if isinstance(transcript.text, Words):
        words = _with_corrected_url(transcript.text, ad.targets)
        source = TextOrigin.PICTURE
        banner_text = None
    else:
        words = Words()
        source = None
        banner_text = transcript.text
    columns = words_to_columns(words, source)
    columns["picture_text"] = banner_text
    derived = derived_columns(columns)
    named_domain = domain_named_in({**columns, "landing_url": ad.landing_url})

    # When a download brought this picture, the ad's old text went into its history, `earlier`. If
    # the new picture says the same, only the picture has changed, so take that entry out again.
    earlier = list(ad.earlier)
    if earlier and _has_same_text(earlier[-1], columns):
        earlier.pop()

    read_by = None
    unread_reason = None
    if not transcript.text:
        unread_reason = transcript.failure_reason
    elif transcript.model:
        read_by = f"{transcript.model}/{VERSION}"

    update_ad = t"""
        UPDATE ad_content
        SET source = {source}, picture_text = {banner_text},
            headline = {words.headline}, description = {words.description},
            business = {words.business}, display_url = {words.display_url},
            sitelinks = {list(words.sitelinks)}, named_domain = {named_domain},
            wording = {derived["wording"]}, search = CAST({derived["search"]} AS tsvector),
            earlier = {json.dumps(earlier)}, read_by = {read_by}, unread = {unread_reason},
            to_transcribe = false, transcribe_at = NULL, {set_tried_sql(models)}
        WHERE {_ad_key_sql(ad)}
    """
    run_sql(connection, update_ad)


def _with_corrected_url(words: Words, targets: Sequence[str]) -> Words:
    """Correct the display URL towards the most similar of the domains that list the ad."""
    host = (words.display_url or "").partition("/")[0].removeprefix("www.")
    nearest = min(targets, key=lambda target: edit_distance(host, target))
    return replace(words, display_url=correct_display_url(words.display_url, nearest))


def _model_that_read(ad: Row[Any]) -> str | None:
    """Return the model's name from a `read_by` value such as "Tesseract Latin/1"."""
    if not ad.read_by:
        return None
    model, _slash, _version = str(ad.read_by).partition("/")
    return model


def _has_same_text(history_entry: dict[str, Any], columns: dict[str, Any]) -> bool:
    if history_entry.get("words_from") == TextOrigin.SCRIPT:
        return False  # keep exact text in the history: it is more reliable and may be fuller
    # The history stores a banner's loose words as a description.
    description = columns["description"] or columns["picture_text"]
    return has_same_words(history_entry, {**columns, "description": description})
